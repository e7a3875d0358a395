//! A client of the library in a case. It makes the calls of a careful application, and records them.

use super::{
    alarm::{Alarm, Goal, Symptom},
    case::{Habit, Scenario, name_of},
    fault::{Harm, Role},
    history::{OperationId, key},
    proxy::Proxy,
    scene::{INPUT, OUTPUT, PARTITIONS, Scene, Stop},
    trace::Importance,
};
use crate::{
    adapter::{Ability, Failure, Then, quoted},
    load::value_of,
};
use serde::{
    Deserialize,
    de::{DeserializeOwned, IgnoredAny},
};
use serde_json::{Map, Value, json};
use std::{collections::BTreeMap, pin::pin, sync::Arc, time::Duration};
use tokio::time::{sleep, sleep_until};
use whitewater_model::history::{Outcome, ProcessId};

/// Sends that are so far apart get batches of their own, which are under way at the same time.
const SEND_GAP: Duration = Duration::from_millis(10);
/// More records than this are handed to the library in one call.
const SINGLE_SENDS_MAX: usize = 10;

/// The answer of the library to a call.
pub type Called<T = ()> = Result<T, Failure>;
/// The offset after the last record of each partition.
pub type Offsets = BTreeMap<i32, i64>;

pub struct Client {
    scene: Arc<Scene>,
    role: Role,
    /// The number of the clients that had its role before.
    predecessors: u32,
    name: String,
    process: ProcessId,
    proxy: Arc<Proxy>,
    /// Whether it has to report an assignment before its first record, and has not done so yet.
    owes_assignment: bool,
    /// Its commit since its last poll, if that would also have succeeded after a rebalance in the background.
    pub unfenced_commit: Option<OperationId>,
}

#[derive(Deserialize)]
struct Steps {
    #[serde(default)]
    steps: Option<Vec<Step>>,
}

#[derive(Deserialize)]
#[serde(untagged, expecting = "a step is malformed")]
enum Step {
    Change(Change, Vec<i32>),
    Assigned(Change, Vec<i32>, Option<i64>),
    Records(Records, Vec<(i32, i64, String)>),
}

#[derive(Clone, Copy, PartialEq, serde::Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Change {
    Assigned,
    Revoked,
    Lost,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Records {
    Records,
}

#[derive(Deserialize)]
struct Flushed {
    results: Option<Vec<Sent>>,
}

#[derive(Deserialize)]
#[serde(untagged, expecting = "a result has neither an offset nor an error")]
enum Sent {
    Failed { text: String, then: Then },
    Stored { value: String, offset: i64 },
}

/// The partition and the offset of each record of a poll.
pub struct Polled(pub Vec<(i32, i64)>);

impl Polled {
    pub fn offsets(&self) -> Offsets {
        self.0.iter().map(|(partition, offset)| (*partition, offset + 1)).collect()
    }
}

pub fn commit_step(offsets: &Offsets) -> Vec<Value> {
    let offsets = Map::from_iter(offsets.iter().map(|(partition, offset)| (key(INPUT, *partition), json!(offset))));
    vec![json!("commit"), offsets.into()]
}

fn all_keys() -> Vec<Value> {
    (0..PARTITIONS).map(|partition| key(INPUT, partition).into()).collect()
}

impl Client {
    pub async fn open(scene: &Arc<Scene>, role: Role) -> Result<Client, Stop> {
        let mut client = Client::new(scene, role, 0);
        client.start().await?;
        Ok(client)
    }

    fn new(scene: &Arc<Scene>, role: Role, predecessors: u32) -> Client {
        let process = scene.history().new_process();
        let proxy = Proxy::new(scene, role, format!("{} (process {process})", name_of(role)));
        let name = format!("{}.{}.{predecessors}", scene.name, name_of(role));
        let owes_assignment = scene.has(Ability::Rebalances) && !scene.case.has(Habit::NoListener);
        Client {
            scene: Arc::clone(scene),
            role,
            predecessors,
            name,
            process,
            proxy,
            owes_assignment,
            unfenced_commit: None,
        }
    }

