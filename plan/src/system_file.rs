//! Systems that users describe in files.

use harness::{
    released::released_system,
    system::{Profile, System},
    test::{SystemFile, Test},
};
use std::sync::Arc;
use whitewater_model::test::RunSpec;
use whitewater_plan as inner;

pub use inner::system_file::absolute;

/// Returns the system that the user has chosen, and its file unless it is built in. A value that ends in `.toml` or
/// contains a `/` names a file.
///
/// # Errors
/// If there is no such system, or the file is invalid. The error is a sentence that names the line and the nearest valid
/// choice.
pub fn chosen(value: &str) -> Result<(Arc<dyn System>, Option<SystemFile>), String> {
    inner::system_file::chosen(value).map(|(system, file)| (released_system(system), file))
}

/// Returns the system of a test.
///
/// # Errors
/// As for [`chosen`].
pub fn system(test: &Test) -> Result<Arc<dyn System>, String> {
    inner::system_file::system(&RunSpec::new(test.clone())).map(released_system)
}

/// Returns the profile of the system of a test.
///
/// # Errors
/// As for [`chosen`].
pub fn profile(test: &Test) -> Result<Profile, String> {
    Ok(Profile::of(&*system(test)?, test))
}
