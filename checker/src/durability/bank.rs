//! Finds the lost commits of a bank. The last balances have to result from all acknowledged transfers, and from some of
//! those with an unknown outcome.

use super::{Durability, End, Shown, Tally};
use crate::{
    Budget, Record, Violation, WitnessOperation,
    access::key_text,
    history::{Invocation, Operation, Outcome},
    property::Property,
    text::time,
};
use rustc_hash::FxHashSet;
use serde_json::Value;
use std::{cell::Cell, collections::BTreeMap};

/// The property that balances violate if more was moved than all transfers can have moved.
const EXTRA: &str = Property::ExtraTransfer.name();
/// The share of the budget that the search for one read gets. Each round of final reads repeats it.
const BUDGET_DIVISOR: u64 = 500;

#[derive(Clone, Copy)]
struct Transfer {
    from: usize,
    to: usize,
    amount: i128,
}

#[derive(Default)]
struct Books {
    places: BTreeMap<String, usize>,
    /// The balances after all acknowledged commits.
    certain: Vec<i128>,
    unknown: Vec<Transfer>,
    /// The least and the most that each account can hold if any transfers are lost.
    reach: Vec<(i128, i128)>,
}

/// Returns `None` if the record is not that of an opened bank.
pub(super) fn tally(record: &Record, end: End, budget: Budget) -> Option<Tally<'_>> {
    let open = record.operations.iter().find(|operation| operation.f == "open" && operation.outcome == Outcome::Ok)?;
    let (mut books, mut tally) = (Books::default(), Tally { commits: 1, ..Tally::default() });
    for (account, balance) in open.input.as_object()? {
        let place = books.place(account.clone());
        books.certain[place] += i128::from(balance.as_i64()?);
        books.reach[place] = (books.certain[place], books.certain[place]);
    }
    for Operation { input, outcome, .. } in record.operations.iter().filter(|operation| operation.f == "transfer") {
        let [from, to] = ["from", "to"].map(|side| books.place(key_text(&input[side])));
        let transfer = Transfer { from, to, amount: input["amount"].as_i64()?.into() };
        if *outcome != Outcome::Fail {
            books.reach[from].0 -= transfer.amount;
            books.reach[to].1 += transfer.amount;
        }
        match outcome {
            Outcome::Ok => {
                transfer.apply(&mut books.certain, 1);
                tally.commits += 1;
            }
            Outcome::Info => books.unknown.push(transfer),
            Outcome::Fail => {}
        }
    }
    // An account is settled when its last transfer is, so this order lets the search give up early.
    crate::sort::by_key(&mut books.unknown, |it| (it.from.min(it.to), it.from.max(it.to), -it.amount));
    let is_final = |read: &&Operation| read.f == "read" && read.outcome == Outcome::Ok && end.ending.is_final(read);
    let finals: Vec<_> = record.operations.iter().filter(is_final).map(|read| (read, ())).collect();
    let is_searched = Cell::new(true);
    tally.add(end, ("the bank".to_owned(), Invocation::new("read", Value::Null)), &finals, |read, ()| {
        books.judge(read, budget.steps / BUDGET_DIVISOR, &is_searched)
    });
    let unknown = books.unknown.len();
    tally.limit = (unknown > 0).then(|| match is_searched.get() {
        true => format!("losses that {unknown} transfers of unknown outcome make up for"),
        false => format!("losses within the bounds that {unknown} transfers of unknown outcome leave to each balance"),
    });
    Some(tally)
}

impl Transfer {
    fn apply(self, balances: &mut [i128], times: i128) {
        balances[self.from] -= times * self.amount;
        balances[self.to] += times * self.amount;
    }
}

impl Books {
    fn place(&mut self, account: String) -> usize {
        let place = *self.places.entry(account).or_insert(self.certain.len());
        self.certain.resize(self.places.len(), 0);
        self.reach.resize(self.places.len(), (0, 0));
        place
    }

