//! A system that the harness does not know: registers on one server, with a protocol of its own. A request is a line of
//! JSON, `[key, value]`, or `[key, null]` to read. The answer is the value that the key then has.

use harness::{
    checker::{Results, Verdict},
    client::{Answer, Client, ClientSpec, DataType, resp::RespMapping},
    history::Invocation,
    nemesis::{self, FAMILIES},
    outcome::{CallError, Completion},
    runner::{self, RunError},
    store::RunDir,
    system::{BoxFuture, NodeSpec, NodeStatus, Profile, System},
    test::{Conventions, Test},
};
use serde_json::{Value, json};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, BufRead, BufReader as LineReader, Write},
    net::{SocketAddr, TcpListener},
    path::Path,
    process::Command,
    sync::{Arc, Mutex},
    thread,
    time::Duration,
};
use tokio::{
    io::{AsyncBufReadExt, AsyncWriteExt, BufReader},
    net::TcpStream,
    sync::watch,
    time::timeout,
};
use workloads::Register;

/// The environment variables that make this program a server: its address, its file, whether it ignores the file, and
/// whether it ends by itself.
const ADDRESS: &str = "NOTEBOOK_ADDRESS";
const FILE: &str = "NOTEBOOK_FILE";
const IS_FORGETFUL: &str = "NOTEBOOK_IS_FORGETFUL";
const IS_MORTAL: &str = "NOTEBOOK_IS_MORTAL";

#[derive(Default)]
struct Notebook {
    is_forgetful: bool,
    is_mortal: bool,
    /// With these, the system states a profile.
    conventions: Option<Conventions>,
}

impl System for Notebook {
    fn name(&self) -> &'static str {
        "notebook"
    }
    fn summary(&self) -> &'static str {
        "registers on one server"
    }
    fn profile(&self, test: &Test) -> Option<Profile> {
        let usual = Profile::new(test, test.fail_over());
        Some(Profile { has_links: false, names_leader: false, conventions: self.conventions.clone()?, ..usual })
    }
    fn command(&self, _: &Test, node: &NodeSpec) -> Command {
        let mut command = Command::new(std::env::current_exe().expect("the name of this program"));
        command.args(["own_system::server", "--exact", "--nocapture"]);
        command.env(ADDRESS, node.client.to_string()).env(FILE, node.data.join("values"));
        command.env(IS_FORGETFUL, self.is_forgetful.to_string()).env(IS_MORTAL, self.is_mortal.to_string());
        command
    }
    fn status(&self, client: SocketAddr, _: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
        Box::pin(async move { TcpStream::connect(client).await.map(|_| NodeStatus::default()) })
    }
    fn client(&self, spec: ClientSpec, _: Arc<dyn RespMapping>) -> Box<dyn Client> {
        Box::new(NotebookClient(spec))
    }
    fn offers(&self, data: DataType, function: &str) -> bool {
        data == DataType::Register && ["read", "write"].contains(&function)
    }
    fn has_links(&self) -> bool {
        false
    }
    fn names_leader(&self) -> bool {
        false
    }
    fn has_trace(&self) -> bool {
        false
    }
}

struct NotebookClient(ClientSpec);

impl Client for NotebookClient {
    fn call<'a>(&'a mut self, operation: &'a Invocation, limit: Duration) -> BoxFuture<'a, Answer> {
        Box::pin(async move {
            let (node, argument) = (&self.0.nodes[0], &operation.value);
            let result = timeout(limit, ask(node.address, argument)).await.unwrap_or(Err(CallError::Timeout));
            let is_unavailable = result.as_ref().is_err_and(CallError::is_unavailable);
            let completion = match result {
                Ok(value) => Completion::ok(json!([argument[0], value])),
                Err(error) => Completion::error(argument.clone(), &error),
            };
            Answer { node: node.name.clone(), completion, is_unavailable }
        })
    }
}

async fn ask(server: SocketAddr, request: &Value) -> Result<Value, CallError> {
    let mut stream = BufReader::new(TcpStream::connect(server).await.map_err(CallError::NotConnected)?);
    stream.write_all(format!("{request}\n").as_bytes()).await.map_err(CallError::Lost)?;
    let mut answer = String::new();
    stream.read_line(&mut answer).await.map_err(CallError::Lost)?;
    serde_json::from_str(&answer).map_err(|error| CallError::Garbled(error.to_string()))
}

