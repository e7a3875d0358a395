//! The exit code of a run and the reason for it.

use crate::{
    checker::{
        CheckResult, Obstacles, Verdict, Violation, assertions,
        judge::{is_gate, is_judged, is_trouble},
        raft_messages,
    },
    exit::Exit,
};
use std::{cmp::Reverse, collections::BTreeMap};

/// The name of the result of checking the harness's own record. A failure is an error of the harness, not of the
/// system.
pub(super) const RECORD: &str = "record";
/// The name of the result that reports nodes that ended unexpectedly.
pub(super) const PROCESSES: &str = "processes";

/// The name of the result of checking the harness's own proxies.
pub(super) const NETWORK: &str = "network";

/// The name of the result of the system's own check.
pub(super) const OWN_CHECK: &str = "own-check";

/// The reason for exit code 4 if operations succeeded, but no checker could judge them.
pub const NOTHING_TO_JUDGE: &str = "no checker had anything to judge";

/// The findings that determine the exit code.
#[derive(Clone, Copy, Debug)]
pub struct Findings<'a> {
    /// The results of the checkers, by name.
    pub checkers: &'a BTreeMap<String, CheckResult>,
    /// The number of nemeses of the test.
    pub nemeses: usize,
    /// Whether the user named each nemesis, so that each must have been tested. For `all` or a swarm, half of them are
    /// enough.
    pub are_named: bool,
    /// One sentence for each nemesis that was not tested, with the reason.
    pub untested: &'a [String],
    /// Whether any operation succeeded.
    pub served: bool,
    /// The reason why the cluster did not start, or did not serve again after all faults had been healed.
    pub not_recovered: Option<&'a str>,
    /// Whether the user interrupted the run.
    pub interrupted: bool,
    /// The failure of the harness or the machine that ended the run early, if there was one.
    pub trouble: Option<&'a str>,
}

/// Returns the documented exit code of a run, and the reason in one sentence. The worst finding decides.
pub fn exit_code(findings: &Findings<'_>) -> (i32, String) {
    let worst = reasons(findings).min_by_key(|(exit, _)| Reverse(*exit));
    let (exit, reason) = worst.unwrap_or_else(|| (Exit::Valid, approval(findings.checkers)));
    (exit.into(), reason)
}

/// Returns all that keeps a run from being valid, apart from violations and untested nemeses. `gap` is a reason why its
/// operations prove nothing, although checkers have judged them.
pub(super) fn obstacles(findings: &Findings<'_>, gap: Option<String>) -> Obstacles {
    let findings = Findings { untested: &[], ..*findings };
    let of = |wanted| reasons(&findings).find(|(exit, _)| *exit == wanted).map(|(_, reason)| reason);
    Obstacles {
        interrupted: findings.interrupted,
        trouble: of(Exit::Trouble),
        unknown: of(Exit::Unknown),
        not_recovered: findings.not_recovered.filter(|_| !findings.interrupted).map(str::to_owned),
        not_judged: of(Exit::Nothing).or(gap),
    }
}

/// Returns each reason for another exit code than 0.
fn reasons(findings: &Findings<'_>) -> impl Iterator<Item = (Exit, String)> {
    let found = |verdict, names: &dyn Fn(&str) -> bool| {
        let mut results = findings.checkers.iter();
        results.find(|(name, result)| result.verdict == verdict && names(name)).map(|(name, result)| said(name, result))
    };
    let until_then = |cause: &str| match found(Verdict::Invalid, &is_gate) {
        Some(missed) => format!("{cause}; until then, a limit was missed: {missed}"),
        None => format!("{cause}; nothing was violated until then"),
    };
    let interruption = findings.trouble.map_or("interrupted".to_owned(), |trouble| format!("interrupted; {trouble}"));
    let broken = findings.checkers.iter().find(|(_, result)| is_trouble(result));
    let reasons = [
        (Exit::Violation, first_violation(findings.checkers)),
        (Exit::Interrupted, findings.interrupted.then(|| until_then(&interruption))),
        (Exit::Trouble, findings.trouble.map(until_then)),
        (Exit::Trouble, found(Verdict::Invalid, &|name| name == RECORD)),
        (Exit::Trouble, broken.map(|(name, result)| said(name, result))),
        (Exit::Unknown, found(Verdict::Unknown, &|_| true)),
        (Exit::Gate, findings.not_recovered.map(str::to_owned)),
        (Exit::Gate, found(Verdict::Invalid, &is_gate)),
        (Exit::Nothing, lack(findings)),
    ];
    reasons.into_iter().filter_map(|(exit, reason)| Some((exit, reason?)))
}

/// Returns the reason for exit code 0, with the names of the checkers that had nothing to judge.
fn approval(checkers: &BTreeMap<String, CheckResult>) -> String {
    let idle = checkers.iter().filter(|(_, result)| !is_judged(result));
    let idle: Vec<&str> = idle.map(|(name, _)| name.as_str()).collect();
    match idle.as_slice() {
        [] => "no violation was found, and all limits were kept".to_string(),
        idle => format!("no checker found a violation; not judged: {}", idle.join(", ")),
    }
}

