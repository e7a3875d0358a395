//! Checks bank accounts: transfers move money between them, and a read returns the balances of all accounts at once.
//!
//! - *Total*: transfers only move money, so every read adds up to the same total. A read that shows half of a transfer
//!   does not, nor does one that combines halves from different times.
//! - *Impossible Value*: each balance is a whole number.
//! - *No Overdraft*, unless overdrafts are allowed: no balance is below zero.
//! - *Balance in Bounds*, if the initial balances are known (the history has an `open`): for each account, a read shows
//!   all transfers that had certainly taken effect before it was called, and none that was called after it returned. A
//!   transfer that was concurrent or has an unknown outcome may be included or not. This rule finds transfers that were
//!   lost, executed twice, or executed although they were refused. The total does not show those.

use crate::history::{EventIndex, Operation, Outcome};
use crate::{
    Budget, CheckResult, Checker, OnPrefix, Record, Violation, WitnessOperation, access::key_text,
    impossible::impossible_value, property::Property, text::time,
};
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// The checker for `transfer` with the value `{"from": a, "to": b, "amount": n}`, and `read`, which returns the balance
/// of each account. The first operations may be `open`, whose value is the initial balances. Until one of them
/// succeeds, the bank may be empty.
#[derive(Clone, Copy, Debug, Default)]
pub struct Bank {
    /// The total of all accounts. If it is `None`, the value of `open` determines it, or else the first read.
    pub total: Option<i64>,
    /// Whether a balance may be below zero.
    pub may_overdraw: bool,
}

impl Checker for Bank {
    fn name(&self) -> &'static str {
        "bank"
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        Ledger::of(&record.operations).map_or_else(CheckResult::unfit, |ledger| self.judge(&ledger, true))
    }
}

/// The checker for a bank whose transactions need not take effect in the order of real time. Only the total counts, and
/// a read may show the bank before it was opened. A transfer may come before the one that brought its money, so a
/// balance may be below zero.
#[derive(Clone, Copy, Debug, Default)]
pub struct BankTotal(pub Bank);

impl Checker for BankTotal {
    fn name(&self) -> &'static str {
        self.0.name()
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        Ledger::of(&record.operations).map_or_else(CheckResult::unfit, |ledger| self.0.judge(&ledger, false))
    }
}

impl Bank {
    fn judge(&self, ledger: &Ledger<'_>, keeps_time: bool) -> CheckResult {
        let Ledger { reads, opened, accounts, impossible } = ledger;
        let opening = opened.as_ref().map(|opened| opened.total);
        let total = self.total.or(opening).or_else(|| reads.first().map(Read::total)).unwrap_or_default();
        let (mut violations, mut stale) = (impossible.clone(), 0);
        for read in reads {
            let mut untimely = Vec::new();
            let is_open = opened.as_ref().is_none_or(|opened| opened.since < read.operation.call);
            if read.total() != total && (is_open || read.total() != 0) {
                let first = reads.first().filter(|_| self.total.or(opening).is_none());
                let is_unopened = opened.is_some() && read.total() == 0;
                if is_unopened { &mut untimely } else { &mut violations }.push(wrong_total(read, total, first));
            }
            if let Some((account, balance)) =
                read.balances.iter().find(|(_, balance)| **balance < 0 && !self.may_overdraw)
            {
                untimely.push(overdrawn(read, account, *balance));
            }
            if opened.is_some() {
                untimely.extend(accounts.iter().find_map(|(name, account)| out_of_bounds(read, name, account)));
            }
            if keeps_time {
                violations.append(&mut untimely);
            }
            stale += u64::from(!untimely.is_empty());
        }
        let transfers = ledger.transfers();
        let counts = [("reads", reads.len() as u64), ("transfers", transfers), ("accounts", accounts.len() as u64)];
        CheckResult::of(violations, counts, || {
            format!("each of {} reads adds up to {total}, over {transfers} transfers", reads.len())
        })
        .not_judged_unless(!reads.is_empty(), "the accounts were never read")
        .not_judged_unless(
            keeps_time || reads.iter().any(|read| read.total() == total),
            "no read shows the accounts after they were opened",
        )
        .allowing([("stale_reads", stale)])
    }
}

