//! The files that the programs in a sandbox see.

use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

/// The owner of the root folder for programs that run beside the nodes.
pub const COMMANDS: &str = "commands";

/// The differences between the files of the machine and those of the nodes.
pub struct Files {
    /// The folder for all that is recorded. It has the next two.
    pub run: PathBuf,
    /// The folder that has those of the nodes.
    pub nodes: PathBuf,
    pub assertions: PathBuf,
    /// The second host name of each node that has one.
    pub host_names: BTreeMap<String, String>,
    /// Whether each node has an empty folder for locks.
    pub has_own_locks: bool,
    /// Whether new files in `/tmp` and `/var/tmp` stay in the sandbox.
    pub has_own_temporary_folder: bool,
    /// The paths that programs have to see, even in a folder of which each node has its own.
    pub needed: Vec<PathBuf>,
    pub roots: Roots,
}

/// The programs that have a root folder of their own.
pub struct Roots {
    /// The layout of each owner, which is a node or [`COMMANDS`].
    pub layouts: BTreeMap<String, Layout>,
    /// The folder at which the relative paths of layouts begin.
    pub base: PathBuf,
    /// The files and folders that keep their paths in each root folder, because commands and variables name them.
    pub kept: Vec<PathBuf>,
    /// The mount points that have a second path, each with that path.
    pub second_mounts: BTreeMap<PathBuf, PathBuf>,
}

/// The files that a program sees.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Layout {
    /// The root folder; `None` for that of the machine.
    pub root: Option<PathBuf>,
    /// The source for each absolute path.
    pub mounts: BTreeMap<PathBuf, Source>,
}

/// The origin of a mount.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Source {
    /// A file or a folder of the machine.
    Path(PathBuf),
    /// The data folder of the named node, or else of the program's own one.
    Data(Option<String>),
}

impl TryFrom<String> for Source {
    type Error = String;

    fn try_from(text: String) -> Result<Source, String> {
        let is_node = |name: &&str| name.strip_prefix('n').is_some_and(|number| number.parse::<u8>().is_ok());
        match text.strip_prefix("{data:").and_then(|rest| rest.strip_suffix('}')).filter(is_node) {
            Some(node) => Ok(Source::Data(Some(node.to_owned()))),
            None if text == "{data}" => Ok(Source::Data(None)),
            None if !text.is_empty() && !text.contains('{') => Ok(Source::Path(text.into())),
            None => Err(format!(
                "{text:?} cannot be mounted; write a path without placeholders, \"{{data}}\", or the data of a node as in \"{{data:n1}}\""
            )),
        }
    }
}

impl From<Source> for String {
    fn from(source: Source) -> String {
        match source {
            Source::Path(path) => path.display().to_string(),
            Source::Data(None) => "{data}".to_owned(),
            Source::Data(Some(node)) => format!("{{data:{node}}}"),
        }
    }
}

impl Layout {
    pub fn is_empty(&self) -> bool {
        self.root.is_none() && self.mounts.is_empty()
    }

    /// Returns the files and folders of the machine, each with the path at which programs see it.
    pub fn paths(&self) -> impl Iterator<Item = (&Path, &Path)> {
        let mounts = self.mounts.iter().filter_map(|(target, source)| match source {
            Source::Path(path) => Some((path.as_path(), target.as_path())),
            Source::Data(_) => None,
        });
        self.root.as_deref().map(|root| (root, Path::new("/"))).into_iter().chain(mounts)
    }
}
