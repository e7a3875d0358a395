//! Tests what programs learn about the machine, and that sanitizers work.

use simulator::{Moment, guest};
use std::{env, fs::File, io::Write, net::Ipv4Addr, path::Path, process::Command, thread};

const TESTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests");
const SIMULATOR: &str = env!("CARGO_BIN_EXE_simulator");

/// Returns the standard output and error of a line of the shell, in new namespaces.
fn shell(line: &str) -> [String; 2] {
    let mut command = Command::new("unshare");
    command.args(["--map-root-user", "--net", "sh", "-c", line]).current_dir(TESTS);
    command.env("PATH", "/usr/bin:/usr/sbin:/bin:/sbin").env_remove("ASAN_OPTIONS").env_remove("LSAN_OPTIONS");
    let output = command.output().expect("unshare is installed");
    [output.stdout, output.stderr].map(|text| String::from_utf8_lossy(&text).into_owned())
}

fn simulate(prelude: &str, function: &str) -> [String; 2] {
    shell(&format!("{prelude} {SIMULATOR} 1 python3 -uB machine.py {function}"))
}

/// Runs a test of this program in a simulation.
fn simulate_test(test: &str) {
    let program = env::current_exe().expect("a path");
    let program = program.display();
    let [output, end] = shell(&format!("cd \"$(dirname '{program}')\" && {SIMULATOR} 1 '{program}' --ignored {test}"));
    assert!(output.contains(" 1 passed"), "{output} {end}");
}

/// Returns the words that a line of the shell prints.
fn words_of(line: &str) -> String {
    let output = Command::new("sh").args(["-c", line]).output().expect("a shell");
    Vec::from_iter(String::from_utf8_lossy(&output.stdout).split_whitespace()).join(" ")
}

#[test]
#[ignore = "needs a sandbox, Python and iproute2"]
fn interfaces_sockets_and_limits_are_those_of_the_real_kernel() {
    for function in ["interfaces", "sockets", "statistics", "limits"] {
        let [real, errors] = shell(&format!("python3 -uB machine.py {function}"));
        assert!(errors.is_empty() && !real.is_empty(), "{function}: {errors}");
        let simulated = simulate("", function);
        assert!(simulated[1].starts_with("Exited(0)"), "{function}: {simulated:?}");
        assert_eq!(simulated[0], real, "{function}");
        assert_eq!(simulated, simulate("", function), "{function}");
    }
}

#[test]
#[ignore = "needs a sandbox and iproute2"]
fn a_node_has_an_interface_with_its_address_and_a_route() {
    // This test runs itself in a simulation, where it can give its host a device.
    if !guest::is_inside() {
        return simulate_test("a_node_has_an_interface_with_its_address_and_a_route");
    }
    let _device = guest::open_device(Ipv4Addr::new(10, 1, 0, 1)).expect("a device");
    for (command, answer) in [
        ("hostname -I", "10.1.0.1"),
        ("ip -brief address show eth0", "eth0 UNKNOWN 10.1.0.1/16"),
        ("ip route show 10.1.0.0/16", "10.1.0.0/16 dev eth0 proto kernel scope link src 10.1.0.1"),
        ("ip route get 10.1.0.2", "10.1.0.2 dev eth0 src 10.1.0.1 cache"),
        ("ls /sys/class/net", "eth0 lo"),
    ] {
        assert_eq!(words_of(command), answer);
    }
}

#[test]
#[ignore = "needs a sandbox, Python and iproute2"]
fn a_request_to_destroy_a_socket_is_refused_by_name() {
    let [output, end] = simulate("", "destruction");
    assert!(output.is_empty() && end.contains("SOCK_DESTROY"), "{output} {end}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_file_takes_space_until_it_is_removed() {
    assert_eq!(simulate("", "space")[0], format!("{}\n0\n", 20 << 20));
}

#[test]
#[ignore = "needs a sandbox"]
fn a_watched_disk_shows_its_space_and_its_writes() {
    if !guest::is_inside() {
        return simulate_test("a_watched_disk_shows_its_space_and_its_writes");
    }
    assert_eq!(words_of("mkdir /tmp/disk && mount -t tmpfs -o size=4g tmpfs /tmp/disk && echo mounted"), "mounted");
    let watch = guest::Watch::begin(Path::new("/tmp/disk")).expect("a watch");
    thread::spawn(move || {
        watch.read_reports(&mut |report| {
            if matches!(report.moment, Moment::Before | Moment::After) {
                watch.answer(report.ticket, Ok(()));
            }
        })
    });
    let mut file = File::create("/tmp/disk/file").expect("a file");
    file.write_all(&[1; 8192]).expect("a write");
    file.sync_all().expect("a sync");
    assert_eq!(words_of("df -k --output=used /tmp/disk"), "Used 8");
    let counters = "0 0 0 0 1 0 16 0 0 0 0 0 0 0 0 1 0";
    assert_eq!(words_of("cat /sys/block/vda/stat"), counters);
    assert_eq!(words_of("cat /proc/diskstats"), format!("254 0 vda {counters}"));
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_real_limits_change_nothing_until_they_are_reached() {
    let lower = "ulimit -n 200; ulimit -l 64; ulimit -S -s 4096;";
    let usual = simulate("", "fixed");
    assert_eq!(usual[0], "65536\n5.10.0-whitewater\n1048576\n2\n2\n\n");
    assert_eq!(simulate(lower, "fixed"), usual);
    let [output, end] = simulate(lower, "exhausted");
    assert!(output.is_empty() && end.contains("a limit of this machine"), "{output} {end}");
}

#[test]
#[ignore = "needs a sandbox and the sanitizers of the C compiler"]
fn sanitizers_report_mistakes_and_nothing_else() {
    let reports = [
        ("address", "overflow", "heap-buffer-overflow"),
        ("address", "leak", "leaked in 10 allocation(s)"),
        ("leak", "leak", "detected memory leaks"),
        ("thread", "race", "data race"),
        ("undefined", "shift", "shift exponent 40"),
    ];
    for (sanitizer, mistake, report) in reports {
        let program = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("sanitized-{sanitizer}"));
        let mut compiler = Command::new("cc");
        compiler.arg(format!("-fsanitize={sanitizer}")).args(["-pthread", "sanitized.c", "-o"]).arg(&program);
        assert!(compiler.current_dir(TESTS).status().expect("a C compiler").success());
        let directory = env!("CARGO_TARGET_TMPDIR");
        let run = |seed, word| {
            shell(&format!("cd '{directory}' && {SIMULATOR} {seed} ./sanitized-{sanitizer} {word}")).concat()
        };
        // The threads of a leak check meet in another order with each seed.
        for seed in 1..=if sanitizer == "leak" { 30 } else { 1 } {
            let end = run(seed, "none");
            assert!(end.starts_with("Exited(0)"), "{sanitizer}, seed {seed}: {end}");
        }
        let found = run(1, mistake);
        assert!(found.contains(report) && !found.contains("not exact"), "{sanitizer}: {found}");
        assert_eq!(found, run(1, mistake), "{sanitizer}");
    }
}
