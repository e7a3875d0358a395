//! A group consumes or copies a growing input. A second member joins it and leaves, and the first one goes on.

use super::{
    input::Input,
    transaction::{self, Ending, Transaction},
};
use crate::{
    adapter::Ability,
    cases::{
        alarm::Goal,
        case::{Habit, Scenario},
        client::{Client, Offsets, Polled},
        fault::{Phase, Role},
        scene::{PARTITIONS, Scene, Stop},
    },
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::{sync::watch, time::sleep};
use whitewater_model::lock;

/// The group begins here, so that a consumer which forgets its offset shows that by an earlier record.
const FIRST_OFFSET: i64 = 2;
/// The number of records that wait in each partition, so that a consumer has fetched some that it has not handed over.
const BACKLOG: i64 = 4;
/// The input grows at least so often, also if the records that wait are of no use to any member.
const FEED_INTERVAL: Duration = Duration::from_secs(1);
/// The first member aborts this one of its transactions, counted from 0.
const ABORTED_TRANSACTION: u32 = 1;

#[derive(Default)]
struct Progress {
    /// The highest offsets that the members have polled.
    polled: Offsets,
    /// Those that each one has processed. A copy counts when its transaction has committed.
    done: BTreeMap<Role, Offsets>,
    closed: BTreeSet<Role>,
}

impl Progress {
    fn has_done(&self, role: Role, goal: &Offsets) -> bool {
        let done = self.done.get(&role);
        goal.iter().all(|(partition, offset)| done.and_then(|done| done.get(partition)) >= Some(offset))
    }
}

fn advance(offsets: &mut Offsets, further: &Offsets) {
    for (partition, offset) in further {
        let known = offsets.entry(*partition).or_default();
        *known = (*known).max(*offset);
    }
}

struct Group<'a> {
    scene: &'a Arc<Scene>,
    phase: watch::Sender<Phase>,
    progress: Mutex<Progress>,
}

pub async fn play(scene: &Arc<Scene>) -> Result<(), Stop> {
    let mut input = Input::new(scene);
    let since = scene.now();
    while let Some(index) = input.ends.iter().find(|(_, end)| **end == 0).map(|(index, _)| *index) {
        if scene.now() > since + scene.setting.audit_patience {
            return Err(Stop::Spoiled("the broker has not stored the input".to_owned()));
        }
        input.append(index, (FIRST_OFFSET + BACKLOG) as usize).await;
    }
    input.commit(FIRST_OFFSET).await?;
    let group = Group { scene, phase: watch::Sender::default(), progress: Mutex::default() };
    tokio::try_join!(group.direct(&mut input), group.serve(Role::First), group.serve(Role::Second))?;
    input.committed().await;
    Ok(())
}

