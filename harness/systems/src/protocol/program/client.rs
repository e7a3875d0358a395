//! A client that passes operations on to a program.

use super::{
    ClientLog,
    message::Reply,
    operation::{completion, fields_with_kind, request_type},
    running::Program,
};
use crate::{
    client::{Answer, Client, ClientSpec, Endpoint, HostNames},
    future::BoxFuture,
    history::{Invocation, ProcessId},
    launch::{FailedStarts, Launch},
    outcome::{CallError, Completion},
};
use serde_json::{Value, json};
use std::{io, path::PathBuf, sync::Arc, time::Duration};
use tokio::process::Command;

/// The least time that a program gets to answer its first message.
const START_LIMIT_MIN: Duration = Duration::from_secs(10);
/// How long a program may take to answer `leader` over a connection from before the restart of its node.
const RECONNECT_LIMIT: Duration = Duration::from_millis(500);

/// How a client program is started.
#[derive(Clone, Debug)]
pub struct ProgramCommand {
    pub program: String,
    pub arguments: Vec<String>,
    /// The folder in which the program runs.
    pub folder: PathBuf,
}

/// The client of one process. Its program is told to use the home node.
pub struct ProgramClient {
    command: ProgramCommand,
    spec: ClientSpec,
    /// The nodes that are not among those of `spec`, but to which a program may be redirected.
    others: Vec<Endpoint>,
    host_names: HostNames,
    /// The running program. There is none before the first operation, and after an unknown outcome.
    program: Option<Program>,
    /// The reason why the program did not start, until an operation has reported it.
    start_error: Option<String>,
    start_limit: Duration,
    is_reused: bool,
    /// The node that answered the last operation, if the program has said it.
    answered_by: Option<String>,
    log: Option<ClientLog>,
    failed_starts: Arc<FailedStarts>,
}

impl ProgramClient {
    pub fn new(command: ProgramCommand, spec: ClientSpec) -> ProgramClient {
        ProgramClient {
            command,
            spec,
            others: Vec::new(),
            host_names: HostNames::default(),
            program: None,
            start_error: None,
            start_limit: START_LIMIT_MIN,
            is_reused: false,
            answered_by: None,
            log: None,
            failed_starts: Arc::default(),
        }
    }

    /// Notes there if the program cannot start.
    pub(crate) fn with_failed_starts(self, failed_starts: &Arc<FailedStarts>) -> ProgramClient {
        ProgramClient { failed_starts: Arc::clone(failed_starts), ..self }
    }

    /// Allows the program more time to start.
    pub fn with_start_limit(self, limit: Duration) -> ProgramClient {
        ProgramClient { start_limit: limit.max(START_LIMIT_MIN), ..self }
    }

    /// Names the nodes to which the program may be redirected, although clients do not begin with them.
    pub(crate) fn with_others(self, others: Vec<Endpoint>) -> ProgramClient {
        ProgramClient { others, ..self }
    }

    pub(crate) fn with_host_names(self, host_names: HostNames) -> ProgramClient {
        ProgramClient { host_names, ..self }
    }

    pub(crate) fn with_reuse(self, is_reused: bool) -> ProgramClient {
        ProgramClient { is_reused, ..self }
    }

    /// Keeps the standard error of the programs.
    pub fn with_log(self, log: ClientLog) -> ProgramClient {
        ProgramClient { log: Some(log), ..self }
    }

    async fn perform(&mut self, operation: &Invocation, limit: Duration) -> Result<Completion, CallError> {
        self.answered_by = None;
        let data = self.spec.data;
        let kind = request_type(data, &operation.f).unwrap_or(&operation.f);
        let reply = self.ask(kind, fields_with_kind(data, operation), limit).await?;
        let named =
            |node| self.host_names.find(&self.spec.nodes, node).or_else(|| self.host_names.find(&self.others, node));
        self.answered_by = reply.node().and_then(named).map(|node| node.name.clone());
        completion(data, operation, reply)
    }

