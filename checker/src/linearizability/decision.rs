//! Decides whether the operations on one key are linearizable. It chooses a suitable engine and verifies the result. An
//! order is replayed. If there is none, a certificate is required, which tries every order of the accused operations
//! ([`super::certificate`]). If these are too many, a second engine must confirm the result; without one, the verdict
//! is unknown.

use super::certificate::{Proof, certify, prove};
use super::checkable::Checkable;
use super::minimal::{Core, as_core, nearby, outdated, shrink};
use super::monitors::Answer;
use super::prospect::has_avoiders;
use super::relevant::relevant;
use super::search::{Found, search, search_with_foresight};
use crate::objects::{CasRegister, RegisterOp};
use crate::{
    Budget,
    objects::{Entry, Object, OpKind},
};

/// The maximum number of search steps for reducing a violation to a small core.
const SHRINK_STEPS_MAX: u64 = 5_000_000;
/// The maximum number of suspects that are reduced to a smaller core. Larger sets are reported as they are: no
/// operation can be omitted from a chain of compare-and-sets anyway.
const SUSPECTS_MAX: usize = 256;
/// The number of steps for each operation after which a search with foresight is first taken to be stuck, and the least
/// number for a whole history.
const STEPS_USUAL: u64 = 8;
const STEPS_MIN: u64 = 10_000;

/// The result of the search for an order of some operations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    Linearizable,
    /// The operations have no order.
    Violated {
        /// A subset of the operations that has no order either.
        core: Core,
        /// The position in the history of the return at which every order fails.
        at: u64,
    },
    /// The budget was exhausted, or the result could not be confirmed.
    Undecided {
        /// A sentence that says what prevented a decision, and what would help.
        reason: String,
    },
    /// The verification of the result failed. This is a defect of the checker, and says nothing about the system.
    Contradiction {
        reason: String,
    },
}

/// The detail with which a violation must be reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wanted {
    /// A small core that shows a reader what is wrong.
    Reason,
    /// Only the verdict: any core that can be proved is sufficient.
    Verdict,
}

/// Decides whether `entries`, which must be sorted by call, have an order. Also returns the number of search steps.
pub fn decide<O: Checkable>(model: &O, entries: &[Entry<O::Op>], budget: Budget, wanted: Wanted) -> (Decision, u64) {
    let (decision, steps) = match model.monitor(entries) {
        Some(Answer::Order(order)) => (replayed(model, entries, &order), 0),
        Some(Answer::Nothing(suspects)) => suspected(model, entries, &suspects, budget),
        Some(Answer::NothingOf { suspects, elements }) => projected(model, entries, suspects, elements, budget),
        None => return searched(model, entries, budget, wanted),
    };
    // The search has already confirmed a violation that a monitor found, so two engines agree.
    (certified(model, entries, decision, true), steps)
}

/// [`decide`] for registers. It is compiled with this crate, so it is fast even if its caller is not optimised.
pub fn decide_register(register: &CasRegister, entries: &[Entry<RegisterOp>], budget: Budget) -> Decision {
    decide(register, entries, budget, Wanted::Verdict).0
}

/// Returns a violation only if its certificate is valid. `is_seconded` means that two engines found the violation,
/// which suffices if there are too many orders for a certificate.
fn certified<O: Object>(model: &O, entries: &[Entry<O::Op>], decision: Decision, is_seconded: bool) -> Decision {
    let Decision::Violated { core, .. } = &decision else { return decision };
    match prove(model, entries, core) {
        Proof::Holds => decision,
        Proof::Fails => contradiction("no order was found where there is one"),
        Proof::TooMany if is_seconded => decision,
        Proof::TooMany => {
            let reason = format!(
                "the search found no order, but these {} operations have too many for that to be confirmed; fewer clients at \
                 a time, or values that are written only once, would help",
                core.members.len()
            );
            Decision::Undecided { reason }
        }
    }
}

fn replayed<O: Object>(model: &O, entries: &[Entry<O::Op>], order: &[u32]) -> Decision {
    if certify(model, entries, order) {
        Decision::Linearizable
    } else {
        contradiction("an order was found that is none")
    }
}

fn contradiction(what: &str) -> Decision {
    Decision::Contradiction {
        reason: format!("the checker contradicts itself: {what}; this is a defect of the checker"),
    }
}

fn searched<O: Object>(model: &O, entries: &[Entry<O::Op>], budget: Budget, wanted: Wanted) -> (Decision, u64) {
    let holds = |core: &Core| prove(model, entries, core) == Proof::Holds;
    if wanted == Wanted::Verdict
        && let Some(core) = outdated(model, entries).filter(holds)
    {
        let at = core.members.last().map_or(0, |&i| entries[i].ret);
        return (Decision::Violated { core, at }, 0);
    }
    let relevant = relevant(model, entries);
    let mut steps = 0;
    if has_avoiders(model, entries)
        && let Some(decision) = foreseen(model, entries, &relevant, budget, &mut steps)
    {
        return (decision, steps);
    }
    let (found, more) = search(model, &relevant, Budget { steps: budget.steps.saturating_sub(steps), ..budget });
    let steps = steps + more;
    match found {
        Found::Order(order) => (replayed(model, &relevant, &order), steps),
        Found::Nothing { at } => {
            if wanted == Wanted::Verdict {
                let members = (0..entries.len()).filter(|&i| entries[i].ret <= at).collect();
                let core = Core { members, ..Core::default() };
                if holds(&core) {
                    return (Decision::Violated { core, at }, steps);
                }
            }
            let all: Vec<usize> = (0..entries.len()).collect();
            let (decision, more) = accused(model, entries, &all, at, budget);
            (certified(model, entries, decision, false), steps + more)
        }
        Found::GaveUp { passed, returns, configurations, limit } => {
            let reason = format!(
                "the search ran out of {limit} after {passed} of {returns} completions, with {configurations} \
                 configurations remembered; fewer operations a key, values that are written only once, or a larger \
                 budget would help"
            );
            (Decision::Undecided { reason }, steps)
        }
    }
}

