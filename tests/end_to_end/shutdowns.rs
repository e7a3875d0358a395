//! The nemesis `stop`.

use super::small_system::SmallSystem;

const OPTIONS: &str = "--workload set --schedule faults.toml --time-limit 4s";

fn stopped(signal: &str, handler: &str) -> SmallSystem {
    SmallSystem::new(&format!("import signal\nsignal.signal(signal.{signal}, lambda *_: {handler})\nserve(on_disk())"))
        .faults(&["nemesis = 'stop', target = 'all', start = '1s', duration = '100ms', grace = '1s'"])
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_node_may_exit_with_any_code_or_ignore_the_signal_but_may_not_crash() {
    for (handler, note) in [("os._exit(143)", "1 of 1 nodes ended in time"), ("None", "n1 was killed before it had")] {
        let system = stopped("SIGTERM", handler);
        system.simulate(OPTIONS, 0);
        let evidence = system.results()["faults"][0]["evidence"].to_string();
        assert!(evidence.contains(note), "{evidence}");
    }
    assert!(stopped("SIGTERM", "os.abort()").simulate(OPTIONS, 1).contains("SIGABRT"));
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_shutdown_that_loses_data_is_found_with_the_signal_that_the_file_names() {
    let system = stopped("SIGINT", "(os.remove(DATA + '/log'), os._exit(0))");
    system.simulate(OPTIONS, 0);
    let system = system.node("stop_signal = 'int'");
    assert!(system.simulate(OPTIONS, 1).contains("set-full"));
    assert!(system.replace("system.toml", "'int'", "'SIGSTOP'").simulate(OPTIONS, 254).contains("stop signal"));
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_simulation_finds_a_crash_that_a_shell_hides() {
    let shell = r#"["sh", "-c", "python3 $@; true", "sh", "-S", "server.py""#;
    let system = stopped("SIGTERM", "os.abort()").replace("system.toml", r#"["python3", "-S", "server.py""#, shell);
    assert!(system.simulate(OPTIONS, 1).contains("SIGABRT"));
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_crash_under_a_shell_that_outlives_the_signal_gets_a_remark() {
    for last in ["exit 0", "exit 143", "sleep 100"] {
        let shell = format!(r#"["sh", "-c", "trap : TERM; python3 $@; {last}", "sh", "-S", "server.py""#);
        let system =
            stopped("SIGTERM", "os.abort()").replace("system.toml", r#"["python3", "-S", "server.py""#, &shell);
        let output = system.simulate(OPTIONS, 0);
        assert!(output.contains("after it had ignored a crash"), "{last}: {output}");
    }
}
