//! The error of a command.

use crate::{exit::Exit, machine::Mend};
use std::error::Error;

/// The error of a command, with its exit code.
#[derive(Debug)]
pub struct Failure {
    pub exit: Exit,
    pub text: String,
}

impl Failure {
    /// Creates an error for invalid arguments or an invalid file that the user named.
    pub fn bad_input(text: impl Into<String>) -> Failure {
        Failure { exit: Exit::BadInput, text: text.into() }
    }

    /// Creates an error for a failure of the harness or the machine.
    pub fn trouble(error: impl Into<Box<dyn Error + Send + Sync>>) -> Failure {
        let error = error.into();
        let causes = std::iter::successors(error.source(), |&cause| cause.source()).map(ToString::to_string);
        // The messages of some errors already contain their cause.
        let add = |text: String, cause: String| if text.contains(&cause) { text } else { format!("{text}: {cause}") };
        Failure { exit: Exit::Trouble, text: causes.fold(error.to_string(), add) }
    }

    /// Creates an error for a request that the operating system refused.
    pub fn machine(error: std::io::Error) -> Failure {
        Failure::trouble(Mend(&error).to_string())
    }
}
