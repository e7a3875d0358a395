//! `--pack`: repeats a deterministic run, and gives it the files that the replay has read.

use crate::{Failure, commands::carry_out::interruptible, interrupt::is_interrupted};
use reports::wrap::beside;
use std::path::Path;
use whitewater_engine::{
    nemesis::{PlannedFault, Targets},
    simulation::{Record, Simulated, pack},
};
use whitewater_model::{
    shell::{from_here, quote},
    store::RunDir,
    test::{Packing, RunSpec, Test},
    words::count,
};
use whitewater_plan::recorded::Recorded;

pub const NOT_DETERMINISTIC: &str =
    "only a run of `test --deterministic` can be packed, because no other run repeats exactly";

/// Packs a run that has just ended. A failure is only a warning, because it must not change the verdict.
pub fn pack_or_warn(run: &Path, holder: &Path) {
    if is_interrupted() {
        return eprintln!("{} was not packed; `replay --pack` does that", from_here(run).display());
    }
    let recorded = Recorded::read(run, None).map_err(Failure::bad_input);
    if let Err(failure) = recorded.and_then(|recorded| pack(&recorded, holder)) {
        eprint!("{}", beside("warning: ", &format!("{} was not packed: {}", from_here(run).display(), failure.text)));
    }
}

/// `holder` gets the contents of the files. It is the run's folder, or one above it.
pub fn pack(recorded: &Recorded, holder: &Path) -> Result<(), Failure> {
    if !recorded.test.deterministic {
        return Err(Failure::bad_input(NOT_DETERMINISTIC));
    }
    let run = RunDir::new(&recorded.folder);
    let earlier = Record::read(&run).map_err(Failure::bad_input)?;
    let (test, faults) = recorded.again(Targets::Recorded).map_err(Failure::bad_input)?;
    let test = super::with_placeholders_if_exact(test, &faults, recorded);
    let out = tempfile::Builder::new().prefix(".packing").tempdir_in(holder).map_err(Failure::machine)?;
    let repeat = |packing: Packing| {
        let test = test.with(|base| Test { out: out.path().to_owned(), packing, ..base });
        simulate(test, &faults)
    };
    let replay = repeat(Packing::Collects)?;
    let epoch = recorded.results().ok().map(|results| results.epoch);
    let collected = Record::read(&replay).map_err(Failure::trouble)?;
    if let Err(why) = collected.repeats(&earlier, epoch) {
        if earlier.fingerprint.as_ref().is_some_and(|run| run.inexact.is_none()) {
            return Err(Failure::trouble(format!("the files of this machine do not repeat the run: {why}")));
        }
        eprint!("{}", beside("warning: ", &format!("the packed files are those of a replay that differs: {why}")));
    }
    let manifest = pack::Manifest::read(&replay).map_err(Failure::trouble)?;
    pack::hand_over(&replay, &run, holder).map_err(Failure::machine)?;
    // A program may depend on something that cannot be packed, such as a hard link or a name that is not UTF-8.
    let tried = repeat(Packing::Uses).and_then(|replay| Record::read(&replay).map_err(Failure::trouble));
    if let Err(why) = tried.map_err(|failure| failure.text).and_then(|it| it.repeats(&collected, epoch).map(drop)) {
        eprint!("{}", beside("warning: ", &format!("something that the run needs is not packed: {why}")));
    }
    let files = count(manifest.contents().count() as u64);
    let megabytes = manifest.contents().map(|(_, length)| length).sum::<u64>().div_ceil(1_000_000);
    eprintln!(
        "packed {files} files with {megabytes} MB. Some may be private, so read this list before you share the run:\n  {}\n\
         to replay it without these files installed, run\n  {} replay {} --packed",
        from_here(&run.path().join(pack::LIST)).display(),
        whitewater_plan::start_command(),
        quote(from_here(run.path()))
    );
    Ok(())
}

/// Returns the folder of a simulation that has come to its end.
pub(super) fn simulate(test: RunSpec, faults: &[PlannedFault]) -> Result<RunDir, Failure> {
    interruptible(async |interrupt| {
        let is_collecting = test.packing == Packing::Collects;
        let mut simulated = Simulated::start(test, faults, None)?;
        let followed = simulated.follow(&[], interrupt).await;
        // A run that has ended with an error can be replayed, too.
        let has_ended = match is_collecting {
            true => pack::Manifest::exists(&simulated.run),
            false => Record::read(&simulated.run).is_ok_and(|record| record.fingerprint.is_some()),
        };
        match followed {
            _ if is_interrupted() => Err(Failure::trouble("the replay was interrupted")),
            Err(failure) if !has_ended => Err(failure),
            _ => Ok(simulated.run.clone()),
        }
    })
}
