//! Tells a program that cannot start, which is a mistake in the set-up, from one that has started and failed.
//!
//! Only a start that has failed is examined. An earlier check would refuse programs that a set-up creates.
//! The words of a shell, a loader or an interpreter decide only before the first fault. After it, the system may have lost
//! the file, so the caller has to try whether the start also fails without faults.

mod file;
mod module;
mod tool;

use crate::{
    lock,
    own_failure::{FirstError, OwnFailure, Part},
    program,
    view::{self, InContainer, View, Viewer},
};
use file::Defect;
#[doc(hidden)]
pub use file::{interpreter, words_before_script};
#[doc(hidden)]
pub use module::MissingModule;
use nix::errno::Errno;
use std::{
    collections::BTreeMap,
    env,
    ffi::OsString,
    io,
    net::IpAddr,
    path::{Path, PathBuf},
    process::{Command, ExitStatus},
    sync::{
        Arc, Mutex, OnceLock,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Instant,
};

/// The exit codes of shells for a program that they cannot execute, and for one that they do not find.
const NOT_EXECUTED: i32 = 126;
const NOT_FOUND: i32 = 127;
/// The exit code of a shell that was given a damaged program as a script, and of an interpreter without its script.
const MISUSED: i32 = 2;

/// How shells, `env`, loaders and interpreters end if they cannot start a program: the exit code, and words of the last line.
const REFUSALS: [(i32, &str); 15] = [
    (NOT_FOUND, ": not found"),
    (NOT_FOUND, ": command not found"),
    (NOT_FOUND, ": No such file or directory"),
    (NOT_FOUND, ": error while loading shared libraries: "),
    (NOT_FOUND, ": symbol lookup error: "),
    (NOT_EXECUTED, ": Permission denied"),
    (NOT_EXECUTED, ": Exec format error"),
    (NOT_EXECUTED, ": cannot execute"),
    (NOT_EXECUTED, ": bad interpreter"),
    (MISUSED, ": can't open file '"),
    (MISUSED, "sh: 0: cannot open "),
    (MISUSED, ": .: cannot open "),
    (1, ": No module named "),
    (1, "Error: Unable to access jarfile "),
    (1, "' not found (required by "),
];
const QUOTES: [char; 6] = ['\'', '"', '`', '‘', '’', ':'];
/// The innermost frame of a traceback, if Python's `subprocess` cannot start a program.
const FAILED_SUBPROCESS: &str = "raise child_exception_type(";
/// LeakSanitizer prints this at the end of a program that has a tracer already, and lets it fail.
const TRACED_SANITIZER: &str = "LeakSanitizer does not work under ptrace";

/// A program of the user that cannot start.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{name} cannot start: {cause}")]
#[non_exhaustive]
pub struct CannotStart {
    /// Such as ``the command `check` ``.
    pub name: String,
    /// The node, if this is one of its own processes.
    pub node: Option<String>,
    pub time: Instant,
    pub cause: String,
}

impl CannotStart {
    pub(crate) fn new(name: String, cause: String) -> CannotStart {
        CannotStart { name, node: None, time: Instant::now(), cause }
    }
}

/// One start of a program.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct Launch {
    name: String,
    node: Option<String>,
    program: PathBuf,
    folder: PathBuf,
    /// The value of `PATH`, if the command sets one.
    search_path: Option<OsString>,
    /// The files that the program sees, if they differ from those of the machine.
    view: Option<Arc<View>>,
}

impl Launch {
    pub fn of(name: String, command: &Command) -> Launch {
        let own_path = command.get_envs().find(|(name, _)| *name == "PATH").and_then(|(_, value)| value);
        Launch {
            name,
            node: None,
            program: program::readable(command).into(),
            folder: command.get_current_dir().unwrap_or(Path::new(".")).to_owned(),
            search_path: own_path.map(OsString::from),
            view: None,
        }
    }

    pub fn on(self, node: &str) -> Launch {
        Launch { node: Some(node.to_owned()), ..self }
    }

