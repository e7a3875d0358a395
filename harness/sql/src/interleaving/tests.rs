use super::{
    case::{self, Case},
    grammar::{ErrorKind, Grammar, Names},
    judge::{self, Answer, Comparison, Execution, Sent, Skip},
    plan::{COMMIT, PLACEHOLDERS, Step, WrittenCase},
    sessions::waiting_in_status,
    tree::Offer,
};
use crate::{Dialect, Isolation, wire::Reply};
use proptest::{prelude::*, test_runner::RngSeed};
use whitewater_model::seed;

const DIALECTS: [Dialect; 2] = [Dialect::Postgres, Dialect::Mysql];

fn drawn(grammar: &'static Grammar, number: u64) -> Case {
    let abilities = grammar.probes.keys().map(String::as_str).collect();
    let (offer, rng) = (Offer { grammar, abilities, omitted: Names::new() }, &mut seed::rng(number, ""));
    let tables = [(); 2].map(|()| case::draw_traits(&offer, true, rng));
    Case::draw(&offer, Isolation::ReadCommitted, &tables, rng)
}

fn steps(grammar: &Grammar, case: &Case, twin: usize) -> Vec<Step> {
    case.written(grammar, Isolation::ReadCommitted).twins[twin].for_users().steps
}

#[test]
fn a_grammar_names_only_what_it_has() {
    for grammar in DIALECTS.map(Grammar::of) {
        let is_trait = |name: &String| grammar.traits.iter().any(|it| it.name == *name);
        for (rule, alternatives) in &grammar.rules {
            assert!(alternatives[0].name.is_none() && alternatives[0].needs.is_none(), "{rule}");
            for it in alternatives {
                assert!(it.forms.keys().all(is_trait), "{}", it.sql);
                assert!(it.needs.iter().all(|name| grammar.probes.contains_key(name)), "{}", it.sql);
                assert!(it.not_with.iter().all(|name| is_trait(name) || grammar.constructs().contains(&**name)));
            }
        }
    }
}

#[test]
fn cases_have_each_construct_and_their_twins_have_the_same_order() {
    for grammar in DIALECTS.map(Grammar::of) {
        let mut missing = grammar.constructs();
        for case in (0..2000).map(|number| drawn(grammar, number)) {
            missing.retain(|name| !case.constructs().contains(name));
            let [one, other] = [0, 1].map(|twin| steps(grammar, &case, twin));
            assert!(one.iter().map(|step| step.session).eq(other.iter().map(|step| step.session)));
            assert!(
                one.iter().chain(&other).all(|step| !step.sql.is_empty() && !step.sql.contains(['{', '$'])),
                "{one:?}"
            );
        }
        assert_eq!(missing, Names::new());
    }
}

#[test]
fn a_stored_case_is_read_as_it_was_written() {
    let grammar = Grammar::of(Dialect::Postgres);
    let case = drawn(grammar, 1).written(grammar, Isolation::Serializable);
    assert_eq!(WrittenCase::parse(&case.text()), Ok(case.clone()));
    assert!(WrittenCase::parse(&case.text().replace("session = 1", "session = 3")).is_err());
}

#[test]
fn a_reduction_ends_and_brings_no_new_construct() {
    for grammar in DIALECTS.map(Grammar::of) {
        for number in 0..10 {
            let mut case = drawn(grammar, number);
            while let Some(smaller) = case.smaller(grammar).pop() {
                assert!(smaller.constructs().is_subset(&case.constructs()));
                case = smaller;
            }
            assert_eq!(steps(grammar, &case, 0)[0].sql, "SELECT x.k, x.a, x.b FROM t x WHERE true");
        }
    }
}

fn count(count: u64) -> Answer {
    Answer::Done(Reply { count: Some(count), ..Reply::default() })
}

fn error(kind: ErrorKind) -> Answer {
    Answer::Failed { kind, code: format!("{kind:?}"), message: String::new() }
}

/// Returns two transactions with one write each. The second write has this answer, after the step at this position.
fn execution(answer: Answer, answered_after: usize) -> Execution {
    let sent = |session, sql: &str, answer, answered_after, has_waited| {
        let step = Step { session, sql: sql.to_owned(), is_undone: false, has_vague_count: false };
        Sent { step, answer, has_waited, answered_after }
    };
    let sent = vec![
        sent(0, "UPDATE", count(1), 0, false),
        sent(1, "UPDATE", answer, answered_after, answered_after > 1),
        sent(0, COMMIT, count(0), 2, false),
        sent(1, COMMIT, count(0), 3, false),
    ];
    Execution { sent, tables: Reply::default() }
}

