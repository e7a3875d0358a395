//! Reads all keys of a server.

use super::{Command, Reply, RespConnection};
use serde_json::Value;
use std::io;

impl RespConnection {
    /// Returns an object with the value of each key.
    pub async fn dump(&mut self) -> io::Result<Value> {
        let keys: Vec<String> = serde_json::from_value(value(self.ask(&Command::new(["KEYS", "*"])).await?)?)?;
        let types = self.values(keys.iter().map(|key| Command::new(["TYPE", key])).collect()).await?;
        let mut values = self.values(keys.iter().zip(&types).map(|(key, kind)| read(key, kind)).collect()).await?;
        for (value, kind) in values.iter_mut().zip(&types) {
            if let Some(members) = value.as_array_mut().filter(|_| kind == "set") {
                members.sort_by(|one, other| one.as_str().cmp(&other.as_str()));
            }
        }
        Ok(keys.into_iter().zip(values).collect())
    }

    async fn values(&mut self, commands: Vec<Command>) -> io::Result<Vec<Value>> {
        self.pipeline(&commands).await.map_err(io::Error::other)?.into_iter().map(value).collect()
    }
}

fn read(key: &str, kind: &Value) -> Command {
    match kind.as_str() {
        Some("list") => Command::new(["LRANGE", key, "0", "-1"]),
        Some("set") => Command::new(["SMEMBERS", key]),
        Some("stream") => Command::new(["XRANGE", key, "-", "+"]),
        // The server refuses this for a type that no workload writes.
        _ => Command::new(["GET", key]),
    }
}

fn value(reply: Reply) -> io::Result<Value> {
    Ok(match reply {
        Reply::Simple(text) => text.into(),
        Reply::Bulk(bytes) => String::from_utf8_lossy(&bytes).into(),
        Reply::Integer(number) => number.into(),
        Reply::Nil => Value::Null,
        Reply::Array(items) => items.into_iter().map(value).collect::<io::Result<_>>()?,
        Reply::Error(error) => return Err(io::Error::other(error)),
    })
}
