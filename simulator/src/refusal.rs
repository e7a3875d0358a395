//! The error for a system call that a simulation needs at its start, and that the machine refuses.

use std::{error::Error, fmt, io};

/// [`crate::Simulation::run`] returns this inside an [`io::Error`] of the same kind.
#[derive(Debug)]
#[non_exhaustive]
pub struct Refusal {
    /// A verb with its object, and the name of the call.
    pub step: &'static str,
    pub error: io::Error,
}

impl Refusal {
    /// Linux refuses this step where a container hides parts of `/proc`.
    pub const MOUNT_PROC: &str = "create a new /proc with `mount`";
    pub const TRACE: &str = "trace a program with `ptrace`";
    pub const NAME_HOST: &str = "name a host with `sethostname`";
    pub(crate) const SET_LIMITS: &str = "set limits with `prlimit64`";

    /// Returns a function that adds the step to an error.
    pub fn to<E: Into<io::Error>>(step: &'static str) -> impl Fn(E) -> io::Error {
        move |error| {
            let error = error.into();
            io::Error::new(error.kind(), Refusal { step, error })
        }
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        write!(formatter, "cannot {}: {}", self.step, self.error)
    }
}

impl Error for Refusal {}
