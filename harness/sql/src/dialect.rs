//! The two families of servers, and the promises of their isolation levels.

use serde::Deserialize;
use std::str::FromStr;
use whitewater_model::nearest::find_named;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dialect {
    Postgres,
    Mysql,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Isolation {
    ReadUncommitted,
    ReadCommitted,
    RepeatableRead,
    #[default]
    Serializable,
}

use Isolation::{ReadCommitted, ReadUncommitted, RepeatableRead, Serializable};

impl Dialect {
    pub fn usual_port(self) -> u16 {
        match self {
            Dialect::Postgres => 5432,
            Dialect::Mysql => 3306,
        }
    }

    pub fn usual_user(self) -> &'static str {
        match self {
            Dialect::Postgres => "postgres",
            Dialect::Mysql => "root",
        }
    }

    /// Returns the promise that the vendor documents for a level. With several nodes, a read may come from one that lags.
    pub fn promise(self, level: Isolation, has_one_server: bool) -> &'static str {
        let [fresh, lagging] = match (self, level) {
            (_, Serializable) => ["strict-serializable", "serializable"],
            (Dialect::Postgres, RepeatableRead) => ["strong-snapshot-isolation", "snapshot-isolation"],
            // InnoDB reads from a snapshot, but updates the newest version of a row, and then shows that one.
            (Dialect::Mysql, RepeatableRead) => ["fresh-snapshot-reads", "read-committed"],
            (Dialect::Mysql, ReadUncommitted) => ["read-uncommitted"; 2],
            (_, ReadCommitted | ReadUncommitted) => ["fresh-monotonic-atomic-view", "read-committed"],
        };
        if has_one_server { fresh } else { lagging }
    }
}

impl Isolation {
    pub(crate) fn keywords(self) -> &'static str {
        match self {
            ReadUncommitted => "READ UNCOMMITTED",
            ReadCommitted => "READ COMMITTED",
            RepeatableRead => "REPEATABLE READ",
            Serializable => "SERIALIZABLE",
        }
    }
}

impl FromStr for Isolation {
    type Err = String;

    fn from_str(text: &str) -> Result<Isolation, String> {
        let text = text.to_uppercase().replace(['-', '_'], " ");
        let levels = [ReadUncommitted, ReadCommitted, RepeatableRead, Serializable];
        let words = Vec::from_iter(text.split_whitespace()).join(" ");
        find_named("isolation level", &words, levels, |level| level.keywords())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_level_is_read_in_any_spelling() {
        for text in ["repeatable read", "REPEATABLE-READ", " Repeatable_Read "] {
            assert_eq!(text.parse(), Ok(RepeatableRead));
        }
        assert!("serialisable".parse::<Isolation>().unwrap_err().ends_with("did you mean `SERIALIZABLE`?"));
        assert!("serializable; DROP TABLE t".parse::<Isolation>().is_err());
    }
}
