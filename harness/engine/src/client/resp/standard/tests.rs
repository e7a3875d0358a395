use super::*;
use crate::history::EventType;
use serde_json::{Value, json};

const ACCOUNTS: DataType = DataType::Bank(&["a0", "a1"]);

fn mapping(data: DataType) -> StandardMapping {
    StandardMapping { data, reads: ReadConsistency::Leader }
}

fn ok() -> Reply {
    Reply::Simple("OK".to_owned())
}

fn error() -> Reply {
    Reply::Error(super::super::ErrorReply::parse("ERR syntax error".to_owned()))
}

fn bulk(text: &str) -> Reply {
    Reply::Bulk(text.into())
}

fn list(texts: &[&str]) -> Reply {
    Reply::Array(texts.iter().map(|text| bulk(text)).collect())
}

#[test]
fn each_operation_has_its_command() {
    for (data, f, value, words) in [
        (DataType::Register, "read", json!(["k1", null]), "GET k1"),
        (DataType::Register, "write", json!(["k1", 7]), "SET k1 7"),
        (DataType::Register, "cas", json!(["k1", [7, 8]]), "SET k1 8 IFEQ 7 GET"),
        (DataType::Counter, "read", json!(["k1", null]), "GET k1"),
        (DataType::Counter, "add-and-get", json!(["k1", 1]), "INCRBY k1 1"),
        (DataType::Set, "read", json!(["k1", null]), "SMEMBERS k1"),
        (DataType::Set, "add", json!(["k1", 7]), "SADD k1 7"),
        (DataType::Queue, "enqueue", json!(["k1", 7]), "RPUSH k1 7"),
        (DataType::Queue, "dequeue", json!(["k1", null]), "LPOP k1"),
        (DataType::UniqueIds, "generate", Value::Null, "INCR ids"),
        (DataType::Lock, "acquire", json!(["k1", null]), "SET k1 held NX"),
        (DataType::Lock, "release", json!(["k1", null]), "DEL k1"),
        (DataType::Lock, "draw", json!(["k1", null]), "INCR k1:token"),
        (DataType::Lock, "append", json!(["k1", "7/0"]), "RPUSH k1:writes 7/0"),
        (DataType::Lock, "read", json!(["k1", null]), "LRANGE k1:writes 0 -1"),
        (ACCOUNTS, "open", json!({"a0": 100}), "SET a0 100 NX"),
        (ACCOUNTS, "read", Value::Null, "MGET a0 a1"),
        (DataType::ListAppend, "txn", json!([["r", "k1", null]]), "LRANGE k1 0 -1"),
        (DataType::ListAppend, "txn", json!([["append", "k1", 7]]), "RPUSH k1 7"),
        (DataType::RwRegister, "txn", json!([["r", "k1", null]]), "GET k1"),
        (DataType::RwRegister, "txn", json!([["w", "k1", 7]]), "SET k1 7"),
        (DataType::RegisterGroup, "write", json!([["w", "k1", 7]]), "SET k1 7"),
        (DataType::RegisterGroup, "read", json!([["r", "k1", null], ["r", "k2", null]]), "MGET k1 k2"),
    ] {
        let operation = Invocation::new(f, value);
        assert_eq!(mapping(data).command(&operation), Command::new(words.split(' ')), "{operation:?} on {data:?}");
    }
}

#[test]
fn what_belongs_together_is_one_transaction() {
    let transfer = Invocation::new("transfer", json!({"from": "a0", "to": "a1", "amount": 3}));
    let parts = [Command::new(["DECRBY", "a0", "3"]), Command::new(["INCRBY", "a1", "3"])];
    assert_eq!(mapping(ACCOUNTS).command(&transfer), Command::transaction(parts));
    let txn = Invocation::new("txn", json!([["append", "k1", 7], ["r", "k2", null]]));
    let parts = [Command::new(["RPUSH", "k1", "7"]), Command::new(["LRANGE", "k2", "0", "-1"])];
    assert_eq!(mapping(DataType::ListAppend).command(&txn), Command::transaction(parts));
}

