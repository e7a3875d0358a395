//! The files in `grammars/`: the statements of a dialect, the ways in which twins differ, and the meanings of its errors.

use crate::{Dialect, template::fill};
use serde::Deserialize;
use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    sync::LazyLock,
};

/// The placeholders for the names of the two tables.
pub const TABLES: [&str; 2] = ["t", "u"];

/// Names of constructs, of traits or of probes.
pub type Names = BTreeSet<&'static str>;

pub struct Grammar {
    pub statements: Statements,
    pub errors: Errors,
    /// For each name in a `needs`, a statement that only a server with that ability accepts.
    pub probes: BTreeMap<String, String>,
    pub traits: Vec<Trait>,
    pub rules: BTreeMap<String, Vec<Alternative>>,
    /// Whether twins have to agree although a statement has waited for a lock.
    pub waits_keep_meaning: bool,
    /// Whether the server would commit each statement after a conflict by itself.
    pub conflicts_end_transactions: bool,
    pub scripts: ScriptStatements,
}

/// The statements around the user's scripts, which may have `{database}` and `{level}`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ScriptStatements {
    /// Remove all objects of the database.
    pub empty: Vec<String>,
    /// Undo the settings of a dump, which would change the meaning of the invariant.
    pub after_schema: Vec<String>,
    /// Returns the quoted name of each table.
    pub tables: String,
    /// Returns statements after which each sequence gives other numbers.
    pub skip_numbers: String,
    /// Prepare a session for a script.
    pub session: Vec<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Statements {
    /// The server may refuse these.
    pub session: Vec<String>,
    pub begin: Vec<String>,
    pub session_id: String,
    pub waiting: WaitQuery,
    /// Returns those of the sessions `{ids}` that use a CPU for a statement.
    pub computing: String,
    /// Remove `{table}` with all that a trait may have added.
    pub drop: Vec<String>,
}

/// The query that tells which sessions wait for a lock.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WaitQuery {
    /// Returns those of the sessions `{ids}`.
    Ids(String),
    /// InnoDB's report is up to date, but MySQL leaves out the transactions that have only read. The other query is as `Ids`.
    Innodb { status: String, ids: String },
}

/// The beginnings of the codes of each [`ErrorKind`].
#[derive(Deserialize)]
#[serde(transparent)]
pub struct Errors(BTreeMap<ErrorKind, Vec<String>>);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ErrorKind {
    /// The server has given up the transaction because of another one, as it may at any time.
    Conflict,
    /// It has not got a lock, because of NOWAIT or of a timeout.
    Locked,
    Deadlock,
    Duplicate,
    /// The server does not know or support the statement.
    Refusal,
    /// No correct server gives it to a statement of the grammar.
    Defect,
    /// It follows from the rows or from an earlier error, as any other answer does.
    Data,
    /// No list has it. It may come from a full disk, or from a limit of the server.
    Other,
}

impl Errors {
    pub fn kind(&self, code: &str) -> ErrorKind {
        let has_code = |starts: &Vec<String>| starts.iter().any(|start| code.starts_with(start));
        self.0.iter().find(|(_, starts)| has_code(starts)).map_or(ErrorKind::Other, |(kind, _)| *kind)
    }
}

/// A way in which a twin may differ from the plain tables and statements.
#[derive(Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Trait {
    pub name: String,
    /// The share of the twins that have it.
    pub chance: f64,
    pub needs: Option<String>,
    /// One bug shows under many plans, so such a trait does not tell findings apart.
    pub only_changes_plans: bool,
    /// The construct whose code in the server it uses.
    pub counts_as: Option<String>,
    /// Further columns, the end of CREATE TABLE, and the statements after it, which may have `{table}` and `{columns}`.
    pub columns: String,
    pub table_options: String,
    pub schema: Vec<String>,
    /// The column that has the sum of a and b.
    pub sum: Option<String>,
    /// The statements at the start of each transaction.
    pub begin: Vec<String>,
}

impl Trait {
    pub fn changes_tables(&self) -> bool {
        !(self.columns.is_empty() && self.table_options.is_empty() && self.schema.is_empty())
    }
}

