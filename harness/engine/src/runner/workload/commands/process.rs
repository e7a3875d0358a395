//! One start of a command, until its end.

use super::{
    CommandRunner, POLL, Place,
    ending::{Cut, Finished, NodeState},
    outcomes::{self, Outcomes},
    quiet,
};
use crate::{
    assertions::{Followed, Source, violation_in},
    crash,
    history::Outcome,
    launch::{Launch, words_before_script},
    lock,
    mask::plain,
    net::{KnownScript, Purpose},
    output::Output,
    own_failure::{FirstError, Part},
    runner::recovery::measure::Answer,
    seed,
    test::CommandKind,
    threads,
    verdict::{EndFacts, Manner, Topic},
    view,
};
use nix::{
    sys::signal::{Signal, killpg},
    unistd::Pid,
};
use std::{
    fs::{self, File},
    io::{self, Read, Seek, SeekFrom, Write},
    os::unix::{
        fs::PermissionsExt,
        process::{CommandExt, ExitStatusExt},
    },
    path::PathBuf,
    process::{Child, ExitStatus, Stdio},
    sync::Arc,
    time::Instant,
};
use tokio::time::sleep;

const LOG: &str = "output.txt";
/// The extension of the file from which a check reads the outcomes of the drivers.
const OUTCOMES: &str = "outcomes";
const UNBUFFERED: &str = "PYTHONUNBUFFERED";
/// The extension of the folder for the assertions of one start after the last checks. These checks may have made them false.
const AFTER_CHECKS: &str = "assertions";
/// A command begins only after a line on its standard input. By then it is among the processes of its node, so no kill
/// can miss it, and it never sees the empty folder below a disk without power. The words after the folder are those of
/// an interpreter.
const GATE: &str = r#"read -r _ && cd "$1" && shift && exec "$@" "$0" </dev/null"#;
/// How much of the end of the output of a failed command is searched for errors.
const FAILED_OUTPUT_BYTES: u64 = 4 << 20;
/// How much of the end of its output the log keeps of each command, and the size after which it keeps only failures.
const OUTPUT_BYTES: u64 = 64 << 10;
const LOG_BYTES_MAX: u64 = 16 << 20;

/// The processes of a command. Dropping it kills them.
pub(super) struct Group(u32);

impl Group {
    pub(super) fn exists(&self) -> bool {
        killpg(Pid::from_raw(self.0.cast_signed()), None).is_ok()
    }

    fn kill(&self) {
        if self.exists() {
            threads::kill_together(|| threads::family(self.0, threads::all().collect()));
        }
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        self.kill();
    }
}

pub(super) struct Started<'a> {
    pub name: String,
    pub node: &'a str,
    pub place: &'a Place,
    pub runner: &'a CommandRunner<'a>,
    child: Child,
    group: Group,
    pub launch: Launch,
    pub junit: PathBuf,
    /// The file to which a driver writes its outcomes, or from which a check reads them.
    outcomes: PathBuf,
    /// For a check, the length of that file at its start, in bytes.
    given_outcomes: Option<u64>,
    _known: KnownScript,
    output: PathBuf,
    /// Writes that file.
    log: Output,
    log_error: Arc<FirstError>,
    assertions: Option<Arc<Followed>>,
    pub begun: Instant,
    pub before: NodeState,
}

