use serde::Deserialize;
use std::{env::consts::ARCH, fmt};

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Platform {
    pub os: String,
    pub architecture: String,
    pub variant: Option<String>,
}

impl Platform {
    pub fn of_host() -> Platform {
        Platform { os: "linux".to_owned(), architecture: go_architecture(ARCH).to_owned(), variant: None }
    }

    pub fn fits(&self) -> bool {
        let host = Platform::of_host();
        ["", &host.os].contains(&self.os.as_str())
            && ["", &host.architecture].contains(&go_architecture(&self.architecture))
    }
}

fn go_architecture(name: &str) -> &str {
    match name {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    }
}

impl fmt::Display for Platform {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.os, self.architecture)
    }
}
