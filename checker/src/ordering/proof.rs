//! The proof that there is no order: cases within cases, each of which ends in a cycle.

use super::{Choice, Link, Way, Why};

/// The number of sentences after which the other cases are left out.
const SENTENCES_MAX: usize = 40;
/// The greatest number of ways, and of reasons, in one sentence.
const PARTS_MAX: usize = 8;

/// The reason why a way is impossible.
#[derive(Debug)]
pub(super) enum Failure {
    /// The last of these links belongs to the way.
    Cycle(Vec<Link>),
    /// All ways of another choice fail. This is an index of [`Proof::splits`].
    Split(usize),
}

/// A choice, with the failures of its ways in their order.
#[derive(Debug)]
pub(super) struct Split {
    pub choice: usize,
    pub failures: Vec<Failure>,
}

#[derive(Debug)]
pub(crate) struct Proof<F> {
    pub(super) choices: Vec<Choice<F>>,
    /// The last one needs no assumption.
    pub(super) splits: Vec<Split>,
}

/// The words for the parts of a problem. None of them ends with a full stop.
pub(crate) trait Words<F> {
    fn node(&mut self, node: u32) -> String;
    fn fact(&mut self, fact: &F) -> String;
    /// Returns the reasons for a path of given links.
    fn given(&mut self, path: &[Link]) -> Vec<String>;
}

impl<F> Proof<F> {
    /// Returns the fact with which the proof begins.
    pub(crate) fn first_fact(&self) -> &F {
        &self.choices[self.splits[self.splits.len() - 1].choice].fact
    }

    pub(crate) fn sentences(&self, words: &mut dyn Words<F>) -> Vec<String> {
        let mut sentences = Vec::new();
        if !self.tell(self.splits.len() - 1, "", words, &mut sentences) {
            sentences.push("The other cases are left out here. The search found each of them impossible.".to_owned());
        }
        sentences
    }

    /// Adds the sentences of a split, whose cases have numbers that begin with `prefix`. Returns whether all had room.
    fn tell(&self, split: usize, prefix: &str, words: &mut dyn Words<F>, sentences: &mut Vec<String>) -> bool {
        let Split { choice, failures } = &self.splits[split];
        let Choice { fact, ways } = &self.choices[*choice];
        let fact = words.fact(fact);
        sentences.push(match ways.len() {
            0 => format!("{fact}. No order allows that."),
            count if count > PARTS_MAX => format!("{fact}. That leaves {count} cases."),
            _ => format!("{fact}. So {}.", Vec::from_iter(ways.iter().map(|way| said(*way, words))).join(", or ")),
        });
        for ((number, way), failure) in (1..).zip(ways).zip(failures) {
            if sentences.len() >= SENTENCES_MAX {
                return false;
            }
            let case = (ways.len() > 1).then(|| format!("Case {prefix}{number}: {}.", said(*way, words)));
            match failure {
                Failure::Cycle(cycle) => {
                    let objection = self.objection(cycle, words);
                    sentences.push(case.map_or_else(String::new, |case| case + " ") + &objection);
                }
                Failure::Split(inner) => {
                    sentences.extend(case);
                    if !self.tell(*inner, &format!("{prefix}{number}."), words, sentences) {
                        return false;
                    }
                }
            }
        }
        true
    }

    /// Describes the path that contradicts the last link of a cycle.
    fn objection(&self, cycle: &[Link], words: &mut dyn Words<F>) -> String {
        let (last, path) = cycle.split_last().expect("a cycle has links");
        let claim = said(Way::Before(last.to, last.from), words);
        let is_given = |link: &Link| matches!(link.why, Why::Given(_));
        let (mut reasons, mut is_whole) = (Vec::new(), true);
        for part in path.chunk_by(|one, other| is_given(one) && is_given(other)) {
            is_whole = reasons.len() < PARTS_MAX;
            if !is_whole {
                break;
            }
            let Link { from, to, why } = part[0];
            match why {
                Why::Given(_) => reasons.extend(words.given(part)),
                Why::Assumed(_) if path.len() == 1 => return format!("But this case assumes that {claim}."),
                Why::Assumed(_) => reasons.push(format!("in this case, {}", said(Way::Before(from, to), words))),
                Why::Forced(choice) => {
                    let fact = words.fact(&self.choices[choice as usize].fact);
                    let so = (path.len() > 1).then(|| format!(", so {}", said(Way::Before(from, to), words)));
                    reasons.push(fact + &so.unwrap_or_default());
                }
            }
        }
        let more = if is_whole && reasons.len() <= PARTS_MAX { "" } else { "; and so on" };
        reasons.truncate(PARTS_MAX);
        let colon = if reasons.is_empty() { "" } else { ": " };
        format!("But {claim}{colon}{}{more}.", reasons.join("; "))
    }
}

fn said<F>(way: Way, words: &mut dyn Words<F>) -> String {
    match way {
        Way::Before(one, two) => format!("{} comes before {}", words.node(one), words.node(two)),
        Way::Between(one, two, three) => {
            format!("{} comes after {} and before {}", words.node(two), words.node(one), words.node(three))
        }
    }
}
