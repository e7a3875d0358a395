//! The running program, in a form that can be started again.
//!
//! The program's path may name another file by now, because `cargo build` replaces the program while a run lasts.
//! `/proc/self/exe` always refers to the file of the running program, even after it was deleted.

use std::{
    env,
    ffi::{OsStr, OsString},
    io,
    os::unix::{ffi::OsStringExt, process::CommandExt},
    path::{Path, PathBuf},
    process::Command,
    sync::OnceLock,
};

const ITSELF: &str = "/proc/self/exe";
/// The suffix that the kernel appends to the path of a file that was deleted or replaced.
const DELETED: &[u8] = b" (deleted)";

/// Returns the path that the running program had when this function was first called.
///
/// # Errors
/// If the operating system does not provide the path.
pub fn path() -> io::Result<PathBuf> {
    static PATH: OnceLock<PathBuf> = OnceLock::new();
    if let Some(path) = PATH.get() {
        return Ok(path.clone());
    }
    let path = env::current_exe()?;
    Ok(PATH.get_or_init(|| if path.exists() { path } else { named(path) }).clone())
}

fn named(path: PathBuf) -> PathBuf {
    let mut bytes = path.into_os_string().into_vec();
    if bytes.ends_with(DELETED) {
        bytes.truncate(bytes.len() - DELETED.len());
    }
    OsString::from_vec(bytes).into()
}

/// Returns a command that starts the program at this path. If it is the running program, the command starts the same
/// file for as long as this process lives, even if the file is replaced.
pub fn command(program: &Path) -> Command {
    if path().is_ok_and(|running| running == program) {
        let mut command = Command::new(ITSELF);
        command.arg0(program);
        command
    } else {
        Command::new(program)
    }
}

/// Returns the path of a command's program for messages.
pub(crate) fn readable(command: &Command) -> String {
    let program = command.get_program();
    let running = if program == OsStr::new(ITSELF) { path().ok() } else { None };
    running.unwrap_or_else(|| program.into()).display().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_running_program_is_started_from_its_own_file_under_its_name() {
        let running = path().expect("a path");
        let itself = command(&running);
        assert_eq!((itself.get_program(), readable(&itself)), (OsStr::new(ITSELF), running.display().to_string()));
        assert_eq!(command(Path::new("/bin/true")).get_program(), "/bin/true");
        assert_eq!(named("/a/b (deleted)".into()), Path::new("/a/b"));
    }
}
