//! Draws cases beside the load, reduces those that fail, and reports each bug once.
//!
//! The end of the load may stop it at any await. So it keeps the case in progress, and [`Explorer::finish`] takes it up again.

use super::{
    bench::{Alarm, Bench, Outcome, Symptom},
    case::{self, Case},
    finding::Finding,
    grammar::{Grammar, Names},
    judge::Skip,
    plan::WrittenCase,
    tree::Offer,
};
use crate::{Database, error::Error};
use rand::RngExt;
use std::{mem, time::Duration};
use tokio::time::{Instant, sleep, timeout};
use whitewater_model::seed;

/// The number of cases in a row that share their tables.
const CASES_PER_TABLES: u64 = 150;
/// As in swarm testing, so many cases in a row lack a random share of the constructs. A frequent bug then hides no other.
const CASES_PER_SWARM: u64 = 1500;
const OMITTED_SHARE: f64 = 0.2;
/// A case that has all constructs of a known finding is reduced only while reductions have had less than this share of the time.
const REDUCING_SHARE: f64 = 0.2;
/// A crash costs a restart, so only one in so many cases with all constructs of a known crash runs. That may be each case.
const CRASH_STRIDE: u64 = 50;
/// The time for which a reduction may go on after the load.
const FINISH_TIME: Duration = Duration::from_secs(20);
const RECONNECT_PAUSE: Duration = Duration::from_millis(50);
/// A case takes almost no virtual time.
const SIMULATED_PAUSE: Duration = Duration::from_millis(20);

#[derive(Default)]
enum Task {
    #[default]
    Draw,
    /// The case has to run on the tables that are there.
    Try(Case),
    /// It has failed, and has to fail in the same way on new tables.
    Confirm(Case, Symptom),
    Reduce(Reduction),
}

struct Reduction {
    case: Case,
    alarm: Alarm,
    /// The position of the next smaller case to try, and the number of tries since the last success.
    next: usize,
    failures: usize,
}

/// A case that was reported.
struct Known {
    symptom: Symptom,
    constructs: Names,
    sessions: &'static str,
}

#[derive(Default)]
pub struct Explorer {
    task: Task,
    /// It is taken out while it runs a case, and so it is dropped with a future that is.
    bench: Option<Bench>,
    /// Whether a statement may still be running, with locks on the present tables.
    may_be_locked: bool,
    generation: u32,
    abilities: Option<Names>,
    drawn: u64,
    known: Vec<Known>,
    /// The time spent on reductions, and on all work.
    reducing: Duration,
    spent: Duration,
    /// Each hang costs a CPU for the rest of the run, so the first one ends the work.
    has_hung: bool,
}

impl Explorer {
    pub async fn run(&mut self, database: &Database) -> ! {
        while !self.has_hung {
            self.work(database).await;
        }
        std::future::pending().await
    }

    /// Ends the case in progress, and removes the tables.
    pub async fn finish(&mut self, database: &Database) {
        let start = Instant::now();
        while !matches!(self.task, Task::Draw) {
            let is_reducing = matches!(self.task, Task::Reduce(_));
            if start.elapsed() < if is_reducing { FINISH_TIME } else { database.patience } {
                self.work(database).await;
            } else {
                self.give_up(database, &Error::Timeout);
            }
        }
        if !self.has_hung && self.drawn > 0 {
            let _is_only_tidiness = timeout(FINISH_TIME, self.remove_tables(database)).await;
        }
    }

    async fn remove_tables(&mut self, database: &Database) -> Result<(), Error> {
        self.bench = None;
        for generation in 0..=self.generation {
            Bench::open(database, generation).await?.remove_tables().await?;
        }
        Ok(())
    }

    async fn work(&mut self, database: &Database) {
        let (start, is_reducing) = (Instant::now(), matches!(self.task, Task::Reduce(_)));
        if let Err(error) = self.advance(database).await {
            database.journal().cases.last_error = Some(error.to_string());
            // A case that the server cannot end would come again and again.
            if !error.is_outage() {
                self.give_up(database, &error);
            }
            sleep(RECONNECT_PAUSE).await;
        }
        if database.is_simulated {
            sleep(SIMULATED_PAUSE).await;
        }
        self.spent += start.elapsed();
        if is_reducing {
            self.reducing += start.elapsed();
        }
    }

