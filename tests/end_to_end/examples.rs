//! The examples that `init` writes.

use super::{assert_exit, bad_input::refused, latest, results, run, run_once, schedule, stdout, whitewater};
use serde_json::Value;
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

/// Runs `init` in a folder, and returns what it prints.
fn init(folder: &Path, arguments: &[&str]) -> String {
    let output = whitewater().arg("init").args(arguments).current_dir(folder).output().expect("the program starts");
    assert_exit(&output, 0);
    stdout(&output)
}

/// Writes the example for PostgreSQL, and returns its system file. On a busy machine, `initdb` needs more than the usual limit.
fn init_postgres(folder: &Path) -> PathBuf {
    init(folder, &["postgres"]);
    let system = folder.join("postgres.toml");
    let text = fs::read_to_string(&system).expect("the example");
    fs::write(&system, text.replace("[node]\n", "[node]\nstart_limit = '3m'\n")).expect("a file");
    system
}

fn names_in(folder: &Path) -> BTreeSet<String> {
    fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
}

/// `plan` reads the file and its defaults as `test` does, and starts nothing.
fn assert_accepted(system: &Path, options: &[&str]) {
    assert_exit(
        &whitewater().args(["plan", "--slices", "1", "--system"]).arg(system).args(options).output().unwrap(),
        0,
    );
}

#[test]
fn each_real_system_is_written_whole_and_accepted_in_each_variant() {
    for (name, installs) in [
        ("postgres", "apt-get install postgresql "),
        ("mongodb", "micromamba create -y -p ./env "),
        ("rabbitmq", "apt-get install rabbitmq-server "),
        ("pysyncobj", "./env/bin/pip install pysyncobj=="),
        ("galera", "apt-get install mariadb-server "),
        ("hashicorp-raft", "go build -o ./server "),
    ] {
        let folder = crate::folder();
        let said = init(folder.path(), &[name]);
        let [doctor, test] = ["doctor", "test"].map(|command| format!(" {command} --system ./{name}.toml\n"));
        let places = [&format!("wrote the example {name}\n"), installs, &doctor, &test].map(|part| said.find(part));
        assert!(places[0].is_some() && places.is_sorted(), "{said}");

        let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples").join(name);
        let sources =
            names_in(&source).into_iter().filter(|file| [".py", ".go", ".toml"].iter().any(|end| file.ends_with(end)));
        assert_eq!(names_in(folder.path()), sources.collect());

        let system = folder.path().join(format!("{name}.toml"));
        assert_accepted(&system, &[]);
        let file: toml::Table = fs::read_to_string(&system).unwrap().parse().unwrap();
        for variant in file.get("variants").and_then(toml::Value::as_table).into_iter().flat_map(toml::Table::keys) {
            assert_accepted(&system, &["--variant", variant]);
        }
    }
}

#[test]
fn the_example_for_consul_is_accepted_in_each_variant() {
    let system = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/consul.toml");
    for variant in ["consistent", "stale"] {
        assert_accepted(&system, &["--variant", variant]);
    }
}

#[test]
fn a_single_word_that_names_no_real_system_is_the_folder_of_mykv() {
    for (arguments, system) in [
        (&[][..], "mykv.toml"),
        (&["mykv"], "mykv/mykv.toml"),
        (&["postgress"], "postgress/mykv.toml"),
        (&["postgres/"], "postgres/mykv.toml"),
        (&["mykv", "postgres"], "postgres/mykv.toml"),
        (&["postgres", "a/b"], "a/b/postgres.toml"),
    ] {
        let folder = crate::folder();
        let (said, system) = (init(folder.path(), arguments), folder.path().join(system));
        let name = system.file_stem().unwrap().display();
        assert!(said.starts_with(&format!("wrote the example {name}\n")), "{arguments:?}: {said}");
        assert_accepted(&system, &[]);
    }
}

#[test]
fn the_printed_commands_quote_the_folder() {
    let folder = crate::folder();
    let said = init(folder.path(), &["pysyncobj", "my folder"]);
    assert!(said.contains("python3 -m venv 'my folder/env' && 'my folder/env/bin/pip' install "), "{said}");
    assert!(said.contains(" test --system 'my folder/pysyncobj.toml'\n"), "{said}");
}

#[test]
fn a_refused_init_writes_nothing() {
    let folder = crate::folder();
    let path = folder.path().to_str().unwrap();
    refused(&["init", "postgress", path], 254, &["`postgress`", "did you mean `postgres`"]);
    refused(&["init", "postgres", path, "--client", "go"], 254, &["--client is only for mykv"]);
    fs::write(folder.path().join("admin.py"), "mine").unwrap();
    refused(&["init", "mongodb", path], 254, &["admin.py exists already"]);
    assert_eq!(names_in(folder.path()), BTreeSet::from(["admin.py".to_owned()]));
    assert_eq!(fs::read_to_string(folder.path().join("admin.py")).unwrap(), "mine");
}

