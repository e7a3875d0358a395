//! Lets the programs of an image start as any user, and become another one, even if Whitewater runs without root.
//!
//! [`whitewater_linux::users`] has the rules. They need a tracer: the simulator, the tracer of the node's clock, or else one
//! for the command alone. Notifications of seccomp would not do, because a signal can interrupt the wait for their answer,
//! and getuid(2) or stat(2) would fail with EINTR.

mod threads;
mod tracer;

pub(crate) use threads::Threads;

use crate::own_failure::{FirstError, OwnFailure, Part};
use nix::errno::Errno;
use std::{fs::File, io, process::Command, sync::Arc};
use whitewater_linux::{
    before_exec::{self, Step},
    users::{self, Emulator, Owner, namespace},
};

/// The user as whom the commands of one container start.
pub(crate) enum User {
    /// All commands share the user namespace, so they may inspect each other, and no other process.
    Real {
        owner: Owner,
        namespace: Arc<File>,
        is_always_traced: bool,
        tracer_error: Arc<FirstError>,
    },
    Simulated,
}

impl User {
    pub fn real(owner: Owner) -> io::Result<User> {
        Ok(User::Real {
            owner,
            namespace: Arc::new(namespace::create(owner)?),
            is_always_traced: false,
            tracer_error: Arc::default(),
        })
    }

    /// Gives each command a tracer, even if its IDs need none.
    pub fn trace_always(&mut self) {
        if let User::Real { is_always_traced, .. } = self {
            *is_always_traced = true;
        }
    }

    pub fn own_failure(&self, node: &str) -> Option<OwnFailure> {
        match self {
            User::Real { tracer_error, .. } => tracer_error.failure(Part::Tracer, Some(node)),
            User::Simulated => None,
        }
    }
}

/// Makes a command of this user's container start as `owner`, with these groups. It can be started once. A namespace maps a
/// single user, so an owner other than the container's gets a namespace of its own.
///
/// Its earlier steps must have entered its other namespaces, with a `/proc`, and a clock must follow it already.
pub(crate) fn run_as(command: &mut Command, user: &User, owner: Owner, groups: &[u32]) {
    let (steps, emulator) = match user {
        User::Real { owner: usual, namespace, is_always_traced, tracer_error } => {
            let is_root = owner.user == Owner::ROOT.user;
            let emulator = if *is_always_traced || is_root || groups.iter().any(|other| *other != owner.group) {
                let stream = tracer::start(Arc::clone(tracer_error));
                Emulator::Tracer(stream.map_err(|error| Errno::try_from(error).unwrap_or(Errno::EAGAIN)))
            } else {
                Emulator::NotNeeded
            };
            let steps =
                if owner == *usual { vec![Step::Enter(Arc::clone(namespace))] } else { namespace::steps(owner) };
            (steps, emulator)
        }
        User::Simulated => (namespace::steps(owner), Emulator::Simulator),
    };
    before_exec::add(command, steps);
    users::emulate(command, emulator, owner, groups.to_vec());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clock::NodeClock;

    const PROBE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../simulator/tests/users.py");

    fn output(command: &mut Command) -> String {
        let output = command.output().expect("it starts");
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
    }

    #[test]
    #[ignore = "needs a sandbox and Python"]
    fn root_becomes_other_users_under_either_tracer() {
        for clock in [None, Some(NodeClock::create(Vec::new).expect("a clock"))] {
            let mut command = Command::new("/usr/bin/python3");
            if let Some(clock) = &clock {
                clock.follow(&mut command);
            }
            run_as(command.arg(PROBE), &User::real(Owner::ROOT).expect("a namespace"), Owner::ROOT, &[]);
            assert_eq!(output(&mut command), "passed\n");
        }
    }

    #[test]
    #[ignore = "needs a sandbox"]
    fn another_user_is_traced_only_for_further_groups() {
        let owner = Owner { user: 70, group: 71 };
        let user = User::real(owner).expect("a namespace");
        let run = |groups: &[u32], script: &str| {
            let mut command = Command::new("sh");
            run_as(command.args(["-c", script]), &user, owner, groups);
            output(&mut command)
        };
        assert_eq!(run(&[71], "id -u; id -g; grep TracerPid /proc/self/status"), "70\n71\nTracerPid:\t0\n");
        assert_eq!(run(&[9, 8], "id -u; id -G"), "70\n71 8 9\n");
    }
}