    fn give_up(&mut self, database: &Database, error: &Error) {
        match mem::take(&mut self.task) {
            Task::Draw => {}
            Task::Try(_) | Task::Confirm(..) => database.journal().cases.abandon(error),
            Task::Reduce(Reduction { case, alarm, .. }) => self.report(database, &case, &alarm),
        }
    }

    /// Does one piece of the task. The task changes only after the last await.
    async fn advance(&mut self, database: &Database) -> Result<(), Error> {
        let grammar = Grammar::of(database.settings.dialect);
        match &self.task {
            Task::Draw if self.abilities.is_none() => {
                self.abilities = Some(Bench::open(database, self.generation).await?.probe().await?);
            }
            Task::Draw => self.draw(database, grammar),
            Task::Try(case) => {
                let case = case.clone();
                let is_first_of_tables = self.drawn % CASES_PER_TABLES == 1;
                let outcome = self.execute(database, &case, is_first_of_tables).await?;
                self.task = self.after_try(database, case, outcome);
            }
            Task::Confirm(case, symptom) => {
                let (case, symptom) = (case.clone(), symptom.clone());
                let alarm = self.alarm(database, &case, &symptom, true).await?;
                self.task = Task::Draw;
                match alarm {
                    Some(alarm) if symptom == Symptom::Hang => self.report(database, &case, &alarm),
                    Some(alarm) => self.task = Task::Reduce(Reduction { case, alarm, next: 0, failures: 0 }),
                    None => database.journal().cases.unrepeated += 1,
                }
            }
            Task::Reduce(_) => self.reduce(database, grammar).await?,
        }
        Ok(())
    }

    fn draw(&mut self, database: &Database, grammar: &'static Grammar) {
        let rng = |purpose: &str, number: u64| seed::rng(database.seed, &format!("interleavings/{purpose}/{number}"));
        let mut omitted = grammar.constructs();
        omitted.extend(grammar.traits.iter().map(|it| it.name.as_str()));
        let swarm = &mut rng("swarm", self.drawn / CASES_PER_SWARM);
        omitted.retain(|_| swarm.random_bool(OMITTED_SHARE));
        let offer = Offer { grammar, abilities: self.abilities.clone().unwrap_or_default(), omitted };
        let of_tables = &mut rng("tables", self.drawn / CASES_PER_TABLES);
        let tables = [(); 2].map(|()| case::draw_traits(&offer, true, of_tables));
        let case = Case::draw(&offer, database.settings.isolation, &tables, &mut rng("case", self.drawn));
        self.drawn += 1;
        let constructs = case.constructs();
        let has_all = |known: &Vec<String>| {
            known.iter().all(|name| constructs.contains(&**name) || case::SESSIONS.contains(&&**name))
        };
        let may_crash = self.is_known(&Symptom::Crash, &case) || database.known_crashes.iter().any(has_all);
        if may_crash && !self.drawn.is_multiple_of(CRASH_STRIDE) {
            database.journal().cases.skip(Skip::KnownCrash, None);
        } else {
            self.task = Task::Try(case);
        }
    }

    /// Returns the findings to which a reduction of this case may lead.
    fn known_like(&self, symptom: &Symptom, case: &Case) -> Vec<&Known> {
        let known = self.known.iter().filter(|known| known.symptom == *symptom);
        known
            .filter(|it| matches!(symptom, Symptom::InternalError(_)) || it.constructs.is_subset(&case.constructs()))
            .collect()
    }

    fn is_known(&self, symptom: &Symptom, case: &Case) -> bool {
        !self.known_like(symptom, case).is_empty()
    }

