//! Runs scripts in a database that Whitewater has created for them. Each run begins with the user's schema.

use super::{
    client::Client,
    compare::Run,
    orders::{Choices, ChosenOrder},
    script::{Application, INVARIANT, SCHEMA, Script, Statement, in_file},
};
use crate::{
    Database, Isolation,
    error::Error,
    interleaving::{
        grammar::{Grammar, ScriptStatements},
        sessions::{OWN_DATABASE, Sessions},
    },
    wire::Reply,
};

/// Each run reads all rows, and a failure shows them.
const ROWS_MAX: usize = 10_000;

#[derive(Debug, thiserror::Error)]
pub enum Stop {
    /// A sentence that names a file of the user.
    #[error("{0}")]
    Mistake(String),
    #[error("{0}")]
    Server(#[from] Error),
}

/// The scripts of the two sessions, and the choices for their random numbers.
#[derive(Clone, Copy)]
pub struct Pair<'a> {
    pub scripts: [&'a Script; 2],
    /// Whether the second session has each two of its numbers in the other order.
    pub swaps_draws: bool,
}

pub struct Workbench<'a> {
    pub application: &'a Application,
    sessions: Sessions,
    statements: &'static ScriptStatements,
    pub level: Isolation,
}

impl<'a> Workbench<'a> {
    pub async fn open(database: &Database, application: &'a Application) -> Result<Workbench<'a>, Stop> {
        let sessions = Sessions::open_own(database).await.map_err(|error| match error.ends_session() {
            true => Stop::Server(error),
            false => Stop::Mistake(format!("the scripts need a new database, named {OWN_DATABASE}: {error}")),
        })?;
        let statements = &Grammar::of(database.settings.dialect).scripts;
        Ok(Workbench { application, sessions, statements, level: database.settings.isolation })
    }

    /// Runs these sessions one after the other. With `skips_numbers`, the sequences give other numbers than usual.
    pub async fn serial(&mut self, pair: Pair<'_>, sessions: &[usize], skips_numbers: bool) -> Result<Run, Stop> {
        self.reset(skips_numbers).await?;
        Ok(self.run(pair, sessions, &sessions[..sessions.len().min(1)]).await?.0)
    }

    /// Also returns all choices that it has made.
    pub async fn interleaved(&mut self, pair: Pair<'_>, choices: &[usize]) -> Result<(Run, Choices), Stop> {
        self.reset(false).await?;
        self.run(pair, &[0, 1], choices).await
    }

    async fn run(&mut self, pair: Pair<'_>, sessions: &[usize], choices: &[usize]) -> Result<(Run, Choices), Stop> {
        let client = |session| Client::new(pair.scripts[session], session, pair.swaps_draws && session == 1);
        let mut order = ChosenOrder::new([0, 1].map(|it| sessions.contains(&it).then(|| client(it))), choices);
        let mut run = Run::default();
        self.sessions.interleave(&mut order, &mut run.sent).await.map_err(Error::from)?;
        run.clients = order.clients.map(|client| client.map(|it| it.result).unwrap_or_default());
        for name in self.sessions.ask(std::slice::from_ref(&self.statements.tables)).await?.rows().concat() {
            let rows = self.sessions.ask(&[format!("SELECT * FROM {name} LIMIT {}", ROWS_MAX + 1)]).await?;
            if rows.rows().len() > ROWS_MAX {
                return Err(Stop::Mistake(format!("the table {name} has more than the limit of {ROWS_MAX} rows")));
            }
            run.tables.insert(name, rows);
        }
        for query in &self.application.invariant {
            let reply = self.ask(INVARIANT, query).await?;
            if reply.rows.is_none() {
                let text = "this is no query; it has to return the rows that break the invariant".to_owned();
                return Err(Stop::Mistake(in_file(INVARIANT, (query.line, text))));
            }
            run.broken = run.broken.or((!reply.rows().is_empty()).then_some((query.line, reply)));
        }
        Ok((run, order.made))
    }

    async fn reset(&mut self, skips_numbers: bool) -> Result<(), Stop> {
        self.sessions.empty_own(self.level).await?;
        let schema = Vec::from_iter(self.application.schema.iter().map(|statement| statement.sql.clone()));
        // The lexer may split the body of a function. Only one message with all statements is sure to have it whole.
        if let Err(error) = self.sessions.ask(&schema).await {
            self.sessions.ask(&["ROLLBACK".to_owned()]).await?;
            self.sessions.empty_own(self.level).await?;
            for statement in &self.application.schema {
                self.ask(SCHEMA, statement).await?;
            }
            return Err(Stop::Mistake(format!("{SCHEMA} has to run as one transaction: {error}")));
        }
        self.sessions.ask(&self.statements.after_schema).await?;
        if skips_numbers {
            for statement in
                self.sessions.ask(std::slice::from_ref(&self.statements.skip_numbers)).await?.rows().concat()
            {
                self.sessions.ask(&[statement]).await?;
            }
        }
        Ok(())
    }

    async fn ask(&mut self, file: &str, Statement { line, sql, .. }: &Statement) -> Result<Reply, Stop> {
        self.sessions.ask(std::slice::from_ref(sql)).await.map_err(|error| match error.ends_session() {
            true => Stop::Server(error),
            false => Stop::Mistake(in_file(file, (*line, error.to_string()))),
        })
    }
}