/// Builds the client with the printed command, and tests a node that is killed. A wrong error code would be a violation.
fn assert_client_works(language: &str) {
    let folder = crate::folder();
    let said = init(folder.path(), &["--client", language]);
    assert!(!folder.path().join("client.py").exists());
    if let Some(build) = said.lines().skip_while(|line| !line.starts_with("to build")).nth(1) {
        // The build of these tests has downloaded serde_json.
        let mut shell = Command::new("sh");
        assert_exit(
            &shell.args(["-c", build]).env("CARGO_NET_OFFLINE", "true").current_dir(&folder).output().unwrap(),
            0,
        );
    }
    let (system, out) = (folder.path().join("mykv.toml"), folder.path().join("runs"));
    // A client is replaced when it loses its connection. The node stays away until the new one has started and was refused.
    let schedule = folder.path().join("schedule.toml");
    let kill = "nemesis = \"kill\"\ntarget = \"all\"\nstart = \"2s\"\nduration = \"4s\"";
    fs::write(&schedule, format!("version = 1\n[[faults]]\n{kill}\n")).unwrap();
    let options = format!("--nodes 1 --concurrency 4 --schedule {} --time-limit 8s --seed 5", schedule.display());
    assert_exit(&run(&format!("test --system {} {options}", system.display()), &out), 0);
    let history = fs::read_to_string(latest(&out).join("history.jsonl")).unwrap();
    let events: Vec<Value> = history.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    for function in ["read", "write", "cas"] {
        assert!(events.iter().any(|event| event["f"] == function && event["type"] == "ok"), "no {function} succeeded");
    }
    for error in ["mismatch", "error 11", "error 13"] {
        assert!(history.contains(error), "the history has no `{error}`");
    }
}

#[test]
#[ignore = "needs a sandbox, Python and Go"]
fn the_client_in_go_works() {
    assert_client_works("go");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_client_in_rust_works() {
    assert_client_works("rust");
}

#[test]
#[ignore = "needs a sandbox, Python and Node.js"]
fn the_client_for_node_js_works() {
    assert_client_works("node");
}

#[test]
#[ignore = "needs a sandbox, FUSE, PostgreSQL and psycopg2"]
fn repeatable_read_of_postgres_is_snapshot_isolation_and_not_serializable() {
    let folder = crate::folder();
    let system = init_postgres(folder.path());
    let out = folder.path().join("runs");
    // A kill at a fixed time would find no node while a busy machine is still recovering from the power failure.
    let faults = r#"
        { nemesis = "power", kind = "torn", target = "all", start = "2s", duration = "500ms" },
        { nemesis = "kill", target = "all", when = "fault 1 is healed", start = "3s", duration = "100ms" },"#;
    // Write skew needs transactions that overlap, so the rate is that of the example.
    let options = "--variant repeatable-read --rate 500 --time-limit 3m --end-after-faults 3s --seed 5";
    let test = format!("test --system {} {} {options}", system.display(), schedule(faults, folder.path()));

    let output = run_once(&test, &out);
    assert_exit(&output, 0);
    assert!(stdout(&output).contains("snapshot-isolation"), "{}", stdout(&output));

    let output = run_once(&format!("{test} --consistency serializable"), &out);
    assert_exit(&output, 1);
    assert_eq!(results(&latest(&out))["checkers"]["transactions"]["verdict"], "invalid");
    assert!(stdout(&output).contains("G2-item found"), "{}", stdout(&output));
}

#[test]
#[ignore = "needs a sandbox, FUSE, PostgreSQL and psycopg2"]
fn postgres_without_synchronous_commit_loses_commits() {
    let folder = crate::folder();
    let system = init_postgres(folder.path());
    let out = folder.path().join("runs");
    let text = fs::read_to_string(&system).expect("the example");
    let careless = text.replace(r#""--deadlock_timeout"#, r#""--synchronous_commit=off", "--deadlock_timeout"#);
    fs::write(&system, careless).expect("a file");
    let output = run(&format!("test --system {} --rate 500 --time-limit 8s --seed 2", system.display()), &out);
    assert_exit(&output, 1);
    assert_eq!(results(&latest(&out))["checkers"]["durability"]["verdict"], "invalid");
}

#[test]
#[ignore = "needs a sandbox and etcd"]
fn the_gateway_of_etcd_is_linearizable_unless_reads_are_serializable() {
    let test = "test --system examples/etcd-gateway.toml --deterministic --fail-fast --seed 1";
    let out = crate::folder();
    assert_exit(&run(&format!("{test} --rate 30 --time-limit 12s"), out.path()), 0);
    // Not each partition leads to a stale read, and the run ends at the first one.
    assert_exit(&run(&format!("{test} --rate 100 --time-limit 2m --variant serializable"), out.path()), 1);
}

#[test]
fn init_says_what_a_name_of_no_example_has_probably_meant() {
    let folder = crate::folder();
    assert!(init(folder.path(), &["etcd"]).contains(" test --system etcd\n"));
    assert!(init(folder.path(), &["redis"]).contains(" test --system redis-sentinel\n"));
    assert!(init(folder.path(), &["postgress"]).contains(" init postgres\n"));
    assert!(!init(folder.path(), &["experiment"]).contains("no example is named"));
    assert!(folder.path().join("postgress/mykv.toml").exists());
}
