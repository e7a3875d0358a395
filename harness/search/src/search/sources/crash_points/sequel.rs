//! Chooses how a trial goes on after the fault at a crash point. A program that ignores an error often repairs the damage with
//! its next write of the same file, and a later check then sees nothing. Other mistakes show only if the program goes on.
//! In the same way, a driver can overwrite what a crash has lost.

use super::faults::Aimed;
use crate::{
    disk::FileCall,
    nemesis::{AtCall, AwaitedCall, FaultKind, is_turn_of_short_write},
    search::{draw::kind_for, state::Way},
    test::CommandKind,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sequel {
    /// The workload goes on.
    Work,
    /// No further driver starts, and a server restarts before the checks.
    Checks,
    /// As `Checks`, and the node crashes before it can repeat the failed call. Only this rules out a repair.
    Crash,
}

impl Sequel {
    /// One operation often has several writes and syncs of a file, so a crash at the next one may come before its
    /// acknowledgement. For these calls, the sequel that counts as a try therefore follows `Checks`.
    fn of(call: FileCall, turn: u64) -> Sequel {
        use Sequel::{Checks, Crash, Work};
        let (order, position) = match call {
            // A write has three errors, too, and each has to meet each sequel.
            FileCall::Write => ([Work, Checks, Crash], turn + turn / 3),
            FileCall::Sync => ([Checks, Crash, Work], turn),
            _ => ([Crash, Checks, Work], turn),
        };
        order[position as usize % order.len()]
    }
}

impl Aimed {
    pub fn sequel(&self) -> Sequel {
        match self.way {
            Way::Error => Sequel::of(self.passing.point.call, self.turn),
            _ if self.has_late_checks => Sequel::Checks,
            _ => Sequel::Work,
        }
    }

    /// Returns whether no later work can hide what the fault has done. Only then does the trial count as a try.
    pub fn excludes_repair(&self, kinds: &[&'static FaultKind]) -> bool {
        self.way != Way::Error || self.crash_after(&self.passing.counted(), kinds).is_some()
    }

    /// Without commands that check, the drivers do that.
    pub fn can_stop_drivers(&self) -> bool {
        self.prefix.test.commands.as_ref().is_some_and(|all| !all.of(CommandKind::CHECKS).is_empty())
    }

    pub fn stops_drivers(&self) -> bool {
        self.sequel() != Sequel::Work && self.can_stop_drivers()
    }

    /// Returns the kind of the crash of [`Sequel::Crash`], and the call before which it strikes.
    pub fn crash_after<'a>(
        &self,
        failed: &AwaitedCall<'a>,
        kinds: &[&'static FaultKind],
    ) -> Option<(&'static FaultKind, AwaitedCall<'a>)> {
        if self.sequel() != Sequel::Crash {
            return None;
        }
        let [kill, power] = [AtCall::Kill, AtCall::WholeLoss].map(|purpose| kind_for(kinds, purpose));
        let kind = if failed.call == FileCall::Sync { power.or(kill) } else { kill.or(power) }?;
        // The write after a short one fails, too.
        let failed_calls = 1 + u64::from(is_turn_of_short_write(failed.call, self.turn));
        Some((kind, AwaitedCall { passing: failed.passing + failed_calls, ..*failed }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_error_of_a_call_meets_each_sequel() {
        for call in FileCall::ALL {
            let errors = if call == FileCall::Write { 3 } else { 2 };
            let pairs = Vec::from_iter((0..3 * errors).map(|turn| (turn % errors, Sequel::of(call, turn))));
            assert!((0..pairs.len()).all(|at| !pairs[..at].contains(&pairs[at])), "{pairs:?}");
        }
    }
}
