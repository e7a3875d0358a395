use super::*;
use serde_json::json;
use std::{future::pending, time::Duration};

/// A store in memory.
#[derive(Default)]
struct Memory {
    values: BTreeMap<String, Versioned>,
    /// A key that another client writes after each read.
    contended: Option<&'static str>,
    /// Whether reads are never answered.
    is_silent: bool,
}

impl Memory {
    fn put(&mut self, key: &str, value: Vec<u8>) {
        let version = self.values.get(key).map_or(0, |old| old.version) + 1;
        self.values.insert(key.to_owned(), Versioned { version, value });
    }
}

impl VersionedStore for Memory {
    async fn read(&mut self, keys: Vec<String>) -> Result<Found, CallError> {
        if self.is_silent {
            pending::<()>().await;
        }
        let value = |key: &String| self.values.get(key).cloned().unwrap_or_default();
        let found = keys.into_iter().map(|key| (key.clone(), value(&key))).collect();
        if let Some(key) = self.contended {
            self.put(key, b"0".to_vec());
        }
        Ok(found)
    }

    async fn confirm(&mut self, found: &Found) -> Result<bool, CallError> {
        Ok(found.iter().all(|(key, found)| self.values.get(key).cloned().unwrap_or_default() == *found))
    }

    async fn write(&mut self, found: &Found, values: &BTreeMap<String, Vec<u8>>) -> Result<bool, CallError> {
        if !self.confirm(found).await? {
            return Ok(false);
        }
        values.iter().for_each(|(key, value)| self.put(key, value.clone()));
        Ok(true)
    }
}

async fn call(store: &mut Memory, data: DataType, f: &str, value: Value) -> Result<Completion, CallError> {
    let deadline = Instant::now() + Duration::from_millis(50);
    perform(store, data, &Invocation::new(f, value), deadline).await
}

/// Performs operations one after the other, and compares the value of each completion.
async fn assert_values(data: DataType, operations: &[(&str, Value, Value)]) {
    let mut store = Memory::default();
    for (f, value, result) in operations {
        let completion = call(&mut store, data, f, value.clone()).await.expect("a completion");
        assert_eq!(completion, Completion::ok(result.clone()), "{f} {value} on {data:?}");
    }
}

#[tokio::test]
async fn each_operation_does_what_its_type_of_data_says() {
    let register = [
        ("read", json!(["k", null]), json!(["k", null])),
        ("write", json!(["k", 1]), json!(["k", 1])),
        ("cas", json!(["k", [1, 2]]), json!(["k", [1, 2]])),
        ("read", json!(["k", null]), json!(["k", 2])),
    ];
    assert_values(DataType::Register, &register).await;
    let counter = [
        ("read", json!(["k", null]), json!(["k", 0])),
        ("add-and-get", json!(["k", 3]), json!(["k", [3, 3]])),
        ("read", json!(["k", null]), json!(["k", 3])),
    ];
    assert_values(DataType::Counter, &counter).await;
    let set = [
        ("read", json!(["k", null]), json!(["k", []])),
        ("add", json!(["k", 7]), json!(["k", 7])),
        ("read", json!(["k", null]), json!(["k", [7]])),
    ];
    assert_values(DataType::Set, &set).await;
    let queue = [
        ("enqueue", json!(["k", 7]), json!(["k", 7])),
        ("enqueue", json!(["k", 8]), json!(["k", 8])),
        ("dequeue", json!(["k", null]), json!(["k", 7])),
        ("dequeue", json!(["k", null]), json!(["k", 8])),
        ("dequeue", json!(["k", null]), json!(["k", null])),
    ];
    assert_values(DataType::Queue, &queue).await;
    assert_values(DataType::UniqueIds, &[("generate", Value::Null, json!(1)), ("generate", Value::Null, json!(2))])
        .await;
    let lock = [
        ("acquire", json!(["k", null]), json!(["k", null])),
        ("draw", json!(["k", null]), json!(["k", 1])),
        ("append", json!(["k", "1/0"]), json!(["k", "1/0"])),
        ("release", json!(["k", null]), json!(["k", null])),
        ("read", json!(["k", null]), json!(["k", ["1/0"]])),
    ];
    assert_values(DataType::Lock, &lock).await;
    let transfer = json!({"from": "a", "to": "b", "amount": 3});
    let bank = [
        ("open", json!({"a": 10}), json!({"a": 10})),
        ("open", json!({"a": 99}), json!({"a": 99})),
        ("transfer", transfer.clone(), transfer),
        ("read", Value::Null, json!({"a": 7, "b": 3})),
    ];
    assert_values(DataType::Bank(&["a", "b"]), &bank).await;
}