    fn after_try(&self, database: &Database, case: Case, outcome: Outcome) -> Task {
        let tally = &mut database.journal().cases;
        match outcome {
            Outcome::Passed => tally.passed += 1,
            Outcome::Skipped(skip, error) => tally.skip(skip, error),
            Outcome::Alarm(Alarm { symptom, .. }) => {
                tally.failed += 1;
                let may_be_another =
                    !matches!(symptom, Symptom::InternalError(_)) && self.reducing < self.spent.mul_f64(REDUCING_SHARE);
                if may_be_another || !self.is_known(&symptom, &case) {
                    return Task::Confirm(case, symptom);
                }
                tally.unreduced += 1;
            }
        }
        Task::Draw
    }

    async fn reduce(&mut self, database: &Database, grammar: &'static Grammar) -> Result<(), Error> {
        let Task::Reduce(Reduction { case, alarm, next, failures }) = &self.task else { unreachable!("it reduces") };
        let (mut smaller, next) = (case.smaller(grammar), *next);
        if *failures >= smaller.len() {
            let (case, alarm) = (case.clone(), alarm.clone());
            self.task = Task::Draw;
            self.report(database, &case, &alarm);
            return Ok(());
        }
        let (next, symptom, is_visible) = (next % smaller.len(), alarm.symptom.clone(), alarm.is_visible());
        let is_as_good = |alarm: &Alarm| alarm.is_visible() || !is_visible;
        let case = smaller.swap_remove(next);
        // Most tries pass, and new tables cost more than a case. A crash leaves no tables to use again.
        let mut alarm = self.alarm(database, &case, &symptom, false).await?.filter(is_as_good);
        if alarm.is_some() && symptom != Symptom::Crash {
            alarm = self.alarm(database, &case, &symptom, true).await?.filter(is_as_good);
        }
        match (alarm, &mut self.task) {
            (Some(alarm), task) => *task = Task::Reduce(Reduction { case, alarm, next, failures: 0 }),
            (None, Task::Reduce(reduction)) => {
                (reduction.next, reduction.failures) = (next + 1, reduction.failures + 1)
            }
            (None, _) => unreachable!("it reduces"),
        }
        Ok(())
    }

    async fn alarm(
        &mut self,
        database: &Database,
        case: &Case,
        symptom: &Symptom,
        needs_new_tables: bool,
    ) -> Result<Option<Alarm>, Error> {
        match self.execute(database, case, needs_new_tables).await? {
            Outcome::Alarm(alarm) if alarm.symptom == *symptom => Ok(Some(alarm)),
            _ => Ok(None),
        }
    }

    async fn execute(&mut self, database: &Database, case: &Case, needs_new_tables: bool) -> Result<Outcome, Error> {
        let mut bench = match self.bench.take() {
            Some(bench) => bench,
            None => {
                self.generation += u32::from(mem::take(&mut self.may_be_locked));
                Bench::open(database, self.generation).await?
            }
        };
        if needs_new_tables {
            bench.forget_tables();
        }
        self.may_be_locked = true;
        let outcome = bench.run(&written(database, case)).await;
        match &outcome {
            Ok(Outcome::Alarm(Alarm { symptom: Symptom::Hang, .. })) | Err(Error::Timeout) => {}
            Ok(Outcome::Alarm(Alarm { symptom: Symptom::Crash, .. })) | Err(_) => self.may_be_locked = false,
            Ok(_) => (self.bench, self.may_be_locked) = (Some(bench), false),
        }
        outcome
    }

    fn report(&mut self, database: &Database, case: &Case, alarm: &Alarm) {
        self.has_hung |= alarm.symptom == Symptom::Hang;
        if self.known_like(&alarm.symptom, case).iter().all(|known| known.sessions != case.sessions()) {
            self.known.push(Known {
                symptom: alarm.symptom.clone(),
                constructs: case.constructs(),
                sessions: case.sessions(),
            });
            Finding { database, case: &written(database, case), alarm }.report();
        }
    }
}

fn written(database: &Database, case: &Case) -> WrittenCase {
    case.written(Grammar::of(database.settings.dialect), database.settings.isolation)
}
