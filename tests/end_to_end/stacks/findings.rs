//! Violations in stacks, and their replays.

use super::{Config, Stack, shell, words};
use crate::guides::{FIXED_SEARCH, Reader};
use std::fs;
use whitewater_model::shell::quote;

const SERVER: &str = r#"#!/bin/sh
echo '{"antithesis_setup": {"status": "complete"}}' >>"$ANTITHESIS_OUTPUT_DIR/sdk.jsonl"
exec httpd -f
"#;

#[test]
#[ignore = "needs BusyBox and a sandbox"]
fn a_template_in_an_image_fails_and_replays_with_its_own_image_or_its_packed_files() {
    let stack = Stack::new();
    stack.write("project/compose.yaml", "services: { app: { image: app, volumes: [/data, ./text:/text] } }");
    stack.write("project/text/old/message", "the sum is wrong");
    stack.write("files/bin/server", SERVER);
    let command = |name: &str, line: &str| {
        stack.write(&format!("files/opt/antithesis/test/v1/{name}"), &format!("#!/bin/sh\n{line}\n"));
    };
    command("good/serial_driver_work", "true");
    command("good/finaly_check", "false");
    command("good/helper_sum", "false");
    command("bad/serial_driver_work", "mv /text/old /text/new; cat /text/new/message; exit 1");
    let config = Config { command: words("server"), ..Config::default() };
    let digest = stack.build("app", &config);
    let options = "--deterministic --nemesis none --time-limit 1s";
    let said = stack.test(&format!("{options} --variant good"), 0);
    assert!(said.contains("only one of the test templates bad, good"), "{said}");
    assert!(said.contains("no known prefix: good/finaly_check") && !said.contains("helper_sum"), "{said}");
    assert!(stack.test(&format!("{options} --variant bad"), 1).contains("the sum is wrong"));
    assert!(stack.read("project/runs/latest/test.json").contains(&digest));
    let run = stack.path("project/runs/latest").canonicalize().expect("a run");
    let replay = |options: &str, code| stack.run(&format!("replay {} {options}", run.display()), code);

    command("bad/serial_driver_work", "true");
    stack.build("app", &config);
    assert!(replay("--pack", 0).contains("with the images of the run"));
    replay("--system compose.yaml", 0);
    for file in ["compose.yaml", "text/old/message"] {
        stack.write(&format!("checkout/{file}"), &stack.read(&format!("project/{file}")));
    }
    replay("--system ../checkout/compose.yaml", 0);
    for folder in ["cache", "project/text"] {
        fs::remove_dir_all(stack.path(folder)).expect("a folder");
    }
    assert!(replay("", 254).contains(&digest));
    let said = replay("--packed --verbose", 1);
    assert!(said.contains("the sum is wrong") && said.contains("exact: the same fingerprint"), "{said}");
}

fn with_python_image() -> Stack {
    let stack = with_python();
    stack.build("python:3-slim", &Config::default());
    stack
}

fn with_python() -> Stack {
    let stack = Stack::new();
    let library = shell("/usr/bin/python3 -c 'import os; print(os.path.dirname(os.__file__))'");
    let parts = shell(&format!("ls -d {}/* | grep -vE '/(config-.*|test)$' | xargs", library.trim()));
    stack.install(&format!("/usr/bin/python3 {}", parts.trim()));
    stack
}

/// The official image lets the same class of Kafka turn its variables into settings, and format the storage.
const BROKER: &str = r#"#!/bin/sh
java="/opt/java/bin/java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp /opt/kafka/*"
set -f
export CLUSTER_ID=V2hpdGV3YXRlckthZmthMQ
mkdir -p /tmp/none /tmp/config
touch /tmp/none/log4j2.yaml /tmp/none/tools-log4j2.yaml
$java kafka.docker.KafkaDockerWrapper setup --default-configs-dir /tmp/none --mounted-configs-dir /tmp/none \
  --final-configs-dir /tmp/config