    /// Opens it, or else a successor.
    async fn start(&mut self) -> Result<(), Stop> {
        let (scene, since) = (Arc::clone(&self.scene), self.scene.now());
        let transactional_id = format!("{}-{}", scene.name, name_of(self.role));
        let mut settings = scene.case.settings(&scene.name, &scene.topic(INPUT), &transactional_id);
        loop {
            let bootstrap = self.proxy.bootstrap().map_err(|error| Stop::Spoiled(format!("no proxy: {error}")))?;
            settings["bootstrap"] = bootstrap.into();
            scene.add_client(&self.name, &self.proxy, settings["producer"]["transactional_id"].as_str());
            if settings.get("consumer").is_some() {
                scene.end(scene.begin(self.process, "subscribe", all_keys()), Outcome::Ok);
            }
            if self.call::<IgnoredAny>("open", settings.clone()).await?.is_ok() {
                return Ok(());
            }
            self.dismiss().await?;
            scene.wait_for(Goal::Open(self.role), since).await?;
        }
    }

    /// Closes it without a record in the history, and becomes its successor, which is not open yet.
    async fn dismiss(&mut self) -> Result<(), Stop> {
        let _may_fail = self.call::<IgnoredAny>("close", json!({})).await?;
        if !self.is_killed() {
            self.scene.forget_client(&self.name);
        }
        self.proxy.remove_client();
        *self = Client::new(&self.scene, self.role, self.predecessors + 1);
        Ok(())
    }

    fn is_killed(&self) -> bool {
        self.proxy.condition.borrow().is_gone
    }

    /// Replaces it if a failure demands that.
    pub async fn recover(&mut self, failure: &Failure) -> Result<(), Stop> {
        if failure.then != Then::Replace {
            return Ok(());
        }
        if !self.may_give_up() {
            self.scene.note(Stop::Alarm(Alarm::new(Symptom::GaveUp, &failure.text)));
        }
        self.replace().await
    }

    /// Transactions and groups have deadlines, after which a library may lack the knowledge to go on. A plain producer can
    /// always begin anew.
    fn may_give_up(&self) -> bool {
        let traffic = self.scene.traffic();
        let is_excuse = |harm: &Harm| match (self.scene.case.scenario, harm) {
            (Scenario::Produce, Harm::CodeBefore { .. } | Harm::Kill) => !harm.is_retriable(),
            (Scenario::Produce, _) => false,
            _ => !harm.is_retriable(),
        };
        traffic.has_fenced || traffic.harm().is_some_and(is_excuse)
    }

    pub async fn replace(&mut self) -> Result<(), Stop> {
        self.scene.trace(&self.proxy.label, Importance::Notable, "the application replaces this client".to_owned());
        self.dismiss().await?;
        self.start().await
    }

    /// A killed client fails each call at once.
    async fn call<T: DeserializeOwned>(&self, request: &'static str, fields: Value) -> Result<Called<T>, Stop> {
        let (scene, label, mut condition) = (&self.scene, &self.proxy.label, self.proxy.condition.subscribe());
        let paused_until = condition.borrow().paused_until;
        if let Some(end) = paused_until {
            sleep_until(end).await;
        }
        if request != "poll" {
            let shown = if request == "open" { String::new() } else { quoted(&fields.to_string()) };
            scene.trace(label, Importance::Routine, format!("calls {request} {shown}"));
        }
        let (since, mut answer) = (scene.now(), pin!(scene.setting.adapter.call(&self.name, request, fields)));
        scene.note_call(&self.name, Some(request));
        let answer = loop {
            tokio::select! {
                biased;
                true = async { condition.wait_for(|it| it.is_gone).await.is_ok() } => {
                    scene.note_call(&self.name, None);
                    return Ok(Err(Failure { text: "the client was killed".to_owned(), then: Then::Replace }));
                }
                answer = &mut answer => break answer?,
                // A fault may have begun meanwhile.
                () = sleep(scene.patience_left(since)) => if scene.patience_left(since).is_zero() {
                    return Err(Stop::Alarm(scene.alarm(Symptom::Hang(request))));
                },
            }
        };
        scene.note_call(&self.name, None);
        match &answer {
            Err(failure) => self.note_failure(request, failure),
            Ok(_) if request == "poll" => {}
            Ok(_) => scene.trace(label, Importance::Routine, format!("{request} has succeeded")),
        }
        Ok(answer)
    }

