use super::*;
use crate::{
    history::{ONLY_KEY, Operation, Outcome},
    reader::export,
};
use flate2::{Compression, write::GzEncoder};
use proptest::prelude::*;
use serde_json::json;
use std::{fs, io::Write as _};

fn read_bytes(bytes: &[u8]) -> Recorded {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("history");
    fs::write(&path, bytes).expect("written");
    if let Some(usual) = usual::read(&path, 0, u64::MAX) {
        let thorough = read_thoroughly(&path, u64::MAX);
        assert_eq!(
            (usual.pairing.events(), usual.pairing.time()),
            (thorough.pairing.events(), thorough.pairing.time())
        );
        assert_eq!(usual.pairing.finish(), thorough.pairing.finish(), "{:?}", String::from_utf8_lossy(bytes));
        assert_eq!(
            (usual.has_tuples, usual.notes, usual.error.is_none()),
            (thorough.has_tuples, thorough.notes, thorough.error.is_none())
        );
    }
    read_any_history(&path, &Value::Null, u64::MAX)
}

fn read(text: &str) -> Recorded {
    read_bytes(text.as_bytes())
}

/// Returns the contents of a history in a form that does not depend on the notation of the file.
fn meaning(recorded: &Recorded) -> Vec<(u64, String, Value, Value, Outcome)> {
    assert!(recorded.error.is_none(), "{:?}", recorded.error);
    let said = |operation: &Operation| {
        let (input, output) = ((*operation.input).clone(), (*operation.output).clone());
        (operation.process, operation.f.to_string(), input, output, operation.outcome)
    };
    recorded.operations.iter().map(said).collect()
}

const STREAM: &str =
    "{:process 0, :type :invoke, :f :write, :value \"é\"}\n{:process 0, :type :ok, :f :write, :value \"é\"}\n";

fn written() -> Vec<(u64, String, Value, Value, Outcome)> {
    let value = json!([ONLY_KEY, "é"]);
    vec![(0, "write".to_owned(), value.clone(), value, Outcome::Ok)]
}

#[test]
fn the_same_history_reads_alike_in_every_form() {
    let json = "{\"process\":0,\"type\":\"invoke\",\"f\":\"write\",\"value\":\"é\"}\n{\"process\":0,\"type\":\"ok\",\"f\":\"write\",\"value\":\"é\"}";
    let log =
        |start: &str| format!("{start}0\t:invoke\t:write\t\"é\"\nWARN something else\n{start}0\t:ok\t:write\t\"é\"\n");
    let forms = [
        STREAM.to_owned(),
        format!("[{STREAM}]"),
        format!("; a comment\n ({})", STREAM.replace('{', "#jepsen.history.Op{:index 7, ")).replacen("7", "6", 1),
        STREAM.replace("\"é\"", "\"\\u00e9\"").replace(":process 0", ":process 0N, :load 1.5M, :ok #\"a\\d\", :c \\é"),
        json.to_owned(),
        format!("[{}]", json.replace('\n', ",\n")),
        log("INFO jepsen.util - "),
        log("2014-02-02 10:20:30,401 INFO  jepsen.util - "),
        log("2019-07-01 14:58:21,123{GMT}\tINFO\t[jepsen worker 0] jepsen.util: "),
        log("INFO  jepsen.util - ").replace('\t', "   "),
        "0\t:invoke\t:write\t\"é\"\n0\t:ok\t:write\t\"é\"\n".to_owned(),
    ];
    for text in forms {
        assert_eq!(meaning(&read(&text)), written(), "{text}");
    }
}

#[test]
fn the_same_history_reads_alike_however_it_is_saved() {
    let utf16 = |text: &str, order: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(order).collect::<Vec<u8>>();
    let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
    gzip.write_all(STREAM.as_bytes()).expect("compressed");
    let saved = [
        format!("\u{feff}{STREAM}").into_bytes(),
        STREAM.replace('\n', "\r\n").into_bytes(),
        STREAM.replace('\n', "\r").into_bytes(),
        STREAM.replace('\n', "\n\n \n").into_bytes(),
        STREAM.trim_end().as_bytes().to_vec(),
        utf16(STREAM, u16::to_le_bytes),
        utf16(&format!("\u{feff}{STREAM}"), u16::to_le_bytes),
        utf16(&format!("\u{feff}{STREAM}"), u16::to_be_bytes),
        gzip.finish().expect("whole"),
    ];
    for bytes in saved {
        assert_eq!(meaning(&read_bytes(&bytes)), written(), "{:?}", String::from_utf8_lossy(&bytes));
    }
}

#[test]
fn what_is_longer_than_one_read_is_read_whole() {
    // Multi-byte characters and line ends span every possible boundary between two reads.
    let write = |value: usize| {
        let event = |kind| format!("{{:process 0, :type :{kind}, :f :write, :value \"{value}éé€\"}}\r\n");
        event("invoke") + &event("ok")
    };
    let text: String = (0..20_000).map(write).collect();
    let plain = read(&text);
    assert_eq!((plain.operations.len(), plain.events, &plain.error.is_none()), (20_000, 40_000, &true));
    let wide: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(meaning(&read_bytes(&wide)), meaning(&plain));
    let torn = read(&text[..text.len() - 20]);
    assert!(matches!(torn.error, Some(HistoryError::Torn { line: 40_000, .. })), "{:?}", torn.error);
    assert_eq!(torn.operations.len(), 20_000);
}

