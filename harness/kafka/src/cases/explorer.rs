//! Runs many cases at a time beside the load, and afterwards repeats those alone whose failures depend on time.
//!
//! The end of the load may stop it at any await. So the cases are tasks of their own, and [`Explorer::finish`] collects the rest.

use super::{
    alarm::Alarm,
    case::{Case, Scenario, name_of, times},
    finding::{Failed, Finding, Group},
    plan::{self, Plan},
    pool::{Pool, delay_of},
    scene::{self, Report, Setting},
    tally::Tally,
};
use crate::{
    adapter::{Ability, Adapter, AdapterCommand},
    admin::{
        Admin, Error, Target,
        message::{DescribeConfigs, InitProducerId, Metadata},
    },
    servers::{Route, Servers},
};
use rand::seq::IndexedRandom;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::{
    task::{Id, JoinSet},
    time::{Instant, sleep, timeout_at},
};
use whitewater_model::{
    lock,
    parallel::threads,
    seed,
    store::RunDir,
    verdict::{Gap, Topic},
};

/// A group needs a session to expel a member, and a rebalance to go on without it.
const PATIENCE: Duration = Duration::from_secs(20);
/// A library may have longer pauses that no setting of ours shortens.
const PATIENCE_ALONE: Duration = Duration::from_secs(35);
/// Cases mostly wait for timers.
const CASES_PER_CPU: usize = 40;
const CASES_UNDER_FAULTS: usize = 3;
const START_INTERVAL: Duration = Duration::from_millis(40);
/// A case begins only if the broker and its process answer so quickly. Otherwise, the CPUs are busy.
const DELAY_MAX: Duration = Duration::from_millis(25);
/// A run alone counts only if the broker has always answered so quickly meanwhile.
const DELAY_ALONE_MAX: Duration = times::REQUEST.checked_div(3).expect("it is not 0");
/// The time that the running cases get after the load. Most need less.
const GRACE: Duration = Duration::from_secs(12);
/// The same for the few cases beside a nemesis. They may have to give up a stall before their audit.
pub const GRACE_UNDER_FAULTS: Duration = PATIENCE.saturating_mul(2);
/// The number of groups that are repeated at a time. Each group needs a process of the adapter.
const REPEATS_MAX: usize = 16;
/// The number of runs with which a stored case is tried. A group has up to three times as many.
const COPIES: usize = 3;
/// The longest time that [`Explorer::finish`] takes on a healthy cluster, if a failure has to be repeated.
pub const FINISH_TIME: Duration = Duration::from_secs(70);

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// All cases in their order.
    Exploring,
    /// A few controls at a time, which meet the faults of the nemesis.
    BesideFaults,
}

pub struct Explorer {
    servers: Arc<Servers>,
    run: RunDir,
    seed: u64,
    pool: Pool,
    tally: Arc<Mutex<Tally>>,
    /// The abilities of the library that the broker can serve.
    abilities: Arc<BTreeSet<Ability>>,
    /// The reasons why the other abilities are left out.
    omissions: Vec<Gap>,
    plan: Option<Plan>,
    tasks: JoinSet<Report>,
    running: BTreeMap<Id, (Case, Arc<Adapter>)>,
    /// The number of the runs of cases so far.
    begun: u32,
    /// The controls that have had a second try.
    retried: BTreeSet<Case>,
}

impl Explorer {
    pub fn new(servers: &Arc<Servers>, run: &RunDir, seed: u64, command: AdapterCommand, limit: Duration) -> Explorer {
        Explorer {
            servers: Arc::clone(servers),
            run: run.clone(),
            seed,
            pool: Pool::new(command, run.client_log(), limit),
            tally: Arc::default(),
            abilities: Arc::default(),
            omissions: Vec::new(),
            plan: None,
            tasks: JoinSet::new(),
            running: BTreeMap::new(),
            begun: 0,
            retried: BTreeSet::new(),
        }
    }

    pub fn tally(&self) -> Arc<Mutex<Tally>> {
        Arc::clone(&self.tally)
    }

