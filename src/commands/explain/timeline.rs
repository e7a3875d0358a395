//! Runs the replay with which `explain` records the timeline of a run.

use super::original::Original;
use crate::Failure;
use reports::Inquiry;
use std::{fs::File, io::BufWriter, os::unix::fs::OpenOptionsExt, path::Path};
use whitewater_engine::simulation::{Record, Variation, first_difference};
use whitewater_explain::timeline::{self, Request, write_capture};
use whitewater_search::replays::Replay;

/// Saves the paths of the writes of a violation in the run's folder.
pub fn follow_writes(original: &Original, mut inquiry: Inquiry) -> Result<(), Failure> {
    let mut replay = record(original, inquiry.request())?;
    while let Some(time) = first_difference(&original.run, &replay.run()).filter(|time| *time <= inquiry.until()) {
        if !inquiry.use_fewer_marks() {
            return Err(inexact(original, &replay));
        }
        original.tell(&format!("with longer values, the replay differs from the run at {}", reports::text::at(time)));
        replay = record(original, inquiry.request())?;
    }
    inquiry.answer(&replay.run()).map(drop).map_err(Failure::trouble)
}

/// Returns a replay with the same bytes as the run.
pub fn record_unchanged(original: &Original, has_packets: bool) -> Result<Replay, Failure> {
    let replay = record(original, Request { has_packets, ..Request::default() })?;
    if first_difference(&original.run, &replay.run()).is_some() { Err(inexact(original, &replay)) } else { Ok(replay) }
}

pub fn capture(original: &Original, replay: &Replay, path: &Path) -> Result<(), Failure> {
    let named = |error| format!("{}: {error}", path.display());
    let file = File::options().create(true).write(true).truncate(true).mode(0o600).open(path);
    let file = BufWriter::new(file.map_err(|error| Failure::bad_input(named(error)))?);
    let events = timeline::read(&replay.run().timeline()).map_err(Failure::machine)?;
    let is_complete =
        write_capture(events, original.results.epoch, file).map_err(|error| Failure::trouble(named(error)))?;
    let part = if is_complete { "the packets" } else { "only the first packets, because the timeline was full" };
    eprintln!("{} has {part}", path.display());
    Ok(())
}

fn record(original: &Original, request: Request) -> Result<Replay, Failure> {
    eprintln!("replaying the run to record its messages and file operations");
    let replay = original.replay(original.proposal(&original.faults), &Variation::Timeline(request))?;
    let replay =
        replay.ok_or_else(|| Failure::trouble("the replay did not end in time; a greater --budget gives it more"))?;
    // A changed program can send other bytes, and still have the same history.
    match Record::read(&replay.run()).map_err(Failure::trouble)?.changed_file(&original.record) {
        Some(file) => Err(Failure::trouble(format!("a replay does not repeat the run: {file} has changed"))),
        None => Ok(replay),
    }
}

fn inexact(original: &Original, replay: &Replay) -> Failure {
    let compared = Record::read(&replay.run())
        .and_then(|record| record.repeats(&original.record, Some(original.results.epoch)).map(drop));
    let reason = compared.err().unwrap_or_else(|| "its history differs".to_owned());
    Failure::trouble(format!("a replay does not repeat the run: {reason}"))
}
