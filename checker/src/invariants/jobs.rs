//! Checks queues of jobs: each accepted job is delivered until it is acknowledged, and no other one is delivered.
//!
//! | operation | value | result |
//! | --- | --- | --- |
//! | `submit` | `[queue, job]` | |
//! | `take` | `[queue, null]` | `[queue, delivery or null]` |
//! | `ack` | `[queue, delivery]` | |
//!
//! A delivery is a job, or `[job, receipt]`. A queue hides a job for some time after each delivery, and perhaps the jobs
//! behind it. So a job is lost only if its queue is empty although it has had the time for recovery to deliver it again.

use super::{
    Patience,
    drain::{Drain, EmptyAnswers},
    patience::LastProgress,
};
use crate::{
    Backlog, Budget, CheckResult, Checker, OnPrefix, Record, Remark, Rounds, Violation, WitnessOperation,
    history::{Invocation, Operation, Outcome},
    impossible::impossible_value,
    keyed::{answer, by_key, keyed},
    promise::Ending,
    property::Property,
    text::time,
    values::value_text,
};
use rustc_hash::FxHashMap;
use serde_json::{Value, json};

#[derive(Clone, Copy, Debug)]
pub struct Jobs(pub Patience);

struct Job<'a> {
    submit: &'a Operation,
    takes: Vec<&'a Operation>,
    /// The first `ack` that succeeded, or else one with an unknown outcome.
    ack: Option<&'a Operation>,
}

#[derive(Default)]
struct Queue<'a> {
    name: String,
    operations: Vec<&'a Operation>,
    jobs: Vec<Job<'a>>,
    /// The first `take` of a job that was not submitted.
    stray: Option<&'a Operation>,
    deliveries_after_ack: u64,
}

impl Jobs {
    pub const NAME: &str = "jobs";

    fn queues(record: &Record) -> Result<Vec<Queue<'_>>, String> {
        let keys = by_key(&record.operations, &["submit", "take", "ack"], "a submit, take or ack")?;
        keys.into_iter().map(|(name, operations)| Queue::read(name, operations)).collect()
    }

    fn loss(&self, queue: &Queue<'_>, record: &Record, ending: Ending, progress: LastProgress) -> Option<Violation> {
        let (job, empty) = (queue.due().next()?, queue.found_empty()?);
        let start = queue.operations.iter().find(|operation| ending.is_final(operation))?.call_time;
        // An operation without success may have left a job hidden.
        let unclear = queue.operations.iter().copied().filter(|operation| operation.outcome != Outcome::Ok);
        let hiding = unclear.chain(queue.due().flat_map(|job| job.takes.iter().copied()));
        let since = hiding.map(Operation::last_time).fold(start, u64::max);
        let is_timer_wrong = self.0.wrong_clocks(record).overlap(job.submit.call_time, u64::MAX);
        let is_overdue = self.0.is_over(since, empty) && progress.is_long_before(empty);
        (is_overdue && !is_timer_wrong).then(|| queue.lost(job, empty))
    }

    /// Returns whether a queue has neither drained nor violated a rule.
    fn is_open(&self, queue: &Queue<'_>, record: &Record, ending: Ending, progress: LastProgress) -> bool {
        if queue.jobs.is_empty() || queue.stray.is_some() {
            return false;
        }
        if queue.due().next().is_some() {
            return self.loss(queue, record, ending, progress).is_none();
        }
        queue.found_empty().is_none_or(|empty| !queue.drain(ending).has_settled(empty, self.0.recovery))
    }

    fn last_progress(&self, queues: &[Queue<'_>], ending: Ending) -> LastProgress {
        let time = queues.iter().filter_map(|queue| queue.drain(ending).last_progress).max();
        LastProgress { time, recovery: self.0.recovery }
    }

    fn ending(&self, record: &Record) -> Ending {
        Ending::of(record, self.0.recovery, |operation| operation.f == "submit")
    }
}

