//! Tells the failure of a program from one that the simulator has caused, because it lacks a file or a call of Linux.

use crate::verdict::{Evidence, Gap, GapKind, Harm, Trouble, TroubleKind, Weight};
use simulator::Fingerprint;
use std::path::PathBuf;

const NAMED_MAX: usize = 5;
/// Common libraries look into these folders at each start, and expect machines without them.
const OPTIONAL: [&str; 3] = ["/sys/kernel/mm/", "/sys/fs/", "/sys/devices/system/"];

/// Returns whether this machine has a file that a program has missed.
fn exists(path: &str) -> bool {
    let real = match Vec::from_iter(path.split('/'))[..] {
        ["", "proc", _, "task", _, ref rest @ ..] => PathBuf::from("/proc/thread-self").join(rest.join("/")),
        ["", "proc", pid, ref rest @ ..] if pid.parse::<u32>().is_ok() => {
            PathBuf::from("/proc/self").join(rest.join("/"))
        }
        _ => path.into(),
    };
    real.exists()
}

fn is_optional(path: &str) -> bool {
    OPTIONAL.iter().any(|folder| path.starts_with(folder))
}

/// Adds a trouble for each lack that a process has failed right after, or that a program has named as its cause. Other
/// lacks get a warning if a program has failed.
pub(super) fn add(run: &Fingerprint, evidence: &mut Evidence) {
    let files = Vec::from_iter(run.missing_files.keys().filter(|path| exists(path)));
    let is_needed = |name: &String| run.missing_calls.contains(name) || files.contains(&name) && !is_optional(name);
    let fatal = run.failed_after.iter().filter(|(_, name)| is_needed(name));
    let fatal = fatal.map(|(id, name)| (name, Harm::Process { id: *id }));
    let named = files.iter().map(|path| (*path, Harm::Naming { path: (*path).clone() }));
    for (name, harm) in fatal.chain(named) {
        if evidence.standing().iter().any(|it| harm.may_cause(it)) {
            let sentence = format!("a program failed after it had asked for {name}, which the simulator lacks");
            evidence.troubles.push(Trouble::new(TroubleKind::Simulator, harm, sentence));
        }
    }
    let unusual = Vec::from_iter(files.iter().map(|path| path.as_str()).filter(|it| !is_optional(it)).take(NAMED_MAX));
    if !unusual.is_empty() && evidence.standing().iter().any(|it| it.is_of_program()) {
        let paths = unusual.join(", ");
        let sentence =
            format!("the simulator lacks {paths}; a program that needs that fails only with --deterministic");
        evidence.gaps.push(Gap::new(GapKind::Operations, Weight::Warning, sentence));
    }
}