impl CommandRunner<'_> {
    /// Returns `None` if the node does not run, or if the shell cannot start.
    pub(super) fn start<'a>(&'a self, name: &str, node: &'a str) -> io::Result<Option<Started<'a>>> {
        let cluster = self.cluster;
        let place = &self.places[name];
        let is_on_node = place.is_on_node;
        let number = {
            let mut state = lock(&self.state);
            state.left_behind.retain(Group::exists);
            state.starts += 1;
            state.starts
        };
        let (host, notes) = (cluster.client_address(node).ip(), self.notes.clone());
        let on_node = view::working_directory(host, place.viewer).or_else(|| view::data(host));
        let folder = on_node.filter(|_| is_on_node).unwrap_or_else(|| notes.clone());
        let output = self.folder.join(format!("{number}.out"));
        let log_error = Arc::default();
        let log = crate::world::open_output(&output, &log_error)?;
        let programs = cluster.system().capabilities().user_programs;
        let mut command = match place.viewer {
            view::Viewer::Node => programs.test_command("/bin/sh", cluster.test(), cluster.spec(node)),
            _ => programs.test_command_beside("/bin/sh", cluster.test(), cluster.spec(node)),
        };
        let file = place.folder.join(name);
        let interpreter = words_before_script(&file).unwrap_or_default();
        command.args(["-c", GATE]).arg(&file).arg(&folder).args(&interpreter);
        command.stdin(Stdio::piped()).stdout(log.stream()?).stderr(log.stream()?);
        let shell = Launch::of(format!("the command {name}"), &command).in_view(host, place.viewer);
        let launch = shell.clone().becoming(interpreter.first().map_or(file, PathBuf::from), folder);
        view::choose(&mut command, place.viewer);
        command.env("WHITEWATER_NOTES", notes).env("ANTITHESIS_STOP_FAULTS", quiet::program(&self.folder));
        command.env("WHITEWATER_NODE", node).env("WHITEWATER_NODES", cluster.nodes().join(","));
        command.env("WHITEWATER_FIRST", if self.unfinished_first().is_some() { "unfinished" } else { "done" });
        // Python would write its standard output at its exit, after the last error.
        if !command.get_envs().any(|(name, _)| name == UNBUFFERED) {
            command.env(UNBUFFERED, "1");
        }
        let junit = output.with_extension("xml");
        command.env("WHITEWATER_JUNIT", &junit);
        let is_check = CommandKind::is(name, CommandKind::CHECKS);
        let outcomes =
            if is_check { output.with_extension(OUTCOMES) } else { outcomes::file_of_driver(&self.notes, number) };
        let given_outcomes = if is_check { Some(outcomes::write_for_check(&self.notes, &outcomes)?) } else { None };
        command.env(outcomes::VARIABLE, &outcomes);
        let cued_seed = cluster.activity.later_seed.get().or(cluster.activity.branch_seed.get());
        let seed = cued_seed.copied().unwrap_or(cluster.test().seed);
        // Shells compute with signed numbers.
        command.env("WHITEWATER_SEED", (seed::derive(seed, &format!("command/{number}")) >> 1).to_string());
        let source = match is_on_node {
            true => Source { node: Some(node.to_owned()), name: format!("{node}: {name}") },
            false => Source { node: None, name: name.to_owned() },
        };
        let assertions = if self.follows_checks() {
            let folder = output.with_extension(AFTER_CHECKS);
            fs::create_dir_all(&folder)?;
            // The command may change to another user.
            fs::set_permissions(&folder, fs::Permissions::from_mode(0o777))?;
            command.env("ANTITHESIS_OUTPUT_DIR", &folder).env("ANTITHESIS_SDK_LOCAL_OUTPUT", folder.join("sdk.jsonl"));
            None
        } else {
            cluster.assertions().map(|all| all.direct(&mut command, source))
        };
        let (before, begun) = (self.node_state(place, node), cluster.now());
        let spawned = if is_on_node {
            cluster.spawn_on(node, command)
        } else {
            view::enter(host, &mut command);
            command.process_group(0).spawn()
        };
        let mut child = match spawned {
            Ok(child) => child,
            // A root folder may lack the shell. The runner ends the test when it sees that mistake.
            Err(error) if cluster.failed_starts().is_some_and(|all| all.note_refusal(&shell, &error)) => {
                assertions.inspect(|file| file.retire());
                return fs::remove_file(output).map(|()| None);
            }
            Err(error) => return Err(error),
        };
        let purpose = if is_check { Purpose::Check } else { Purpose::Driver };
        let (group, known) = (Group(child.id()), crate::world::note_script(child.id(), purpose));
        if !is_check {
            let file = outcomes.clone();
            known.tell_calls(move || outcomes::open_call(&file));
        }
        let is_in_time = self.can_start(place, node) && self.node_state(place, node).main == before.main;
        if !child.stdin.take().is_some_and(|mut gate| is_in_time && gate.write_all(b"\n").is_ok()) {
            assertions.inspect(|file| file.retire());
            return child.kill().and(child.wait()).and(fs::remove_file(output)).map(|()| None);
        }
        Ok(Some(Started {
            name: name.to_owned(),
            node,
            place,
            runner: self,
            child,
            group,
            launch,
            junit,
            outcomes,
            given_outcomes,
            _known: known,
            output,
            log,
            log_error,
            assertions,
            begun,
            before,
        }))
    }
}

pub(super) struct CommandOutput {
    pub text: String,
    /// Otherwise the text lacks its start.
    pub is_whole: bool,
    /// The lines that explain a failure.
    pub last_words: Vec<String>,
}

