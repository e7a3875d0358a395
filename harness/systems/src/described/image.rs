//! Roles with an `image`.
//!
//! A run must not depend on what the name of an image means later. So the planner appends a table `[pinned.ROLE]` to the
//! text of the system file, with the digest and the settings of the image. This module reads no files.

use super::{
    command::CommandLine,
    description::{Description, NodeDescription},
    lifecycle::parse_stop_signal,
    mistake::{Mistake, mistake},
    mount::MountSource,
    ready::Ready,
    template::Template,
};
use crate::{
    span::Span,
    system::{Condition, StopProcess},
    test::{Container, Mount, Source},
    view,
};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    path::{Component, Path, PathBuf},
    time::Duration,
};
use whitewater_image::{Account, Config, Digest};

/// A bind mount of these would not show the state of the node.
const OF_KERNEL: [&str; 3] = ["/dev", "/proc", "/sys"];
/// The limit of Linux.
const HOSTNAME_BYTES_MAX: usize = 64;

/// Docker's default.
const HEALTH_TIMEOUT: Duration = Duration::from_secs(30);

/// Some schedules have a huge `retries` to mean "for ever".
const SCHEDULED_START_MAX: Duration = Duration::from_secs(3600);

/// The facts about the image of a role.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[doc(hidden)]
pub struct Pinned {
    pub digest: Digest,
    pub config: Config,
    pub account: Account,
    /// The account for each `user` of a hook.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub hook_accounts: BTreeMap<String, Account>,
    /// The names of the commands in each test template for Antithesis.
    pub templates: BTreeMap<String, Vec<String>>,
    /// The executable files in these templates whose names do not say when they run, as `TEMPLATE/NAME`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unused_commands: Vec<String>,
}

/// A role whose image has still to be found.
#[doc(hidden)]
pub struct Unpinned<'a> {
    pub role: &'a str,
    pub image: &'a str,
    pub is_job: bool,
    pub user: Option<&'a str>,
    pub groups: &'a [String],
    pub hook_users: Vec<&'a str>,
    /// The source of each bind mount, by its target.
    pub bind_mounts: BTreeMap<&'a Path, &'a Path>,
}

