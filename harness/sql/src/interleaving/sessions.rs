//! Sends the steps of several sessions in a given order. A step begins only when each earlier one has its answer, or when the
//! server says that it waits for a lock.

use super::{
    grammar::{Grammar, WaitQuery},
    judge::{Answer, Sent},
    plan::{SESSIONS_MAX, Step},
};
use crate::{
    Database, Isolation, Login, Settings,
    error::Error,
    template::fill_with,
    wire::{Connection, Reply},
};
use std::{future::poll_fn, sync::atomic::Ordering::Relaxed, task::Poll, time::Duration};
use tokio::time::{Instant, timeout};
use whitewater_model::future::BoxFuture;

pub const OWN_DATABASE: &str = "whitewater_scripts";
/// The time after which the server is first asked why an answer has not come, and the longest time between two questions.
const QUESTION_MIN: Duration = Duration::from_millis(1);
const QUESTION_MAX: Duration = Duration::from_millis(20);
/// A statement on a few rows hangs if the server has said so often that it uses a CPU for it. That takes four seconds or more,
/// and longer on a busy machine.
const COMPUTING_MAX: u32 = 200;
/// InnoDB answers a query of its table of transactions from a cache, unless the last one is 100 ms ago.
const CACHE_TIME: Duration = Duration::from_millis(110);

/// The reasons why steps have no answers.
#[derive(Debug)]
pub enum Trouble {
    Lost,
    Hang,
    /// It says nothing about the case.
    Other(Error),
}

/// Chooses the steps. `is_idle` tells which sessions await no answer.
pub trait Order: Send {
    fn has_next(&self, is_idle: [bool; SESSIONS_MAX]) -> bool;

    /// Also returns the statements that have to come before the step.
    fn next(&mut self, is_idle: [bool; SESSIONS_MAX]) -> (Vec<String>, Step);

    /// Receives each step with its answer.
    fn note(&mut self, sent: &mut Sent);
}

impl From<Trouble> for Error {
    fn from(trouble: Trouble) -> Error {
        match trouble {
            Trouble::Lost => Error::Unfit("the server has ended a connection"),
            Trouble::Hang => Error::Unfit("a statement has not ended"),
            Trouble::Other(error) => error,
        }
    }
}

enum State {
    Idle(Connection),
    /// With the position of its step among those that were sent.
    Running(usize, BoxFuture<'static, (Connection, Result<Reply, Error>)>),
}

struct Session {
    id: u64,
    /// `None` only while it changes.
    state: Option<State>,
}

impl Session {
    fn running(&self) -> Option<usize> {
        if let Some(State::Running(position, _)) = self.state { Some(position) } else { None }
    }
}

/// After any [`Trouble`], its sessions are in an unknown state, and it has to be dropped.
pub struct Sessions {
    grammar: &'static Grammar,
    /// Creates and reads the tables, and asks about the others.
    control: Connection,
    all: Vec<Session>,
    patience: Duration,
    /// The time from which InnoDB's table is up to date. The sessions before these may have read it.
    cache_end: Instant,
}

async fn connect(database: &Database, name: &str, grammar: &Grammar) -> Result<Connection, Error> {
    let Settings { dialect, port, login, .. } = &database.settings;
    let server = database.servers().pop().ok_or(Error::Unfit("no server has started"))?;
    let login = Login { database: name.to_owned(), ..login.clone() };
    let mut connection = Connection::open(*dialect, (server.host, *port).into(), &login).await?;
    for statement in &grammar.statements.session {
        match connection.query(statement).await {
            Err(error) if error.ends_session() => return Err(error),
            _ => {}
        }
    }
    Ok(connection)
}

impl Sessions {
    /// Connects to the database with this name.
    pub async fn open(database: &Database, name: &str) -> Result<Sessions, Error> {
        timeout(database.patience, Sessions::connect(database, name)).await.unwrap_or(Err(Error::Timeout))
    }

