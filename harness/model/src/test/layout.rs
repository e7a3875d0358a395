//! The files that programs find at other paths than those of the machine.

use super::Test;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};
pub use whitewater_machine::world::sandbox::{
    Layout, Source,
    container::{Container, Mount},
};

/// The name of the first role if a system gives none.
pub const FIRST_ROLE: &str = "node";

/// The folder in which images have their test templates for Antithesis.
pub const TEMPLATES: &str = "/opt/antithesis/test/v1";

/// The layouts of a test. A relative path in them begins at the folder of the system file.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Layouts {
    /// The layout of the nodes of each role that has one.
    #[doc(hidden)]
    pub roles: BTreeMap<String, Layout>,
    /// The layout of the files of [`Test::commands`], unless they share that of a node or of the machine.
    #[doc(hidden)]
    pub commands: Option<Layout>,
    /// Further folders of commands, by the role on whose nodes they run.
    #[doc(hidden)]
    pub command_folders: BTreeMap<String, PathBuf>,
    /// The roles with an image. They have no entry in `roles`.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub containers: BTreeMap<String, Container>,
    /// The host names that all nodes of a role share.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub aliases: BTreeMap<String, Vec<String>>,
}

impl Layouts {
    /// Returns each role that has the test template with this path, and the names of its commands.
    #[doc(hidden)]
    pub fn template<'a>(&'a self, folder: &'a Path) -> impl Iterator<Item = (&'a String, &'a Vec<String>)> {
        let name = folder.strip_prefix(TEMPLATES).ok().and_then(Path::to_str);
        self.containers.iter().filter_map(move |(role, container)| Some((role, container.templates.get(name?)?)))
    }

    #[doc(hidden)]
    pub fn is_empty(&self) -> bool {
        *self == Layouts::default()
    }

    #[doc(hidden)]
    pub fn all(&self) -> impl Iterator<Item = &Layout> {
        self.roles.values().chain(&self.commands)
    }

    #[doc(hidden)]
    pub fn of_node(&self, test: &Test, node: &str) -> Option<&Layout> {
        self.roles.get(test.role_name(node))
    }
}

impl Test {
    /// Returns the absolute form of a path in the system file.
    #[doc(hidden)]
    pub fn resolve(&self, path: &Path) -> PathBuf {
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
        let images = layouts.containers.values().map(|container| (container.root(), PathBuf::from("/")));
        let mounts = layouts.containers.values().flat_map(Container::bind_mounts);
        let named = layouts.all().flat_map(Layout::paths).chain(mounts);
        named.map(|(source, seen)| (self.resolve(source), seen.to_owned())).chain(images).collect()
    }

    /// Replaces the images of the roles, their settings and their host names.
    #[doc(hidden)]
    pub fn adopt_containers(&mut self, other: super::Conventions) {
        if let Some(conventions) = &mut self.stated_conventions {
            conventions.layouts.containers = other.layouts.containers;
            conventions.layouts.aliases = other.layouts.aliases;
            conventions.host_names = other.host_names;
        }
    }
}
