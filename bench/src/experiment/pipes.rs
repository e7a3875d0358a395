//! `bench pipes`: measures how many messages the network of Maelstrom nodes carries, and how exact its latency is.
//!
//! The nodes form a ring, and pass each message on to the next one. They measure the times themselves.

use super::{Measured, options::PipesOptions, table::spread};
use nix::time::{ClockId, clock_gettime};
use reports::text::count;
use serde_json::{Value, json};
use std::{
    io::{self, BufRead, Read, Write},
    process::{Child, Command, Stdio},
    sync::atomic::{AtomicU64, Ordering::Relaxed},
    thread,
    time::{Duration, Instant},
};
use tokio::time::{sleep, timeout};
use whitewater_engine::net::Pipes;
use whitewater_model::{exit::Failure, test::Maelstrom};
use whitewater_plan::config::Span;

/// The number of nodes, and the messages with which each begins, for the rate and for the latency.
const BUSY: (usize, usize) = (3, 64);
const SLOW: (usize, usize) = (25, 20);
const LATENCY: Duration = Duration::from_millis(100);
const ANSWER_LIMIT: Duration = Duration::from_secs(30);

/// The processes of a ring. Dropping it kills them.
struct Ring(Vec<Child>);

impl Ring {
    fn start((nodes, messages): (usize, usize)) -> io::Result<Ring> {
        let mut ring = Ring(Vec::new());
        for node in 0..nodes {
            let mut command = Command::new(whitewater_plan::program().map_err(io::Error::other)?);
            command.args(["bench", "ring-node"]).args([node, (node + 1) % nodes, messages].map(|it| it.to_string()));
            ring.0.push(command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?);
        }
        Ok(ring)
    }
}

impl Drop for Ring {
    fn drop(&mut self) {
        self.0.iter_mut().for_each(|node| _ = node.kill().and_then(|()| node.wait()));
    }
}

pub async fn run(options: &PipesOptions) -> Result<Measured, Failure> {
    let Span(duration) = options.duration;
    let mut figures: [Vec<f64>; 3] = Default::default();
    for _ in 0..options.rounds.get() {
        figures[0].push(relayed(duration).map_err(Failure::machine)?);
        figures[1].push(carried(BUSY, Duration::ZERO, duration).await.map_err(Failure::machine)?.0);
        let transit = carried(SLOW, LATENCY, duration + 2 * LATENCY).await.map_err(Failure::machine)?.1;
        figures[2].push((transit - LATENCY.as_secs_f64()) * 1e3);
    }
    let [relay, pipes, late] = figures.map(|values| spread(values.into_iter()));
    let named = |[min, median, max]: [f64; 3]| json!({"median": median, "min": min, "max": max});
    let result = json!({"relay_per_s": named(relay), "pipes_per_s": named(pipes), "late_ms": named(late)});
    let [relay, pipes] = [relay, pipes].map(|rates| {
        let [min, median, max] = rates.map(|rate| count(rate as u64));
        format!("{median} messages a second ({min} to {max})")
    });
    let [min, median, max] = late;
    let text = format!(
        "network     {pipes}\nbare relay  {relay}\nwith {} nodes and a latency of {}, the median message is {median:.2} ms late ({min:.2} to {max:.2})",
        SLOW.0,
        Span(LATENCY)
    );
    Measured::new(&result, text)
}