#[derive(Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Alternative {
    pub sql: String,
    /// The default is 1.
    pub weight: Option<u32>,
    /// The construct of SQL that it has. The constructs of a reduced case tell its finding from others.
    pub name: Option<String>,
    pub needs: Option<String>,
    /// The traits and constructs with which it has no certain meaning.
    pub not_with: Vec<String>,
    /// Its text in a twin with each of these traits.
    pub forms: BTreeMap<String, String>,
    /// Whether it ends with a rollback of its own steps.
    pub is_undone: bool,
    /// Whether its answer depends on the rows that other transactions have locked.
    pub depends_on_locks: bool,
    /// Whether the number of changed rows may differ between twins.
    pub has_vague_count: bool,
    /// The different placeholders of rules in `sql`, and those that are only passed as words.
    #[serde(skip)]
    pub holes: Vec<String>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Written {
    Text(String),
    Whole(Alternative),
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    waits_keep_meaning: Option<bool>,
    #[serde(default)]
    conflicts_end_transactions: bool,
    scripts: Option<ScriptStatements>,
    statements: Option<Statements>,
    errors: Option<Errors>,
    #[serde(default)]
    probes: BTreeMap<String, String>,
    #[serde(default)]
    traits: Vec<Trait>,
    rules: BTreeMap<String, Vec<Written>>,
}

/// Returns the rule of a placeholder such as `value#2 x y`.
pub fn rule_of(hole: &str) -> &str {
    hole.split([' ', '#']).next().unwrap_or(hole)
}

impl Grammar {
    pub fn of(dialect: Dialect) -> &'static Grammar {
        static POSTGRES: LazyLock<Grammar> =
            LazyLock::new(|| Grammar::parse(include_str!("../../grammars/postgres.toml")));
        static MYSQL: LazyLock<Grammar> = LazyLock::new(|| Grammar::parse(include_str!("../../grammars/mysql.toml")));
        match dialect {
            Dialect::Postgres => &POSTGRES,
            Dialect::Mysql => &MYSQL,
        }
    }

    fn parse(own: &str) -> Grammar {
        let [shared, own] = [include_str!("../../grammars/shared.toml"), own]
            .map(|text| toml::from_str::<File>(text).expect("a test reads each grammar"));
        let names = BTreeSet::from_iter(shared.rules.keys().chain(own.rules.keys()).cloned());
        let mut rules = BTreeMap::<String, Vec<Alternative>>::new();
        for (name, alternatives) in shared.rules.into_iter().chain(own.rules) {
            for written in alternatives {
                let alternative = match written {
                    Written::Text(sql) => Alternative { sql, ..Alternative::default() },
                    Written::Whole(alternative) => alternative,
                };
                let holes = holes(&alternative.sql, &names);
                rules.entry(name.clone()).or_default().push(Alternative { holes, ..alternative });
            }
        }
        Grammar {
            statements: own.statements.expect("each dialect has its statements"),
            errors: own.errors.expect("each dialect has its errors"),
            probes: own.probes,
            traits: own.traits,
            rules,
            waits_keep_meaning: own.waits_keep_meaning.unwrap_or(true),
            conflicts_end_transactions: own.conflicts_end_transactions,
            scripts: own.scripts.expect("each dialect has its statements"),
        }
    }

    /// Returns the names of all constructs.
    pub fn constructs(&'static self) -> Names {
        self.rules.values().flatten().filter_map(|alternative| alternative.name.as_deref()).collect()
    }
}

fn holes(sql: &str, rules: &BTreeSet<String>) -> Vec<String> {
    let found = RefCell::new(Vec::new());
    fill(sql, &|hole| {
        let passed = hole.split(' ').skip(1).filter(|word| rules.contains(*word));
        for hole in passed.chain([hole]).filter(|hole| !TABLES.contains(hole)).map(str::to_owned) {
            if !found.borrow().contains(&hole) {
                found.borrow_mut().push(hole);
            }
        }
        String::new()
    });
    found.into_inner()
}
