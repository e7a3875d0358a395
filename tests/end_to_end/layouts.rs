//! Mounts, root folders, and commands on several roles. Each test runs on the real kernel and in a simulation.

use super::{
    ALL_FAULTS,
    commands::{assert_says, machine},
    latest,
    small_system::SmallSystem,
    stdout,
};
use std::{
    fs::{self, Permissions},
    os::unix::fs::{PermissionsExt, symlink},
    path::{Path, PathBuf},
    process::Command,
};

const WORLDS: [&str; 2] = ["", "--deterministic"];
/// The options of a test without faults.
const CALM: &str = "--nemesis none --time-limit 2s --rate 10";
/// A node that only runs.
const IDLE: &str = "node.command = ['sh', '-c', 'echo up; exec sleep 1000']\nnode.ready = 'log:up'\n";

/// Adds a root folder `image` with some programs of this machine. Only it has the program `in-image`.
fn with_image(system: SmallSystem) -> SmallSystem {
    let image = system.folder().join("image");
    for folder in ["usr/bin", "usr/sbin", "var/lib", "var/log"] {
        fs::create_dir_all(image.join(folder)).expect("a folder");
    }
    symlink("/usr/bin", image.join("bin")).expect("a link");
    for name in ["sh", "sleep", "sync", "date", "cat", "true", "mkdir", "stat"] {
        let program = Path::new("/bin").join(name);
        fs::copy(&program, image.join("usr/bin").join(name)).expect("a program");
        let libraries = stdout(&Command::new("ldd").arg(program).output().expect("ldd is installed"));
        for library in libraries.split_whitespace().filter(|word| word.starts_with('/')) {
            let copy = image.join(&library[1..]);
            fs::create_dir_all(copy.parent().expect("a folder")).expect("a folder");
            fs::copy(library, copy).expect("a library");
        }
    }
    let system = system.file("image/usr/sbin/in-image", "#!/bin/sh\n");
    fs::set_permissions(image.join("usr/sbin/in-image"), Permissions::from_mode(0o755)).expect("a file");
    system
}

/// Returns all paths below a folder, each with its size.
fn entries(folder: &Path) -> Vec<(PathBuf, u64)> {
    let mut all = Vec::new();
    for entry in fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry")) {
        let status = entry.metadata().expect("a status");
        all.push((entry.path(), status.len()));
        if status.is_dir() {
            all.extend(entries(&entry.path()));
        }
    }
    all.sort();
    all
}

fn assert_replays(system: &SmallSystem) {
    let run = latest(&system.folder().join("runs"));
    let said = system.run(&format!("replay {}", run.display()), 0);
    assert!(said.contains("exact: the same fingerprint"), "{said}");
}

