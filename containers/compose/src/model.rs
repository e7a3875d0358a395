//! The keys that are translated, as types. They are read from the long form, in which each scalar is a string.

use crate::{Mapping, resolve::dotenv::Format};
use serde::{
    Deserialize, Deserializer,
    de::{Error, IgnoredAny},
};
use std::{collections::BTreeMap, fmt::Display, net::Ipv4Addr, path::PathBuf, str::FromStr};

#[derive(Default, Deserialize)]
#[serde(default, expecting = "a mapping")]
pub struct Service {
    pub image: String,
    pub entrypoint: Option<Strings>,
    pub command: Option<Strings>,
    pub environment: BTreeMap<String, Option<String>>,
    pub env_file: Vec<EnvFile>,
    pub working_dir: String,
    pub user: String,
    pub group_add: Vec<String>,
    pub hostname: String,
    pub domainname: String,
    pub container_name: String,
    pub links: Vec<String>,
    pub extra_hosts: BTreeMap<String, Strings>,
    pub networks: BTreeMap<String, Option<Attachment>>,
    pub ports: Vec<IgnoredAny>,
    pub expose: Vec<IgnoredAny>,
    /// By target, like `secrets` and `configs`.
    pub volumes: BTreeMap<String, Mount>,
    pub secrets: BTreeMap<String, FileMount>,
    pub configs: BTreeMap<String, FileMount>,
    pub volumes_from: Vec<String>,
    pub tmpfs: Vec<String>,
    pub read_only: Flag,
    pub depends_on: BTreeMap<String, Dependency>,
    pub healthcheck: Option<Healthcheck>,
    pub scale: Option<Parsed<u32>>,
    pub deploy: Deploy,
    pub restart: String,
    pub labels: BTreeMap<String, Option<String>>,
    pub post_start: Vec<Hook>,
    pub pre_stop: Vec<Hook>,
    pub stop_signal: String,
    pub stop_grace_period: Option<Time>,
    #[serde(rename = "x-whitewater")]
    pub extension: Extension,
}

impl Service {
    pub fn replicas(&self) -> u32 {
        let written = self.scale.or(self.deploy.replicas).map(|Parsed(count)| count);
        self.extension.count.or(written).unwrap_or(1)
    }

    pub fn has_ports(&self) -> bool {
        !self.ports.is_empty() || !self.expose.is_empty()
    }

    pub fn command_texts(&self) -> impl Iterator<Item = &String> {
        self.entrypoint.iter().chain(&self.command).flat_map(Strings::as_slice)
    }

    /// Returns each linked service, with the name under which this one knows it.
    pub fn links(&self) -> impl Iterator<Item = (&str, &str)> {
        self.links.iter().map(|link| link.split_once(':').unwrap_or((link, link)))
    }

    /// Returns each service of `volumes_from`, and whether its volumes are read-only here.
    pub fn volume_owners(&self) -> impl Iterator<Item = (&str, bool)> {
        self.volumes_from.iter().map(|entry| match entry.rsplit_once(':') {
            Some((owner, mode @ ("ro" | "rw"))) => (owner, mode == "ro"),
            _ => (entry.as_str(), false),
        })
    }
}

/// The `x-whitewater` of a service.
#[derive(Default, Deserialize)]
#[serde(default, expecting = "a mapping")]
pub struct Extension {
    pub skip: bool,
    /// Keys of the service that are treated as absent.
    pub ignore: Vec<String>,
    pub count: Option<u32>,
    pub job: Option<bool>,
    pub dependency: Option<bool>,
    /// The other keys of a role, which the reader of the system file checks.
    #[serde(flatten)]
    pub role: Mapping,
}

#[derive(Deserialize)]
#[serde(expecting = "a path, or a mapping with `path`")]
pub struct EnvFile {
    pub path: PathBuf,
    pub required: Option<Flag>,
    #[serde(default)]
    pub format: Format,
}

#[derive(Default, Deserialize)]
#[serde(default, expecting = "a mapping")]
pub struct Attachment {
    pub aliases: Vec<String>,
    pub ipv4_address: Option<Ipv4Addr>,
}

#[derive(Deserialize)]
#[serde(expecting = "SOURCE:TARGET, or a mapping")]
pub struct Mount {
    #[serde(rename = "type")]
    pub kind: String,
    pub source: Option<String>,
    pub target: String,
    #[serde(default)]
    pub read_only: Flag,
    #[serde(default)]
    pub bind: MountOptions,
    #[serde(default)]
    pub volume: MountOptions,
}

#[derive(Default, Deserialize)]
#[serde(expecting = "a mapping")]
pub struct MountOptions {
    pub create_host_path: Option<Flag>,
    pub subpath: Option<String>,
    pub nocopy: Option<Flag>,
}

