//! The tables of features, which are the files in `features/`. An entry has any of the parts of [`Entry`].

use crate::{Dialect, Isolation};
use serde::Deserialize;
use std::{collections::BTreeMap, sync::LazyLock};
use whitewater_model::features::{Feature, Group};

/// The groups, each with the number of its features in a run. Features hide each other's bugs, so a run has few.
const GROUPS: [Group; 11] = [
    Group { name: "append", per_run: 1..=2 },
    Group { name: "read", per_run: 0..=1 },
    Group { name: "presence", per_run: 0..=2 },
    Group { name: "access", per_run: 0..=2 },
    Group { name: "schema", per_run: 0..=1 },
    Group { name: "transaction", per_run: 0..=2 },
    Group { name: "size", per_run: 0..=2 },
    Group { name: "keys", per_run: 0..=1 },
    Group { name: "batch", per_run: 0..=2 },
    Group { name: "maintenance", per_run: 0..=3 },
    Group { name: "cases", per_run: 0..=0 },
];

pub(crate) struct Catalog {
    pub statements: Statements,
    /// The entries that each run has.
    pub plain: Vec<Entry>,
    pub optional: Vec<Entry>,
}

/// The statements that belong to no feature.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Statements {
    /// Fails until the server serves.
    pub ping: String,
    /// Each session needs these. They and `begin` may have `{level}`.
    pub session: Vec<String>,
    pub begin: String,
    pub is_read_only: String,
    /// Changes nothing, but fails at each replica. MySQL has none, because its administrators may write at a replica.
    pub empty_write: Option<String>,
    pub allow_writes: Vec<String>,
    /// Lists the prepared transactions, with the name in the last column.
    pub list_prepared: String,
    pub commit_prepared: String,
    /// The hint with which a query reads the table, and no secondary index.
    pub table_hint: String,
    /// For a dialect without hints: the words of EXPLAIN for a scan of the table, and for the use of an index.
    pub plan_words: Option<[String; 2]>,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Entry {
    /// Empty for a plain entry.
    #[serde(skip)]
    pub name: String,
    #[serde(skip)]
    group: String,
    pub summary: String,
    /// The features with which it loses its meaning, is refused by servers, or is too slow.
    not_with: Vec<String>,
    /// The levels at which it loses its meaning.
    pub not_at: Vec<Isolation>,
    /// Whether the table of a logical replica would no longer fit.
    pub changes_columns: bool,

    /// The end of CREATE TABLE, and the statements that follow it.
    pub table_options: Option<String>,
    pub schema: Vec<String>,
    /// The statements at the start of each session. A server may refuse those of a plain entry.
    pub settings: Vec<String>,
    /// A condition that each row meets.
    pub rule: Option<String>,
    pub path: Option<Path>,
    pub index: Option<Index>,

    pub append: Option<Form>,
    pub read: Option<Form>,
    pub exists: Option<Form>,
    pub delete: Option<Form>,
    /// The statements around a step that writes, which is `{step}`.
    pub wrap: Option<Vec<String>>,
    pub frame: Option<Frame>,
    pub has_pauses: bool,
    /// Whether [`crate::interleaving`] runs beside the clients. It needs sessions of its own at a single server.
    pub has_cases: bool,

    /// The statements of one job of maintenance, and those that remove the remains of the last one and may fail.
    pub job: Option<Vec<String>>,
    pub cleanup: Vec<String>,
    /// Statements that each change all filler rows with even IDs from `{low}` to `{high}`. These exist after the last one.
    pub batch: Option<Vec<String>>,

    /// The number of rows with negative IDs, which no client uses. It is a power of two.
    pub filler_rows: Option<i64>,
    /// The length to which each element of a list is padded.
    pub element_bytes: Option<usize>,
    pub active_keys: Option<usize>,
    pub writes_per_key: Option<u32>,
}

