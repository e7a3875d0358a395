//! Runs that are made in one place, and replayed in another: at another path, by another user, or without their programs.

use super::{Folder, folder, small_system::SmallSystem, stderr, stdout, whitewater};
use nix::unistd::getuid;
use std::{
    env::consts::ARCH,
    fs,
    os::unix::{net::UnixListener, process::CommandExt},
    path::{Path, PathBuf},
    process::Command,
    time::SystemTime,
};

/// A user that no machine knows.
const STRANGER: u32 = 4321;
/// Most seeds show the bug of each example.
const SEEDS_MAX: u64 = 12;
pub const EXACT: &str = " exact: the same fingerprint";

/// Runs a command, demands this exit code, and returns the output with single spaces between its words.
#[track_caller]
fn said(command: &mut Command, code: i32) -> String {
    let output = command.output().expect("the program starts");
    let said = stderr(&output) + &stdout(&output);
    assert_eq!(output.status.code(), Some(code), "{said}");
    said.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[track_caller]
fn shell(folder: &Path, script: &str) {
    said(Command::new("sh").args(["-ec", script]).current_dir(folder), 0);
}

fn whitewater_in(folder: &Path, arguments: &str) -> Command {
    let mut command = whitewater();
    command.current_dir(folder).args(arguments.split_whitespace());
    command
}

/// The machine of an engineer, who has a checkout of the project, and has downloaded a run.
struct Laptop(Folder);

impl Laptop {
    /// Takes the project and its last run, and deletes both at their old place.
    fn taking(project: &Path) -> Laptop {
        let laptop = Laptop(folder());
        let (program, project) = (env!("CARGO_BIN_EXE_whitewater"), project.display());
        shell(
            laptop.0.path(),
            &format!(
                "mkdir -p home downloads code/deeper; cp '{program}' .; cp -rL '{project}/runs/latest' downloads/run
                 rm -r '{project}/runs'; cp -r '{project}' code/deeper/checkout; rm -r '{project}'"
            ),
        );
        if getuid().is_root() {
            shell(laptop.0.path(), &format!("chown -R {STRANGER}:{STRANGER} ."));
        }
        laptop
    }

    fn checkout(&self) -> PathBuf {
        self.0.path().join("code/deeper/checkout")
    }

    /// Returns a command on the downloaded run, which an ordinary user starts in the checkout.
    fn command(&self, name: &str, options: &str) -> Command {
        let mut command = Command::new(self.0.path().join("whitewater"));
        command.arg(name).arg(self.0.path().join("downloads/run")).args(options.split_whitespace());
        command.current_dir(self.checkout()).env("NO_COLOR", "1");
        command.env_remove("LD_LIBRARY_PATH").env_remove("PYTHONUNBUFFERED");
        command.env("PATH", "/bin").env("HOME", self.0.path().join("home"));
        if getuid().is_root() {
            command.uid(STRANGER).gid(STRANGER);
        }
        command
    }
}

/// Makes a finding in an example as root, and demands that an ordinary user replays it exactly in another checkout.
#[track_caller]
fn replays_elsewhere(example: &str, build: &str, options: &str) -> Laptop {
    let ci = folder();
    let project = ci.path().join("job");
    said(&mut whitewater_in(ci.path(), &format!("init {example} job")), 0);
    shell(&project, build);
    let finds = |seed: u64| {
        let test = format!("test --system {example}.toml --deterministic --user root --seed {seed} {options}");
        whitewater_in(&project, &test)
            .env("TOKEN_OF_CI", "a secret")
            .env("PYTHONUNBUFFERED", "1")
            .output()
            .expect("the program starts")
            .status
            .code()
            == Some(1)
    };
    assert!((1..=SEEDS_MAX).any(finds), "no seed shows the bug");
    let laptop = Laptop::taking(&project);
    let replay = said(&mut laptop.command("replay", ""), 1);
    assert!(replay.contains("made-up values"), "{replay}");
    assert!(replay.starts_with(&format!("system: {}/{example}.toml ", laptop.checkout().display())), "{replay}");
    assert!(replay.contains(EXACT) && replay.contains("came back in 1 of 1"), "{replay}");
    laptop
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_finding_in_mykv_replays_elsewhere() {
    let laptop = replays_elsewhere("mykv", "", "--rate 30 --concurrency 3 --fail-fast");
    let lost = said(laptop.command("replay", "").current_dir("/"), 254);
    assert!(lost.contains("which is not on this machine") && lost.contains("--system"), "{lost}");
    let system = format!("--system {}", laptop.checkout().join("mykv.toml").display());
    assert!(said(laptop.command("replay", &system).current_dir("/"), 1).contains(EXACT));
    // A busy machine may finish no trial within the budget.
    let shrink = stderr(&laptop.command("shrink", "--budget 5s").output().expect("the program starts"));
    assert!(shrink.contains("/checkout/mykv.toml") && !shrink.contains("a trial failed"), "{shrink}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_finding_in_sqlite_replays_elsewhere_and_without_its_project() {
    let laptop = replays_elsewhere("sqlite", "", "--variant off --nemesis power --time-limit 4s --pack");
    let list = fs::read_to_string(laptop.0.path().join("downloads/run/packed.txt")).expect("a list");
    assert!(list.contains("/python3.") && list.contains("this-project/commands/"), "{list}");
    shell(&laptop.checkout(), "rm -r ./*");
    assert!(said(&mut laptop.command("replay", ""), 254).contains("--packed"));
    assert!(said(&mut laptop.command("replay", "--packed"), 1).contains(EXACT));
    shell(laptop.0.path(), "rm -r downloads/run/packed");
    assert!(said(&mut laptop.command("replay", "--packed"), 254).contains("its content is missing"));
}

#[test]
#[ignore = "needs a sandbox, Go and hashicorp/raft"]
fn a_finding_in_hashicorp_raft_replays_elsewhere() {
    let schedule = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/heartbeat-in-election.toml");
    let build =
        format!("cp '{schedule}' faults.toml; GO111MODULE=off GOPATH=/usr/share/gocode go build -o server server.go");
    replays_elsewhere("hashicorp-raft", &build, "--schedule faults.toml");
}

/// A project whose only command runs this script, and then fails.
fn failing_script(project: &Path, script: &str) {
    fs::create_dir_all(project.join("commands")).expect("a folder");
    fs::write(project.join("system.toml"), "[test]\ncommands = 'commands'\nnemesis = []\n").expect("a file");
    let script = format!("#!/bin/sh\ncd \"$WHITEWATER_SYSTEM\"\n{script}\nexit 1\n");
    fs::write(project.join("commands/singleton_driver_show"), script).expect("a file");
    shell(project, "chmod +x commands/*");
}

/// Tests such a project, and returns the output of its command with the fingerprint.
fn output_of(project: &Path, options: &str) -> (String, String) {
    said(&mut whitewater_in(project, &format!("test --system system.toml --deterministic --seed 1 {options}")), 1);
    let read = |file: &str| fs::read_to_string(project.join("runs/latest").join(file)).expect(file);
    let record: serde_json::Value = serde_json::from_str(&read("simulation.json")).expect("JSON");
    (read("commands/output.txt"), record["fingerprint"]["hash"].to_string())
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn two_checkouts_give_one_run_whatever_their_paths_caches_and_orders_of_files() {
    let script = "pwd -P; id; echo ~; cat /etc/hosts /etc/machine-id ../beside; ls -f many; python3 -c 'import helper'";
    let (disk, memory) = (folder(), tempfile::tempdir_in("/dev/shm").expect("a folder"));
    let projects = [disk.path().join("one"), memory.path().join("a/b/other")];
    for (project, names) in projects.iter().zip(["a b c d e f", "f e d c b a"]) {
        failing_script(project, script);
        shell(
            project,
            &format!("echo found > ../beside; echo 'x = 1' > helper.py; mkdir many; cd many; touch {names}"),
        );
    }
    shell(&projects[1], "/usr/bin/python3 -m py_compile helper.py");
    let [one, other] = projects.map(|project| output_of(&project, "--user ordinary --start-time 2031-05-06"));
    assert!(one.0.contains("uid=1000(whitewater)") && one.0.contains("\nfound\n"), "{}", one.0);
    assert_eq!(one, other);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_simulation_starts_after_the_present_and_its_command_keeps_that_time() {
    let project = folder();
    failing_script(project.path(), "date +start=%s");
    let start = |options: &str| -> u64 {
        let (output, _) = output_of(project.path(), options);
        output.lines().find_map(|line| line.strip_prefix("start=")?.parse().ok()).expect("a time")
    };
    let now = SystemTime::UNIX_EPOCH.elapsed().expect("a time").as_secs();
    let usual = start("");
    assert!(usual > now && usual % 86_400 == 0 && usual < now + 2 * 86_400, "{usual}");
    let command = super::results(&project.path().join("runs/latest"))["reproduce"].to_string();
    let printed = command.split(' ').skip_while(|word| *word != "--start-time").nth(1).expect("the option");
    assert_eq!(start(&format!("--start-time {printed}")), usual);
    assert_eq!(start("--start-time 2033-05-18T03:33:20Z"), 2_000_000_000);
    assert!(said(&mut whitewater_in(project.path(), "replay latest"), 1).contains(EXACT));
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_replay_with_another_output_has_the_same_history() {
    let system = SmallSystem::new("print('one', flush=True)\nserve(on_disk())");
    system.test("--deterministic --nemesis none --time-limit 1s", 0);
    let system = system.replace("server.py", "'one'", "'two'");
    let said = system.run("replay latest", 0);
    assert!(said.contains("NOT EXACT, but the same history") && said.contains("/server.py"), "{said}");
    let system = system.node("host_names = ['db']");
    assert!(system.run("replay latest", 0).contains("as the run has saved it"));
    assert!(system.run("replay latest --system system.toml", 254).contains("differ from those of the run"));
}

#[test]
#[ignore = "needs a sandbox"]
fn the_findings_of_a_search_share_their_packed_files_also_after_a_merge() {
    let project = folder();
    failing_script(project.path(), "cat secret");
    shell(project.path(), "echo 'the index is broken' > secret; echo private > unread");
    let search = "search --system system.toml --deterministic --nemesis kill --trials 2 --pack";
    said(&mut whitewater_in(project.path(), search), 1);
    said(&mut whitewater_in(project.path(), "merge runs/search --out all"), 1);
    shell(project.path(), "rm -r runs commands secret");
    let findings = fs::read_dir(project.path().join("all/merged/findings")).expect("findings");
    let run = findings.map(|finding| finding.expect("a finding").path().join("run")).next().expect("a finding");
    let list = fs::read_to_string(run.join("packed.txt")).expect("a list");
    assert!(list.contains("/secret\n") && !list.contains("unread") && !run.join("packed").exists(), "{list}");
    assert!(said(whitewater_in(project.path(), "replay --packed").arg(run), 1).contains(EXACT));
}

#[test]
#[ignore = "needs a sandbox, Python and a static C library"]
fn a_packed_replay_has_the_same_addresses_and_numbers_of_files() {
    let project = folder();
    shell(project.path(), &format!("cp -r '{}'/tests/end_to_end/probes/* . && ./build", env!("CARGO_MANIFEST_DIR")));
    let (output, _) = output_of(project.path(), "--pack");
    for fact in ["*grown = 7 0", "fcntl(file, F_GETFD) = 1 0", "these are all the facts"] {
        assert!(output.contains(fact), "{output}");
    }
    let replay = said(&mut whitewater_in(project.path(), "replay latest --packed --out again"), 1);
    assert!(replay.contains(EXACT), "{replay}");
    shell(project.path(), "diff runs/latest/commands/output.txt again/*/commands/output.txt");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_run_of_another_architecture_is_refused_as_packed_and_otherwise_repeated() {
    let project = folder();
    failing_script(project.path(), "true");
    output_of(project.path(), "--pack");
    shell(project.path(), &format!("sed -i 's/\"{ARCH}\"/\"riscv64\"/' runs/latest/simulation.json"));
    failing_script(project.path(), "ls");
    let reason = format!("the run was made on riscv64, and this machine is {ARCH}");
    let refusal = said(&mut whitewater_in(project.path(), "replay latest --packed"), 254);
    assert!(refusal.contains(&reason), "{refusal}");
    let replay = said(&mut whitewater_in(project.path(), "replay latest"), 1);
    assert!(replay.contains(&reason) && !replay.contains("--packed"), "{replay}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_packed_replay_sees_no_shared_memory_of_other_programs() {
    let project = folder();
    failing_script(project.path(), "ls -A /dev/shm");
    output_of(project.path(), "--pack");
    let _other = tempfile::NamedTempFile::new_in("/dev/shm").expect("a file");
    let replay = said(&mut whitewater_in(project.path(), "replay latest --packed"), 1);
    assert!(replay.contains(EXACT), "{replay}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_packed_replay_has_the_types_and_modes_of_files() {
    let project = folder();
    failing_script(project.path(), "cd files; stat -c '%A %Y %n' *");
    shell(project.path(), "mkdir -p files/shared; chmod 3775 files/shared; mkfifo files/fifo");
    let _socket = UnixListener::bind(project.path().join("files/socket")).expect("a socket");
    let (output, _) = output_of(project.path(), "--pack");
    assert!(["prw", "srw", "drwxrwsr-t"].iter().all(|mode| output.contains(mode)), "{output}");
    let replay = said(&mut whitewater_in(project.path(), "replay latest --packed"), 1);
    assert!(replay.contains(EXACT), "{replay}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_packed_replay_does_not_take_a_hard_link_for_a_new_input() {
    let project = folder();
    failing_script(project.path(), "cat one two; stat -c %h one");
    shell(project.path(), "echo text >one; ln one two");
    output_of(project.path(), "--pack");
    let replay = said(&mut whitewater_in(project.path(), "replay latest --packed"), 1);
    assert!(replay.contains("the hard links") && !replay.contains("Only this run has opened"), "{replay}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_program_is_not_accused_for_a_memory_limit_of_the_machine() {
    let project = folder();
    failing_script(project.path(), "python3 -Sc 'import mmap; mmap.mmap(-1, 64 << 30, prot=0)'");
    let mut limited = Command::new("prlimit");
    limited.args(["--as=40000000000", env!("CARGO_BIN_EXE_whitewater")]).current_dir(project.path());
    let said = said(limited.args(["test", "--system", "system.toml", "--deterministic"]), 255);
    assert!(said.contains("ulimit -Hv"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_locked_map_does_not_depend_on_the_limit_of_the_machine() {
    let project = folder();
    let map = format!("mmap.mmap(-1, 8192, mmap.MAP_PRIVATE | {})", nix::libc::MAP_LOCKED);
    failing_script(project.path(), &format!("python3 -Sc 'import mmap; print(len({map}), \"bytes\")'"));
    let mut limited = Command::new("prlimit");
    limited.args(["--memlock=0", env!("CARGO_BIN_EXE_whitewater")]).current_dir(project.path());
    let said = said(limited.args(["test", "--system", "system.toml", "--deterministic"]), 1);
    assert!(said.contains("8192 bytes"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_system_file_in_a_repository_has_its_real_parent_and_one_outside_is_refused_a_rename_there() {
    let top = folder();
    let project = top.path().join("repository/ci");
    failing_script(&project, "sed -i s/old/new/ ../settings; echo made > ../result");
    shell(&project, "echo old > ../settings");
    let refusal = said(&mut whitewater_in(&project, "test --system system.toml --deterministic"), 255);
    assert!(refusal.contains("beside the project"), "{refusal}");
    shell(&project, "mkdir ../.git");
    output_of(&project, "");
    shell(&project, "grep new ../settings; grep made ../result");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_run_of_maelstrom_replays_in_another_checkout_and_from_packed_files() {
    let top = folder();
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/maelstrom/broadcast.py");
    shell(top.path(), &format!("mkdir -p first/bin; cp '{source}' first/bin"));
    let test = "maelstrom test -w broadcast --bin bin/broadcast.py --time-limit 3 --rate 20 --seed 1 --deterministic";
    said(&mut whitewater_in(&top.path().join("first"), test), 0);
    shell(top.path(), "cp -r first second");
    let second = top.path().join("second");
    let replay = said(&mut whitewater_in(&second, "replay store/latest"), 0);
    assert!(replay.contains(EXACT) && !replay.contains("/first/"), "{replay}");
    assert!(!said(&mut whitewater_in(&second, "replay store/latest --pack"), 0).contains("warning"));
    shell(top.path(), "rm -r first second/bin");
    assert!(said(&mut whitewater_in(&second, "replay store/latest --packed"), 0).contains(EXACT));
}