    pub fn in_view(self, address: IpAddr, viewer: Viewer) -> Launch {
        let folder = view::working_directory(address, viewer).unwrap_or(self.folder);
        Launch { view: view::find(address, viewer).filter(|view| view.changes.is_some()), folder, ..self }
    }

    fn container(&self) -> Option<&dyn InContainer> {
        self.view.as_ref()?.instance()
    }

    fn root(&self) -> Option<&Path> {
        self.view.as_ref()?.root()
    }

    /// Runs a function that looks at files where the program would find them.
    fn examine<T: Send>(&self, look: impl Fn() -> Option<T> + Sync) -> Option<T> {
        match &self.view {
            // Without a thread, the files of the machine could lead to a wrong cause.
            Some(view) => view.run(|| Ok(look())).ok()?,
            None => look(),
        }
    }

    /// Returns the start of the program that the command becomes, in this folder.
    pub fn becoming(self, program: PathBuf, folder: PathBuf) -> Launch {
        Launch { program, folder, ..self }
    }

    fn mistake(&self, cause: String) -> CannotStart {
        let place = match (self.container(), self.root()) {
            (Some(container), _) => format!(" (in the image {})", container.image()),
            (None, Some(root)) => format!(" (in the root folder {})", root.display()),
            (None, None) => String::new(),
        };
        CannotStart { node: self.node.clone(), ..CannotStart::new(self.name.clone(), cause + &place) }
    }

    /// Returns the mistake behind an error of the start, unless the machine is to blame.
    pub fn refused(&self, error: &io::Error) -> Option<CannotStart> {
        if !is_about_file(error) || self.is_data_program(&self.program) {
            return None;
        }
        let cause = self.examine(|| match self.defect(&self.program) {
            _ if !self.folder.is_dir() => Some(format!("its folder {} does not exist", self.folder.display())),
            defect => defect.map(|defect| defect.to_string()),
        });
        Some(self.mistake(cause.unwrap_or_else(|| format!("{}: {error}", self.program.display()))))
    }

    /// Returns the mistake behind an end, if the program or one that it needs has never run.
    fn ended(&self, status: ExitStatus, output: &str) -> Option<CannotStart> {
        let needed_tool = || {
            let tool = self.skipped_tool(output).filter(|tool| self.reads_from(tool))?;
            Some(self.mistake(format!("it needs the output of {tool}, which is not installed")))
        };
        self.own_defect(status).or_else(|| self.reported_defect(status, output)).or_else(needed_tool)
    }

    /// Returns whether the program or its interpreter has a defect in a file that no fault touches.
    fn has_defect_beyond_faults(&self) -> bool {
        self.examine(|| self.defect(&self.program)).is_some_and(|defect| {
            // A bare name may have been in a directory of `PATH` that is among the data.
            defect.file().components().count() > 1 && !self.is_data_program(defect.file())
        })
    }

    fn own_defect(&self, status: ExitStatus) -> Option<CannotStart> {
        let is_from_shell = status.code().is_some_and(|code| [NOT_EXECUTED, NOT_FOUND, MISUSED].contains(&code));
        // A build may have replaced the file after its start, so most defects count only if the end fits.
        let defect = self.examine(|| self.defect(&self.program))?;
        (is_from_shell || defect.crashes()).then(|| self.mistake(defect.to_string()))
    }

    fn reported_defect(&self, status: ExitStatus, output: &str) -> Option<CannotStart> {
        let last = module::last_line(output).filter(|_| status.code().is_some_and(|code| code < 128));
        let is_of_subprocess = output.lines().nth_back(1).is_some_and(|line| line.contains(FAILED_SUBPROCESS));
        if let Some(line) = last.filter(|line| is_of_subprocess || module::named_in(line).is_some()) {
            return Some(self.mistake(line.to_owned()));
        }
        let line = output.lines().map(str::trim).rfind(|line| !line.is_empty())?;
        REFUSALS.iter().find(|(code, words)| status.code() == Some(*code) && line.contains(words))?;
        let names = Vec::from_iter(line.split(' ').map(|word| word.trim_matches(QUOTES)).filter(|it| it.contains('/')));
        if let Some(beside) = self.examine(|| names.iter().find_map(|name| self.beside_program(Path::new(name)))) {
            let (beside, folder) = (beside.display(), self.folder.display());
            return Some(self.mistake(format!("{line} (the file is {beside}, but the working directory is {folder})")));
        }
        // A shell also says `not found` if only the interpreter or the loader is missing.
        let defect = self.examine(|| {
            let existing = names.iter().map(Path::new).filter(|name| self.folder.join(name).is_file());
            existing.filter_map(|name| self.defect(name)).next_back()
        });
        Some(self.mistake(defect.map_or(line.to_owned(), |defect| format!("{line} ({defect})"))))
    }