impl Description {
    #[doc(hidden)]
    pub fn unpinned(&self) -> Vec<Unpinned<'_>> {
        let mut roles = Vec::new();
        for (role, node) in self.nodes().filter(|(role, _)| !self.pinned.contains_key(*role)) {
            let Some(image) = &node.image else { continue };
            let bind_mounts = node.bind_mounts().collect();
            roles.push(Unpinned {
                role,
                image,
                is_job: node.job,
                user: node.user.as_deref(),
                groups: &node.groups,
                hook_users: node.hook_commands().filter_map(|(_, hook)| hook.user.as_deref()).collect(),
                bind_mounts,
            });
        }
        roles
    }

    /// Fills in the fields for which images have defaults.
    pub(super) fn apply_images(&mut self) {
        let first = self.first_role().to_owned();
        for (role, node) in self.roles.iter_mut().chain([(&first, &mut self.node)]) {
            if let Some(pinned) = self.pinned.get(role).filter(|_| node.image.is_some()) {
                node.apply(&pinned.config);
            }
        }
    }

    /// Returns the time after which Docker would call the slowest role unhealthy.
    pub(super) fn health_limit(&self) -> Option<Span> {
        let longest = self.pinned.values().filter_map(|pinned| pinned.config.health_limit_ms).max();
        let schedules = self.nodes().filter_map(|(_, node)| node.schedule());
        let scheduled = schedules.map(|schedule| schedule.time_until_unhealthy().min(SCHEDULED_START_MAX)).max();
        longest.map(Duration::from_millis).max(scheduled).map(Span)
    }

    /// Returns the container of a role with these mounts, if the role has an image.
    pub(super) fn container(
        &self,
        role: &str,
        nodes: usize,
        mounts: &BTreeMap<PathBuf, MountSource>,
    ) -> Option<Container> {
        let node = self.of_role(Some(role));
        let pinned = self.pinned.get(role)?;
        let mut container = Container {
            image: node.image.clone()?,
            digest: pinned.digest.clone(),
            account: pinned.account.clone(),
            directory: node.working_directory.clone()?,
            environment: pinned.config.environment.clone(),
            hostname: node.hostname.clone(),
            domainname: node.domainname.clone(),
            extra_hosts: node.extra_hosts.clone(),
            mounts: BTreeMap::new(),
            volumes: BTreeMap::new(),
            starts_empty: node.starts_empty.clone(),
            read_only: node.read_only.clone(),
            templates: pinned.templates.clone(),
            sees_test: false,
        };
        container.environment.retain(|name, _| !node.unset_environment.contains(name));
        // The disk of the only user of a mount takes over its files. A job that has ended before is no user.
        let is_alone = |target: &Path, is_same: &dyn Fn(&MountSource) -> bool| {
            let mut others = self.nodes().filter(|(other, _)| *other != role && !self.starts_after_job(role, other));
            let is_shared = nodes > 1 || others.any(|(_, other)| other.mounts.values().any(is_same));
            !is_shared && !node.read_only.contains(target) && !hides_own_files(target)
        };
        for (target, source) in mounts.clone() {
            match source {
                MountSource::Plain(Source::Path(path)) => _ = container.mounts.insert(target, Mount::Path(path)),
                MountSource::Plain(Source::Data(_)) => _ = container.volumes.insert(target, String::new()),
                MountSource::Volume(name) => _ = container.volumes.insert(target, name),
                MountSource::OfContainer(Mount::Shared(ref name)) if is_alone(&target, &|other| *other == source) => {
                    container.mounts.insert(target.clone(), Mount::Shared(name.clone()));
                    container.volumes.insert(target, name.clone());
                }
                MountSource::OfContainer(mount) => _ = container.mounts.insert(target, mount),
            }
        }
        for target in pinned.config.volumes.iter().filter(|target| !is_reserved(target) && !hides_own_files(target)) {
            let is_own_data = match mounts.get(target) {
                None => true,
                Some(MountSource::Plain(Source::Path(path))) => {
                    is_alone(target, &|other| matches!(other.plain(), Some(Source::Path(it)) if lies_in(it, path)))
                }
                Some(_) => false,
            };
            if is_own_data {
                let mut name = target.to_string_lossy().trim_matches('/').replace('/', "-");
                while container.volumes.values().any(|other| *other == name) {
                    name.push('_');
                }
                container.volumes.insert(target.clone(), name);
            }
        }
        Some(container)
    }

    /// Returns whether a role waits for the end of a job, directly or through other roles.
    fn starts_after_job(&self, role: &str, job: &str) -> bool {
        self.of_role(Some(role)).depends_on.iter().any(|(other, condition)| {
            other == job && *condition == Condition::Completed || self.starts_after_job(other, job)
        })
    }

    /// Returns whether a path lies inside of a folder that a container mounts, so that a node may create it.
    pub(super) fn is_in_bind_mount(&self, path: &Path) -> bool {
        let containers = self.nodes().filter(|(_, node)| node.image.is_some());
        containers
            .flat_map(|(_, node)| node.bind_mounts())
            .any(|(_, folder)| lies_in(path, folder) && !lies_in(folder, path))
    }

    pub(super) fn check_images(&self) -> Result<(), Mistake> {
        for (role, node) in self.nodes() {
            let table = self.table_of(role);
            let wrong = if node.image.is_some() { node.mistake_with_image() } else { node.mistake_without_image() };
            if let Some((key, sentence)) = wrong.or_else(|| node.mistake_in_names()) {
                return mistake(&[&table[..], &[key]].concat(), sentence);
            }
            if node.image.is_some() && self.node.wall_clock_only {
                return mistake(
                    &["node", "wall_clock_only"],
                    "`wall_clock_only` cannot be combined with `image`, whose users need a tracer",
                );
            }
            let signal = self.pinned.get(role).and_then(|pinned| pinned.config.stop_signal.as_ref());
            if let Some(name) = signal.filter(|_| node.stop_signal.is_none()) {
                return mistake(&table, format!("the image's stop signal {name} is not supported; set `stop_signal`"));
            }
        }
        Ok(())
    }
}

impl NodeDescription {
    fn apply(&mut self, config: &Config) {
        let literal = |words: &[String]| Vec::from_iter(words.iter().map(|word| Template::literal(word)));
        let has_own_command = self.entrypoint.is_some() || self.command != CommandLine::default();
        // As in Docker, another entry point does not get the arguments of the image.
        let (entrypoint, arguments) = match &self.entrypoint {
            Some(own) => (own.clone(), Vec::new()),
            None => (literal(&config.entrypoint), literal(&config.command)),
        };
        let arguments = if self.command == CommandLine::default() { &arguments } else { self.command.templates() };
        self.command = CommandLine::try_from([&entrypoint, arguments].concat()).unwrap_or_default();
        if self.ready == Ready::Missing && !self.job {
            let check = config.health_check.as_ref().and_then(|words| CommandLine::try_from(literal(words)).ok());
            self.has_foreign_check = has_own_command && check.is_some();
            self.health_timeout = self.health_timeout.or(config.health_timeout_ms.map(Duration::from_millis).map(Span));
            self.ready = check.map_or(Ready::Running, Ready::Command);
            self.health_schedule.get_or_insert_default();
        }
        self.health_schedule = self.health_schedule.map(|schedule| schedule.or(config));
        self.health_timeout.get_or_insert(Span(HEALTH_TIMEOUT));
        let directory = self.working_directory.take().or_else(|| config.working_directory.clone());
        self.working_directory = Some(Path::new("/").join(directory.unwrap_or_default()));
        self.stop_signal = self.stop_signal.or_else(|| parse_stop_signal(config.stop_signal.as_ref()?).ok());
        self.stop_process.get_or_insert(StopProcess::Main);
        self.exposed_ports.clone_from(&config.ports);
    }

    /// Returns the folder at which the relative path of a program begins. `project` is that of the system file.
    pub(super) fn folder<'a>(&'a self, project: &'a Path) -> &'a Path {
        self.working_directory.as_deref().unwrap_or(project)
    }