    fn admin(&self, patience: Duration) -> Admin {
        Admin::new(&self.servers, Route::Control, 0, patience)
    }

    /// Starts the adapter, and finds out which of its abilities the broker can serve. The error is a mistake of the user.
    pub async fn prepare(&mut self) -> Result<(), String> {
        let mut library = self.pool.grow().await?;
        let (mut admin, mut omissions) = (self.admin(PATIENCE), Vec::new());
        if library.abilities.contains(&Ability::Transactions)
            && let Err(error) = admin.ask(&Target::transaction("whitewater"), &InitProducerId("whitewater")).await
        {
            library.abilities.remove(&Ability::Transactions);
            omissions.push(Gap::skipped(Topic::NoTransactions, &format!(": {error}")));
        }
        if library.abilities.contains(&Ability::Server) && !has_short_sessions(&mut admin).await.unwrap_or(false) {
            library.abilities.remove(&Ability::Server);
            let detail = format!("; the broker has to offer it, with {SESSION_SETTING}={}", times::SESSION.as_millis());
            omissions.push(Gap::skipped(Topic::NoServerAssignor, &detail));
        }
        let lacks = |scenario: &&Scenario| scenario.needs().iter().any(|it| !library.abilities.contains(it));
        let scenarios = Vec::from_iter(Scenario::ALL.iter().filter(lacks).map(name_of));
        if !scenarios.is_empty() {
            omissions.push(Gap::skipped(Topic::ScenariosLeftOut { scenarios }, ""));
        }
        (self.abilities, self.omissions) = (Arc::new(library.abilities), omissions);
        lock(&self.tally).library = library.name;
        Ok(())
    }

    pub async fn run(&mut self, mode: Mode) -> ! {
        let mut admin = self.admin(Duration::ZERO);
        lock(&self.tally).omissions.clone_from(&self.omissions);
        if mode == Mode::Exploring {
            self.plan = Some(Plan::new(&self.abilities, self.seed));
        }
        loop {
            sleep(START_INTERVAL).await;
            while let Some(ended) = self.tasks.try_join_next_with_id() {
                self.observe(ended.expect("a case does not panic"));
            }
            if let Err(reason) = self.begin_next(mode, &mut admin).await {
                lock(&self.tally).obstacle = Some(reason);
                std::future::pending::<!>().await;
            }
        }
    }

    async fn begin_next(&mut self, mode: Mode, admin: &mut Admin) -> Result<(), String> {
        let most = if mode == Mode::Exploring { CASES_PER_CPU * threads() } else { CASES_UNDER_FAULTS };
        if self.running.len() >= most {
            return Ok(());
        }
        let running = &self.running;
        let adapter = self.pool.take(|it| running.values().filter(|(_, own)| Arc::ptr_eq(own, it)).count()).await?;
        // On a machine that is always slow, a few cases still have to run.
        if running.len() >= CASES_UNDER_FAULTS {
            let (of_adapter, of_broker) = tokio::join!(delay_of(&adapter, DELAY_ALONE_MAX), broker_delay(admin));
            if of_adapter.max(of_broker) > DELAY_MAX {
                return Ok(());
            }
        }
        let case = match &mut self.plan {
            Some(plan) => plan.next(|it: Scenario| running.values().filter(|(case, _)| case.scenario == it).count()),
            None => plan::controls(&self.abilities).choose(&mut seed::rng(self.seed, &self.begun.to_string())).cloned(),
        };
        if let Some(case) = case {
            let task = self.task(&case, &adapter, PATIENCE);
            self.running.insert(self.tasks.spawn(task).id(), (case, adapter));
        }
        Ok(())
    }

    fn task(
        &mut self,
        case: &Case,
        adapter: &Arc<Adapter>,
        patience: Duration,
    ) -> impl Future<Output = Report> + use<> {
        self.begun += 1;
        let setting = Setting {
            servers: Arc::clone(&self.servers),
            adapter: Arc::clone(adapter),
            abilities: Arc::clone(&self.abilities),
            patience,
            audit_patience: self.pool.start_limit,
        };
        scene::run(case.clone(), self.begun, setting)
    }

