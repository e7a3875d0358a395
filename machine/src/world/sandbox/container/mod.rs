//! Nodes that run in the files of an image, as containers do.
//!
//! | file | job |
//! | --- | --- |
//! | `root` | builds the root folder of each node, before a simulation starts |
//! | `sources`, `survey`, `mount_table` | the files that mounts show. Changes to them go to memory |
//! | `instance` | enters a root folder, and starts programs in it |
//! | `volumes` | mounts folders of the node's disk |
//! | `layer` | finds data that a node has stored outside of its volumes |
//! | `names` | chooses the host name of each node |
//! | `dns` | resolves the names of nodes |

pub(super) mod dns;
mod instance;
mod layer;
mod mount_table;
mod names;
pub(super) mod root;
mod sources;
mod survey;
mod volumes;

pub(crate) use instance::Instance;
pub use layer::file_outside_volumes;
pub use survey::RUNS_MARK;
pub use volumes::{mount_volumes, unmount_volumes};

use crate::view::{InContainer, SEARCH_PATH};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    net::IpAddr,
    path::{Path, PathBuf},
    process::Command,
    sync::Arc,
};
use whitewater_image::{Account, Cache, Digest};

/// A simulation shows each image in this folder, so that a run does not depend on the place of the cache.
const IMAGES: &str = "/run/whitewater-images";

/// The containers and the further host names of a cluster, by node.
#[derive(Default)]
pub struct Containers {
    pub nodes: BTreeMap<String, Container>,
    /// Several nodes can have the same alias.
    pub aliases: BTreeMap<String, Vec<String>>,
}

/// The settings of a node with an image.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Container {
    /// The image as the user has named it.
    pub image: String,
    pub digest: Digest,
    pub account: Account,
    pub directory: PathBuf,
    /// The defaults for the variables of each program.
    pub environment: BTreeMap<String, String>,
    /// `None` for the name of the node.
    pub hostname: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub domainname: Option<String>,
    pub extra_hosts: BTreeMap<String, IpAddr>,
    pub mounts: BTreeMap<PathBuf, Mount>,
    /// The folder in the node's data for each path. It begins as a copy of the files that it hides.
    pub volumes: BTreeMap<PathBuf, String>,
    /// The volumes and shared folders that do not begin with the files of the image.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub starts_empty: BTreeSet<PathBuf>,
    /// Keys of `mounts` and `volumes`, and `/`.
    pub read_only: BTreeSet<PathBuf>,
    /// The names of the commands in each test template of the image.
    pub templates: BTreeMap<String, Vec<String>>,
    /// Whether the folder of the run and the user's commands keep their paths.
    pub sees_test: bool,
}

/// The origin of files that are neither in the image nor on the node's disk.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Mount {
    /// A file or a folder of the machine.
    Path(PathBuf),
    /// A folder for all nodes that use this name.
    Shared(String),
    Memory,
    /// A file with this content.
    Text(String),
}

impl InContainer for Instance {
    fn image(&self) -> &str {
        &self.container.image
    }

    fn directory(&self) -> &Path {
        &self.container.directory
    }

    fn search_path(&self) -> &str {
        self.container.environment.get("PATH").map_or(SEARCH_PATH, String::as_str)
    }

    fn place(&self, view: &Arc<File>, command: &mut Command) {
        Instance::place(self, view, command);
    }
}

impl Container {
    pub fn root_in_simulation(&self) -> PathBuf {
        Path::new(IMAGES).join(self.digest.hex())
    }

    /// Returns the folder in which this process finds the files of the image.
    pub fn root(&self) -> PathBuf {
        let shown = self.root_in_simulation();
        if shown.exists() { shown } else { Cache::of_user().root(&self.digest) }
    }

    /// Returns the files and folders of the machine that are mounted, each with the path at which programs see it.
    pub fn bind_mounts(&self) -> impl Iterator<Item = (&Path, &Path)> {
        self.mounts.iter().filter_map(|(target, mount)| match mount {
            Mount::Path(path) => Some((path.as_path(), target.as_path())),
            _ => None,
        })
    }
}
