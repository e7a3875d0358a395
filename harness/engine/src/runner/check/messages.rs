//! Saves what the nodes told each other before a violation.

use crate::{
    checker::{Results, Witness},
    cluster::Cluster,
    history::Link,
    net::{Passage, Passed, Post, SeenMessage},
    runner::Clock,
    store::RunDir,
};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeSet,
    fs::File,
    io::{self, BufWriter, Write},
    time::{Duration, Instant},
};

/// The period around the first violation of which messages are saved.
const BEFORE: Duration = Duration::from_millis(500);
const AFTER: Duration = Duration::from_millis(100);
/// The maximum number of messages, of which the last ones are saved.
const MESSAGES_MAX: usize = 4_000;
/// For nodes on pipes: the number of a proof's operations whose messages are saved, and that of the messages of each.
const OPERATIONS_DRAWN: usize = 6;
const MESSAGES_PER_OPERATION: usize = 14;

/// A line of `messages.jsonl`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct MessageLine {
    /// The time in ns since the start of the run.
    pub time: u64,
    pub from: String,
    pub to: String,
    pub passage: Passage,
    /// The content in a few words, the length, or the body of a message on pipes.
    pub message: String,
}

/// Saves the messages before the first violation, if there is one. In a sandbox, these are packets, and only those of links
/// with a fault.
pub(crate) async fn save(run: &RunDir, cluster: &Cluster, clock: Clock, results: &Results) -> io::Result<()> {
    let violations = results.checkers.values().flat_map(|result| &result.violations);
    let timed = violations.filter_map(|violation| Some((clock.instant(violation.time?), violation)));
    let Some((moment, violation)) = timed.min_by_key(|(moment, _)| *moment) else { return Ok(()) };
    let period = (moment.checked_sub(BEFORE).unwrap_or(moment), moment + AFTER);
    let described = |(link, seen): (Link, SeenMessage)| {
        let message = cluster.system().capabilities().inspector.describe_message(seen.start());
        let message = message.unwrap_or_else(|| format!("{} bytes", seen.bytes));
        MessageLine { time: clock.time(seen.moment), from: link.from, to: link.to, passage: seen.passage, message }
    };
    let lines: Vec<MessageLine> = match cluster.post() {
        Some(post) => with_bodies(post, &violation.witness, period, clock).await,
        None => cluster.links().messages(period.0, period.1).into_iter().map(described).collect(),
    };
    if lines.is_empty() {
        return Ok(());
    }
    let mut file = BufWriter::new(File::create(run.messages())?);
    for line in &lines[lines.len().saturating_sub(MESSAGES_MAX)..] {
        serde_json::to_writer(&mut file, line)?;
        file.write_all(b"\n")?;
    }
    file.flush()
}

/// Returns the first messages of each operation's node from the start of that operation on. For a violation without
/// operations, returns the last ones of its period.
async fn with_bodies(post: &Post, witness: &Witness, period: (Instant, Instant), clock: Clock) -> Vec<MessageLine> {
    let mut passed = Vec::new();
    if let Witness::Operations { operations, .. } = witness {
        for operation in operations.iter().take(OPERATIONS_DRAWN) {
            let (node, end) = (
                operation.node.as_deref().and_then(|node| post.position(node)),
                operation.end.unwrap_or(operation.start),
            );
            let period = (clock.instant(operation.start), clock.instant(end) + BEFORE);
            passed.extend(post.passed(node, period, MESSAGES_PER_OPERATION).await);
        }
    } else {
        passed = post.passed(None, period, usize::MAX).await;
        passed.drain(..passed.len().saturating_sub(2 * MESSAGES_PER_OPERATION));
    }
    let mut known = BTreeSet::new();
    passed.retain(|message| known.insert(message.number));
    passed.sort_by_key(|message| message.number);
    let line = |Passed { moment, from, to, passage, body, .. }| MessageLine {
        time: clock.time(moment),
        from,
        to,
        passage,
        message: body,
    };
    passed.into_iter().map(line).collect()
}