    /// Returns the target and the source of each mount from the machine.
    fn bind_mounts(&self) -> impl Iterator<Item = (&Path, &Path)> {
        self.mounts.iter().filter_map(|(target, source)| match source {
            MountSource::Plain(Source::Path(path)) => Some((target.as_path(), path.as_path())),
            _ => None,
        })
    }

    fn mistake_without_image(&self) -> Option<(&'static str, String)> {
        if self.mounts.values().any(|source| source.plain().is_none()) {
            return Some(("mounts", "without `image`, the source of a mount is a path or `{data}`".to_owned()));
        }
        if let Some((key, _)) = self.hook_commands().find(|(_, hook)| hook.user.is_some()) {
            return Some((key, "the `user` of a hook needs `image`".to_owned()));
        }
        let keys = [
            ("entrypoint", self.entrypoint.is_some()),
            ("working_directory", self.working_directory.is_some()),
            ("user", self.user.is_some()),
            ("groups", !self.groups.is_empty()),
            ("hostname", self.hostname.is_some()),
            ("domainname", self.domainname.is_some()),
            ("extra_hosts", !self.extra_hosts.is_empty()),
            ("read_only", !self.read_only.is_empty()),
            ("starts_empty", !self.starts_empty.is_empty()),
            ("unset_environment", !self.unset_environment.is_empty()),
        ];
        keys.into_iter().find(|(_, is_set)| *is_set).map(|(key, _)| (key, format!("`{key}` needs `image`")))
    }

    fn mistake_with_image(&self) -> Option<(&'static str, String)> {
        if self.root.is_some() {
            return Some(("root", "the role has `image`, too; keep one of the two".to_owned()));
        }
        if self.ordinary_user.is_some() {
            return Some(("ordinary_user", "with `image`, set `user` in place of `ordinary_user`".to_owned()));
        }
        if self.command == CommandLine::default() {
            return Some(("image", "the image has no command; set `command`".to_owned()));
        }
        if let Some(path) = self.read_only.iter().find(|it| *it != Path::new("/") && !self.mounts.contains_key(*it)) {
            return Some(("read_only", format!("{} is neither in `mounts` nor `/`", path.display())));
        }
        if let Some(path) = self.starts_empty.iter().find(|path| !self.mounts.contains_key(*path)) {
            return Some(("starts_empty", format!("{} is not in `mounts`", path.display())));
        }
        for (target, source) in &self.mounts {
            let wrong = match source {
                _ if !target.is_absolute() || target.components().any(|part| part == Component::ParentDir) => {
                    "write an absolute path without `..`"
                }
                _ if is_reserved(target) => "Whitewater needs that path",
                MountSource::Volume(_) | MountSource::Plain(Source::Data(None)) if hides_own_files(target) => {
                    "a volume would hide files that Whitewater needs; use a tmpfs, or a directory inside of it"
                }
                MountSource::Plain(Source::Data(Some(_))) => "with `image`, nodes share files through `{shared:NAME}`",
                MountSource::Plain(Source::Path(path)) if is_of_kernel(path) => {
                    "a node with an image cannot see the devices, processes or root directory of this machine"
                }
                _ => continue,
            };
            return Some(("mounts", format!("nothing can be mounted at {}: {wrong}", target.display())));
        }
        None
    }

    fn mistake_in_names(&self) -> Option<(&'static str, String)> {
        if self.hostname.as_ref().is_some_and(|name| name.len() > HOSTNAME_BYTES_MAX) {
            return Some(("hostname", format!("a host name has at most {HOSTNAME_BYTES_MAX} bytes")));
        }
        let is_name =
            |name: &str| !name.is_empty() && name.chars().all(|it| it.is_ascii_alphanumeric() || "-._".contains(it));
        let lists = [
            ("host_names", Vec::from_iter(&self.host_names)),
            ("hostname", Vec::from_iter(&self.hostname)),
            ("domainname", Vec::from_iter(&self.domainname)),
            ("aliases", Vec::from_iter(&self.aliases)),
            ("extra_hosts", Vec::from_iter(self.extra_hosts.keys())),
        ];
        lists.into_iter().find_map(|(key, names)| {
            let wrong = names.into_iter().find(|name| !is_name(name))?;
            Some((key, format!("{wrong:?} is no host name")))
        })
    }
}

fn lies_in(path: &Path, folder: &Path) -> bool {
    let plain = |path: &Path| PathBuf::from_iter(path.components().filter(|part| *part != Component::CurDir));
    plain(path).strip_prefix(plain(folder)).is_ok_and(|rest| rest.is_relative() && !rest.starts_with(".."))
}

fn is_of_kernel(path: &Path) -> bool {
    let is_inside = OF_KERNEL.iter().any(|folder| path.starts_with(folder));
    path == Path::new("/") || is_inside && !path.starts_with("/dev/shm")
}

fn is_reserved(target: &Path) -> bool {
    is_of_kernel(target) || [view::NODES, view::ASSERTIONS].iter().any(|folder| target.starts_with(folder))
}

fn hides_own_files(target: &Path) -> bool {
    ["/run", "/var/run"].iter().any(|folder| target == Path::new(folder))
}
