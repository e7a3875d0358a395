//! Leases as keys that expire, and queues of jobs as streams with a consumer group.

use crate::{
    client::{
        Command, Reply,
        resp::{number, word},
    },
    history::Invocation,
    outcome::Completion,
};
use serde_json::json;

pub(super) const FUNCTIONS: [&str; 5] = ["grant", "renew", "submit", "take", "ack"];

const GROUP: &str = "workers";
/// The time after which a job that is not acknowledged is delivered again.
const IDLE_MS: &str = "2000";
/// The write comes first, so that a replica refuses the script.
const RENEW: &str = "
    redis.call('DEL', KEYS[2])
    if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('PEXPIRE', KEYS[1], ARGV[2]) end";
/// Returns an abandoned job, or else a new one, with its ID.
const TAKE: &str = "
    redis.pcall('XGROUP', 'CREATE', KEYS[1], ARGV[1], 0, 'MKSTREAM')
    local entry = redis.call('XAUTOCLAIM', KEYS[1], ARGV[1], 'any', ARGV[2], 0, 'COUNT', 1)[2][1]
    if not entry then
        local new = redis.call('XREADGROUP', 'GROUP', ARGV[1], 'any', 'COUNT', 1, 'STREAMS', KEYS[1], '>')
        entry = new and new[1][2][1]
    end
    return entry and {entry[2][2], entry[1]}";

/// Returns `None` for an operation with another function.
pub(super) fn command(Invocation { f, value }: &Invocation) -> Option<Command> {
    let [key, first, second] = [&value[0], &value[1][0], &value[1][1]].map(word);
    Some(match f.as_str() {
        "grant" => Command::new(["SET", &key, &first, "NX", "PX", &second]),
        "renew" => Command::new(["EVAL", RENEW, "2", &key, "whitewater:unused", &first, &second]),
        "submit" => Command::new(["XADD", &key, "*", "job", &word(&value[1])]),
        "take" => Command::new(["EVAL", TAKE, "1", &key, GROUP, IDLE_MS]),
        "ack" => Command::new(["XACK", &key, GROUP, &second]),
        _ => return None,
    })
}

pub(super) fn completion(Invocation { f, value }: &Invocation, reply: &Reply) -> Completion {
    match (f.as_str(), reply) {
        ("grant" | "renew", Reply::Nil) | ("renew", Reply::Integer(0)) => Completion::unmet(value.clone()),
        ("grant", Reply::Simple(_))
        | ("renew" | "ack", Reply::Integer(_))
        | ("submit", Reply::Bulk(_))
        | ("take", Reply::Nil) => Completion::ok(value.clone()),
        ("take", Reply::Array(parts)) if let [job, Reply::Bulk(id)] = parts.as_slice() => {
            Completion::ok(json!([value[0], [number(job), String::from_utf8_lossy(id)]]))
        }
        _ => Completion::unexpected(value.clone(), reply),
    }
}
