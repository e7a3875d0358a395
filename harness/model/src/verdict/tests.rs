use super::*;
use crate::{
    checker::{CheckResult, Results, Witness},
    exit::Exit,
};
use proptest::{collection::vec, option, prelude::*, sample::select, test_runner::RngSeed};

const CHECKERS: [&str; 8] =
    ["linearizability", "raft-safety", "assertions", PROCESSES, LOGS, "commands", "availability", "recovery"];
const PATHS: [&str; 3] = ["/proc/a", "/proc/ab", "/sys/c"];

fn node() -> impl Strategy<Value = Option<String>> {
    option::of(select(&["n1", "n2"][..]).prop_map(str::to_owned))
}

fn identity() -> impl Strategy<Value = Identity> {
    select(&["one", "other"][..]).prop_map(|line| Identity::ForbiddenLine { line: line.to_owned() })
}

fn accusation() -> impl Strategy<Value = Accusation> {
    let origin = (identity(), node(), option::of(1..4u32), option::of(select(&PATHS[..])));
    (select(&CHECKERS[..]), option::of(0..9u64), origin).prop_map(|(checker, time, (identity, node, process, path))| {
        let said = path.map(|path| format!("cannot open {path}: no such file")).unwrap_or_default();
        let origin = Origin { identity, node, process, said, error: None, status: None, control: None };
        Accusation { checker: checker.to_owned(), property: String::new(), summary: String::new(), time, origin }
    })
}

fn trouble() -> impl Strategy<Value = Trouble> {
    let harm = prop_oneof![
        Just(Harm::Nothing),
        Just(Harm::Limits),
        (1..4u32).prop_map(|id| Harm::Process { id }),
        select(&PATHS[..]).prop_map(|path| Harm::Naming { path: path.to_owned() }),
        identity().prop_map(|identity| Harm::Bug { identity }),
        (node(), 0..9u64).prop_map(|(node, since)| Harm::Programs { node, since }),
        (0..9u64).prop_map(|since| Harm::Everything { since }),
    ];
    let kinds = [TroubleKind::Checker, TroubleKind::Simulator, TroubleKind::Harness, TroubleKind::SetUp];
    (select(kinds.to_vec()), harm).prop_map(|(kind, harm)| Trouble::new(kind, harm, ""))
}

fn gap() -> impl Strategy<Value = Gap> {
    let kinds = vec![GapKind::Operations, GapKind::Faults, GapKind::Skipped { topic: Topic::CatchUp }];
    let weights = vec![Weight::Warning, Weight::Remark, Weight::ProvesNothing];
    let other = (select(kinds), select(weights)).prop_map(|(kind, weight)| Gap::new(kind, weight, ""));
    prop_oneof![4 => other, 1 => select(&CHECKERS[..]).prop_map(|checker| Gap::undecided(checker, String::new()))]
}

/// Returns the evidence with other sentences, each of which differs from all others.
fn worded(mut evidence: Evidence, word: &str) -> Evidence {
    let sentences = evidence.accusations.iter_mut().map(|it| &mut it.summary);
    let sentences = sentences.chain(evidence.gaps.iter_mut().map(|it| &mut it.sentence));
    for (number, sentence) in sentences.chain(evidence.troubles.iter_mut().map(|it| &mut it.sentence)).enumerate() {
        *sentence = format!("<{word} {number}>");
    }
    evidence
}

fn evidence() -> impl Strategy<Value = Evidence> {
    let parts = (vec(accusation(), 0..4), vec(gap(), 0..4), vec(trouble(), 0..3), prop::bool::weighted(0.2));
    parts.prop_map(|(accusations, gaps, troubles, is_interrupted)| {
        worded(Evidence { accusations, gaps, troubles, is_interrupted, ..Evidence::default() }, "words")
    })
}

/// Returns whether an accusation lies outside of what a trouble can have caused. It states the rule a second time.
fn is_beyond(harm: &Harm, Accusation { checker, time, origin, .. }: &Accusation) -> bool {
    let is_before = |since: &u64| time.is_some_and(|time| time < *since);
    match harm {
        Harm::Nothing => true,
        Harm::Process { id } => origin.process != Some(*id),
        Harm::Naming { path } => !origin.said.contains(&format!("{path}:")),
        Harm::Bug { identity } => origin.identity != *identity,
        Harm::Programs { node, since } => {
            ["linearizability", "raft-safety", "assertions", "availability"].contains(&checker.as_str())
                || is_before(since)
                || time.is_none() && node.is_none() && *since > 0
                || node.is_some() && *node != origin.node
        }
        Harm::Limits => !["availability", "recovery"].contains(&checker.as_str()),
        Harm::Everything { since } => is_before(since),
    }
}

