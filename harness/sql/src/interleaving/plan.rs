//! A case as the text of its statements. It needs no grammar, so a later version can run a stored one.

use super::{grammar::TABLES, judge::Sent, sessions::Order};
use serde::{Deserialize, Serialize};

pub const SESSIONS_MAX: usize = 3;
pub const COMMIT: &str = "COMMIT";
pub const ROLLBACK: &str = "ROLLBACK";
/// The names of the tables in the statements. No other word of a grammar has them in it.
pub const PLACEHOLDERS: [&str; 2] = ["ww_t", "ww_u"];

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WrittenCase {
    #[serde(default)]
    pub constructs: Vec<String>,
    #[serde(default)]
    pub depends_on_locks: bool,
    /// A single one is compared with its serial orders.
    pub twins: Vec<Plan>,
}

/// All statements of a case in one twin.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Plan {
    pub create: Vec<String>,
    /// Empty the tables of an earlier case.
    pub clear: Vec<String>,
    pub fill: Vec<String>,
    pub begin: Vec<String>,
    /// Returns the rows of the tables.
    pub dump: String,
    pub steps: Vec<Step>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Step {
    pub session: usize,
    pub sql: String,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_undone: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_vague_count: bool,
}

impl WrittenCase {
    pub fn parse(text: &str) -> Result<WrittenCase, String> {
        let case: WrittenCase = toml::from_str(text).map_err(|error| error.message().to_owned())?;
        if !(1..=2).contains(&case.twins.len()) {
            return Err("it needs one twin or two".to_owned());
        }
        if case.twins.iter().flat_map(|plan| &plan.steps).any(|step| step.session >= SESSIONS_MAX) {
            return Err(format!("it may have at most {SESSIONS_MAX} sessions"));
        }
        Ok(case)
    }

    pub fn text(&self) -> String {
        toml::to_string(self).expect("strings and lists can be written as TOML")
    }
}

pub fn renamed(text: &str, from: [&str; 2], to: [&str; 2]) -> String {
    text.replace(from[0], to[0]).replace(from[1], to[1])
}

impl Plan {
    pub fn with_tables(&self, tables: [&str; 2]) -> Plan {
        let one = |sql: &String| renamed(sql, PLACEHOLDERS, tables);
        let all = |statements: &[String]| statements.iter().map(one).collect();
        Plan {
            create: all(&self.create),
            clear: all(&self.clear),
            fill: all(&self.fill),
            begin: all(&self.begin),
            dump: one(&self.dump),
            steps: self.steps.iter().map(|step| Step { sql: one(&step.sql), ..*step }).collect(),
        }
    }

    /// Returns it with the tables `t` and `u`.
    pub fn for_users(&self) -> Plan {
        self.with_tables(TABLES)
    }
}

/// Follows a plan. The steps of a session that waits are put off.
pub struct PlannedOrder<'a> {
    begin: &'a [String],
    left: Vec<Step>,
    has_begun: [bool; SESSIONS_MAX],
    conflicts_end_transactions: bool,
}

impl<'a> PlannedOrder<'a> {
    pub fn new(plan: &'a Plan, conflicts_end_transactions: bool) -> PlannedOrder<'a> {
        let (left, has_begun) = (plan.steps.clone(), [false; SESSIONS_MAX]);
        PlannedOrder { begin: &plan.begin, left, has_begun, conflicts_end_transactions }
    }
}

impl Order for PlannedOrder<'_> {
    fn has_next(&self, is_idle: [bool; SESSIONS_MAX]) -> bool {
        self.left.iter().any(|step| is_idle[step.session])
    }

    fn next(&mut self, is_idle: [bool; SESSIONS_MAX]) -> (Vec<String>, Step) {
        let step =
            self.left.remove(self.left.iter().position(|step| is_idle[step.session]).expect("it has a next step"));
        let has_begun = std::mem::replace(&mut self.has_begun[step.session], true);
        (if has_begun { Vec::new() } else { self.begin.to_vec() }, step)
    }

    fn note(&mut self, sent: &mut Sent) {
        sent.answer.sort_rows();
        let session = sent.step.session;
        if self.conflicts_end_transactions
            && sent.answer.is_conflict()
            && let Some(next) = self.left.iter().position(|step| step.session == session)
        {
            self.left.retain(|step| step.session != session);
            self.left.insert(next, Step { session, sql: ROLLBACK.to_owned(), ..Step::default() });
        }
    }
}
