//! Tests of the summary on standard output, formatted for a terminal with 80 columns.

use super::{
    contains_all, look_again,
    synthetic::{invalid, stale_read, two_leaders, valid},
};
use serde_json::json;
use std::path::Path;
use whitewater_model::{
    checker::{CheckResult, Gap, Results, Verdict},
    history::Effect,
};

fn printed(results: &Results) -> String {
    reports::summary(results, Path::new("runs/x"))
}

fn of_invalid() -> Results {
    invalid("linearizability", stale_read()).results.expect("results")
}

#[test]
fn the_verdict_is_the_last_thing_printed() {
    let text = printed(&valid(100).results.expect("results"));
    assert!(!text.contains("to reproduce it"), "there is nothing to look into: {text}");
    assert!(text.ends_with("\n\n✓ VALID  every checker is satisfied, and every gate was met\n"), "{text}");

    let mut results = of_invalid();
    results.reason = format!("linearizability: {}", stale_read().summary);
    let text = printed(&results);
    let end = "
✗ Linearizability violated at 3.407 s
  key 17: process 4 read 3 from n1 after process 3 had read 5 from n4, and
  nothing wrote 3 again
   1. Process 2 wrote 3, and the write was complete at 3.401 s.
   2. Process 6 began to write 5; its outcome is unknown, so it may take effect
      at any time after 3.402 s.
   3. Process 3 read 5, complete at 3.404 s: the write of 5 had taken effect by
      then.
   4. Process 4 began its read after that, and read 3. No write of 3 is left
      that could explain it.
  the smallest proof has 4 operations (violation.png)

report  runs/x/report.html

to reproduce it, run
whitewater test --workload register --nemesis partition,kill,pause --seed 4211

✗ INVALID  Linearizability violated at 3.407 s
";
    assert!(text.ends_with(end), "{text}");
    assert!(!text.contains('\x1b'));
}

#[test]
fn remarks_are_a_list_below_the_verdict_unless_the_evidence_is_of_another_one() {
    let gap = |sentence| json!({"kind": "faults", "weight": "remark", "sentence": sentence});
    let evidence = json!({"gaps": [gap("no kill; no pause"), gap("no <power>")], "idle_checkers": ["bank"]});
    let sentence = "no checker found a violation; not judged: bank; but no kill; no pause; no <power>";
    let mut run = valid(100);
    run.results.as_mut().expect("results").reason = sentence.to_owned();
    let home = tempfile::tempdir().expect("a directory");
    let dir = run.write(&home.path().join("run"));
    std::fs::write(dir.evidence(), evidence.to_string()).expect("written");

    let mut results = run.results.expect("results");
    let text = reports::summary(&results, dir.path());
    let end = "✓ VALID  no checker found a violation\n  - not judged: bank\n  - no kill; no pause\n  - no <power>\n";
    assert!(text.ends_with(end), "{text}");
    results.reason = "in earlier words".to_owned();
    assert!(reports::summary(&results, dir.path()).ends_with("✓ VALID  in earlier words\n"));
    contains_all(&look_again(home, dir).html, &["<li>no kill; no pause</li><li>no &lt;power&gt;</li>"]);
}

#[test]
fn a_failure_ends_with_the_command_that_explains_it() {
    let home = tempfile::tempdir().expect("a directory");
    let run = invalid("linearizability", stale_read());
    let dir = run.write(&home.path().join("run"));
    let text = reports::summary(&run.results.expect("results"), dir.path());
    let (_, end) = text.split_once("\nto explain it, run\nwhitewater explain ").expect(&text);
    assert!(end.contains("/run\n\n✗ INVALID  "), "{text}");
}

#[test]
fn the_line_of_a_checker_is_not_cut_off() {
    let mut results = of_invalid();
    let result = results.checkers.get_mut("linearizability").expect("a checker");
    result.summary = format!("1 of 9 keys not linearizable: {}; 2 keys were too large", stale_read().summary);
    let words = printed(&results).split_whitespace().collect::<Vec<_>>().join(" ");
    contains_all(&words, &["not linearizable: Linearizability violated at 3.407 s (see below); 2 keys were too large"]);
}

#[test]
fn figures_are_rounded_and_count_only_faults_with_an_outage() {
    let text = printed(&of_invalid());
    let begin = "\
faults        kill: 1 of 2 faults took effect · 1,205 messages dropped · no
              leader was known
              partition: 2 faults took effect · 2,412 messages dropped
";
    assert!(text.starts_with(begin), "{text}");
    contains_all(
        &text,
        &[
            "availability  98.2 % of operations were carried out ·",
            "recovery      outages during 2 of 4 faults; they lasted 550 ms (median)\n",
            "latency, ms            p50   p90   p99     max\n",
            "              read    0.84   1.7   8.1   1,204\n",
        ],
    );
}

#[test]
fn the_earliest_violation_is_told_first_whoever_found_it() {
    let mut results = of_invalid();
    let mut early = two_leaders();
    early.time = Some(1);
    let early = CheckResult { verdict: Verdict::Invalid, violations: vec![early], ..CheckResult::default() };
    results.checkers.insert("raft-safety".into(), early);
    let text = printed(&results);
    let place = |words| text.find(words).unwrap_or_else(|| panic!("{words:?} is missing: {text}"));
    assert!(place("✗ Election Safety violated at 0.000 s") < place("✗ Linearizability violated at 3.407 s"));
}

#[test]
fn long_names_and_notes_do_not_widen_the_text() {
    let long = "a note that goes on and on, with a_word_without_an_end".repeat(9) + &"x".repeat(200);
    let mut results = of_invalid();
    results.reason.clone_from(&long);
    results.warnings.push(long.clone());
    results.reproduce += &" --nemesis-interval 1s500ms".repeat(9);
    results.availability.gaps.push(Gap { start: 0, end: u64::MAX / 4, majority: 7 });
    for fault in &mut results.faults {
        (fault.evidence.effect, fault.evidence.note) = (Effect::Indeterminate, long.clone());
        fault.nemesis += &long;
    }
    for situation in &mut results.coverage {
        situation.name.clone_from(&long);
    }
    let unknown = CheckResult { verdict: Verdict::Unknown, summary: long.clone(), ..CheckResult::default() };
    results.checkers.insert(long.clone(), unknown);
    let latencies = results.stats.latency_ms["read"].clone();
    results.stats.latency_ms.insert(long.clone(), latencies);
    let mut violation = stale_read();
    (violation.property, violation.summary) = (long.clone(), long.clone());
    violation.explanation = vec![long; 12];
    results.checkers.get_mut("linearizability").expect("a checker").violations.push(violation);
    for text in [printed(&results), reports::verdict_line(&results, Path::new("runs/x"))] {
        for line in text.lines().filter(|line| *line != results.reproduce) {
            assert!(line.chars().count() <= 80, "{} columns: {line}", line.chars().count());
        }
    }
}

#[test]
fn a_run_among_others_is_told_in_a_line_if_it_is_short() {
    let mut results = of_invalid();
    let line = |results: &Results| reports::verdict_line(results, Path::new("runs/x"));
    assert_eq!(line(&results), "INVALID  Linearizability was violated · runs/x");
    results.reason = "linearizability: ".to_owned() + &stale_read().summary;
    assert_eq!(
        line(&results),
        "INVALID  a violation was found\n  \
         - linearizability: key 17: process 4 read 3 from n1 after process 3 had read\n    \
         5 from n4, and nothing wrote 3 again\n  runs/x"
    );
}
