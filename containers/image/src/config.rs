//! The configuration of an image: its JSON, with Docker's additions, and the settings that follow from it.

use crate::{Digest, Problem, json, paths, platform::Platform};
use nix::sys::signal::Signal;
use serde::{Deserialize, Serialize, de::IgnoredAny};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

/// Docker's default for the interval and the timeout of a health check, in ns.
const DEFAULT_TIME: u64 = 30_000_000_000;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Config {
    pub entrypoint: Vec<String>,
    pub command: Vec<String>,
    pub environment: BTreeMap<String, String>,
    pub user: Option<String>,
    /// Absolute. It need not exist in the image.
    pub working_directory: Option<PathBuf>,
    /// Absolute and normalised. A folder stands before those inside of it.
    pub volumes: Vec<PathBuf>,
    /// Only those for TCP, in ascending order.
    pub ports: Vec<u16>,
    /// The words to execute, with the shell if the check needs one.
    pub health_check: Option<Vec<String>>,
    /// The longest time after a start until Docker would call the container unhealthy.
    pub health_limit_ms: Option<u64>,
    /// The time for one check; `None` for the default.
    pub health_timeout_ms: Option<u64>,
    /// The pauses between checks, the time of the start, and the number of failures; `None` for the defaults.
    pub health_interval_ms: Option<u64>,
    pub health_start_interval_ms: Option<u64>,
    pub health_start_period_ms: Option<u64>,
    pub health_retries: Option<u64>,
    /// A name such as `SIGQUIT` or `SIGRTMIN+3`.
    pub stop_signal: Option<String>,
}

#[derive(Deserialize)]
pub(crate) struct Document {
    #[serde(flatten)]
    pub platform: Platform,
    config: Option<Settings>,
    rootfs: RootFs,
}

#[derive(Deserialize)]
struct RootFs {
    diff_ids: Option<Vec<Digest>>,
}

#[derive(Default, Deserialize)]
struct Settings {
    entrypoint: Option<Vec<String>>,
    cmd: Option<Vec<String>>,
    env: Option<Vec<String>>,
    user: Option<String>,
    #[serde(rename = "workingdir")]
    working_dir: Option<String>,
    volumes: Option<BTreeMap<String, IgnoredAny>>,
    #[serde(rename = "exposedports")]
    exposed_ports: Option<BTreeMap<String, IgnoredAny>>,
    healthcheck: Option<HealthCheck>,
    shell: Option<Vec<String>>,
    #[serde(rename = "stopsignal")]
    stop_signal: Option<String>,
}

/// Times are in nanoseconds, and 0 stands for the default.
#[derive(Default, Deserialize)]
#[serde(default)]
struct HealthCheck {
    test: Option<Vec<String>>,
    interval: u64,
    timeout: u64,
    #[serde(rename = "startperiod")]
    start_period: u64,
    #[serde(rename = "startinterval")]
    start_interval: u64,
    retries: u64,
}

impl Document {
    pub fn parse(json: &[u8]) -> Result<Document, Problem> {
        json::parse(json).map_err(|error| Problem::Damaged(format!("its configuration: {error}")))
    }

    /// The digests of the layers without compression.
    pub fn diff_ids(&self) -> &[Digest] {
        self.rootfs.diff_ids.as_deref().unwrap_or_default()
    }

    pub fn into_config(self) -> Config {
        let settings = self.config.unwrap_or_default();
        let given = |text: Option<String>| text.filter(|text| !text.is_empty());
        let variables = settings.env.iter().flatten().filter_map(|variable| variable.split_once('='));
        let volumes: BTreeSet<_> = settings.volumes.unwrap_or_default().into_keys().map(absolute).collect();
        let ports: BTreeSet<_> =
            settings.exposed_ports.iter().flatten().filter_map(|(port, _)| tcp_port(port)).collect();
        let health = settings.healthcheck.unwrap_or_default();
        let health_check = health.words(settings.shell);
        Config {
            entrypoint: settings.entrypoint.filter(|words| words != &[""]).unwrap_or_default(),
            command: settings.cmd.unwrap_or_default(),
            environment: variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            user: given(settings.user),
            working_directory: given(settings.working_dir).map(absolute),
            volumes: volumes.into_iter().filter(|volume| volume != Path::new("/")).collect(),
            ports: ports.into_iter().collect(),
            health_limit_ms: health_check.is_some().then(|| health.limit_ms()),
            health_timeout_ms: stated(health.timeout / 1_000_000),
            health_interval_ms: stated(health.interval / 1_000_000),
            health_start_interval_ms: stated(health.start_interval / 1_000_000),
            health_start_period_ms: stated(health.start_period / 1_000_000),
            health_retries: stated(health.retries),
            health_check,
            stop_signal: given(settings.stop_signal).as_deref().map(signal_name),
        }
    }
}

impl HealthCheck {
    fn words(&self, shell: Option<Vec<String>>) -> Option<Vec<String>> {
        let (kind, words) = self.test.as_ref()?.split_first()?;
        let shell = shell.filter(|shell| !shell.is_empty()).unwrap_or_else(|| vec!["/bin/sh".into(), "-c".into()]);
        match kind.as_str() {
            _ if words.is_empty() => None,
            "CMD" => Some(words.to_vec()),
            "CMD-SHELL" => Some([&shell, words].concat()),
            _ => None,
        }
    }

    fn limit_ms(&self) -> u64 {
        const DEFAULT_RETRIES: u64 = 3;
        let or = |value: u64, default| if value == 0 { default } else { value };
        let attempt = or(self.interval, DEFAULT_TIME).saturating_add(or(self.timeout, DEFAULT_TIME));
        attempt.saturating_mul(or(self.retries, DEFAULT_RETRIES)).saturating_add(self.start_period) / 1_000_000
    }
}

fn stated(number: u64) -> Option<u64> {
    if number == 0 { None } else { Some(number) }
}

fn absolute(path: String) -> PathBuf {
    Path::new("/").join(paths::normalise(Path::new(&path)))
}

fn tcp_port(port: &str) -> Option<u16> {
    port.to_ascii_lowercase().trim_end_matches("/tcp").parse().ok()
}

fn signal_name(signal: &str) -> String {
    const SIGRTMIN: i32 = 34;
    let Ok(number) = signal.parse::<i32>() else {
        return format!("SIG{}", signal.to_ascii_uppercase().trim_start_matches("SIG"));
    };
    match Signal::try_from(number) {
        Ok(known) => known.as_str().to_owned(),
        Err(_) if number == SIGRTMIN => "SIGRTMIN".to_owned(),
        Err(_) => format!("SIGRTMIN{:+}", number.saturating_sub(SIGRTMIN)),
    }
}
