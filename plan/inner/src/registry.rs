//! The names of workloads, systems and other choices. A new workload or system needs a file of its own and an entry
//! here. A new nemesis needs an entry in the harness's table of fault families.

use crate::{Options, TestOptions, consistency::Consistency};
use node::{crash_point::CrashPoint, raft::Bug};
use serde_json::Value;
use std::{borrow::Cow, sync::Arc, time::Duration};
use whitewater_engine::{
    client::DataType,
    nemesis::{FAMILIES, Family, Need, Target},
    net::grudge::Shape,
    system::System,
    workload::Workload,
};
use whitewater_model::{
    checker::{
        Bank, ChangeStream, Checker, FifoQueue, Jobs, Kafka, Leases, Linearizability, LongFork, Patience,
        SessionGuarantees, Sessions, SetFull, TotalQueue, Transactions, UniqueIds, objects::ObjectKind,
        transactions::KeyType,
    },
    history::Fault,
    nearest,
    test::RunSpec,
};
use whitewater_systems::{
    described::databases::BuiltInFile,
    etcd::{EtcdSystem, EtcdWireSystem},
    nats::NatsSystem,
    raft::{BlackBoxSystem, RaftSystem, WireSystem},
    redis_sentinel::RedisSentinelSystem,
    zookeeper::ZooKeeperSystem,
};

/// The nemesis that injects nothing.
pub const NONE: &str = "none";
/// The nemesis that stands for all others together.
pub const ALL: &str = "all";
/// The nemesis that stands for a random selection, which depends on the seed.
pub const SWARM: &str = "swarm";

