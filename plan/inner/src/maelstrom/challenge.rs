//! The challenges of Fly.io's Gossip Glomers (<https://fly.io/dist-sys/>).

const BROADCAST: &str = "-w broadcast --time-limit 20 --rate 10";
const EFFICIENT: &str = "-w broadcast --node-count 25 --time-limit 20 --rate 100 --latency 100";
const KAFKA: &str = "-w kafka --concurrency 2n --time-limit 20 --rate 1000";
const TRANSACTIONS: &str = "-w txn-rw-register --concurrency 2n --time-limit 20 --rate 1000 --availability total";

/// Each has its name, and its options in two parts.
const CHALLENGES: [(&str, &str, &str); 14] = [
    ("1", "-w echo --node-count 1 --time-limit 10", ""),
    ("2", "-w unique-ids --time-limit 30 --rate 1000 --node-count 3", "--availability total --nemesis partition"),
    ("3a", BROADCAST, "--node-count 1"),
    ("3b", BROADCAST, "--node-count 5"),
    ("3c", BROADCAST, "--node-count 5 --nemesis partition"),
    ("3d", EFFICIENT, "--max-msgs-per-op 30 --max-median-latency 400ms --max-latency 600ms"),
    ("3e", EFFICIENT, "--max-msgs-per-op 20 --max-median-latency 1s --max-latency 2s"),
    ("4", "-w g-counter --node-count 3 --rate 100 --time-limit 20", "--nemesis partition"),
    ("5a", KAFKA, "--node-count 1"),
    ("5b", KAFKA, "--node-count 2"),
    ("5c", KAFKA, "--node-count 2"),
    ("6a", TRANSACTIONS, "--node-count 1 --consistency-models read-uncommitted"),
    ("6b", TRANSACTIONS, "--node-count 2 --consistency-models read-uncommitted --nemesis partition"),
    ("6c", TRANSACTIONS, "--node-count 2 --consistency-models read-committed --nemesis partition"),
];

pub fn names() -> impl Iterator<Item = &'static str> {
    CHALLENGES.iter().map(|(name, ..)| *name)
}

/// Returns the options of a challenge. Its limits hold only without faults.
pub fn options(name: &str, has_faults: bool) -> String {
    let found = CHALLENGES.iter().find(|(known, ..)| *known == name);
    let options = found.map(|(_, first, second)| match has_faults && second.starts_with("--max-") {
        true => (*first).to_owned(),
        false => format!("{first} {second}").trim_end().to_owned(),
    });
    options.unwrap_or_default()
}
