//! The errors of a statement, and their meaning for its transaction.

use std::io;
use whitewater_model::outcome::{CallError, TIMEOUT};

#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error("ERROR {code}: {message}")]
    Server { class: Class, code: String, message: String },
    #[error("{0}")]
    Io(#[from] io::Error),
    #[error("{TIMEOUT}")]
    Timeout,
    /// The client cannot log in, for example because the server demands an unknown method.
    #[error("{0}")]
    Login(String),
    /// The server has answered with this tag, and without an error.
    #[error("ROLLBACK")]
    RolledBack,
    #[error("the server does not use the index {0} for `{1}`")]
    UnusedIndex(String, String),
    /// The server lacks something that interleavings need.
    #[error("{0}")]
    Unfit(&'static str),
    /// The client gives up the transaction.
    #[error("the client rolled back: {0}")]
    Abandoned(&'static str),
}

/// A notice of PostgreSQL with a code for corruption. Its statement may have succeeded.
#[derive(Debug, thiserror::Error)]
#[error("WARNING {code}: {message}")]
pub(crate) struct Warning {
    pub code: String,
    pub message: String,
}

impl Warning {
    /// The other code is that for indexes. A correct server also gives it for the remains of an interrupted REINDEX.
    pub fn is_about_data(&self) -> bool {
        self.code == "XX001"
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Class {
    /// The transaction has not committed, even if this is the answer to COMMIT.
    RolledBack,
    /// The server starts, stops, has too many connections, or has become a replica.
    Unavailable,
    /// The user, the password or the database is wrong.
    Denied,
    Corruption,
    MissingTable,
    /// The error may show a defect, but correct servers and poolers send it, too.
    Internal,
    Other,
}

impl Class {
    /// The codes are those of appendix A of PostgreSQL's manual.
    pub fn of_postgres(code: &str) -> Class {
        match code {
            // 40003, of the same class, means that the outcome is unknown.
            "40001" | "40P01" => Class::RolledBack,
            "25006" | "53300" | "57P01" | "57P02" | "57P03" => Class::Unavailable,
            _ if code.starts_with("08") => Class::Unavailable,
            "28000" | "28P01" | "3D000" => Class::Denied,
            "XX001" | "XX002" => Class::Corruption,
            "42P01" => Class::MissingTable,
            "XX000" | "58P01" => Class::Internal,
            _ => Class::Other,
        }
    }

    /// The program `perror` of either server describes each code.
    pub fn of_mysql(code: u16) -> Class {
        match code {
            // Galera reports a failed certification as a deadlock, too. A lock timeout undoes only its statement.
            1213 => Class::RolledBack,
            1040 | 1047 | 1053 | 1290 => Class::Unavailable,
            1044 | 1045 | 1049 | 1130 | 1698 => Class::Denied,
            1034 | 1194 | 1195 | 1712 | 1812 | 1817 | 1877 | 1932 => Class::Corruption,
            1146 => Class::MissingTable,
            1030 | 1032 | 1815 => Class::Internal,
            _ => Class::Other,
        }
    }
}

impl Error {
    pub fn class(&self) -> Option<Class> {
        if let Error::Server { class, .. } = self { Some(*class) } else { None }
    }

    /// Returns whether the server lacks this table. PostgreSQL has the same code for any relation, an index included.
    pub fn lacks_table(&self, name: &str) -> bool {
        let Error::Server { class: Class::MissingTable, message, .. } = self else { return false };
        message.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_').any(|word| word == name)
    }

    pub fn is_denial(&self) -> bool {
        matches!(self, Error::Login(_) | Error::Server { class: Class::Denied, .. })
    }

    pub fn is_outage(&self) -> bool {
        matches!(self, Error::Io(_) | Error::Server { class: Class::Unavailable, .. })
    }

    pub fn ends_session(&self) -> bool {
        self.is_outage() || matches!(self, Error::Timeout)
    }

    /// Returns the error of a transaction that has failed for certain, because its client never asks for a commit.
    pub fn before_commit(self) -> CallError {
        if self.ends_session() {
            CallError::Unavailable(self.to_string())
        } else {
            CallError::Refused(self.to_string())
        }
    }

    pub fn at_commit(self) -> CallError {
        match self {
            Error::RolledBack | Error::Server { class: Class::RolledBack, .. } => CallError::Refused(self.to_string()),
            Error::Io(error) => CallError::Lost(error),
            Error::Timeout => CallError::Timeout,
            _ => CallError::Unclear(self.to_string()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_index_is_no_missing_table() {
        let lacks_table = |message: &str| {
            Error::Server { class: Class::MissingTable, code: String::new(), message: message.to_owned() }
                .lacks_table("ww_lists")
        };
        assert!(
            lacks_table("Table 'test.ww_lists' doesn't exist") && lacks_table("Relation »ww_lists« existiert nicht")
        );
        assert!(!lacks_table("relation \"ww_lists_pkey\" does not exist"));
    }

    #[test]
    fn only_a_documented_rollback_is_a_failed_commit() {
        let error = |class| Error::Server { class, code: String::new(), message: String::new() };
        let is_definite = |class| error(class).at_commit().is_definite();
        let of_postgres = ["40001", "40P01", "40003", "57P01", "08006", "XX000", ""];
        assert!(of_postgres.into_iter().filter(|code| is_definite(Class::of_postgres(code))).eq(["40001", "40P01"]));
        assert!((0..=u16::MAX).filter(|code| is_definite(Class::of_mysql(*code))).eq([1213]));
        assert!(!Error::Timeout.at_commit().is_definite() && Error::Timeout.before_commit().is_definite());
    }
}