/// The reads of a history, the initial balances, and the transfers by account.
struct Ledger<'a> {
    reads: Vec<Read<'a>>,
    opened: Option<Opened>,
    accounts: BTreeMap<String, Account>,
    /// The violations of the reads that are left out, because a balance is no whole number.
    impossible: Vec<Violation>,
}

/// The initial total, and the event from which on the accounts certainly held it.
struct Opened {
    total: i64,
    since: EventIndex,
}

struct Read<'a> {
    operation: &'a Operation,
    balances: BTreeMap<String, i64>,
}

impl Read<'_> {
    fn total(&self) -> i64 {
        self.balances.values().fold(0, |total, balance| total.saturating_add(*balance))
    }

    fn text(&self) -> String {
        let balances = self.balances.iter().map(|(account, balance)| format!("{account}: {balance}"));
        format!("read {}", balances.collect::<Vec<_>>().join(", "))
    }
}

impl<'a> Ledger<'a> {
    /// Collects the operations of a history.
    ///
    /// # Errors
    /// If an operation is not one of a bank: a sentence that names it.
    fn of(operations: &'a [Operation]) -> Result<Ledger<'a>, String> {
        let mut ledger = Ledger { reads: Vec::new(), opened: None, accounts: BTreeMap::new(), impossible: Vec::new() };
        let mut opening: Option<(EventIndex, &Map<String, Value>)> = None;
        for operation in operations.iter().filter(|operation| operation.outcome != Outcome::Fail) {
            let (call, f, is_ok) = (operation.call, &operation.f, operation.outcome == Outcome::Ok);
            let wrong = || format!("event {call}: `{f}` is not a transfer, or a read of the balance of each account");
            let value = if f == "read" { &operation.output } else { &operation.input };
            match f.as_str() {
                "read" if is_ok => {
                    let balance = |(account, balance): (&String, &Value)| {
                        let because = "a balance is a whole number of 64 bits";
                        let impossible =
                            || Box::new(impossible_value(operation, (account, "account", "open"), balance, because));
                        Ok((account.clone(), balance.as_i64().ok_or_else(impossible)?))
                    };
                    match map(value).ok_or_else(wrong)?.iter().map(balance).collect::<Result<_, Box<Violation>>>() {
                        Ok(balances) => ledger.reads.push(Read { operation, balances }),
                        Err(violation) => ledger.impossible.push(*violation),
                    }
                }
                "read" => {}
                "open" => {
                    let balances = map(value).ok_or_else(wrong)?;
                    let since = operation.ret.unwrap_or(EventIndex::MAX);
                    let total = balances.values().filter_map(Value::as_i64).sum();
                    // `open` may be tried several times, but takes effect only once.
                    opening.get_or_insert((call, balances));
                    let since = ledger.opened.map_or(since, |opened| opened.since.min(since));
                    ledger.opened = Some(Opened { total, since });
                }
                "transfer" => {
                    let transfer = map(value).ok_or_else(wrong)?;
                    let amount = transfer.get("amount").and_then(Value::as_i64).ok_or_else(wrong)?;
                    for (end, amount) in [("from", -amount), ("to", amount)] {
                        let account = key_text(transfer.get(end).ok_or_else(wrong)?);
                        ledger.accounts.entry(account).or_default().add(call, operation.ret, amount);
                    }
                }
                _ => return Err(wrong()),
            }
        }
        if let (Some((call, balances)), Some(opened)) = (opening, &ledger.opened) {
            let ret = Some(opened.since).filter(|since| *since != EventIndex::MAX);
            for (account, balance) in balances {
                let account = ledger.accounts.entry(account.clone()).or_default();
                account.add(call, ret, balance.as_i64().unwrap_or_default());
            }
        }
        ledger.accounts.values_mut().for_each(Account::finish);
        Ok(ledger)
    }

    fn transfers(&self) -> u64 {
        let moves: usize = self.accounts.values().map(|account| account.begun.len()).sum();
        // Each transfer is recorded in two accounts.
        moves as u64 / 2
    }
}

/// Returns the map in a value, which is the value itself or has the form `[key, map]`.
fn map(value: &Value) -> Option<&Map<String, Value>> {
    value.as_object().or_else(|| value.as_array()?.get(1)?.as_object())
}

/// The money that was moved into an account and out of it. For each event, the sum covers all transfers up to that
/// event.
#[derive(Default)]
struct Account {
    /// The transfers by the event at which they were called.
    begun: Vec<(EventIndex, Sum)>,
    /// The transfers by the event at which they had certainly taken effect.
    done: Vec<(EventIndex, Sum)>,
}

/// The money that was moved into an account, and out of it.
#[derive(Clone, Copy, Default)]
struct Sum {
    came: i64,
    went: i64,
}

impl Account {
    fn add(&mut self, call: EventIndex, ret: Option<EventIndex>, amount: i64) {
        let sum = Sum { came: amount.max(0), went: (-amount).max(0) };
        self.begun.push((call, sum));
        self.done.extend(ret.map(|ret| (ret, sum)));
    }