fn job_of(delivery: &Value) -> &Value {
    keyed(delivery).map_or(delivery, |(job, _)| job)
}

fn is_empty(take: &Operation) -> bool {
    take.f == "take" && take.outcome == Outcome::Ok && take.output[1].is_null()
}

impl<'a> Queue<'a> {
    fn read(name: String, operations: Vec<&'a Operation>) -> Result<Queue<'a>, String> {
        let (mut queue, mut indices) = (Queue::default(), FxHashMap::default());
        let of =
            |f: &'static str| operations.iter().copied().filter(move |it| it.f == f && it.outcome != Outcome::Fail);
        for submit in of("submit") {
            let job = &submit.input[1];
            if job.is_null() || job.is_array() || indices.insert(job, queue.jobs.len()).is_some() {
                return Err(format!("event {}: each `submit` needs a new job, which is no list", submit.call));
            }
            queue.jobs.push(Job { submit, takes: Vec::new(), ack: None });
        }
        for ack in of("ack") {
            if let Some(job) = indices.get(job_of(&ack.input[1])).map(|index| &mut queue.jobs[*index]) {
                job.ack = job.ack.filter(|first| first.outcome == Outcome::Ok).or(Some(ack));
            }
        }
        for take in of("take").filter(|take| take.outcome == Outcome::Ok) {
            let delivery = answer(take)?;
            match indices.get(job_of(delivery)).map(|index| &mut queue.jobs[*index]) {
                Some(job) if Some(job.submit.call) < take.ret => {
                    let is_done = job.ack.and_then(|ack| ack.ret).is_some_and(|end| end < take.call);
                    queue.deliveries_after_ack += u64::from(is_done);
                    job.takes.push(take);
                }
                _ if delivery.is_null() => {}
                _ => queue.stray = queue.stray.or(Some(take)),
            }
        }
        Ok(Queue { name, operations, ..queue })
    }

    /// Returns the jobs that still have to be delivered.
    fn due(&self) -> impl Iterator<Item = &Job<'a>> {
        self.jobs.iter().filter(|job| job.submit.outcome == Outcome::Ok && job.ack.is_none())
    }

    /// Returns the last operation, if it found the queue empty after all other kinds of answers.
    fn found_empty(&self) -> Option<&'a Operation> {
        let last = *self.operations.last().filter(|last| is_empty(last))?;
        self.operations.iter().all(|other| is_empty(other) || other.ret < Some(last.call)).then_some(last)
    }

    fn drain(&self, ending: Ending) -> Drain {
        Drain::of(self.jobs.iter().map(|job| job.takes.as_slice()), ending)
    }

    fn empty_answers(&self, ending: Ending) -> EmptyAnswers {
        let empties = self.operations.iter().filter(|it| is_empty(it) && ending.is_final(it));
        self.drain(ending).empty_answers(empties.map(|empty| empty.call_time))
    }

    fn take(&self) -> Invocation {
        Invocation::new("take", json!([self.operations[0].input[0], null]))
    }

    fn invented(&self) -> Option<Violation> {
        let (take, because) = (self.stray?, "every submit of that job failed or began later");
        Some(impossible_value(take, (&self.name, "queue", "[]"), job_of(&take.output[1]), because))
    }

    fn lost(&self, Job { submit, takes, .. }: &Job<'_>, empty: &Operation) -> Violation {
        let job = value_text(&submit.input[1]);
        let summary = format!(
            "job {job} was accepted and never acknowledged, but `{}` was empty at {}, after the time for recovery \
             (--recovery); lost jobs: {}",
            self.name,
            time(empty.call_time),
            self.due().count()
        );
        let mut proof = vec![WitnessOperation::of(submit, format!("submit {job}"))];
        proof.extend(takes.last().map(|take| WitnessOperation::of(take, format!("take → {job}"))));
        proof.push(WitnessOperation::of(empty, "take → nothing".to_owned()));
        Violation::listing(Property::LostJob.name(), (&self.name, "[]"), summary, proof)
    }
}

