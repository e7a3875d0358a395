//! The threads of any process, as `/proc` shows them.

use crate::lock;
use nix::{
    libc,
    sys::signal::{Signal, kill},
    unistd::{Pid, getpgid},
};
use std::{
    collections::BTreeMap,
    fs,
    io::{self, Read},
    path::{Path, PathBuf},
    sync::Mutex,
    time::Instant,
};

/// When each process was killed by [`kill_together`]. Its exit status does not say who has sent the signal.
static KILLED: Mutex<BTreeMap<u32, Instant>> = Mutex::new(BTreeMap::new());

pub fn was_killed(pid: u32, since: Instant) -> bool {
    lock(&KILLED).get(&pid).is_some_and(|time| *time >= since)
}

/// Kills all that `processes` returns, so that none of them can react to the end of another one. Returns them, without
/// waiting until they are gone.
pub fn kill_together(processes: impl Fn() -> Vec<u32>) -> Vec<u32> {
    let mut stopped = Vec::new();
    loop {
        let new: Vec<u32> = processes().into_iter().filter(|pid| !stopped.contains(pid)).collect();
        if new.is_empty() {
            break;
        }
        for &pid in &new {
            // A signal to the process would let its other threads run until one of them has taken it.
            for thread in threads(pid).filter_map(|thread| thread.file_name()?.to_str()?.parse::<u32>().ok()) {
                whitewater_linux::process::signal_thread(pid, thread, Signal::SIGSTOP);
            }
        }
        stopped.extend(new);
    }
    lock(&KILLED).extend(stopped.iter().map(|pid| (*pid, Instant::now())));
    // Children come first, because the kernel continues a stopped process group that has lost its parent.
    for pid in stopped.iter().rev() {
        let _ended_meanwhile = kill(Pid::from_raw(pid.cast_signed()), Signal::SIGKILL);
    }
    stopped
}

/// Returns whether every thread of a process is stopped by a signal. The signal reaches the threads one after the
/// other.
pub fn is_stopped(pid: u32) -> bool {
    // Most processes run, which their first thread shows with few system calls.
    state_of(Path::new(&format!("/proc/{pid}/task/{pid}"))) == Some('T') && states(pid).all(|state| state == 'T')
}

/// Returns whether no thread of a process can continue its program, after the process has received SIGSTOP. A thread in
/// the state D is in the kernel, and stops before it leaves it. After vfork, for example, a thread remains there until
/// its child executes a program, and the child may be stopped, too.
pub(crate) fn is_halted(pid: u32) -> bool {
    states(pid).all(|state| ['T', 'D', 'Z', 'X'].contains(&state))
}

/// Returns whether a thread of a process computes, or waits for a CPU or a disk.
#[doc(hidden)]
pub fn is_busy(pid: u32) -> bool {
    states(pid).any(|state| ['R', 'D'].contains(&state))
}

/// Returns whether a process has ended, even if it has not been reaped.
pub(crate) fn has_ended(pid: u32) -> bool {
    states(pid).all(|state| ['Z', 'X'].contains(&state))
}

/// Returns those of these processes that are `first`, in its process group, or its descendants.
pub fn family(first: u32, pids: Vec<u32>) -> Vec<u32> {
    // The name of the program is in parentheses, and may contain any character.
    let parent_and_group = |pid: u32| {
        let status = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        let mut numbers = status.rsplit_once(") ")?.1.split(' ').skip(1).map(|number| number.parse::<u32>().ok());
        Some((numbers.next()??, numbers.next()??))
    };
    let belongs = |pid: &u32| {
        let mut line = std::iter::successors(parent_and_group(*pid), |(parent, _)| parent_and_group(*parent));
        *pid == first || line.any(|(parent, group)| parent == first || group == first)
    };
    pids.into_iter().filter(belongs).collect()
}

