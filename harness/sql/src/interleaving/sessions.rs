//! Sends the steps of several sessions in a given order. A step begins only when each earlier one has its answer, or when the
//! server says that it waits for a lock. The steps of a session that waits are put off.

use super::{
    case::{ROLLBACK, SESSIONS_MAX, Step},
    grammar::{Grammar, WaitQuery},
    judge::{Answer, Sent},
};
use crate::{
    Database,
    error::Error,
    template::fill_with,
    wire::{Connection, Reply},
};
use std::{future::poll_fn, net::IpAddr, task::Poll, time::Duration};
use tokio::time::{Instant, timeout};
use whitewater_model::future::BoxFuture;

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

async fn connect(database: &Database, host: IpAddr, grammar: &Grammar) -> Result<Connection, Error> {
    let mut connection = database.connect(host).await?;
    for statement in &grammar.statements.session {
        match connection.query(statement).await {
            Err(error) if error.ends_session() => return Err(error),
            _ => {}
        }
    }
    Ok(connection)
}

impl Sessions {
    pub async fn open(database: &Database, host: IpAddr) -> Result<Sessions, Error> {
        let grammar = Grammar::of(database.settings.dialect);
        let mut all = Vec::new();
        for _ in 0..SESSIONS_MAX {
            let mut connection = connect(database, host, grammar).await?;
            let id =
                connection.query(&grammar.statements.session_id).await?.first_value().and_then(|id| id.parse().ok());
            let id = id.ok_or(Error::Unfit("the server has no number for a session"))?;
            all.push(Session { id, state: Some(State::Idle(connection)) });
        }
        let control = connect(database, host, grammar).await?;
        Ok(Sessions { grammar, control, all, patience: database.patience, cache_end: Instant::now() + CACHE_TIME })
    }

    /// Sends statements outside of the transactions of a case.
    pub async fn ask(&mut self, statements: &[String]) -> Result<Reply, Error> {
        timeout(self.patience, self.control.query_all(statements)).await.unwrap_or(Err(Error::Timeout))
    }

    /// Adds each step to `sent` when it begins. Each session starts with `begin`, and its last step ends its transaction.
    pub async fn interleave(&mut self, begin: &[String], steps: &[Step], sent: &mut Vec<Sent>) -> Result<(), Trouble> {
        assert!(sent.is_empty());
        let mut left = steps.to_vec();
        while let Some(position) = self.next(&left) {
            let step = left.remove(position);
            let is_first = sent.iter().all(|earlier| earlier.step.session != step.session);
            self.start(if is_first { begin } else { &[] }, step, sent);
            self.settle(&mut left, sent).await?;
        }
        assert!(left.is_empty() && self.ids().is_empty());
        Ok(())
    }

    fn next(&self, left: &[Step]) -> Option<usize> {
        left.iter().position(|step| self.all[step.session].running().is_none())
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
    async fn settle(&mut self, left: &mut Vec<Step>, sent: &mut [Sent]) -> Result<(), Trouble> {
        let (start, mut computing) = (Instant::now(), 0);
        while !self.ids().is_empty() {
            let pause = (start.elapsed() / 2).clamp(QUESTION_MIN, QUESTION_MAX);
            if let Ok((position, result)) = timeout(pause, self.next_answer()).await {
                self.note_answer(position, result, left, sent)?;
                continue;
            }
            let waiting = self.waiting().await?;
            for position in self.all.iter().filter(|it| waiting.contains(&it.id)).filter_map(Session::running) {
                sent[position].has_waited = true;
            }
            if self.ids().iter().all(|id| waiting.contains(id)) && self.next(left).is_some() {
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

    fn note_answer(
        &self,
        position: usize,
        result: Result<Reply, Error>,
        left: &mut Vec<Step>,
        sent: &mut [Sent],
    ) -> Result<(), Trouble> {
        let answer = match result {
            Ok(mut reply) => {
                reply.rows.iter_mut().for_each(|rows| rows.sort());
                Answer::Done(reply)
            }
            Err(Error::RolledBack) => Answer::RolledBack,
            Err(error) if error.ends_session() => return Err(Trouble::Lost),
            Err(Error::Server { code, message, .. }) => {
                Answer::Failed { kind: self.grammar.errors.kind(&code), code, message }
            }
            Err(error) => return Err(Trouble::Other(error)),
        };
        let session = sent[position].step.session;
        // After a deadlock, MySQL would commit each further step by itself.
        if answer.ends_transaction()
            && let Some(next) = left.iter().position(|step| step.session == session)
        {
            let rollback = Step { sql: ROLLBACK.to_owned(), ..left[next].clone() };
            left.retain(|step| step.session != session);
            left.insert(next, rollback);
        }
        (sent[position].answer, sent[position].answered_after) = (answer, sent.len() - 1);
        Ok(())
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
