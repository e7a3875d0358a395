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

#[test]
fn an_alias_means_the_last_anchor_of_its_name() {
    let project = Project::of_services(&[
        "a: {image: &x é, user: *x, working_dir: &x-1 /one} # &x",
        "b: {image: &x two, command: ['&x *x', a &x, *x, *x-1]}",
        "c: {user: &y other, image: *x, working_dir: &x /three, command: [*x, *y]}",
    ]);
    assert_eq!([&project.role("a")["user"], &project.role("c")["image"]], ["é", "two"]);
    assert_eq!(project.role("b")["command"], json!(["&x *x", "a &x", "two", "/one"]));
    assert_eq!(project.role("c")["command"], json!(["/three", "other"]));
}

#[test]
fn an_env_file_that_is_named_again_keeps_its_place() {
    let value = |files: &str, again: &str| {
        let project = Project::of_services(&[&format!("a: {{image: i, env_file: [{files}]}}")])
            .file("compose.override.yaml", format!("services: {{a: {{env_file: [{again}]}}}}"));
        project.file("one", "A=1").file("two", "A=2").role("a")["environment"]["A"].take()
    };
    assert_eq!(value("one, two, one", ""), "2");
    assert_eq!(value("one, gone, two", "{path: one, format: raw}, {path: gone, required: false}"), "2");
    assert_eq!(value("one, two", "./one"), "1");
}

#[test]
fn the_main_file_wins_over_included_files_and_the_first_of_these_over_the_next() {
    let project = Project::new("include: [one.yaml, two.yaml]\nservices: {a: {environment: [A=0]}}")
        .file("one.yaml", "services: {a: {image: i, environment: [A=1, B=1]}}")
        .file("two.yaml", "services: {a: {image: i, environment: [A=2, B=2, C=2]}}");
    assert_eq!(project.role("a")["environment"], json!({"A": "0", "B": "1", "C": "2"}));
    project.assert_warns("several included files define `services.a`");
    assert_eq!(project.file("compose.yaml", "include: [one.yaml, one.yaml]").translation().warnings, [""; 0]);
}

#[test]
fn the_variables_of_compose_are_obeyed_or_named() {
    let with = |name, value| {
        let project = Project::of_services(&["a: {build: ., user: '${WHO:-nobody}'}"]).variable(name, value);
        project.file(".env", "WHO=usual").file("one", "WHO=first").file("two", "WHO=$WHO-second")
    };
    assert_eq!(with("COMPOSE_ENV_FILES", "one,two").role("a")["user"], "first-second");
    with("COMPOSE_ENV_FILES", "absent").assert_refused("absent");
    assert_eq!(with("COMPOSE_DISABLE_ENV_FILE", "1").role("a")["user"], "nobody");
    assert_eq!(with("COMPOSE_DISABLE_ENV_FILE", "False").role("a")["user"], "usual");
    with("COMPOSE_DISABLE_ENV_FILE", "perhaps").assert_refused("true or false");
    let role = with("COMPOSE_COMPATIBILITY", "true").role("a");
    assert_eq!([&role["image"], &role["host_names"][0]], ["shop_a", "shop_a_1"]);
    with("COMPOSE_FILE", "other.yaml").assert_warns("COMPOSE_FILE is ignored");
}