/// Returns the safety violation that occurred first, because later ones may be its consequences.
fn first_violation(checkers: &BTreeMap<String, CheckResult>) -> Option<String> {
    let accusing =
        checkers.iter().filter(|(name, it)| it.verdict == Verdict::Invalid && !is_gate(name) && *name != RECORD);
    // Each checker lists its earliest violation first. Violations without a known time are sorted last.
    let place = |result: &CheckResult| result.violations.first().map_or((true, None), Violation::place);
    accusing.min_by_key(|(_, result)| place(result)).map(|(name, result)| said(name, result))
}

/// Returns the reason why a run without a violation has not tested enough, if there is one.
fn lack(findings: &Findings<'_>) -> Option<String> {
    if !findings.served {
        return Some("no operation succeeded: nothing was tested".to_string());
    }
    // The harness's checks of itself, and the fact that no node crashed, say nothing about the behaviour of the nodes.
    let besides = [
        RECORD,
        PROCESSES,
        NETWORK,
        super::logs::LOGS,
        OWN_CHECK,
        super::traffic::PROTOCOL,
        assertions::NAME,
        assertions::GATE,
        raft_messages::NAME,
    ];
    let others = findings.checkers.iter().filter(|(name, _)| !besides.contains(&name.as_str()));
    let (gates, others): (Vec<_>, Vec<_>) = others.partition(|(name, _)| is_gate(name));
    let judges = if others.is_empty() { gates } else { others };
    if judges.iter().all(|(_, result)| !is_judged(result)) {
        return Some(NOTHING_TO_JUDGE.to_string());
    }
    let (untested, all) = (findings.untested, findings.nemeses);
    if findings.are_named {
        (!untested.is_empty()).then(|| untested.join("; "))
    } else {
        (untested.len() * 2 > all).then(|| format!("only {} of {all} nemeses were tested", all - untested.len()))
    }
}