    fn observe(&mut self, (id, report): (Id, Report)) {
        let (case, adapter) = self.running.remove(&id).expect("it was noted at its start");
        if report.has_left_client {
            self.pool.retire(&adapter);
        }
        let mut tally = lock(&self.tally);
        tally.add(&self.run, &report);
        let Some(plan) = &mut self.plan else { return };
        if !report.alarms.is_empty() {
            report.case.smaller().for_each(|smaller| plan.hasten(smaller));
        }
        if case.fault.is_some() {
            // The fault may be innocent, if the violation needs a race that the control has missed.
            let mut violations = report.alarms.iter().filter(|alarm| !alarm.symptom.depends_on_time());
            if violations.any(|alarm| !tally.needs_no_fault(case.scenario, alarm)) {
                plan.repeat(Case::control(case.scenario, &[]));
            }
            return;
        }
        if report.doubt.is_none() && !report.alarms.iter().any(|alarm| alarm.symptom.is_standstill()) {
            tally.failed_controls.remove(&case);
            plan.extend(&case, &report.last_places);
        } else {
            tally.failed_controls.insert(case.clone());
            if self.retried.insert(case.clone()) {
                plan.repeat(case);
            }
        }
    }

    /// Ends the running cases, and then runs those alone that have failed by time, and the stored ones.
    pub async fn finish(&mut self, stored: &[Case]) {
        let deadline = Instant::now() + if self.plan.is_some() { GRACE } else { GRACE_UNDER_FAULTS };
        while let Ok(Some(ended)) = timeout_at(deadline, self.tasks.join_next_with_id()).await {
            self.observe(ended.expect("a case does not panic"));
        }
        self.tasks.shutdown().await;
        {
            let mut tally = lock(&self.tally);
            tally.unfinished = std::mem::take(&mut self.running).len() as u64;
            tally.left = self.plan.as_ref().map(Plan::left);
        }
        self.pool.clear();
        if let Err(reason) = self.repeat_suspects().await.and(self.try_stored(stored).await) {
            lock(&self.tally).obstacle = Some(reason);
        }
    }

    /// A failure counts if a case of its group shows it again.
    async fn repeat_suspects(&mut self) -> Result<(), String> {
        lock(&self.tally).gather_suspects();
        let groups = Vec::from_iter(lock(&self.tally).suspects.iter().take(REPEATS_MAX).map(|it| it.sample(COPIES)));
        for (group, reports) in self.run_alone(&groups).await?.into_iter().enumerate() {
            let mut tally = lock(&self.tally);
            let is_same = |report: &Report, alarm: &Alarm| {
                tally.suspects[group].has_place_for(&Failed { case: report.case.clone(), alarm: alarm.clone() })
            };
            let repeat = alarms(&reports).find(|(report, alarm)| is_same(report, alarm));
            // A run without a verdict, or with another failure, leaves the group undecided.
            if repeat.is_some() || reports.iter().all(|report| report.doubt.is_none() && report.alarms.is_empty()) {
                tally.add_repeat(group, repeat.map(|(report, alarm)| Finding::new(&self.run, report, alarm)));
            }
            for (report, alarm) in alarms(&reports).filter(|(_, alarm)| !alarm.symptom.depends_on_time()) {
                tally.add_violation(&self.run, report, alarm);
            }
        }
        Ok(())
    }

