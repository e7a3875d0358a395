//! `whitewater replay --stop-at`: repeats a deterministic run up to a moment, and leaves its nodes stopped there for gdb.

use crate::{
    Failure,
    commands::{carry_out::interruptible, print},
    exit::Exit,
    interrupt::is_interrupted,
};
use reports::wrap::beside;
use std::{
    fs::{self, DirBuilder},
    os::unix::fs::DirBuilderExt,
    path::Path,
};
use whitewater_engine::{
    nemesis::PlannedFault,
    simulation::{Record, Simulated, StoppedNode},
};
use whitewater_model::{
    shell::quote,
    span::Span,
    store::{RunDir, SOCKETS},
    test::{RunSpec, Test},
};
use whitewater_plan::recorded::Recorded;

pub fn run((test, faults): (RunSpec, Vec<PlannedFault>), recorded: &Recorded, time: Span) -> Result<Exit, Failure> {
    if !test.deterministic {
        return Err(Failure::bad_input(
            "--stop-at needs a run of `test --deterministic`, because no other run repeats exactly",
        ));
    }
    let earlier = Record::read(&RunDir::new(&recorded.folder)).map_err(Failure::bad_input)?;
    let epoch = recorded.results().map_err(Failure::bad_input)?.epoch;
    // The stopped run is never judged, so it gets no folder among the others.
    let out = tempfile::tempdir().map_err(Failure::machine)?;
    let test = test.with(|base| Test { out: out.path().to_owned(), ..base });
    let sockets = out.path().join(SOCKETS);
    DirBuilder::new().mode(0o700).create(&sockets).map_err(Failure::machine)?;
    eprintln!("replaying until {time}");
    interruptible(async |mut interrupt| {
        let mut simulated = Simulated::start(test, &faults, Some(epoch + time.0.as_nanos() as u64))?;
        let processes = match simulated.follow(&[], interrupt.clone()).await? {
            _ if is_interrupted() => return Ok(Exit::Interrupted),
            None => return Err(Failure::bad_input(format!("--stop-at {time}: the run has ended before that"))),
            Some(processes) => processes,
        };
        if let Err(why) = Record::read(&simulated.run).map_err(Failure::trouble)?.repeats(&earlier, Some(epoch)) {
            print(&beside("NOT EXACT: ", &why));
        }
        let nodes = String::from_iter(processes.iter().map(|node| describe(node, &sockets)));
        print(&format!(
            "All nodes are stopped at {time}. They go on only while gdb lets one go on.\n{nodes}\nCtrl-C ends them."
        ));
        // The simulator heeds no signal while it waits for gdb, so an interruption has to kill it.
        let (_never, uninterrupted) = tokio::sync::watch::channel(false);
        tokio::select! {
            _ = interrupt.wait_for(|is_set| *is_set) => return Ok(Exit::Valid),
            ended = simulated.follow(&[], uninterrupted) => ended?,
        };
        match Record::read(&simulated.run).map_err(Failure::trouble)?.repeats(&earlier, Some(epoch)) {
            Ok(hash) => print(&format!("The run has ended. exact: the same fingerprint, {hash}")),
            Err(why) => print(&beside("The run has ended. NOT EXACT: ", &why)),
        }
        Ok(Exit::Valid)
    })
}

fn describe(StoppedNode { name, folder, processes }: &StoppedNode, sockets: &Path) -> String {
    let debuggers =
        processes.iter().map(|(pid, program)| format!("  {}    # {}\n", gdb(*pid, sockets), program.escape_debug()));
    let state = if processes.is_empty() { " is down" } else { "" };
    format!("\n{name}{state}\n  ls {}\n{}", quote(folder), String::from_iter(debuggers))
}

/// Returns the command that debugs a process. The packed simulator of an earlier version has no sockets, and cannot go on.
fn gdb(pid: u32, sockets: &Path) -> String {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let inside = status.lines().find_map(|line| line.strip_prefix("NSpid:")?.split_whitespace().last());
    match inside.map(|inside| sockets.join(inside)).filter(|socket| socket.exists()) {
        Some(socket) => {
            let target = quote(format!("target remote {}", socket.display()));
            format!("gdb -iex 'set sysroot /proc/{pid}/root' -ex {target} /proc/{pid}/exe")
        }
        None => format!("gdb -p {pid}"),
    }
}
