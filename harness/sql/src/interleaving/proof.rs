//! Sends the transactions that prove a violation of the usual workload again, alone and in their order. If they get the same
//! answers, the violation needs nothing else that happened in the run, and they are written down as a case.

use super::{
    finding::{Script, save},
    grammar::Grammar,
    judge::Execution,
    plan::{Plan, PlannedOrder, SESSIONS_MAX, Step},
    sessions::Sessions,
};
use crate::{Database, Dialect, error::Error};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    io::{BufRead, BufReader},
};
use whitewater_model::{
    checker::{Violation, Witness, WitnessOperation},
    store::{Sender, Statement},
};

/// A statement of one of the transactions.
struct Recorded {
    session: usize,
    unit: u64,
    /// When it was sent, and when its answer came, in ns.
    times: [u64; 2],
    sql: String,
    answer: String,
    row: Option<u64>,
}

#[derive(Default)]
struct Proof {
    schema: Vec<String>,
    settings: Vec<String>,
    statements: Vec<Recorded>,
}

/// Returns the file with the steps, relative to the run's folder, if they show the violation again.
pub async fn reproduce(database: &Database, violation: &Violation) -> Result<Option<String>, Error> {
    let Witness::Operations { operations, .. } = &violation.witness else { return Ok(None) };
    if operations.len() > SESSIONS_MAX || operations.iter().any(|operation| operation.end.is_none()) {
        return Ok(None);
    }
    let Some(mut proof) = Proof::read(database, operations) else { return Ok(None) };
    let mut sessions = Sessions::open_own(database).await?;
    // The server has run each statement at some moment between its two times.
    for moment in 0..2 {
        proof.statements.sort_by_key(|statement| statement.times[moment]);
        let plan = proof.plan(database);
        let execution = execute(database, &mut sessions, &plan).await?;
        if proof.has_answers_of(&execution) {
            let script = Script { plan, drop: vec!["DROP TABLE ww_lists CASCADE".to_owned()], execution: &execution };
            let (extension, text) = match database.settings.dialect {
                Dialect::Postgres => ("spec", script.spec()),
                Dialect::Mysql => ("txt", script.text()),
            };
            let name = format!("proof-{}.{extension}", violation.property.to_ascii_lowercase().replace(' ', "-"));
            return Ok(save(database, &database.run.cases().join(name), &text));
        }
    }
    Ok(None)
}

async fn execute(database: &Database, sessions: &mut Sessions, plan: &Plan) -> Result<Execution, Error> {
    sessions.empty_own(database.settings.isolation).await?;
    sessions.ask(&[&plan.create[..], &plan.fill].concat()).await?;
    let order = &mut PlannedOrder::new(plan, Grammar::of(database.settings.dialect).conflicts_end_transactions);
    let mut execution = Execution::default();
    sessions.interleave(order, &mut execution.sent).await?;
    execution.tables = sessions.ask(std::slice::from_ref(&plan.dump)).await?;
    Ok(execution)
}

/// Returns the rows of a recorded answer, such as `(4, 2, '17 19'), (5)`, each with its ID and its list if it has one.
fn rows(answer: &str) -> BTreeMap<u64, Option<Vec<u64>>> {
    let row = |row: &str| {
        let list = row.split('\'').nth(1).map(|list| list.split(' ').filter_map(|it| it.parse().ok()).collect());
        Some((row.split([',', ')']).next()?.parse().ok()?, list))
    };
    answer.strip_prefix('(').into_iter().flat_map(|rows| rows.split(", (")).filter_map(row).collect()
}