/// Names that can be chosen, each with a summary.
#[derive(Clone, Debug)]
pub struct Names(Cow<'static, [(&'static str, &'static str)]>);

/// The systems under test.
pub const SYSTEMS: Names = names(&[
    ("raft", "Whitewater's own Raft key-value store"),
    ("raft-black-box", "the same, tested like any other program: in a sandbox, without its trace and its own faults"),
    ("raft-wire", "the same, and the rules of Raft are checked on its messages"),
    ("etcd", "etcd (Debian's package etcd-server)"),
    ("etcd-wire", "the same, and the rules of Raft are checked on its messages"),
    ("redis-sentinel", "Redis with Sentinel, or Valkey (Debian's package redis-server)"),
    ("nats", "NATS JetStream (Debian's package nats-server)"),
    ("zookeeper", "ZooKeeper (Debian's package zookeeper)"),
    ("postgres", "PostgreSQL, at each isolation level and with replicas (Debian's package postgresql)"),
    ("mysql", "MySQL or MariaDB, also with Galera (Debian's package mariadb-server)"),
    ("kafka", "Apache Kafka, from the folder of a release or of its jars (--binary kafka=DIR)"),
]);

pub const WORKLOADS: Names = names(&[
    ("register", "read, write and compare-and-set registers; checked for linearizability"),
    ("follower-reads", "the same, but any node answers reads; checked for linearizability"),
    ("session", "add to counters, and send requests again until they are answered; checked for exactly-once execution"),
    ("set", "add elements to sets, and read whole sets; checked for linearizability and lost elements"),
    ("counter", "add to counters, and read them; checked for linearizability"),
    ("append", "append to lists and read lists in transactions; checked for strict serializability"),
    ("rows", "as append, with predicate reads and deletions, as in a SQL table; also finds phantoms"),
    ("rw-register", "write and read registers in transactions; checked for strict serializability"),
    (
        "queue",
        "put elements into queues and take them out; checked for linearizability, and lost or duplicated elements",
    ),
    ("unique-ids", "get ids from a counter; checked for duplicates"),
    (
        "stale-read",
        "the same as `counter`, but any node answers reads, and may be behind; checked for session guarantees; the staleness is measured",
    ),
    ("bank", "move money between accounts, and read all accounts; the total must never change"),
    ("lock", "take locks, write with their fencing tokens, and release them; checked for mutual exclusion"),
    ("long-fork", "write each key once, and read groups of keys from any node; checked for long forks"),
    ("delete", "write keys, delete some, and read them; checked for linearizability"),
    ("remove", "the same with the elements of sets"),
    ("watch", "write and delete keys, and follow the changes; each has to come once, and in order"),
    ("lease", "take and renew leases on keys; each has to last for its time, have one holder, and end"),
    ("jobs", "submit jobs, take them, and acknowledge them later; each has to be delivered until then"),
    ("broadcast", "add elements to one set at any node, and read it; every node has to end with every element"),
    ("kafka", "send messages to logs, poll them and commit offsets; checked for lost, doubled and skipped messages"),
    ("echo", "send texts; each has to come back"),
    ("g-set", "for nodes of Maelstrom: the same as `broadcast`, with other requests"),
    ("g-counter", "for nodes of Maelstrom: add to one counter at any node; every node has to end with the sum"),
    ("pn-counter", "the same, with negative numbers"),
    ("commands", "start the files of the folder that --commands names; none may fail by itself"),
    ("health", "repeat the health check of each node; each has to succeed again after each fault"),
]);

pub const CHECKERS: Names = names(&[
    ("linearizability", "each operation takes effect at one moment between its start and its end"),
    ("transactions", "transactions are strictly serializable, or keep the model that --consistency names"),
    ("durability", "the final reads show every acknowledged commit, unless --may-lose-commits is given"),
    ("sequential-consistency", "the operations on each register have an order that keeps the order of each session"),
    (
        "eventual-consistency",
        "no value is invented, no element or addition is lost, and all nodes agree after recovery",
    ),
    ("at-least-once", "each acknowledged element leaves its queue, and none is invented"),
    ("exactly-once", "each request takes effect once, however often it is sent"),
    ("unique-ids", "no id is given out twice"),
    ("set-full", "no element is lost or duplicated"),
    ("fifo-queue", "no element is lost, duplicated or invented, and elements leave the queue in order"),
    ("session-guarantees", "a client that uses a node again sees no older version of a key than before"),
    ("staleness", "how old the values were that clients read; this is only measured"),
    ("mutual-exclusion", "a lock has one holder at a time"),
    (
        "fencing",
        "each new holder of a lock gets a greater token, and no write with an older token follows one with a newer token",
    ),
    ("bank", "the total of all accounts never changes"),
    ("long-fork", "all reads agree on the order of two writes"),
    ("broadcast", "no element is invented or doubled, and every node has every element after recovery"),
    ("message-log", "each offset has one message, none is lost, doubled or skipped, and committed offsets hide none"),
    ("change-stream", "watchers get each acknowledged change, in order, once, and nothing else"),
    ("leases", "a lease does not end early, has one holder, and ends once it is left alone"),
    ("jobs", "each accepted job is delivered until it is acknowledged, and none is invented"),
    ("replicas", "after the faults, nodes at the same revision have the same data"),
    (
        "integrity",
        "the indexes of a SQL table agree with it, and no row is damaged; the replicas of Kafka agree, and its small cases pass",
    ),
    ("write-cycles", "the last values at each node fit an order of the transactions"),
    ("echo", "each text comes back unchanged"),
    ("commands", "no file of --commands fails by itself"),
    ("health", "the health check of each service succeeds again after the faults"),
    ("assertions", "no assertion of a node or a command fails"),
    ("reached", "with --require-assertions, each assertion is reached (exit code 3 if not)"),
    ("protocol", "each line that a node of Maelstrom prints is a message"),
    ("answers", "in a run as Maelstrom, each type of request succeeds at least once, and `echo` always"),
    ("limits", "a node of Maelstrom keeps the limits for availability, messages and latency (exit code 3 if not)"),
    ("raft-safety", "the safety properties of the Raft paper (Figure 3), one vote per term, and durability"),
    ("raft-messages", "the messages between the nodes break no rule of Raft"),
    ("availability", "operations succeed when a majority was healthy for ten election timeouts (exit code 3 if not)"),
    ("elections", "at most `--max-elections` leaders are elected (exit code 3 if not)"),
    ("record", "the record of the run does not contradict itself"),
    ("processes", "no node crashes by itself"),
    ("logs", "no node prints a line that the system's file makes a violation"),
    ("own-check", "the command `check` of the system's file finds no violation"),
    ("network", "the proxies worked: nodes rejected each corrupted message, and no node bypassed the proxies"),
]);

const fn names(names: &'static [(&'static str, &'static str)]) -> Names {
    Names(Cow::Borrowed(names))
}

/// Returns the names of the nemeses.
pub fn nemeses() -> Names {
    let families = FAMILIES.iter().map(|family| (family.name, family.summary));
    let sets = [
        (NONE, "no faults"),
        (ALL, "those that fit the system, except hold, message, answer, broker, preempt, burst and file-damage"),
        (SWARM, "some of those in `all`, chosen at random, with random frequency, severity and targets"),
    ];
    Names(sets.into_iter().chain(families).collect())
}

/// Returns the names of the kinds of faults of all nemeses that have several.
pub fn fault_kinds() -> Names {
    let kinds = FAMILIES.iter().filter(|family| family.kinds.len() > 1).flat_map(|family| family.kinds);
    Names(kinds.map(|kind| (kind.name, kind.summary)).collect())
}

/// The models that are not checked for linearizability or as transactions.
const OTHER_MODELS: [(&str, &str); 13] = [
    ("set-full", "`add`, `read` of all elements: none is lost or duplicated; measures how late they are seen"),
    (
        "total-queue",
        "`enqueue`, `dequeue`, `drain` of all elements: every acknowledged element comes out, in any order, and none is invented",
    ),
    ("fifo-queue", "`enqueue`, `dequeue`: no element is lost, duplicated or invented, and they come out in order"),
    ("unique-ids", "`generate` of an id: none is given out twice"),
    (
        "bank",
        "`transfer` of {from to amount}, `read` of all balances: the total never changes, and no balance is negative; the expected total is --initial, or that of the first read",
    ),
    (
        "session-guarantees",
        "reads and writes of unique values, or `add-and-get`: once a process has read a version of a key, it never reads an older one, even if it changes to another node",
    ),
    (
        "long-fork",
        "`write` of [[w key value]], once per key; `read` of [[r key nil] …]: no two reads see two writes in opposite orders",
    ),
    (
        "watch",
        "`write` and `delete` of keys, `watch` of {after}, which returns [[position key value] …]: each change comes once, and in order",
    ),
    (
        "lease",
        "`grant` and `renew` of [holder ttl_ms] on keys, `read` of the holder: each lease lasts for its time, alone, and ends",
    ),
    ("jobs", "`submit`, `take` and `ack` of jobs on keys: each is delivered until it is acknowledged"),
    (
        "kafka",
        "`send`, `poll` and `txn` of [[send key value] [poll] …], `assign` and `subscribe`: no record is lost, doubled, reordered or skipped, and transactions are whole",
    ),
    (
        "raft-trace",
        "not a history: the trace files of all nodes of a Raft system, checked for Raft's safety properties",
    ),
    (
        "raft-messages",
        "not a history: the messages that all nodes of a Raft system have sent, checked for Raft's rules",
    ),
];

/// Returns the names of the models with which recorded histories can be checked.
pub fn models() -> Names {
    let objects = ObjectKind::ALL.iter().map(|kind| (kind.name(), kind.summary()));
    let transactions = KeyType::ALL.iter().map(|kind| (kind.name(), kind.summary()));
    Names(objects.chain(transactions).chain(OTHER_MODELS).collect())
}

/// Returns the checker of a model, which must be one of [`models`] other than the two for Raft. If `initial` is null, the model's default initial value is used.
///
/// # Errors
/// If the model does not accept this initial value.
pub fn checker_of(model: &str, initial: Value) -> Result<Box<dyn Checker>, String> {
    let checker: Box<dyn Checker> = match model {
        "session-guarantees" => return Ok(Box::new(SessionGuarantees { sessions: Sessions::Processes, initial })),
        "bank" => {
            let total = initial.as_i64();
            if total.is_none() && !initial.is_null() {
                return Err(format!(
                    "--initial {initial}: the model bank takes the total of all accounts, a whole number"
                ));
            }
            return Ok(Box::new(Bank { total, may_overdraw: false }));
        }
        "long-fork" => Box::new(LongFork),
        "watch" => Box::new(ChangeStream { patience: patience(RECORDED_RECOVERY), may_repeat: false }),
        "lease" => Box::new(Leases(patience(RECORDED_RECOVERY))),
        "jobs" => Box::new(Jobs(patience(RECORDED_RECOVERY))),
        Kafka::NAME => Box::new(Kafka::default()),
        "set-full" => Box::new(SetFull),
        "total-queue" => Box::new(TotalQueue),
        "fifo-queue" => Box::new(FifoQueue),
        "unique-ids" => Box::new(UniqueIds),
        name => match KeyType::ALL.into_iter().find(|kind| kind.name() == name) {
            Some(kind) => Box::new(Transactions { kind }),
            None => {
                let kind = ObjectKind::ALL.into_iter().find(|kind| kind.name() == name).unwrap_or_default();
                return Ok(Box::new(Linearizability { initial, kind }));
            }
        },
    };
    if initial.is_null() {
        Ok(checker)
    } else {
        Err(format!("--initial {initial}: the model {model} knows no initial value"))
    }
}

/// The time for recovery in a recorded history of watches, leases or jobs.
pub(crate) const RECORDED_RECOVERY: Duration = Duration::from_secs(10);

pub(crate) fn patience(recovery: Duration) -> Patience {
    let changes_clocks = |fault: &Fault| Family::find(&fault.nemesis).is_some_and(|family| family.needs(Need::Clock));
    Patience { recovery, changes_clocks }
}

/// Returns the names of the seeded bugs.
pub fn bugs() -> Names {
    Names(Bug::ALL.iter().map(|bug| (bug.name(), bug.summary())).collect())
}

/// Returns the names of the steps at which a node can be made to crash.
pub fn crash_points() -> Names {
    Names(CrashPoint::ALL.iter().map(|point| (point.name(), point.summary())).collect())
}

/// Returns everything that can be listed, by kind.
pub fn kinds() -> [(&'static str, Names); 10] {
    [
        ("workloads", WORKLOADS),
        ("promises", Names(Consistency::all().map(|promise| (promise.name(), promise.summary())).collect())),
        ("nemeses", nemeses()),
        ("shapes", Names(Shape::ALL.iter().map(|shape| (shape.name(), shape.summary())).collect())),
        ("targets", Names(Target::ALL.iter().map(|target| (target.name(), target.summary())).collect())),
        ("systems", SYSTEMS),
        ("checkers", CHECKERS),
        ("models", models()),
        ("bugs", bugs()),
        ("crash-points", crash_points()),
    ]
}

impl Names {
    /// Returns each name with its summary.
    pub fn iter(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        self.0.iter().copied()
    }

    /// Returns `name` if it is one of these names.
    ///
    /// # Errors
    /// If there is no such name. The error is a sentence that suggests the nearest one.
    pub fn find(&self, kind: &str, name: &str) -> Result<&'static str, String> {
        let name = name.trim();
        let known = self.iter().map(|(known, _)| known);
        self.iter()
            .map(|(known, _)| known)
            .find(|known| *known == name)
            .ok_or_else(|| format!("no {kind} is named `{name}`{}", nearest(name, known)))
    }

    /// Returns `names` if all of them are known.
    ///
    /// # Errors
    /// If one of them is unknown. See [`Names::find`].
    pub fn find_all(&self, kind: &str, names: &[String]) -> Result<Vec<String>, String> {
        names.iter().map(|name| self.find(kind, name).map(str::to_owned)).collect()
    }
}

pub fn system(name: &str) -> Option<Arc<dyn System>> {
    match name {
        "raft" => Some(Arc::new(RaftSystem)),
        "raft-black-box" => Some(Arc::new(BlackBoxSystem)),
        "raft-wire" => Some(Arc::new(WireSystem)),
        "etcd" => Some(Arc::new(EtcdSystem)),
        "etcd-wire" => Some(Arc::new(EtcdWireSystem::default())),
        "redis-sentinel" => Some(Arc::new(RedisSentinelSystem)),
        "nats" => Some(Arc::new(NatsSystem)),
        "zookeeper" => Some(Arc::new(ZooKeeperSystem)),
        _ => {
            let file = BuiltInFile::find(name)?;
            Some(Arc::new(file.system(toml::from_str(file.text).expect("a test reads each built-in file"))))
        }
    }
}

/// Returns the options with the system that `--black-box` chooses, if that is given.
pub fn with_black_box(options: &Options, is_given: bool) -> Options {
    options.with(|base| TestOptions {
        system: is_given.then(|| "raft-black-box".to_owned()).or(options.system.clone()),
        ..base
    })
}

/// Returns the workload with this name, with the times of a test.
pub fn workload(name: &str, test: &RunSpec) -> Option<Box<dyn Workload>> {
    let whole_recovery = Duration::from_millis(test.recovery_ms);
    // The nodes may differ for this long, from the first final read on.
    let recovery = whole_recovery.saturating_sub(test.wait());
    match name {
        "register" => Some(Box::new(workloads::Register)),
        "follower-reads" => Some(Box::new(workloads::FollowerReads)),
        "session" => Some(Box::new(workloads::Session)),
        "set" => Some(Box::new(workloads::Set)),
        "counter" => Some(Box::new(workloads::Counter)),
        "append" => Some(Box::new(workloads::Append)),
        "rows" => Some(Box::new(workloads::Rows)),
        "rw-register" => Some(Box::new(workloads::RwRegister)),
        "queue" => Some(Box::new(workloads::Queue)),
        "unique-ids" => Some(Box::new(workloads::UniqueIds)),
        "stale-read" => Some(Box::new(workloads::StaleRead)),
        "bank" => Some(Box::new(workloads::Bank)),
        "lock" => Some(Box::new(workloads::Lock)),
        "long-fork" => Some(Box::new(workloads::LongFork)),
        "delete" => Some(Box::new(workloads::Deletions(workloads::Items::Keys))),
        "remove" => Some(Box::new(workloads::Deletions(workloads::Items::Elements))),
        "watch" => Some(Box::new(workloads::Watch(patience(whole_recovery)))),
        "lease" => Some(Box::new(workloads::Lease(patience(whole_recovery)))),
        "jobs" => Some(Box::new(workloads::Jobs(patience(whole_recovery)))),
        "broadcast" => Some(Box::new(workloads::Broadcast { data: DataType::Broadcast, recovery })),
        "g-set" => Some(Box::new(workloads::Broadcast { data: DataType::GrowingSet, recovery })),
        "g-counter" => Some(Box::new(workloads::Sum { may_fall: false, recovery })),
        "pn-counter" => Some(Box::new(workloads::Sum { may_fall: true, recovery })),
        // As in Maelstrom, logs are polled for the whole time once more after the wait.
        "kafka" => Some(Box::new(workloads::Kafka { recovery: whole_recovery })),
        "commands" => Some(Box::new(workloads::CommandFiles(test.commands.clone()?))),
        "health" => Some(Box::new(workloads::HealthChecks)),
        "echo" => Some(Box::new(workloads::Echo)),
        _ => None,
    }
}

/// Returns a workload with the requests that the settings of the test's system ask for.
pub(crate) fn adapted(workload: Box<dyn Workload>, test: &RunSpec) -> Box<dyn Workload> {
    workloads::AsMaelstrom::adapt(workload, test)
}

#[cfg(test)]
mod tests {
    use super::*;
    use whitewater_model::test::Test;

    #[test]
    fn every_name_has_its_constructor() {
        let commands = Some(whitewater_model::test::Commands { folder: "/".into(), names: Vec::new() });
        let test = RunSpec::new(Test { commands, ..Test::example() });
        assert!(SYSTEMS.iter().all(|(name, _)| system(name).is_some_and(|system| system.spec().name == name)));
        assert!(
            WORKLOADS.iter().all(|(name, _)| workload(name, &test).is_some_and(|workload| workload.name() == name))
        );
    }

    #[test]
    fn a_copy_of_a_built_in_file_is_a_valid_system_file() {
        let folder = tempfile::tempdir().expect("a folder");
        for file in whitewater_systems::described::databases::FILES {
            let copy = folder.path().join("copy.toml");
            std::fs::write(&copy, file.text).expect("a file");
            assert_eq!(crate::system_file::chosen(&copy.to_string_lossy()).err(), None);
        }
    }

    #[test]
    fn the_harness_knows_the_crash_points_of_the_node() {
        assert!(crash_points().iter().map(|(name, _)| name).eq(whitewater_systems::raft::CRASH_POINTS.iter().copied()));
    }

    #[test]
    fn a_wrong_name_is_answered_with_the_nearest() {
        let error = nemeses().find("nemesis", "partitoin").unwrap_err();
        assert_eq!(error, "no nemesis is named `partitoin`; did you mean `partition`?");
        let error = nemeses().find("nemesis", "earthquake").unwrap_err();
        assert!(
            error.starts_with(
                "no nemesis is named `earthquake`; the names are none, all, swarm, partition, kill, pause"
            ),
            "{error}"
        );
    }
}
