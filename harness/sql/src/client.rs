//! The client of one process. It reads at its home. If that is a replica, it writes at a node that is not.

use crate::{
    Database,
    selection::{Chooser, Rng},
    session::Session,
    step::{FIRST_OTHER_ID, Step},
    transaction::Transaction,
};
use serde_json::Value;
use std::{
    sync::{Arc, atomic::Ordering::SeqCst},
    time::Duration,
};
use tokio::time::Instant;
use whitewater_engine::client::{Answer, Client, ClientSpec};
use whitewater_model::{
    future::BoxFuture,
    history::Invocation,
    outcome::{CallError, Completion},
    seed,
    store::Sender,
};

pub(crate) struct SqlClient {
    database: Arc<Database>,
    spec: ClientSpec,
    rng: Rng,
    /// The session at each node of `spec`.
    sessions: Vec<Option<Session>>,
    /// The positions of the nodes for the transactions that only read, and for the others.
    reader: usize,
    writer: usize,
}

impl SqlClient {
    pub fn new(database: Arc<Database>, spec: ClientSpec) -> SqlClient {
        let rng = seed::rng(database.seed, &format!("forms/{}", spec.process));
        let sessions = spec.nodes.iter().map(|_| None).collect();
        SqlClient { database, rng, sessions, reader: spec.home(), writer: spec.home(), spec }
    }

    /// Returns whether the node is a replica.
    async fn connect(&mut self, position: usize, deadline: Instant) -> Result<bool, CallError> {
        if let Some(session) = self.sessions[position].as_ref().filter(|session| session.is_usable()) {
            return Ok(session.is_replica);
        }
        let node = &self.spec.nodes[position];
        let level = self.database.settings.isolation;
        let opened = Session::open(&self.database, (&node.name, node.address.ip()), level, deadline).await;
        let session = opened.map_err(|error| CallError::Unavailable(error.to_string()))?;
        Ok(self.sessions[position].insert(session).is_replica)
    }

    async fn find_writer(&mut self, deadline: Instant) -> Result<(), CallError> {
        for _ in 0..self.sessions.len() {
            if !self.connect(self.writer, deadline).await? {
                return Ok(());
            }
            // The next session asks again, because a replica may have been promoted by then.
            self.sessions[self.writer] = None;
            self.writer = (self.writer + 1) % self.sessions.len();
        }
        Err(CallError::Unavailable("all nodes are read-only".to_owned()))
    }

    async fn perform(&mut self, steps: &[Step<'_>], writes: bool, deadline: Instant) -> Result<Vec<Value>, CallError> {
        for (_, id) in steps.iter().flat_map(|step| &step.keys).filter(|(_, id)| *id < FIRST_OTHER_ID) {
            self.database.highest_id.fetch_max(*id, SeqCst);
        }
        let position = if writes {
            self.find_writer(deadline).await?;
            self.writer
        } else {
            self.connect(self.reader, deadline).await?;
            self.reader
        };
        let session = self.sessions[position].as_mut().expect("it was connected");
        session.begin_unit(Sender::Client(self.spec.process), deadline.saturating_duration_since(Instant::now()));
        let chooser = Chooser { selection: self.database.forms(), rng: Some(&mut self.rng), used: Vec::new() };
        let mut transaction = Transaction { session, chooser };
        let results = transaction.run(steps).await;
        let mut journal = self.database.journal();
        if let (Err(error), true) = (&results, transaction.session.is_replica) {
            journal.replica_error = Some(error.to_string());
        }
        let results = results?;
        journal.count(&transaction.chooser.used);
        if transaction.session.is_replica {
            *journal.replica_reads.get_or_insert(0) += 1;
        }
        results.ok_or_else(|| CallError::Refused("the client rolled back on purpose".to_owned()))
    }
}

impl Client for SqlClient {
    fn call<'a>(&'a mut self, operation: &'a Invocation, timeout: Duration) -> BoxFuture<'a, Answer> {
        Box::pin(async move {
            let steps =
                operation.value.as_array().and_then(|steps| steps.iter().map(Step::parse).collect::<Option<Vec<_>>>());
            let writes = steps.iter().flatten().any(Step::writes);
            let results = match &steps {
                Some(steps) => self.perform(steps, writes, Instant::now() + timeout).await,
                None => Err(CallError::Refused("this is no transaction on lists".to_owned())),
            };
            let position = if writes { &mut self.writer } else { &mut self.reader };
            let node = self.spec.nodes[*position].name.clone();
            if results.as_ref().is_err_and(CallError::is_unavailable) {
                *position = (*position + 1) % self.spec.homes;
            }
            Answer::of(results.map(|results| completion(operation, results)), operation, node)
        })
    }
}

fn completion(operation: &Invocation, results: Vec<Value>) -> Completion {
    let mut steps = operation.value.clone();
    for (position, result) in results.into_iter().enumerate() {
        steps[position][2] = result;
    }
    Completion::ok(steps)
}
