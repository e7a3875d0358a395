//! One run of a case: the state that its scenario, its clients and their proxies share.

use super::{
    alarm::{self, Alarm, Goal, Symptom},
    case::{Case, Scenario, times},
    fault::{Phase, Place},
    history::{History, OperationId},
    late::LateRequest,
    proxy::Proxy,
    scenario,
    trace::{Importance, Trace},
    traffic::Traffic,
};
use crate::{
    adapter::{Ability, Adapter, Broken},
    admin::{Admin, Error, Partition, Target, message::DeleteTopic},
    servers::{Route, Servers},
};
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};
use tokio::{
    task::JoinSet,
    time::{Instant, sleep, timeout},
};
use whitewater_model::{
    history::{Event, Outcome, ProcessId},
    lock,
};

/// The topics of a case, as its history names them.
pub const INPUT: &str = "in";
pub const OUTPUT: &str = "out";
pub const PARTITIONS: i32 = 2;
const PAUSE: Duration = Duration::from_millis(100);
/// No call has a longer timeout.
const CALL_LIMIT: Duration = times::REBALANCE.saturating_add(times::REQUEST);
/// The time that the clients of a case get to close after its end.
const CLOSE_LIMIT: Duration = Duration::from_secs(15);

/// All that a case needs from the run.
#[derive(Clone)]
pub struct Setting {
    pub servers: Arc<Servers>,
    pub adapter: Arc<Adapter>,
    pub abilities: Arc<BTreeSet<Ability>>,
    /// The time without progress after the end of the fault, after which the case stops.
    pub patience: Duration,
    /// The time for which the auditor repeats a request.
    pub audit_patience: Duration,
}

/// The reason why a scenario ends early.
pub enum Stop {
    Alarm(Alarm),
    /// The case proves nothing about the library.
    Spoiled(String),
}

impl From<Error> for Stop {
    fn from(error: Error) -> Stop {
        Stop::Spoiled(format!("a request of the auditor has failed: {error}"))
    }
}

impl From<Broken> for Stop {
    fn from(broken: Broken) -> Stop {
        match broken {
            Broken::Ended(last_line) => Stop::Alarm(Alarm::new(Symptom::Crash, last_line)),
            Broken::Protocol(_) => Stop::Spoiled(broken.to_string()),
        }
    }
}

#[derive(Clone)]
pub struct Report {
    /// The case, without its fault if that has hit no request.
    pub case: Case,
    pub has_missed: bool,
    /// At most one violation, and then at most one alarm that depends on time.
    pub alarms: Vec<Alarm>,
    /// The reason why it was not judged in full.
    pub doubt: Option<String>,
    /// The anomalies that the checker has allowed.
    pub allowed: BTreeSet<String>,
    pub last_places: Vec<Place>,
    pub trace: Trace,
    pub events: Vec<Event>,
    /// Whether a client could not be closed, and may still use the CPU.
    pub has_left_client: bool,
}

