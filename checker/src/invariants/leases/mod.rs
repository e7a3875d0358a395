//! Checks leases on keys: a lease does not end early, a key has one holder at a time, and a lease ends once it is left alone.
//!
//! | operation | value | result |
//! | --- | --- | --- |
//! | `grant` | `[key, [holder, ttl in ms]]` | the error `mismatch` if the key has a holder |
//! | `renew` | the same | the error `mismatch` if this lease has ended |
//! | `read` | `[key, null]` | `[key, holder or null]` |
//!
//! Each grant has a new holder. The time to live (TTL) counts from the start of a request, as a careful client counts it.

mod key;
mod rules;

use super::Patience;
use crate::{
    Budget, CheckResult, Checker, OnPrefix, Record, Remark, Rounds, Violation,
    history::{Invocation, Outcome},
    keyed::by_key,
    promise::Ending,
};
use key::Key;
use serde_json::json;

#[derive(Clone, Copy, Debug)]
pub struct Leases(pub Patience);

#[derive(Default)]
struct Judgement {
    leases: u64,
    /// Those that ran while a clock was wrong.
    disturbed: u64,
    needless_refusals: u64,
    violations: Vec<Violation>,
    /// Reads of the keys that may still have a holder.
    needed: Vec<Invocation>,
}

impl Leases {
    pub const NAME: &str = "leases";

    fn judge(&self, record: &Record) -> Result<Judgement, String> {
        let clocks = self.0.wrong_clocks(record);
        let ending = Ending::of(record, self.0.recovery, |it| it.f != "read" && it.outcome != Outcome::Fail);
        let mut judgement = Judgement::default();
        for (name, operations) in by_key(&record.operations, &["grant", "renew", "read"], "a grant, renew or read")? {
            let key = Key::read(&name, &operations, &clocks)?;
            let granted = || key.leases.iter().filter(|lease| lease.first.is_some());
            judgement.leases += granted().count() as u64;
            judgement.disturbed += granted().filter(|lease| lease.is_disturbed).count() as u64;
            judgement.needless_refusals += key.needless_refusals();
            judgement.violations.extend(key.impossible().or_else(|| key.overlap()).or_else(|| key.refusal()));
            judgement.violations.extend(key.endless(ending, self.0, &clocks));
            if granted().next().is_some() && !key.is_free_in_the_end(ending) {
                judgement.needed.push(Invocation::new("read", json!([operations[0].input[0], null])));
            }
        }
        Ok(judgement)
    }
}

impl Checker for Leases {
    fn name(&self) -> &'static str {
        Leases::NAME
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        let Judgement { leases, disturbed, violations, needed, .. } = match self.judge(record) {
            Ok(judgement) => judgement,
            Err(reason) => return CheckResult::unfit(reason),
        };
        let clocks = self.0.wrong_clocks(record).clause();
        let summary = || format!("{} leases lasted for their time, each alone, and all have ended", leases - disturbed);
        let reason = format!(
            "the last leases of {} keys were not seen to end: the final reads ended too early{}",
            needed.len(),
            clocks
        );
        CheckResult::of(violations, [("leases", leases), ("under_wrong_clocks", disturbed)], summary)
            .unknown_if(!needed.is_empty(), reason)
            .not_judged_unless(leases > disturbed, "no lease ran while all clocks were right")
    }

    fn rounds(&self) -> Rounds {
        Rounds::UntilDecided
    }

    fn further_operations(&self, record: &Record) -> Vec<Invocation> {
        self.judge(record).unwrap_or_default().needed
    }

    fn remarks(&self, record: &Record) -> Vec<Remark> {
        let Judgement { disturbed, needless_refusals, .. } = self.judge(record).unwrap_or_default();
        Remark::of_counts([
            (disturbed, "of the leases were not judged after a clock fault had hit them"),
            (needless_refusals, "of the grants were refused although their key had no holder"),
        ])
    }
}