#[test]
fn a_wrong_layout_is_refused_with_its_line() {
    for (lines, sentence) in [
        ("node.mounts.app = 'c'", "line 2: nothing can be mounted at app: write an absolute path"),
        ("commands.mounts.'/' = 'c'", "line 2: nothing can be mounted at /: use `root`"),
        ("node.mounts.'/tmp' = 'c'", "line 2: nothing can be mounted at /tmp: Whitewater needs"),
        ("[node.mounts]\n'/a' = '{data}'\n'/a/b' = 'c'", "line 4: nothing can be mounted at /a/b: it is inside of"),
        ("node.mounts.'/a' = '{data}/b'", "line 2: \"{data}/b\" cannot be mounted"),
        ("node.mounts.'/a' = 'c'\ncommands.mounts.'/a' = '.'", "line 3: the commands share the files of the role"),
        ("[node.mounts]\n'/a' = 'c'\n'/b' = 'gone'", "line 4: /"),
        ("commands.root = 'system.toml'", "system.toml is no folder"),
        ("commands.on = []", "line 2: `on` names no role"),
        ("commands.on = ['node', 'nod']", "line 2: no role is named `nod`"),
        ("node.commands = 'c'", "the test has this folder already"),
    ] {
        assert_says(&machine(lines, &[("anytime_a", "")]), "", 254, &[sentence]);
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn files_appear_at_any_path_and_the_machine_keeps_its_own() {
    let mounts = "[commands.mounts]
        '/whitewater-test/project' = '.'
        '/whitewater-test/project/new/data' = '{data:n1}'
        '/usr/share/whitewater-test/tool' = 'tool'
        '/tmp/whitewater-test' = 'c'";
    let driver =
        "set -e; cd /whitewater-test/project; test -f tool -a -f /tmp/whitewater-test/anytime_a -a -f new/data/mark
        test $(/usr/share/whitewater-test/tool) = ran";
    let node = "node.command = ['sh', '-c', 'test ! -e /whitewater-test && : >{data}/mark && echo up && sleep 1000']";
    let system = machine(&format!("{node}\nnode.ready = 'log:up'\n{mounts}"), &[("anytime_a", driver)]);
    let system = system.file("tool", "#!/bin/sh\necho ran");
    for world in WORLDS {
        system.test(&format!("{world} {CALM}"), 0);
    }
    assert_replays(&system);
    for path in ["/whitewater-test", "/usr/share/whitewater-test", "/tmp/whitewater-test", "new"] {
        assert!(!system.folder().join(path).exists(), "{path}");
    }
    let system = system.replace("system.toml", "{data:n1}", "{data:n9}");
    assert_says(&system, "", 254, &["`{data:n9}` names no node"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_replay_is_exact_whether_or_not_the_machine_has_the_mount_point() {
    let system = machine("node.mounts.'/var/cache/whitewater-test/a' = 'c'", &[("anytime_a", "")]);
    system.test(&format!("--deterministic {CALM}"), 0);
    let other_machine = r#"mount -t tmpfs other /var/cache && mkdir -p /var/cache/whitewater-test/a && exec "$@""#;
    let mut replay = Command::new("unshare");
    replay.args(["--map-root-user", "--mount", "sh", "-c", other_machine, "sh", env!("CARGO_BIN_EXE_whitewater")]);
    replay.args(["replay", "runs/latest"]).current_dir(system.folder());
    let said = stdout(&replay.output().expect("util-linux is installed"));
    assert!(said.contains("exact: the same fingerprint"), "{said}");
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn data_at_another_path_keeps_only_what_was_synced() {
    for (sync, code) in [("os.fsync", 0), ("lambda _: None", 1)] {
        let system = SmallSystem::new(&format!("serve(on_disk({sync}, '/var/lib/whitewater-test'))"))
            .node("mounts.'/var/lib/whitewater-test' = '{data}'")
            .faults(&["nemesis = 'power', start = '1s', duration = '200ms', nodes = ['n1'], kind = 'whole'"]);
        for world in WORLDS {
            system.test(&format!("{world} --workload set --schedule faults.toml {ALL_FAULTS}"), code);
        }
    }
}

#[test]
#[ignore = "needs a sandbox and FUSE"]
fn a_node_in_a_root_folder_gets_faults_and_leaves_the_folder_as_it_is() {
    let file = "[node]
        root = 'image'
        command = ['sh', '-c', 'echo $WHITEWATER_NODE >>/var/log/starts; while :; do date; sleep 0.1; done']
        ready = ['in-image']
        mounts = { '/var/lib/db' = '{data}', '/run/project/c' = 'c' }
        [commands]
        on = 'node'";
    let driver = r#"set -e; in-image; test -f /var/log/starts -a ! -e /usr/bin/env -a -f "$WHITEWATER_SYSTEM/system.toml"
        case $(cat /etc/hosts) in *" n1"*) ;; *) exit 1 ;; esac
        : >/run/project/lock; : >/var/lib/db/$WHITEWATER_SEED; sync
        echo $WHITEWATER_SEED >>"$WHITEWATER_NOTES/stored"
        echo '{"antithesis_assert": {"message": "it ran", "condition": true}}' >>"$ANTITHESIS_OUTPUT_DIR/sdk.jsonl""#;
    let check = r#"for name in $(cat "$WHITEWATER_NOTES/stored"); do test -f $name || exit 1; done"#;
    let system = with_image(machine(file, &[("parallel_driver_a", driver), ("eventually_a", check)])).faults(&[
        "nemesis = 'clock', kind = 'freeze', start = '200ms', duration = '500ms', nodes = ['n1']",
        "nemesis = 'power', start = '2s', duration = '200ms', nodes = ['n1'], kind = 'whole'",
    ]);
    let before = entries(&system.folder().join("image"));
    let options = |world: &str| format!("{world} --rate 10 --require-assertions --schedule faults.toml {ALL_FAULTS}");
    for world in WORLDS {
        system.test(&options(world), 0);
        let schedule = fs::read_to_string(latest(&system.folder().join("runs")).join("schedule.json")).expect("a file");
        assert_eq!(schedule.matches("\"installed\"").count(), 2, "{schedule}");
    }
    assert_replays(&system);
    assert_eq!(entries(&system.folder().join("image")), before);
    let system = system.replace("c/parallel_driver_a", "; sync\n", "\n");
    assert!(system.test(&options("--deterministic"), 1).contains("eventually_a failed"));
}

#[test]
#[ignore = "needs a sandbox and FUSE"]
fn a_power_failure_keeps_what_the_image_and_the_setup_have_in_run_and_tmp() {
    let server = r#"set -e
        test "$(stat -c %a /run/app)" = 750
        for folder in /run/app /run/link /run/lock/app /run/of-setup /run; do mkdir $folder/lock-${folder##*/}; done
        : >/tmp/app/file >/var/tmp/app/file
        echo >>$1/starts; sync $1/starts
        echo up; exec sleep 1000"#;
    let file = "[node]
        root = 'image'
        setup = ['mkdir', '/run/of-setup']
        command = ['sh', '/server', '{data}']
        ready = 'log:up'\n";
    for (world, mounts) in [("", ""), ("--deterministic", ""), ("--deterministic", "mounts.'/run/project/c' = 'c'")] {
        let system = with_image(machine(&format!("{file}{mounts}"), &[("anytime_a", "")]))
            .file("image/server", server)
            .faults(&["nemesis = 'power', start = '1s', duration = '200ms', nodes = ['n1'], kind = 'whole', sync = 0"]);
        let image = system.folder().join("image");
        for folder in ["run/app", "run/lock/app", "tmp/app", "var/tmp/app"] {
            fs::create_dir_all(image.join(folder)).expect("a folder");
        }
        fs::set_permissions(image.join("run/app"), Permissions::from_mode(0o750)).expect("a folder");
        symlink("app", image.join("run/link")).expect("a link");
        system.test(&format!("{world} --seed 1 --nodes 1 --rate 10 --schedule faults.toml {ALL_FAULTS}"), 0);
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn commands_in_a_root_folder_share_their_files_and_may_use_its_interpreter() {
    let scripts = [
        ("first_a", "echo >/var/log/first >/tmp/whitewater-first"),
        ("anytime_a", "in-image && test -f /var/log/first -a -f /tmp/whitewater-first"),
    ];
    let system = with_image(machine(
        &format!("{IDLE}commands = {{ root = 'image', mounts.'/tmp/whitewater-c' = 'c' }}"),
        &scripts,
    ));
    let system = system.file("c/anytime_b", "#!/usr/sbin/in-image\n");
    for world in WORLDS {
        system.test(&format!("{world} --nodes 3 {CALM}"), 0);
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_program_that_the_root_folder_lacks_is_named() {
    let system = |lines: &str, script| with_image(machine(lines, &[("anytime_a", "")]).file("c/anytime_a", script));
    let node = system("node = { root = 'image', command = ['env'], ready = 'log:up' }", "#!/bin/sh");
    let command = system("commands.root = 'image'", "#!/usr/bin/env sh");
    let without_shell = system("commands.root = 'c'", "#!/bin/sh");
    for (system, cause) in [
        (node, "env is in no folder of PATH (in the root folder image)"),
        (command, "/usr/bin/env does not exist (in the root folder image)"),
        (without_shell, "/bin/sh does not exist (in the root folder c)"),
    ] {
        for world in WORLDS {
            let said = system.test(&format!("{world} {CALM}"), 254);
            assert!(said.contains(cause), "{said}");
        }
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn commands_run_on_several_roles_and_a_role_can_have_its_own() {
    let roles = "commands.on = ['node', 'b']\nroles = { a = { commands = 'of-a' }, b = {} }";
    let note = r#"echo ${0##*/} $(cat /proc/sys/kernel/hostname) >>"$WHITEWATER_NOTES/places""#;
    let system = machine(&format!("{IDLE}{roles}"), &[("anytime_a", ""), ("eventually_a", note)]);
    fs::create_dir(system.folder().join("of-a")).expect("a folder");
    let system = system.file("of-a/eventually_b", &format!("#!/bin/sh -e\n{note}"));
    for world in WORLDS {
        system.test(&format!("{world} {CALM}"), 0);
        let places = fs::read_to_string(latest(&system.folder().join("runs")).join("commands/notes/places"));
        assert_eq!(places.expect("a file"), "eventually_a n1\neventually_a n3\neventually_b n2\n");
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_script_that_is_not_executable_fails_like_any_other() {
    let system = machine("", &[]).file("c/anytime_a", "#!/bin/sh -e\n(exit 2)\ntrue");
    assert_says(&system, "--nemesis none", 1, &["anytime_a failed: exit status: 2"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_mount_in_the_project_is_found_by_the_path_of_the_project() {
    let system =
        machine("commands.mounts.'TARGET' = 'c'", &[("anytime_a", "test -f $WHITEWATER_SYSTEM/shown/anytime_a")]);
    let target = system.folder().join("shown");
    let system = system.replace("system.toml", "TARGET", target.to_str().expect("UTF-8"));
    for world in WORLDS {
        system.test(&format!("{world} {CALM}"), 0);
    }
}

#[test]
#[ignore = "needs a sandbox and FUSE"]
fn a_write_to_the_data_of_a_node_without_power_fails() {
    let writer = "name=$WHITEWATER_SEED
        if true >/peer/$name && sync /peer/$name /peer; then echo $name >>$WHITEWATER_NOTES/stored; fi";
    let check = "cd /peer && ls $(cat $WHITEWATER_NOTES/stored)";
    let commands = [("parallel_driver_write", writer), ("eventually_check", check)];
    let system = machine(&format!("{IDLE}commands.mounts.'/peer' = '{{data:n1}}'"), &commands)
        .faults(&["nemesis = 'power', kind = 'whole', target = 'all', start = '500ms', duration = '1s'"]);
    for world in WORLDS {
        system.test(&format!("{world} --schedule faults.toml {ALL_FAULTS} --rate 20"), 0);
    }
}
