//! Finds the source of each mount: volumes, bind mounts, tmpfs, secrets and configs.

use crate::{
    Report, Stack,
    model::{self, FileSource, Flag, Service},
    resolve::clean,
};
use std::{
    collections::BTreeMap,
    fs,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
};

/// These folders show the kernel and the running programs of a machine.
const LIVE_FOLDERS: [&str; 5] = ["/dev", "/proc", "/sys", "/run", "/var/run"];

/// The mounts of a service, by target.
pub type Mounts = BTreeMap<String, Mount>;

#[derive(Clone)]
pub struct Mount {
    pub source: Source,
    pub is_read_only: bool,
    /// Whether a volume lacks the files that the image has at its target.
    pub starts_empty: bool,
}

#[derive(Clone)]
pub enum Source {
    Volume(Volume),
    Bind(PathBuf),
    Memory,
    Text(String),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Volume {
    Named(String),
    Anonymous {
        service: String,
        target: String,
    },
    /// A folder of a bind mount that is empty, or that Compose would create.
    Folder(PathBuf),
}

#[derive(Debug, thiserror::Error)]
enum Mistake {
    #[error(
        "{0} belongs to the kernel or to a running program of this machine, which nodes cannot reach; remove the mount, or give the service `x-whitewater: {{skip: true}}`"
    )]
    Live(PathBuf),
    #[error("cannot mount {0}: {1}; create the file, or correct its path")]
    Unreadable(PathBuf, io::Error),
    #[error("`{0}` is not defined; add it under this key at the top of the file")]
    Undefined(String),
    #[error("the mount at {0:?} needs a source, and a target other than `/`; check its variables")]
    Incomplete(String),
    #[error("a mount of the type `{0}` is not supported; use `volume`, `bind` or `tmpfs`")]
    Type(String),
    #[error("`subpath` is not supported; use a volume of its own for {0}")]
    Subpath(String),
    #[error("`{0}` comes from outside of the stack; define it only by `file`, `environment` or `content`")]
    External(String),
    #[error("the variable {0} needs a value; set it in the environment or in .env")]
    Unset(String),
}

/// Returns the mounts of each service.
pub fn collect<'a>(stack: &'a Stack, report: &mut Report) -> BTreeMap<&'a str, Mounts> {
    let mut all = BTreeMap::from_iter(stack.services().map(|(name, _)| (name, Mounts::new())));
    // The owners in `volumes_from` start first.
    for name in &stack.order {
        let mut reader = Reader { stack, name, service: &stack.services[name], report, mounts: Mounts::new() };
        reader.inherit(&all);
        reader.read();
        all.insert(name, reader.mounts);
    }
    keep_inner_folders(&mut all);
    all
}

/// A folder inside of another bind mount cannot be a volume: a node may fill or read it through the outer one.
fn keep_inner_folders(all: &mut BTreeMap<&str, Mounts>) {
    let sources = all.values().flat_map(Mounts::values).map(|mount| &mount.source);
    let bound =
        Vec::from_iter(sources.filter_map(|it| if let Source::Bind(path) = it { Some(path.clone()) } else { None }));
    let lies_in = |path: &Path, outer: &Path| {
        let rest = if outer == Path::new(".") { Ok(path) } else { path.strip_prefix(outer) };
        rest.is_ok_and(|rest| rest.is_relative() && !rest.starts_with(".."))
    };
    for mount in all.values_mut().flat_map(Mounts::values_mut) {
        if let Source::Volume(Volume::Folder(path)) = &mount.source
            && bound.iter().any(|outer| lies_in(path, outer))
        {
            mount.source = Source::Bind(path.clone());
        }
    }
}

struct Reader<'a> {
    stack: &'a Stack,
    name: &'a str,
    service: &'a Service,
    report: &'a mut Report,
    mounts: Mounts,
}

