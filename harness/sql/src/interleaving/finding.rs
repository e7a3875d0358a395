//! Writes a failed case down: as sentences for the verdict, and as files that run without Whitewater.

use super::{
    bench::{Alarm, Symptom, drop_tables},
    grammar::{ErrorKind, Grammar, TABLES},
    judge::{Answer, Execution, Sent},
    plan::{Plan, SESSIONS_MAX, WrittenCase},
};
use crate::{Database, Dialect};
use std::{fs, io, path::Path, time::Instant};
use whitewater_engine::system::{Damage, Excuse};
use whitewater_model::{
    store::CASE_EXTENSION,
    verdict::{Identity, NO_CRASH, Topic},
};

pub const SESSIONS: [&str; SESSIONS_MAX] = ["a", "b", "c"];

/// A violation that needs no moment of the run.
pub struct Failed {
    pub property: &'static str,
    pub excuse: Excuse,
    /// The words that tell it from others with its property.
    pub constructs: Vec<String>,
    pub summary: String,
    pub explanation: Vec<String>,
    /// The text of each file, by its extension.
    pub files: Vec<(&'static str, String)>,
}

impl Failed {
    pub fn report(self, database: &Database) {
        let Failed { property, excuse, constructs, summary, mut explanation, files } = self;
        let identity = Identity::of_case(property, &constructs);
        let mut shown = Vec::new();
        for (extension, text) in files {
            let file = identity.case_file(&database.run, extension).expect("it is the identity of a case");
            shown.extend(save(database, &file, &text).filter(|_| extension != CASE_EXTENSION));
        }
        explanation.extend(
            (!shown.is_empty()).then(|| format!("The run's folder has these steps in {}.", shown.join(" and "))),
        );
        let node = database.servers().pop().map(|server| server.name).unwrap_or_default();
        let (mut journal, constructs) = (database.journal(), Some(constructs));
        let time = journal.time(Instant::now());
        journal.audit.damage.push(Damage { property, excuse, node, time, summary, explanation, constructs });
    }
}

/// Returns the name of the file within the run's folder.
pub fn save(database: &Database, file: &Path, text: &str) -> Option<String> {
    let note = |error: &io::Error| database.journal().add_gap(Topic::UnsavedStatements, &error.to_string());
    fs::create_dir_all(database.run.cases()).and_then(|()| fs::write(file, text)).inspect_err(note).ok()?;
    Some(file.strip_prefix(database.run.path()).unwrap_or(file).display().to_string())
}

/// Keeps the answers of a stored case, so that the user can compare them with those of the failure.
pub fn save_answers(database: &Database, number: u32, case: &WrittenCase, execution: &Execution) {
    let text = Script::of_case(&case.twins[0], execution).text();
    save(database, &database.run.cases().join(format!("answers-{number}.txt")), &text);
}

pub struct Finding<'a> {
    pub database: &'a Database,
    pub case: &'a WrittenCase,
    pub alarm: &'a Alarm,
}

/// An execution in the words for the user.
pub struct Script<'a> {
    pub plan: Plan,
    /// Remove its tables from PostgreSQL.
    pub drop: Vec<String>,
    pub execution: &'a Execution,
}

impl Finding<'_> {
    pub fn report(&self) {
        let (property, excuse) = match self.alarm.symptom {
            Symptom::TwinsDiffer => ("Twins Agree", Excuse::DiskError),
            Symptom::NoSerialOrder => ("Serial Order", Excuse::DiskError),
            Symptom::InternalError(_) => ("No Internal Error", Excuse::DiskError),
            Symptom::Crash => (NO_CRASH, Excuse::AnyFault),
            Symptom::Hang => ("No Hang", Excuse::AnyFault),
        };
        let scripts = self.scripts();
        let mut files = match self.database.settings.dialect {
            Dialect::Postgres => {
                Vec::from_iter(["spec", "twin.spec"].into_iter().zip(scripts.iter().map(Script::spec)))
            }
            Dialect::Mysql => Vec::from_iter(["txt", "twin.txt"].into_iter().zip(scripts.iter().map(Script::text))),
        };
        files.push((CASE_EXTENSION, self.case.text()));
        let (summary, explanation) = (format!("the server {}", self.claim()), self.explanation(&scripts));
        Failed { property, excuse, constructs: self.constructs(), summary, explanation, files }.report(self.database);
    }

    fn constructs(&self) -> Vec<String> {
        match &self.alarm.symptom {
            Symptom::InternalError(message) => vec![message.clone()],
            // It is not reduced.
            Symptom::Hang => Vec::new(),
            _ => self.case.constructs.clone(),
        }
    }

    fn claim(&self) -> String {
        let claim = match &self.alarm.symptom {
            Symptom::TwinsDiffer => "gives two results for transactions that mean the same",
            Symptom::NoSerialOrder => "gives a result at SERIALIZABLE that no serial order gives",
            Symptom::Crash => "ends the connection of a statement, twice in a row",
            Symptom::Hang => "does not end a statement on a few rows",
            Symptom::InternalError(_) => {
                let failed = self.alarm.executions.iter().find_map(|it| it.first_with(ErrorKind::Defect));
                return format!("answers a valid statement with {}", failed.map_or(&Answer::Missing, |it| &it.answer));
            }
        };
        match &self.constructs()[..] {
            [] => claim.to_owned(),
            constructs => format!("{claim} (with {})", constructs.join(", ")),
        }
    }

    /// Returns the executions that show the symptom: those of both twins, the concurrent one, or the one that has failed.
    fn scripts(&self) -> Vec<Script<'_>> {
        let Alarm { symptom, executions } = self.alarm;
        let shown = match symptom {
            Symptom::TwinsDiffer => 0..2,
            Symptom::NoSerialOrder => 0..1,
            _ => executions.len() - 1..executions.len(),
        };
        // A serial order runs in the only twin.
        let plan = |position: usize| &self.case.twins[position.min(self.case.twins.len() - 1)];
        let script = |position: usize| Script::of_case(plan(position), &executions[position]);
        shown.map(script).collect()
    }

    fn explanation(&self, scripts: &[Script<'_>]) -> Vec<String> {
        let mut lines = scripts[0].sentences();
        let [first, others @ ..] = &self.alarm.executions[..] else { unreachable!("an alarm has an execution") };
        if let [one, other] = scripts {
            let [plain, changed] = [one, other].map(Script::statements);
            let only_in = |these: &[String], those: &[String]| {
                Vec::from_iter(these.iter().filter(|sql| !those.contains(sql)).cloned()).join("; ")
            };
            for (word, statements) in [("lacks", only_in(&plain, &changed)), ("has", only_in(&changed, &plain))] {
                lines.extend((!statements.is_empty()).then(|| format!("The twin {word}: {statements}")));
            }
            lines.push(format!("In the twin, {}.", differences(first, other.execution)));
        } else if self.alarm.symptom == Symptom::NoSerialOrder {
            for serial in others {
                let mut order = Vec::from_iter(serial.sent.iter().map(|sent| SESSIONS[sent.step.session]));
                order.dedup();
                lines.push(format!("In the order {}, {}.", order.join(", "), differences(first, serial)));
            }
        }
        lines
    }
}

