//! A client program that is running.

use super::{ClientLog, message::Reply};
use crate::{lock, outcome::CallError};
use nix::{
    sys::signal::{Signal, killpg},
    unistd::Pid,
};
use serde_json::{Value, json};
use std::{
    io,
    process::Stdio,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    process::{Child, ChildStderr, ChildStdin, ChildStdout, Command},
    task::JoinHandle,
    time::timeout,
};

/// The maximum length of an answer, in bytes. It is far more than any workload needs.
const ANSWER_BYTES_MAX: u64 = 16 << 20;
/// The length of the last output that errors quote, in bytes.
const QUOTED_BYTES_MAX: usize = 500;
/// How long a program may take to end after it has closed its standard output.
const END_TIMEOUT: Duration = Duration::from_millis(200);

/// A program and its pipes. Dropping it kills the program, and everything that the program has started.
pub(super) struct Program {
    child: Child,
    requests: ChildStdin,
    answers: BufReader<ChildStdout>,
    /// The end of what the program has written to standard error.
    last_output: Arc<Mutex<Vec<u8>>>,
    /// The task that reads standard error until the program closes it.
    listener: JoinHandle<()>,
    /// The number of the last request.
    msg_id: u64,
}

impl Program {
    /// `log` is the file for its standard error, and its name there.
    pub fn start(mut command: Command, log: Option<(ClientLog, String)>) -> io::Result<Program> {
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.process_group(0).kill_on_drop(true).spawn()?;
        let requests = child.stdin.take().expect("a pipe");
        let answers = BufReader::new(child.stdout.take().expect("a pipe"));
        let last_output = Arc::default();
        let listener = tokio::spawn(listen(child.stderr.take().expect("a pipe"), Arc::clone(&last_output), log));
        Ok(Program { child, requests, answers, last_output, listener, msg_id: 0 })
    }

    /// Returns this program if it has not ended.
    pub fn if_running(mut self) -> Option<Program> {
        self.child.try_wait().is_ok_and(|status| status.is_none()).then_some(self)
    }

    /// Returns the exit status and the last output on standard error, if the program has ended.
    pub fn ending(&mut self) -> Option<(std::process::ExitStatus, String)> {
        let status = self.child.try_wait().ok()??;
        Some((status, String::from_utf8_lossy(&lock(&self.last_output)).into_owned()))
    }

    /// Sends a request, and waits for the answer. After an error, the program must not be used any more.
    ///
    /// # Errors
    /// If there is no valid answer within `limit`. The error quotes the last output of the program.
    pub async fn ask(&mut self, mut message: Value, limit: Duration) -> Result<Reply, CallError> {
        self.msg_id += 1;
        message["body"]["msg_id"] = json!(self.msg_id);
        let Ok(result) = timeout(limit, self.exchange(&message)).await else {
            let said = self.said();
            return Err(if said.is_empty() {
                CallError::Timeout
            } else {
                CallError::Unclear(format!("timeout{said}"))
            });
        };
        result
    }

    async fn exchange(&mut self, message: &Value) -> Result<Reply, CallError> {
        // If the program has ended, this fails, and the missing answer below says why.
        let _ = self.requests.write_all(format!("{message}\n").as_bytes()).await;
        let mut line = Vec::new();
        let read = (&mut self.answers).take(ANSWER_BYTES_MAX).read_until(b'\n', &mut line).await;
        read.map_err(CallError::Lost)?;
        if line.is_empty() {
            return Err(CallError::Unclear(self.end().await));
        }
        let request = message["body"]["type"].as_str().unwrap_or_default();
        Reply::parse(&line, request, self.msg_id)
            .map_err(|reason| CallError::Garbled(format!("{reason}; the client program printed `{}`", quoted(&line))))
    }

    /// Returns how a program has ended that has closed its standard output.
    async fn end(&mut self) -> String {
        let status = timeout(END_TIMEOUT, self.child.wait()).await;
        // The last words may still be in the pipe.
        let _ = timeout(END_TIMEOUT, &mut self.listener).await;
        match status {
            Ok(Ok(status)) => format!("the client program has ended ({status}){}", self.said()),
            _ => format!("the client program has closed its standard output{}", self.said()),
        }
    }

    /// Returns the last output on standard error as the end of a sentence, or nothing if there is none.
    fn said(&self) -> String {
        let output = quoted(&lock(&self.last_output));
        if output.is_empty() { output } else { format!("; its last output was `{output}`") }
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        // The ID is known only as long as the process has not been reaped, so no other group can have it.
        if let Some(pid) = self.child.id() {
            let _ = killpg(Pid::from_raw(pid.cast_signed()), Signal::SIGKILL);
        }
    }
}

/// Reads the output of a program, so that the program is never blocked by a full pipe, and keeps the end of it.
async fn listen(mut output: ChildStderr, last: Arc<Mutex<Vec<u8>>>, log: Option<(ClientLog, String)>) {
    let (mut bytes, mut unlogged) = ([0; 4096], Vec::new());
    let keep = |lines: &[u8]| log.iter().filter(|_| !lines.is_empty()).for_each(|(log, name)| log.append(name, lines));
    while let Ok(count @ 1..) = output.read(&mut bytes).await {
        let mut last = lock(&last);
        last.extend_from_slice(&bytes[..count]);
        let excess = last.len().saturating_sub(QUOTED_BYTES_MAX);
        last.drain(..excess);
        unlogged.extend_from_slice(&bytes[..count]);
        let whole = unlogged.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1);
        keep(unlogged.drain(..if unlogged.len() > 2 * bytes.len() { unlogged.len() } else { whole }).as_slice());
    }
    keep(&unlogged);
}

/// Returns the end of an output as one line.
fn quoted(output: &[u8]) -> String {
    let end = &output[output.len().saturating_sub(QUOTED_BYTES_MAX)..];
    String::from_utf8_lossy(end).split_whitespace().collect::<Vec<_>>().join(" ")
}
