//! Runs one transaction, and decides its outcome.

use crate::{
    catalog::{Form, Frame},
    error::Error,
    selection::Chooser,
    session::Session,
    step::{Action, Execution, Step},
    template::fill_with,
};
use rand::RngExt;
use serde_json::Value;
use std::{sync::atomic::Ordering::Relaxed, time::Duration};
use tokio::time::sleep;
use whitewater_model::{lock, outcome::CallError};

/// The name of a prepared transaction is this prefix and the number of its unit.
pub(crate) const NAME_PREFIX: &str = "whitewater-";
/// Other clients complete a few transactions in this time.
const PAUSE_MS_MAX: u64 = 8;

pub(crate) struct Transaction<'a> {
    pub session: &'a mut Session,
    pub chooser: Chooser<'a>,
}

impl Transaction<'_> {
    /// Returns the result of each step, or `None` if the frame has rolled them back on purpose.
    pub async fn run(&mut self, steps: &[Step<'_>]) -> Result<Option<Vec<Value>>, CallError> {
        let writes = steps.iter().any(Step::writes);
        let frame = self.chooser.choose(|entry| entry.frame.as_ref().filter(|frame| frame.writes != Some(!writes)));
        let result = match (self.run_steps(frame, steps).await, &frame.commit) {
            (Err(error), _) => Err(error.before_commit()),
            (Ok(_), None) => Ok(None),
            (Ok(results), Some(commit)) => self.commit(frame, commit).await.map(|()| Some(results)),
        };
        match &result {
            Ok(Some(_)) => {}
            Err(error) if !error.is_definite() => self.session.close(),
            _ => self.roll_back(frame).await,
        }
        result
    }

    async fn run_steps(&mut self, frame: &Frame, steps: &[Step<'_>]) -> Result<Vec<Value>, Error> {
        self.send(&frame.begin).await?;
        if frame.writes != Some(false) && !self.session.database.is_under_load.load(Relaxed) {
            self.session.stay_at_primary().await?;
        }
        let may_lock = !self.session.is_replica && frame.writes != Some(false);
        let mut results = Vec::new();
        for step in steps {
            let result = self.run_step(step, may_lock && step.keys.len() == 1).await;
            self.session.row = None;
            if self.session.database.is_under_load.load(Relaxed) {
                self.session.database.journal().count_step(step.action, &result);
            }
            results.push(result?);
            self.pause().await;
        }
        Ok(results)
    }

    async fn run_step(&mut self, step: &Step<'_>, may_lock: bool) -> Result<Value, Error> {
        let form: &Form = self.chooser.choose(|entry| {
            let form = match step.action {
                Action::Append(_) => &entry.append,
                Action::Read | Action::Select(_) => &entry.read,
                Action::Exists => &entry.exists,
                Action::Delete => &entry.delete,
            };
            form.as_ref().filter(|form| may_lock || !form.locks)
        });
        let locks = step.writes() || form.locks;
        let path = self.chooser.choose(|entry| entry.path.as_ref().filter(|path| !(locks && path.only_reads)));
        let element_bytes = self.chooser.selection.value(|entry| entry.element_bytes);
        let execution = Execution { step, form, path, element_bytes };
        // A locking test for a row tries to insert it.
        self.session.row = (step.writes() || step.action == Action::Exists && locks).then_some(step.keys[0].1);
        if !step.writes() {
            return execution.run(self.session).await;
        }
        let mut result = Value::Null;
        for statement in self.chooser.choose(|entry| entry.wrap.as_ref()) {
            if statement == "{step}" {
                result = execution.run(self.session).await?;
            } else {
                self.session.query(&execution.fill(statement, &[])).await?;
            }
        }
        Ok(result)
    }

    async fn commit(&mut self, frame: &Frame, commit: &String) -> Result<(), CallError> {
        let commit = std::slice::from_ref(commit);
        if frame.prepare.is_empty() {
            return self.send(commit).await.map_err(Error::at_commit);
        }
        lock(&self.session.database.committing).insert(self.session.unit);
        let mut result = self.send(&frame.prepare).await.map_err(Error::at_commit);
        if result.is_ok() {
            self.pause().await;
            // After any error, the transaction may still be prepared, and is then committed later.
            result = self.send(commit).await.map_err(|error| CallError::Unclear(error.to_string()));
        }
        lock(&self.session.database.committing).remove(&self.session.unit);
        result
    }

    /// MySQL would commit an open transaction at the next BEGIN. So the session ends unless the rollback succeeds.
    async fn roll_back(&mut self, frame: &Frame) {
        let mut has_ended = false;
        for statement in frame.rollback.as_deref().unwrap_or(&["ROLLBACK".to_owned()]).chunks(1) {
            has_ended = self.send(statement).await.is_ok();
        }
        if !has_ended {
            self.session.close();
        }
    }

    async fn send(&mut self, statements: &[String]) -> Result<(), Error> {
        for statement in statements {
            let name = format!("{NAME_PREFIX}{}", self.session.unit);
            let sql = fill_with(statement, &[("level", &self.session.level.keywords()), ("name", &name)]);
            self.session.query(&sql).await?;
        }
        Ok(())
    }

    async fn pause(&mut self) {
        if self.chooser.selection.0.iter().any(|entry| entry.has_pauses)
            && let Some(rng) = &mut self.chooser.rng
            && rng.random_ratio(1, 4)
        {
            sleep(Duration::from_millis(rng.random_range(1..=PAUSE_MS_MAX))).await;
        }
    }
}
