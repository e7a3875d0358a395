//! Commands in a system file, and how those run that end by themselves.

use super::template::{Template, Values};
use crate::{
    launch::{FailedStarts, Launch},
    output::share_pipes,
    span::Span,
    view::{self, Viewer},
};
use serde::Deserialize;
use std::{
    collections::BTreeMap,
    io,
    net::IpAddr,
    path::{Path, PathBuf},
    process::{Command, Output, Stdio},
    sync::Arc,
    time::Duration,
};
use tokio::time::timeout;
use whitewater_engine::{net::Purpose, world::note_script};

/// The number of lines of a command's output that an error quotes, and the characters of each.
const LINES_QUOTED: usize = 10;
const CHARACTERS_QUOTED: usize = 300;

const INHERITED: &str = "{command}";

/// A program and its arguments.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(try_from = "Vec<Template>")]
pub struct CommandLine(Vec<Template>);

impl TryFrom<Vec<Template>> for CommandLine {
    type Error = &'static str;

    fn try_from(words: Vec<Template>) -> Result<CommandLine, &'static str> {
        if words.is_empty() { Err("a command has at least the name of a program") } else { Ok(CommandLine(words)) }
    }
}

/// A missing command is that of the first role.
impl Default for CommandLine {
    fn default() -> CommandLine {
        CommandLine::of(&[INHERITED])
    }
}

impl CommandLine {
    pub(super) fn of(words: &[&str]) -> CommandLine {
        CommandLine(words.iter().map(|word| Template::try_from((*word).to_owned()).expect("a template")).collect())
    }

    /// Puts the words of another command in the place of `{command}`. Returns whether there was one.
    pub(super) fn inherit(&mut self, base: &CommandLine) -> bool {
        let position = self.0.iter().position(|word| word.text() == INHERITED);
        position.map(|at| drop(self.0.splice(at..=at, base.0.clone()))).is_some()
    }

    pub fn templates(&self) -> &[Template] {
        &self.0
    }

    /// Returns the words that can be names of files, except those that differ between the nodes.
    pub fn files(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(Template::text).filter(|word| !word.starts_with('-') && !word.contains(['{', ' ']))
    }

    /// Returns the command with other files in place of these words.
    pub fn with(&self, files: &BTreeMap<String, PathBuf>) -> CommandLine {
        let word = |word: &Template| match files.get(word.text()) {
            Some(file) => Template::path(file),
            None => word.clone(),
        };
        CommandLine(self.0.iter().map(word).collect())
    }

    /// Returns the program and its arguments for a node. A program that is named with a `/` is looked up from `folder`.
    pub fn words(&self, values: &Values, folder: &Path) -> (String, Vec<String>) {
        let mut words = self.0.iter().flat_map(|word| word.words(values));
        let program = words.next().expect("a command is not empty");
        let program = if program.contains('/') { folder.join(program).display().to_string() } else { program };
        (program, words.collect())
    }
}

/// A command that runs where the clients run, and ends by itself.
pub struct Errand {
    /// The field of the file, for errors.
    pub name: String,
    pub command: Command,
    /// The address of the node whose files the command sees.
    pub view: IpAddr,
    pub failed_starts: Arc<FailedStarts>,
}

impl Errand {
    /// Runs the command, and returns its output whether or not it has succeeded.
    pub async fn output(mut self, limit: Duration) -> io::Result<Output> {
        let (name, program) = (self.name, self.command.get_program().display().to_string());
        let launch = Launch::of(format!("the command `{name}`"), &self.command).in_view(self.view, Viewer::Node);
        share_pipes(&mut self.command);
        view::enter(self.view, self.command.stdin(Stdio::null()));
        let mut command = tokio::process::Command::from(self.command);
        let run = async {
            let child = command.kill_on_drop(true).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
            // It checks or manages the system, and is none of its users.
            let _spared = child.id().map(|pid| note_script(pid, Purpose::Check));
            child.wait_with_output().await
        };
        let output = timeout(limit, run).await;
        let output = output.map_err(|_| io::Error::other(format!("the command `{name}` took over {}", Span(limit))))?;
        match &output {
            Ok(output) => self.failed_starts.note_end(&launch, output.status, &String::from_utf8_lossy(&output.stderr)),
            Err(error) => self.failed_starts.note_error(&launch, error),
        };
        output.map_err(|error| io::Error::other(format!("the command `{name}` cannot run {program}: {error}")))
    }

    /// Runs the command, and returns its standard output.
    ///
    /// # Errors
    /// If it does not succeed within the limit. The error quotes its last lines.
    pub async fn run(self, limit: Duration) -> io::Result<String> {
        Ok(String::from_utf8_lossy(&self.run_for_bytes(limit).await?).trim().to_owned())
    }

    pub async fn run_for_bytes(self, limit: Duration) -> io::Result<Vec<u8>> {
        let name = self.name.clone();
        let output = self.output(limit).await?;
        if output.status.success() {
            return Ok(output.stdout);
        }
        let said = last_lines(if output.stderr.trim_ascii().is_empty() { &output.stdout } else { &output.stderr });
        Err(io::Error::other(format!("the command `{name}` has failed ({}): {}", output.status, said.join("\n"))))
    }
}

/// Returns the last lines that have text, each of a limited length.
pub fn last_lines(output: &[u8]) -> Vec<String> {
    let output = String::from_utf8_lossy(output);
    let lines: Vec<&str> = output.lines().map(str::trim_end).filter(|line| !line.is_empty()).collect();
    let last = &lines[lines.len().saturating_sub(LINES_QUOTED)..];
    last.iter().map(|line| line.chars().take(CHARACTERS_QUOTED).collect()).collect()
}
