use super::{check, operation, shown};
use serde_json::{Value, json};
use whitewater_checker::{UniqueIds, Verdict, history::Operation};

fn generate(process: u64, id: Value, at: u64) -> Operation {
    operation(process, "generate", Value::Null, id, at, Some(at + 1))
}

#[test]
fn ids_of_any_type_are_compared_as_they_are_written() {
    let ids = [json!(7), json!("7"), json!([7]), json!({"a": 7}), json!(7.5), json!(true), json!(u64::MAX)];
    let operations: Vec<Operation> = (0..).zip(&ids).map(|(at, id)| generate(at, id.clone(), 2 * at)).collect();
    let result = check(&UniqueIds, operations.clone());
    assert_eq!((result.verdict, result.summary.as_str()), (Verdict::Valid, "all of 7 ids differ"));
    for id in ids {
        let again = generate(50, id.clone(), 100);
        let result = check(&UniqueIds, operations.iter().cloned().chain([again]).collect());
        assert_eq!(result.verdict, Verdict::Invalid, "{id}");
        assert_eq!(shown(&result), vec![format!("generate → {id}"); 2]);
        assert!(result.summary.ends_with(&format!("and process 50 both got the id {id}")), "{}", result.summary);
    }
}

#[test]
fn an_id_that_was_perhaps_never_handed_out_says_nothing_and_what_is_no_id_is_refused() {
    let lost = operation(1, "generate", Value::Null, json!(7), 2, None);
    assert_eq!(check(&UniqueIds, vec![generate(0, json!(7), 0), lost]).verdict, Verdict::Valid);
    for (odd, reason) in [
        (generate(1, Value::Null, 2), "event 2: `generate` completed without an id"),
        (operation(1, "read", Value::Null, json!(7), 2, Some(3)), "event 2: `read` is not a `generate` of an id"),
    ] {
        let result = check(&UniqueIds, vec![generate(0, json!(7), 0), odd]);
        assert_eq!((result.verdict, result.summary.as_str()), (Verdict::Unknown, reason));
    }
}
