//! Lets the programs of an image start as any user, and become another one, whoever runs Whitewater.
//!
//! [`whitewater_linux::users`] has the rules. They need a tracer: the simulator, the tracer of the node's clock, or else one
//! for the command alone. Notifications of seccomp would not do, because a signal can interrupt the wait for their answer,
//! and getuid(2) or stat(2) would fail with EINTR.

mod threads;
mod tracer;

pub(crate) use threads::Threads;

use nix::{
    errno::Errno,
    unistd::{getegid, geteuid},
};
use std::process::Command;
use whitewater_linux::{
    before_exec::{self, Step},
    users::{self, Emulator, Owner},
};

/// Makes a command start with these IDs, in a user namespace of its own. It can be started once.
///
/// Its earlier steps must have entered its other namespaces, with a `/proc`, and a clock must follow it already.
pub(crate) fn run_as(command: &mut Command, user: u32, group: u32, groups: &[u32]) {
    let steps = vec![
        Step::NewUserNamespace,
        Step::Write { file: c"/proc/self/setgroups", text: "deny".to_owned() },
        Step::Write { file: c"/proc/self/uid_map", text: format!("{user} {} 1", geteuid()) },
        Step::Write { file: c"/proc/self/gid_map", text: format!("{group} {} 1", getegid()) },
    ];
    before_exec::add(command, steps);
    let emulator = if simulator::guest::is_inside() {
        Emulator::Simulator
    } else if user == Owner::ROOT.user || groups.iter().any(|other| *other != group) {
        Emulator::Tracer(tracer::start().map_err(|error| Errno::try_from(error).unwrap_or(Errno::EAGAIN)))
    } else {
        Emulator::NotNeeded
    };
    users::emulate(command, emulator, Owner { user, group }, groups.to_vec());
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
            run_as(command.arg(PROBE), 0, 0, &[]);
            assert_eq!(output(&mut command), "passed\n");
        }
    }

    #[test]
    #[ignore = "needs a sandbox"]
    fn another_user_is_traced_only_for_further_groups() {
        let run = |groups: &[u32], script: &str| {
            let mut command = Command::new("sh");
            run_as(command.args(["-c", script]), 70, 71, groups);
            output(&mut command)
        };
        assert_eq!(run(&[71], "id -u; id -g; grep TracerPid /proc/self/status"), "70\n71\nTracerPid:\t0\n");
        assert_eq!(run(&[9, 8], "id -u; id -G"), "70\n71 8 9\n");
    }
}