fn said(name: &str, result: &CheckResult) -> String {
    let summary = result.violations.first().map_or(&result.summary, |violation| &violation.summary);
    format!("{name}: {summary}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checker::Witness;
    use crate::checker::judge::{BREAKDOWNS, CONTRADICTIONS};

    /// A set of findings. All values that are not given are those of a successful run with two nemeses.
    #[derive(Clone, Copy, Default)]
    struct Situation<'a> {
        verdicts: &'a [(&'a str, Verdict)],
        untested: usize,
        is_swarm: bool,
        unserved: bool,
        not_recovered: bool,
        interrupted: bool,
        trouble: bool,
    }

    fn code(situation: Situation<'_>) -> (i32, String) {
        let result = |&(name, verdict): &(&str, Verdict)| {
            (name.to_string(), CheckResult { verdict, summary: format!("says {verdict}"), ..CheckResult::default() })
        };
        let checkers = situation.verdicts.iter().map(result).collect();
        exit_code(&Findings {
            checkers: &checkers,
            nemeses: 2,
            are_named: !situation.is_swarm,
            untested: &["no kill took effect", "no pause took effect"].map(str::to_string)[..situation.untested],
            served: !situation.unserved,
            not_recovered: situation.not_recovered.then_some("the cluster did not serve again"),
            interrupted: situation.interrupted,
            trouble: situation.trouble.then_some("the disk is full"),
        })
    }

    #[test]
    fn a_violation_hides_no_obstacle() {
        let result = |verdict| CheckResult { verdict, ..CheckResult::default() };
        let checkers = [("logs".to_owned(), result(Verdict::Invalid)), ("set".to_owned(), result(Verdict::Valid))];
        let served = Findings {
            checkers: &checkers.into(),
            nemeses: 2,
            are_named: true,
            untested: &["no kill took effect".to_owned()],
            served: true,
            not_recovered: None,
            interrupted: false,
            trouble: None,
        };
        assert_eq!(obstacles(&served, None), Obstacles::default());
        let broken = Findings { served: false, not_recovered: Some("down"), trouble: Some("full"), ..served };
        let Obstacles { trouble, not_recovered, not_judged, .. } = obstacles(&broken, None);
        assert!(exit_code(&broken).0 == 1 && trouble.is_some() && not_recovered.is_some() && not_judged.is_some());
    }

    #[test]
    fn the_worst_finding_decides() {
        use Verdict::{Invalid, Unknown, Valid};
        let good =
            Situation { verdicts: &[("linearizability", Valid), ("availability", Valid)], ..Situation::default() };
        let all = Situation {
            verdicts: &[
                ("availability", Invalid),
                ("linearizability", Invalid),
                ("raft", Unknown),
                ("record", Invalid),
            ],
            untested: 2,
            is_swarm: false,
            unserved: true,
            not_recovered: true,
            interrupted: true,
            trouble: true,
        };
        let record = [("availability", Invalid), ("raft", Unknown), ("record", Invalid)];
        let table = [
            (0, good),
            (1, Situation { verdicts: &[("raft", Invalid)], ..good }),
            (1, Situation { verdicts: &[("processes", Invalid)], ..good }),
            (1, all),
            (130, Situation { verdicts: &record, ..all }),
            (255, Situation { trouble: true, ..good }),
            (130, Situation { verdicts: &record, trouble: false, ..all }),
            (255, Situation { verdicts: &record, interrupted: false, trouble: false, ..all }),
            (2, Situation { verdicts: &record[..2], interrupted: false, trouble: false, ..all }),
            (2, Situation { verdicts: &[("linearizability", Unknown)], ..good }),
            (3, Situation { verdicts: &record[..1], interrupted: false, trouble: false, ..all }),
            (3, Situation { verdicts: &record[..1], ..good }),
            (3, Situation { verdicts: &[("elections", Invalid)], ..good }),
            (3, Situation { not_recovered: true, unserved: true, ..good }),
            (4, Situation { unserved: true, ..good }),
            (4, Situation { untested: 1, ..good }),
            (0, Situation { untested: 1, is_swarm: true, ..good }),
            (4, Situation { untested: 2, is_swarm: true, ..good }),
        ];
        for (row, (expected, situation)) in table.into_iter().enumerate() {
            let (code, reason) = code(situation);
            assert_eq!(code, expected, "row {row}: {reason}");
        }
    }

    #[test]
    fn a_checker_that_contradicts_itself_or_breaks_down_gives_no_verdict() {
        let code = |count: &str, other| {
            let broken = CheckResult {
                verdict: Verdict::Unknown,
                summary: format!("has {count}"),
                counts: BTreeMap::from([(count.to_string(), 1)]),
                ..CheckResult::default()
            };
            let other = CheckResult { verdict: other, summary: "has looked".to_string(), ..CheckResult::default() };
            judged(&[("linearizability", broken), ("raft", other)])
        };
        for count in [CONTRADICTIONS, BREAKDOWNS] {
            assert_eq!(code(count, Verdict::Valid), (255, format!("linearizability: has {count}")));
            assert_eq!(code(count, Verdict::Unknown), (255, format!("linearizability: has {count}")));
            // A violation that another checker found has precedence.
            assert_eq!(code(count, Verdict::Invalid), (1, "raft: has looked".to_string()));
        }
    }

    #[test]
    fn the_reason_names_who_said_what() {
        let valid = [("raft", Verdict::Valid)];
        let (_, reason) = code(Situation { verdicts: &[("raft", Verdict::Invalid)], ..Situation::default() });
        assert_eq!(reason, "raft: says invalid");
        let (_, reason) = code(Situation { verdicts: &valid, untested: 2, ..Situation::default() });
        assert_eq!(reason, "no kill took effect; no pause took effect");
    }

    fn judged(checkers: &[(&str, CheckResult)]) -> (i32, String) {
        let checkers = checkers.iter().map(|(name, result)| ((*name).to_string(), result.clone())).collect();
        exit_code(&Findings {
            checkers: &checkers,
            nemeses: 0,
            are_named: true,
            untested: &[],
            served: true,
            not_recovered: None,
            interrupted: false,
            trouble: None,
        })
    }

    #[test]
    fn of_several_violations_the_first_by_time_is_the_reason() {
        let violations = |times: &[Option<u64>]| {
            let violation = |time: &Option<u64>| Violation {
                property: "Durability".to_string(),
                summary: format!("at {time:?}"),
                explanation: vec![],
                time: *time,
                witness: Witness::None,
            };
            let violations = times.iter().map(violation).collect();
            CheckResult { verdict: Verdict::Invalid, violations, ..CheckResult::default() }
        };
        let found = judged(&[
            ("availability", violations(&[Some(1)])),
            ("linearizability", violations(&[Some(9)])),
            ("processes", violations(&[None])),
            ("raft-safety", violations(&[Some(7), Some(8), None])),
        ]);
        assert_eq!(found, (1, "raft-safety: at Some(7)".to_string()));
        assert_eq!(judged(&[("processes", violations(&[None]))]), (1, "processes: at None".to_string()));
    }

    #[test]
    fn a_run_in_which_nothing_was_judged_has_shown_nothing() {
        let nothing = || CheckResult::not_judged("there were no reads".to_string());
        let valid = CheckResult::default;
        let own = [(RECORD, valid()), (PROCESSES, valid()), (NETWORK, valid())];
        let judged = |others: &[(&'static str, CheckResult)]| judged(&[&own[..], others].concat());
        let with = |others: &[(&'static str, CheckResult)]| judged(others).0;
        assert_eq!(with(&[("bank", nothing()), ("availability", valid())]), 4);
        let reason = "no checker found a violation; not judged: bank".to_string();
        assert_eq!(judged(&[("bank", nothing()), ("raft-safety", valid())]), (0, reason));
        // A workload may have no checker of its own.
        assert_eq!(with(&[("availability", valid())]), 0);
        assert_eq!(with(&[("availability", nothing())]), 4);
    }
}
