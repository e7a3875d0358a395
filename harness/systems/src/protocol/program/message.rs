//! The answers of a client program: one JSON object per line.

use crate::{number, outcome::CallError};
use serde::Deserialize;
use serde_json::{Map, Value};

/// The error codes that have a meaning of their own for some operations.
pub(crate) const KEY_DOES_NOT_EXIST: i64 = 20;
pub(crate) const PRECONDITION_FAILED: i64 = 22;

/// The answer to a request.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Reply {
    /// The request was executed. The fields depend on its type.
    Done(Map<String, Value>),
    Error(ErrorReply),
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ErrorReply {
    pub code: Option<i64>,
    pub text: String,
    /// The node that answered, as the program names it.
    pub node: Option<String>,
}

impl ErrorReply {
    /// Returns whether the program does not support the request, or takes it for malformed.
    pub fn is_not_understood(&self) -> bool {
        matches!(self.code, Some(10 | 12))
    }
}

fn node_of(fields: &Map<String, Value>) -> Option<&str> {
    fields.get("node")?.as_str()
}

impl Reply {
    /// Returns the name or the address of the node that answered, if the program gives it.
    pub fn node(&self) -> Option<&str> {
        match self {
            Reply::Done(fields) => node_of(fields),
            Reply::Error(error) => error.node.as_deref(),
        }
    }

    /// Parses the answer to the request of this type and with this number.
    ///
    /// # Errors
    /// If the line is not such an answer. The error says why.
    pub fn parse(line: &[u8], request: &str, msg_id: u64) -> Result<Reply, String> {
        #[derive(Deserialize)]
        struct Message {
            body: Body,
        }
        #[derive(Deserialize)]
        struct Body {
            #[serde(rename = "type")]
            kind: String,
            in_reply_to: u64,
            code: Option<i64>,
            text: Option<String>,
            #[serde(flatten)]
            fields: Map<String, Value>,
        }
        let Message { body } =
            number::from_json(line).and_then(serde_json::from_value).map_err(|error| error.to_string())?;
        if body.in_reply_to != msg_id {
            return Err(format!("it answers request {} and not {msg_id}", body.in_reply_to));
        }
        if body.kind == "error" {
            let node = node_of(&body.fields).map(str::to_owned);
            return Ok(Reply::Error(ErrorReply { code: body.code, text: body.text.unwrap_or_default(), node }));
        }
        match body.kind.strip_suffix("_ok") {
            Some(kind) if kind == request => Ok(Reply::Done(body.fields)),
            _ => Err(format!("`{}` is no answer to `{request}`", body.kind)),
        }
    }
}

impl From<ErrorReply> for CallError {
    fn from(ErrorReply { code, text, .. }: ErrorReply) -> CallError {
        let text = match code {
            Some(code) => format!("error {code}: {text}"),
            None => format!("error without a code: {text}"),
        };
        match code {
            // The node does not exist, or cannot serve at present.
            Some(1 | 11) => CallError::Unavailable(text),
            // Not supported, malformed, aborted, no such key, key exists, precondition failed, conflict.
            Some(10 | 12 | 14 | KEY_DOES_NOT_EXIST | 21 | PRECONDITION_FAILED | 30) => CallError::Refused(text),
            _ => CallError::Unclear(text),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{prelude::*, test_runner::RngSeed};
    use serde_json::json;

    fn parse(body: &Value) -> Result<Reply, String> {
        let message = json!({"src": "n1", "dest": "c1", "body": body});
        Reply::parse(message.to_string().as_bytes(), "read", 7)
    }

    #[test]
    fn only_the_answer_to_this_request_is_accepted() {
        let fields = json!({"value": 5}).as_object().cloned().expect("fields");
        assert_eq!(parse(&json!({"type": "read_ok", "in_reply_to": 7, "value": 5})), Ok(Reply::Done(fields)));
        let refused = |body: Value| parse(&body).expect_err("it is no answer");
        assert_eq!(refused(json!({"type": "read_ok", "in_reply_to": 6})), "it answers request 6 and not 7");
        assert_eq!(refused(json!({"type": "cas_ok", "in_reply_to": 7})), "`cas_ok` is no answer to `read`");
        assert_eq!(refused(json!({"type": "read", "in_reply_to": 7})), "`read` is no answer to `read`");
        assert!(refused(json!({"type": "read_ok"})).contains("in_reply_to"));
        assert!(Reply::parse(b"connected to 10.0.0.1\n", "read", 7).is_err());
    }

    #[test]
    fn the_text_of_an_error_is_kept() {
        let reply = parse(&json!({"type": "error", "in_reply_to": 7, "code": 11, "text": "no leader"}));
        let Ok(Reply::Error(error)) = reply else { panic!("no error: {reply:?}") };
        assert_eq!(CallError::from(error).to_string(), "error 11: no leader");
        assert!(matches!(parse(&json!({"type": "error", "in_reply_to": 7})), Ok(Reply::Error(_))));
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(7), ..ProptestConfig::default() })]

        #[test]
        fn only_known_codes_prove_that_nothing_happened(code in prop_oneof![-5..40_i64, any::<i64>()]) {
            let is_known = [1, 10, 11, 12, 14, 20, 21, 22, 30].contains(&code);
            let error = ErrorReply { code: Some(code), text: String::new(), node: None };
            prop_assert_eq!(CallError::from(error).is_definite(), is_known);
        }

        #[test]
        fn any_line_is_an_answer_or_explained(
            pieces in prop::collection::vec(prop_oneof![
                prop::sample::select(vec![
                    "{", "}", "[", "]", "\"body\":", "\"type\":", "\"read_ok\"", "\"error\"", "\"in_reply_to\":7", "\"code\":",
                    "\"value\":", "null", "7", "-1.5e400", ",", "\n", "\\u00", "{\"body\":{\"type\":\"read_ok\",\"in_reply_to\":7",
                ]).prop_map(|piece| piece.as_bytes().to_vec()),
                prop::collection::vec(any::<u8>(), 0..8),
            ], 0..12),
        ) {
            if let Err(reason) = Reply::parse(&pieces.concat(), "read", 7) {
                prop_assert!(!reason.is_empty());
            }
        }
    }
}
