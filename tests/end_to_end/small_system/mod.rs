//! Small described systems, each of which shows one rule of a verdict. A server is a few lines on top of `store.py`.

use super::{
    latest,
    notices::retried,
    results,
    retry::{RETRIES_MAX, reason_to_retry},
    stderr, stdout, whitewater,
};
use serde_json::Value;
use std::{fs, path::Path, process::Command};

const DESCRIPTION: &str = r#"
[client]
command = ["python3", "-S", "client.py", "{host}"]
operations = ["read", "write", "cas", "add"]

[node]
command = ["python3", "-S", "server.py", "{name}", "{data}", "{hosts}"]
ready = "tcp:7000"
"#;

/// The options of a test that does not name them.
const DEFAULTS: [[&str; 2]; 4] = [["--nodes", "1"], ["--concurrency", "3"], ["--rate", "60"], ["--seed", "1"]];

pub struct SmallSystem(crate::Folder);

impl SmallSystem {
    /// `server` is Python, and may use all names of `store.py`.
    pub fn new(server: &str) -> SmallSystem {
        SmallSystem(crate::folder())
            .file("store.py", include_str!("store.py"))
            .file("client.py", include_str!("client.py"))
            .file("server.py", &format!("import time\nfrom store import *\n{server}\n"))
            .file("system.toml", DESCRIPTION)
    }

    pub fn folder(&self) -> &Path {
        self.0.path()
    }

    pub fn file(self, name: &str, text: &str) -> SmallSystem {
        fs::write(self.folder().join(name), text).expect("a file");
        self
    }

    pub fn replace(self, file: &str, old: &str, new: &str) -> SmallSystem {
        let text = fs::read_to_string(self.folder().join(file)).expect("a file");
        assert!(text.contains(old), "{file} lacks {old}");
        self.file(file, &text.replace(old, new))
    }

    /// Adds lines to the table `[node]`.
    pub fn node(self, lines: &str) -> SmallSystem {
        self.replace("system.toml", "[node]\n", &format!("[node]\n{lines}\n"))
    }

    /// Writes the schedule `faults.toml`. Each fault is the inside of an inline table.
    pub fn faults(self, faults: &[&str]) -> SmallSystem {
        self.file("faults.toml", &format!("version = 1\nfaults = [{{{}}}]", faults.join("}, {")))
    }

    /// Returns the program with these arguments, in the folder of the system.
    pub fn command(&self, arguments: &str) -> Command {
        let mut command = whitewater();
        command.current_dir(self.folder()).args(crate::with_details(arguments));
        command
    }

    /// Returns the standard output as a user gets it by default.
    #[track_caller]
    pub fn briefly(&self, arguments: &str, code: i32) -> String {
        let output = whitewater()
            .current_dir(self.folder())
            .args(arguments.split_whitespace())
            .output()
            .expect("the program starts");
        crate::assert_exit(&output, code);
        stdout(&output)
    }

    /// Runs the program, demands this exit code, and returns the output with single spaces between its words.
    #[track_caller]
    pub fn run(&self, arguments: &str, code: i32) -> String {
        let run = || self.command(arguments).output().expect("the program starts");
        let mut output = run();
        for _ in 0..RETRIES_MAX {
            match reason_to_retry(arguments, &output, &self.folder().join("runs")) {
                Some(reason) if output.status.code() != Some(code) => retried(&reason),
                _ => break,
            }
            output = run();
        }
        let said = stderr(&output) + &stdout(&output);
        assert_eq!(output.status.code(), Some(code), "{said}");
        said.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    /// Runs `test` as [`SmallSystem::run`] does.
    #[track_caller]
    pub fn test(&self, options: &str, code: i32) -> String {
        let defaults: Vec<_> = DEFAULTS.into_iter().filter(|[name, _]| !options.contains(name)).flatten().collect();
        self.run(&format!("test --system system.toml {options} {}", defaults.join(" ")), code)
    }

    /// Runs `test` once, on virtual time.
    #[track_caller]
    pub fn simulate(&self, options: &str, code: i32) -> String {
        self.test(&format!("{options} --deterministic"), code)
    }

    /// Returns the results of the last test.
    pub fn results(&self) -> Value {
        results(&latest(&self.folder().join("runs")))
    }
}
