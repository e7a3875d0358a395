//! A user's program that reads the bytes of all connections, and prints their messages.

use super::{Shared, printed::LINE_BYTES_MAX, streams::Segment};
use crate::{checker::raft_messages::decode::JsonReader, lock, machine::monotonic_ns, store::RunDir};
use base64::{Engine as _, prelude::BASE64_STANDARD};
use serde_json::json;
use std::{
    fs::File,
    io::{self, BufRead, BufReader, Read, Write},
    path::Path,
    process::{Child, Command, Stdio},
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering::Relaxed},
        mpsc,
    },
    thread::{self, JoinHandle},
    time::Duration,
};
use tokio::time::{sleep, timeout};

/// The number of packets by which the decoder may be behind, and its time for them in the end.
const WAITING_MAX: usize = 200_000;
const END_LIMIT: Duration = Duration::from_secs(60);
const STDERR: &str = "decoder.stderr";

pub(super) struct Decoder {
    child: Mutex<Child>,
    /// `None` after a packet was not passed on. The messages before it can still be judged.
    input: Mutex<Option<mpsc::SyncSender<String>>>,
    output: JoinHandle<()>,
    /// The times of the last line that it has got, and of the last one that it has printed, in ns.
    last_input: AtomicU64,
    last_output: Arc<AtomicU64>,
}

impl Decoder {
    pub fn start(
        command: &[String],
        folder: &Path,
        run: &RunDir,
        mut reader: JsonReader,
        checker: Shared,
    ) -> io::Result<Decoder> {
        let mut program =
            Command::new(if command[0].contains('/') { folder.join(&command[0]) } else { (&command[0]).into() });
        program.args(&command[1..]).current_dir(folder).stdin(Stdio::piped()).stdout(Stdio::piped());
        let spawned = program.stderr(File::create(run.path().join(STDERR))?).spawn();
        let mut child = spawned.map_err(|error| {
            let mistake = crate::launch::Launch::of("the decoder".to_owned(), &program).refused(&error);
            mistake.map_or(error, io::Error::other)
        })?;
        let (mut stdin, stdout) = child.stdin.take().zip(child.stdout.take()).expect("both are pipes");
        let (input, lines) = mpsc::sync_channel::<String>(WAITING_MAX);
        thread::Builder::new().spawn(move || lines.iter().try_for_each(|line| stdin.write_all(line.as_bytes())))?;
        let last_output = Arc::new(AtomicU64::new(monotonic_ns()));
        let printed = Arc::clone(&last_output);
        let output = thread::Builder::new().spawn(move || {
            let (mut stdout, mut line) = (BufReader::new(stdout), Vec::new());
            while (&mut stdout).take(LINE_BYTES_MAX).read_until(b'\n', &mut line).is_ok_and(|count| count > 0) {
                reader.read_line(
                    &String::from_utf8_lossy(&line),
                    |time| time.unwrap_or_else(monotonic_ns),
                    &mut lock(&checker),
                );
                printed.store(monotonic_ns(), Relaxed);
                line.clear();
            }
        })?;
        Ok(Decoder {
            child: Mutex::new(child),
            input: Mutex::new(Some(input)),
            output,
            last_input: 0.into(),
            last_output,
        })
    }

    pub fn send(&self, [src, dest]: [&str; 2], is_opener: bool, Segment { connection, bytes, .. }: &Segment) {
        let data = BASE64_STANDARD.encode(bytes);
        let time = monotonic_ns();
        self.last_input.store(time, Relaxed);
        let line =
            json!({"t": time, "src": src, "dest": dest, "connection": connection, "opener": is_opener, "data": data});
        lock(&self.input).take_if(|input| input.try_send(format!("{line}\n")).is_err());
    }

    /// Returns for how long the traffic has gone on after the last printed message.
    pub fn silence(&self) -> Duration {
        Duration::from_nanos(self.last_input.load(Relaxed).saturating_sub(self.last_output.load(Relaxed)))
    }

    pub async fn finish(&self) -> Result<(), String> {
        let has_all = lock(&self.input).take().is_some();
        let ended = async {
            loop {
                if let Some(status) = lock(&self.child).try_wait().ok().flatten().filter(|_| self.output.is_finished())
                {
                    return status;
                }
                sleep(Duration::from_millis(5)).await;
            }
        };
        match timeout(END_LIMIT, ended).await {
            Ok(status) if !status.success() => {
                Err(format!("the decoder has failed ({status}); see {STDERR} in the run's folder"))
            }
            Ok(_) if has_all => Ok(()),
            _ => Err("the decoder has not read all its input, or was too slow".to_owned()),
        }
    }
}

impl Drop for Decoder {
    fn drop(&mut self) {
        let child = &mut lock(&self.child);
        let _has_ended = child.kill().and_then(|()| child.wait());
    }
}