impl Started<'_> {
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Waits for the end. If `cut` returns a reason before that, the command is killed.
    pub async fn end(mut self, cut: impl Future<Output = Cut>) -> io::Result<Finished> {
        let is_driver = CommandKind::is(&self.name, CommandKind::DRIVERS) || self.runner.unfinished_first().is_some();
        let drivers = is_driver.then_some(&self.runner.cluster.activity.drivers);
        drivers.inspect(|drivers| drivers.send_modify(|(running, _)| *running += 1));
        lock(&self.runner.state).tries.note(&self, None, Answer::Open);
        let deadlock = self.await_deadlock();
        let cut = tokio::select! {
            biased;
            status = self.wait() => status.map(|_| None)?,
            cut = deadlock => Some(cut),
            cut = cut => Some(self.examine_cut(cut)),
        };
        if cut.is_some() {
            self.group.kill();
        }
        let status = self.wait().await?;
        drivers.inspect(|drivers| {
            drivers.send_modify(|(running, last)| (*running, *last) = (*running - 1, self.begun.elapsed()))
        });
        let mut output = self.take_output(status)?;
        let text =
            &output.text[output.text.floor_char_boundary(output.text.len().saturating_sub(OUTPUT_BYTES as usize))..];
        let mut finished = self.finished(status, cut.filter(|_| is_killed(status)), text, output.last_words.clone());
        let outcomes = self.take_outcomes(status)?;
        self.judge_outcomes(&mut finished, &outcomes, &mut output.last_words);
        self.judge_tests(&mut finished, status, &output);
        if let Some(sentence) = self.take_violated_assertion()
            && finished.completion.outcome != Outcome::Fail
        {
            finished.completion.outcome = Outcome::Fail;
            finished.failure = Some((sentence, EndFacts::new(Manner::Exit, [])));
            output.last_words.clear();
        }
        self.note_result(&mut finished, &output.last_words);
        self.keep_output(text, finished.completion.outcome, finished.completion.error.as_deref().unwrap_or("ok"))?;
        match self.group.exists() {
            true => lock(&self.runner.state).left_behind.push(self.group),
            false => self.assertions.iter().for_each(|file| file.retire_after(status)),
        }
        Ok(finished)
    }

    async fn wait(&mut self) -> io::Result<ExitStatus> {
        loop {
            match self.child.try_wait()? {
                Some(status) => return Ok(status),
                None => sleep((self.begun.elapsed() / 16).min(POLL)).await,
            }
        }
    }

    fn take_outcomes(&self, status: ExitStatus) -> io::Result<Outcomes> {
        match self.given_outcomes {
            Some(length) => Ok(Outcomes::of_check(&self.outcomes, length)),
            None => Outcomes::of_driver(&self.outcomes, status.code().is_some()),
        }
    }

    /// Returns a sentence if the command has violated an assertion after the last checks.
    fn take_violated_assertion(&self) -> Option<String> {
        if !self.runner.follows_checks() {
            return None;
        }
        let folder = self.output.with_extension(AFTER_CHECKS);
        let violation = violation_in(&folder, &Source { node: None, name: self.name.clone() });
        let _still_in_use = fs::remove_dir_all(folder);
        if self.group.exists() {
            lock(&self.runner.state).omissions.insert(Topic::LeftoverProcess);
        }
        match violation {
            Ok(violation) => violation.map(|assertion| format!("{assertion} violated")),
            Err(error) => {
                let mut assertions = self.runner.cluster.assertions()?.so_far();
                assertions.doubt(format!("those of {} were not read: {error}", self.name));
                None
            }
        }
    }

    /// Reads the output, and removes its file.
    fn take_output(&self, status: ExitStatus) -> io::Result<CommandOutput> {
        self.log.flush();
        if let Some(failure) = self.log_error.failure(Part::Output, None) {
            return Err(io::Error::other(failure.to_string()));
        }
        let last = (!status.success()).then(|| crash::last_words(&self.output, 0, &self.output.with_file_name(LOG)));
        let last_words =
            last.iter().flat_map(|last| last.lines()).filter(|line| !line.trim().is_empty()).map(plain).collect();
        let (mut file, mut bytes) = (File::open(&self.output)?, Vec::new());
        let most = if status.success() { OUTPUT_BYTES } else { FAILED_OUTPUT_BYTES };
        let start = file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(most)))?;
        file.take(most).read_to_end(&mut bytes)?;
        fs::remove_file(&self.output)?;
        Ok(CommandOutput { text: String::from_utf8_lossy(&bytes).into_owned(), is_whole: start == 0, last_words })
    }

    /// Adds the end of the output to the log.
    fn keep_output(&self, text: &str, outcome: Outcome, end: &str) -> io::Result<()> {
        let mut log = File::options().create(true).append(true).open(self.output.with_file_name(LOG))?;
        if log.metadata()?.len() < LOG_BYTES_MAX * if outcome == Outcome::Fail { 2 } else { 1 } {
            log.write_all(
                (format!("== {} ({}): {end}\n{text}", self.name, self.node).trim_end().to_owned() + "\n").as_bytes(),
            )?;
        }
        Ok(())
    }
}

pub(super) fn is_killed(status: ExitStatus) -> bool {
    status.signal() == Some(Signal::SIGKILL as i32)
}