/// Not a test, but the server, which runs when this program is started as one.
#[test]
fn server() {
    let Ok(file) = std::env::var(FILE) else { return };
    let text = fs::read_to_string(&file).unwrap_or_default();
    let has = |flaw| std::env::var(flaw).is_ok_and(|value| value == "true");
    let is_forgetful = has(IS_FORGETFUL);
    if has(IS_MORTAL) {
        thread::spawn(|| {
            thread::sleep(Duration::from_secs(1));
            std::process::exit(3);
        });
    }
    let known = text.lines().filter(|_| !is_forgetful).filter_map(|line| serde_json::from_str(line).ok());
    let values = Arc::new(Mutex::new(known.collect::<BTreeMap<String, Value>>()));
    let file = Arc::new(File::options().create(true).append(true).open(file).expect("the file"));
    for stream in TcpListener::bind(std::env::var(ADDRESS).expect("an address")).expect("a port").incoming().flatten() {
        let (values, file) = (Arc::clone(&values), Arc::clone(&file));
        thread::spawn(move || {
            for line in LineReader::new(&stream).lines().map_while(Result::ok) {
                let (key, value): (String, Value) = serde_json::from_str(&line).expect("a request");
                let mut values = values.lock().expect("no panic");
                if !value.is_null() {
                    // Each line of the file is a request, and a later one replaces an earlier one.
                    (&*file).write_all(format!("{line}\n").as_bytes()).expect("written");
                    values.insert(key.clone(), value);
                }
                // The client may have given up.
                let _ = (&stream).write_all(format!("{}\n", values.get(&key).unwrap_or(&Value::Null)).as_bytes());
            }
        });
    }
}

fn run(nemesis: &[&str], notebook: Notebook) -> Result<Results, RunError> {
    run_in(crate::folder_in_memory().path(), nemesis, notebook).map(|(results, _)| results)
}

fn run_in(out: &Path, nemesis: &[&str], notebook: Notebook) -> Result<(Results, RunDir), RunError> {
    let nemesis = nemesis.iter().map(|name| (*name).to_owned()).collect();
    let test = Test {
        nodes: 1,
        nemesis,
        time_limit_ms: 3000,
        recovery_ms: 3000,
        fail_fast: true,
        out: out.to_owned(),
        ..Test::example()
    };
    let (plan, (_interrupt, interrupted)) = (nemesis::plan(&test), watch::channel(false));
    let run = runner::run(test, Arc::new(notebook), Box::new(Register), plan, &[], interrupted);
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().expect("a runtime");
    runtime.block_on(run)
}

#[test]
fn a_system_with_its_own_protocol_is_judged_as_it_deserves() {
    for nemesis in ["kill", "pause"] {
        let results = run(&[nemesis], Notebook::default()).expect("results");
        assert_eq!((results.verdict, results.exit_code), (Verdict::Valid, 0), "{}", results.reason);
    }
    let results = run(&["kill"], Notebook { is_forgetful: true, ..Notebook::default() }).expect("results");
    assert_eq!(results.checkers["linearizability"].verdict, Verdict::Invalid, "{}", results.reason);
}

#[test]
fn a_test_that_is_to_fail_fast_ends_when_a_node_has_ended_by_itself() {
    let results = run(&[], Notebook { is_mortal: true, ..Notebook::default() }).expect("results");
    assert_eq!(results.checkers["processes"].verdict, Verdict::Invalid, "{}", results.reason);
    let reason = "because of a violation: processes: node n1 ended by itself: exit status: 3";
    assert!(results.warnings.iter().any(|warning| warning.ends_with(reason)), "{:?}", results.warnings);
}

#[test]
fn a_profile_names_the_nodes_and_the_keys_and_says_what_is_demanded() {
    let conventions = Conventions {
        node_names: vec!["desk".to_owned()],
        key_prefix: "page".to_owned(),
        demands_service: false,
        ..Conventions::default()
    };
    let notebook = Notebook { is_mortal: true, conventions: Some(conventions), ..Notebook::default() };
    let out = crate::folder_in_memory();
    let (results, run) = run_in(out.path(), &[], notebook).expect("results");
    assert!(results.reason.contains("node desk ended by itself"), "{}", results.reason);
    assert!(!results.checkers.contains_key("availability"));
    assert!(fs::read_to_string(run.history()).expect("a history").contains("\"page1\""));
    let saved: Test = serde_json::from_slice(&fs::read(run.test()).expect("a file")).expect("a test");
    assert_eq!(saved.node_names(), ["desk"]);
}

#[test]
fn each_fault_that_a_system_lacks_is_refused_by_name() {
    let possible = ["kill", "stop", "pause", "restart", "starve", "clients", "file-damage", "burst"];
    for family in FAMILIES.iter().filter(|family| !possible.contains(&family.name)) {
        let refusal = run(&[family.name], Notebook::default()).expect_err("refused").to_string();
        let expected = format!("notebook cannot have the fault `{}", family.name);
        assert!(refusal.starts_with(&expected), "{refusal}");
    }
}
