//! `.ci/api` checks that the deprecated items exist. These tests run those that have code of their own.
#![allow(deprecated)]

use harness::{
    checker::{Budget, Linearizability, Verdict, objects::Kind},
    history::{Event, pair},
    nemesis::Family,
    search::{Episodes, Load, Moments},
    seed,
    store::{Form, to_edn},
    test::Test,
};
use serde_json::{Value, json};
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

fn read(index: u64, kind: &str, value: Value) -> Event {
    let event = json!({"index": index, "time": index, "process": 0, "type": kind, "f": "read", "value": value});
    serde_json::from_value(event).expect("an event")
}

#[test]
fn the_operations_of_a_key_are_judged_against_the_initial_value() {
    let operations = pair([read(0, "invoke", json!(["a", null])), read(1, "ok", json!(["a", 1]))]).unwrap();
    let keys = Linearizability::default().partition(&operations).unwrap();
    let verdict = |initial| Kind::CasRegister.verdict(&json!(initial), &keys["a"], Budget::default());
    assert_eq!([1, 2].map(verdict), [Ok(Verdict::Valid), Ok(Verdict::Invalid)]);
}

#[test]
fn histories_are_recognised_and_written() {
    let forms = ["{\"f\": 1}", "[ {\"f\": 1}]", "; a comment\n[{:f 1}]", "INFO jepsen.util - 1", "éé"].map(Form::of);
    assert_eq!(forms, [Form::JsonLines, Form::JsonArray, Form::Edn, Form::JepsenLog, Form::JsonLines]);
    let event = read(3, "ok", json!(["a", 1]));
    assert_eq!(to_edn(&event, Some("a")).unwrap(), "{:index 3, :time 3, :process 0, :type :ok, :f :read, :value 1}");
    assert_eq!(to_edn(&event, Some("b")), None);
}

#[test]
fn drawn_loads_and_faults_keep_to_their_inputs() {
    let episodes = Episodes {
        test: &Test { time_limit_ms: 60_000, ..Test::example() },
        kinds: Family::find("kill").unwrap().kinds,
        fail_over: SECOND,
        start: SECOND,
        tests_availability: true,
        slice: 0,
        age: SECOND,
        names_leader: true,
        has_trace: false,
    };
    let mut rng = seed::rng(1, "test");
    for _ in 0..20 {
        let load = Load::draw(&mut rng, Load { clients: 5, rate: 1000.0, patience: None }, 80.0, SECOND, true);
        assert!(load.clients == 5 && load.rate <= 80.0 && load.is_bearable(SECOND / 2), "{load:?}");
        let (faults, end) = episodes.draw(&mut rng, &mut Moments::default());
        assert!(end >= 60 * SECOND && !faults.is_empty());
        assert!(faults.iter().all(|fault| fault.kind.family().name == "kill"));
    }
}
