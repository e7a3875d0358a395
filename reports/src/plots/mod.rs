//! The charts of a run, as PNG files. All have the same header, faults and time axis. They depend only on the record
//! and the embedded font, so they look the same on every machine.

mod canvas;
pub mod election;
mod frame;
mod latency;
mod roles;
mod throughput;
mod violation;

use crate::run::Run;
use std::path::PathBuf;

/// The reason why a chart could not be drawn. It is reported only as a warning.
#[derive(Debug, thiserror::Error)]
pub enum PictureError {
    /// The drawing failed.
    #[error("drawing failed: {0}")]
    Draw(String),
    /// The file could not be written.
    #[error("{}: {source}", path.display())]
    Write {
        /// The path of the file.
        path: PathBuf,
        source: png::EncodingError,
    },
}

type Drawn = Result<(), PictureError>;

impl PictureError {
    fn draw(error: impl std::fmt::Display) -> PictureError {
        PictureError::Draw(error.to_string())
    }
}

/// Draws all charts for which there is data. Without times, this is only the chart of a violation. Returns the paths of
/// the charts, and a warning for each one that failed.
pub fn draw(run: &Run) -> (Vec<PathBuf>, Vec<String>) {
    type Picture = fn(&Run, &std::path::Path) -> Result<bool, PictureError>;
    let pictures: [(&str, Picture); 4] = [
        ("latency", latency::draw),
        ("throughput", throughput::draw),
        ("roles", roles::draw),
        ("violation", violation::draw),
    ];
    let (mut drawn, mut warnings) = (Vec::new(), Vec::new());
    for (name, picture) in pictures {
        let path = run.dir.picture(name);
        // A panic in the drawing library must not prevent the rest of the report.
        let draw = || if run.is_timeless() && name != "violation" { Ok(false) } else { picture(run, &path) };
        let outcome = std::panic::catch_unwind(std::panic::AssertUnwindSafe(draw));
        // Remove an incomplete file, and one that an earlier rendering left, because it would not match the report.
        if !matches!(outcome, Ok(Ok(true))) {
            let _ = std::fs::remove_file(&path);
        }
        match outcome {
            Ok(Ok(true)) => drawn.push(path),
            Ok(Ok(false)) => {}
            Ok(Err(error)) => warnings.push(format!("the picture {name}.png could not be drawn: {error}")),
            Err(_) => warnings.push(format!("the picture {name}.png could not be drawn: the drawing panicked")),
        }
    }
    (drawn, warnings)
}
