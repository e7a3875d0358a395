//! A process that calls a client library for many clients at a time. `docs/reference/kafka-adapters.md` has its protocol.

use nix::{
    sys::signal::{Signal, killpg},
    unistd::Pid,
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Value, json};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::OpenOptions,
    io::Write as _,
    path::{Path, PathBuf},
    process::Stdio,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    process::{Child, ChildStderr, ChildStdin, ChildStdout, Command},
    sync::{mpsc, oneshot},
    task::JoinSet,
    time::{sleep, timeout},
};
use whitewater_model::{lock, plain};

const LINE_BYTES_MAX: u64 = 16 << 20;
/// The log of all adapters takes no more lines from this size on.
const LOG_BYTES_MAX: u64 = 16 << 20;
const QUOTED_MAX: usize = 300;
/// The last words of a process may still be in their pipe when its standard output ends.
const LAST_WORDS_TIME: Duration = Duration::from_millis(200);

#[derive(Clone, Debug)]
pub struct AdapterCommand {
    pub program: String,
    pub arguments: Vec<String>,
    pub folder: PathBuf,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Ability {
    Idempotence,
    Order,
    Transactions,
    Groups,
    Fencing,
    Rebalances,
    Handover,
    ConfirmedCommits,
    Cooperative,
    Server,
    Gzip,
    Snappy,
    Lz4,
    Zstd,
}

/// The answer to `init`.
#[derive(Clone, Debug, Deserialize)]
pub struct Library {
    #[serde(rename = "library")]
    pub name: String,
    pub abilities: BTreeSet<Ability>,
    pub cases_max: Option<usize>,
}

/// An error of the library.
#[derive(Clone, Debug, Deserialize)]
pub struct Failure {
    pub text: String,
    pub then: Then,
}

/// The next step of an application after an error, from the mildest on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Then {
    Retry,
    Abort,
    Aborted,
    Replace,
}

/// The reason why a call has no answer.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Broken {
    /// With the last line of the process.
    #[error("the adapter has ended; its last output was `{0}`")]
    Ended(String),
    #[error("the adapter does not keep to its protocol: {0}")]
    Protocol(String),
}

#[derive(Default)]
struct Calls {
    last_id: u64,
    waiting: BTreeMap<u64, oneshot::Sender<Value>>,
    broken: Option<Broken>,
    last_line: String,
}

/// Dropping it kills the process, and all that the process has started.
pub struct Adapter {
    child: Child,
    requests: mpsc::UnboundedSender<String>,
    calls: Arc<Mutex<Calls>>,
    _pipes: JoinSet<()>,
}

impl Adapter {
    /// Starts a process, and waits for its first answer. Its standard error goes to the file `log`.
    pub async fn start(command: &AdapterCommand, log: &Path, limit: Duration) -> Result<(Adapter, Library), String> {
        let mut process = Command::new(&command.program);
        process.args(&command.arguments).current_dir(&command.folder).process_group(0).kill_on_drop(true);
        process.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = process.spawn().map_err(|error| format!("the adapter {}: {error}", command.program))?;
        let (calls, (requests, unsent), mut pipes) = (Arc::default(), mpsc::unbounded_channel(), JoinSet::new());
        pipes.spawn(write_requests(child.stdin.take().expect("a pipe"), unsent));
        pipes.spawn(read_answers(child.stdout.take().expect("a pipe"), Arc::clone(&calls)));
        pipes.spawn(keep_output(child.stderr.take().expect("a pipe"), Arc::clone(&calls), log.to_owned()));
        let adapter = Adapter { child, requests, calls, _pipes: pipes };
        let answer = timeout(limit, adapter.init()).await.unwrap_or(Err("the adapter has not answered `init`".into()));
        let hint = || if log.exists() { format!("; all its output is in {}", log.display()) } else { String::new() };
        let library = answer.map_err(|error| error + &hint())?;
        Ok((adapter, library))
    }

    pub async fn init(&self) -> Result<Library, String> {
        match self.call("whitewater", "init", json!({})).await {
            Ok(Ok(library)) => Ok(library),
            Ok(Err(failure)) => Err(format!("the adapter has refused `init`: {}", failure.text)),
            Err(broken) => Err(broken.to_string()),
        }
    }

    pub fn is_broken(&self) -> bool {
        lock(&self.calls).broken.is_some()
    }

