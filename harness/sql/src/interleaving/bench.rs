//! Runs a case on a server, and decides about it.

use super::{
    case,
    grammar::{ErrorKind, Grammar, Names, TABLES},
    judge::{self, Answer, Comparison, Execution, Skip},
    plan::{Plan, PlannedOrder, Step, WrittenCase, renamed},
    sessions::{Sessions, Trouble},
};
use crate::{Database, error::Error, template::fill_with};
use whitewater_model::mask::masked;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Symptom {
    TwinsDiffer,
    NoSerialOrder,
    /// With its message, without the words that change.
    InternalError(String),
    Crash,
    Hang,
}

/// A case that a correct server cannot have run in this way.
#[derive(Clone, Debug)]
pub struct Alarm {
    pub symptom: Symptom,
    /// Those of the twins, up to the one that has failed. Those of the serial orders follow.
    pub executions: Vec<Execution>,
}

impl Alarm {
    /// Returns whether its symptom shows in the output of isolationtester.
    pub fn is_visible(&self) -> bool {
        self.executions[1..].iter().all(|other| self.executions[0].differs_visibly(other))
            || !matches!(self.symptom, Symptom::TwinsDiffer | Symptom::NoSerialOrder)
    }
}

pub enum Outcome {
    Passed,
    /// With the error that has caused it, if there is one.
    Skipped(Skip, Option<String>),
    Alarm(Alarm),
}

/// The reason why no further execution of a case is needed.
enum Stop {
    Skipped(Skip, Option<String>),
    Symptom(Symptom),
    Error(Error),
}

impl From<Error> for Stop {
    fn from(error: Error) -> Stop {
        Stop::Error(error)
    }
}

pub struct Bench {
    sessions: Sessions,
    grammar: &'static Grammar,
    /// The names of the tables of each twin, and the statements that have created them.
    tables: [[String; 2]; 2],
    created: [Vec<String>; 2],
    /// Those of the last case, unless an alarm has them.
    pub executions: Vec<Execution>,
}

/// A statement that hangs keeps its locks, so later cases need tables of another generation.
fn table_names(generation: u32) -> [[String; 2]; 2] {
    [0, 1].map(|twin| TABLES.map(|name| format!("ww_{name}{}", 2 * generation + twin)))
}

pub fn drop_tables(grammar: &Grammar, tables: &[String]) -> Vec<String> {
    let of_table = |table: &String| {
        Vec::from_iter(grammar.statements.drop.iter().map(|statement| fill_with(statement, &[("table", table)])))
    };
    tables.iter().flat_map(of_table).collect()
}

impl Bench {
    pub async fn open(database: &Database, generation: u32) -> Result<Bench, Error> {
        Ok(Bench {
            sessions: Sessions::open(database, &database.settings.login.database).await?,
            grammar: Grammar::of(database.settings.dialect),
            tables: table_names(generation),
            created: Default::default(),
            executions: Vec::new(),
        })
    }

    /// Returns the probes that the server accepts.
    pub async fn probe(&mut self) -> Result<Names, Error> {
        let [t, u] = self.tables[0].clone();
        self.create(0, &[case::create(&t, &[]), case::create(&u, &[])].concat()).await?;
        let mut abilities = Names::new();
        for (name, statement) in &self.grammar.probes {
            match self.sessions.ask(&[fill_with(statement, &[("t", &t), ("u", &u)])]).await {
                Ok(_) => _ = abilities.insert(name),
                Err(error) if error.ends_session() => return Err(error),
                Err(_) => {}
            }
        }
        Ok(abilities)
    }

    /// Lets the next case begin with new tables, as a user's replay does. Earlier cases leave dead rows, which change plans.
    pub fn forget_tables(&mut self) {
        self.created = Default::default();
    }

    pub async fn remove_tables(&mut self) -> Result<(), Error> {
        self.sessions.ask(&drop_tables(self.grammar, self.tables.as_flattened())).await.map(drop)
    }

    /// After an error, a crash or a hang, the bench has to be dropped.
    pub async fn run(&mut self, case: &WrittenCase) -> Result<Outcome, Error> {
        let mut executions = Vec::new();
        let compared = self.compare(case, &mut executions).await;
        self.executions = executions;
        match compared {
            Ok(()) => Ok(Outcome::Passed),
            Err(Stop::Skipped(skip, error)) => Ok(Outcome::Skipped(skip, error)),
            Err(Stop::Symptom(symptom)) => {
                Ok(Outcome::Alarm(Alarm { symptom, executions: std::mem::take(&mut self.executions) }))
            }
            Err(Stop::Error(error)) => Err(error),
        }
    }

