//! The step that prepares the data of a node before its first start.

use std::{
    path::{Path, PathBuf},
    process::Command,
};

/// If the [folder](Setup::folder) of a node's setup exists at the first start, the node unpacks it instead of running the setup.
pub struct Setup {
    /// Setups with the same digest have the same command, files and variables.
    pub digest: String,
    /// Runs the setup, and ends without starting the node.
    pub command: Command,
    /// Writes [`Setup::DATA`].
    pub archive_command: Command,
}

impl Setup {
    /// An archive of the data folder.
    pub const DATA: &str = "data.tar";
    pub const STDOUT: &str = "stdout";
    pub const STDERR: &str = "stderr";
    /// The seconds that have to pass before the node starts.
    pub const SECONDS: &str = "seconds";
    pub const FILES: [&str; 4] = [Setup::DATA, Setup::STDOUT, Setup::STDERR, Setup::SECONDS];

    /// Returns the folder with these files, for the node with this data folder.
    pub fn folder(data: &Path) -> PathBuf {
        data.with_file_name("kept-setup")
    }
}
