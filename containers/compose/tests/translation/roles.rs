//! Each service becomes a role of the system file.

use crate::Project;
use serde_json::{Value, json};

#[test]
fn each_key_reaches_its_role() {
    for (written, key, expected) in [
        (r#"command: a "b \"c" '' d\ e\n#"#, "command", json!(["a", "b \"c", "", "d e\n#"])),
        ("command: a 2>log", "command", json!(["a"])),
        ("command: []", "command", Value::Null),
        ("command: ['{host} $${a} {{end}} {A} {a:b}']", "command", json!(["{{host}} ${a} {{{end}}} {A} {a:b}"])),
        ("entrypoint: ''", "entrypoint", json!([])),
        ("working_dir: /w", "working_directory", json!("/w")),
        ("user: 1000", "user", json!("1000")),
        ("read_only: true", "read_only", json!(["/"])),
        ("environment: [A, B=]", "unset_environment", json!(["A"])),
        (
            "volumes: [./new:/a, /b, {type: volume, target: /c, volume: {nocopy: true}}]",
            "starts_empty",
            json!(["/a", "/c"]),
        ),
        ("extra_hosts: [x=127.0.0.2, x=127.0.0.3]", "extra_hosts", json!({"x": "127.0.0.2"})),
        ("hostname: h", "hostname", json!("h")),
        ("container_name: c", "aliases", json!(["a.shop_default", "c"])),
        ("networks: {default: {aliases: [x]}}", "aliases", json!(["a.shop_default", "x"])),
        ("extra_hosts: ['x:::1', y=127.0.0.2]", "extra_hosts", json!({"x": "::1", "y": "127.0.0.2"})),
        ("healthcheck: {test: a || b}", "ready", json!(["/bin/sh", "-c", "a || b"])),
        ("healthcheck: {test: [CMD, a]}", "ready", json!(["a"])),
        ("healthcheck: {test: [NONE]}", "ready", json!("running")),
        ("healthcheck: {test: a, disable: true}", "ready", json!("running")),
        ("healthcheck: {interval: 1s}", "ready", Value::Null),
        ("healthcheck: {interval: 1s, timeout: 1s}", "start_limit", Value::Null),
        ("healthcheck: {test: a}", "health_schedule", json!({})),
        (
            "healthcheck: {interval: 1m, start_period: 0s, retries: 2}",
            "health_schedule",
            json!({"interval": "60s", "retries": 2}),
        ),
        ("post_start: [{command: a 'b c', user: 0}]", "post_start", json!([{"command": ["a", "b c"], "user": "0"}])),
        (
            "pre_stop: [{command: [a], working_dir: /w, environment: [A=1], privileged: true}]",
            "pre_stop",
            json!([{"command": ["a"], "working_directory": "/w", "environment": {"A": "1"}}]),
        ),
        ("labels: {com.antithesis.exclude_from_faults: 'kill, Pause,'}", "exempt", json!(["crashes", "pauses"])),
        ("labels: ['com.antithesis.exclude_from_faults=stop,pause,kill,network']", "exempt", json!(true)),
        ("labels: [com.antithesis.exclude_from_faults=, other]", "exempt", Value::Null),
        ("restart: no", "supervised", Value::Null),
        ("restart: unless-stopped", "supervised", json!(true)),
        ("restart: on-failure:3", "supervised", json!("on-failure")),
        ("deploy: {restart_policy: {delay: 1s}}", "supervised", json!(true)),
        ("deploy: {replicas: 3}", "needs", json!("all")),
        ("stop_signal: SIGINT", "stop_signal", json!("SIGINT")),
        ("stop_grace_period: 1m1.5s", "stop_grace", json!("61500ms")),
    ] {
        assert_eq!(
            Project::of_services(&["a:", "  image: i", &format!("  {written}")]).role("a")[key],
            expected,
            "{written}"
        );
    }
}

#[test]
fn waits_make_jobs_and_add_up_to_the_start_limit() {
    let system = Project::of_services(&[
        "db: {image: d, healthcheck: &check {start_period: 1m, interval: 2s, retries: 5, timeout: 1s}}",
        "migrate: {image: m, depends_on: {db: {condition: service_healthy}}}",
        "api: {build: ., scale: 2, healthcheck: *check, links: [db:store],",
        "  depends_on: {migrate: {condition: service_completed_successfully}}}",
    ])
    .system();
    assert_eq!(system["node"]["depends_on"], json!({"db": "started", "migrate": "completed"}));
    assert_eq!(system["node"]["start_limit"], "142s");
    assert_eq!((&system["test"]["nodes"], &system["node"]["count"]), (&json!(2), &Value::Null));
    assert_eq!(system["roles"]["migrate"]["job"], true);
    assert_eq!(system["roles"]["migrate"]["depends_on"], json!({"db": "ready"}));
    assert_eq!(system["roles"]["db"]["aliases"], json!(["db.shop_default", "store"]));
}

#[test]
fn a_volume_is_shared_only_if_several_nodes_use_it() {
    let project = Project::of_services(&[
        "a: {image: i, volumes: [own:/own, ./own:/missing, ./empty:/empty], secrets: [key], configs: [text]}",
        "b: {image: i, scale: 2, volumes: [both:/both, /each]}",
        "c: {image: i, volumes: [/lent]}",
        "d: {image: i, volumes_from: [c:ro]}",
        "\nvolumes: {own: null, both: null}\nsecrets: {key: {file: key.txt}}\nconfigs: {text: {content: hello}}",
    ])
    .file("empty/.gitkeep", "")
    .file("key.txt", "k");
    let expected = json!({
        "/own": "{volume:own}", "/missing": "{volume:own_}", "/empty": "{volume:empty}",
        "/run/secrets/key": "key.txt", "/text": "{text:hello}",
    });
    assert_eq!(project.role("a")["mounts"], expected);
    assert_eq!(project.role("b")["mounts"], json!({"/both": "{shared:both}", "/each": "{volume:b-each}"}));
    assert_eq!(project.role("d")["mounts"], json!({"/lent": "{shared:c-lent}"}));
    assert_eq!(project.role("d")["read_only"], json!(["/lent"]));
    project.assert_warns("the volume both gets no disk faults");
}

#[test]
fn a_fixed_address_is_replaced_unless_it_is_in_a_mounted_file() {
    let project = Project::of_services(&[
        "db: {image: d, networks: {net: {ipv4_address: 10.5.0.2}}}",
        "a: {image: i, command: 'é10.5.0.2:1 10.5.0.20 {10.5.0.2}', extra_hosts: [x=10.5.0.2], volumes: [.:/app]}",
        "\nnetworks: {net: {ipam: {config: [{subnet: 10.5.0.0/24}]}}}",
    ]);
    assert_eq!(project.role("a")["command"], json!(["é{hosts:db}:1", "10.5.0.20", "{{{hosts:db}}}"]));
    assert_eq!(project.role("db")["aliases"], json!(["db.shop_net", "x"]));
    project.assert_warns("has the address 10.5.0.20");
    project.file("etc/peers", "10.5.0.2\n").assert_refused("etc/peers has 10.5.0.2");
}

#[track_caller]
fn assert_concluded(services: &[&str], first: &str, dependencies: &[&str]) {
    let system = Project::of_services(services).system();
    let roles = system["roles"].as_object().expect("roles");
    assert_eq!(system["node"]["role"], first);
    assert_eq!(Vec::from_iter(roles.keys().filter(|name| roles[*name]["dependency"] == true)), dependencies);
}

#[test]
fn stock_images_beside_own_code_are_dependencies() {
    assert_concluded(&["db: {image: d}", "web: {build: .}", "worker: {image: shop-web}"], "web", &["db"]);
    let configured = "db: {image: d, volumes: [.:/c], command: db /c/db.conf}";
    assert_concluded(&[configured, "web: {image: p, volumes: [.:/c], command: python /c/a.py}"], "web", &["db"]);
}

#[test]
fn the_database_of_a_prebuilt_application_is_a_dependency() {
    let database = "db: {image: d, environment: [NAME=web]}";
    assert_concluded(&[database, "web: {image: w, restart: always, depends_on: [db]}"], "web", &["db"]);
    let dashboard = "charts: {build: ., ports: [81]}";
    assert_concluded(&[database, dashboard, "web: {image: w, ports: [80], depends_on: [db]}"], "web", &["db"]);
}

#[test]
fn what_a_workload_uses_is_under_test() {
    assert_concluded(&["client: {build: ., command: kv1}", "kv1: {image: k}", "kv2: {image: k}"], "kv1", &[]);
    assert_concluded(&["client: {image: c, depends_on: [kv]}", "kv: {image: k}"], "kv", &[]);
}

#[test]
fn the_extension_wins() {
    let system = Project::of_services(&[
        "a: {build: ., network_mode: host, volumes: [./tool.sock:/s], environment: [A=1], x-whitewater:",
        "  {ignore: [network_mode], mounts: {/s: null}, environment: {B: '{host}'}}}",
        "b: {image: i, healthcheck: {test: a}, x-whitewater: {dependency: false, ready: 'tcp:1', count: 2}}",
        "\nx-whitewater: {node: {role: b, start_limit: 5s}, test: {rate: 0.5}}",
    ])
    .system();
    assert_eq!(system["test"], json!({"nodes": 2, "rate": 0.5}));
    assert_eq!(["role", "ready", "start_limit"].map(|key| &system["node"][key]), ["b", "tcp:1", "5s"]);
    assert!(system["node"]["dependency"].is_null());
    assert_eq!(system["roles"]["a"]["environment"], json!({"A": "1", "B": "{host}"}));
    assert_eq!(system["roles"]["a"]["mounts"], json!({}));
}

#[test]
fn the_examples_of_the_manual_have_no_warning() {
    let examples = Vec::from_iter(
        include_str!("../../../../docs/reference/compose.md").split("```").filter_map(|it| it.strip_prefix("yaml")),
    );
    assert!(!examples.is_empty());
    for example in examples {
        assert_eq!(Project::new(example).translation().warnings, [""; 0]);
    }
}

#[test]
fn a_database_whose_user_has_the_name_of_the_application_is_a_dependency() {
    let application = "wiki: {image: w, restart: always, environment: [DB_HOST=db]}";
    for (variable, is_dependency) in [("POSTGRES_USER", true), ("PEER", false)] {
        let database = format!("db: {{image: d, environment: [{variable}=wiki]}}");
        assert_eq!(Project::of_services(&[application, &database]).role("db")["dependency"] == true, is_dependency);
    }
}