    pub async fn call<T: DeserializeOwned>(
        &self,
        client: &str,
        request: &str,
        mut body: Value,
    ) -> Result<Result<T, Failure>, Broken> {
        let (sender, answer) = oneshot::channel();
        {
            let mut calls = lock(&self.calls);
            if let Some(broken) = &calls.broken {
                return Err(broken.clone());
            }
            let id = calls.last_id + 1;
            calls.last_id = id;
            calls.waiting.insert(id, sender);
            (body["type"], body["msg_id"]) = (request.into(), id.into());
        }
        // If the process has ended, the missing answer says why.
        let _ = self.requests.send(format!("{}\n", json!({"src": client, "dest": "n1", "body": body})));
        match answer.await {
            Ok(body) => read_answer(request, &body),
            Err(_) => Err(lock(&self.calls).broken.clone().expect("only that drops a waiting call")),
        }
    }
}

impl Drop for Adapter {
    fn drop(&mut self) {
        // The ID is known only until the process is reaped, so no other group can have it.
        if let Some(pid) = self.child.id() {
            let _ = killpg(Pid::from_raw(pid.cast_signed()), Signal::SIGKILL);
        }
    }
}

fn read_answer<T: DeserializeOwned>(request: &str, body: &Value) -> Result<Result<T, Failure>, Broken> {
    let answer = match body["type"].as_str() {
        Some("error") => Failure::deserialize(body).map(|it| Err(Failure { text: quoted(&it.text), ..it })),
        Some(kind) if kind.strip_suffix("_ok") == Some(request) => T::deserialize(body).map(Ok),
        _ => Err(serde::de::Error::custom("wrong `type`")),
    };
    let wrong = |error| format!("{error} in its answer to `{request}`, {}", quoted(&body.to_string()));
    answer.map_err(|error| Broken::Protocol(wrong(error)))
}

/// Returns the start of a text as one line.
pub fn quoted(text: &str) -> String {
    plain(&Vec::from_iter(text.split_whitespace()).join(" ")).chars().take(QUOTED_MAX).collect()
}

async fn write_requests(mut input: ChildStdin, mut unsent: mpsc::UnboundedReceiver<String>) {
    while let Some(line) = unsent.recv().await
        && input.write_all(line.as_bytes()).await.is_ok()
    {}
}

async fn read_answers(output: ChildStdout, calls: Arc<Mutex<Calls>>) {
    let mut output = BufReader::new(output);
    let broken = loop {
        let mut line = Vec::new();
        if !matches!((&mut output).take(LINE_BYTES_MAX).read_until(b'\n', &mut line).await, Ok(1..)) {
            sleep(LAST_WORDS_TIME).await;
            break Broken::Ended(lock(&calls).last_line.clone());
        }
        let body = serde_json::from_slice::<Value>(&line).ok().and_then(|mut it| Some(it.get_mut("body")?.take()));
        let caller = body.as_ref().and_then(|body| lock(&calls).waiting.remove(&body["in_reply_to"].as_u64()?));
        match (caller, body) {
            // The caller may have stopped waiting.
            (Some(caller), Some(body)) => drop(caller.send(body)),
            _ => break Broken::Protocol(format!("`{}` answers no request", quoted(&String::from_utf8_lossy(&line)))),
        }
    };
    let mut calls = lock(&calls);
    calls.broken = Some(broken);
    calls.waiting.clear();
}

/// A full disk must not stop the process, so errors of the log are ignored.
async fn keep_output(output: ChildStderr, calls: Arc<Mutex<Calls>>, log: PathBuf) {
    let (mut output, mut line) = (BufReader::new(output), Vec::new());
    while let Ok(1..) = (&mut output).take(LINE_BYTES_MAX).read_until(b'\n', &mut line).await {
        let file = OpenOptions::new().create(true).append(true).open(&log).ok();
        if let Some(mut file) = file.filter(|file| file.metadata().is_ok_and(|it| it.len() < LOG_BYTES_MAX)) {
            let _ = file.write_all(&line);
        }
        // The indented lines of a stack follow its message.
        if line.first().is_some_and(|first| !first.is_ascii_whitespace()) {
            lock(&calls).last_line = quoted(&String::from_utf8_lossy(&line));
        }
        line.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_with_a_wrong_form_is_no_error_of_the_library() {
        let read = |body: Value| read_answer::<Library>("init", &body).map(|it| it.map(|it| it.name));
        assert_eq!(read(json!({"type": "init_ok", "library": "x", "abilities": ["lz4"]})).unwrap().unwrap(), "x");
        let failure = read(json!({"type": "error", "text": "a\nb", "then": "retry"})).unwrap().unwrap_err();
        assert_eq!((failure.text.as_str(), failure.then), ("a b", Then::Retry));
        for (body, cause) in [
            (json!({"type": "error", "text": "no such request"}), "missing field `then`"),
            (json!({"type": "init_ok", "library": "x", "abilities": ["lz5"]}), "unknown variant `lz5`"),
            (json!({"type": "poll_ok"}), "wrong `type`"),
        ] {
            assert!(read(body).unwrap_err().to_string().contains(cause), "{cause}");
        }
    }
}