#[tokio::test]
async fn a_transaction_sees_its_own_writes() {
    let appends = json!([["append", "k", 1], ["r", "k", null], ["append", "k", 2], ["r", "l", null]]);
    let result = json!([["append", "k", 1], ["r", "k", [1]], ["append", "k", 2], ["r", "l", []]]);
    let read = ("txn", json!([["r", "k", null]]), json!([["r", "k", [1, 2]]]));
    assert_values(DataType::ListAppend, &[("txn", appends, result), read]).await;
    let writes = json!([["r", "k", null], ["w", "k", 1], ["r", "k", null]]);
    let result = json!([["r", "k", null], ["w", "k", 1], ["r", "k", 1]]);
    assert_values(DataType::RwRegister, &[("txn", writes, result)]).await;
    let write = json!([["w", "k", 1]]);
    let read = ("read", json!([["r", "k", null], ["r", "l", null]]), json!([["r", "k", 1], ["r", "l", null]]));
    assert_values(DataType::RegisterGroup, &[("write", write.clone(), write), read]).await;
}

#[tokio::test]
async fn a_failed_comparison_returns_what_it_found() {
    let mut store = Memory::default();
    for (data, f, value, found) in [
        (DataType::Register, "cas", json!(["k", [1, 2]]), Value::Null),
        (DataType::Lock, "release", json!(["l", null]), Value::Null),
    ] {
        let completion = call(&mut store, data, f, value.clone()).await.expect("a completion");
        assert_eq!(completion, Completion::mismatch(value, found));
    }
    assert!(store.values.is_empty());
}

#[tokio::test]
async fn an_operation_is_refused_if_another_client_was_faster() {
    let mut store = Memory { contended: Some("k"), ..Memory::default() };
    let error = call(&mut store, DataType::Counter, "add-and-get", json!(["k", 3])).await.expect_err("a conflict");
    assert!(matches!(error, CallError::Refused(_)), "{error}");
    // A key that is only read has to be unchanged, too.
    let skew = json!([["r", "k", null], ["w", "l", 1]]);
    let error = call(&mut store, DataType::RwRegister, "txn", skew).await.expect_err("a conflict");
    assert!(matches!(error, CallError::Refused(_)), "{error}");
    let error = call(&mut store, DataType::Register, "read", json!(["k", null])).await.expect_err("an old value");
    assert!(matches!(error, CallError::Refused(_)), "{error}");
    call(&mut store, DataType::Register, "write", json!(["k", 3])).await.expect("no condition");
}

#[tokio::test]
async fn nothing_has_happened_if_the_read_is_not_answered_or_finds_nonsense() {
    let mut store = Memory { is_silent: true, ..Memory::default() };
    let error = call(&mut store, DataType::Counter, "add-and-get", json!(["k", 3])).await.expect_err("silence");
    assert!(error.is_definite(), "{error}");
    let mut store = Memory::default();
    store.put("k", b"{nonsense".to_vec());
    let error = call(&mut store, DataType::Set, "add", json!(["k", 3])).await.expect_err("nonsense");
    assert!(error.is_definite() && error.to_string().contains("{nonsense"), "{error}");
    let read = call(&mut store, DataType::Register, "read", json!(["k", null])).await.expect("a value");
    assert_eq!(read, Completion::ok(json!(["k", "{nonsense"])));
}
