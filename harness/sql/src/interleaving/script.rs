//! Writes a failed case down: as sentences for the verdict, and as files that run without Whitewater.

use super::{
    bench::{Alarm, Symptom, drop_tables},
    case::{Case, Plan, ROLLBACK, SESSIONS_MAX},
    grammar::{ErrorKind, Grammar, TABLES},
    judge::{Answer, Execution, Sent},
    tree::Wording,
};
use crate::{Database, Dialect};
use std::{fs, io, time::Instant};
use whitewater_engine::system::{Damage, Excuse};
use whitewater_model::{store::RunDir, verdict::Topic};

const SESSIONS: [&str; SESSIONS_MAX] = ["a", "b", "c"];

pub struct Finding<'a> {
    pub database: &'a Database,
    pub case: &'a Case,
    pub alarm: &'a Alarm,
    /// Counts the findings of a run, from 1.
    pub number: usize,
}

/// An execution in the words for the user, whose tables are `t` and `u`.
struct Script<'a> {
    plan: Plan,
    execution: &'a Execution,
}

impl Finding<'_> {
    pub fn report(&self) {
        let scripts = self.scripts();
        let mut explanation = self.explanation(&scripts);
        let saved = self.save(&scripts);
        let mut journal = self.database.journal();
        match saved {
            Ok(files) => explanation.push(format!("To repeat it without Whitewater, see {files} in the run's folder.")),
            Err(error) => journal.add_gap(Topic::UnsavedStatements, &error.to_string()),
        }
        let (property, excuse) = match self.alarm.symptom {
            Symptom::TwinsDiffer => ("Twins Agree", Excuse::DiskError),
            Symptom::NoSerialOrder => ("Serial Order", Excuse::DiskError),
            Symptom::InternalError(_) => ("No Internal Error", Excuse::DiskError),
            Symptom::Crash => ("No Crash", Excuse::AnyFault),
            Symptom::Hang => ("No Hang", Excuse::AnyFault),
        };
        let node = self.database.servers().pop().map(|server| server.name).unwrap_or_default();
        let (summary, time) = (format!("{node} {}", self.claim()), journal.time(Instant::now()));
        let constructs = Some(self.constructs());
        journal.audit.damage.push(Damage { property, excuse, node, time, summary, explanation, constructs });
    }

    /// Returns the words that tell this finding from others with its symptom.
    fn constructs(&self) -> Vec<String> {
        match &self.alarm.symptom {
            Symptom::InternalError(message) => vec![message.clone()],
            // It is not reduced.
            Symptom::Hang => Vec::new(),
            _ => self.case.constructs().into_iter().map(str::to_owned).collect(),
        }
    }

    fn claim(&self) -> String {
        let claim = match &self.alarm.symptom {
            Symptom::TwinsDiffer => "gives two results for transactions that mean the same",
            Symptom::NoSerialOrder => "gives a result at SERIALIZABLE that no serial order gives",
            Symptom::Crash => "ends the connection of a statement, each time",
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
        let (grammar, tables) = (Grammar::of(self.database.settings.dialect), TABLES.map(str::to_owned));
        let script = |position: usize| {
            // A serial order runs in the only twin.
            let wording =
                Wording { tables: &tables, traits: &self.case.twins[position.min(self.case.twins.len() - 1)] };
            let plan = self.case.plan(grammar, self.database.settings.isolation, wording);
            Script { plan, execution: &executions[position] }
        };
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

    /// Returns the names of the files.
    fn save(&self, scripts: &[Script<'_>]) -> io::Result<String> {
        let run: &RunDir = &self.database.run;
        fs::create_dir_all(run.cases())?;
        let mut names = Vec::new();
        for (script, suffix) in scripts.iter().zip(["", "-twin"]) {
            let (extension, text) = match self.database.settings.dialect {
                Dialect::Postgres => ("spec", script.spec()),
                Dialect::Mysql => ("txt", script.sentences().join("\n") + "\n"),
            };
            let file = run.cases().join(format!("{}{suffix}.{extension}", self.number));
            fs::write(&file, text)?;
            names.push(file.strip_prefix(run.path()).unwrap_or(&file).display().to_string());
        }
        Ok(names.join(" and "))
    }
}

/// Returns a name such as `b2` for the second step of the second session.
fn label(execution: &Execution, sent: &Sent) -> String {
    format!("{}{}", SESSIONS[sent.step.session], number_in_session(execution, sent) + 1)
}

fn number_in_session(execution: &Execution, sent: &Sent) -> usize {
    execution.of_session(sent.step.session).take_while(|it| !std::ptr::eq(*it, sent)).count()
}

/// Describes the first answer in which another execution differs, and its tables.
fn differences(execution: &Execution, other: &Execution) -> String {
    let mut parts = Vec::new();
    if let Some((sent, changed)) = execution.pairs(other).find(|(one, other)| !one.agrees_with(other)) {
        parts.push(format!("{} gets {}", label(execution, sent), changed.answer));
    }
    if execution.tables != other.tables {
        parts.push(format!("the tables end with {}", other.tables));
    }
    parts.join(", and ")
}

impl Script<'_> {
    fn sql(&self, sent: &Sent) -> &str {
        let mut planned = self.plan.steps.iter().filter(|step| step.session == sent.step.session);
        match planned.nth(number_in_session(self.execution, sent)) {
            Some(step) if sent.step.sql != ROLLBACK => &step.sql,
            _ => ROLLBACK,
        }
    }

    fn statements(&self) -> Vec<String> {
        let steps = self.execution.sent.iter().map(|sent| self.sql(sent).to_owned());
        self.plan.create.iter().chain(&self.plan.begin).cloned().chain(steps).collect()
    }

    fn answer(&self, position: usize) -> String {
        let Sent { answer, answered_after, has_waited, .. } = &self.execution.sent[position];
        if *answered_after > position {
            format!("waits for {}, then {answer}", label(self.execution, &self.execution.sent[*answered_after]))
        } else if *has_waited {
            format!("waits, then {answer}")
        } else {
            answer.to_string()
        }
    }

    fn has_ended(&self) -> bool {
        self.execution.tables.rows.is_some()
    }

    fn sentences(&self) -> Vec<String> {
        let Plan { create, fill, begin, .. } = &self.plan;
        let mut lines = vec![
            format!("The tables: {};", [&create[..], fill].concat().join("; ")),
            format!("Each session begins with: {};", begin.join("; ")),
        ];
        for (position, sent) in self.execution.sent.iter().enumerate() {
            lines.push(format!("{}: {}; -- {}", label(self.execution, sent), self.sql(sent), self.answer(position)));
        }
        lines.extend(self.has_ended().then(|| format!("The tables end with {}.", self.execution.tables)));
        lines
    }

    /// Returns the input for PostgreSQL's isolationtester, with the answers that Whitewater got as comments.
    fn spec(&self) -> String {
        let Plan { create, fill, begin, dump, .. } = &self.plan;
        let block = |statements: &[String]| String::from_iter(statements.iter().map(|sql| format!("  {sql};\n")));
        let drop = drop_tables(Grammar::of(Dialect::Postgres), &TABLES.map(str::to_owned));
        let mut text = format!("setup {{\n{}{}}}\n", block(create), block(fill));
        text += &format!("teardown {{\n  SET client_min_messages = warning;\n{}}}\n", block(&drop));
        for (session, name) in SESSIONS.iter().enumerate() {
            let steps = self.execution.sent.iter().enumerate().filter(|(_, sent)| sent.step.session == session);
            for (number, (position, sent)) in steps.enumerate() {
                if number == 0 {
                    text += &format!("\nsession {name}\nsetup {{ {}; }}\n", begin.join("; "));
                }
                let answer = self.answer(position).replace('\n', " ");
                text += &format!("step {} {{ {}; }}  # {answer}\n", label(self.execution, sent), self.sql(sent));
            }
        }
        let mut order = Vec::from_iter(self.execution.sent.iter().map(|sent| label(self.execution, sent)));
        if self.has_ended() {
            text += &format!("\nsession reader\nstep tables {{ {dump}; }}  # {}\n", self.execution.tables);
            order.push("tables".to_owned());
        }
        text + &format!("\npermutation {}\n", order.join(" "))
    }
}
