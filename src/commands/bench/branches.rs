//! `whitewater bench branches`, which compared checkpoints with whole runs. It stays for the scripts that call it.

use crate::{
    Failure,
    cli::{CheckpointOptions, Format},
    exit::Exit,
};
use serde_json::json;
use whitewater_plan::Options;

#[derive(Debug, clap::Args)]
pub struct BranchesOptions {
    /// Has no effect
    #[arg(long = "branches", value_name = "N")]
    _branches: Option<u64>,
    #[command(flatten)]
    _checkpoints: CheckpointOptions,
    #[command(flatten)]
    _test: Options,
}

/// The exit code is the one that a machine without checkpoints has always given.
pub fn run(format: Format) -> Result<Exit, Failure> {
    let comparison = json!({"pairs": [], "peak_bytes": 0, "bytes_max": 0});
    format.print(&comparison, || {
        "this version runs each simulation from its beginning, so it has no branches\n".into()
    })?;
    Ok(Exit::Nothing)
}