#[derive(Deserialize)]
#[serde(expecting = "a name, or a mapping with `source`")]
pub struct FileMount {
    pub source: String,
}

#[derive(Default, Deserialize)]
#[serde(default, expecting = "a mapping with `condition`")]
pub struct Dependency {
    pub condition: Condition,
    pub required: Option<Flag>,
}

#[derive(Clone, Copy, Default, PartialEq, Deserialize)]
pub enum Condition {
    #[default]
    #[serde(rename = "service_started")]
    Started,
    #[serde(rename = "service_healthy")]
    Healthy,
    #[serde(rename = "service_completed_successfully")]
    Completed,
}

#[derive(Default, Deserialize)]
#[serde(default, expecting = "a mapping")]
pub struct Healthcheck {
    pub test: Option<Strings>,
    pub disable: Flag,
    pub interval: Option<Time>,
    pub timeout: Option<Time>,
    pub start_period: Option<Time>,
    pub start_interval: Option<Time>,
    pub retries: Option<Parsed<u32>>,
}

impl Healthcheck {
    pub fn is_disabled(&self) -> bool {
        self.disable.0
            || matches!(&self.test, Some(Strings::List(words)) if words.first().is_some_and(|it| it == "NONE"))
    }
}

#[derive(Deserialize)]
#[serde(expecting = "a mapping with `command`")]
pub struct Hook {
    pub command: Strings,
    #[serde(default)]
    pub user: String,
    #[serde(default)]
    pub working_dir: String,
    #[serde(default)]
    pub environment: BTreeMap<String, Option<String>>,
}

#[derive(Default, Deserialize)]
#[serde(default, expecting = "a mapping")]
pub struct Deploy {
    pub mode: String,
    pub replicas: Option<Parsed<u32>>,
    pub restart_policy: Option<RestartPolicy>,
}

#[derive(Deserialize)]
#[serde(expecting = "a mapping")]
pub struct RestartPolicy {
    pub condition: Option<String>,
    pub max_attempts: Option<String>,
}

/// The top-level keys of a file other than `services`.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Definitions {
    pub volumes: BTreeMap<String, Volume>,
    pub networks: BTreeMap<String, Network>,
    pub secrets: BTreeMap<String, FileSource>,
    pub configs: BTreeMap<String, FileSource>,
    #[serde(rename = "x-whitewater")]
    pub extension: Mapping,
}

#[derive(Default, Deserialize)]
#[serde(default, expecting = "a mapping")]
pub struct Volume {
    pub name: Option<String>,
    pub external: Flag,
    pub driver: Option<String>,
    pub driver_opts: BTreeMap<String, String>,
}

#[derive(Default, Deserialize)]
#[serde(default, expecting = "a mapping")]
pub struct Network {
    pub name: Option<String>,
    pub external: Flag,
    pub enable_ipv6: Flag,
    pub ipam: Ipam,
}

#[derive(Default, Deserialize)]
#[serde(default, expecting = "a mapping")]
pub struct Ipam {
    pub config: Vec<Pool>,
}

#[derive(Deserialize)]
#[serde(expecting = "a mapping")]
pub struct Pool {
    pub subnet: Option<String>,
}

/// A secret or a config.
#[derive(Deserialize)]
#[serde(expecting = "a mapping")]
pub struct FileSource {
    pub file: Option<PathBuf>,
    pub content: Option<String>,
    pub environment: Option<String>,
    pub template_driver: Option<String>,
}

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected a string or a list of strings")]
pub enum Strings {
    One(String),
    List(Vec<String>),
}

impl Strings {
    pub fn as_slice(&self) -> &[String] {
        match self {
            Strings::One(text) => std::slice::from_ref(text),
            Strings::List(texts) => texts,
        }
    }
}

#[derive(Clone, Copy, Default, PartialEq, Deserialize)]
#[serde(try_from = "String")]
pub struct Flag(pub bool);

impl TryFrom<String> for Flag {
    type Error = String;

    fn try_from(text: String) -> Result<Flag, String> {
        match text.to_lowercase().as_str() {
            "true" | "yes" | "y" | "on" => Ok(Flag(true)),
            "false" | "no" | "n" | "off" => Ok(Flag(false)),
            _ => Err(format!("expected true or false, found {text:?}")),
        }
    }
}

pub type Time = Parsed<humantime::Duration>;

#[derive(Clone, Copy)]
pub struct Parsed<T>(pub T);

impl<'de, T: FromStr<Err: Display>> Deserialize<'de> for Parsed<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        text.parse().map(Parsed).map_err(|error| Error::custom(format!("cannot read {text:?}: {error}")))
    }
}