#[test]
fn long_files_of_the_usual_form_are_read_on_all_processors() {
    let value = |number: u64| match number % 5 {
        0 => json!(["k", number]),
        1 => json!(["é\"\n", {"a": [1.5, null]}]),
        2 => json!([["append", "x", number], ["r", "y", [1, [2]]]]),
        3 => json!(null),
        _ => json!("a, } text"),
    };
    let event = |number: u64| {
        let (operation, kind) = (number / 2, if number.is_multiple_of(2) { "invoke" } else { "ok" });
        let value = value(operation);
        json!({"index": number, "time": number * 7, "process": operation % 3, "type": kind, "f": "any", "value": value, "other": {"a": "]"}})
    };
    let nemesis = json!({"index": 60_000, "time": 420_000, "process": "nemesis", "type": "info", "f": "cut", "value": {"a": ["b"]}});
    let events = (0..60_000).map(event).chain([nemesis]);
    let text: String = events.map(|event| format!("{event}\n")).collect();
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("history");
    fs::write(&path, text.trim_end()).expect("written");
    let usual = usual::read(&path, usual::BYTES_MIN, u64::MAX).expect("the usual form");
    assert_eq!((usual.pairing.events(), usual.pairing.time()), (60_001, 420_000));
    assert_eq!(usual.pairing.finish(), read_thoroughly(&path, u64::MAX).pairing.finish());
    // An error near the end is detected, and then reported by the thorough reader.
    fs::write(&path, text.replace("\"index\":59998", "\"index\":-1")).expect("written");
    assert!(usual::read(&path, 0, u64::MAX).is_none());
    let error = read_any_history(&path, &Value::Null, u64::MAX).error;
    assert!(matches!(error, Some(HistoryError::Line { line: 59_999, .. })), "{error:?}");
}

#[test]
fn keys_are_taken_as_keys() {
    let pairs =
        "{:process 0, :type :invoke, :f :write, :value [x 3]}\n{:process 1, :type :invoke, :f :read, :value [y nil]}\n";
    let inputs = |text: &str| meaning(&read(text)).into_iter().map(|(_, _, input, ..)| input).collect::<Vec<_>>();
    assert_eq!(inputs(pairs), [json!(["x", 3]), json!(["y", null])]);
    let one_key = pairs.replace("[y nil]", "nil");
    assert_eq!(inputs(&one_key), [json!([ONLY_KEY, ["x", 3]]), json!([ONLY_KEY, null])]);
    let tuple = "{:process 0, :type :invoke, :f :cas, :value #jepsen.independent/tuple [7 [1 2]]}";
    assert_eq!(inputs(tuple), [json!([7, [1, 2]])]);
}

#[test]
fn a_read_of_nil_says_nothing_where_registers_hold_something_at_first() {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("history");
    fs::write(&path, "{:process 0, :type :invoke, :f :read}\n{:process 0, :type :ok, :f :read, :value nil}")
        .expect("written");
    let outcome = |initial: Value| read_any_history(&path, &initial, u64::MAX).operations[0].outcome;
    assert_eq!((outcome(Value::Null), outcome(json!(0))), (Outcome::Ok, Outcome::Info));
}

/// Some clients use random numbers of 64 bits as their names.
#[test]
fn a_process_may_have_a_large_number() {
    for number in [1 << 62, u64::MAX] {
        let recorded = read(&STREAM.replace(":process 0", &format!(":process {number}")));
        assert_eq!(meaning(&recorded), written());
        assert_eq!(recorded.notes, [format!("`{number}` is process 0")]);
    }
}

#[test]
fn where_nobody_is_named_there_is_one_process() {
    let recorded = read("{:type :invoke, :f :read}{:type :ok, :f :read}{:type :invoke, :f :read}");
    let outcomes: Vec<_> = meaning(&recorded).into_iter().map(|(process, .., outcome)| (process, outcome)).collect();
    assert_eq!(outcomes, [(0, Outcome::Ok), (0, Outcome::Info)]);
}

