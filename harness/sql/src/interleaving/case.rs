//! A case: how it is drawn, its statements in each twin, and the smaller cases next to it.

use super::{
    grammar::{Alternative, Grammar, Names, TABLES, Trait},
    plan::{COMMIT, PLACEHOLDERS, Plan, ROLLBACK, SESSIONS_MAX, Step, WrittenCase},
    tree::{Offer, Tree},
};
use crate::{Isolation, selection::Rng, template::fill_with};
use rand::{
    RngExt,
    seq::{IndexedRandom, SliceRandom},
};

pub const SESSIONS: [&str; 2] = ["one session", "several sessions"];

/// The share of the cases at SERIALIZABLE that are compared with serial orders. The others have two twins.
const SERIAL_SHARE: f64 = 0.8;
/// Each step has a random time below this one, and the times give the order. An end comes up to half of it later, so that the
/// transactions overlap.
const TIMES: u32 = 1000;
/// The time between the steps of one part.
const STEP_TIME: u32 = 100;

/// The traits of a twin, in the order of the grammar.
pub type Twin = Vec<&'static Trait>;

#[derive(Clone, Debug)]
pub struct Case {
    /// The values of k, a and b in each table. A reduced case may lack the second table.
    rows: Vec<Vec<[Option<u8>; 3]>>,
    transactions: Vec<Transaction>,
    twins: Vec<Twin>,
}

#[derive(Clone, Debug)]
struct Transaction {
    /// At least one, each with its time.
    parts: Vec<(u32, Tree)>,
    end: (u32, &'static str),
}

/// Draws the traits that change the tables, or all others. Tables take long to create, so many cases share them.
pub fn draw_traits(offer: &Offer, of_tables: bool, rng: &mut Rng) -> Twin {
    let offered = offer.grammar.traits.iter().filter(|it| offer.has(Some(&it.name), it.needs.as_deref()));
    offered.filter(|it| it.changes_tables() == of_tables && rng.random_bool(it.chance)).collect()
}

fn draw_rows(rng: &mut Rng) -> Vec<[Option<u8>; 3]> {
    let mut keys = Vec::from_iter(1..=rng.random_range(2..=4));
    keys.shuffle(rng);
    if rng.random_ratio(1, 3) {
        keys.truncate(rng.random_range(0..keys.len()));
    }
    let mut value = || if rng.random_ratio(1, 30) { None } else { Some(rng.random_range(0..4)) };
    keys.into_iter().map(|key| [Some(key), value(), value()]).collect()
}

impl Transaction {
    fn draw(offer: &Offer, rng: &mut Rng) -> Transaction {
        let count = *[1, 1, 2, 2, 3].choose(rng).expect("a number");
        let mut parts =
            Vec::from_iter((0..count).map(|_| (rng.random_range(0..TIMES), Tree::draw(offer, "part", rng))));
        parts.sort_by_key(|(time, _)| *time);
        let end = if rng.random_ratio(1, 20) { ROLLBACK } else { COMMIT };
        Transaction { parts, end: (TIMES / 2 + rng.random_range(0..TIMES), end) }
    }

    fn timed_steps(&self, session: usize, traits: &[&'static Trait]) -> Vec<(u32, Step)> {
        let (mut steps, mut earliest) = (Vec::new(), 0);
        for (time, tree) in &self.parts {
            let is_undone = tree.alternatives().iter().any(|it| it.is_undone);
            let has_vague_count = tree.alternatives().iter().any(|it| it.has_vague_count);
            for (number, sql) in (0..).zip(tree.steps(traits)) {
                earliest = earliest.max(time + number * STEP_TIME);
                steps.push((earliest, Step { session, sql, is_undone, has_vague_count }));
            }
        }
        let end = Step { session, sql: self.end.1.to_owned(), ..Step::default() };
        steps.push((earliest.max(self.end.0), end));
        steps
    }
}

impl Case {
    /// `tables` has the traits of the tables of each twin.
    pub fn draw(offer: &Offer, level: Isolation, tables: &[Twin; 2], rng: &mut Rng) -> Case {
        let count = if level == Isolation::Serializable && rng.random_bool(SERIAL_SHARE) { 1 } else { 2 };
        let twins =
            Vec::from_iter(tables[..count].iter().map(|it| [&it[..], &draw_traits(offer, false, rng)].concat()));
        loop {
            let sessions = if rng.random_ratio(1, 3) { SESSIONS_MAX } else { 2 };
            let transactions = (0..sessions).map(|_| Transaction::draw(offer, rng)).collect();
            let case = Case { rows: vec![draw_rows(rng), draw_rows(rng)], transactions, twins: twins.clone() };
            if case.has_meaning() {
                return case;
            }
        }
    }

    fn alternatives(&self) -> Vec<&'static Alternative> {
        self.transactions.iter().flat_map(|it| &it.parts).flat_map(|(_, tree)| tree.alternatives()).collect()
    }

    fn has_meaning(&self) -> bool {
        let alternatives = self.alternatives();
        let mut names = Names::from_iter(alternatives.iter().filter_map(|it| it.name.as_deref()));
        names.extend(self.twins.iter().flatten().map(|it| it.name.as_str()));
        alternatives.iter().flat_map(|it| &it.not_with).all(|name| !names.contains(name.as_str()))
    }

