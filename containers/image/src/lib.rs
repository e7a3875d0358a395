//! Finds container images, and unpacks each one once into a [`Cache`], without root. It never pulls or builds one.
//! This crate is internal to Whitewater, and may change in any version.
//!
//! `reference` tells paths from names, and `load` finds the `source` of either: a folder, an archive, or the output of a
//! `tool`. `manifest` chooses one of its images, and `unpack` applies the layers to a `tree` in the `cache`.

mod account;
pub mod build;
mod cache;
mod compression;
mod config;
mod digest;
mod entries;
mod error;
mod json;
mod label;
mod limit;
mod load;
mod manifest;
mod name;
mod paths;
mod pax;
mod platform;
mod progress;
mod reference;
mod source;
#[cfg(test)]
mod tests;
mod tool;
mod tree;
mod unpack;

pub use account::Account;
pub use cache::Cache;
pub use config::Config;
pub use digest::Digest;
pub use error::{Error, Problem};
pub use limit::Limit;
pub use progress::Progress;
pub use tool::Answer;

use std::path::{Path, PathBuf};

#[derive(Clone, Debug, PartialEq)]
pub struct Image {
    /// Of the configuration, which in turn has the digests of all layers.
    pub digest: Digest,
    pub config: Config,
    /// All users of the cache share this folder, so nothing may change it.
    pub root: PathBuf,
}

impl Image {
    /// Where an existing file of the image is on this machine. Links are resolved inside of the root.
    pub fn locate(&self, path_in_image: &Path) -> Option<PathBuf> {
        let path = self.root.join(paths::resolve(&self.root, path_in_image).ok()?);
        path.exists().then_some(path)
    }
}