/// Returns results in which the checkers list all accusations.
fn listed(evidence: &Evidence) -> Results {
    let mut results = Results::default();
    for Accusation { checker, summary, time, .. } in evidence.accusations.clone() {
        let result = results.checkers.entry(checker).or_insert_with(CheckResult::default);
        result.verdict = Verdict::Invalid;
        let (property, explanation) = Default::default();
        result.violations.push(Violation { property, summary, explanation, time, witness: Witness::None });
    }
    results
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), cases: 3000, ..ProptestConfig::default() })]

    #[test]
    fn nothing_removes_a_violation_that_it_did_not_cause(evidence in evidence()) {
        let stands = |it: &Accusation| evidence.troubles.iter().all(|trouble| is_beyond(&trouble.harm, it));
        let mut results = listed(&evidence);
        evidence.conclude(&mut results);
        for accusation in &evidence.accusations {
            let violations = &results.checkers[&accusation.checker].violations;
            prop_assert_eq!(violations.iter().any(|it| it.summary == accusation.summary), stands(accusation));
        }
        let is_violated = evidence.accusations.iter().any(|it| stands(it) && !it.is_limit());
        prop_assert_eq!(Exit::of(&results) == Exit::Violation, is_violated);
        prop_assert_eq!(results.verdict == Verdict::Invalid, is_violated);
    }

    #[test]
    fn each_gap_and_trouble_and_excuse_reaches_the_output(evidence in evidence()) {
        let Judgement { reason, warnings, exit, .. } = judge(&evidence);
        let output = format!("{reason} {warnings:?}");
        let excused = evidence.accusations.iter().filter(|it| evidence.excuse(it).is_some()).map(|it| &it.summary);
        let gaps = evidence.gaps.iter().map(|it| &it.sentence);
        for sentence in gaps.chain(evidence.troubles.iter().map(|it| &it.sentence)).chain(excused) {
            prop_assert!(output.contains(sentence), "{} is not in {}", sentence, output);
        }
        let is_clean = evidence.accusations.is_empty() && evidence.troubles.is_empty() && !evidence.is_interrupted;
        prop_assert_eq!(exit == Exit::Valid, is_clean && evidence.gaps.iter().all(|it| it.weight <= Weight::Remark));
    }

    #[test]
    fn the_line_and_its_remarks_say_all_that_the_sentence_does(evidence in evidence()) {
        let Judgement { reason, parts, .. } = judge(&evidence);
        prop_assert_eq!(parts.to_string(), reason.replace("; but <", "; <"));
        prop_assert!(!parts.line.contains(';'), "{}", parts.line);
    }

    #[test]
    fn neither_words_nor_storing_change_a_verdict(evidence in evidence()) {
        let stored: Evidence = serde_json::from_value(serde_json::json!(evidence)).expect("evidence");
        prop_assert_eq!(&stored, &evidence);
        let [one, other] = [evidence, worded(stored, "was not checked; but")].map(|it| judge(&it));
        prop_assert_eq!((one.exit, one.verdict), (other.exit, other.verdict));
    }
}

#[test]
fn two_exit_codes_of_a_command_are_two_bugs_even_with_one_last_line() {
    let failed = |status| {
        let output = ["checking the log".to_owned()];
        let origin = Origin::new(Identity::of_command("a", status, &output), None).ended(None, status, &output);
        Accusation { origin, ..Accusation::not_recovered(String::new()) }
    };
    assert!(failed("2").is_same_bug(&failed("2")) && !failed("2").is_same_bug(&failed("3")));
    let mut earlier = failed("3");
    earlier.origin.status = None;
    assert!(earlier.is_same_bug(&failed("3")));
}

#[test]
fn the_stored_names_of_situations_keep_their_meaning() {
    use crate::checker::SituationKind::{self, *};
    for (name, kind) in [
        ("leader changed", LeaderChange),
        ("leader changed under a fault", LeaderChangeUnderFault),
        ("data survived a fault", Survival),
        ("read served under kill", Served { function: "read", nemesis: "kill" }),
        ("operation across the edge of a kill", AcrossFault { nemesis: "kill" }),
        ("assertion `all served under load` (always)", Assertion { message: "all served under load", kind: "always" }),
        ("command `finally_a`", Command("finally_a")),
    ] {
        assert_eq!((SituationKind::named(name), kind.name().as_str()), (kind, name));
    }
}
