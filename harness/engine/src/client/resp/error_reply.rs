//! Error replies, and which of them prove that a request was not executed.

use crate::outcome::CallError;

/// The beginnings of errors with which any server refuses a request that it has not executed. `ERR` alone proves
/// nothing: a proxy answers `ERR Connection timed out` to a request that it has passed on.
const REFUSALS: [&str; 12] = [
    "ERR unknown command",
    "ERR unknown subcommand",
    "ERR syntax error",
    "ERR wrong number of arguments",
    "ERR value is not an integer",
    "ERR increment or decrement would overflow",
    "ERR max number of clients reached",
    "EXECABORT Transaction discarded",
    "WRONGTYPE Operation against a key",
    "OOM command not allowed",
    "NOAUTH ",
    "NOPERM ",
];

/// The same for requests that another node might execute.
const UNAVAILABLE: [&str; 5] = ["READONLY ", "LOADING ", "MASTERDOWN ", "NOREPLICAS Not enough good", "MISCONF "];

/// The end of an error that says it in words.
const NOT_EXECUTED: &str = "; not executed";

/// An error reply, classified by its first word as our own node means it. Each variant contains the whole text.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ErrorReply {
    /// `MOVED 0 host:port`: the request was not executed, and should be sent to that address.
    #[error("{0}")]
    Moved(String),
    /// `CLUSTERDOWN …`: the request was not executed, because the node knows no leader.
    #[error("{0}")]
    ClusterDown(String),
    /// `ERR …` or `EXECABORT …`: the request was refused. No part of a transaction was executed.
    #[error("{0}")]
    Refused(String),
    /// `UNKNOWN …` and all other errors: the request may have been executed. For example, the node lost its leadership.
    #[error("{0}")]
    Unknown(String),
}

impl ErrorReply {
    /// Parses the text of an error reply, without the leading `-`.
    pub fn parse(text: String) -> ErrorReply {
        match text.split(' ').next() {
            Some("MOVED") => ErrorReply::Moved(text),
            Some("CLUSTERDOWN") => ErrorReply::ClusterDown(text),
            Some("ERR" | "EXECABORT") => ErrorReply::Refused(text),
            _ => ErrorReply::Unknown(text),
        }
    }

    /// Interprets the reply of a server of which only the protocol is known.
    #[doc(hidden)]
    pub fn of_any_server(self) -> CallError {
        let (ErrorReply::Refused(text) | ErrorReply::Unknown(text)) = self else { return self.into() };
        let is_among = |beginnings: &[&str]| beginnings.iter().any(|beginning| text.starts_with(beginning));
        if is_among(&UNAVAILABLE) {
            CallError::Unavailable(text)
        } else if is_among(&REFUSALS) || text.ends_with(NOT_EXECUTED) {
            CallError::Refused(text)
        } else {
            CallError::Unclear(text)
        }
    }

    /// Returns the address in a `MOVED` reply, as the node wrote it.
    pub fn moved_to(&self) -> Option<&str> {
        match self {
            ErrorReply::Moved(text) => text.split(' ').nth(2),
            _ => None,
        }
    }
}

impl From<ErrorReply> for CallError {
    fn from(reply: ErrorReply) -> CallError {
        match reply {
            ErrorReply::ClusterDown(text) => CallError::Unavailable(text),
            ErrorReply::Moved(text) | ErrorReply::Refused(text) => CallError::Refused(text),
            ErrorReply::Unknown(text) => CallError::Unclear(text),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_known_words_prove_that_nothing_happened() {
        let is_definite = |text: &str| CallError::from(ErrorReply::parse(text.to_owned())).is_definite();
        let definite = [
            "CLUSTERDOWN no leader is known",
            "ERR syntax error",
            "EXECABORT Transaction discarded because of previous errors.",
            "MOVED 0 127.0.0.1:1",
        ];
        assert!(definite.into_iter().all(is_definite));
        let indefinite =
            ["UNKNOWN leadership was lost", "ERROR of another server", "LOADING the data set is being read", ""];
        assert!(!indefinite.into_iter().any(is_definite));
    }

    #[test]
    fn another_server_must_use_a_known_text() {
        let error = |text: &str| ErrorReply::parse(text.to_owned()).of_any_server();
        for text in ["READONLY You can't write against a read only replica.", "CLUSTERDOWN The cluster is down"] {
            assert!(error(text).is_unavailable(), "{text}");
        }
        for text in ["ERR syntax error", "ERR unknown command 'eval'", "ERR the disk is full; not executed"] {
            assert!(matches!(error(text), CallError::Refused(_)), "{text}");
        }
        for text in ["ERR Connection timed out", "ERR", "ERR Error running script", "EXECABORT timeout", "UNKILLABLE x"]
        {
            assert!(!error(text).is_definite(), "{text}");
        }
    }

    #[test]
    fn moved_names_its_destination() {
        assert_eq!(ErrorReply::parse("MOVED 0 127.0.0.1:7001".to_owned()).moved_to(), Some("127.0.0.1:7001"));
        assert_eq!(ErrorReply::parse("MOVED".to_owned()).moved_to(), None);
        assert_eq!(ErrorReply::parse("ERR 0 127.0.0.1:7001".to_owned()).moved_to(), None);
    }
}
