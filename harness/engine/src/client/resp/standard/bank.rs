//! Each account is a key that holds its balance.

use super::value::{is_ok, number, word};
use crate::{
    client::{Command, Reply},
    history::Invocation,
    outcome::Completion,
};
use serde_json::{Map, Value};

pub(super) fn command(accounts: &[&str], operation: &Invocation) -> Option<Command> {
    let value = &operation.value;
    Some(match operation.f.as_str() {
        "open" => {
            let (account, balance) = value.as_object()?.iter().next()?;
            // `NX` keeps a command that is executed late from resetting the account.
            Command::new(["SET", account, &word(balance), "NX"])
        }
        "transfer" => {
            let amount = word(&value["amount"]);
            Command::transaction([
                Command::new(["DECRBY", &word(&value["from"]), &amount]),
                Command::new(["INCRBY", &word(&value["to"]), &amount]),
            ])
        }
        "read" => Command::new(["MGET"].iter().chain(accounts).copied()),
        _ => return None,
    })
}

/// Returns `None` if the reply does not fit the operation.
pub(super) fn completion(accounts: &[&str], operation: &Invocation, reply: &Reply) -> Option<Completion> {
    let value = match (operation.f.as_str(), reply) {
        // After `Nil`, the account had a balance already.
        ("open", _) if is_ok(reply) || *reply == Reply::Nil => operation.value.clone(),
        ("transfer", Reply::Array(replies)) if let [Reply::Integer(_), Reply::Integer(_)] = replies[..] => {
            operation.value.clone()
        }
        ("read", Reply::Array(replies)) if replies.len() == accounts.len() => {
            let balance = |(account, reply): (&&str, &Reply)| Some(((*account).to_owned(), number(reply)?));
            Value::Object(accounts.iter().zip(replies).map(balance).collect::<Option<Map<_, _>>>()?)
        }
        _ => return None,
    };
    Some(Completion::ok(value))
}
