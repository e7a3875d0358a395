//! Searches for an order of nodes that keeps given links and some rules, such as "each read returns the last value
//! written". The problem is NP-complete (Papadimitriou, JACM 1979), so the search has a budget.
//!
//! The search begins with the order that real time suggests, which is nearly right for a correct system. Where the
//! order breaks a rule, the rule names the ways to keep it. The search assumes one of them, and moves the nodes that
//! this needs. If each way closes a cycle, it takes back the latest assumption in these cycles. If they have no
//! assumption, there is no order, and the cases that were tried are the proof.

mod graph;
mod proof;
mod register;

pub(crate) use graph::{Link, Why};
pub(crate) use proof::{Proof, Words};
pub(crate) use register::misreads;

use crate::Budget;
use graph::Graph;
use proof::{Failure, Split};
use std::collections::BTreeSet;

/// The number of choices after which a rule may stop looking for more.
pub(crate) const CHOICES_MAX: usize = 64;

/// The name of the count that marks a valid result whose search ran out of steps.
pub(crate) const INCOMPLETE: &str = "searches_incomplete";

/// Returns the words that such a result adds to its summary.
pub(crate) fn not_examined(what: &str) -> String {
    format!("; not examined: {what} (the search needs a larger budget)")
}

/// The steps that are left.
#[derive(Debug)]
pub(crate) struct Steps(u64);

impl Steps {
    /// Returns the share of a budget that these searches get. They only add to the checks that need no search, so they
    /// must not make an ordinary run slow. A step keeps less than 32 bytes.
    pub(crate) fn of(budget: Budget) -> Steps {
        Steps((budget.steps / 10).min(budget.bytes as u64 / 32))
    }

    pub(crate) fn spend(&mut self, steps: usize) {
        self.0 = self.0.saturating_sub(steps as u64);
    }

    pub(crate) fn are_spent(&self) -> bool {
        self.0 == 0
    }

    /// Takes away one of `parts` equal parts.
    pub(crate) fn split_off(&mut self, parts: usize) -> Steps {
        let part = self.0 / parts.max(1) as u64;
        self.0 -= part;
        Steps(part)
    }

    pub(crate) fn join(&mut self, other: Steps) {
        self.0 += other.0;
    }
}

/// One way to keep a rule.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Way {
    /// The first node comes before the second.
    Before(u32, u32),
    /// The three nodes come in this order.
    Between(u32, u32, u32),
}

impl Way {
    fn pairs(self) -> impl Iterator<Item = (u32, u32)> {
        let (first, second) = match self {
            Way::Before(one, two) => ((one, two), None),
            Way::Between(one, two, three) => ((one, two), Some((two, three))),
        };
        std::iter::once(first).chain(second)
    }
}

/// Every order that keeps the rules has one of these ways, because of this fact.
#[derive(Debug)]
pub(crate) struct Choice<F> {
    pub fact: F,
    pub ways: Vec<Way>,
}

/// The rules that an order must keep besides its links.
pub(crate) trait Rules {
    type Fact;

    /// Returns the number of groups of rules. The search repairs one group after the other.
    fn groups(&self) -> usize;
    /// Returns choices of which this order has no way. Returns none only if the order keeps the rules of the group, or
    /// the steps are spent. `place` has the position of each node.
    fn broken(&self, group: usize, place: &[u32], steps: &mut Steps) -> Vec<Choice<Self::Fact>>;
    /// Returns the events between which a node probably took effect. This only decides which way is tried first.
    fn span(&self, node: u32) -> (u64, u64);
}

/// The nodes and their links.
#[derive(Debug)]
pub(crate) struct Problem {
    pub nodes: usize,
    /// The first node of each link comes before the second. The number is the caller's label. They form no cycle.
    pub links: Vec<(u32, u32, u8)>,
    /// The order with which the search begins, as far as the links allow. It need not have all nodes.
    pub likely: Vec<u32>,
}

#[derive(Debug)]
pub(crate) enum Answer<F> {
    Found,
    Impossible(Proof<F>),
    OutOfSteps,
}