    fn note_failure(&self, request: &str, Failure { text, .. }: &Failure) {
        let scene = &self.scene;
        scene.trace(&self.proxy.label, Importance::Notable, format!("{request} has failed: {text}"));
        scene.note_error(text);
        // A member's calls may fail because of a rebalance.
        let is_needless = self.role == Role::Producer && scene.traffic().is_unharmed();
        if is_needless {
            scene.note(Stop::Alarm(scene.alarm(Symptom::NeedlessError)));
        }
    }

    /// Repeats a call for as long as the library asks for that.
    pub async fn insist(&self, request: &'static str, fields: Value) -> Result<Called, Stop> {
        let since = self.scene.now();
        loop {
            match self.call::<IgnoredAny>(request, fields.clone()).await? {
                Err(Failure { then: Then::Retry, .. }) => self.scene.wait_for(Goal::Call(request), since).await?,
                answer => return Ok(answer.map(drop)),
            }
        }
    }

    pub fn begin(&self, f: &'static str) -> OperationId {
        self.scene.begin(self.process, f, Vec::new())
    }

    /// Sends a new value to each of these partitions, as steps of an operation.
    pub async fn send(&self, operation: OperationId, partitions: &[i32]) -> Result<Called, Stop> {
        let scene = &self.scene;
        for partitions in partitions.chunks(if partitions.len() > SINGLE_SENDS_MAX { partitions.len() } else { 1 }) {
            let records = Vec::from_iter(partitions.iter().map(|partition| (*partition, scene.new_value())));
            let steps =
                records.iter().map(|(partition, value)| json!(["send", key(OUTPUT, *partition), [null, value]]));
            scene.history().steps(operation).extend(steps);
            let records =
                Vec::from_iter(records.iter().map(|(partition, value)| json!([partition, value.to_string()])));
            let fields = json!({"topic": scene.topic(OUTPUT), "records": records});
            if let Err(failure) = self.call::<IgnoredAny>("send", fields).await? {
                return Ok(Err(failure));
            }
            sleep(SEND_GAP).await;
        }
        Ok(Ok(()))
    }

    /// Waits for the records of an operation, and notes their offsets. Returns the values that are stored, and the worst failure.
    pub async fn flush(&self, operation: OperationId) -> Result<(Vec<Value>, Called), Stop> {
        let results = match self.call::<Flushed>("flush", json!({})).await? {
            Ok(flushed) => flushed.results.unwrap_or_default(),
            Err(failure) => return Ok((Vec::new(), Err(failure))),
        };
        let (mut offsets, mut worst) = (BTreeMap::new(), None::<Failure>);
        for result in results {
            match result {
                Sent::Stored { value, offset } => _ = offsets.insert(value, offset),
                Sent::Failed { text, then } if worst.as_ref().is_none_or(|it| it.then < then) => {
                    worst = Some(Failure { text: quoted(&text), then });
                }
                Sent::Failed { .. } => {}
            }
        }
        let mut stored = Vec::new();
        for step in self.scene.history().steps(operation).iter_mut().filter(|step| step[0] == "send") {
            if let Some(offset) = offsets.get(&step[2][1].to_string()) {
                step[2][0] = json!(offset);
                stored.push(step[2][1].clone());
            }
        }
        worst.iter().for_each(|failure| self.note_failure("a send", failure));
        Ok((stored, worst.map_or(Ok(()), Err)))
    }

    pub async fn poll(&mut self) -> Result<Polled, Stop> {
        let operation = self.scene.begin(self.process, "poll", vec![json!(["poll"])]);
        let timeout_ms = self.scene.case.poll_timeout().as_millis() as u64;
        match self.call::<Steps>("poll", json!({"timeout_ms": timeout_ms})).await? {
            Ok(steps) => Ok(self.record(operation, steps, true)),
            Err(failure) => {
                if self.is_killed() {
                    self.scene.end(operation, Outcome::Info);
                } else {
                    self.scene.history().drop_operation(operation);
                }
                self.recover(&failure).await.map(|()| Polled(Vec::new()))
            }
        }
    }