    async fn ask(&mut self, kind: &str, body: Value, limit: Duration) -> Result<Reply, CallError> {
        self.prepare().await;
        let Some(mut program) = self.program.take() else {
            // Nothing was sent to the system.
            return Err(CallError::Unavailable(self.start_error.take().unwrap_or_default()));
        };
        let reply = program.ask(self.message(kind, body), limit).await?;
        self.program = Some(program);
        Ok(reply)
    }

    /// Asks the program for the leader, and returns the name or the address that it gives, or nothing.
    pub(crate) async fn leader(&mut self, limit: Duration) -> io::Result<String> {
        let failed = |error: String| io::Error::other(format!("the request `leader` has failed: {error}"));
        match self.ask("leader", json!({}), limit).await.map_err(|error| failed(error.to_string()))? {
            Reply::Done(fields) => match fields.get("leader") {
                Some(Value::String(leader)) => Ok(leader.clone()),
                Some(Value::Null) => Ok(String::new()),
                _ => Err(failed("its answer needs the field `leader`, with a text or null".to_owned())),
            },
            Reply::Error(error) if error.is_not_understood() => Err(failed(CallError::from(error).to_string())),
            Reply::Error(_) => Ok(String::new()),
        }
    }

    /// Returns the revision of the home node, or null, and its data.
    pub(crate) async fn dump(&mut self, limit: Duration) -> Result<[Value; 2], CallError> {
        let mut fields = match self.ask("dump", json!({}), limit).await? {
            Reply::Done(fields) => fields,
            Reply::Error(error) => return Err(error.into()),
        };
        let value = fields.remove("value").filter(|value| !value.is_null());
        let value = value.ok_or_else(|| CallError::Garbled("it lacks `value`".to_owned()))?;
        Ok([fields.remove("revision").unwrap_or_default(), value])
    }

    /// Returns whether the program reaches its node after a restart of it. The first request may meet the old connection.
    pub(crate) async fn reconnects(&mut self) -> bool {
        for _ in 0..2 {
            match self.ask("leader", json!({}), RECONNECT_LIMIT).await {
                Ok(Reply::Done(_)) => return true,
                Ok(Reply::Error(_)) => {}
                Err(_) => break,
            }
        }
        false
    }

    /// Starts the program, and tells it which node it uses.
    async fn start(&self) -> Result<Program, String> {
        let ProgramCommand { program, arguments, folder } = &self.command;
        let mut command = Command::new(program);
        command.args(arguments).current_dir(folder);
        crate::view::choose(command.as_std_mut(), crate::view::Viewer::Client);
        crate::view::enter(self.spec.nodes[self.spec.home()].address.ip(), command.as_std_mut());
        let log = self.log.clone().map(|log| (log, format!("c{} at {}", self.spec.process, self.home())));
        let launch = Launch::of("the client program".to_owned(), command.as_std());
        let mut running = Program::start(command, log)
            .inspect_err(|error| _ = self.failed_starts.note_error(&launch, error))
            .map_err(|error| format!("the client program {program} does not start: {error}"))?;
        let nodes: Vec<&str> = self.spec.nodes.iter().map(|node| node.name.as_str()).collect();
        let init = self.message("init", json!({"node_id": self.home(), "node_ids": nodes}));
        let refused = |error: CallError| format!("the client program gave no answer to `init`: {error}");
        let answer = running.ask(init, self.start_limit).await;
        if answer.is_err()
            && let Some((status, output)) = running.ending()
        {
            self.failed_starts.note_end(&launch, status, &output);
        }
        match answer.map_err(refused)? {
            Reply::Done(_) => Ok(running),
            Reply::Error(error) => Err(refused(error.into())),
        }
    }

    /// Returns the name of the node that the program uses.
    fn home(&self) -> &str {
        &self.spec.nodes[self.spec.home()].name
    }

    fn message(&self, kind: &str, mut body: Value) -> Value {
        body["type"] = json!(kind);
        json!({"src": format!("c{}", self.spec.process), "dest": self.home(), "body": body})
    }
}

