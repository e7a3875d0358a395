//! Tests that shells and XML parsers can read what the program writes for them.

use super::{small_system::SmallSystem, stdout};
use std::{fs, process::Command};

/// Returns the arguments that a shell finds in the first command of an output, one in each line.
fn arguments(output: &str) -> String {
    let command = output.lines().find(|line| line.starts_with("whitewater ")).expect(output);
    let script = format!("whitewater() {{ printf '%s\\n' \"$@\"; }}\n{command}");
    stdout(&Command::new("sh").args(["-c", &script]).output().unwrap())
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn odd_paths_and_odd_last_words_survive_in_commands_and_junit_files() {
    let server = r#"
def crash(request):
    os.write(2, "\uffff\ufffe\0\x0b]]><&\x1b".encode() + b"\xed\xa0\x80\n")
    os._exit(1)
serve(crash)"#;
    let system = SmallSystem::new(server);
    let odd = system.folder().join(format!("it's  \"$HOME\" {} *", "a --test ".repeat(12))).display().to_string();
    let (file, run) = (format!("{odd}.toml"), format!("{odd}/latest"));
    fs::rename(system.folder().join("system.toml"), &file).unwrap();
    let printed = |options, paths: &[&str]| {
        arguments(&stdout(&system.command(options).args(paths).env_remove("CARGO").output().unwrap()))
    };

    let again = printed(
        "test --nemesis none --nodes 1 --concurrency 2 --time-limit 2s --recovery 1s --system",
        &[&file, "--out", &odd],
    );
    assert!(again.lines().any(|word| word == file), "{again}");
    let parse = "import sys, xml.dom.minidom as xml; xml.parse(sys.argv[1] + '/junit.xml')";
    assert!(Command::new("python3").args(["-c", parse, &run]).status().unwrap().success());

    let next = printed("explain", &[&run]);
    assert!(system.folder().join(next.lines().nth(1).unwrap()).join("results.json").is_file(), "{next}");
}