/// Returns the messages per second in the harness's network, and the median of the nodes' median transit times, in s.
async fn carried(shape: (usize, usize), latency: Duration, duration: Duration) -> io::Result<(f64, f64)> {
    let names: Vec<String> = (0..shape.0).map(|node| format!("n{node}")).collect();
    let (pipes, mut ring) =
        (Pipes::start(&names, &Maelstrom { latency: Span(latency), ..Maelstrom::default() }, 0)?, Ring::start(shape)?);
    let post = pipes.post();
    for (position, node) in ring.0.iter_mut().enumerate() {
        post.connect(position, node.id(), node.stdin.take().zip(node.stdout.take()).expect("a node has pipes"));
    }
    sleep(duration / 5).await;
    let (before, start) = (post.traffic().await.of_servers, Instant::now());
    sleep(duration).await;
    let rate = (post.traffic().await.of_servers - before) as f64 / start.elapsed().as_secs_f64();
    let mut transits = Vec::new();
    for node in 0..shape.0 {
        let answer = timeout(ANSWER_LIMIT, post.request(0, node, json!({"type": "transit"}))).await?;
        let answer: Value =
            serde_json::from_slice(&answer.ok_or_else(|| io::Error::other("a node has not started"))?.1)?;
        transits
            .push(answer["body"]["ns"].as_f64().ok_or_else(|| io::Error::other("a node has got no message"))? / 1e9);
    }
    transits.sort_by(f64::total_cmp);
    Ok((rate, transits[transits.len() / 2]))
}

/// Returns the messages per second if a thread copies the output of each node to the next one, without looking at it.
fn relayed(duration: Duration) -> io::Result<f64> {
    let (mut ring, lines) = (Ring::start(BUSY)?, &AtomicU64::new(0));
    let mut inputs: Vec<_> = ring.0.iter_mut().filter_map(|node| node.stdin.take()).collect();
    inputs.rotate_left(1);
    let outputs: Vec<_> = ring.0.iter_mut().filter_map(|node| node.stdout.take()).collect();
    thread::scope(|scope| {
        for (mut output, mut input) in outputs.into_iter().zip(inputs) {
            scope.spawn(move || -> io::Result<()> {
                input.write_all(b"{\"src\":\"c0\",\"body\":{\"type\":\"start\"}}\n")?;
                let mut bytes = vec![0; 64 << 10];
                while let count @ 1.. = output.read(&mut bytes)? {
                    lines.fetch_add(bytes[..count].iter().filter(|byte| **byte == b'\n').count() as u64, Relaxed);
                    input.write_all(&bytes[..count])?;
                }
                Ok(())
            });
        }
        thread::sleep(duration / 5);
        let (before, start) = (lines.load(Relaxed), Instant::now());
        thread::sleep(duration);
        let rate = (lines.load(Relaxed) - before) as f64 / start.elapsed().as_secs_f64();
        drop(ring);
        Ok(rate)
    })
}

/// Runs one node of a ring. It writes each message by itself, as a real node does.
pub fn ring_node(own: usize, next: usize, messages: usize) -> io::Result<()> {
    let now = || clock_gettime(ClockId::CLOCK_MONOTONIC).map(|time| Duration::from(time).as_nanos() as u64);
    let (mut out, mut transits, mut line) = (io::stdout().lock(), Vec::new(), String::new());
    let mut send = |dest: &str, body: String| {
        out.write_all(format!("{{\"src\":\"n{own}\",\"dest\":\"{dest}\",\"body\":{body}}}\n").as_bytes())
    };
    let (mut input, next) = (io::stdin().lock(), format!("n{next}"));
    while input.read_line(&mut line)? > 0 {
        let mut pings = 1;
        match line.rsplit_once("\"sent\":").and_then(|(_, time)| time.trim_end_matches(['}', '\n']).parse::<u64>().ok())
        {
            Some(sent) => transits.push(now()? - sent),
            None => {
                let Value::Object(request) = serde_json::from_str(&line)? else { break };
                let (kind, id) = (request["body"]["type"].as_str().unwrap_or_default(), &request["body"]["msg_id"]);
                transits.sort_unstable();
                let answer =
                    json!({"type": format!("{kind}_ok"), "in_reply_to": id, "ns": transits.get(transits.len() / 2)});
                if !id.is_null() {
                    send(request["src"].as_str().unwrap_or_default(), answer.to_string())?;
                }
                pings = if kind == "transit" { 0 } else { messages };
            }
        }
        for _ in 0..pings {
            send(&next, format!("{{\"type\":\"ping\",\"sent\":{}}}", now()?))?;
        }
        line.clear();
    }
    Ok(())
}