    /// Returns the file that a relative name was probably meant for, if it is beside the program and not in the working directory.
    fn beside_program(&self, name: &Path) -> Option<PathBuf> {
        let beside = self.program.parent()?.join(name.strip_prefix(".").ok()?);
        (beside.is_file() && !self.folder.join(name).exists()).then_some(beside)
    }

    /// A fault may take a program away that is among the data of a node, and the system may be to blame for that.
    fn is_data_program(&self, program: &Path) -> bool {
        let mounted = self.view.iter().flat_map(|view| &view.changes).flat_map(|changes| &changes.data);
        let mut folders = mounted.map(PathBuf::as_path).chain([Path::new(view::NODES)]);
        // A bare name is looked up in `PATH`.
        program.components().count() > 1 && folders.any(|folder| self.folder.join(program).starts_with(folder))
    }

    fn search_path(&self) -> OsString {
        let usual = || match (self.container(), self.root()) {
            (Some(container), _) => Some(container.search_path().into()),
            (None, None) => env::var_os("PATH"),
            _ => Some(view::SEARCH_PATH.into()),
        };
        self.search_path.clone().or_else(usual).unwrap_or_default()
    }

    fn defect(&self, program: &Path) -> Option<Defect> {
        (!self.is_data_program(program)).then(|| file::defect(program, &self.folder, &self.search_path()))?
    }
}

/// Returns whether the error of a start comes from the command, and not from the machine.
fn is_about_file(error: &io::Error) -> bool {
    use Errno::{E2BIG, EACCES, EISDIR, ELIBBAD, ELOOP, ENAMETOOLONG, ENOENT, ENOEXEC, ENOTDIR};
    let codes = [E2BIG, EACCES, EISDIR, ELIBBAD, ELOOP, ENAMETOOLONG, ENOENT, ENOEXEC, ENOTDIR];
    error.raw_os_error().is_some_and(|code| codes.contains(&Errno::from_raw(code)))
}

/// The starts of programs that have failed.
#[derive(Debug, Default)]
pub struct FailedStarts {
    mistake: OnceLock<CannotStart>,
    /// The errors of the machine, by node.
    errors: Mutex<BTreeMap<Option<String>, FirstError>>,
    has_had_fault: AtomicBool,
    /// The time of the first end after a fault that would have been a mistake before it.
    after_fault: OnceLock<(Instant, Option<MissingModule>)>,
}

impl FailedStarts {
    /// Notes the error of a start. Returns the mistake behind it, if there is one.
    #[doc(hidden)]
    pub fn note_error(&self, launch: &Launch, error: &io::Error) -> Option<CannotStart> {
        if !is_about_file(error) {
            self.note_own_error(launch.node.as_deref(), error);
        }
        self.note(launch.refused(error))
    }

    /// Notes the mistake behind the error of a start. Returns whether there is one.
    #[doc(hidden)]
    pub fn note_refusal(&self, launch: &Launch, error: &io::Error) -> bool {
        self.note(launch.refused(error)).is_some()
    }

    pub(crate) fn note_own_error(&self, node: Option<&str>, error: &io::Error) {
        lock(&self.errors).entry(node.map(str::to_owned)).or_default().note(error);
    }

