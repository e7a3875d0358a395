//! Builds small programs that print their own stacks, and saves those as a simulation does.

use super::{Frame, NoLine};
use crate::store::{RunDir, save_json};
use simulator::{CodeFile, CodePlace, Stacks};
use std::{
    fs::{self, File},
    path::PathBuf,
    process::Command,
};
use tempfile::TempDir;

const STACK: u64 = 7;
const SOURCES: [(&str, &str); 3] = [
    ("stack.c", include_str!("programs/stack.c")),
    ("stack.rs", include_str!("programs/stack.rs")),
    ("stack.go", include_str!("programs/stack.go")),
];
/// The functions of each program from the second frame on. The first of them is inlined.
const FUNCTIONS: [&str; 3] = ["save", "checkpoint", "main"];

struct Run(TempDir);

impl Run {
    /// Runs the program `stack`, which this command of the shell has to build.
    fn of(build: &str) -> Run {
        let run = Run(tempfile::tempdir().unwrap());
        SOURCES.iter().for_each(|(name, text)| fs::write(run.0.path().join(name), text).unwrap());
        let stacks = parse(&run.shell(&format!("{build} && ./stack")));
        save_json(&RunDir::new(run.0.path()).stacks(), &stacks).unwrap();
        run
    }

    fn shell(&self, command: &str) -> String {
        let output = Command::new("sh").args(["-c", command]).current_dir(self.0.path()).output().unwrap();
        assert!(output.status.success(), "{command}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }

    fn frames(&self) -> Vec<Frame> {
        super::frames(&RunDir::new(self.0.path()), &[STACK]).remove(&STACK).unwrap()
    }

    /// Checks the lines of the program's own frames, and that all later ones belong to the runtime.
    #[track_caller]
    fn has_lines(&self, source: &str) -> Vec<Frame> {
        let frames = self.frames();
        let text = fs::read_to_string(self.0.path().join(source)).unwrap();
        for (frame, function) in frames[1..].iter().zip(FUNCTIONS) {
            let line = frame.line.as_ref().unwrap_or_else(|_| panic!("{frames:#?}"));
            let written = text.lines().nth(line.number as usize - 1).unwrap();
            assert!(line.file.ends_with(source) && written.ends_with(&format!("// in {function}")), "{frames:#?}");
            assert!(frame.function.as_ref().is_some_and(|name| name.contains(function)), "{frames:#?}");
            assert!(frame.is_inlined == (function == FUNCTIONS[0]) && !frame.is_runtime, "{frames:#?}");
        }
        let later = &frames[1 + FUNCTIONS.len()..];
        assert!(!later.is_empty() && later.iter().all(|frame| frame.is_runtime), "{frames:#?}");
        frames
    }

    /// Checks the frame of `checkpoint`, where nothing tells of the inlined function.
    #[track_caller]
    fn lacks_lines(&self, function: Option<&str>, reason: NoLine) {
        let frame = &self.frames()[1];
        assert_eq!((frame.function.as_deref(), &frame.line), (function, &Err(reason)));
        assert!(!frame.is_runtime && frame.binary.ends_with("stack"), "{frame:?}");
    }
}

/// Reads a line with return addresses, and then those of `/proc/self/maps`.
fn parse(output: &str) -> Stacks {
    let number = |digits: &str| u64::from_str_radix(digits, 16).unwrap();
    let (addresses, maps) = output.split_once('\n').unwrap();
    let mut stacks = Stacks::default();
    for address in addresses.split_whitespace().map(|digits| number(digits) - 1) {
        let place = maps.lines().find_map(|line| {
            let fields = Vec::from_iter(line.split(['-', ' ']));
            let offset = number(line.split(' ').nth(2)?);
            let start = number(fields[0]);
            let path = PathBuf::from(&line[line.find('/')?..]);
            (start..number(fields[1])).contains(&address).then(|| (path, offset + address - start))
        });
        let (path, offset) = place.unwrap();
        let file = stacks.files.iter().position(|file| file.path == path).unwrap_or_else(|| {
            stacks.files.push(CodeFile::of(path.clone(), &File::open(&path).unwrap()).unwrap());
            stacks.files.len() - 1
        });
        stacks.frames.entry(STACK).or_default().push(CodePlace { file, offset });
    }
    stacks
}

#[test]
fn c_has_lines_and_inlined_functions() {
    for options in ["-O0 -g", "-O2 -gdwarf-4 -no-pie", "-O2 -g -gz"] {
        Run::of(&format!("cc {options} stack.c -o stack")).has_lines("stack.c");
    }
}

#[test]
#[ignore = "needs a C++ compiler"]
fn names_in_cpp_are_demangled() {
    let frames = Run::of("c++ -O2 -g stack.c -o stack").has_lines("stack.c");
    assert_eq!(frames[2].function.as_deref(), Some("checkpoint()"));
    Run::of("c++ -O2 stack.c -o stack").lacks_lines(Some("checkpoint()"), NoLine::NeedsCompilerFlag);
}

#[test]
fn rust_has_lines_and_inlined_functions() {
    for level in ["full", "line-tables-only"] {
        let frames = Run::of(&format!("rustc --edition 2021 -O -C debuginfo={level} stack.rs")).has_lines("stack.rs");
        assert_eq!(frames[2].function.as_deref(), Some("stack::checkpoint"));
    }
}

#[test]
#[ignore = "needs Go"]
fn go_has_lines_and_inlined_functions_even_if_it_is_stripped() {
    for options in ["", "'-ldflags=-s -w'", "-buildmode=pie -ldflags=-s"] {
        let frames = Run::of(&format!("go build {options} -o stack stack.go")).has_lines("stack.go");
        assert_eq!(frames[1].function.as_deref(), Some("main.save"));
    }
}

#[test]
fn a_program_without_debug_information_says_how_to_get_it() {
    Run::of("cc -O2 stack.c -o stack").lacks_lines(Some("checkpoint"), NoLine::NeedsCompilerFlag);
    Run::of("cc -O2 -s stack.c -o stack").lacks_lines(None, NoLine::NeedsCompilerFlag);
    Run::of("rustc --edition 2021 -O stack.rs").lacks_lines(Some("stack::checkpoint"), NoLine::NeedsCargoProfile);
}

#[test]
fn a_separate_debug_file_counts_only_for_its_own_binary() {
    let split = "cc -O2 -g -Wl,--build-id stack.c -o stack && objcopy --only-keep-debug stack stack.debug \
         && objcopy --strip-all --add-gnu-debuglink=stack.debug stack";
    let run = Run::of(split);
    run.has_lines("stack.c");

    let notes = run.shell("LC_ALL=C readelf -n stack");
    let id = notes.split_once("Build ID: ").and_then(|(_, rest)| rest.lines().next()).unwrap();
    let installed = format!("usr/lib/debug/.build-id/{}/{}.debug", &id[..2], &id[2..]);
    run.shell(&format!("install -D stack.debug {installed} && rm stack.debug"));
    run.has_lines("stack.c");

    run.shell(&format!(
        "(echo; cat stack.c) > later.c && cc -O2 -g later.c -o stack.debug && cp stack.debug {installed}"
    ));
    run.lacks_lines(None, NoLine::NeedsCompilerFlag);
}

#[test]
fn a_binary_that_has_changed_gives_no_line() {
    let run = Run::of("cc -O2 -g stack.c -o stack");
    // The code stays the same, but each line has another number.
    run.shell("(echo; cat stack.c) > later.c && mv later.c stack.c && cc -O2 -g stack.c -o stack");
    run.lacks_lines(None, NoLine::BinaryChanged);
    run.shell("rm stack");
    run.lacks_lines(None, NoLine::BinaryMissing);
}