impl Checker for Jobs {
    fn name(&self) -> &'static str {
        Jobs::NAME
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        let queues = match Jobs::queues(record) {
            Ok(queues) => queues,
            Err(reason) => return CheckResult::unfit(reason),
        };
        let ending = self.ending(record);
        let progress = self.last_progress(&queues, ending);
        let violations = queues.iter().flat_map(|queue| [queue.invented(), self.loss(queue, record, ending, progress)]);
        let jobs = || queues.iter().flat_map(|queue| &queue.jobs).filter(|job| job.submit.outcome == Outcome::Ok);
        let with_ack = |outcome| jobs().filter(|job| job.ack.map(|ack| ack.outcome) == outcome).count() as u64;
        let [done, excused, waiting] = [Some(Outcome::Ok), Some(Outcome::Info), None].map(with_ack);
        let counts = [("acknowledged", done), ("excused", excused), ("waiting", waiting)];
        let summary = || format!("no job was lost or invented: {done} were acknowledged, and {excused} perhaps");
        let reason = format!(
            "{waiting} jobs were never acknowledged, but may still be delivered: their queues were not found empty after \
             the time for recovery{}",
            self.0.wrong_clocks(record).clause()
        );
        CheckResult::of(violations.flatten().collect(), counts, summary)
            .unknown_if(waiting > 0, reason)
            .not_judged_unless(done > 0, "no job was acknowledged")
            .allowing([("deliveries_after_ack", queues.iter().map(|queue| queue.deliveries_after_ack).sum())])
    }

    fn remarks(&self, record: &Record) -> Vec<Remark> {
        let queues = Jobs::queues(record).unwrap_or_default();
        let untaken = queues.iter().flat_map(|it| &it.jobs).filter(|job| job.ack.is_some() && job.takes.is_empty());
        Remark::of_counts([(untaken.count() as u64, "of the jobs were acknowledged although no `take` returned them")])
    }

    fn rounds(&self) -> Rounds {
        Rounds::UntilDecided
    }

    fn further_operations(&self, record: &Record) -> Vec<Invocation> {
        let (ending, mut takes) = (self.ending(record), Vec::new());
        let queues = Jobs::queues(record).unwrap_or_default();
        let progress = self.last_progress(&queues, ending);
        for queue in &queues {
            let take = queue.take();
            if self.loss(queue, record, ending, progress).is_some() {
                let count = queue.empty_answers(ending).confirmations(queues.iter().map(|it| it.empty_answers(ending)));
                takes.extend(std::iter::repeat_n(take.clone(), count));
            }
            if !self.is_open(queue, record, ending, progress) {
                continue;
            }
            // Jobs whose `submit` or `ack` had an unknown outcome may come first.
            let inside = queue.jobs.iter().filter(|job| job.ack.is_none_or(|ack| ack.outcome != Outcome::Ok)).count();
            let least = queue.drain(ending).requests(queue.operations.iter().copied().rfind(|it| is_empty(it)));
            let count = if queue.found_empty().is_some() { least } else { least.max(inside + 1) };
            takes.extend(std::iter::repeat_n(take, count));
        }
        takes
    }

    fn backlog(&self, record: &Record) -> Backlog {
        let ending = self.ending(record);
        let queues = Jobs::queues(record).unwrap_or_default();
        let progress = self.last_progress(&queues, ending);
        let open = queues.iter().find(|queue| self.is_open(queue, record, ending, progress));
        let with_loss = queues.iter().filter(|queue| self.loss(queue, record, ending, progress).is_some());
        Backlog {
            overdue: with_loss.map(Queue::take).collect(),
            progress: queues.iter().map(|queue| queue.drain(ending).progress).sum(),
            failure: open.map(|queue| queue.drain(ending).failure(&queue.name, queue.due().count())),
        }
    }
}
