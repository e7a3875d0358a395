//! `whitewater replay --stop-at`: repeats a deterministic run up to a moment, and leaves its nodes stopped there.

use crate::{
    Failure,
    commands::{carry_out::interruptible, print},
    exit::Exit,
    interrupt::is_interrupted,
};
use harness::{
    nemesis::PlannedFault,
    shell::quote,
    simulation::{Record, Simulated, StoppedNode},
    span::Span,
    store::RunDir,
    test::Test,
};
use plan::recorded::Recorded;
use reports::wrap::beside;

pub fn run((test, faults): (Test, Vec<PlannedFault>), recorded: &Recorded, time: Span) -> Result<Exit, Failure> {
    if !test.deterministic {
        return Err(Failure::bad_input(
            "--stop-at needs a run of `test --deterministic`, because no other run repeats exactly",
        ));
    }
    let earlier = Record::read(&RunDir::new(&recorded.folder)).map_err(Failure::bad_input)?;
    let epoch = recorded.results().map_err(Failure::bad_input)?.epoch;
    // The stopped run is never judged, so it gets no folder among the others.
    let out = tempfile::tempdir().map_err(Failure::machine)?;
    let test = Test { out: out.path().to_owned(), ..test };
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
        let nodes = String::from_iter(processes.iter().map(describe));
        print(&format!(
            "All nodes are stopped at {time}. They can be examined, but cannot go on.\n{nodes}\nCtrl-C ends them."
        ));
        let _ = interrupt.wait_for(|is_set| *is_set).await;
        Ok(Exit::Valid)
    })
}

fn describe(StoppedNode { name, folder, processes }: &StoppedNode) -> String {
    let debuggers = processes.iter().map(|(pid, program)| format!("  gdb -p {pid}    # {}\n", program.escape_debug()));
    let state = if processes.is_empty() { " is down" } else { "" };
    format!("\n{name}{state}\n  ls {}\n{}", quote(folder), String::from_iter(debuggers))
}
