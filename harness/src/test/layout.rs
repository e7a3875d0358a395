//! The files that programs find at other paths than those of the machine.

use super::Test;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

/// The name of the first role if a system gives none.
pub(crate) const FIRST_ROLE: &str = "node";

/// The layouts of a test. A relative path in them begins at the folder of the system file.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Layouts {
    /// The layout of the nodes of each role that has one.
    pub(crate) roles: BTreeMap<String, Layout>,
    /// The layout of the files of [`Test::commands`], unless they share that of a node or of the machine.
    pub(crate) commands: Option<Layout>,
    /// Further folders of commands, by the role on whose nodes they run.
    pub(crate) command_folders: BTreeMap<String, PathBuf>,
}

/// The files that a program sees.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Layout {
    /// The root folder; `None` for that of the machine.
    pub root: Option<PathBuf>,
    /// The source for each absolute path.
    pub mounts: BTreeMap<PathBuf, Source>,
}

/// The origin of a mount.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(crate) enum Source {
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

impl Layouts {
    pub(crate) fn is_empty(&self) -> bool {
        *self == Layouts::default()
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &Layout> {
        self.roles.values().chain(&self.commands)
    }

    pub(crate) fn of_node(&self, test: &Test, node: &str) -> Option<&Layout> {
        self.roles.get(test.role_of(node).map_or(FIRST_ROLE, |role| &role.name))
    }
}

impl Test {
    /// Returns the absolute form of a path in the system file.
    pub(crate) fn resolve(&self, path: &Path) -> PathBuf {
        self.project().unwrap_or(Path::new("")).join(path)
    }

    /// Returns the folders of commands that roles have, each with its role.
    #[doc(hidden)]
    pub fn command_folders(&self) -> Vec<(String, PathBuf)> {
        let folders = self.conventions().layouts.command_folders;
        folders.into_iter().map(|(role, folder)| (role, self.resolve(&folder))).collect()
    }

    /// Returns each file and folder of the machine that the system file shows at another path, with that path.
    /// A root folder has the path `/`.
    #[doc(hidden)]
    pub fn shown_paths(&self) -> BTreeSet<(PathBuf, PathBuf)> {
        let layouts = self.conventions().layouts;
        layouts.all().flat_map(Layout::paths).map(|(source, seen)| (self.resolve(source), seen.to_owned())).collect()
    }
}
