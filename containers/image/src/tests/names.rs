use super::*;
use crate::{name::Name, tool::Tool};
use std::process::Command;

/// The script runs in the fixture's folder, and lists its calls in the file `calls`.
fn add_tool(fixture: &mut Fixture, name: &str, script: &str) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let program = folder.path().join(name);
    fixture.write("script", format!("#!/bin/sh\ncd '{}'\necho \"$@\" >>calls\n{script}\n", fixture.path("").display()));
    // If this process wrote the program, a child of another test could hold it open, and it could not start.
    assert!(Command::new("install").arg(fixture.path("script")).arg(&program).status().unwrap().success());
    fixture.places.tools.push(Tool(program));
    folder
}

#[test]
fn names_are_found_in_folders_of_archives_with_the_defaults_of_docker() {
    let mut fixture = Fixture::new();
    fixture.places.paths.push(fixture.path(""));
    fixture.write("a.tgz", gzip(&docker_archive("docker.io/library/store:latest", "store")));
    fixture.write("b.tar", docker_archive("localhost/built:1", "built"));
    fixture.write("a.log.gz", gzip(b"no image"));
    fixture.write("store/manifest.json", "a folder of sources");
    fixture.write("built", "a program");
    let layer = marked("app");
    let manifest = fixture.manifest(&document(&[&layer]), &[&layer]);
    let pinned = format!("app:3@{}", manifest["digest"].as_str().unwrap());
    fixture.tag("registry.test:5000/team/app:2", manifest);
    for (name, expected) in [
        ("store", "store"),
        ("index.docker.io/store:latest", "store"),
        ("built:1", "built"),
        ("registry.test:5000/team/app:2", "app"),
        (&pinned, "app"),
    ] {
        assert_eq!(mark(fixture.load(name)), expected);
    }
    for name in ["store:2", "built", "team/app:2", "2", &format!("store@{}", Digest::of(b""))] {
        assert!(matches!(fixture.load_cached(name), Err(Error::Missing { .. })), "{name}");
    }
    assert!(matches!(problem(fixture.load("absent.tar:1")), Problem::Read { .. }));
}

#[test]
fn a_tool_saves_once_also_if_its_id_is_not_the_digest() {
    let mut fixture = Fixture::new();
    let id = Digest::of(b"an index");
    fixture.write("saved", docker_archive("app", "a"));
    let _docker = add_tool(&mut fixture, "docker", &format!("case $1 in save) cat saved;; *) echo {id};; esac"));
    assert_eq!(mark(fixture.load("app")), "a");
    assert_eq!(mark(fixture.load_cached("app")), "a");
    assert!(matches!(fixture.load("--help"), Err(Error::InvalidReference(_))));
    let inspect = "image inspect --format {{.Id}} app";
    assert_eq!(fs::read_to_string(fixture.path("calls")).unwrap(), format!("{inspect}\nsave {id}\n{inspect}\n"));
}

#[test]
fn a_failed_save_is_told_in_the_words_of_its_tool() {
    let mut fixture = Fixture::new();
    let script = format!("echo {}; [ $1 = image ] || {{ echo no space >&2; exit 1; }}", Digest::of(b"").hex());
    let _podman = add_tool(&mut fixture, "podman", &script);
    assert_eq!(problem(fixture.load("app")).to_string(), "`podman save` failed: no space");
}

#[test]
fn a_missing_image_comes_with_its_command_and_with_the_daemon_that_is_down() {
    let mut fixture = Fixture::new();
    let _docker = add_tool(&mut fixture, "docker", "echo no daemon >&2; exit 1");
    let _podman = add_tool(&mut fixture, "podman", "echo Error: image not known >&2; exit 125");
    assert_eq!(
        fixture.load("app:7").unwrap_err().to_string(),
        "the image `app:7` was not found on this machine, and docker is not reachable (no daemon). \
         Build it, or run `docker pull app:7` or `podman pull docker.io/app:7`"
    );
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn a_name_is_no_option_and_needs_no_quotes(text in "[-ab1./:@ ;é]{0,4}") {
        if Name::parse(&text).is_some() {
            prop_assert!(!text.starts_with('-') && !text.contains([' ', ';', 'é']));
        }
    }
}
