//! The calls that concern users and groups. [`whitewater_linux::users`] emulates them for a thread that has asked for that,
//! and for root in a simulation that has no other ID, because an ordinary user has started it.

use crate::kernel::{Kernel, Reply, Stop};
use std::fs;
use whitewater_linux::users::{Call, Credentials, Owner};

fn maps_only_root(process: &str) -> bool {
    let map = fs::read_to_string(format!("/proc/{process}/uid_map")).unwrap_or_default();
    matches!(Vec::from_iter(map.split_whitespace())[..], ["0", _, "1"])
}

impl Kernel {
    /// Serves getuid(2) and the three calls like it.
    pub(super) fn sys_getuid(&mut self) -> Reply {
        self.correct_ids(Err(Stop::Pass))
    }

    /// Corrects the reply to any call for the emulated IDs of the current thread.
    pub(super) fn correct_ids(&mut self, reply: Reply) -> Reply {
        if !matches!(reply, Ok(_) | Err(Stop::Error(_) | Stop::Pass)) {
            return reply;
        }
        let Some(call) = Call::decode(self.call.number, self.call.arguments) else { return reply };
        if call.begins_emulation() {
            self.process().container = Some(self.thread().host);
        }
        let mut credentials = self.thread().credentials;
        if credentials.is_none() && call.is_change() && self.is_root_without_other_ids() {
            credentials = Some(Credentials::new(Owner::ROOT));
        }
        if !call.needs_correction(credentials.as_ref()) {
            return reply;
        }
        let is_passed = reply == Err(Stop::Pass);
        let real = match if is_passed { self.perform() } else { reply } {
            Ok(result) => Ok(result),
            Err(Stop::Error(error)) => Err(error),
            other => return other,
        };
        let owner_of = |pid: u32| {
            let peer = self.threads.get(&pid.cast_signed())?;
            Some(peer.credentials.as_ref().map_or(Owner::ROOT, Credentials::effective))
        };
        let result = call.correct(self.current.cast_unsigned(), &mut credentials, real, owner_of);
        self.thread().credentials = credentials;
        self.call.counts_as_passed = is_passed;
        result.map_err(Stop::Error)
    }

    fn is_root_without_other_ids(&mut self) -> bool {
        let is_first_process = self.process().lineage.len() == 1;
        !is_first_process && maps_only_root("self") && maps_only_root(&self.current.to_string())
    }
}