    /// Notes the end of a program. Returns the mistake behind it, if there is one.
    #[doc(hidden)]
    pub fn note_end(&self, launch: &Launch, status: ExitStatus, output: &str) -> Option<CannotStart> {
        if status.success() {
            return None;
        }
        if output.trim_end().lines().last().is_some_and(|line| line.contains(TRACED_SANITIZER)) {
            let cause = "LeakSanitizer does not work while Whitewater traces a program for its clock or its user; \
                         set the variable LSAN_OPTIONS=detect_leaks=0, or use --deterministic";
            return self.note(Some(launch.mistake(cause.to_owned())));
        }
        let mistake = launch.ended(status, output)?;
        // A control run would not reach a tool that a script calls only after a fault.
        let is_about_tool = status.code() == Some(NOT_FOUND) || output.contains(FAILED_SUBPROCESS);
        let lacks_tool = || is_about_tool && output.lines().last().and_then(|line| launch.missing_tool(line)).is_some();
        if self.has_had_fault.load(Relaxed) && !launch.has_defect_beyond_faults() && !lacks_tool() {
            self.after_fault.get_or_init(|| (mistake.time, launch.missing_module(output, mistake.to_string())));
            return None;
        }
        self.note(Some(mistake))
    }

    #[doc(hidden)]
    pub fn note_fault(&self) {
        self.has_had_fault.store(true, Relaxed);
    }

    #[doc(hidden)]
    pub fn first_after_fault(&self) -> Option<(Instant, Option<MissingModule>)> {
        self.after_fault.get().cloned()
    }

    fn note(&self, mistake: Option<CannotStart>) -> Option<CannotStart> {
        mistake.inspect(|mistake| _ = self.mistake.set(mistake.clone()))
    }

    #[doc(hidden)]
    pub fn mistake(&self) -> Option<&CannotStart> {
        self.mistake.get()
    }

