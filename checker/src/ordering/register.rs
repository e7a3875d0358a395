//! The rule of a register: the last write before a read must fit that read.

use super::{CHOICES_MAX, Choice, Steps, Way};

/// Returns a choice for reads that the order does not explain. `writes` and `reads` are nodes. `fits` is told an index
/// of a read, and one of a write or `None` for the initial value. So is the fact of each choice, with the last write.
pub(crate) fn misreads(
    (writes, reads): (&[u32], &[u32]),
    fits: &dyn Fn(usize, Option<usize>) -> bool,
    place: &[u32],
    steps: &mut Steps,
) -> Vec<Choice<(usize, Option<usize>)>> {
    steps.spend(2 * (writes.len() + reads.len()));
    let mut sorted: Vec<(u64, usize)> = writes.iter().map(|&node| u64::from(place[node as usize])).zip(0..).collect();
    sorted.sort_unstable();
    let mut choices = Vec::new();
    for (read, &node) in reads.iter().enumerate() {
        let before = sorted.partition_point(|write| write.0 < u64::from(place[node as usize]));
        let last = before.checked_sub(1).map(|at| sorted[at].1);
        if fits(read, last) {
            continue;
        }
        steps.spend(writes.len());
        let sources = (0..writes.len()).filter(|&write| fits(read, Some(write))).map(|write| writes[write]);
        let ways = match last.map(|last| writes[last]) {
            Some(last) => sources.map(|it| Way::Between(last, it, node)).chain([Way::Before(node, last)]).collect(),
            None => sources.map(|source| Way::Before(source, node)).collect(),
        };
        choices.push(Choice { fact: (read, last), ways });
        if choices.len() == CHOICES_MAX {
            break;
        }
    }
    choices
}