    async fn compare(&mut self, case: &WrittenCase, executions: &mut Vec<Execution>) -> Result<(), Stop> {
        for (twin, plan) in case.twins.iter().enumerate() {
            self.execute(twin, plan, executions).await?;
        }
        let (comparison, symptom) = match &executions[..] {
            [one, other] => {
                let keeps_meaning = self.grammar.waits_keep_meaning;
                (judge::compare_twins(one, other, keeps_meaning, case.depends_on_locks), Symptom::TwinsDiffer)
            }
            _ => (self.compare_with_orders(case, executions).await?, Symptom::NoSerialOrder),
        };
        match comparison {
            Comparison::Same => Ok(()),
            Comparison::Skipped(skip) => Err(Stop::Skipped(skip, None)),
            Comparison::Different => Err(Stop::Symptom(symptom)),
        }
    }

    async fn compare_with_orders(
        &mut self,
        case: &WrittenCase,
        executions: &mut Vec<Execution>,
    ) -> Result<Comparison, Stop> {
        let plan = &case.twins[0];
        if let Some(skip) = judge::serial_obstacle(&executions[0], case.depends_on_locks) {
            return Ok(Comparison::Skipped(skip));
        }
        let mut result = Comparison::Different;
        for order in judge::orders(&executions[0].committed()) {
            let of_session = |session: &usize| Vec::from_iter(plan.steps.iter().filter(|it| it.session == *session));
            let steps: Vec<Step> = order.iter().flat_map(of_session).cloned().collect();
            self.execute(0, &Plan { steps, ..plan.clone() }, executions).await?;
            match judge::compare_serial(&executions[0], &executions[executions.len() - 1]) {
                Comparison::Same => return Ok(Comparison::Same),
                Comparison::Different => {}
                skipped => result = skipped,
            }
        }
        Ok(result)
    }

    async fn create(&mut self, twin: usize, statements: &[String]) -> Result<(), Error> {
        self.created[twin].clear();
        self.sessions.ask(&[&drop_tables(self.grammar, &self.tables[twin])[..], statements].concat()).await?;
        self.created[twin] = statements.to_vec();
        Ok(())
    }

    async fn execute(&mut self, twin: usize, plan: &Plan, executions: &mut Vec<Execution>) -> Result<(), Stop> {
        let tables = self.tables[twin].clone();
        let tables = tables.each_ref().map(String::as_str);
        let plan = &plan.with_tables(tables);
        let mut reset = Vec::new();
        if self.created[twin] == plan.create {
            reset.extend_from_slice(&plan.clear);
        } else {
            match self.create(twin, &plan.create).await {
                Err(error) if !error.ends_session() => {
                    return Err(Stop::Skipped(Skip::Refused, Some(error.to_string())));
                }
                created => created?,
            }
        }
        reset.extend_from_slice(&plan.fill);
        self.sessions.ask(&reset).await?;

        let execution = executions.push_mut(Execution::default());
        let order = &mut PlannedOrder::new(plan, self.grammar.conflicts_end_transactions);
        let ended = self.sessions.interleave(order, &mut execution.sent).await;
        for sent in &mut execution.sent {
            sent.step.sql = renamed(&sent.step.sql, tables, TABLES);
            if let Answer::Failed { message, .. } = &mut sent.answer {
                *message = renamed(message, tables, TABLES);
            }
        }
        match ended {
            Ok(()) => {}
            Err(Trouble::Lost) => return Err(Stop::Symptom(Symptom::Crash)),
            Err(Trouble::Hang) => return Err(Stop::Symptom(Symptom::Hang)),
            Err(Trouble::Other(error)) => return Err(error.into()),
        }
        execution.tables = self.sessions.ask(std::slice::from_ref(&plan.dump)).await?;
        if let Some(Answer::Failed { message, .. }) = execution.first_with(ErrorKind::Defect).map(|sent| &sent.answer) {
            return Err(Stop::Symptom(Symptom::InternalError(without_names(message))));
        }
        match execution.obstacle() {
            Some((skip, sent)) => Err(Stop::Skipped(skip, Some(sent.answer.to_string()))),
            None => Ok(()),
        }
    }
}

/// The quoted name of a table or a partition depends on the twin.
fn without_names(message: &str) -> String {
    masked(
        &Vec::from_iter(message.split(' ').map(|word| if word.starts_with(['"', '\'']) { "0" } else { word }))
            .join(" "),
    )
}
