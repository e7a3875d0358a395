//! The parameters with which a fault waits for one call on a disk.

use super::{Aim, Domain, Event, FaultKind, Parameter, PlannedFault, Wait};
use crate::{
    disk::{FileCall, FileEvent},
    history::{Effect, Fault},
    nemesis::{AtCall, Value, Variation},
    points::Passing,
    test::Test,
};
use std::time::Duration;

pub const FILE: Parameter = Parameter::new(
    "file",
    "the files that count: a name, or with a `/` a path from the data directory; `*` stands for any letters",
    Domain::Files,
);
pub const PASSING: Parameter = Parameter {
    name: "passing",
    summary: "how many times the node does this after the fault began; the fault strikes at the last of them",
    allowed: Domain::Count(1, 1_000_000),
    drawn: Domain::Count(1, 20),
};
pub const CALL: Parameter = Parameter {
    name: "call",
    summary: "the call that fails",
    allowed: Domain::Words(&["write", "sync", "rename", "create", "truncate", "delete"]),
    drawn: Domain::Words(&["write", "write", "sync"]),
};
const IO: &str = "io";
pub const NO_SPACE: &str = "no-space";
pub const SHORT: &str = "short";
pub const ERROR: Parameter = Parameter::new(
    "error",
    "EIO, ENOSPC, or a write that takes half of its bytes, after which the next one gets ENOSPC",
    Domain::Words(&[IO, NO_SPACE, SHORT]),
);
const STOP: &str = "stop";
pub const DRIVERS: Parameter = Parameter {
    name: "drivers",
    summary: "whether commands go on starting after that call, or only the checks at the end follow",
    allowed: Domain::Words(&["go-on", STOP]),
    drawn: Domain::Words(&["go-on"]),
};
/// The same for every kind of fault. It is never drawn.
pub(super) const LATER_DRIVERS: Parameter = Parameter {
    summary: "whether commands go on starting after the fault, or only the checks at the end follow",
    drawn: Domain::Name,
    ..DRIVERS
};
/// A parameter that every kind of fault can have. Writes are no [`Event`], because that type cannot gain variants.
pub const BEFORE_WRITE: Parameter = Parameter::new(
    "before_write",
    "after its start, the fault waits until a node is about to write such a file: `*.log`, or `*.log 3 times`",
    Domain::Name,
);

/// One call of a node on its disk.
pub struct AwaitedCall<'a> {
    /// `None` for any node, if the call is no write.
    pub node: Option<&'a str>,
    pub call: FileCall,
    pub file: &'a str,
    /// The time from which on such calls are counted, and the number of this one.
    pub from: Duration,
    pub passing: u64,
}

impl Passing {
    /// Returns the call for a trial that is exactly the same up to it.
    pub fn exact<'a>(&'a self, node: Option<&'a str>) -> AwaitedCall<'a> {
        let from = Duration::from_nanos(self.since);
        AwaitedCall { node, call: self.point.call, file: &self.point.file, from, passing: self.number_since }
    }

    /// Returns the call for a trial with the same calls, but other times.
    pub fn counted(&self) -> AwaitedCall<'_> {
        AwaitedCall { from: Duration::ZERO, passing: self.number, ..self.exact(Some(&self.node)) }
    }
}

/// Returns the error that a call gets in this turn.
fn error_of(call: FileCall, turn: u64) -> &'static str {
    let errors: &[&str] = match call {
        FileCall::Write => &[NO_SPACE, SHORT, IO],
        _ => &[IO, NO_SPACE],
    };
    errors[turn as usize % errors.len()]
}

pub fn is_turn_of_short_write(call: FileCall, turn: u64) -> bool {
    error_of(call, turn) == SHORT
}

pub(crate) fn has_stopped_drivers(fault: &Fault) -> bool {
    fault.evidence.effect == Effect::Installed && fault.parameters.get(DRIVERS.name).is_some_and(|value| value == STOP)
}