    /// Sorts the transfers by event, and replaces each amount by the sum up to that event.
    fn finish(&mut self) {
        for moves in [&mut self.begun, &mut self.done] {
            crate::sort::by_number(moves, |(event, _)| *event);
            let mut sum = Sum::default();
            for (_, until) in moves {
                sum = Sum { came: sum.came + until.came, went: sum.went + until.went };
                *until = sum;
            }
        }
    }

    /// Returns the lowest and the highest balance that a read from `call` to `ret` can return.
    fn bounds(&self, call: EventIndex, ret: EventIndex) -> (i64, i64) {
        let before = |moves: &[(EventIndex, Sum)], event| {
            let place = moves.partition_point(|(other, _)| *other < event);
            place.checked_sub(1).map_or(Sum::default(), |last| moves[last].1)
        };
        let (done, begun) = (before(&self.done, call), before(&self.begun, ret));
        (done.came - begun.went, begun.came - done.went)
    }
}

fn wrong_total(read: &Read<'_>, total: i64, first: Option<&Read<'_>>) -> Violation {
    let sum = read.total();
    let summary = format!("process {} read balances that add up to {sum} and not to {total}", read.operation.process);
    let explanation = vec![
        match first {
            Some(first) => format!("The first read, by process {}, adds up to {total}.", first.operation.process),
            None => format!("All accounts hold {total} together."),
        },
        "A transfer takes from one account what it gives to another.".to_owned(),
        format!("At {} process {} {}, which is {sum}.", ended(read), read.operation.process, read.text()),
    ];
    accuse(Property::Total.name(), summary, explanation, first.into_iter().chain([read]))
}

fn overdrawn(read: &Read<'_>, account: &str, balance: i64) -> Violation {
    let summary = format!("process {} read {balance} as the balance of account {account}", read.operation.process);
    accuse(Property::NoOverdraft.name(), summary, vec!["No balance may be below zero.".to_owned()], [read].into_iter())
}

fn out_of_bounds(read: &Read<'_>, name: &str, account: &Account) -> Option<Violation> {
    let balance = read.balances.get(name).copied().unwrap_or_default();
    let (least, most) = account.bounds(read.operation.call, read.operation.ret?);
    if (least..=most).contains(&balance) {
        return None;
    }
    let process = read.operation.process;
    let bounds = if least == most { format!("{least}") } else { format!("{least} to {most}") };
    let summary =
        format!("process {process} read {balance} as the balance of account {name}, which held {bounds} then");
    let explanation = vec![
        format!(
            "What had been moved for certain before {} makes at least {least}, with all that may have gone since.",
            time(read.operation.call_time)
        ),
        format!("Until {} no more than {most} can have come together.", ended(read)),
    ];
    Some(accuse("Balance in Bounds", summary, explanation, [read].into_iter()))
}

fn ended(read: &Read<'_>) -> String {
    time(read.operation.last_time())
}

fn accuse<'a>(
    property: &str,
    summary: String,
    explanation: Vec<String>,
    reads: impl Iterator<Item = &'a Read<'a>>,
) -> Violation {
    let operations = reads.map(|read| WitnessOperation::of(read.operation, read.text())).collect();
    Violation::shown(property, ("accounts", "open"), summary, explanation, operations)
}