/// Searches for an order. `known` are choices that are made first, whether the first order needs them or not.
pub(crate) fn search<R: Rules>(
    problem: &Problem,
    known: Vec<Choice<R::Fact>>,
    rules: &R,
    steps: &mut Steps,
) -> Answer<R::Fact> {
    steps.spend(problem.nodes + problem.links.len());
    let proof = Proof { choices: Vec::new(), splits: Vec::new() };
    let mut search = Search { graph: Graph::new(problem), rules, steps, levels: Vec::new(), proof };
    match search.run(known) {
        Ok(()) => Answer::Found,
        Err(Stop::Impossible) => Answer::Impossible(search.proof),
        Err(Stop::OutOfSteps) => Answer::OutOfSteps,
    }
}

enum Stop {
    Impossible,
    OutOfSteps,
}

/// A choice whose first way without a failure is assumed.
struct Level {
    split: Split,
    /// The earlier levels whose assumptions the failures need.
    blamed: BTreeSet<u32>,
}

struct Search<'a, R: Rules> {
    graph: Graph,
    rules: &'a R,
    steps: &'a mut Steps,
    levels: Vec<Level>,
    proof: Proof<R::Fact>,
}

impl<R: Rules> Search<'_, R> {
    fn run(&mut self, known: Vec<Choice<R::Fact>>) -> Result<(), Stop> {
        known.into_iter().try_for_each(|choice| self.choose(choice))?;
        // The number of groups in a row that the present order keeps.
        let (groups, mut group, mut kept) = (self.rules.groups(), 0, 0);
        while kept < groups {
            let broken = self.rules.broken(group, self.graph.places(), self.steps);
            self.spend(1)?;
            (group, kept) = if broken.is_empty() { ((group + 1) % groups, kept + 1) } else { (group, 0) };
            for choice in broken {
                if !choice.ways.iter().any(|way| way.pairs().all(|pair| self.graph.has(pair))) {
                    self.choose(choice)?;
                }
            }
        }
        Ok(())
    }

    fn spend(&mut self, steps: usize) -> Result<(), Stop> {
        self.steps.spend(steps);
        if self.steps.are_spent() { Err(Stop::OutOfSteps) } else { Ok(()) }
    }

    /// Assumes a way of this choice, or else the next way of an earlier choice.
    fn choose(&mut self, mut choice: Choice<R::Fact>) -> Result<(), Stop> {
        self.steps.spend(2 * choice.ways.len());
        let lateness = |(from, to)| i128::from(self.rules.span(from).0) - i128::from(self.rules.span(to).1);
        crate::sort::by_key(&mut choice.ways, |way| way.pairs().filter(|it| !self.graph.has(*it)).map(lateness).max());
        let split = Split { choice: self.proof.choices.len(), failures: Vec::new() };
        self.proof.choices.push(choice);
        self.levels.push(Level { split, blamed: BTreeSet::new() });
        loop {
            self.spend(4)?;
            let top = self.levels.len() - 1;
            match self.way(top) {
                Some(way) if self.assume(top, way) => return Ok(()),
                Some(_) => {}
                None => self.go_back()?,
            }
        }
    }

    fn way(&self, level: usize) -> Option<Way> {
        let split = &self.levels[level].split;
        self.proof.choices[split.choice].ways.get(split.failures.len()).copied()
    }

    /// Adds the links of a way. Returns false, and records the failure, if they close a cycle.
    fn assume(&mut self, top: usize, way: Way) -> bool {
        let choice = self.levels[top].split.choice;
        // The only way of a choice is no assumption, so its links stay.
        let is_forced = self.proof.choices[choice].ways.len() == 1;
        let why = if is_forced { Why::Forced(choice as u32) } else { Why::Assumed(top as u32) };
        let Some(cycle) = way.pairs().find_map(|(from, to)| self.graph.add(Link { from, to, why }, self.steps)) else {
            self.levels.truncate(if is_forced { top } else { top + 1 });
            return true;
        };
        self.take_back(top);
        let level = &mut self.levels[top];
        level.blamed.extend(cycle.iter().filter_map(|link| match link.why {
            Why::Assumed(other) if other as usize != top => Some(other),
            _ => None,
        }));
        level.split.failures.push(Failure::Cycle(cycle));
        false
    }

    fn take_back(&mut self, level: usize) {
        for (from, to) in self.way(level).into_iter().flat_map(Way::pairs) {
            self.graph.remove(Link { from, to, why: Why::Assumed(level as u32) });
        }
    }

    /// Ends the last level, all of whose ways have failed. The way of the latest level that it blames fails with it.
    fn go_back(&mut self) -> Result<(), Stop> {
        let Level { split, mut blamed } = self.levels.pop().expect("a choice is open");
        self.proof.splits.push(split);
        let latest = blamed.pop_last().ok_or(Stop::Impossible)? as usize;
        self.steps.spend(self.levels.len() - latest + blamed.len());
        (latest..self.levels.len()).rev().for_each(|level| self.take_back(level));
        self.levels.truncate(latest + 1);
        self.levels[latest].blamed.extend(blamed);
        self.levels[latest].split.failures.push(Failure::Split(self.proof.splits.len() - 1));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::RngExt;

    const NODES: u32 = 6;

    struct Clauses(Vec<Vec<Way>>);

    impl Clauses {
        fn unkept(&self, place: &[u32]) -> impl Iterator<Item = &Vec<Way>> {
            let has = |way: &Way| way.pairs().all(|(from, to)| place[from as usize] < place[to as usize]);
            self.0.iter().filter(move |ways| !ways.iter().any(has))
        }

        fn have_order(&self, place: &[u32]) -> bool {
            match place.len() == NODES as usize {
                true => self.unkept(place).next().is_none(),
                false => (0..NODES).any(|at| !place.contains(&at) && self.have_order(&[place, &[at]].concat())),
            }
        }
    }

    impl Rules for Clauses {
        type Fact = ();

        fn groups(&self) -> usize {
            1
        }

        fn broken(&self, _: usize, place: &[u32], _: &mut Steps) -> Vec<Choice<()>> {
            self.unkept(place).map(|ways| Choice { fact: (), ways: ways.clone() }).collect()
        }

        fn span(&self, _: u32) -> (u64, u64) {
            (0, 0)
        }
    }

    /// Checks that each way of a split ends in a cycle whose assumptions are those of the cases around it.
    fn verify(proof: &Proof<()>, split: &Split, assumed: &[(u32, u32)]) {
        let ways = &proof.choices[split.choice].ways;
        assert_eq!(ways.len(), split.failures.len());
        for (way, failure) in ways.iter().zip(&split.failures) {
            let assumed = Vec::from_iter(assumed.iter().copied().chain(way.pairs()));
            match failure {
                Failure::Split(inner) => verify(proof, &proof.splits[*inner], &assumed),
                Failure::Cycle(cycle) => {
                    assert!(cycle.iter().zip(cycle.iter().cycle().skip(1)).all(|(link, next)| link.to == next.from));
                    let mut assumptions = cycle.iter().filter(|link| matches!(link.why, Why::Assumed(_)));
                    assert!(assumptions.all(|link| assumed.contains(&(link.from, link.to))));
                }
            }
        }
    }

    #[test]
    fn the_search_finds_an_order_or_a_proof_that_there_is_none() {
        let (mut random, mut impossible) = (crate::seed::rng(1, "ordering"), 0);
        for _ in 0..1_000 {
            let mut clause = |_| {
                let count = [1, 2, 2, 2, 2, 3, 3, 3][random.random_range(0..8)];
                let way = |_| match rand::seq::index::sample_array(&mut random, NODES as usize).expect("three nodes") {
                    [one, two, three] if three % 2 == 0 => Way::Before(one as u32, two as u32),
                    [one, two, three] => Way::Between(one as u32, two as u32, three as u32),
                };
                (0..count).map(way).collect()
            };
            let clauses = Clauses((0..10).map(&mut clause).collect());
            let problem = Problem { nodes: NODES as usize, links: Vec::new(), likely: Vec::new() };
            let answer = search(&problem, Vec::new(), &clauses, &mut Steps::of(Budget::default()));
            assert_eq!(matches!(answer, Answer::Found), clauses.have_order(&[]), "{:?}", clauses.0);
            if let Answer::Impossible(proof) = answer {
                verify(&proof, &proof.splits[proof.splits.len() - 1], &[]);
                impossible += 1;
            }
        }
        assert!((200..800).contains(&impossible), "{impossible}");
    }
}