    /// Returns, for each number of unknown transfers that are left out at the front, the least and the most that the others
    /// add to each account.
    fn bounds(&self) -> Vec<Vec<(i128, i128)>> {
        let mut bounds = vec![vec![(0, 0); self.certain.len()]];
        for transfer in self.unknown.iter().rev() {
            let mut wider = bounds[bounds.len() - 1].clone();
            wider[transfer.from].0 -= transfer.amount;
            wider[transfer.to].1 += transfer.amount;
            bounds.push(wider);
        }
        bounds.reverse();
        bounds
    }

    /// Returns whether some of the unknown transfers make up these differences, or `None` if that takes more steps.
    fn explains(&self, differences: Vec<i128>, bounds: &[Vec<(i128, i128)>], steps: u64) -> Option<bool> {
        let (mut untried, mut tried) = (vec![(0, differences)], FxHashSet::default());
        while let Some((next, left)) = untried.pop() {
            if left.iter().all(|difference| *difference == 0) {
                return Some(true);
            }
            let fits =
                left.iter().zip(&bounds[next]).all(|(difference, (least, most))| (least..=most).contains(&difference));
            if !fits || !tried.insert((next, left.clone())) {
                continue;
            }
            if tried.len() as u64 > steps {
                return None;
            }
            let mut rest = left.clone();
            self.unknown[next].apply(&mut rest, -1);
            untried.extend([(next + 1, rest), (next + 1, left)]);
        }
        Some(false)
    }

    fn judge<'a>(&self, read: &Operation, steps: u64, is_searched: &Cell<bool>) -> Shown<'a> {
        let mut differences = vec![0; self.certain.len()];
        for (account, &place) in &self.places {
            let balance = read.output[account].as_i64().unwrap_or_default();
            differences[place] = i128::from(balance) - self.certain[place];
        }
        // The checker `bank` reports a wrong total, but it allows a bank that is not yet opened.
        let is_unopened = differences.iter().chain(&self.certain).sum::<i128>() == 0;
        if differences.iter().sum::<i128>() != 0 && !is_unopened {
            return Shown::All;
        }
        let bounds = self.bounds();
        let is_explained = self.explains(differences.clone(), &bounds, steps);
        is_searched.set(is_searched.get() && is_explained.is_some());
        if is_explained != Some(false) {
            return Shown::All;
        }
        let is_outside = |place: usize| !(bounds[0][place].0..=bounds[0][place].1).contains(&differences[place]);
        let is_excess = |at: usize| {
            !is_unopened && !(self.reach[at].0..=self.reach[at].1).contains(&(self.certain[at] + differences[at]))
        };
        let wrong = self.places.iter().max_by_key(|&(_, &at)| (is_excess(at), is_outside(at), differences[at].abs()));
        let Some((account, &place)) = wrong else { return Shown::All };
        let (certain, at) = (self.certain[place], read.at_node());
        let balance = certain + differences[place];
        let summary = format!(
            "the acknowledged commits leave {certain} in account {account}, and the last read{at} shows {balance}"
        );
        let others = match self.unknown.len() {
            0 => "No transfer has an unknown outcome.".to_owned(),
            count => {
                format!("No choice of the {count} transfers with an unknown outcome gives the balances of that read.")
            }
        };
        let balances =
            self.places.iter().map(|(account, &at)| format!("{account}: {}", self.certain[at] + differences[at]));
        let text = format!("read {}", balances.collect::<Vec<_>>().join(", "));
        let (process, began) = (read.process, time(read.call_time));
        let (property, conclusion) = match is_excess(place) {
            true => {
                (EXTRA, "No loss explains that balance: a transfer was executed twice, or although it was refused.")
            }
            false => (
                Durability::PROPERTY,
                "So an acknowledged transfer is lost, or a transfer was executed twice or although it was refused.",
            ),
        };
        let explanation = vec![
            format!("At {began}, after all transfers and after the time for recovery, process {process} {text}."),
            others,
            conclusion.to_owned(),
        ];
        let shown = vec![WitnessOperation::of(read, text)];
        let violation = Violation::shown(property, ("accounts", "open"), summary, explanation, shown);
        Shown::Loss(Box::new(violation), Vec::new())
    }
}