    /// Returns the constructs of its statements and its twins.
    pub fn constructs(&self) -> Names {
        let traits = self.twins.iter().flatten().filter(|it| !it.only_changes_plans);
        let of_twins = traits.map(|it| it.counts_as.as_deref().unwrap_or(&it.name));
        self.alternatives().iter().filter_map(|it| it.name.as_deref()).chain(of_twins).collect()
    }

    /// A bug of a single statement and a race may have the same constructs. These words tell them apart.
    pub fn sessions(&self) -> &'static str {
        SESSIONS[usize::from(self.transactions.len() > 1)]
    }

    pub fn written(&self, grammar: &Grammar, level: Isolation) -> WrittenCase {
        WrittenCase {
            constructs: self.constructs().into_iter().chain([self.sessions()]).map(str::to_owned).collect(),
            depends_on_locks: self.alternatives().iter().any(|it| it.depends_on_locks),
            twins: self.twins.iter().map(|traits| self.plan(grammar, level, traits)).collect(),
        }
    }

    fn plan(&self, grammar: &Grammar, level: Isolation, traits: &[&'static Trait]) -> Plan {
        let mut timed = Vec::new();
        for (session, transaction) in self.transactions.iter().enumerate() {
            timed.extend(transaction.timed_steps(session, traits));
        }
        timed.sort_by_key(|(time, _)| *time);
        let begin = grammar.statements.begin.iter().map(|sql| fill_with(sql, &[("level", &level.keywords())]));
        let filled = PLACEHOLDERS.iter().zip(&self.rows).filter(|(_, rows)| !rows.is_empty());
        let tables = &PLACEHOLDERS[..self.rows.len()];
        let sum = traits.iter().find_map(|it| it.sum.as_deref()).unwrap_or("a + b");
        let read = |(name, table)| format!("SELECT '{name}' AS name, k, a, b, {sum} AS g FROM {table}");
        let reads = TABLES.iter().zip(tables).map(read);
        Plan {
            create: tables.iter().flat_map(|table| create(table, traits)).collect(),
            clear: tables.iter().map(|table| format!("DELETE FROM {table}")).collect(),
            fill: filled.map(|(table, rows)| insert(table, rows)).collect(),
            begin: begin.chain(traits.iter().flat_map(|it| it.begin.clone())).collect(),
            steps: timed.into_iter().map(|(_, step)| step).collect(),
            dump: format!("{} ORDER BY 1, 2", Vec::from_iter(reads).join(" UNION ALL ")),
        }
    }

    /// Returns the cases with one thing less, the largest changes first.
    pub fn smaller(&self, grammar: &'static Grammar) -> Vec<Case> {
        let mut all = Vec::new();
        let mut add = |change: &dyn Fn(&mut Case)| {
            let mut case = self.clone();
            change(&mut case);
            if case.has_meaning() {
                all.push(case);
            }
        };
        for session in (0..self.transactions.len()).filter(|_| self.transactions.len() > 1) {
            add(&|case| _ = case.transactions.remove(session));
        }
        for (session, Transaction { parts, .. }) in self.transactions.iter().enumerate() {
            for part in (0..parts.len()).filter(|_| parts.len() > 1) {
                add(&|case| _ = case.transactions[session].parts.remove(part));
            }
        }
        for (twin, traits) in self.twins.iter().enumerate() {
            for position in 0..traits.len() {
                add(&|case| _ = case.twins[twin].remove(position));
            }
        }
        for (session, Transaction { parts, .. }) in self.transactions.iter().enumerate() {
            for (part, (_, tree)) in parts.iter().enumerate() {
                for simpler in tree.simpler(grammar) {
                    add(&|case| case.transactions[session].parts[part].1 = simpler.clone());
                }
            }
        }
        // A server may crash before it misses a table.
        let mut steps =
            self.twins.iter().flat_map(|traits| self.transactions.iter().flat_map(|it| it.timed_steps(0, traits)));
        if self.rows.len() > 1 && !steps.any(|(_, step)| step.sql.contains(PLACEHOLDERS[1])) {
            add(&|case| case.rows.truncate(1));
        }
        for (table, rows) in self.rows.iter().enumerate() {
            for row in 0..rows.len() {
                add(&|case| _ = case.rows[table].remove(row));
            }
        }
        all
    }
}

pub fn create(table: &str, traits: &[&'static Trait]) -> Vec<String> {
    let columns = String::from_iter(traits.iter().map(|it| it.columns.as_str()));
    let options = String::from_iter(traits.iter().map(|it| it.table_options.as_str()));
    let mut statements = vec![format!("CREATE TABLE {table} (k int PRIMARY KEY, a int, b int{columns}){options}")];
    for template in traits.iter().flat_map(|it| &it.schema) {
        statements.push(fill_with(template, &[("table", &table), ("columns", &columns)]));
    }
    statements
}

fn insert(table: &str, rows: &[[Option<u8>; 3]]) -> String {
    let value = |value: Option<u8>| value.map_or_else(|| "NULL".to_owned(), |it| it.to_string());
    let rows = Vec::from_iter(rows.iter().map(|row| format!("({})", row.map(value).join(", "))));
    format!("INSERT INTO {table} (k, a, b) VALUES {}", rows.join(", "))
}