impl Group<'_> {
    fn is_copy(&self) -> bool {
        self.scene.case.scenario == Scenario::Copy
    }

    /// Without fencing, a copy has to have one producer for its partitions.
    fn has_second(&self) -> bool {
        !self.is_copy() || self.scene.has(Ability::Fencing)
    }

    fn enter(&self, phase: Phase) {
        self.scene.enter(phase);
        self.phase.send_replace(phase);
    }

    async fn direct(&self, input: &mut Input<'_>) -> Result<(), Stop> {
        self.await_first(input).await?;
        if self.has_second() {
            self.enter(Phase::Join);
            let has_begun = |progress: &Progress| progress.done.contains_key(&Role::Second);
            self.feed_until(input, Some(Goal::Consume(Role::Second)), has_begun).await?;
            self.enter(Phase::Leave);
            // A member that does not close raises its own alarm.
            self.feed_until(input, None, |progress| progress.closed.contains(&Role::Second)).await?;
        }
        self.await_first(input).await?;
        if self.scene.holds_request() {
            self.scene.release().await;
            self.await_first(input).await?;
        }
        if self.scene.case.commits_automatically() {
            self.await_commit(input).await?;
        }
        self.enter(Phase::End);
        Ok(())
    }

    /// Waits until the first member has processed a record of each partition that does not exist yet.
    async fn await_first(&self, input: &mut Input<'_>) -> Result<(), Stop> {
        let goal = Offsets::from_iter(input.ends.iter().map(|(partition, end)| (*partition, end + 1)));
        self.feed_until(input, Some(Goal::Consume(Role::First)), |it| it.has_done(Role::First, &goal)).await
    }

    async fn feed_until(
        &self,
        input: &mut Input<'_>,
        goal: Option<Goal>,
        is_reached: impl Fn(&Progress) -> bool,
    ) -> Result<(), Stop> {
        let (mut since, mut fed) = (self.scene.now(), self.scene.now());
        let mut done = lock(&self.progress).done.get(&Role::First).cloned();
        while !is_reached(&lock(&self.progress)) {
            let is_due = self.scene.now() > fed + FEED_INTERVAL;
            if is_due {
                fed = self.scene.now();
            }
            for index in 0..PARTITIONS {
                let polled = lock(&self.progress).polled.get(&index).copied().unwrap_or(FIRST_OFFSET);
                let missing = BACKLOG - (input.ends[&index] - polled);
                if missing >= BACKLOG / 2 || is_due && input.ends[&index] - polled < 2 * BACKLOG {
                    input.append(index, missing.clamp(1, BACKLOG) as usize).await;
                }
            }
            // A member that works through a backlog in each partition is slow, and has not stalled.
            let now_done = lock(&self.progress).done.get(&Role::First).cloned();
            if goal == Some(Goal::Consume(Role::First)) && has_advanced_everywhere(done.as_ref(), now_done.as_ref()) {
                (since, done) = (self.scene.now(), now_done);
            }
            match goal {
                Some(goal) => self.scene.wait_for(goal, since).await?,
                None => sleep(FEED_INTERVAL / 10).await,
            }
        }
        self.scene.step().await;
        Ok(())
    }

    async fn await_commit(&self, input: &mut Input<'_>) -> Result<(), Stop> {
        let (since, polled) = (self.scene.now(), lock(&self.progress).polled.clone());
        loop {
            let committed = input.committed().await;
            if polled.iter().all(|(partition, offset)| committed.get(partition) >= Some(offset)) {
                return Ok(());
            }
            // A library may commit only when it gets a further record.
            for index in 0..PARTITIONS {
                input.append(index, 1).await;
            }
            sleep(FEED_INTERVAL / 4).await;
            self.scene.wait_for(Goal::AutomaticCommit, since).await?;
        }
    }

    async fn serve(&self, role: Role) -> Result<(), Stop> {
        let last_phase = if role == Role::First { Phase::End } else { Phase::Leave };
        if role == Role::Second {
            if !self.has_second() {
                return Ok(());
            }
            let _has_sender = self.phase.subscribe().wait_for(|phase| *phase >= Phase::Join).await.is_ok();
        }
        let (scene, mut client) = (self.scene, Client::open(self.scene, role).await?);
        let (mut auditor, mut rounds) = (Input::new(scene), 0);
        while *self.phase.borrow() < last_phase {
            let polled = client.poll().await?;
            if !polled.0.is_empty() {
                let offsets = polled.offsets();
                advance(&mut lock(&self.progress).polled, &offsets);
                let commits = (role, rounds) != (Role::First, ABORTED_TRANSACTION);
                if self.process(&mut client, &polled, commits).await? {
                    advance(lock(&self.progress).done.entry(role).or_default(), &offsets);
                }
                if !scene.case.commits_automatically() {
                    auditor.committed().await;
                }
                rounds += 1;
            }
            sleep(scene.case.pause()).await;
        }
        client.close().await?;
        lock(&self.progress).closed.insert(role);
        Ok(())
    }

    /// Returns whether the records are processed.
    async fn process(&self, client: &mut Client, polled: &Polled, commits: bool) -> Result<bool, Stop> {
        let (scene, offsets) = (self.scene, polled.offsets());
        if !self.is_copy() {
            if scene.case.has(Habit::ManualCommits) {
                client.commit(&offsets).await?;
            }
            return Ok(true);
        }
        let partitions = Vec::from_iter(polled.0.iter().map(|(partition, _)| *partition));
        let planned = Transaction { sends: &[&partitions], offsets: Some(&offsets), commits };
        let ending = transaction::perform(scene, client, planned).await?;
        scene.step().await;
        let has_committed = commits && ending == Ending::AsPlanned;
        if !has_committed && ending != Ending::Replaced {
            client.rewind().await?;
        }
        Ok(has_committed)
    }
}

fn has_advanced_everywhere(before: Option<&Offsets>, now: Option<&Offsets>) -> bool {
    let offset = |offsets: Option<&Offsets>, index: i32| offsets.and_then(|offsets| offsets.get(&index)).copied();
    (0..PARTITIONS).all(|index| offset(now, index) > offset(before, index))
}