pub fn all() -> impl Iterator<Item = u32> {
    fs::read_dir("/proc").into_iter().flatten().flatten().filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

/// Returns the processes of a process group that have not ended.
pub fn group(id: u32) -> Vec<u32> {
    let pids = all().map(u32::cast_signed);
    let members = pids.filter(|pid| getpgid(Some(Pid::from_raw(*pid))) == Ok(Pid::from_raw(id.cast_signed())));
    members.map(i32::cast_unsigned).filter(|pid| !has_ended(*pid)).collect()
}

/// Returns whether a thread belongs to the first process of its process group.
pub(crate) fn is_of_group_leader(thread: u32) -> bool {
    let group = getpgid(Some(Pid::from_raw(thread.cast_signed())));
    group.is_ok_and(|leader| Path::new(&format!("/proc/{leader}/task/{thread}")).exists())
}

/// Returns when a process was started, in ticks of the kernel's clock. It is the 22nd field of `/proc/<pid>/stat`.
pub fn start_time(pid: u32) -> Option<u64> {
    fs::read_to_string(format!("/proc/{pid}/stat")).ok()?.rsplit_once(')')?.1.split_whitespace().nth(19)?.parse().ok()
}

/// Returns whether a thread is about to end because of a signal. Its wait status is the 52nd field of `/proc/<pid>/stat`.
pub fn is_dying_by_signal(thread: u32) -> bool {
    let stat = fs::read_to_string(format!("/proc/{thread}/task/{thread}/stat")).unwrap_or_default();
    let status = stat.rsplit_once(')').and_then(|(_, fields)| fields.split_whitespace().nth(49)?.parse().ok());
    status.is_some_and(|status| libc::WIFSIGNALED(status))
}

/// Returns the addresses of the instructions with which the threads of a halted process continue.
///
/// # Errors
/// Returns an error if a thread runs, or if the kernel does not tell the address.
pub(crate) fn next_instructions(pid: u32) -> io::Result<Vec<u64>> {
    let next = |thread: PathBuf| {
        let line = fs::read_to_string(thread.join("syscall"))?;
        next_instruction(&line).ok_or_else(|| io::Error::other("the kernel does not tell where a thread continues"))
    };
    threads(pid).map(next).collect()
}

/// Returns the states of all threads, as proc(5) lists them.
fn states(pid: u32) -> impl Iterator<Item = char> {
    threads(pid).filter_map(|thread| state_of(&thread))
}

fn state_of(thread: &Path) -> Option<char> {
    // The 52 fields have at most 20 digits each, and one read returns them all.
    let mut stat = [0; 2048];
    let length = fs::File::open(thread.join("stat")).ok()?.read(&mut stat).ok()?;
    state_letter(&String::from_utf8_lossy(&stat[..length]))
}

fn threads(pid: u32) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten().map(|thread| thread.path())
}

/// Returns the state in a line of `/proc/<pid>/stat`. It is the field after the name of the command, which is in
/// parentheses and may contain any character.
fn state_letter(stat: &str) -> Option<char> {
    let mut fields = stat.rsplit_once(')')?.1.split_whitespace();
    let letter = fields.next()?.chars().next()?;
    // A traced thread has the state t in every kind of stop. The field `exit_code`, which is the 52nd, tells the kind.
    let is_paused = letter == 't'
        && fields.nth(48).and_then(|code| code.parse().ok()) == Some(libc::PTRACE_EVENT_STOP << 8 | libc::SIGSTOP);
    Some(if is_paused { 'T' } else { letter })
}

/// Returns the address in a line of `/proc/<pid>/syscall`. It is the last field.
fn next_instruction(line: &str) -> Option<u64> {
    u64::from_str_radix(line.trim_end().rsplit_once(" 0x")?.1, 16).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_state_is_found_behind_any_command_name() {
        assert_eq!(state_letter("17 (node) T 1 17 17 0"), Some('T'));
        assert_eq!(state_letter("17 (a) S) (b) R 1 17"), Some('R'));
        assert_eq!(state_letter(""), None);
    }

    #[test]
    fn the_next_instruction_is_known_unless_the_thread_runs() {
        assert_eq!(next_instruction("-1 0x7ffc5f3a 0x7f10\n"), Some(0x7f10));
        assert_eq!(next_instruction("230 0x0 0x1 0x0 0x0 0x0 0x0 0x7ffc5f3a 0x7f10\n"), Some(0x7f10));
        assert_eq!(next_instruction("running\n"), None);
    }

    #[test]
    fn this_process_is_not_stopped() {
        let own = std::process::id();
        assert!(!is_stopped(own) && !is_halted(own) && !has_ended(own));
    }
}