impl Client for ProgramClient {
    fn call<'a>(&'a mut self, operation: &'a Invocation, timeout: Duration) -> BoxFuture<'a, Answer> {
        Box::pin(async move {
            let result = self.perform(operation, timeout).await;
            Answer::of(result, operation, self.answered_by.clone().unwrap_or_else(|| self.home().to_owned()))
        })
    }

    fn prepare(&mut self) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            self.program = self.program.take().and_then(Program::if_running);
            if self.program.is_none() && self.start_error.is_none() {
                match self.start().await {
                    Ok(program) => self.program = Some(program),
                    Err(error) => self.start_error = Some(error),
                }
            }
            self.program.is_some()
        })
    }

    fn continue_as(&mut self, process: ProcessId) -> bool {
        self.spec.process = process;
        self.is_reused && self.program.is_some()
    }

    fn moves_on(&self) -> bool {
        false
    }

    fn knows_node(&self) -> bool {
        // A program may follow a redirection, or know all nodes.
        self.answered_by.is_some() || self.spec.nodes.len() + self.others.len() == 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        client::{DataType, ReadConsistency},
        history::Outcome,
    };
    use std::time::Instant;

    const LONG: Duration = Duration::from_secs(30);
    /// Answers the first message.
    const INIT: &str = r#"read line; echo '{"body": {"type": "init_ok", "in_reply_to": 1}}'; "#;

    /// Returns a client whose program is this shell script.
    fn client(script: &str) -> ProgramClient {
        let address = "127.0.0.1:1".parse().expect("an address");
        let command = ProgramCommand {
            program: "sh".to_owned(),
            arguments: vec!["-c".to_owned(), script.to_owned()],
            folder: std::env::temp_dir(),
        };
        let spec = ClientSpec {
            nodes: ["n1", "n2"].map(|name| Endpoint { name: name.to_owned(), address }).into(),
            homes: 2,
            process: 3,
            concurrency: 5,
            data: DataType::Register,
            reads: ReadConsistency::Leader,
        };
        ProgramClient::new(command, spec)
    }

    async fn read(client: &mut ProgramClient, limit: Duration) -> Answer {
        client.call(&Invocation::new("read", json!(["k", null])), limit).await
    }

    /// Returns the outcome and the error of a read with this script.
    async fn misbehaves(script: &str, limit: Duration) -> (Outcome, String) {
        let completion = read(&mut client(script), limit).await.completion;
        (completion.outcome, completion.error.unwrap_or_default())
    }

    fn is_running(client: &mut ProgramClient) -> bool {
        client.program = client.program.take().and_then(Program::if_running);
        client.program.is_some()
    }

    #[tokio::test]
    async fn a_program_serves_one_operation_after_the_other() {
        let script = format!(
            "{INIT}for id in 2 3; do read line; echo \"$line\" >&2; \
             echo '{{\"body\": {{\"type\": \"read_ok\", \"in_reply_to\": '$id', \"value\": '$id'}}}}'; done; read line"
        );
        let mut client = client(&script);
        for expected in [2, 3] {
            let answer = read(&mut client, LONG).await;
            assert_eq!(answer.completion, Completion::ok(json!(["k", expected])));
            assert_eq!(answer.node, "n2");
        }
    }

    #[tokio::test]
    async fn a_result_or_an_error_names_the_node_that_answered_whatever_its_role() {
        let answered = async |fields: &str| {
            let script = format!("{INIT}read line; echo '{{\"body\": {{\"in_reply_to\": 2, {fields}}}}}'; read line");
            let replica = Endpoint { name: "n3".to_owned(), address: "127.0.0.3:1".parse().expect("an address") };
            let mut client = client(&script).with_others(vec![replica]);
            (read(&mut client, LONG).await.node, client.knows_node())
        };
        let (result, error) = (r#""type": "read_ok", "value": 1"#, r#""type": "error", "code": 20"#);
        for (fields, node) in [(result, "n3"), (result, "127.0.0.3:7000"), (result, "http://n3:80/kv"), (error, "n3")] {
            assert_eq!(answered(&format!(r#"{fields}, "node": "{node}""#)).await, ("n3".to_owned(), true), "{node}");
        }
        assert_eq!(answered(&format!(r#"{result}, "node": "n9""#)).await, ("n2".to_owned(), false));
    }

    #[tokio::test]
    async fn a_program_that_ends_before_its_first_operation_has_done_nothing() {
        let (outcome, error) = misbehaves("echo 'no such server' >&2; exit 3", LONG).await;
        assert_eq!(outcome, Outcome::Fail, "{error}");
        assert!(error.contains("exit status: 3") && error.contains("`no such server`"), "{error}");
    }

    #[tokio::test]
    async fn the_outcome_is_unknown_after_nonsense_an_end_or_a_timeout_and_the_last_output_is_quoted() {
        let script = |end: &str| format!("{INIT}read line; {end}");
        let (outcome, error) = misbehaves(&script("echo connected; sleep 60"), LONG).await;
        assert!(outcome == Outcome::Info && error.contains("`connected`"), "{error}");
        let (outcome, error) = misbehaves(&script("echo 'KeyError: k' >&2; exit 1"), LONG).await;
        assert!(outcome == Outcome::Info && error.contains("exit status: 1"), "{error}");
        assert!(error.contains("`KeyError: k`"), "{error}");
        let (outcome, error) = misbehaves(&script("echo waiting >&2; sleep 60"), Duration::from_secs(1)).await;
        assert!(outcome == Outcome::Info && error.contains("timeout") && error.contains("`waiting`"), "{error}");
        let (outcome, error) = misbehaves(&script("exec >&-; sleep 60"), LONG).await;
        assert!(outcome == Outcome::Info && error.contains("closed its standard output"), "{error}");
    }

    #[tokio::test]
    async fn a_program_is_replaced_after_an_unknown_outcome_or_its_end() {
        let folder = tempfile::tempdir().expect("a folder");
        let starts = folder.path().join("starts");
        let answer = r#"echo '{"body": {"type": "read_ok", "in_reply_to": 2, "value": 1}}'"#;
        let script = format!("echo >> {}; {INIT}read line; {answer}", starts.display());
        let mut client = client(&script);
        for expected in 1..=3 {
            assert_eq!(read(&mut client, LONG).await.completion, Completion::ok(json!(["k", 1])));
            assert_eq!(std::fs::read_to_string(&starts).expect("a file").len(), expected);
            // The program ends after its first operation.
            let start = Instant::now();
            while is_running(&mut client) {
                assert!(start.elapsed() < LONG);
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        }
    }

    #[tokio::test]
    async fn a_program_has_reconnected_only_if_it_answers_without_an_error() {
        for (fields, has_reconnected) in [(r#""type": "error", "code": 11"#, false), (r#""type": "leader_ok""#, true)] {
            let answer = format!(r#"'{{"body": {{"in_reply_to": '$id', {fields}}}}}'"#);
            let mut client = client(&format!("{INIT}id=1; while read line; do id=$((id + 1)); echo {answer}; done"));
            assert_eq!(client.reconnects().await, has_reconnected, "{fields}");
        }
    }

    #[tokio::test]
    async fn what_a_program_has_started_ends_with_it() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("pid");
        let script = format!("{INIT}sleep 60 & echo $! > {}; read line; wait", file.display());
        let mut client = client(&script);
        assert_eq!(read(&mut client, Duration::from_secs(1)).await.completion.outcome, Outcome::Info);
        let pid = std::fs::read_to_string(&file).expect("a file");
        let state = || std::fs::read_to_string(format!("/proc/{}/stat", pid.trim())).unwrap_or_default();
        let start = Instant::now();
        // Another process may take its time to reap it.
        while !state().is_empty() && !state().contains(") Z ") {
            assert!(start.elapsed() < LONG, "{}", state());
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }
}