/// Returns a name such as `b2` for the second step of the second session.
fn label(all: &[Sent], sent: &Sent) -> String {
    let earlier =
        all.iter().take_while(|it| !std::ptr::eq(*it, sent)).filter(|it| it.step.session == sent.step.session);
    format!("{}{}", SESSIONS[sent.step.session], earlier.count() + 1)
}

fn answer(all: &[Sent], position: usize) -> String {
    let Sent { answer, answered_after, has_waited, .. } = &all[position];
    if *answered_after > position {
        format!("waits for {}, then {answer}", label(all, &all[*answered_after]))
    } else if *has_waited {
        format!("waits, then {answer}")
    } else {
        answer.to_string()
    }
}

pub fn numbered_steps(all: &[Sent]) -> Vec<String> {
    let line = |(position, sent): (usize, &Sent)| {
        let sql = Vec::from_iter(sent.step.sql.lines().map(str::trim)).join(" ");
        format!("{}: {sql}; -- {}", label(all, sent), answer(all, position))
    };
    all.iter().enumerate().map(line).collect()
}

/// Describes the first answer in which another execution differs, and its tables.
fn differences(execution: &Execution, other: &Execution) -> String {
    let mut parts = Vec::new();
    if let Some((sent, changed)) = execution.pairs(other).find(|(one, other)| !one.agrees_with(other)) {
        parts.push(format!("{} gets {}", label(&execution.sent, sent), changed.answer));
    }
    if execution.tables != other.tables {
        parts.push(format!("the tables end with {}", other.tables));
    }
    parts.join(", and ")
}

impl<'a> Script<'a> {
    fn of_case(plan: &Plan, execution: &'a Execution) -> Script<'a> {
        let drop = drop_tables(Grammar::of(Dialect::Postgres), &TABLES.map(str::to_owned));
        Script { plan: plan.for_users(), drop, execution }
    }

    fn statements(&self) -> Vec<String> {
        let steps = self.execution.sent.iter().map(|sent| &sent.step.sql);
        self.plan.create.iter().chain(&self.plan.begin).chain(steps).cloned().collect()
    }

    fn has_ended(&self) -> bool {
        self.execution.tables.rows.is_some()
    }

    fn sentences(&self) -> Vec<String> {
        let Plan { create, fill, begin, dump, .. } = &self.plan;
        let mut lines = vec![
            format!("The tables: {};", [&create[..], fill].concat().join("; ")),
            format!("Each session begins with: {};", begin.join("; ")),
        ];
        lines.extend(numbered_steps(&self.execution.sent));
        lines.extend(
            self.has_ended().then(|| format!("The tables end with {}, as read by: {dump};", self.execution.tables)),
        );
        lines
    }

    pub fn text(&self) -> String {
        self.sentences().join("\n") + "\n"
    }

    /// Returns the input for PostgreSQL's isolationtester, with the answers that Whitewater got as comments.
    pub fn spec(&self) -> String {
        let Plan { create, fill, begin, dump, .. } = &self.plan;
        let block = |statements: &[String]| String::from_iter(statements.iter().map(|sql| format!("  {sql};\n")));
        let mut text = format!("setup {{\n{}{}}}\n", block(create), block(fill));
        text += &format!("teardown {{\n  SET client_min_messages = warning;\n{}}}\n", block(&self.drop));
        for (session, name) in SESSIONS.iter().enumerate() {
            let steps = self.execution.sent.iter().enumerate().filter(|(_, sent)| sent.step.session == session);
            for (number, (position, sent)) in steps.enumerate() {
                if number == 0 {
                    text += &format!("\nsession {name}\nsetup {{ {}; }}\n", begin.join("; "));
                }
                let answer = answer(&self.execution.sent, position).replace('\n', " ");
                text += &format!("step {} {{ {}; }}  # {answer}\n", label(&self.execution.sent, sent), sent.step.sql);
            }
        }
        let mut order = Vec::from_iter(self.execution.sent.iter().map(|sent| label(&self.execution.sent, sent)));
        if self.has_ended() {
            text += &format!("\nsession reader\nstep tables {{ {dump}; }}  # {}\n", self.execution.tables);
            order.push("tables".to_owned());
        }
        text + &format!("\npermutation {}\n", order.join(" "))
    }
}
