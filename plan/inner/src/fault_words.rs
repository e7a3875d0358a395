//! Faults as words, such as `kill leader 5s`.

use crate::schedule;
use serde_json::{Map, Value, json};
use whitewater_engine::{
    nemesis::{Aims, Family, PlannedFault, Targets, refusal, refusal_of_schedule},
    system::System,
};
use whitewater_model::{span::Span, test::RunSpec};

/// How long a fault lasts if its words do not say so.
const DURATION: &str = "10s";

/// Returns the fault that these words describe: a nemesis, followed in any order by a kind, nodes or a target or a shape,
/// a duration, and parameters such as `delay=20ms`. `random` determines all that is left open.
///
/// # Errors
/// If the words describe no fault that this cluster can have. The error is a sentence that names the nearest valid choice.
pub fn parse(words: &str, random: u64, test: &RunSpec, system: &dyn System) -> Result<PlannedFault, String> {
    let mut words = words.split_whitespace();
    let nemesis = words.next().unwrap_or_default();
    let kinds = Family::find(nemesis).map(|family| family.kinds).unwrap_or_default();
    let is_of_links = kinds.iter().any(|kind| matches!(kind.aims, Aims::Links(_)));
    let (mut fault, mut nodes) = (Map::new(), Vec::new());
    let names = test.node_names();
    for word in words {
        let (field, value) = match word.split_once('=') {
            Some((field, value)) => (field, serde_json::from_str(value).unwrap_or_else(|_| Value::from(value))),
            None if names.iter().any(|name| name == word) => {
                nodes.push(word);
                continue;
            }
            None if word.parse::<Span>().is_ok() => ("duration", word.into()),
            None if kinds.len() > 1 && kinds.iter().any(|kind| kind.name == word) => ("kind", word.into()),
            None => (if is_of_links { "shape" } else { "target" }, word.into()),
        };
        fault.insert(field.to_owned(), value);
    }
    let others = [
        ("nemesis", json!(nemesis)),
        ("start", json!(0)),
        ("random", json!(random.to_string())),
        ("nodes", json!(nodes)),
    ];
    fault.extend(others.map(|(field, value)| (field.to_owned(), value)));
    fault.entry("duration").or_insert_with(|| DURATION.into());
    let plan = schedule::parse(json!({"version": 1, "faults": [fault]}), test, Targets::Written);
    let mut plan = plan.map_err(|error| error.trim_start_matches("fault 1: ").to_owned())?;
    match refusal(&plan, system, test).or_else(|| refusal_of_schedule(&plan, system)) {
        Some(refusal) => Err(refusal),
        None => plan.pop().ok_or_else(|| "this is no fault".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use whitewater_engine::{
        nemesis::{Aim, Target},
        net::grudge::Shape,
    };
    use whitewater_model::test::Test;
    use whitewater_systems::raft::RaftSystem;

    fn read(words: &str) -> Result<PlannedFault, String> {
        parse(words, 7, &RunSpec::new(Test { nodes: 5, ..Test::example() }), &RaftSystem)
    }

    #[test]
    fn words_may_stand_in_any_order() {
        let kill = read("kill 5s leader").expect("a fault");
        assert_eq!((kill.aim, kill.end_ns, kill.random), (Aim::Nodes(Target::Leader), 5_000_000_000, 7));
        let cut = read("partition n2 n1").expect("a fault");
        assert_eq!(
            (cut.aim, cut.nodes, cut.end_ns),
            (Aim::Named, vec!["n1".to_owned(), "n2".to_owned()], 10_000_000_000)
        );
        let delay = read("delay all delay=20ms 500ms").expect("a fault");
        assert_eq!((delay.aim, delay.end_ns), (Aim::Links(Shape::All), 500_000_000));
        assert_eq!(delay.parameters.written()["delay"], "20ms");
        assert_eq!(read("disk full one").expect("a fault").kind.name, "full");
    }

    #[test]
    fn nonsense_is_answered_with_the_nearest_choice() {
        let says = |words: &str| read(words).expect_err("it is nonsense");
        assert!(says("kil leader").contains("did you mean `kill`"));
        assert!(says("kill laeder").contains("did you mean `leader`"));
        assert!(says("partition halfs").contains("did you mean `halves`"));
        assert!(says("delay all dealy=20ms").contains("did you mean `delay`"));
        assert!(says("kill").contains("needs a `target` or `nodes`"));
        assert!(says("upgrade one").contains("--upgrade-to"));
        assert!(says("").contains("no nemesis is named ``"));
    }
}
