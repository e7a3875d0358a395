//! How to see that a node is ready.

use super::{command::CommandLine, description::Either, template::Template};
use serde::Deserialize;
use std::fmt;

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(try_from = "Either<CommandLine, String>")]
pub enum Ready {
    /// The file does not say it. That is a mistake, unless the node inherits it or has no server.
    #[default]
    Missing,
    /// `running`: the main process runs. The cluster also demands the ports of the first start.
    Running,
    /// `tcp:8000`: the node accepts connections on this port.
    Tcp(u16),
    /// `http:8000/health`: a request for this path succeeds.
    Http(u16, String),
    /// `log:listening on`: the node has printed this text since it was started.
    Log(String),
    /// This command has succeeded since the node was started.
    Command(CommandLine),
    /// The node has answered a statement since it was started. It is the default if the client speaks SQL.
    Sql,
}

impl Ready {
    /// Returns whether the check makes the node work.
    pub(super) fn asks_node(&self) -> bool {
        !matches!(self, Ready::Missing | Ready::Running | Ready::Log(_))
    }
}

impl TryFrom<Either<CommandLine, String>> for Ready {
    type Error = String;

    fn try_from(written: Either<CommandLine, String>) -> Result<Ready, String> {
        let text = match written {
            Either::List(command) => return Ok(Ready::Command(command)),
            Either::Other(text) => text,
        };
        let ready = match text.split_once(':') {
            Some(("tcp", port)) => port.parse().ok().map(Ready::Tcp),
            Some(("http", rest)) => {
                let (port, path) = rest.split_once('/').unwrap_or((rest, ""));
                port.parse().ok().map(|port| Ready::Http(port, format!("/{path}")))
            }
            Some(("log", text)) if !text.is_empty() => Some(Ready::Log(text.to_owned())),
            None if text == "running" => Some(Ready::Running),
            _ => None,
        };
        ready.ok_or_else(|| {
            format!(
                "`{text}` does not say when a node is ready; write tcp:PORT, http:PORT/PATH, log:TEXT, running, or a command as a list of words"
            )
        })
    }
}

/// Formats it as in the file.
impl fmt::Display for Ready {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ready::Missing => f.write_str("missing"),
            Ready::Sql => f.write_str("a SQL statement"),
            Ready::Running => f.write_str("running"),
            Ready::Tcp(port) => write!(f, "tcp:{port}"),
            Ready::Http(port, path) => write!(f, "http:{port}{path}"),
            Ready::Log(text) => write!(f, "log:{text}"),
            Ready::Command(command) => write!(f, "[{:?}, …]", command.templates().first().map_or("", Template::text)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    #[test]
    fn each_way_is_written_as_one_text_or_as_a_command() {
        let ready = |written: Value| serde_json::from_value::<Ready>(written).map(|ready| ready.to_string());
        for text in ["running", "tcp:8000", "http:80/a/b", "log:listening on: "] {
            assert_eq!(ready(json!(text)).expect("a way"), text);
        }
        assert_eq!(ready(json!("http:80")).expect("a way"), "http:80/");
        assert_eq!(ready(json!(["ping", "{host}"])).expect("a way"), "[\"ping\", …]");
        for wrong in ["", "8000", "tcp:", "tcp:99999", "http:/health", "log:", "udp:53"] {
            assert!(ready(json!(wrong)).is_err_and(|error| error.to_string().contains("tcp:PORT")), "{wrong}");
        }
    }
}