impl PlannedFault {
    /// Returns a fault of one node without times, which waits for no step of its own.
    #[doc(hidden)]
    pub fn at_once(kind: &'static FaultKind, node: &str, random: u64, test: &Test) -> PlannedFault {
        let mut fault =
            PlannedFault { nodes: vec![node.to_owned()], ..PlannedFault::drawn(kind, Aim::Named, random, test) };
        if let Some((name, Variation::Countdown)) = kind.traits.varies {
            fault.parameters.set(name, Value::Count(0));
        }
        fault
    }

    /// Makes the fault strike at a call. If it is an error, `turn` chooses one.
    #[doc(hidden)]
    pub fn await_call(&mut self, awaited: &AwaitedCall<'_>, turn: u64) {
        let AwaitedCall { node, call, file, from, passing } = *awaited;
        self.when = Vec::from_iter((!from.is_zero()).then_some(Wait::Time(from)));
        if self.kind.traits.at_call == Some(AtCall::Error) {
            self.parameters.set(CALL.name, Value::Word(call.name()));
            self.parameters.set(FILE.name, Value::Files(file.to_owned()));
            self.parameters.set(PASSING.name, Value::Count(passing));
            self.parameters.set(ERROR.name, Value::Word(error_of(call, turn)));
        } else if let Some(action) = call.action() {
            let event = Event::File(FileEvent { action, is_done: false, file: file.to_owned() });
            self.when.push(Wait::Event { node: node.map(str::to_owned), event, times: passing });
        } else {
            self.parameters.set_name(BEFORE_WRITE.name, &format!("`{file}` {passing} times"));
        }
    }

    /// Lets no driver start after the error of this fault, or after the end of another kind of fault.
    #[doc(hidden)]
    pub fn stop_drivers(&mut self) {
        self.parameters.set(DRIVERS.name, Value::Word(STOP));
    }

    #[doc(hidden)]
    pub fn stops_drivers(&self) -> bool {
        self.parameters.word(DRIVERS.name) == STOP
    }

    /// Returns the files of [`BEFORE_WRITE`], and the number of the write.
    pub(crate) fn awaited_write(&self) -> Option<(&str, u64)> {
        let text = self.parameters.name(BEFORE_WRITE.name)?.trim();
        let counted = text.strip_suffix("times").and_then(|text| text.trim_end().rsplit_once(char::is_whitespace));
        let counted = counted.and_then(|(file, times)| Some((file.trim_end(), times.parse().ok()?)));
        let (file, times) = counted.unwrap_or((text, 1));
        Some((file.strip_prefix('`').and_then(|file| file.strip_suffix('`')).unwrap_or(file), times))
    }

    /// Returns whether the fault begins at something that a node does, and not at a time.
    #[doc(hidden)]
    pub fn awaits_node(&self) -> bool {
        self.when.iter().any(|wait| wait.event().is_some())
            || self.awaited_write().is_some()
            || self.awaits_point()
            || self.awaits_message()
            || self.kind.traits.answer.is_some()
            || self.kind.traits.at_call == Some(AtCall::Error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::nemesis::FAMILIES;
    use proptest::{prelude::*, test_runner::RngSeed};

    fn kill() -> PlannedFault {
        let mut kinds = FAMILIES.iter().flat_map(|family| family.kinds);
        let kind = kinds.find(|kind| kind.traits.at_call == Some(AtCall::Kill)).expect("a kind kills");
        PlannedFault::at_once(kind, "n1", 0, &Test::example())
    }

    #[test]
    fn a_write_is_named_with_or_without_its_number() {
        for (text, expected) in [("*.log", ("*.log", 1)), (" `a b`  12 times", ("a b", 12)), ("times", ("times", 1))] {
            let mut fault = kill();
            fault.parameters.set_name(BEFORE_WRITE.name, text);
            assert_eq!(fault.awaited_write(), Some(expected));
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]
        #[test]
        fn any_file_survives_a_schedule(file in "( |`|é|3 times|\\*){1,6}", passing in 1..3_u64) {
            let mut fault = kill();
            fault.await_call(&AwaitedCall { node: None, call: FileCall::Write, file: &file, from: Duration::ZERO, passing }, 0);
            prop_assert_eq!(fault.awaited_write(), Some((file.as_str(), passing)));
        }
    }
}