#[derive(Default)]
struct State {
    alarm: Option<Alarm>,
    doubt: Option<String>,
    last_error: String,
    last_value: u64,
    transactional_ids: BTreeSet<String>,
    /// The clients that the adapter has, by their names.
    open: BTreeMap<String, Arc<Proxy>>,
    /// The call that each client is in, with its start.
    calls: BTreeMap<String, (&'static str, Duration)>,
}

pub struct Scene {
    pub case: Case,
    /// The start of the names of its topics, its group and its clients.
    pub name: String,
    /// The address of its proxies. A client that has outlived another case cannot reach them by chance.
    pub host: Ipv4Addr,
    pub servers: Arc<Servers>,
    pub setting: Setting,
    start: Instant,
    traffic: Mutex<Traffic>,
    trace: Mutex<Trace>,
    history: Mutex<History>,
    pub late: LateRequest,
    state: Mutex<State>,
    /// `None` after the end, because each task holds the scene.
    tasks: Mutex<Option<JoinSet<()>>>,
}

/// Ends the tasks of a scene, also if its future is dropped.
struct Running(Arc<Scene>);

impl Drop for Running {
    fn drop(&mut self) {
        let (tasks, clients) = (lock(&self.0.tasks).take(), std::mem::take(&mut lock(&self.0.state).open));
        drop((tasks, clients));
    }
}

/// `number` tells it from all other runs of cases on this cluster.
pub async fn run(case: Case, number: u32, setting: Setting) -> Report {
    let (trace, history, late, state) = Default::default();
    let Running(scene) = &Running(Arc::new(Scene {
        name: format!("c{number}"),
        host: Ipv4Addr::from_bits(Ipv4Addr::new(127, 1, 0, 0).to_bits() + number),
        servers: Arc::clone(&setting.servers),
        start: Instant::now(),
        traffic: Mutex::new(Traffic::new(case.fault.clone())),
        tasks: Mutex::new(Some(JoinSet::new())),
        case,
        setting,
        trace,
        history,
        late,
        state,
    }));
    let mut admin = scene.admin();
    if let Err(stop) = scene.create_topics(&mut admin).await {
        scene.note(stop);
        return scene.report(Vec::new(), false);
    }
    if let Err(stop) = scenario::play(scene).await {
        scene.note(stop);
    }
    let last_places = scene.traffic().last_places();
    scene.late.release().await;
    let (has_closed, audited) = tokio::join!(scene.close_clients(), scene.audit(&mut admin));
    audited.unwrap_or_else(|stop| scene.note(stop));
    for topic in scene.topics() {
        // A topic that stays only costs the broker some memory.
        let _ = admin.ask_once(&Target::Any, &DeleteTopic(&scene.topic(topic)), CLOSE_LIMIT).await;
    }
    scene.report(last_places, !has_closed)
}

impl Scene {
    pub fn now(&self) -> Duration {
        self.start.elapsed()
    }

    pub fn has(&self, ability: Ability) -> bool {
        self.setting.abilities.contains(&ability)
    }

    pub fn admin(&self) -> Admin {
        Admin::new(&self.servers, Route::Control, 0, self.setting.audit_patience)
    }

    pub fn traffic(&self) -> MutexGuard<'_, Traffic> {
        lock(&self.traffic)
    }

