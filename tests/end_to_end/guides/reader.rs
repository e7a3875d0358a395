//! Follows a page of `docs/guides` as a reader does. The language of a code block says what to do with it:
//!
//! - `sh` has commands to run. Those that a test cannot run, such as `apt-get`, are in `bash`.
//! - `text` has the output of the commands before it.
//! - Any other block is a file or a change to it, if the paragraph before it ends with the file's name and a colon.

use crate::{Folder, stderr, stdout, whitewater};
use std::{
    collections::VecDeque,
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

const ROOT: &str = env!("CARGO_MANIFEST_DIR");

enum Step {
    Command { line: String, shown: String },
    File { name: String, language: String, text: String },
}

pub struct Reader {
    steps: VecDeque<Step>,
    here: PathBuf,
    variables: Vec<(&'static str, OsString)>,
    _folder: Folder,
}

impl Reader {
    pub fn of(guide: &str) -> Reader {
        let folder = crate::folder();
        Reader { steps: steps(&page(guide)), here: folder.path().to_owned(), variables: Vec::new(), _folder: folder }
    }

    pub fn set_variable(&mut self, name: &'static str, value: impl Into<OsString>) {
        self.variables.push((name, value.into()));
    }

    /// Installs packages of conda-forge, as a block of the page says that a test does not run.
    pub fn install(&self, folder: &str, packages: &[&str]) {
        let options = ["create", "-y", "--override-channels", "-c", "conda-forge", "-p"];
        self.prepare(Command::new("micromamba").args(options).arg(self.here.join(folder)).args(packages));
    }

    /// Runs the next command of Whitewater, and returns its output. Both that and the page must have each of `texts`.
    /// `options` are added to make the result independent of the machine's load. `--trials` replaces the page's `--budget`.
    #[track_caller]
    pub fn run(&mut self, options: &str, codes: &[i32], texts: &[&str]) -> String {
        let (line, shown) = self.next_command().expect("the page has another command");
        let mut arguments = Vec::from_iter(line.split(' '));
        if options.contains("--trials")
            && let Some(budget) = arguments.iter().position(|word| *word == "--budget")
        {
            arguments.drain(budget..budget + 2);
        }
        arguments.extend(options.split_whitespace());

        let mut command = whitewater();
        // With this variable, the program would print its commands with `cargo run`, unlike the installed one of a reader.
        command.env_remove("CARGO");
        command.args(arguments).envs(self.variables.clone()).current_dir(&self.here);
        let output = command.output().expect("the program starts");
        let said = stderr(&output) + &stdout(&output);
        let has_code = output.status.code().is_some_and(|code| codes.contains(&code));
        assert!(has_code, "`{line}` ended with {}:\n{said}", output.status);
        for text in texts {
            assert!(one_line(&said).contains(text), "`{line}` did not print `{text}`:\n{said}");
            assert!(one_line(&shown).contains(text), "the page does not show `{text}` for `{line}`");
        }
        stdout(&output)
    }

    #[track_caller]
    pub fn finish(mut self) {
        assert_eq!(self.next_command(), None, "the test has not run this command");
    }

    /// Carries out the steps that only prepare files. Returns the next arguments for Whitewater, and the page's output.
    fn next_command(&mut self) -> Option<(String, String)> {
        loop {
            match self.steps.pop_front()? {
                Step::File { name, language, text } => apply(&self.here.join(name), &language, &text),
                Step::Command { line, shown } => match Vec::from_iter(line.split(' '))[..] {
                    ["cd", name] => self.here.push(name),
                    ["cp", "-r", source, copy] => {
                        self.prepare(Command::new("cp").arg("-r").arg(Path::new(ROOT).join(source)).arg(copy));
                    }
                    ["whitewater", "init", example, name] => self.prepare(whitewater().args(["init", example, name])),
                    ["whitewater", ref arguments @ ..] => return Some((arguments.join(" "), shown)),
                    _ => panic!("a test cannot run `{line}`"),
                },
            }
        }
    }

    fn prepare(&self, command: &mut Command) {
        let output = command.current_dir(&self.here).output().expect("the program starts");
        assert!(output.status.success(), "{command:?}: {}", stderr(&output));
    }

    /// Checks the files of the page, and runs none of its tests.
    pub fn skim(mut self) {
        while self.next_command().is_some() {}
    }
}

pub fn page(guide: &str) -> String {
    fs::read_to_string(format!("{ROOT}/docs/guides/{guide}.md")).expect("the guide exists")
}

fn steps(page: &str) -> VecDeque<Step> {
    let parts = Vec::from_iter(page.split("```"));
    let mut steps = VecDeque::new();
    for place in (1..parts.len()).step_by(2) {
        let (language, text) = parts[place].split_once('\n').expect("a code block");
        let name = parts[place - 1].trim_end().strip_suffix("`:").and_then(|before| before.rsplit('`').next());
        if language == "sh" {
            let shown = parts.get(place + 2).and_then(|next| next.strip_prefix("text")).unwrap_or_default();
            steps.extend(text.lines().map(|line| Step::Command { line: line.into(), shown: shown.into() }));
        } else if let Some(name) = name.filter(|_| language != "text") {
            steps.push_back(Step::File { name: name.into(), language: language.into(), text: text.into() });
        }
    }
    steps
}

/// Creates a new file, applies a diff, or replaces a function. Otherwise the file must already have this text.
fn apply(file: &Path, language: &str, text: &str) {
    let changed = match fs::read_to_string(file) {
        Err(_) => text.to_owned(),
        Ok(old) if language == "diff" => {
            let lines = |sign| Vec::from_iter(text.lines().filter_map(|line| line.strip_prefix(sign))).join("\n");
            assert!(old.contains(&lines('-')), "{file:?} lacks the old lines of\n{text}");
            old.replace(&lines('-'), &lines('+'))
        }
        Ok(old) if text.starts_with("def ") => {
            let (head, _) = text.split_once('(').expect("a function has parameters");
            let (before, rest) = old.split_once(head).expect("the file has this function");
            let (_, after) = rest.split_once("\n\n\n").unwrap_or_default();
            [before, text, after].concat()
        }
        Ok(old) => {
            // The page may leave out the comments, and the documentation at the top.
            assert!(code(&old).ends_with(&code(text)), "{file:?} differs from\n{text}");
            old
        }
    };
    fs::create_dir_all(file.parent().expect("a folder")).expect("a folder");
    fs::write(file, changed).expect("written");
}

fn code(text: &str) -> Vec<&str> {
    text.lines().filter(|line| !line.is_empty() && !line.trim_start().starts_with("# ")).collect()
}

fn one_line(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}
