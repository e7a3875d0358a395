terraform {
  backend "s3" {
    bucket                      = "lake"
    key                         = "state"
    use_path_style              = true
    use_lockfile                = true
    skip_credentials_validation = true
    skip_requesting_account_id  = true
  }
}

variable "value" {}

output "value" { value = var.value }