exec $java kafka.Kafka /tmp/config/server.properties
"#;

#[test]
#[ignore = "needs BusyBox, Python with pip, curl, Kafka and a sandbox"]
fn the_guide_to_kafka_finds_and_repairs_the_double_shipment() {
    let stack = with_python();
    let files = quote(stack.path("files"));
    shell(&format!(
        "/usr/bin/python3 -m pip install --target {files}/usr/lib/python3/dist-packages confluent-kafka==2.17.0"
    ));
    // Its wheel and the JVM need these parts of the C library.
    stack.install("/bin/bash /lib/*/libdl.so.2 /lib/*/libpthread.so.0 /lib/*/librt.so.1 /lib/*/libresolv.so.2");
    stack.build("kafka-app", &Config::default());
    shell(&format!("jlink --add-modules java.se,jdk.unsupported,jdk.management --output {files}/opt/java"));
    shell(&format!("cp -r {} {files}/opt/kafka", quote(crate::kafka::installed("kafka"))));
    stack.write("files/bin/broker", BROKER);
    let volumes = vec!["/var/lib/kafka/data".into()];
    stack.build("apache/kafka:4.4.0", &Config { command: words("broker"), volumes, ..Config::default() });

    let mut reader = Reader::of("kafka");
    reader.set_variable("WHITEWATER_IMAGES", stack.path("images"));
    reader.set_variable("WHITEWATER_CACHE", stack.path("cache"));
    // With a number of trials, the search would run its saved test dozens of times, and each run starts a broker.
    reader.run("--seed 1 --deterministic --budget 20m", &[1], &["was shipped more than once"]);
    reader.run("--seed 1", &[1], &[]);
    reader.run("--budget 15m", &[0], &["What happened to `order-", "sent `Produce", "ILLEGAL_GENERATION"]);
    reader.run("", &[0], &["the same faults now pass"]);
    reader.finish();
}

#[test]
#[ignore = "needs BusyBox, Python, curl and a sandbox"]
fn the_guide_finds_and_repairs_the_double_charge() {
    let stack = with_python_image();
    let mut reader = Reader::of("compose");
    reader.set_variable("WHITEWATER_IMAGES", stack.path("images"));
    reader.set_variable("WHITEWATER_CACHE", stack.path("cache"));
    reader.run("", &[0], &["under test", "ok commands:"]);
    reader.run(FIXED_SEARCH, &[1], &["was charged more than once"]);
    reader.run("--budget 15m", &[0], &["A retry: n2 (shop) sent `POST /order-", "What happened to `order-", "FAULT"]);
    reader.run("--deterministic", &[1], &["was charged more than once"]);
    reader.run("", &[0], &["the same faults now pass"]);
    reader.finish();
}

#[test]
#[ignore = "needs BusyBox, Python, curl and a sandbox"]
fn the_example_charges_an_order_twice_until_it_is_repaired() {
    let stack = with_python_image();
    assert!(stack.run("init compose", 0).contains("--system ./compose.yaml"));
    let fault = "nemesis = 'pause', nodes = ['n1'], start = '500ms', duration = '1500ms'";
    stack.write("project/faults.toml", &format!("version = 1\nfaults = [{{ {fault} }}]"));
    let said = stack.test("--deterministic --schedule faults.toml --time-limit 3s", 1);
    assert!(said.contains("was charged more than once"), "{said}");
    let repaired = stack.read("project/app/payments.py").replace("order_id TEXT", "order_id TEXT PRIMARY KEY");
    stack.write("project/app/payments.py", &repaired);
    stack.run("replay latest", 0);
}

const WITH_JOB: &str = r#"
services:
  web:
    image: plain
    command: sh -c 'mkdir /data/lock && exec httpd -f -h /site; exec sleep 9999'
    volumes: [/data, "site:/site"]
    healthcheck: { test: "wget -qO- 127.0.0.1/page", interval: 1s }
    depends_on: { fill: { condition: service_completed_successfully } }
  fill:
    image: plain
    command: touch /site/page
    volumes: ["site:/site"]