/// A way to find rows.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Path {
    pub hint: String,
    /// Selects the rows `{keys}`, and may select others from `{low}` to `{high}`.
    pub filter: String,
    /// Whether it would lock other rows, or miss one that changes during a wait for its lock.
    pub only_reads: bool,
}

/// The hint and the condition with which an audit reads all rows through an index.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Index {
    pub name: String,
    pub hint: String,
    pub all: String,
}

/// The statements of a step. [`crate::step`] has their placeholders.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Form {
    pub first: Vec<String>,
    /// The statements that follow if the last of those has returned or changed a row, and if it has not.
    pub if_row: Vec<String>,
    pub if_none: Vec<String>,
    pub last: Vec<String>,
    /// Whether a read locks or writes. It then needs a primary, and several rows would not be from one snapshot.
    pub locks: bool,
}

/// The statements around a transaction, which may have `{level}` and its unique `{name}`.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Frame {
    /// Whether it is only for transactions that write, or only for the others.
    pub writes: Option<bool>,
    pub begin: Vec<String>,
    /// The first phase of two-phase commit.
    pub prepare: Vec<String>,
    /// `None` if the transaction is rolled back.
    pub commit: Option<String>,
    /// The default is ROLLBACK. Only the last statement has to succeed.
    pub rollback: Option<Vec<String>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    statements: Option<Statements>,
    plain: Vec<Entry>,
    feature: BTreeMap<String, BTreeMap<String, Entry>>,
}

impl Catalog {
    pub fn of(dialect: Dialect) -> &'static Catalog {
        static POSTGRES: LazyLock<Catalog> =
            LazyLock::new(|| Catalog::parse(include_str!("../features/postgres.toml")));
        static MYSQL: LazyLock<Catalog> = LazyLock::new(|| Catalog::parse(include_str!("../features/mysql.toml")));
        match dialect {
            Dialect::Postgres => &POSTGRES,
            Dialect::Mysql => &MYSQL,
        }
    }

    fn parse(own: &str) -> Catalog {
        let [shared, own] = [include_str!("../features/shared.toml"), own]
            .map(|text| toml::from_str::<File>(text).expect("a test reads each catalog"));
        let mut optional = Vec::new();
        for (group, entries) in shared.feature.into_iter().chain(own.feature) {
            optional.extend(entries.into_iter().map(|(name, entry)| Entry { name, group: group.clone(), ..entry }));
        }
        let plain = shared.plain.into_iter().chain(own.plain).collect();
        Catalog { statements: own.statements.expect("each dialect has its statements"), plain, optional }
    }
}

impl Entry {
    pub fn is_plain(&self) -> bool {
        self.name.is_empty()
    }

    pub fn feature(&'static self) -> Feature {
        let group = GROUPS.into_iter().find(|group| group.name == self.group).expect("a test reads each catalog");
        Feature { not_with: &self.not_with, ..Feature::new(&self.name, group) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn the_manual_lists_each_feature_in_its_group() {
        let manual = include_str!("../../../docs/reference/sql.md");
        for (dialect, own_column) in [(Dialect::Postgres, 3), (Dialect::Mysql, 4)] {
            let entries = &Catalog::of(dialect).optional;
            let names = BTreeSet::from_iter(entries.iter().map(|entry| &entry.name));
            assert_eq!(names.len(), entries.len());
            assert!(entries.iter().flat_map(|entry| &entry.not_with).all(|name| names.contains(name)));
            for group in GROUPS {
                let row =
                    manual.lines().find(|line| line.starts_with(&format!("| {}:", group.name))).expect(group.name);
                let cells = Vec::from_iter(row.split('|'));
                let listed = [2, own_column].into_iter().flat_map(|column| cells[column].split('`').skip(1).step_by(2));
                let features = entries.iter().map(Entry::feature).filter(|feature| feature.group == group);
                assert_eq!(BTreeSet::from_iter(listed), features.map(|feature| feature.name).collect());
            }
        }
    }
}
