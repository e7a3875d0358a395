//! The parameter with which a fault waits for a crash point. Other ways to wait for a call depend on its time or its number, so
//! an earlier fault changes what they hit. A run can have many faults that wait for points.

use super::{Domain, Parameter, PlannedFault, Wait, call::AwaitedCall};
use crate::{disk::FileCall, history::Fault, points::FilePoint};
use std::time::Duration;

/// A parameter that every kind of fault can have.
pub(crate) const AT_POINT: Parameter = Parameter::new(
    "at_point",
    "after its start, the fault waits until one of its nodes comes to this crash point of a search, and hits only that node",
    Domain::Name,
);
/// The name of a parameter in the record of such a fault. It has [`crate::disk::Hold::number`].
pub(crate) const CALL_NUMBER: &str = "call_number";

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct AwaitedPoint {
    pub point: FilePoint,
    pub times: u64,
}

impl AwaitedPoint {
    fn read(text: &str) -> Option<AwaitedPoint> {
        let (name, rest) = text.split_once(" of `")?;
        let (file, rest) = rest.rsplit_once("` in context ")?;
        let (context, times) = rest.strip_suffix(" times")?.split_once(", ")?;
        let call = FileCall::ALL.into_iter().find(|call| call.name() == name)?;
        let point = FilePoint { call, file: file.to_owned(), context: context.parse().ok()? };
        Some(AwaitedPoint { point, times: times.parse().ok()? })
    }
}

/// Returns whether a fault that waited for a crash point has begun while its call was held.
pub fn has_hit_point(fault: &Fault) -> bool {
    let (reached, hold) = (fault.planned.0, crate::nemesis::injection::run::HOLD_MAX.as_nanos() as u64);
    fault.parameters.contains_key(CALL_NUMBER) && fault.started.is_some_and(|started| started < reached + hold)
}

impl PlannedFault {
    /// Makes the fault wait until one of its nodes has come to a point so many times.
    #[doc(hidden)]
    pub fn await_point(&mut self, point: &FilePoint, times: u64) {
        self.parameters.set_name(AT_POINT.name, &format!("{point} in context {}, {times} times", point.context));
    }

    #[doc(hidden)]
    pub fn awaits_point(&self) -> bool {
        self.parameters.name(AT_POINT.name).is_some()
    }

    pub(crate) fn awaited_point(&self) -> Result<Option<AwaitedPoint>, String> {
        let Some(text) = self.parameters.name(AT_POINT.name) else { return Ok(None) };
        match AwaitedPoint::read(text) {
            Some(awaited) => Ok(Some(awaited)),
            None => Err(format!("`at_point` is not like \"sync of `*.log` in context 7, 2 times\": {text}")),
        }
    }

    /// Returns a fault that waits for the call which this one has hit in a run with these faults, by the number of that call.
    /// The context of a point changes with each build of its program. Returns `None` if the fault has not come to its point.
    #[doc(hidden)]
    pub fn by_call_number(&self, faults: &[Fault]) -> Option<PlannedFault> {
        let mut counted = self.clone();
        let Ok(Some(AwaitedPoint { point, .. })) = self.awaited_point() else { return Some(counted) };
        let wanted = self.parameters.name(AT_POINT.name);
        let alike =
            faults.iter().filter(|it| it.parameters.get(AT_POINT.name).and_then(|text| text.as_str()) == wanted);
        let (fault, passing) = alike.filter_map(|it| Some((it, it.parameters.get(CALL_NUMBER)?.as_u64()?))).next()?;
        let node = fault.nodes.first()?;
        let mut from = Duration::from_nanos(self.start_ns);
        if let Some(Wait::Time(time)) = self.when.first() {
            from += *time;
        }
        counted.parameters.remove(AT_POINT.name);
        counted.nodes = vec![node.clone()];
        (counted.start_ns, counted.end_ns) = (0, self.end_ns - self.start_ns);
        counted.await_call(&AwaitedCall { node: Some(node), call: point.call, file: &point.file, from, passing }, 0);
        Some(counted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        nemesis::{AtCall, FAMILIES},
        test::Test,
    };
    use proptest::{prelude::*, test_runner::RngSeed};

    fn kill_at(point: &FilePoint, times: u64) -> PlannedFault {
        let mut kinds = FAMILIES.iter().flat_map(|family| family.kinds);
        let kind = kinds.find(|kind| kind.traits.at_call == Some(AtCall::Kill)).expect("a kind kills");
        let mut fault = PlannedFault::at_once(kind, "n1", 0, &Test::example());
        fault.await_point(point, times);
        fault
    }

    #[test]
    fn a_saved_fault_waits_for_the_number_of_its_call_at_the_node_that_was_hit() {
        let planned = kill_at(&FilePoint { call: FileCall::Sync, file: "*.log".to_owned(), context: 7 }, 1);
        let mut fault = Fault { parameters: planned.parameters.written(), ..Fault::default() };
        assert!(planned.by_call_number(&[fault.clone()]).is_none());
        fault.nodes = vec!["n2".to_owned()];
        fault.parameters.insert(CALL_NUMBER.to_owned(), 5.into());
        let counted = planned.by_call_number(&[fault]).expect("it has hit");
        assert!(!counted.awaits_point() && counted.nodes == ["n2"]);
        assert_eq!(counted.when[0].to_string(), "n2 is about to sync `*.log` 5 times");
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]
        #[test]
        fn any_point_survives_a_schedule(file in "( of `|` in context |é|, 3 times|\\*){1,6}", context: u32, times: u64) {
            let point = FilePoint { call: FileCall::Rename, file, context };
            prop_assert_eq!(kill_at(&point, times).awaited_point(), Ok(Some(AwaitedPoint { point, times })));
        }
    }
}