volumes: { site: {} }
"#;

#[test]
#[ignore = "needs BusyBox and a sandbox"]
fn without_a_script_a_service_has_to_become_healthy_again() {
    let stack = Stack::new();
    stack.build("plain", &Config::default());
    stack.write("project/compose.yaml", WITH_JOB);
    let said = stack.test("--deterministic", 3);
    assert!(said.contains("web") && said.contains("Connection refused"), "{said}");
    stack.write("project/compose.yaml", &WITH_JOB.replace("mkdir", "mkdir -p"));
    stack.test("--deterministic", 0);
}

#[test]
#[ignore = "needs BusyBox and a sandbox"]
fn a_health_check_that_fails_in_the_end_misses_a_limit_although_the_scripts_pass() {
    let stack = Stack::new();
    stack.build("plain", &Config::default());
    stack.write("project/compose.yaml", &format!("{WITH_JOB}x-whitewater: {{ commands: {{ on: web }} }}"));
    for (line, code) in [("true", 0), ("rm -f /site/page", 3)] {
        stack.write("project/commands/serial_driver_work", &format!("#!/bin/sh\n{line}\n"));
        let said = stack.test("--deterministic --commands commands --nemesis pause --time-limit 4s", code);
        assert_eq!(said.contains("404 Not Found"), code == 3, "{said}");
    }
}

const SLOW_CHECK: &str = r#"
services:
  web:
    image: plain
    command: sh -c '[ -e /once ] && touch /slow; touch /once; exec httpd -f'
    healthcheck: { test: "[ ! -e /slow ] || sleep 7", timeout: 6s, interval: 1s }
"#;

#[test]
#[ignore = "needs BusyBox and a sandbox"]
fn a_health_check_has_to_keep_its_own_timeout() {
    let stack = Stack::new();
    stack.build("plain", &Config::default());
    for (timeout, code) in [("6s", 3), ("8s", 0)] {
        stack.write("project/compose.yaml", &SLOW_CHECK.replace("6s", timeout));
        let said = stack.test("--deterministic --nemesis kill", code);
        assert_eq!(said.contains("did not end within 6s"), code == 3, "{said}");
    }
}

#[test]
#[ignore = "needs BusyBox and a sandbox"]
fn a_job_in_the_image_of_a_server_needs_no_health() {
    let stack = Stack::new();
    let health_check = Some(words("pidof httpd"));
    stack.build("server", &Config { command: words("httpd -f"), health_check, ..Config::default() });
    for (script, code, expected) in [("true", 0, "seed counts as a job"), ("httpd; sleep 1", 1, "ended by itself")] {
        let seed = format!("image: server, command: [sh, -c, '{script}'], depends_on: [web]");
        stack.write("project/compose.yaml", &format!("services: {{ web: {{ image: server }}, seed: {{ {seed} }} }}"));
        let said = stack.test("--deterministic --nemesis none --time-limit 3s", code);
        assert!(said.contains(expected), "{said}");
    }
}

#[test]
#[ignore = "needs BusyBox and a sandbox"]
fn a_simulation_leaves_the_data_of_its_disks_only_if_it_is_kept() {
    let stack = Stack::new();
    stack.build("plain", &Config::default());
    stack.write("project/compose.yaml", &WITH_JOB.replace("mkdir", "mkdir -p"));
    for (keep, is_kept) in [("always", true), ("failed", false)] {
        stack.test(&format!("--deterministic --nemesis kill,power --keep-data {keep}"), 0);
        let exists = |name: &str| stack.path("project/runs/latest/nodes/n1").join(name).exists();
        assert_eq!(["data", "data/site/page", "data.disk", "stdout"].map(exists), [is_kept, is_kept, false, true]);
    }
}