#[test]
fn twins_differ_only_without_a_legal_reason() {
    use Comparison::{Different, Same, Skipped};
    let waited = execution(count(1), 2);
    for (other, expected) in [
        (execution(count(1), 1), Same),
        (execution(count(2), 2), Different),
        (Execution { tables: Reply { rows: Some(Vec::new()), ..Reply::default() }, ..waited.clone() }, Different),
        (execution(error(ErrorKind::Data), 2), Different),
        (execution(count(2), 1), Skipped(Skip::OtherWaits)),
        (execution(error(ErrorKind::Conflict), 2), Skipped(Skip::OtherConflicts)),
        (execution(error(ErrorKind::Duplicate), 2), Skipped(Skip::OrderOfRows)),
    ] {
        assert_eq!(judge::compare_twins(&waited, &other, true, false), expected, "{other:?}");
    }
    let mut other = execution(count(2), 2);
    assert_eq!(judge::compare_twins(&waited, &other, false, false), Skipped(Skip::RowsAfterWait));
    assert_eq!(judge::compare_twins(&waited, &other, true, true), Skipped(Skip::DependsOnLocks));
    other.sent[2].has_waited = true;
    assert_eq!(judge::compare_twins(&waited, &other, true, false), Skipped(Skip::SeveralWaiters));
}

#[test]
fn a_timeout_or_the_end_of_all_transactions_proves_nothing() {
    let obstacle = |execution: &Execution| execution.obstacle().map(|(skip, _)| skip);
    let mut locked = execution(error(ErrorKind::Locked), 2);
    assert_eq!(obstacle(&locked), Some(Skip::LockTimeout));
    locked.sent[1].step.sql += " NOWAIT";
    assert_eq!(obstacle(&locked), None);
    locked.sent[2].answer = error(ErrorKind::Conflict);
    assert_eq!(obstacle(&locked), Some(Skip::AllGivenUp));
}

#[test]
fn a_smaller_case_has_each_table_that_it_uses() {
    for grammar in DIALECTS.map(Grammar::of) {
        for case in (0..30).flat_map(|number| drawn(grammar, number).smaller(grammar)) {
            for plan in case.written(grammar, Isolation::ReadCommitted).twins {
                let is_used = plan.steps.iter().any(|step| step.sql.contains(PLACEHOLDERS[1]));
                assert!(!is_used || plan.dump.contains(PLACEHOLDERS[1]), "{plan:?}");
            }
        }
    }
}

#[test]
fn a_serial_order_has_to_give_each_answer_that_was_not_undone() {
    let mut concurrent = execution(count(1), 2);
    assert_eq!(judge::serial_obstacle(&concurrent, false), None);
    assert_eq!(judge::compare_serial(&concurrent, &execution(count(1), 1)), Comparison::Same);
    assert_eq!(judge::compare_serial(&concurrent, &execution(count(2), 1)), Comparison::Different);
    concurrent.sent[1].step.is_undone = true;
    assert_eq!(judge::compare_serial(&concurrent, &execution(count(2), 1)), Comparison::Same);
    let failed = execution(error(ErrorKind::Duplicate), 2);
    assert_eq!(judge::serial_obstacle(&failed, false), Some(Skip::CommitAfterError));
    assert_eq!(judge::orders(&[2, 0, 1]), [[2, 0, 1], [2, 1, 0], [0, 2, 1], [0, 1, 2], [1, 2, 0], [1, 0, 2]]);
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]
    #[test]
    fn only_the_present_waits_are_read_from_a_status(sessions: Vec<(u64, bool)>, server in "MySQL|MariaDB") {
        let entry = |(id, waits): &(u64, bool)| {
            let wait = if *waits { "LOCK WAIT " } else { "" };
            format!("---TRANSACTION 9, ACTIVE 0 sec\n{wait}2 lock struct(s)\n{server} thread id {id}, OS thread handle 1\n")
        };
        let list = String::from_iter(sessions.iter().map(entry));
        let status = format!("LATEST DETECTED DEADLOCK\n{}LIST OF TRANSACTIONS FOR EACH SESSION:\n{list}", entry(&(7, true)));
        let waiting = sessions.iter().filter(|(_, waits)| *waits).map(|(id, _)| *id);
        prop_assert_eq!(waiting_in_status(&status), Vec::from_iter(waiting));
    }
}