    pub fn history(&self) -> MutexGuard<'_, History> {
        lock(&self.history)
    }

    pub fn trace(&self, client: &str, importance: Importance, text: String) {
        lock(&self.trace).add(self.now(), client, importance, text);
    }

    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        if let Some(tasks) = &mut *lock(&self.tasks) {
            while tasks.try_join_next().is_some() {}
            tasks.spawn(task);
        }
    }

    pub fn begin(&self, process: ProcessId, f: &'static str, steps: Vec<Value>) -> OperationId {
        self.history().begin(self.now(), process, f, steps)
    }

    pub fn end(&self, operation: OperationId, outcome: Outcome) {
        self.history().end(self.now(), operation, outcome);
    }

    /// Ends an operation that has succeeded with these steps.
    pub fn complete(&self, operation: OperationId, steps: Vec<Value>) {
        *self.history().steps(operation) = steps;
        self.end(operation, Outcome::Ok);
    }

    pub fn enter(&self, phase: Phase) {
        self.traffic().phase = phase;
    }

    /// Returns a value that no other record of the case has.
    pub fn new_value(&self) -> u64 {
        let mut state = lock(&self.state);
        state.last_value += 1;
        state.last_value
    }

    /// Returns the name that a topic has at the broker.
    pub fn topic(&self, topic: &str) -> String {
        format!("{}-{topic}", self.name)
    }

    pub fn partition(&self, topic: &str, index: i32) -> Partition {
        Partition::new(&self.topic(topic), index)
    }

    pub fn topics(&self) -> &'static [&'static str] {
        match self.case.scenario {
            Scenario::Produce | Scenario::Transact => &[OUTPUT],
            Scenario::Read | Scenario::Consume => &[INPUT],
            Scenario::Copy => &[INPUT, OUTPUT],
        }
    }

    pub fn add_client(&self, name: &str, proxy: &Arc<Proxy>, transactional_id: Option<&str>) {
        let mut state = lock(&self.state);
        state.open.insert(name.to_owned(), Arc::clone(proxy));
        state.transactional_ids.extend(transactional_id.map(str::to_owned));
    }

    pub fn transactional_ids(&self) -> BTreeSet<String> {
        lock(&self.state).transactional_ids.clone()
    }

    pub fn forget_client(&self, name: &str) {
        lock(&self.state).open.remove(name);
    }

    /// Notes the start of a call, or with `None` its end.
    pub fn note_call(&self, client: &str, call: Option<&'static str>) {
        let calls = &mut lock(&self.state).calls;
        match call {
            Some(call) => calls.insert(client.to_owned(), (call, self.now())),
            None => calls.remove(client),
        };
    }

    pub fn note_error(&self, text: &str) {
        text.clone_into(&mut lock(&self.state).last_error);
    }

    /// Returns an alarm with the last error of the library.
    pub fn alarm(&self, symptom: Symptom) -> Alarm {
        Alarm::new(symptom, lock(&self.state).last_error.clone())
    }

    /// Keeps the first alarm, because later ones may be its consequences.
    pub fn note(&self, stop: Stop) {
        let mut state = lock(&self.state);
        match stop {
            Stop::Alarm(alarm) => _ = state.alarm.get_or_insert(alarm),
            Stop::Spoiled(reason) => _ = state.doubt.get_or_insert(reason),
        }
    }

    pub fn spoil(&self, reason: String) {
        self.note(Stop::Spoiled(reason));
    }

    /// Returns the time that is left of a wait which has begun at `since`.
    pub fn patience_left(&self, since: Duration) -> Duration {
        (since.max(self.traffic().calm_from()) + self.setting.patience).saturating_sub(self.now())
    }

    /// Pauses before the next try for a goal, or gives up.
    pub async fn wait_for(&self, goal: Goal, since: Duration) -> Result<(), Stop> {
        if self.patience_left(since).is_zero() {
            // A call that has outlasted all its timeouts is the cause of the stall.
            let oldest = lock(&self.state).calls.values().copied().min_by_key(|(_, start)| *start);
            let hanging =
                oldest.filter(|(_, start)| self.now() > (*start).max(self.traffic().calm_from()) + CALL_LIMIT);
            let symptom = hanging.map_or(Symptom::Stall(goal), |(call, _)| Symptom::Hang(call));
            return Err(Stop::Alarm(self.alarm(symptom)));
        }
        sleep(PAUSE.max((self.now() - since) / 20)).await;
        Ok(())
    }

    async fn create_topics(&self, admin: &mut Admin) -> Result<(), Stop> {
        for topic in self.topics() {
            admin.create_topic(&self.topic(topic), PARTITIONS).await?;
        }
        Ok(())
    }

    /// Closes the clients that the scenario has left, which reach no broker any more. Returns whether all are closed.
    async fn close_clients(&self) -> bool {
        let open = std::mem::take(&mut lock(&self.state).open);
        let mut closing = JoinSet::new();
        for (name, proxy) in open {
            proxy.remove_client();
            let adapter = Arc::clone(&self.setting.adapter);
            closing.spawn(async move { drop(adapter.call::<IgnoredAny>(&name, "close", json!({})).await) });
        }
        timeout(CLOSE_LIMIT, closing.join_all()).await.is_ok()
    }

    fn report(&self, last_places: Vec<Place>, has_left_client: bool) -> Report {
        let (traffic, mut state) = (self.traffic(), lock(&self.state));
        let is_eager = self.case.commits_automatically() && self.case.assignor().is_none();
        let is_clean = is_eager && self.has(Ability::Handover) && traffic.is_unharmed() && !traffic.has_refused_commit;
        let judged = alarm::judge(&self.history(), &self.setting.abilities, is_clean);
        let mut alarms = Vec::from_iter(judged.alarm.into_iter().chain(state.alarm.take()));
        alarms.dedup_by_key(|alarm| alarm.symptom.depends_on_time());
        // A failure of the proxy or of the auditor, or a malformed answer, may have stalled the case.
        let doubt = state.doubt.take().or(judged.doubt);
        alarms.retain(|alarm| doubt.is_none() || !alarm.symptom.depends_on_time());
        let fault = self.case.fault.clone().filter(|_| traffic.harm().is_some());
        Report {
            has_missed: fault != self.case.fault,
            case: Case { fault, ..self.case.clone() },
            alarms,
            doubt,
            allowed: judged.allowed,
            last_places,
            trace: std::mem::take(&mut lock(&self.trace)),
            events: judged.events,
            has_left_client,
        }
    }
}