#[test]
fn replies_are_read_with_the_type_of_the_data() {
    let balances = Reply::Array(vec![bulk("-3"), Reply::Nil]);
    let both = Reply::Array(vec![Reply::Nil, bulk("7")]);
    for (data, f, value, reply, result) in [
        (DataType::Register, "read", json!(["k1", null]), Reply::Nil, json!(["k1", null])),
        (DataType::Register, "read", json!(["k1", null]), bulk("7"), json!(["k1", 7])),
        // A value that no operation wrote is kept, so that the checker can report it.
        (DataType::Register, "read", json!(["k1", null]), bulk("seven"), json!(["k1", "seven"])),
        (DataType::Register, "read", json!(["k1", null]), list(&["7"]), json!(["k1", [7]])),
        (DataType::Counter, "read", json!(["k1", null]), bulk("x"), json!(["k1", "x"])),
        (DataType::Set, "read", json!(["k1", null]), bulk("7"), json!(["k1", 7])),
        (DataType::Set, "read", json!(["k1", null]), Reply::Array(vec![Reply::Nil]), json!(["k1", [null]])),
        (ACCOUNTS, "read", Value::Null, list(&["1", "much"]), json!({"a0": 1, "a1": "much"})),
        // A number counts by its value.
        (DataType::Register, "read", json!(["k1", null]), bulk("7.0"), json!(["k1", 7])),
        (DataType::Register, "read", json!(["k1", null]), Reply::Integer(7), json!(["k1", 7])),
        (DataType::Counter, "add-and-get", json!(["k1", 1]), bulk("7"), json!(["k1", [1, 7]])),
        (DataType::UniqueIds, "generate", Value::Null, bulk("1e3"), json!("1e3")),
        (DataType::Register, "write", json!(["k1", 7]), ok(), json!(["k1", 7])),
        (DataType::Register, "cas", json!(["k1", [7, 8]]), bulk("7"), json!(["k1", [7, 8]])),
        (DataType::Counter, "read", json!(["k1", null]), Reply::Nil, json!(["k1", 0])),
        (DataType::Counter, "read", json!(["k1", null]), bulk("7"), json!(["k1", 7])),
        (DataType::Counter, "add-and-get", json!(["k1", 1]), Reply::Integer(-3), json!(["k1", [1, -3]])),
        (DataType::Set, "read", json!(["k1", null]), list(&["7", "x"]), json!(["k1", [7, "x"]])),
        (DataType::Set, "read", json!(["k1", null]), list(&[]), json!(["k1", []])),
        (DataType::Set, "add", json!(["k1", 7]), Reply::Integer(1), json!(["k1", 7])),
        (DataType::Queue, "enqueue", json!(["k1", 7]), Reply::Integer(3), json!(["k1", 7])),
        (DataType::Queue, "dequeue", json!(["k1", null]), bulk("7"), json!(["k1", 7])),
        (DataType::Queue, "dequeue", json!(["k1", null]), Reply::Nil, json!(["k1", null])),
        (DataType::UniqueIds, "generate", Value::Null, Reply::Integer(3), json!(3)),
        (DataType::Lock, "acquire", json!(["k1", null]), ok(), json!(["k1", null])),
        (DataType::Lock, "release", json!(["k1", null]), Reply::Integer(1), json!(["k1", null])),
        (DataType::Lock, "draw", json!(["k1", null]), Reply::Integer(7), json!(["k1", 7])),
        (DataType::Lock, "append", json!(["k1", "7/0"]), Reply::Integer(1), json!(["k1", "7/0"])),
        (DataType::Lock, "read", json!(["k1", null]), list(&["7/0"]), json!(["k1", ["7/0"]])),
        (ACCOUNTS, "open", json!({"a0": 100}), ok(), json!({"a0": 100})),
        // The account was open already.
        (ACCOUNTS, "open", json!({"a0": 100}), Reply::Nil, json!({"a0": 100})),
        (ACCOUNTS, "read", Value::Null, balances, json!({"a0": -3, "a1": 0})),
        (DataType::ListAppend, "txn", json!([["r", "k1", null]]), list(&["9", "7"]), json!([["r", "k1", [9, 7]]])),
        (DataType::RwRegister, "txn", json!([["w", "k1", 7]]), ok(), json!([["w", "k1", 7]])),
        (
            DataType::RegisterGroup,
            "read",
            json!([["r", "k1", null], ["r", "k2", null]]),
            both,
            json!([["r", "k1", null], ["r", "k2", 7]]),
        ),
    ] {
        let operation = Invocation::new(f, value);
        assert_eq!(mapping(data).completion(&operation, &reply), Completion::ok(result), "{operation:?}: {reply:?}");
    }
}