    /// A library may call its partitions lost if it is closed during a rebalance, so only a poll can show an expulsion.
    fn record(&mut self, operation: OperationId, Steps { steps }: Steps, is_poll: bool) -> Polled {
        let (scene, mut polled, mut recorded) = (&self.scene, Vec::new(), Vec::new());
        let unfenced_commit = self.unfenced_commit.take();
        for step in steps.unwrap_or_default() {
            let (change, partitions, generation) = match step {
                Step::Change(change, partitions) => (change, partitions, None),
                Step::Assigned(change, partitions, generation) => (change, partitions, generation),
                Step::Records(Records::Records, records) => {
                    let mut by_key = BTreeMap::<_, Vec<Value>>::new();
                    for (partition, offset, value) in records {
                        by_key.entry(key(INPUT, partition)).or_default().push(json!([offset, value_of(&value)]));
                        polled.push((partition, offset));
                    }
                    // Without its assignments, the checker would have to allow each repeat.
                    if self.owes_assignment && !by_key.is_empty() {
                        scene.spoil("the adapter declares `rebalances`, but gave records before `assigned`".to_owned());
                    }
                    recorded.extend((!by_key.is_empty()).then(|| json!(["poll", by_key])));
                    continue;
                }
            };
            let keys = Vec::from_iter(partitions.iter().map(|partition| key(INPUT, *partition)));
            self.owes_assignment &= change != Change::Assigned;
            if let (Change::Assigned, Some(commit)) = (change, unfenced_commit) {
                scene.history().put_rebalance_before(commit, &keys);
            }
            let is_loss = change == Change::Lost && is_poll && !keys.is_empty();
            if is_loss {
                scene.trace(&self.proxy.label, Importance::Notable, format!("has lost {}", keys.join(" and ")));
            }
            let is_expelled = is_loss && scene.traffic().is_unharmed();
            if is_expelled {
                scene.note(Stop::Alarm(scene.alarm(Symptom::Expelled)));
            }
            match change {
                Change::Assigned => recorded.push(json!([change, keys, generation.filter(|number| *number >= 0)])),
                Change::Revoked | Change::Lost => recorded.push(json!([change, keys])),
            }
        }
        if recorded.is_empty() && is_poll {
            scene.history().drop_operation(operation);
        } else {
            scene.trace(
                &self.proxy.label,
                Importance::Routine,
                format!("gets {}", quoted(&json!(recorded).to_string())),
            );
            scene.complete(operation, recorded);
        }
        Polled(polled)
    }

    /// Commits without a transaction. A failed commit may have taken effect.
    pub async fn commit(&mut self, offsets: &Offsets) -> Result<(), Stop> {
        let mut step = commit_step(offsets);
        let operation = self.scene.begin(self.process, "commit", vec![step.clone().into()]);
        let answer = self.call::<IgnoredAny>("commit_offsets", json!({"offsets": Vec::from_iter(offsets)})).await?;
        if answer.is_err() || !self.scene.has(Ability::ConfirmedCommits) {
            step.push("info".into());
        }
        self.scene.complete(operation, vec![step.into()]);
        self.unfenced_commit = Some(operation);
        match answer {
            Ok(_) => Ok(()),
            Err(failure) => self.recover(&failure).await,
        }
    }

    /// Goes back to the committed offsets. A client that cannot do so has to be replaced.
    pub async fn rewind(&mut self) -> Result<(), Stop> {
        let operation = self.begin("poll");
        match self.insist("rewind", json!({})).await? {
            Ok(()) => self.scene.complete(operation, vec![json!(["rewind", all_keys()])]),
            Err(_) => {
                self.scene.history().drop_operation(operation);
                self.replace().await?;
            }
        }
        Ok(())
    }

    pub async fn close(mut self) -> Result<(), Stop> {
        let operation = self.begin("close");
        match self.call::<Steps>("close", json!({})).await? {
            Ok(steps) => _ = self.record(operation, steps, false),
            Err(_) => self.scene.complete(operation, Vec::new()),
        }
        if !self.is_killed() {
            self.scene.forget_client(&self.name);
        }
        Ok(())
    }
}
