//! Faults that wait for events of nodes.

use super::{ALL_FAULTS, bad_input::refused, latest, needs_simulator, results, simulate, small_system::SmallSystem};
use std::fs;

/// A store that also takes a file through all steps, again and again. Each start notes what the last one has left.
const STEPS: &str = r#"
def path(name): return os.path.join(DATA, name)
left = [name for name in sorted(os.listdir(DATA)) if name != "log"]
open("found", "a").write("".join(f"{name}:{os.path.getsize(path(name))}" for name in left) + "\n")
for name in left: os.unlink(path(name))
def work():
    while True:
        time.sleep(0.05)
        file = os.open(path("a7"), os.O_WRONLY | os.O_CREAT)
        os.write(file, b"xx"); os.fsync(file); os.ftruncate(file, 1); os.close(file)
        os.rename(path("a7"), path("b7")); os.unlink(path("b7"))
threading.Thread(target=work, daemon=True).start()
serve(on_disk())
"#;

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn a_kill_comes_exactly_before_or_after_a_file_operation() {
    let moments = [
        ("is about to create a*", ""),
        ("has created a*", "a7:0"),
        ("has synced a* 2 times", "a7:2"),
        ("is about to truncate a*", "a7:2"),
        ("has truncated a*", "a7:1"),
        ("is about to rename b*", "a7:1"),
        ("has renamed b*", "b7:1"),
        ("is about to delete b*", "b7:1"),
        ("has deleted b*", ""),
    ];
    let fault = |(before, (event, _)): (usize, &(&str, &str))| {
        let first = if before == 0 { "200ms have passed".to_owned() } else { format!("fault {before} is healed") };
        format!("nemesis = 'kill', nodes = ['n1'], when = ['{first}', 'n1 {event}'], start = 0, duration = '10ms'")
    };
    let faults: Vec<String> = moments.iter().enumerate().map(fault).collect();
    let system = SmallSystem::new(STEPS).faults(&Vec::from_iter(faults.iter().map(String::as_str)));
    system.test(&format!("--schedule faults.toml {ALL_FAULTS}"), 0);
    let found = fs::read_to_string(system.folder().join("found")).expect("a file");
    assert_eq!(Vec::from_iter(found.lines().skip(1)), moments.map(|(_, left)| left));
}

#[test]
fn faults_follow_a_new_leader_a_start_and_a_line_in_each_round() {
    needs_simulator!();
    let folder = crate::folder();
    let schedule = folder.path().join("schedule.toml");
    let text = "version = 1
        repeat = { rounds = 2, every = '2500ms' }
        faults = [
          { nemesis = 'kill', nodes = ['n1'], episode = 'old', start = '200ms', duration = '1s' },
          { nemesis = 'clients', nodes = ['n1'], episode = 'new', start = 0, duration = '50ms', when = ['100ms have passed', 'a node has become leader'] },
          { nemesis = 'clients', nodes = ['n1'], episode = 'old', start = 0, duration = '50ms', when = ['fault 1 has begun', 'n1 has started'] },
          { nemesis = 'clients', nodes = ['n1'], episode = 'old', start = 0, duration = '50ms', when = ['fault 1 has begun', 'n1 has logged `recovered name=*`'] },
        ]";
    fs::write(&schedule, text).expect("a file");
    simulate(
        &format!("test --nodes 3 --rate 50 {ALL_FAULTS} --seed 1 --schedule {}", schedule.display()),
        folder.path(),
        0,
    );
    let faults = results(&latest(folder.path()))["faults"].take();
    // The plan is in the order of the earliest starts.
    for round in faults.as_array().expect("a list").chunks(4) {
        let [elected, kill, started, logged] = round else { panic!("{faults:#}") };
        let after_kill = |fault: &serde_json::Value| fault["started"].as_u64() > kill["planned"][1].as_u64();
        assert!(after_kill(started) && after_kill(logged) && elected["started"].is_u64(), "{faults:#}");
        assert!(started["nodes"] == kill["nodes"] && logged["nodes"] == kill["nodes"], "{faults:#}");
        assert!(
            elected["nodes"] != kill["nodes"] || elected["started"].as_u64() < kill["started"].as_u64(),
            "{faults:#}"
        );
    }
}

#[test]
fn a_schedule_that_cannot_work_is_refused() {
    let folder = crate::folder();
    let path = folder.path().join("schedule.toml").display().to_string();
    for (more, when, why) in [
        ("", "n1 has synced *", "cannot have faults that wait for a file"),
        ("", "n9 has started", "no node is named `n9`"),
        ("", "n2 has becom leader", "did you mean `n2 has become leader`?"),
        ("repeat = { rounds = 0, every = '1s' }", "n2 has started", "`repeat`: `rounds`"),
        ("repeat = { rounds = 9999999, every = '1us' }", "n2 has started", "more than 100000 faults"),
    ] {
        let fault = format!("nemesis = 'kill', target = 'one', start = 0, duration = 1, when = '{when}'");
        fs::write(&path, format!("version = 1\n{more}\nfaults = [{{ {fault} }}]")).expect("a file");
        refused(&["test", "--schedule", &path], 254, &[why]);
    }
}