    /// Connects to a database that Whitewater has created. The error of an existing one with that name is a refusal.
    pub async fn open_own(database: &Database) -> Result<Sessions, Error> {
        if !database.has_own_database.load(Relaxed) {
            let mut sessions = Sessions::open(database, &database.settings.login.database).await?;
            sessions.ask(&[format!("CREATE DATABASE {OWN_DATABASE}")]).await?;
            database.has_own_database.store(true, Relaxed);
        }
        Sessions::open(database, OWN_DATABASE).await
    }

    /// Removes all objects of that database, and all that the sessions have kept. Gives them this level.
    pub async fn empty_own(&mut self, level: Isolation) -> Result<(), Error> {
        let filled = |templates: &[String]| {
            let fill = |it: &String| fill_with(it, &[("level", &level.keywords()), ("database", &OWN_DATABASE)]);
            Vec::from_iter(templates.iter().map(fill))
        };
        self.ask(&filled(&self.grammar.scripts.empty)).await?;
        let statements = filled(&self.grammar.scripts.session);
        for session in &mut self.all {
            let Some(State::Idle(connection)) = &mut session.state else { unreachable!("no step runs") };
            timeout(self.patience, connection.query_all(&statements)).await.unwrap_or(Err(Error::Timeout))?;
        }
        Ok(())
    }

    async fn connect(database: &Database, name: &str) -> Result<Sessions, Error> {
        let grammar = Grammar::of(database.settings.dialect);
        let mut all = Vec::new();
        for _ in 0..SESSIONS_MAX {
            let mut connection = connect(database, name, grammar).await?;
            let id =
                connection.query(&grammar.statements.session_id).await?.first_value().and_then(|id| id.parse().ok());
            let id = id.ok_or(Error::Unfit("the server has no number for a session"))?;
            all.push(Session { id, state: Some(State::Idle(connection)) });
        }
        let control = connect(database, name, grammar).await?;
        Ok(Sessions { grammar, control, all, patience: database.patience, cache_end: Instant::now() + CACHE_TIME })
    }

    /// Sends statements outside of the transactions of a case.
    pub async fn ask(&mut self, statements: &[String]) -> Result<Reply, Error> {
        timeout(self.patience, self.control.query_all(statements)).await.unwrap_or(Err(Error::Timeout))
    }

    /// Adds each step to `sent` when it begins. The last step of each session has to end its transaction.
    pub async fn interleave(&mut self, order: &mut dyn Order, sent: &mut Vec<Sent>) -> Result<(), Trouble> {
        assert!(sent.is_empty());
        while order.has_next(self.idle()) {
            let (before, step) = order.next(self.idle());
            self.start(&before, step, sent);
            self.settle(order, sent).await?;
        }
        assert!(self.ids().is_empty());
        Ok(())
    }

    fn idle(&self) -> [bool; SESSIONS_MAX] {
        std::array::from_fn(|session| self.all[session].running().is_none())
    }

    fn start(&mut self, before: &[String], step: Step, sent: &mut Vec<Sent>) {
        let session = &mut self.all[step.session];
        let Some(State::Idle(mut connection)) = session.state.take() else { unreachable!("the session has no step") };
        let statements = [before, std::slice::from_ref(&step.sql)].concat();
        let answer = Box::pin(async move {
            let result = connection.query_all(&statements).await;
            (connection, result)
        });
        session.state = Some(State::Running(sent.len(), answer));
        sent.push(Sent { step, answer: Answer::Missing, has_waited: false, answered_after: sent.len() });
    }

    /// Returns the IDs of the sessions that have no answer yet.
    fn ids(&self) -> Vec<u64> {
        self.all.iter().filter(|session| session.running().is_some()).map(|session| session.id).collect()
    }

