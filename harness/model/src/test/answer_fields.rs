//! The fields that Maelstrom's clients accept in an answer.

use crate::test::Maelstrom;
use serde_json::Value;

impl Maelstrom {
    #[doc(hidden)]
    pub fn objection(&self, body: &Value) -> Option<String> {
        objection(body, &self.workload)
    }
}

/// Returns why Maelstrom rejects the body of an answer, if it does for a field too many or for one that is no integer.
/// A missing field is left to the client.
fn objection(body: &Value, workload: &str) -> Option<String> {
    let kind = body["type"].as_str()?;
    let (own, is_integer) = match kind {
        "echo_ok" => ("echo", false),
        "generate_ok" => ("id", false),
        "read_ok" if workload == "broadcast" => ("messages", false),
        "read_ok" => ("value", workload.ends_with("counter")),
        "txn_ok" => ("txn", false),
        "send_ok" => ("offset", true),
        "poll_ok" => ("msgs", false),
        "topology_ok" | "broadcast_ok" | "add_ok" | "write_ok" | "cas_ok" | "commit_offsets_ok" => ("type", false),
        // No verdict of Maelstrom depends on the form of the others.
        _ => return None,
    };
    body.as_object()?.iter().find_map(|(name, value)| {
        let field = name.escape_debug();
        if !["type", "in_reply_to", "msg_id", own].contains(&name.as_str()) {
            return Some(format!("`{kind}` may not have the field `{field}`"));
        }
        // A number beyond 64 bits was read as a double.
        let is_whole = value.is_i64() || value.as_f64().is_some_and(|number| number.abs() >= i64::MAX as f64);
        let needs_integer = name == "msg_id" || name == own && is_integer;
        (needs_integer && !is_whole).then(|| format!("the `{field}` of `{kind}` has to be an integer"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn an_answer_has_only_its_documented_fields() {
        let wrong = [
            ("broadcast", json!({"type": "broadcast_ok", "message": 1}), "may not have the field `message`"),
            ("broadcast", json!({"type": "read_ok", "messages": [], "value": []}), "may not have the field `value`"),
            ("echo", json!({"type": "echo_ok", "echo": 1, "msg_id": null}), "`msg_id` of `echo_ok` has to be"),
            ("g-counter", json!({"type": "read_ok", "value": 5.0}), "has to be an integer"),
            ("kafka", json!({"type": "send_ok", "offset": "5"}), "has to be an integer"),
        ];
        for (workload, body, sentence) in wrong {
            assert!(objection(&body, workload).is_some_and(|said| said.contains(sentence)), "{body}");
        }
        let right = [
            ("broadcast", json!({"type": "read_ok", "messages": null, "msg_id": u64::MAX, "in_reply_to": 1})),
            ("lin-kv", json!({"type": "read_ok", "value": "five"})),
            ("lin-kv", json!({"type": "error", "code": 11, "leader": "n1"})),
            ("echo", json!({"type": "init_ok", "node_id": "n1"})),
        ];
        for (workload, body) in right {
            assert_eq!(objection(&body, workload), None, "{body}");
        }
    }
}
