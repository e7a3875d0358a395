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

/// Returns whether the last words of a program fit a call that has failed with `ENOSYS`.
fn blames_kernel(said: &str, call: &str) -> bool {
    let said = said.to_lowercase();
    let family = call.strip_suffix("_setup").unwrap_or(call);
    said.is_empty()
        || [family, "enosys", "not implemented", "not supported", "unsupported"].iter().any(|it| said.contains(it))
}

/// Adds a trouble for each lack that a process has failed right after, or that a program has named as its cause. Other
/// lacks get a warning if a program has failed.
pub(super) fn add(run: &Fingerprint, evidence: &mut Evidence) {
    let files = Vec::from_iter(run.missing_files.keys().filter(|path| exists(path)));
    let is_cause = |(id, name): &(&u32, &String)| match run.missing_calls.contains(*name) {
        // Programs expect kernels that lack a call. One that gives another cause has done without it.
        true => evidence
            .accusations
            .iter()
            .any(|it| it.origin.process == Some(**id) && blames_kernel(&it.origin.said, name)),
        false => files.contains(name) && !is_optional(name),
    };
    let fatal = Vec::from_iter(run.failed_after.iter().filter(is_cause)).into_iter();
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
