//! Variables, YAML, and projects of several files.

use crate::Project;
use serde_json::json;

#[test]
fn the_environment_wins_over_env_files_and_enters_only_if_it_is_asked_for() {
    let project = Project::of_services(&[
        "a:",
        "  image: app:$TAG$MISSING",
        "  env_file: [one.env, {path: raw.env, format: raw}, {path: absent.env, required: false}]",
        "  environment: {OWN: 1.0, PASSED: null, HIDDEN: null}",
    ])
    .file(".env", "TAG=1\nPASSED=two words # comment")
    .file("one.env", "# comment\nOWN=2\nHIDDEN=2\nexport A = \"x\\t\\$TAG\n$TAG\" # comment\nB='it\\'s $TAG'\nC: ${B}#")
    .file("raw.env", "RAW=\"$TAG\"")
    .variable("TAG", "2")
    .variable("SECRET", "s");
    let expected = json!({"OWN": "1", "PASSED": "two words", "A": "x\t$TAG\n2", "B": "it's $TAG", "C": "it's $TAG#", "RAW": "\"$TAG\""});
    assert_eq!(project.role("a")["environment"], expected);
    assert_eq!(project.role("a")["image"], "app:2");
    project.assert_warns("count as empty: MISSING");
    assert!(project.translation().notes.iter().any(|note| note.starts_with("run folders") && note.contains("TAG")));
}

#[test]
fn merge_keys_nest_and_the_first_mapping_wins() {
    let text = "x-a: &a {image: i, user: a}\nx-b: &b {<<: *a, user: b}\nservices: {s: {<<: [*b, {user: c}]}}";
    let role = Project::new(text).role("s");
    assert_eq!([&role["image"], &role["user"]], ["i", "b"]);
}

#[test]
fn an_override_file_merges_each_key_by_its_own_rule() {
    let project = Project::of_services(&[
        "a: {image: i, user: u, command: [x], environment: [A=1, B=1], group_add: [1], tmpfs: /t, volumes: [.:/m:ro]}",
    ])
    .file(
        "compose.override.yaml",
        "services: {a: {user: !reset null, command: [y], environment: {B: 2}, group_add: [2],
           tmpfs: !override /u, volumes: [/m/]}}",
    );
    let expected = json!({
        "role": "a", "image": "i", "aliases": ["a.shop_default"],
        "host_names": ["shop-a-1"], "command": ["y"], "environment": {"A": "1", "B": "2"},
        "groups": ["1", "2"], "mounts": {"/m": "{volume:a-m}", "/u": "{memory}"},
    });
    assert_eq!(project.role("a"), expected);
    assert_eq!(project.variable("COMPOSE_FILE", "compose.yaml").role("a")["user"], "u");
}

#[test]
fn included_and_extended_files_have_paths_of_their_own() {
    let project = Project::new("include: [db/db.yaml]\nservices: {a: {extends: {file: lib/base.yaml, service: b}}}")
        .file("db/db.yaml", "services: {db: {image: $IMAGE, volumes: [.:/db]}}")
        .file("db/.env", "IMAGE=store")
        .file("lib/base.yaml", "services: {b: {extends: c, image: b}, c: {image: c, volumes: [../db:/db, .:/lib]}}");
    assert_eq!([&project.role("db")["image"], &project.role("a")["image"]], ["store", "b"]);
    assert_eq!(project.role("db")["mounts"], json!({"/db": "db"}));
    assert_eq!(project.role("a")["mounts"], json!({"/db": "db", "/lib": "lib"}));
}

#[test]
fn a_built_image_has_the_name_of_the_project() {
    let project = Project::of_services(&["api: {build: .}"]);
    assert!(project.translation().build_commands["shop-api"].ends_with(" build api"));
    let project = project.file("compose.override.yml", "name: store");
    assert_eq!(project.role("api")["image"], "store-api");
    assert_eq!(project.file(".env", "COMPOSE_PROJECT_NAME=market").role("api")["image"], "market-api");
}

#[test]
fn services_that_are_left_out_are_neither_checked_nor_awaited() {
    let project = Project::of_services(&[
        "a: {image: i, depends_on: {b: {required: false}, c: {}, d: {}}}",
        "b: {image: i, profiles: [debug]}",
        "c: {image: i, scale: 0, gpus: all}",
        "d: {image: i, gpus: all, x-whitewater: {skip: true}}",
    ]);
    assert!(project.system()["roles"].is_null() && project.role("a")["depends_on"].is_null());
    assert_eq!(project.variable("COMPOSE_PROFILES", "x,debug").role("a")["depends_on"], json!({"b": "started"}));
}

#[test]
fn resolved_json_with_absolute_paths_gives_the_same_system() {
    let project = Project::of_services(&["a: {image: i, command: echo $$A, volumes: [./f:/f:ro]}"]).file("f", "");
    let expected = project.system();
    let mount = json!({"type": "bind", "source": project.path("f"), "target": "/f", "read_only": true, "bind": {}});
    let service = json!({"image": "i", "command": ["echo", "$$A"], "entrypoint": null, "volumes": [mount]});
    assert_eq!(project.file("compose.yaml", json!({"services": {"a": service}}).to_string()).system(), expected);
}

#[test]
fn encodings_and_line_ends_make_no_difference() {
    let encodings: [fn(&str) -> Vec<u8>; 3] = [
        |text| text.into(),
        |text| text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        |text| text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
    ];
    for encode in encodings {
        for (mark, end) in [("", "\r\n"), ("\u{FEFF}", "\r\n"), ("", "\r"), ("\u{FEFF}", "\n")] {
            let bytes = |text: &str| encode(&format!("{mark}{}", text.replace('\n', end)));
            let project = Project::new(bytes("services:\n  a: {image: i, command: [é$A]}\n"));
            assert_eq!(project.file(".env", bytes("A='ü\nx'\n")).role("a")["command"], json!(["éü\nx"]));
        }
    }
    Project::new(b"# caf\xE9").assert_refused("save it as UTF-8");
}
