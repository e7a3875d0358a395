//! The translation refuses unsupported keys, or warns of them.

use crate::Project;

#[test]
fn one_message_names_each_refused_key_with_its_service() {
    let cases = [
        ("network_mode: host", "`network_mode`: faults need"),
        ("enviroment: [A=1]", "`enviroment`: this key is unknown; did you mean `environment`?"),
        ("x-whitewatr: {}", "`x-whitewatr`: this key is unknown; did you mean `x-whitewater`?"),
        ("healthcheck: {retrys: 1}", "`healthcheck.retrys`: this key is unknown"),
        ("post_start: [{command: ''}]", "`post_start.command`: it is empty"),
        ("pre_stop: [{command: a, usr: b}]", "`pre_stop.usr`"),
        (
            "labels: {com.antithesis.exclude_from_faults: kil}",
            "`labels`: com.antithesis.exclude_from_faults has \"kil\"",
        ),
        ("healthcheck: {interval: soon}", "`healthcheck.interval`: cannot read"),
        ("healthcheck: {test: [curl, x]}", "`healthcheck.test`: write CMD"),
        ("deploy: {resources: {reservations: {devices: [{}]}}}", "`deploy.resources.reservations.devices`"),
        ("volumes: [./docker.sock:/s]", "`volumes`: docker.sock belongs to"),
        ("volumes: [data:/d]", "`volumes`: `data` is not defined"),
        ("volumes: [$UNSET:/d]", "`volumes`: the mount at \"/d\" needs a source"),
        ("volumes_from: [container:x]", "`volumes_from`: `container:x` is no service"),
        ("env_file: absent", "`env_file`: absent does not exist"),
        ("depends_on: [absent]", "`depends_on`: no service is named `absent`"),
        ("links: [s0:s1]", "`links`: all nodes see the same names"),
        ("user: '${ID:?who}'", "`user`: the variable ID needs a value (who)"),
        ("user: '${A/b/c}'", "`user`: `${A/b/c}` is no valid reference"),
        ("command: a 'b", "`command`: a quote"),
        ("command: ['{{name}}']", "`command`: a system file cannot express `{{name}}`"),
        ("restart: often", "`restart`: `often` is unknown"),
        ("command: ['{{10.5.0.2}}'], networks: {default: {ipv4_address: 10.5.0.2}}", "`command`: the fixed address"),
    ];
    let services = Vec::from_iter(cases.iter().enumerate().map(|(n, (key, _))| format!("s{n}: {{image: i, {key}}}")));
    let project = Project::of_services(&Vec::from_iter(services.iter().map(String::as_str)));
    for (n, (_, expected)) in cases.iter().enumerate() {
        project.assert_refused(&format!("service s{n}, {expected}"));
    }
}

#[test]
fn a_broken_file_is_refused_with_its_cause() {
    for (text, expected) in [
        ("", "no service keeps running"),
        ("[a]", "a mapping with the key `services`"),
        ("services:\n  a: [", "line 3"),
        ("services: {a: {}, a: {}}", "`a` occurs twice"),
        ("include: [compose.yaml]", "`include` forms a cycle"),
        ("services: {a: {extends: a}}", "`extends` of the service a forms a cycle"),
        ("services: {a: {image: i, depends_on: [a]}}", "a cycle keeps a from starting"),
        ("services: {a: {image: i, depends_on: [b]}, b: {profiles: [p]}}", "b is in no active profile"),
        ("services: {api: {image: i}}\nx-whitewater: {node: {role: apy}}", "did you mean `api`?"),
        ("services: {a: {image: i}, b: {image: i, networks: {n: {aliases: [a]}}}}", "`a` would stand for each of a, b"),
    ] {
        Project::new(text).assert_refused(expected);
    }
    Project::new("").file(".env", "A=1\n\nB='x").assert_refused(".env: line 3: the closing quote is missing");
}

#[test]
fn a_small_file_cannot_expand_without_a_limit() {
    Project::new(format!("x-a: &a {}\nx-b: [{}]", "a".repeat(20_000), "*a,".repeat(1000)))
        .assert_refused("aliases expand");
    Project::new("x-a: &a [*a]").assert_refused("limit exceeded");
    Project::new("").file(".env", format!("A=a\n{}", "A=$A$A\n".repeat(30))).assert_refused("more than 1 MiB");
    Project::new(format!("x-a: {}{}", "${A:-".repeat(99), "}".repeat(99))).assert_refused("nested too deeply");
}

#[test]
fn only_keys_that_may_matter_get_a_warning() {
    let project = Project::of_services(&["a: &a {image: i, mem_limit: 1g, privileged: false, ports: [80]}", "b: *a"]);
    project.assert_warns("services a, b: `mem_limit` is ignored");
    assert_eq!(project.translation().warnings.len(), 1);
}