#[test]
fn events_are_put_into_their_order() {
    let event = |line: (u64, &str, &str)| {
        let (process, kind, more) = line;
        format!("{{:process {process}, :type :{kind}, :f :write, :value {process}, {more}}}\n")
    };
    let order = |events: &[(u64, &str, &str)]| {
        let recorded = read(&events.iter().copied().map(event).collect::<String>());
        let error = recorded.error.as_ref().map(ToString::to_string).unwrap_or_default();
        (recorded.operations.iter().map(|operation| operation.process).collect::<Vec<_>>(), recorded.notes.len(), error)
    };
    // The index determines the order, whatever the times are.
    let by_index =
        [(1, "invoke", ":index 7 :time 1"), (0, "invoke", ":index 3 :time 9"), (0, "ok", ":index 4 :time 5")];
    assert_eq!(order(&by_index), (vec![0, 1], 0, String::new()));
    // Threads may write an event a little later than they read the clock.
    let jitter = [
        (0, "invoke", ":time 2000000"),
        (1, "invoke", ":time 1900000"),
        (0, "ok", ":time 900000000"),
        (1, "ok", ":time 900000001"),
    ];
    assert_eq!(order(&jitter), (vec![0, 1], 0, String::new()));
    let two_clients = [
        (0, "invoke", ":time 50000000"),
        (0, "ok", ":time 60000000"),
        (1, "invoke", ":time 10000000"),
        (1, "ok", ":time 20000000"),
    ];
    assert_eq!(order(&two_clients), (vec![1, 0], 1, String::new()));
    let contradiction = [(0, "invoke", ":time 50000000"), (0, "ok", ":time 10000000")];
    let (operations, _, error) = order(&contradiction);
    assert!(operations.is_empty() && error.contains("line 2") && error.contains("line 1"), "{error}");
}

#[test]
fn what_is_no_history_is_refused_with_its_line() {
    let refused = [
        (format!("{STREAM}{{:process 0, :type :ok, :f :write}}"), 3, "completes an operation that it never began"),
        (format!("{STREAM}{{:process 0, :type :maybe, :f :write}}"), 3, "not :maybe"),
        (format!("{STREAM}\n\n{{:process -1, :type :ok, :f :write}}"), 5, "a number from 0"),
        (format!("{STREAM}{{:type :ok, :f :write}}"), 3, "names no `process`"),
        (format!("{STREAM}17"), 3, "not an operation"),
        (format!("[{STREAM}"), 3, "the file ends here"),
        (format!("{STREAM}{{:process 0, :type "), 3, "the file ends here"),
        ("[{\"process\": 0, \"type\": \"invoke\", \"f\": 3}]".to_owned(), 1, "is a word"),
        ("[{\"process\": 0, \"type\": \"invoke\"".to_owned(), 1, "the file ends here"),
        ("0\t:invoke\t:read\tnil\n0\t:invoked\t:read\tnil\n".to_owned(), 2, "process, type, function and value"),
        (format!("{STREAM}{{:process 0, :type :invoke, :f :write, :value {}}}", "[".repeat(100_000)), 3, "nested"),
    ];
    for (text, line, reason) in refused {
        let error = read(&text).error.unwrap_or_else(|| panic!("{text} is taken")).to_string();
        assert!(error.contains(&format!("line {line}: ")) && error.contains(reason), "{error}");
    }
}

/// Generates values like those in histories.
fn value() -> impl Strategy<Value = Value> {
    let scalar = prop_oneof![
        Just(Value::Null),
        any::<bool>().prop_map(Value::from),
        any::<i64>().prop_map(Value::from),
        any::<u64>().prop_map(Value::from),
        (-1e6..1e6)
            .prop_map(|number: f64| Value::from(number + 0.5))
            .prop_filter("a fraction", |n| n.as_f64().is_some_and(|n| n.fract() != 0.0)),
        any::<String>().prop_map(Value::from),
    ];
    scalar.prop_recursive(4, 24, 4, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
            prop::collection::btree_map(any::<String>(), inner, 0..4)
                .prop_map(|map| Value::Object(map.into_iter().collect())),
        ]
    })
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(7), ..ProptestConfig::default() })]

    #[test]
    fn json_means_what_serde_json_says(value in value()) {
        prop_assert_eq!(Notation::Json.value(&value.to_string()), Ok(value.clone()));
        prop_assert_eq!(Notation::Json.value(&serde_json::to_string_pretty(&value).expect("text")), Ok(value));
    }

    #[test]
    fn what_is_exported_reads_back(values in prop::collection::vec(value(), 1..6)) {
        let events = values.iter().flat_map(|value| ["invoke", "ok"].map(|kind| {
            json!({"process": 3, "type": kind, "f": "write", "value": ["k", value], "error": "a \u{1b}[31m\" b"}).to_string() + "\n"
        }));
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("history");
        fs::write(&path, events.collect::<String>()).expect("written");
        let mut edn = String::new();
        export(&path, None, u64::MAX, |line| edn = format!("{edn}{line}\n")).expect("exported");
        prop_assert_eq!(meaning(&read(&edn)), meaning(&read_any_history(&path, &Value::Null, u64::MAX)), "{}", edn);
    }

    #[test]
    fn any_text_is_read_or_explained(
        pieces in prop::collection::vec(prop_oneof![
            prop::sample::select(vec![
                "{", "}", "[", "]", "(", ")", "\"", "\\", "#", "##NaN", "#_", ":type", ":ok", ":f", "\"process\"", ":", ",", " ", "\n", ";",
                "\t:invoke\t", "jepsen.util", "^", "\\u00", "7", "é", "{:process 0 :type :invoke :f :read}",
            ]).prop_map(str::to_owned),
            any::<String>(),
        ], 0..12),
    ) {
        let text = pieces.concat();
        let recorded = read(&text);
        // There is no panic or endless loop, and errors have readable messages.
        if let Some(error) = recorded.error {
            prop_assert!(!error.to_string().contains("Error {"), "{}", error);
        }
    }
}