/// Decides a history in which operations avoid states, with at most half of the budget. A search with foresight finds an
/// order quickly. To exclude all orders, it would have to try every use of the earlier operations of unknown outcome.
/// So whenever it seems stuck, a violation is sought at that place. Returns `None` if neither succeeds.
fn foreseen<O: Object>(
    model: &O,
    entries: &[Entry<O::Op>],
    relevant: &[Entry<O::Op>],
    budget: Budget,
    steps: &mut u64,
) -> Option<Decision> {
    let mut share = Budget { steps: STEPS_MIN.max(STEPS_USUAL * entries.len() as u64), ..budget };
    while *steps + share.steps <= budget.steps / 2 {
        let (found, more) = search_with_foresight(model, relevant, share);
        *steps += more;
        let stuck = match found {
            Found::Order(order) => return Some(replayed(model, relevant, &order)),
            Found::Nothing { at } => at,
            Found::GaveUp { passed, .. } => {
                let mut returns: Vec<u64> = relevant.iter().map(|entry| entry.ret).collect();
                *returns.select_nth_unstable(passed).1
            }
        };
        for at in [Some(stuck), foreseen_return(model, entries, stuck)].into_iter().flatten() {
            let (core, more) = nearby(model, entries, at, shrink_budget(share));
            *steps += more;
            if let Some(core) = core {
                return Some(certified(model, entries, Decision::Violated { core, at }, false));
            }
        }
        if !matches!(found, Found::GaveUp { limit: "steps", .. }) {
            break;
        }
        share.steps *= 4;
    }
    None
}

/// Returns the first return of a later operation that needs the state which the operation with the return `at` avoids.
fn foreseen_return<O: Object>(model: &O, entries: &[Entry<O::Op>], at: u64) -> Option<u64> {
    let avoided = model.avoids(&entries.iter().find(|entry| entry.ret == at)?.op)?;
    let later = entries.iter().filter(|entry| entry.required && entry.call > at);
    later.filter(|entry| model.needs(&entry.op) == Some(avoided)).map(|entry| entry.ret).min()
}

/// Confirms with the search that the operations suspected by a monitor have no order.
fn suspected<O: Object>(model: &O, entries: &[Entry<O::Op>], suspects: &[usize], budget: Budget) -> (Decision, u64) {
    let alone: Vec<_> = suspects.iter().map(|&i| entries[i]).collect();
    let (found, steps) = search(model, &relevant(model, &alone), budget);
    let (decision, more) = match found {
        Found::Order(_) => (contradiction("operations were accused that have an order"), 0),
        Found::GaveUp { limit, .. } => {
            let count = suspects.len();
            let reason = format!("that {count} operations have no order could not be confirmed: it ran out of {limit}");
            (Decision::Undecided { reason }, 0)
        }
        Found::Nothing { at } if suspects.len() > SUSPECTS_MAX => {
            (Decision::Violated { core: Core { members: suspects.to_vec(), ..Core::default() }, at }, 0)
        }
        Found::Nothing { at } => {
            // With general operations, the monitor already returns a minimal set. It is verified, but not reduced.
            if alone.iter().any(|entry| model.kind(&entry.op) == OpKind::General) {
                let core = as_core(model, entries, suspects, shrink_budget(budget));
                let steps = core.steps;
                (Decision::Violated { core, at }, steps)
            } else {
                accused(model, entries, suspects, at, budget)
            }
        }
    };
    (decision, steps + more)
}

/// Confirms with the search that the operations suspected by a monitor have no order if only some elements are
/// considered.
fn projected<O: Object>(
    model: &O,
    entries: &[Entry<O::Op>],
    suspects: Vec<usize>,
    elements: Vec<u32>,
    budget: Budget,
) -> (Decision, u64) {
    let of_these = |&i: &usize| Entry { op: model.project(&entries[i].op, &elements), ..entries[i] };
    let alone: Vec<_> = suspects.iter().map(of_these).collect();
    let all: Vec<usize> = (0..alone.len()).collect();
    match suspected(model, &alone, &all, budget) {
        (Decision::Violated { core, at }, steps) => {
            let members = core.members.iter().map(|&i| suspects[i]).collect();
            (Decision::Violated { core: Core { members, elements: Some(elements), ..core }, at }, steps)
        }
        other => other,
    }
}

/// Reduces the operations `among` to a small core.
fn accused<O: Object>(
    model: &O,
    entries: &[Entry<O::Op>],
    among: &[usize],
    at: u64,
    budget: Budget,
) -> (Decision, u64) {
    let core = shrink(model, entries, among, at, shrink_budget(budget));
    let steps = core.steps;
    (Decision::Violated { core, at }, steps)
}

fn shrink_budget(budget: Budget) -> Budget {
    Budget { steps: budget.steps.min(SHRINK_STEPS_MAX), ..budget }
}
