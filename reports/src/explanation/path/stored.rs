//! Follows the ID that a failure names through the contents of files.

use super::{
    Clue, PathStep, PathStepKind as Kind, Thread,
    scene::Scene,
    steps::Steps,
    subject::Subject,
    trail::{Sighting, Trail},
};

const STEPS_MAX: usize = 6;
/// Binary formats have no separators, so an ID of this length also counts between letters.
const DISTINCT_BYTES: usize = 8;

/// Returns whether an ID between these bytes is no part of a longer one.
pub(super) fn is_whole(clue: &Clue, neighbours: [Option<u8>; 2]) -> bool {
    let is_distinct = clue.text.len() >= DISTINCT_BYTES;
    let continues = |(own, next): (u8, u8)| {
        if is_distinct { own.is_ascii_digit() && next.is_ascii_digit() } else { next.is_ascii_alphanumeric() }
    };
    let ends = [clue.text.bytes().next(), clue.text.bytes().next_back()];
    !ends.into_iter().zip(neighbours).filter_map(|(own, next)| own.zip(next)).any(continues)
}

/// Returns `None` if no program has written the ID to a file.
pub(super) fn follow(clue: &Clue, trail: &Trail, scene: &Scene) -> Option<Thread> {
    let first_write = trail.copies.first()?.seen.time;
    let disk_loss = first_disk_loss(trail).map(|(_, loss)| (scene.label(loss).name, loss.time));
    let mut all = Steps::of(scene, &Subject::of_string(&clue.text), trail);
    all.steps.retain(|(step, _)| match step.kind {
        Kind::Write | Kind::Loss => true,
        Kind::Read => step.time > first_write,
        Kind::Sync => disk_loss.is_some(),
        _ => false,
    });
    let count = all.steps.len();
    all.steps.dedup_by(|(next, _), (step, _)| next.kind == Kind::Read && next.text == step.text);
    let all = all.shortened(STEPS_MAX);
    let mut notes = Vec::new();
    if all.steps.len() < count || all.left_out > 0 {
        notes.push(format!("`explain --follow {}` shows more of its writes and reads.", clue.text));
    }
    let fault = disk_loss.as_ref().and_then(|(node, time)| scene.records.killer(node, *time));
    let faults = Vec::from_iter(fault.map(|fault| fault.id));
    Some(Thread { clue: clue.clone(), steps: all.with_sources(), faults, retry: None, notes })
}

/// Adds to a thread of messages the first write of its ID that a disk has lost, with that loss and its fault.
pub(super) fn add_disk_loss(thread: &mut Thread, trail: &Trail, scene: &Scene) {
    let Some((write, loss)) = first_disk_loss(trail) else { return };
    let node = scene.label(loss).name;
    let all = Steps::of(scene, &Subject::of_string(&thread.clue.text), trail).steps;
    for (kind, time) in [(Kind::Write, write.time), (Kind::Loss, loss.time)] {
        let is_wanted = |step: &&PathStep| (step.kind, step.time) == (kind, time) && step.from.as_ref() == Some(&node);
        thread.steps.extend(all.iter().map(|(step, _)| step).find(is_wanted).cloned());
    }
    let fault = scene.records.killer(&node, loss.time).map(|fault| fault.id);
    thread.faults.extend(fault.filter(|id| !thread.faults.contains(id)));
}

/// Returns the write and its loss.
fn first_disk_loss(trail: &Trail) -> Option<(&Sighting, &Sighting)> {
    let losses = trail.losses().filter(|(.., removal)| removal.is_by_disk());
    losses.map(|(copy, loss, _)| (&copy.seen, loss)).min_by_key(|(_, loss)| loss.time)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_in_a_file_is_no_part_of_a_longer_one() {
        let is_found = |id, next| is_whole(&Clue::all_in(id)[0], [None, Some(next)]);
        assert_eq!(b" 7x".map(|next| is_found("job-1", next)), [true, false, false]);
        assert_eq!(b" 7x".map(|next| is_found("job-123456", next)), [true, false, true]);
    }
}
