//! Tells the failure of a program from one that the simulator has caused, because it lacks a file or a call of Linux, or
//! has stretched the program's sleeps.

use crate::{
    exit::{Exit, Failure},
    verdict::{Evidence, Gap, GapKind, Harm, PROCESSES, Trouble, TroubleKind, Weight},
};
use simulator::{Fingerprint, IO_URING};
use std::path::PathBuf;

const NO_RING: &str = "a program failed right after it had asked for io_uring, which the simulator lacks. It may need that, or have a \
     bug: test it without --deterministic";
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

fn stretched(thread: &str) -> String {
    format!(
        "{thread} kept sleeping briefly, so the simulator stretched its sleeps. That may be why a time limit was missed: \
         test it without --deterministic"
    )
}

/// Returns the failure of a run without results. If a program needs io_uring, the user has made no mistake.
pub(super) fn explain(run: &Fingerprint, mut failure: Failure) -> Failure {
    if failure.exit == Exit::Interrupted {
        return failure;
    }
    if let Some(thread) = &run.stretched_sleeper {
        failure.text += &format!("\n({})", stretched(thread));
    }
    if run.failed_after.values().all(|name| name != IO_URING) {
        return failure;
    }
    Failure::trouble(format!("{}\n({NO_RING})", failure.text))
}

/// Returns the trouble of a process that cannot work without io_uring.
fn without_ring(id: u32, evidence: &Evidence) -> Trouble {
    let crash = evidence.accusations.iter().find(|it| it.checker == PROCESSES && it.origin.process == Some(id));
    let harm = match crash {
        // The lines of its log have no process.
        Some(crash) => Harm::Programs { node: crash.origin.node.clone(), since: crash.time.unwrap_or(0) },
        None => Harm::Process { id },
    };
    Trouble::new(TroubleKind::Simulator, harm, NO_RING)
}

/// Adds a trouble for each lack that a process has failed right after, or that a program has named as its cause. Other
/// lacks get a warning if a program has failed. Stretched sleeps are a trouble only if a limit was missed.
pub(super) fn add(run: &Fingerprint, evidence: &mut Evidence) {
    for (id, _) in run.failed_after.iter().filter(|(_, name)| *name == IO_URING) {
        let trouble = without_ring(*id, evidence);
        // A command may fail in each of its many starts, and only one of them is accused.
        let is_new = evidence.troubles.iter().all(|other| other.sentence != trouble.sentence);
        if is_new || evidence.standing().iter().any(|it| trouble.harm.may_cause(it)) {
            evidence.troubles.push(trouble);
        }
    }
    if let Some(thread) = &run.stretched_sleeper
        && evidence.standing().iter().any(|it| Harm::Limits.may_cause(it))
    {
        evidence.troubles.push(Trouble::new(TroubleKind::Simulator, Harm::Limits, stretched(thread)));
    }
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
    // A tool that has succeeded may have complained, too.
    let needed = files.iter().filter(|path| !run.unneeded_files.contains(**path));
    let named = needed.map(|path| (*path, Harm::Naming { path: (*path).clone() }));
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
