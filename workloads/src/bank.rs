//! The bank workload: transfers between a few accounts, and reads of all balances at once.
//!
//! The first account holds all money at the beginning. The generator spends only money that is certainly there: it
//! counts the amount of a transfer as received when the transfer is acknowledged, and as spent when it is invoked. So
//! no balance ever falls below zero, although no transfer checks the balance first. Money of a transfer with an unknown
//! outcome is not spent again. The accounts stay in use for the whole run, because the cost of checking a read does not
//! depend on the number of earlier transfers.
//!
//! While the first account has money, it only pays, and the last one only receives. Transfers with an unknown outcome can
//! then change their balances in only one direction, and seldom hide a lost transfer.
//!
//! After the first transfer, the first account is opened once more, which must not change its balance.

use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::{Value, json};
use whitewater_engine::{
    client::{DataType, OperationKind},
    workload::Workload,
};
use whitewater_model::{
    checker::{self, Checker},
    generator::{Generator, Invocation, Next},
    history::{Event, EventType, ProcessId},
    seed::rng,
    test::RunSpec,
};

const OPEN: &str = "open";
const TRANSFER: &str = "transfer";
const READ: &str = "read";
const ACCOUNTS: [&str; 8] = ["a0", "a1", "a2", "a3", "a4", "a5", "a6", "a7"];
/// The sum of all balances.
const TOTAL: i64 = 1_000_000;
/// The greatest amount of one transfer.
const AMOUNT_MAX: i64 = 20;
/// The number of reads of all accounts after the cluster has been healed.
const FINAL: usize = 10;
/// A system may answer each `open` of an existing account with an error.
const REOPENINGS_MAX: u32 = 5;

#[derive(Clone, Copy, Debug, Default)]
pub struct Bank;

impl Workload for Bank {
    fn name(&self) -> &'static str {
        "bank"
    }

    fn kind(&self) -> OperationKind {
        OperationKind::Data(DataType::Bank(&ACCOUNTS))
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        Box::new(Transfers::new(test))
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(checker::Bank::default())]
    }
}

/// The generator of the operations of [`Bank`].
struct Transfers {
    seed: u64,
    rng: Xoshiro256PlusPlus,
    /// The amount that each account certainly holds. `None` until the first account has been opened.
    available: Option<[i64; ACCOUNTS.len()]>,
    /// Whether the first account only pays, and the last one only receives.
    is_one_way: bool,
    /// The tries that are left to open the first account again. Each follows a transfer, so that an outage uses up none.
    reopenings: u32,
    has_transferred: bool,
}

impl Transfers {
    fn new(test: &RunSpec) -> Transfers {
        Transfers {
            seed: test.seed,
            rng: rng(test.seed, "bank"),
            available: None,
            is_one_way: true,
            has_transferred: false,
            reopenings: REOPENINGS_MAX,
        }
    }

    /// Returns the share of reads among the operations of a process. Some processes mostly read, and so stay with a
    /// leader that has been cut off.
    fn reads(&self, process: ProcessId) -> f64 {
        let is_reader = rng(self.seed, &format!("bank/{process}")).random_bool(1.0 / 3.0);
        if is_reader { 0.9 } else { 0.4 }
    }
}

fn open() -> Invocation {
    Invocation::new(OPEN, json!({ACCOUNTS[0]: TOTAL}))
}

fn read() -> Invocation {
    Invocation::new(READ, Value::Null)
}

impl Generator for Transfers {
    fn next(&mut self, _now_ns: u64, process: ProcessId) -> Next {
        if self.has_transferred && self.reopenings > 0 {
            self.has_transferred = false;
            self.reopenings -= 1;
            return Next::Invoke(open());
        }
        let is_read = self.rng.random_bool(self.reads(process));
        let Transfers { rng, available, is_one_way, .. } = self;
        let Some(available) = available else {
            return Next::Invoke(open());
        };
        *is_one_way &= available[0] > 0;
        let left_out = usize::from(*is_one_way);
        let rich: Vec<usize> = (0..ACCOUNTS.len() - left_out).filter(|&account| available[account] > 0).collect();
        if is_read || rich.is_empty() {
            return Next::Invoke(read());
        }
        let from = rich[rng.random_range(0..rich.len())];
        let others: Vec<usize> = (left_out..ACCOUNTS.len()).filter(|account| *account != from).collect();
        let to = others[rng.random_range(0..others.len())];
        let amount = rng.random_range(1..=AMOUNT_MAX.min(available[from]));
        available[from] -= amount;
        let (from, to) = (ACCOUNTS[from], ACCOUNTS[to]);
        Next::Invoke(Invocation::new(TRANSFER, json!({"from": from, "to": to, "amount": amount})))
    }

    fn complete(&mut self, completion: &Event) {
        let value = &completion.value;
        match (completion.f.as_str(), completion.kind, &mut self.available) {
            (OPEN, EventType::Ok, available @ None) => {
                let mut first = [0; ACCOUNTS.len()];
                first[0] = TOTAL;
                *available = Some(first);
            }
            (OPEN, EventType::Ok, _) if self.reopenings < REOPENINGS_MAX => self.reopenings = 0,
            (TRANSFER, EventType::Ok | EventType::Fail, Some(available)) => {
                self.has_transferred |= completion.kind == EventType::Ok;
                let end = if completion.kind == EventType::Ok { "to" } else { "from" };
                let account = ACCOUNTS.iter().position(|account| value[end] == *account);
                if let (Some(account), Some(amount)) = (account, value["amount"].as_i64()) {
                    available[account] += amount;
                }
            }
            _ => {}
        }
    }

    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        vec![read(); FINAL]
    }
}

#[cfg(test)]
mod tests;