#[test]
fn each_step_of_a_transaction_has_its_reply() {
    let txn = Invocation::new("txn", json!([["append", "k1", 7], ["r", "k2", null]]));
    let completion = |replies: &[Reply]| mapping(DataType::ListAppend).completion(&txn, &Reply::Array(replies.into()));
    let result = json!([["append", "k1", 7], ["r", "k2", []]]);
    assert_eq!(completion(&[Reply::Integer(3), list(&[])]), Completion::ok(result));
    for replies in [vec![Reply::Integer(3)], vec![Reply::Integer(0), list(&[])], vec![Reply::Integer(3), error()]] {
        assert_eq!(completion(&replies).event_type(), EventType::Info, "{replies:?}");
    }
}

#[test]
fn a_failed_comparison_returns_what_it_found() {
    for (data, f, value, reply, found) in [
        (DataType::Register, "cas", json!(["k1", [7, 8]]), bulk("7x"), json!("7x")),
        (DataType::Register, "cas", json!(["k1", [7, 8]]), Reply::Nil, Value::Null),
        (DataType::Lock, "acquire", json!(["k1", null]), Reply::Nil, json!("held")),
        (DataType::Lock, "release", json!(["k1", null]), Reply::Integer(0), Value::Null),
    ] {
        let completion = mapping(data).completion(&Invocation::new(f, value.clone()), &reply);
        assert_eq!(completion, Completion::mismatch(value, found), "{f}: {reply:?}");
    }
}

#[test]
fn a_reply_that_does_not_fit_is_an_unknown_outcome() {
    let transfer = json!({"from": "a0", "to": "a1", "amount": 3});
    for (data, f, value, reply) in [
        (DataType::Register, "write", json!(["k1", 7]), Reply::Nil),
        (DataType::Register, "cas", json!(["k1", [7, 8]]), ok()),
        (DataType::Register, "cas", json!(["k1", [7, 8]]), bulk("7.0")),
        (DataType::Counter, "add-and-get", json!(["k1", 1]), Reply::Nil),
        (DataType::Set, "read", json!(["k1", null]), Reply::Array(vec![error()])),
        (DataType::Set, "add", json!(["k1", 7]), Reply::Integer(0)),
        (DataType::Queue, "enqueue", json!(["k1", 7]), Reply::Integer(0)),
        (DataType::Lock, "acquire", json!(["k1", null]), Reply::Integer(1)),
        (DataType::Lock, "release", json!(["k1", null]), Reply::Integer(2)),
        (DataType::Lock, "draw", json!(["k1", null]), Reply::Nil),
        (DataType::Lock, "append", json!(["k1", "7/0"]), Reply::Integer(0)),
        (ACCOUNTS, "transfer", transfer.clone(), Reply::Array(vec![Reply::Integer(1)])),
        (ACCOUNTS, "transfer", transfer, Reply::Nil),
        (ACCOUNTS, "read", Value::Null, list(&["1"])),
        (DataType::RwRegister, "txn", json!([["w", "k1", 7]]), bulk("7")),
        (DataType::RegisterGroup, "read", json!([["r", "k1", null], ["r", "k2", null]]), list(&["7"])),
    ] {
        let completion = mapping(data).completion(&Invocation::new(f, value), &reply);
        assert_eq!(completion.event_type(), EventType::Info, "{f} on {data:?}: {reply:?}");
    }
}

#[test]
fn only_stale_reads_are_announced() {
    let greeting = |reads| StandardMapping { data: DataType::Register, reads }.greeting();
    assert_eq!(greeting(ReadConsistency::Leader), None);
    assert_eq!(greeting(ReadConsistency::AnyNode), None);
    assert_eq!(greeting(ReadConsistency::Stale), Some(Command::new(["READONLY"])));
}
