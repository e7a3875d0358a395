//! The exit code of a run, for programs that run the checkers themselves.

use super::gaps;
use crate::{
    checker::CheckResult,
    verdict::{Accusation, Evidence, Gap, GapKind, Harm, Trouble, judge},
};
use std::collections::BTreeMap;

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
    let mut evidence = Evidence { is_interrupted: findings.interrupted, ..Evidence::default() };
    evidence.accusations.extend(findings.not_recovered.map(|reason| Accusation::not_recovered(reason.to_owned())));
    evidence.troubles.extend(findings.trouble.map(|sentence| Trouble::of_harness(Harm::Nothing, sentence)));
    evidence.gaps.extend(gaps::nothing_judged(findings.served, findings.checkers));
    if evidence.gaps.is_empty() {
        let untested = Vec::from_iter(findings.untested.iter().map(|text| Gap::remark(GapKind::Faults, text, false)));
        evidence.gaps = gaps::of_nemeses(&untested, findings.nemeses, findings.are_named);
    }
    for (checker, result) in findings.checkers {
        evidence.add(checker, &result.clone().into());
    }
    let judgement = judge(&evidence);
    (judgement.exit.into(), judgement.reason)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checker::judge::{BREAKDOWNS, CONTRADICTIONS};
    use crate::checker::{Verdict, Violation, Witness};
    use crate::verdict::{NETWORK, PROCESSES, RECORD};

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
            (3, Situation { verdicts: &record[..2], interrupted: false, trouble: false, ..all }),
            (2, Situation { verdicts: &record[..2], ..good }),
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