    /// Waits until the next step may begin, or until all have their answers.
    async fn settle(&mut self, order: &mut dyn Order, sent: &mut [Sent]) -> Result<(), Trouble> {
        let (start, mut computing) = (Instant::now(), 0);
        while !self.ids().is_empty() {
            let pause = (start.elapsed() / 2).clamp(QUESTION_MIN, QUESTION_MAX);
            if let Ok((position, result)) = timeout(pause, self.next_answer()).await {
                (sent[position].answer, sent[position].answered_after) = (self.answer(result)?, sent.len() - 1);
                order.note(&mut sent[position]);
                continue;
            }
            let waiting = self.waiting().await?;
            for position in self.all.iter().filter(|it| waiting.contains(&it.id)).filter_map(Session::running) {
                sent[position].has_waited = true;
            }
            if self.ids().iter().all(|id| waiting.contains(id)) && order.has_next(self.idle()) {
                break;
            }
            if pause == QUESTION_MAX && !self.ask_for_ids(&self.grammar.statements.computing).await?.is_empty() {
                computing += 1;
            }
            if computing == COMPUTING_MAX {
                return Err(self.hang_or_wait().await);
            }
            if start.elapsed() > self.patience {
                return Err(Trouble::Other(Error::Timeout));
            }
        }
        Ok(())
    }

    /// A server may hide a wait. So a statement hangs only if it does not end after the transactions of all idle sessions.
    async fn hang_or_wait(&mut self) -> Trouble {
        self.all.retain(|session| session.running().is_some());
        match timeout(QUESTION_MAX * COMPUTING_MAX / 2, self.next_answer()).await {
            Ok(_) => Trouble::Other(Error::Unfit("the server has not told that a statement waits")),
            Err(_) => Trouble::Hang,
        }
    }

    /// Dropping this future loses no answer, because each session keeps its own.
    async fn next_answer(&mut self) -> (usize, Result<Reply, Error>) {
        poll_fn(|context| {
            for session in &mut self.all {
                if let Some(State::Running(position, answer)) = &mut session.state
                    && let Poll::Ready((connection, result)) = answer.as_mut().poll(context)
                {
                    let position = *position;
                    session.state = Some(State::Idle(connection));
                    return Poll::Ready((position, result));
                }
            }
            Poll::Pending
        })
        .await
    }

    fn answer(&self, result: Result<Reply, Error>) -> Result<Answer, Trouble> {
        match result {
            Ok(reply) => Ok(Answer::Done(reply)),
            Err(Error::RolledBack) => Ok(Answer::RolledBack),
            Err(error) if error.ends_session() => Err(Trouble::Lost),
            Err(Error::Server { code, message, .. }) => {
                Ok(Answer::Failed { kind: self.grammar.errors.kind(&code), code, message })
            }
            Err(error) => Err(Trouble::Other(error)),
        }
    }

    async fn waiting(&mut self) -> Result<Vec<u64>, Trouble> {
        match &self.grammar.statements.waiting {
            WaitQuery::Ids(query) => self.ask_for_ids(query).await,
            WaitQuery::Innodb { status, ids } => {
                let waiting = waiting_in_status(&self.ask_about(status).await?.rows().concat().concat());
                if self.ids().iter().all(|id| waiting.contains(id)) || Instant::now() < self.cache_end {
                    return Ok(waiting);
                }
                let waiting = self.ask_for_ids(ids).await?;
                self.cache_end = Instant::now() + CACHE_TIME;
                Ok(waiting)
            }
        }
    }

    async fn ask_for_ids(&mut self, query: &str) -> Result<Vec<u64>, Trouble> {
        Ok(self.ask_about(query).await?.rows().concat().iter().filter_map(|id| id.parse().ok()).collect())
    }

    /// A crash may end this connection before that of the step.
    async fn ask_about(&mut self, query: &str) -> Result<Reply, Trouble> {
        let ids = Vec::from_iter(self.ids().iter().map(u64::to_string)).join(", ");
        self.ask(&[fill_with(query, &[("ids", &ids)])]).await.map_err(|error| match error {
            Error::Timeout => Trouble::Other(error),
            _ if error.ends_session() => Trouble::Lost,
            _ => Trouble::Other(error),
        })
    }
}

/// Returns the IDs of the sessions that wait for a lock. The report also has the last deadlock, before this list.
pub fn waiting_in_status(status: &str) -> Vec<u64> {
    let list = status.split_once("LIST OF TRANSACTIONS").unwrap_or_default().1;
    let id = |transaction: &str| transaction.split_once(" thread id ")?.1.split(',').next()?.parse().ok();
    list.split("---TRANSACTION").filter(|transaction| transaction.contains("\nLOCK WAIT")).filter_map(id).collect()
}
