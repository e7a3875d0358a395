//! The error of a command.

use crate::exit::Exit;
use harness::machine::Mend;

/// The error of a command, with its exit code.
pub struct Failure {
    pub exit: Exit,
    error: anyhow::Error,
}

impl Failure {
    pub fn new(exit: Exit, error: String) -> Failure {
        Failure { exit, error: anyhow::Error::msg(error) }
    }

    /// Creates an error for invalid arguments or an invalid file that the user named.
    pub fn bad_input(error: impl Into<String>) -> Failure {
        Failure::new(Exit::BadInput, error.into())
    }

    /// Creates an error for a failure of the harness or the machine.
    pub fn trouble(error: impl Into<anyhow::Error>) -> Failure {
        Failure { exit: Exit::Trouble, error: error.into() }
    }

    /// Creates an error for a request that the operating system refused.
    pub fn machine(error: std::io::Error) -> Failure {
        Failure::trouble(anyhow::Error::msg(Mend(&error).to_string()))
    }
}

impl std::fmt::Display for Failure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut text = self.error.to_string();
        // The messages of some errors already contain their cause.
        for cause in self.error.chain().skip(1).map(ToString::to_string) {
            if !text.contains(&cause) {
                text = format!("{text}: {cause}");
            }
        }
        f.write_str(&text)
    }
}