    /// The failure of a stored case is known, so it counts if it shows in one run.
    async fn try_stored(&mut self, cases: &[Case]) -> Result<(), String> {
        for case in cases {
            if let Some(missing) = case.needs().find(|ability| !self.abilities.contains(ability)) {
                return Err(format!("the case `{case}` needs the ability `{}`", name_of(missing)));
            }
        }
        let mut reports = Vec::new();
        for cases in cases.chunks(REPEATS_MAX) {
            let lists = Vec::from_iter(cases.iter().map(|case| vec![case.clone(); COPIES]));
            reports.extend(self.run_alone(&lists).await?.concat());
        }
        let mut tally = lock(&self.tally);
        for report in &reports {
            tally.add(&self.run, &Report { alarms: Vec::new(), ..report.clone() });
        }
        let mut reported = Vec::new();
        for (report, alarm) in alarms(&reports) {
            if alarm.symptom.depends_on_time() {
                let failed = Failed { case: report.case.clone(), alarm: alarm.clone() };
                if !reported.contains(&failed.identity()) {
                    reported.push(failed.identity());
                    let group = tally.suspects.len();
                    tally.suspects.push(Group::of(failed));
                    tally.add_repeat(group, Some(Finding::new(&self.run, report, alarm)));
                }
            } else {
                tally.add_violation(&self.run, report, alarm);
            }
        }
        Ok(())
    }

    /// Runs each list of cases in a new process. They mostly wait, so all run at the same time.
    async fn run_alone(&mut self, lists: &[Vec<Case>]) -> Result<Vec<Vec<Report>>, String> {
        let (mut adapters, mut tasks) = (Vec::new(), JoinSet::new());
        for _ in lists {
            adapters.push(self.pool.start_own().await?.0);
        }
        for (position, (cases, adapter)) in lists.iter().zip(adapters).enumerate() {
            for case in cases {
                let (task, wait) = (self.task(case, &adapter, PATIENCE_ALONE), START_INTERVAL * tasks.len() as u32);
                tasks.spawn(async move {
                    sleep(wait).await;
                    (position, task.await)
                });
            }
        }
        let (mut admin, mut longest) = (self.admin(Duration::ZERO), Duration::ZERO);
        let watch = async {
            loop {
                let start = Instant::now();
                sleep(START_INTERVAL).await;
                broker_delay(&mut admin).await;
                longest = longest.max(start.elapsed());
            }
        };
        let mut ended = tokio::select! {
            ended = tasks.join_all() => ended,
            () = watch => unreachable!("it has no end"),
        };
        let mut reports = vec![Vec::new(); lists.len()];
        ended.sort_by(|(_, one), (_, other)| one.case.size().cmp(&other.case.size()));
        for (position, mut report) in ended {
            if longest > DELAY_ALONE_MAX && report.alarms.iter().any(|alarm| alarm.symptom.depends_on_time()) {
                report.alarms.retain(|alarm| !alarm.symptom.depends_on_time());
                report.doubt = Some("the machine or the broker was too slow to judge a stall".to_owned());
            }
            reports[position].push(report);
        }
        Ok(reports)
    }
}

fn alarms(reports: &[Report]) -> impl Iterator<Item = (&Report, &Alarm)> {
    reports.iter().flat_map(|report| report.alarms.iter().map(move |alarm| (report, alarm)))
}

/// A broker that refuses the request counts as slow.
async fn broker_delay(admin: &mut Admin) -> Duration {
    let (start, limit) = (Instant::now(), 2 * DELAY_ALONE_MAX);
    if admin.ask_once(&Target::Any, &Metadata(None), limit).await.is_err() {
        sleep(limit.saturating_sub(start.elapsed())).await;
    }
    start.elapsed()
}

const SESSION_SETTING: &str = "group.consumer.session.timeout.ms";
const PROTOCOLS_SETTING: &str = "group.coordinator.rebalance.protocols";

/// In the protocol of KIP-848, the broker sets the length of a session.
async fn has_short_sessions(admin: &mut Admin) -> Result<bool, Error> {
    let layout = admin.ask(&Target::Any, &Metadata(None)).await?;
    let Some((id, (host, port))) = layout.brokers.first_key_value() else { return Ok(false) };
    let broker = Target::At(admin.server(host)?.address(Route::Control, *port));
    let settings = admin.ask_once(&broker, &DescribeConfigs(*id), PATIENCE).await?;
    let session = settings.get(SESSION_SETTING).and_then(|ms| ms.parse().ok()).map(Duration::from_millis);
    let is_offered = settings.get(PROTOCOLS_SETTING).is_none_or(|names| names.contains("consumer"));
    Ok(is_offered && session.is_some_and(|session| session <= times::SESSION))
}
