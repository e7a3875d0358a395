module adapter

go 1.27

require github.com/twmb/franz-go v1.22.6