    #[doc(hidden)]
    pub fn own_failures(&self) -> Vec<OwnFailure> {
        lock(&self.errors).iter().filter_map(|(node, error)| error.failure(Part::Start, node.as_deref())).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{
        fs::{self, Permissions},
        os::unix::{fs::PermissionsExt, process::ExitStatusExt},
    };

    /// Returns the cause for a file with these bytes and this mode, whose start has ended with an exit code and a line.
    fn cause(bytes: &[u8], mode: u32, code: i32, line: &str) -> Option<String> {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("program");
        fs::write(&path, bytes).expect("a file");
        fs::set_permissions(&path, Permissions::from_mode(mode)).expect("a file");
        let launch = Launch::of("it".to_owned(), Command::new("./program").current_dir(folder.path()));
        launch.ended(ExitStatus::from_raw(code << 8), line).map(|mistake| mistake.cause)
    }

    #[test]
    fn a_sanitizer_that_fails_for_the_tracer_is_a_mistake_but_a_leak_is_not() {
        let launch = Launch::of("the job".to_owned(), &Command::new("/bin/sh"));
        let starts = FailedStarts::default();
        starts.note_fault();
        let is_mistake = |output| starts.note_end(&launch, ExitStatus::from_raw(1 << 8), output).is_some();
        assert!(!is_mistake("==7==ERROR: LeakSanitizer: detected memory leaks\n"));
        assert!(is_mistake("==7==HINT: LeakSanitizer does not work under ptrace (strace, gdb, etc)\n"));
    }

    #[test]
    fn each_defect_of_a_file_is_named() {
        let program = fs::read("/bin/sh").expect("a shell");
        let mut foreign = program.clone();
        foreign[18] = 0xfe;
        let mut without_loader = program.clone();
        let loader = program.windows(4).position(|bytes| bytes == b"/ld-").expect("a loader");
        without_loader[loader + 1] = b'X';
        for (bytes, mode, words) in [
            (&b"#!/no/such -e\n"[..], 0o755, "/no/such does not exist"),
            (b"#!/usr/bin/env -S A=1 no-such-program -u\n", 0o755, "no-such-program is in no folder of PATH"),
            (b"#!/bin/sh\r\n", 0o755, "carriage return"),
            (b"#!/bin/sh\n", 0o644, "chmod +x"),
            (b"\xcf\xfa\xed\xfe\0\0", 0o755, "neither a program for Linux nor a script"),
            (&foreign, 0o755, "another CPU"),
            (&program[..2000], 0o755, "damaged"),
            (&without_loader, 0o755, "needs the loader"),
        ] {
            let cause = cause(bytes, mode, NOT_FOUND, "");
            assert!(cause.as_ref().is_some_and(|cause| cause.contains(words)), "{words}: {cause:?}");
        }
        assert_eq!(cause(&program, 0o755, NOT_FOUND, ""), None);
    }

    #[test]
    fn a_script_that_has_run_is_a_mistake_only_if_it_lacks_a_program() {
        let is_mistake = |code, line: &str| cause(b"#!/bin/sh\n", 0o755, code, line).is_some();
        assert!(is_mistake(NOT_FOUND, "./program: 3: psql: not found"));
        assert!(is_mistake(NOT_FOUND, "./program: line 3: psql: command not found"));
        assert!(!is_mistake(NOT_FOUND, "127 rows were not found"));
        assert!(is_mistake(NOT_FOUND, "db: error while loading shared libraries: libz.so.9: cannot open"));
        assert!(
            is_mistake(1, "Error: Unable to access jarfile db.jar") && is_mistake(1, "python3: No module named db")
        );
        assert!(is_mistake(MISUSED, "./program: 2: .: cannot open lib.sh: No such file"));
        let missing = |frame| format!("    {frame}\nFileNotFoundError: [Errno 2] No such file or directory: 'db'\n");
        assert!(
            is_mistake(1, &missing("raise child_exception_type(errno_num)")) && !is_mistake(1, &missing("open('db')"))
        );
        assert!(!is_mistake(1, "key 7: not found") && !is_mistake(NOT_FOUND, "127 rows are lost"));
    }

    #[test]
    fn a_program_that_is_missing_from_the_data_of_a_node_is_left_to_the_verdict() {
        let starts = FailedStarts::default();
        let launch = Launch::of("it".to_owned(), &Command::new("/run/whitewater/n1/data/tool"));
        assert_eq!(starts.note_error(&launch, &Errno::ENOENT.into()), None);
        assert_eq!(starts.own_failures(), []);
    }

    #[test]
    fn after_a_fault_no_words_make_a_mistake() {
        let launch = Launch::of("it".to_owned(), &Command::new("/bin/sh"));
        let status = ExitStatus::from_raw(NOT_FOUND << 8);
        for line in [
            "check: 4: tool: not found",
            "env: ‘tool’: No such file or directory",
            "timeout: failed to run command 'tool': No such file or directory",
            "app: symbol lookup error: app: undefined symbol: f",
        ] {
            assert!(FailedStarts::default().note_end(&launch, status, line).is_some(), "{line}");
            let starts = FailedStarts::default();
            starts.note_fault();
            assert!(starts.note_end(&launch, status, line).is_none() && starts.first_after_fault().is_some(), "{line}");
        }
    }

    #[test]
    fn a_lost_interpreter_is_left_to_the_verdict_and_a_helper_in_another_directory_is_named() {
        let commands = tempfile::tempdir().expect("a folder");
        let [check, helper] = ["check", "helper"].map(|name| commands.path().join(name));
        for (path, text) in [(&check, "#!/no/such\n"), (&helper, "#!/run/whitewater/n1/data/sh\n")] {
            fs::write(path, text).expect("a file");
            fs::set_permissions(path, Permissions::from_mode(0o755)).expect("a file");
        }
        let launch = |file| Launch::of("it".to_owned(), Command::new(file).current_dir("/run/whitewater/n1/data"));
        assert!(launch(&check).has_defect_beyond_faults() && !launch(&helper).has_defect_beyond_faults());
        let mistake =
            launch(&check).reported_defect(ExitStatus::from_raw(NOT_FOUND << 8), "check: 2: ./helper: not found");
        assert!(mistake.is_some_and(|it| it.cause.contains("but the working directory is")));
    }

    #[test]
    fn a_limit_of_the_machine_is_no_mistake() {
        let starts = FailedStarts::default();
        let launch = Launch::of("it".to_owned(), &Command::new("sh")).on("n1");
        assert_eq!(starts.note_error(&launch, &Errno::EAGAIN.into()), None);
        assert_eq!(starts.own_failures()[0].node.as_deref(), Some("n1"));
    }
}
