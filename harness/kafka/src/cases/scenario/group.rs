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
const BACKLOG: i64 = 3;
const FEED_INTERVAL: Duration = Duration::from_secs(1);
/// The first member aborts this one of its transactions, counted from 0.
const ABORTED_TRANSACTION: u32 = 1;

#[derive(Default)]
struct Progress {
    /// The highest offsets that the members have polled.
    polled: Offsets,
    /// The highest offsets that each member has processed. A copy counts when its transaction has committed.
    done: BTreeMap<Role, Offsets>,
    closed: BTreeSet<Role>,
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
    if scene.case.has(Habit::ServerAssignor) && scene.traffic().has_met("JoinGroup") {
        return Err(Stop::Spoiled(
            "the library has joined with the classic protocol, and not with `server`".to_owned(),
        ));
    }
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
        let scene = self.scene;
        self.await_first(input, (0..PARTITIONS).map(|index| (index, FIRST_OFFSET + 1)).collect()).await?;
        if self.has_second() {
            self.enter(Phase::Join);
            let since = scene.now();
            while !lock(&self.progress).done.contains_key(&Role::Second) {
                self.feed(input, 0..PARTITIONS).await;
                scene.wait_for(Goal::Consume(Role::Second), since).await?;
            }
            scene.late.step().await;
            self.enter(Phase::Leave);
            // A member that does not close raises its own alarm.
            while !lock(&self.progress).closed.contains(&Role::Second) {
                self.feed(input, 0..PARTITIONS).await;
                sleep(scene.case.pause().max(FEED_INTERVAL / 10)).await;
            }
            scene.late.step().await;
        }
        self.await_first(input, input.ends.clone()).await?;
        if scene.late.is_held() {
            scene.late.release().await;
            self.await_first(input, input.ends.clone()).await?;
        }
        if scene.case.commits_automatically() {
            self.await_commit(input).await?;
        }
        self.enter(Phase::End);
        Ok(())
    }

    /// Waits until the first member has processed the records at these offsets. A library may prefer one
    /// partition for as long as that has records, so only the others get more.
    async fn await_first(&self, input: &mut Input<'_>, goal: Offsets) -> Result<(), Stop> {
        let (mut since, mut known) = (self.scene.now(), Offsets::new());
        loop {
            let done = lock(&self.progress).done.get(&Role::First).cloned().unwrap_or_default();
            let behind = Vec::from_iter((0..PARTITIONS).filter(|index| done.get(index) <= goal.get(index)));
            if behind.is_empty() {
                self.scene.late.step().await;
                return Ok(());
            }
            if done != known {
                (since, known) = (self.scene.now(), done);
            }
            self.feed(input, behind).await;
            self.scene.wait_for(Goal::Consume(Role::First), since).await?;
        }
    }

    /// The records that wait may be of no use to any member, because a killed one has committed them. So a few more come anyway.
    async fn feed(&self, input: &mut Input<'_>, partitions: impl IntoIterator<Item = i32>) {
        let is_due = self.scene.now() > input.last_append + FEED_INTERVAL;
        for index in partitions {
            let polled = lock(&self.progress).polled.get(&index).copied().unwrap_or(FIRST_OFFSET);
            let waiting = input.ends[&index] - polled;
            if waiting <= BACKLOG / 2 || is_due && waiting < 2 * BACKLOG {
                input.append(index, (BACKLOG - waiting).clamp(1, BACKLOG) as usize).await;
            }
        }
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
        scene.late.step().await;
        let has_committed = commits && ending == Ending::AsPlanned;
        if !has_committed && ending != Ending::Replaced {
            client.rewind().await?;
        }
        Ok(has_committed)
    }
}