impl Reader<'_> {
    fn inherit(&mut self, all: &BTreeMap<&str, Mounts>) {
        for (owner, is_read_only) in self.service.volume_owners() {
            let Some(mounts) = all.get(owner) else {
                self.report.refuse(
                    self.name,
                    "volumes_from",
                    format!("`{owner}` is no service that runs; use named volumes"),
                );
                continue;
            };
            self.report
                .warn(self.name, format!("`volumes_from` lacks the volumes that only the image of {owner} declares"));
            for (target, mount) in
                mounts.iter().filter(|(_, it)| matches!(it.source, Source::Volume(_) | Source::Bind(_)))
            {
                let is_read_only = is_read_only || mount.is_read_only;
                self.add("volumes_from", target, |_| Ok(Mount { is_read_only, ..mount.clone() }));
            }
        }
    }

    fn read(&mut self) {
        let (service, definitions) = (self.service, &self.stack.definitions);
        for (target, mount) in &service.volumes {
            let starts_empty = mount.kind == "bind" || mount.volume.nocopy == Some(Flag(true));
            self.add("volumes", target, |reader| {
                Ok(Mount { source: reader.volume(target, mount)?, is_read_only: mount.read_only.0, starts_empty })
            });
        }
        for entry in &service.tmpfs {
            let (target, options) = entry.split_once(':').unwrap_or((entry, ""));
            if options.split(',').any(|option| !["", "ro", "rw", "exec"].contains(&option)) {
                self.report.warn(self.name, format!("the options of the tmpfs at {target} are ignored, except `ro`"));
            }
            let target = clean(&Path::new("/").join(target)).display().to_string();
            let is_read_only = options.split(',').any(|option| option == "ro");
            self.add("tmpfs", &target, |_| Ok(Mount { source: Source::Memory, is_read_only, starts_empty: true }));
        }
        for (key, used, defined) in
            [("secrets", &service.secrets, &definitions.secrets), ("configs", &service.configs, &definitions.configs)]
        {
            for (target, file) in used {
                self.add(key, target, |reader| {
                    Ok(Mount { source: reader.file(&file.source, defined)?, is_read_only: true, starts_empty: true })
                });
            }
        }
    }

    /// Adds a mount, unless the extension replaces or removes it.
    fn add(&mut self, key: &str, target: &str, mount: impl FnOnce(&mut Self) -> Result<Mount, Mistake>) {
        if self.service.extension.role.get("mounts").is_some_and(|mounts| mounts.get(target).is_some()) {
            return;
        }
        match mount(self) {
            Ok(mount) => drop(self.mounts.insert(target.to_owned(), mount)),
            Err(mistake) => self.report.refuse(self.name, key, mistake.to_string()),
        }
    }

    fn volume(&mut self, target: &str, mount: &model::Mount) -> Result<Source, Mistake> {
        if mount.volume.subpath.is_some() {
            return Err(Mistake::Subpath(target.to_owned()));
        }
        match (mount.kind.as_str(), mount.source.as_deref()) {
            _ if target == "/" => Err(Mistake::Incomplete(mount.target.clone())),
            (_, Some("")) | ("bind", None) => Err(Mistake::Incomplete(mount.target.clone())),
            ("bind", Some(path)) => self.bind(Path::new(path), mount.bind.create_host_path != Some(Flag(false))),
            ("volume", Some(name)) => self.named_volume(name),
            ("volume", None) => {
                Ok(Source::Volume(Volume::Anonymous { service: self.name.to_owned(), target: target.to_owned() }))
            }
            ("tmpfs", _) => Ok(Source::Memory),
            (other, _) => Err(Mistake::Type(other.to_owned())),
        }
    }

    fn named_volume(&mut self, key: &str) -> Result<Source, Mistake> {
        let defined = &self.stack.definitions.volumes;
        let volume = defined.get(key).ok_or_else(|| Mistake::Undefined(key.to_owned()))?;
        let options = &volume.driver_opts;
        if let (Some(flags), Some(device)) = (options.get("o"), options.get("device"))
            && flags.split(',').any(|flag| flag == "bind" || flag == "rbind")
        {
            return self.bind(Path::new(device), true);
        }
        if volume.external.0 {
            self.report.warn(None, format!("the volume {key} is external, but each run starts with a new one"));
        } else if !options.is_empty() || volume.driver.as_ref().is_some_and(|driver| driver != "local") {
            self.report.warn(None, format!("the volume {key} is an ordinary one: its driver and options are ignored"));
        }
        // Keys with the same `name` are one volume.
        let first = defined.iter().find(|(_, other)| other.name.is_some() && other.name == volume.name);
        Ok(Source::Volume(Volume::Named(first.map_or(key, |(key, _)| key).to_owned())))
    }

    fn bind(&mut self, path: &Path, may_create: bool) -> Result<Source, Mistake> {
        let is_socket = path.extension().is_some_and(|extension| extension == "sock");
        if is_socket || path == Path::new("/") || LIVE_FOLDERS.iter().any(|folder| path.starts_with(folder)) {
            return Err(Mistake::Live(path.to_owned()));
        }
        let absolute = self.stack.project.folder.join(path);
        match absolute.metadata() {
            Err(error) if error.kind() == ErrorKind::NotFound && may_create => {
                self.report
                    .warn(self.name, format!("{} does not exist, so an empty folder takes its place", path.display()));
                Ok(Source::Volume(Volume::Folder(path.to_owned())))
            }
            Err(error) => Err(Mistake::Unreadable(path.to_owned(), error)),
            Ok(found) if !found.is_file() && !found.is_dir() => Err(Mistake::Live(path.to_owned())),
            Ok(_) if is_empty_folder(&absolute) => Ok(Source::Volume(Volume::Folder(path.to_owned()))),
            Ok(_) => {
                if path.is_absolute() {
                    self.report.warn(
                        self.name,
                        format!("{} is mounted from this machine, so a replay elsewhere may differ", path.display()),
                    );
                }
                Ok(Source::Bind(path.to_owned()))
            }
        }
    }

    fn file(&mut self, name: &str, defined: &BTreeMap<String, FileSource>) -> Result<Source, Mistake> {
        match defined.get(name).ok_or_else(|| Mistake::Undefined(name.to_owned()))? {
            FileSource { template_driver: Some(_), .. } => Err(Mistake::External(name.to_owned())),
            FileSource { file: Some(path), .. } => self.bind(path, false),
            FileSource { content: Some(text), .. } => Ok(Source::Text(text.clone())),
            FileSource { environment: Some(variable), .. } => {
                let value =
                    self.stack.project.variables.get(variable).ok_or_else(|| Mistake::Unset(variable.clone()))?;
                self.report.note(self.name, format!("run folders will contain the value of {variable}"));
                Ok(Source::Text(value.clone()))
            }
            _ => Err(Mistake::External(name.to_owned())),
        }
    }
}

/// The files that only keep a folder in Git do not count.
fn is_empty_folder(path: &Path) -> bool {
    let is_marker =
        |entry: fs::DirEntry| [".gitkeep", ".gitignore", ".keep"].iter().any(|name| entry.file_name() == *name);
    fs::read_dir(path).is_ok_and(|mut entries| entries.all(|entry| entry.is_ok_and(is_marker)))
}
