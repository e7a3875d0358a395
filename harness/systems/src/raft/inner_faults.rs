//! The command `FAULT` of a node, and what a node says on standard error when such a fault ends it.

use super::{RaftSystem, ask, invalid};
use crate::{
    client::Command,
    future::BoxFuture,
    system::{InnerFault, InnerFaults, InnerRequest, Loss, NodePart},
};
use std::{collections::BTreeMap, io, net::SocketAddr, time::Duration};

impl InnerFaults for RaftSystem {
    fn has(&self, _part: NodePart) -> bool {
        true
    }

    fn request(
        &self,
        client: SocketAddr,
        request: &InnerRequest,
        limit: Duration,
    ) -> BoxFuture<'static, io::Result<BTreeMap<String, i64>>> {
        let request = Command::new(std::iter::once("FAULT").chain(words(request).split(' ')));
        Box::pin(async move { numbers(&ask(client, request, limit).await?) })
    }

    fn has_died_at(&self, step: &str, stderr: &str) -> bool {
        stderr.contains(&format!("crash point {step}"))
    }

    /// Reads the last report of this form: `power failure, 4096 bytes of 1 files and 0 names were not synced`.
    fn unsynced(&self, stderr: &str) -> Vec<(String, u64)> {
        let line = stderr.lines().rev().find(|line| line.contains("power failure, ")).unwrap_or_default();
        let words: Vec<&str> = line.split_whitespace().collect();
        words.windows(2).filter_map(|pair| Some((pair[1].to_owned(), pair[0].parse().ok()?))).collect()
    }
}

/// Returns the arguments of the command `FAULT` for a request.
fn words(request: &InnerRequest) -> String {
    match request {
        InnerRequest::Inject(fault) => injection(fault),
        InnerRequest::End(NodePart::Clock) => "CLOCK RESET".to_owned(),
        InnerRequest::End(NodePart::Disk) => "DISK RESET".to_owned(),
        InnerRequest::End(NodePart::Steps) => "CRASH OFF".to_owned(),
        InnerRequest::ReadClock => "CLOCK".to_owned(),
        InnerRequest::ReadDisk => "DISK".to_owned(),
    }
}

fn injection(fault: &InnerFault) -> String {
    match fault {
        InnerFault::ClockJump { by, is_back } => {
            format!("CLOCK JUMP {}{}ns", if *is_back { "-" } else { "" }, by.as_nanos())
        }
        InnerFault::ClockRate(rate) => format!("CLOCK RATE {rate}"),
        InnerFault::ClockStrobe { by, period } => format!("CLOCK STROBE {}ns {}ns", by.as_nanos(), period.as_nanos()),
        InnerFault::ClockFreeze => "CLOCK FREEZE".to_owned(),
        InnerFault::SlowSyncs(delay) => format!("DISK SLOW {}ns", delay.as_nanos()),
        InnerFault::FailingSyncs(count) => format!("DISK FAIL-SYNC {count}"),
        InnerFault::FullDisk { fails_all_writes } => {
            format!("DISK FULL {}", if *fails_all_writes { "every-write" } else { "growth" })
        }
        InnerFault::PowerFailure { loss, at_sync } => {
            let loss = match loss {
                Loss::Whole => "WHOLE".to_owned(),
                Loss::Torn(random) => format!("TORN {random}"),
                Loss::Subset(random) => format!("SUBSET {random}"),
            };
            let moment = at_sync.map_or(String::new(), |sync| format!(" AT {sync}"));
            format!("POWER {loss}{moment}")
        }
        InnerFault::Crash { step, passing } => format!("CRASH {step} {passing}"),
    }
}

/// Parses alternating names and numbers.
fn numbers(fields: &[String]) -> io::Result<BTreeMap<String, i64>> {
    let number = |pair: &[String; 2]| match pair[1].parse() {
        Ok(number) => Ok((pair[0].clone(), number)),
        Err(_) => Err(invalid(format!("{} is {}", pair[0], pair[1]))),
    };
    fields.as_chunks::<2>().0.iter().map(number).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_words_of_a_node_are_understood() {
        let stderr = "INFO recovered term=3\nfault injection: power failure, 4096 bytes of 1 files and 0 names were not synced\n";
        let expected = [("bytes", 4096), ("files", 1), ("names", 0)].map(|(name, number)| (name.to_owned(), number));
        assert_eq!(RaftSystem.unsynced(stderr), expected);
        assert_eq!(RaftSystem.unsynced("INFO recovered term=3\n"), []);
    }
}
