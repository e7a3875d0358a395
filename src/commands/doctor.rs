//! `whitewater doctor`: prints what this machine supports, one line each, with the command that enables what is missing.

use super::{
    carry_out::{Program, enter_network, folder, interruptible, writable},
    print,
};
use crate::{Failure, exit::Exit};
use std::{cell::Cell, fs, path::PathBuf};
use whitewater_engine::system::{System, missing};
use whitewater_model::{labels::NodeLabels, machine::raise_open_files, store::RunDir, test::RunSpec};
use whitewater_plan::{Options, TestOptions, config::Span, promise, registry, system_file};
use whitewater_search::series::Host;
use whitewater_systems::doctor;

/// Options of `doctor`.
#[derive(Debug, clap::Args)]
pub struct DoctorOptions {
    /// Start this system, and try each of its operations and actions, a restart and a failover once, and whether it is deterministic
    #[arg(long, value_name = "NAME|FILE")]
    pub system: Option<String>,
    /// The variant of the system's settings, as for `test`
    #[arg(long, value_name = "NAME", requires = "system")]
    pub variant: Option<String>,
    /// A folder of commands to try, as for `test`
    #[arg(long, value_name = "DIR", requires = "system")]
    pub commands: Option<PathBuf>,
    /// The number of nodes, as for `test`
    #[arg(long, value_name = "N", requires = "system")]
    pub nodes: Option<usize>,
    /// How long clients may take to start, and nodes to recover, as for `test`
    #[arg(long, value_name = "DURATION", requires = "system")]
    pub recovery: Option<Span>,
    /// Try only whether the system is deterministic, which needs neither /dev/net/tun nor /dev/fuse
    #[arg(long, requires = "system")]
    pub deterministic: bool,
    /// Where to make the folder `doctor` with the output of the nodes. It is deleted if all is well [default: runs]
    #[arg(long, value_name = "DIR", requires = "system")]
    pub out: Option<PathBuf>,
}

pub fn run(options: &DoctorOptions) -> Result<Exit, Failure> {
    if options.system.is_some() { system(options) } else { machine() }
}

/// Tries what a test with the default settings and any fault needs of the machine.
fn machine() -> Result<Exit, Failure> {
    let options = Options::new(TestOptions { nemesis: Some(vec![registry::ALL.to_owned()]), ..TestOptions::default() });
    let checks = doctor::machine(&whitewater_plan::test(&options).map_err(Failure::bad_input)?.base);
    for (name, is_allowed) in &checks {
        match is_allowed {
            Ok(()) => print(&format!("ok       {name}")),
            Err(obstacle) => print(&format!("missing  {name}: {obstacle}")),
        }
    }
    Ok(if checks.iter().all(|(_, is_allowed)| is_allowed.is_ok()) { Exit::Valid } else { Exit::Trouble })
}

fn system(
    DoctorOptions { system, variant, commands, nodes, recovery, deterministic, out }: &DoctorOptions,
) -> Result<Exit, Failure> {
    let (system, variant, out, nemesis) =
        (system.clone(), variant.clone(), out.clone(), vec![registry::NONE.to_owned()]);
    let options = Options::new(TestOptions {
        system,
        variant,
        commands: commands.clone(),
        nodes: *nodes,
        recovery: *recovery,
        deterministic: *deterministic,
        out,
        nemesis: Some(nemesis),
        ..TestOptions::default()
    });
    let test = whitewater_plan::test(&options).map_err(Failure::bad_input)?;
    let system = system_file::system(&test).map_err(Failure::bad_input)?;
    if let Some(missing) = missing(system.spec().programs, &test) {
        return Err(Failure::bad_input(missing));
    }
    for sentence in whitewater_plan::conclusions::of(&test, &*system) {
        print(&format!("note     {sentence}"));
    }
    for sentence in whitewater_plan::no_effect::sentences(&options, &[&test]) {
        print(&format!("warning  {sentence}"));
    }
    if !deterministic {
        enter_network(test.network)?;
    }
    raise_open_files();
    writable(&test)?;
    let folder = folder(&test.out, "doctor")?;
    let run = RunDir::new(fs::canonicalize(&folder).map_err(Failure::machine)?);
    let labels = NodeLabels::of(&test);
    let print = |line: &str| print(&labels.apply(line));
    let is_wrong = Cell::new(false);
    let is_complete = interruptible(async |mut interrupt| {
        let stop = interrupt.clone();
        let steps = async {
            if !deterministic {
                Box::pin(doctor::examine(&test, system.clone(), promise::workload(&test), &run, &print, &is_wrong))
                    .await;
            }
            if !deterministic {
                let carry_out =
                    async |test, faults| Program { shows_tests: false }.run(test, faults, stop.clone()).await.ok();
                doctor::advice(&test, &*system, &run, &carry_out).await.iter().for_each(|line| print(line));
                if !is_wrong.get() {
                    doctor::slow_starts(&test, &*system, &run, &carry_out).await.iter().for_each(|line| print(line));
                }
            }
            if !is_wrong.get() {
                let (line, is_mistake) =
                    doctor::determinism(&with_offered_workload(&test, &options, &*system), &run).await;
                print(&line);
                is_wrong.set(is_mistake);
            }
        };
        tokio::select! {
            () = Box::pin(steps) => Ok(true),
            _ = interrupt.wait_for(|interrupt| *interrupt) => Ok(false),
        }
    })?;
    let is_wrong = is_wrong.get();
    if let Err(error) = if is_wrong { run.delete_data(&test) } else { fs::remove_dir_all(&folder) } {
        eprintln!("warning: {} was not tidied up: {error}", folder.display());
    }
    if is_wrong {
        print(&format!("The output of the nodes and the clients is in {}.", folder.display()));
    }
    Ok(match (is_complete, is_wrong) {
        (false, _) => Exit::Interrupted,
        (true, true) => Exit::BadInput,
        (true, false) => Exit::Valid,
    })
}

/// Returns the test, or one with another workload if the system lacks the operations for it.
fn with_offered_workload(test: &RunSpec, options: &Options, system: &dyn System) -> RunSpec {
    let offered = whitewater_plan::workloads_of(system);
    if !test.has_clients() || offered.contains(&test.workload) {
        return test.clone();
    }
    let plan = |name| whitewater_plan::test(&options.with(|base| TestOptions { workload: Some(name), ..base })).ok();
    offered.into_iter().find_map(plan).unwrap_or_else(|| test.clone())
}