impl Proof {
    fn read(database: &Database, operations: &[WitnessOperation]) -> Option<Proof> {
        database.journal().flush();
        let (mut proof, mut setup_units) = (Proof::default(), [None; 2]);
        for line in BufReader::new(File::open(database.run.statements()).ok()?).lines() {
            let line = line.ok()?;
            let Statement { sender, unit, sent_ns, answered_ns, sql, answer, row, .. } = Statement::parse(&line)?;
            let is_of = |it: &WitnessOperation| {
                sender == Sender::Client(it.process) && it.start <= sent_ns && Some(sent_ns) <= it.end
            };
            let (last_unit, setup) = match sender {
                Sender::Schema => (&mut setup_units[0], &mut proof.schema),
                Sender::Settings if sent_ns == 0 => (&mut setup_units[1], &mut proof.settings),
                _ => {
                    if let Some(session) = operations.iter().position(is_of).filter(|_| !answer.is_empty()) {
                        let (times, sql, answer) = ([sent_ns, answered_ns], sql.to_owned(), answer.to_owned());
                        proof.statements.push(Recorded { session, unit, times, sql, answer, row });
                    }
                    continue;
                }
            };
            // Only the last setup before the load counts. The filler rows are left out.
            if last_unit.replace(unit) != Some(unit) {
                setup.clear();
            }
            if !answer.starts_with("ERROR") && !["SELECT", "DROP", "INSERT"].iter().any(|it| sql.starts_with(it)) {
                setup.push(sql.to_owned());
            }
        }
        let sessions = BTreeSet::from_iter(proof.statements.iter().map(|statement| statement.session));
        (sessions.len() == operations.len()).then_some(proof)
    }

    /// Returns the shortest list that a transaction has seen of each row, without the elements of the proof. A row whose list
    /// none has seen gets any, unless one has inserted it.
    fn first_rows(&self, database: &Database) -> BTreeMap<u64, Vec<u64>> {
        let journal = database.journal();
        let is_of_proof = |element: &u64| {
            journal.appends.get(element).is_some_and(|(_, unit)| self.statements.iter().any(|it| it.unit == *unit))
        };
        let (mut lists, mut touched) = (BTreeMap::<u64, Vec<u64>>::new(), BTreeSet::new());
        for Recorded { answer, row, .. } in &self.statements {
            touched.extend(row.filter(|_| answer == "OK, 1 affected"));
            for (id, list) in rows(answer) {
                touched.insert(id);
                let Some(mut list) = list else { continue };
                list.retain(|element| !is_of_proof(element));
                if lists.get(&id).is_none_or(|known| list.len() < known.len()) {
                    lists.insert(id, list);
                }
            }
        }
        for id in touched {
            let is_inserted = self.statements.iter().any(|it| it.row == Some(id) && it.sql.starts_with("INSERT"));
            lists.entry(id).or_insert(if is_inserted { Vec::new() } else { vec![0] });
        }
        lists.retain(|_, list| !list.is_empty());
        lists
    }

    fn plan(&self, database: &Database) -> Plan {
        let insert = |(id, list): (u64, Vec<u64>)| {
            let elements = String::from_iter(list.iter().map(|element| format!(" {element}")));
            format!("INSERT INTO ww_lists (id, code, n, list) VALUES ({id}, {id}, {}, '{elements}')", list.len())
        };
        let step = |it: &Recorded| Step { session: it.session, sql: it.sql.clone(), ..Step::default() };
        Plan {
            create: self.schema.clone(),
            clear: Vec::new(),
            fill: self.first_rows(database).into_iter().map(insert).collect(),
            begin: self.settings.clone(),
            dump: "SELECT id, n, list FROM ww_lists ORDER BY id".to_owned(),
            steps: self.statements.iter().map(step).collect(),
        }
    }

    fn has_answers_of(&self, execution: &Execution) -> bool {
        let is_same = |one: &str, other: &str| one == other || one.starts_with('(') && rows(one) == rows(other);
        (0..SESSIONS_MAX).all(|session| {
            let recorded = Vec::from_iter(self.statements.iter().filter(|it| it.session == session));
            let answers = Vec::from_iter(execution.of_session(session).map(|sent| sent.answer.to_string()));
            recorded.len() == answers.len() && recorded.iter().zip(&answers).all(|(it, new)| is_same(&it.answer, new))
        })
    }
}
