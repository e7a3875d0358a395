//! Tests of the reports of synthetic runs. They check that the reports show the correct contents, and not only that the
//! files exist.

mod summary;
mod synthetic;

use std::{collections::BTreeSet, fs, path::Path};
use synthetic::{SECOND, Synthetic, circle, fault, invalid, stale_read, two_leaders, valid};
use whitewater_model::{
    checker::{CheckResult, Results, Verdict, Violation, Witness},
    history::{Effect, numbered},
    store::RunDir,
};

struct Looked {
    /// The temporary folder, which is removed when this value is dropped.
    _home: tempfile::TempDir,
    dir: RunDir,
    html: String,
    junit: String,
    warnings: Vec<String>,
}

/// Renders the reports of a run and reads them.
fn look(run: &Synthetic) -> Looked {
    let home = tempfile::tempdir().expect("a directory");
    let dir = run.write(&home.path().join("run"));
    look_again(home, dir)
}

fn look_again(home: tempfile::TempDir, dir: RunDir) -> Looked {
    let rendered = reports::render(&dir).expect("reports");
    let html = fs::read_to_string(dir.report()).expect("a page");
    let junit = fs::read_to_string(dir.junit()).expect("a JUnit file");
    keep(&dir);
    Looked { _home: home, dir, html, junit, warnings: rendered.warnings }
}

/// Copies the reports to the folder in `WHITEWATER_REPORTS_KEEP`, if this variable is set, so that they can be
/// inspected.
fn keep(dir: &RunDir) {
    let Some(folder) = std::env::var_os("WHITEWATER_REPORTS_KEEP") else { return };
    let thread = std::thread::current();
    let folder = Path::new(&folder).join(thread.name().unwrap_or("run"));
    fs::create_dir_all(&folder).expect("a folder");
    for entry in fs::read_dir(dir.path()).expect("a run").flatten().filter(|entry| entry.path().is_file()) {
        fs::copy(entry.path(), folder.join(entry.file_name())).expect("a copy");
    }
}

/// Returns the width, the height and the colours of a chart.
fn picture(dir: &RunDir, name: &str) -> (u32, u32, BTreeSet<[u8; 3]>) {
    let file = std::io::BufReader::new(fs::File::open(dir.picture(name)).expect("a picture"));
    let mut reader = png::Decoder::new(file).read_info().expect("a PNG");
    let mut pixels = vec![0; reader.output_buffer_size().expect("a size")];
    let frame = reader.next_frame(&mut pixels).expect("pixels");
    // Most of a chart is background, and equal runs of pixels are much faster to remove than single ones.
    let mut runs = Vec::from_iter(pixels.chunks(3 * 32));
    runs.dedup();
    let runs = BTreeSet::from_iter(runs);
    let colours = runs.iter().flat_map(|run| run.as_chunks().0).copied().collect();
    (frame.width, frame.height, colours)
}

fn contains_all(text: &str, wanted: &[&str]) {
    for wanted in wanted {
        assert!(text.contains(wanted), "{wanted:?} is missing");
    }
}

const GREEN: [u8; 3] = [0x00, 0x9e, 0x73];
const BLUE: [u8; 3] = [0x00, 0x72, 0xb2];
const VERMILION: [u8; 3] = [0xd5, 0x5e, 0x00];

#[test]
fn a_valid_run_shows_its_verdict_and_what_it_rests_on() {
    let looked = look(&valid(10_000));
    assert_eq!(looked.warnings, Vec::<String>::new());
    contains_all(
        &looked.html,
        &[
            "</span> VALID</h1>",
            "every checker is satisfied, and every gate was met",
            "raft · register · partition, kill, pause · 5 nodes · 10 clients · 20 s",
            "<code>4211</code>",
            "whitewater test --workload register --nemesis partition,kill,pause --seed 4211",
            "all 64 keys are linearizable",
            "1 of 2 faults took effect",
            "no leader was known",
            "98.2 %",
            "550 ms",
            "no leader is known (CLUSTERDOWN)",
            "the clock of n2 could not be read once",
            "data-chart=\"roles\"",
        ],
    );
    assert!(!looked.html.contains("What was violated"));
    for name in ["latency", "throughput", "roles"] {
        let (width, height, colours) = picture(&looked.dir, name);
        assert_eq!(width, 2200, "{name}");
        assert!((600..2000).contains(&height), "{name}: {height}");
        assert!(colours.len() > 50, "{name}: {} colours", colours.len());
    }
    assert!(picture(&looked.dir, "roles").2.contains(&GREEN), "somebody leads");
    assert!(!looked.dir.picture("violation").exists());
}

#[test]
fn the_page_loads_nothing() {
    let looked = look(&valid(500));
    for attribute in ["src=", "href=", "url(", "@import", "fetch(", "XMLHttpRequest", "sendBeacon"] {
        for (position, _) in looked.html.match_indices(attribute) {
            let target: String = looked.html[position..].chars().take(40).collect();
            let is_inner = ["href=\"#", "href=\"data:,\"", "url(#"].iter().any(|inner| target.starts_with(inner));
            assert!(is_inner, "{target}");
        }
    }
    assert!(!looked.html.contains("http://") && !looked.html.contains("https://"));
}

#[test]
fn a_stale_read_is_told_drawn_and_handed_to_ci() {
    let looked = look(&invalid("linearizability", stale_read()));
    contains_all(
        &looked.html,
        &[
            "</span> INVALID</h1>",
            "key 17: process 4 read 3 from n1 after process 3 had read 5 from n4",
            "No write of 3 is left that could explain it.",
            "All of these operations are needed",
            "<svg class=\"timeline\"",
            "read → 5 · n4",
            "write 5 · unknown · n4",
            "process 20",
            "1. write 3 · n1",
            "✗ read → 3 · n1: it saw 3 and not 5",
            "<g class=\"arrow real-time\"><title>the one was over before the other</title><polyline",
            "<a href=\"#violation-1\">Linearizability, at 3.407 s</a>, on <code>17</code>",
            "n1: read → 3, leader in term 1",
            "<article class=\"violation\" id=\"violation-1\">",
            "<a href=\"#event=3120\" data-event=\"3120\">3120</a>",
            "around the first violation",
        ],
    );
    let violations = looked.html.find("What was violated").expect("the section");
    assert!(violations < looked.html.find("What was checked").expect("the section"), "violations come first");
    let (width, height, colours) = picture(&looked.dir, "violation");
    assert!(width == 2200 && height > 600, "{width}×{height}");
    assert!(colours.contains(&BLUE) && colours.contains(&VERMILION));
    contains_all(
        &looked.junit,
        &[
            "<failure message=\"key 17: process 4 read 3",
            "type=\"Linearizability\"",
            "1. Process 2 wrote 3",
            "reproduce with: whitewater test",
            "failures=\"1\"",
        ],
    );
    let report = quick_junit::Report::deserialize_from_str(&looked.junit).expect("JUnit");
    let names: Vec<_> = report.test_suites[0].test_cases.iter().map(|case| case.name.as_str()).collect();
    assert_eq!(names, ["linearizability", "raft-safety", "gate: availability and recovery", "gate: evidence"]);
}

#[test]
fn transactions_in_a_circle_are_drawn_with_what_holds_it_together() {
    let looked = look(&invalid("transactions", circle()));
    assert_eq!(looked.warnings, Vec::<String>::new());
    contains_all(
        &looked.html,
        &[
            "<g class=\"arrow wr\"><title>T2 read 5 from k7, which T1 wrote</title>",
            "<g class=\"arrow real-time\">",
            "<g class=\"arrow rw\">",
            ">wr k7</text>",
            ">real time</text>",
            ">rw k7</text>",
            ">T3</text>",
            ">read k7 → nil, write k2 1,</text>",
            ">outcome unknown, at n1</text>",
            "wr: the other read what it wrote",
            "<strong>T1</strong>",
        ],
    );
    let picture_of = |html: &str| html.split("<svg class=\"timeline\"").nth(1).expect("a picture").to_owned();
    assert_eq!(
        picture_of(&looked.html).split("</svg>").next().map(|svg| svg.matches("<g class=\"arrow").count()),
        Some(3)
    );
    assert_eq!(looked.html.matches(">process 3</text>").count(), 1, "one lane for both");
    let (width, height, colours) = picture(&looked.dir, "violation");
    assert!(width == 2200 && height > 400, "{width}×{height}");
    assert!(colours.contains(&BLUE) && colours.contains(&[0x00, 0x70, 0x4f]), "a bar, and the arrow of wr");
    let text = reports::summary(looked_results(&looked.dir).as_ref().expect("results"), Path::new("runs/x"));
    contains_all(&text, &["evidence: 3 transactions (violation.png)"]);
}

/// Returns the data that the page contains for its script.
fn data(html: &str) -> serde_json::Value {
    let data = html.split_once("type=\"application/json\">").expect("data").1;
    serde_json::from_str(data.split_once("</script>").expect("an end").0).expect("JSON")
}

fn looked_results(dir: &RunDir) -> Option<Results> {
    serde_json::from_slice(&fs::read(dir.results()).ok()?).ok()
}

#[test]
fn results_from_before_there_were_arrows_are_still_shown() {
    let home = tempfile::tempdir().expect("a directory");
    let dir = invalid("transactions", circle()).write(&home.path().join("run"));
    let mut results: serde_json::Value =
        serde_json::from_slice(&fs::read(dir.results()).expect("results")).expect("JSON");
    let witness = &mut results["checkers"]["transactions"]["violations"][0]["witness"];
    assert!(witness.as_object_mut().expect("a witness").remove("order").is_some());
    for operation in witness["operations"].as_array_mut().expect("operations") {
        assert!(operation.as_object_mut().expect("an operation").remove("name").is_some());
    }
    fs::write(dir.results(), results.to_string()).expect("results");
    let looked = look_again(home, dir);
    assert_eq!(looked.warnings, Vec::<String>::new());
    contains_all(&looked.html, &["<svg class=\"timeline\"", "read k7 → 5 · n1"]);
    assert!(!looked.html.contains("<g class=\"arrow"));
    assert_eq!(picture(&looked.dir, "violation").0, 2200);
}

#[test]
fn two_leaders_are_shown_with_the_lines_of_their_traces() {
    let looked = look(&invalid("raft-safety", two_leaders()));
    contains_all(
        &looked.html,
        &["n1 and n4 were both leader of term 3", "nodes/n4/trace.jsonl:6", "3.700000 s", "became leader of term 3"],
    );
    assert!(!looked.dir.picture("violation").exists(), "there are no operations to draw");
}

#[test]
fn the_second_around_a_violation_shows_each_answer_at_its_node() {
    let looked = look(&invalid("linearizability", stale_read()));
    let drawing = looked.html.split("<svg class=\"timeline second\"").nth(1).expect("a drawing for wide windows");
    let drawing = drawing.split("</svg>").next().expect("its end");
    let place = |text: &str| drawing.find(text).unwrap_or_else(|| panic!("{text:?} is missing in {drawing}"));
    let [n1, n2, n4, n5] = ["n1", "n2", "n4", "n5"].map(|node| place(&format!(">{node}</text>")));
    assert!((n1..n2).contains(&place(">read → 3</text>")) && (n4..n5).contains(&place(">read → 5</text>")));
    assert!((n1..n2).contains(&place(">leader in term 1</text>")));
    assert!((n4..n5).contains(&place(">write 5 · unknown</text>")));
    assert!(place(">partition</text>") < n1 && !drawing.contains(">kill</text>"), "only faults of this second");
    contains_all(&looked.html, &["<strong id=\"moment-time\">3.407 s</strong>", "partition n1 n3 | n2 n4 n5</span>"]);
    assert!(!look(&valid(500)).html.contains("The second around"));
}

#[test]
fn a_run_is_compared_with_the_last_valid_one_of_its_plan() {
    let home = tempfile::tempdir().expect("a directory");
    let write = |name: &str, run: &Synthetic| run.write(&home.path().join(name));
    let mut run = valid(500);
    run.test.seed = 1;
    write("20260101T000000Z-older", &run);
    let results = run.results.as_mut().expect("results");
    results.stats.rate = 321.0;
    results.coverage[1].count = 7;
    write("20260102T000000Z-valid", &run);
    run.test.nodes = 3;
    write("20260103T000000Z-other-plan", &run);
    write("20260104T000000Z-invalid", &invalid("linearizability", stale_read()));
    write("20260106T000000Z-later", &valid(500));
    let dir = write("20260105T000000Z-this", &valid(500));
    let html = look_again(home, dir).html;
    contains_all(
        &html,
        &[
            "<code>20260102T000000Z-valid</code>",
            "<td>completed operations a second</td><td class=\"number\">321</td><td class=\"number\">499</td>",
            "<td>log truncated</td><td class=\"number doubt\">never</td><td class=\"number\">7</td>",
        ],
    );
}

#[test]
fn related_violations_stand_together_and_only_the_first_one_is_open() {
    let mut run = invalid("linearizability", stale_read());
    let checkers = &mut run.results.as_mut().expect("results").checkers;
    let later = Violation { time: Some(5 * SECOND), ..stale_read() };
    checkers.get_mut("linearizability").expect("a result").violations.push(later);
    checkers.get_mut("raft-safety").expect("a result").violations.push(two_leaders());
    let html = look(&run).html;
    let place = |text: &str| html.find(text).unwrap_or_else(|| panic!("{text:?} is missing"));
    assert!(place("<article class=\"violation\" id=\"violation-1\">") < place("1 more: Linearizability"));
    assert!(place("id=\"violation-3\"") < place("id=\"violation-2\""), "the later one belongs to the first");
    assert_eq!(html.matches("<article").count(), 1);
}

#[test]
fn an_empty_history_proves_nothing_and_is_still_shown() {
    let mut run = valid(0);
    run.faults.clear();
    run.traces.clear();
    run.results = Some(Results {
        exit_code: 4,
        reason: "no operation succeeded".into(),
        reproduce: "whitewater test --seed 1".into(),
        ..Results::default()
    });
    let looked = look(&run);
    contains_all(&looked.html, &["PROVED NOTHING", "no operation succeeded", "No fault was injected."]);
    contains_all(&looked.junit, &["gate: evidence", "<failure message=\"no operation succeeded\""]);
    assert_eq!(picture(&looked.dir, "latency").0, 2200);
    assert!(!looked.dir.picture("roles").exists());
}

#[test]
fn an_unknown_verdict_is_neither_a_pass_nor_a_failure() {
    let mut run = valid(1_000);
    let results = run.results.as_mut().expect("results");
    (results.verdict, results.exit_code) = (Verdict::Unknown, 2);
    results.reason = "linearizability is unknown".into();
    let summary = "the budget of 50,000,000 steps ran out at key 9".to_owned();
    results
        .checkers
        .insert("linearizability".into(), CheckResult { verdict: Verdict::Unknown, summary, ..CheckResult::default() });
    let looked = look(&run);
    contains_all(&looked.html, &["</span> UNKNOWN</h1>", "the budget of 50,000,000 steps ran out at key 9"]);
    contains_all(
        &looked.junit,
        &["<error message=\"the budget of 50,000,000 steps ran out", "errors=\"1\"", "failures=\"0\""],
    );
}

#[test]
fn a_killed_run_is_shown_as_far_as_it_got() {
    let home = tempfile::tempdir().expect("a directory");
    let mut run = valid(1_000);
    run.results = None;
    let dir = run.write(&home.path().join("run"));
    let history = fs::read(dir.history()).expect("a history");
    fs::write(dir.history(), &history[..history.len() * 2 / 3 + 7]).expect("a torn history");
    let trace = fs::read(dir.node_trace("n2")).expect("a trace");
    fs::write(dir.node_trace("n2"), &trace[..trace.len() - 9]).expect("a torn trace");
    let looked = look_again(home, dir);
    contains_all(&looked.html, &["NO VERDICT", "it ended before it was judged", "n1 n3 | n2 n4 n5"]);
    contains_all(&looked.junit, &["<error message=\"the run left no results.json"]);
    assert!(looked.warnings.iter().any(|warning| warning.contains("the file ends here")), "{:?}", looked.warnings);
    assert_eq!(picture(&looked.dir, "roles").0, 2200);
}

#[test]
fn hostile_values_stay_text() {
    let mut violation = stale_read();
    violation.summary = "</script><img src=x onerror=alert(1)>".into();
    let mut run = invalid("linearizability", violation);
    run.faults[0].summary = "</script><script>alert(2)</script>".into();
    run.results.as_mut().expect("results").faults[0].summary.clone_from(&run.faults[0].summary);
    let key = "</script><img src=x>";
    for event in run.events.iter_mut().filter(|event| event.value[0] == 17) {
        event.value[0] = key.into();
    }
    let home = tempfile::tempdir().expect("a directory");
    let dir = run.write(&home.path().join("run"));
    fs::write(dir.node_stderr("n1"), format!("2026-12-20T11:20:20Z INFO {key}\n")).expect("a log");
    let looked = look_again(home, dir);
    assert!(!looked.html.contains("<img") && !looked.html.contains("<script>alert"));
    let data = data(&looked.html);
    assert!(data["keys"].as_array().expect("keys").contains(&key.into()), "the key is complete");
    assert_eq!(data["lanes"][0]["lines"][0][1], format!("INFO {key}"));
    assert_eq!(looked.html.matches("</script>").count(), 2, "the data and the code");
    assert!(looked.junit.contains("&lt;/script&gt;&lt;img"));
}

#[test]
fn hostile_transactions_stay_text() {
    let mut violation = circle();
    let evil = "</svg></script><img src=x onerror=alert(1)>".to_owned();
    violation.property.clone_from(&evil);
    let Witness::Operations { key, operations, order, .. } = &mut violation.witness else { panic!("operations") };
    key.clone_from(&evil);
    for operation in operations {
        (operation.name, operation.text, operation.outcome) = (Some(evil.clone()), evil.repeat(50), evil.clone());
    }
    for edge in &mut order.edges {
        (edge.key, edge.because) = (Some(evil.clone()), evil.clone());
    }
    let looked = look(&invalid("transactions", violation));
    assert_eq!(looked.warnings, Vec::<String>::new());
    assert!(!looked.html.contains("<img"));
    assert_eq!(looked.html.matches("</script>").count(), 2, "the data and the code");
    assert_eq!(looked.html.matches("</svg>").count(), 4, "the gradients and the three pictures");
    assert_eq!(picture(&looked.dir, "violation").0, 2200);
}

#[test]
fn odd_lengths_and_many_faults_are_drawn() {
    for (length, count) in [(1, 0), (30_000, 3), (40 * 86_400 * SECOND, 50)] {
        let mut run = valid(0);
        run.events = synthetic::events(count, length);
        run.faults = (0..5_000)
            .map(|n| {
                fault(
                    n,
                    ["partition", "kill", "clock"][n as usize % 3],
                    "x",
                    &["n1"],
                    (length / 5_000 * n, Some(length / 4_000 * n)),
                )
            })
            .collect();
        let mut operations = stale_read();
        if let Witness::Operations { operations, .. } = &mut operations.witness {
            operations
                .iter_mut()
                .for_each(|operation| (operation.start, operation.end) = (length / 2, Some(length / 2)));
        }
        let mut results = synthetic::results(&run.events, &run.faults, length);
        results
            .checkers
            .insert("linearizability".into(), CheckResult { violations: vec![operations], ..CheckResult::default() });
        run.results = Some(results);
        let looked = look(&run);
        assert_eq!(looked.warnings, Vec::<String>::new(), "length {length}");
        for name in ["latency", "throughput", "roles", "violation"] {
            assert_eq!(picture(&looked.dir, name).0, 2200, "{name}, length {length}");
        }
        contains_all(&looked.html, &["4,500 more faults are in schedule.json"]);
    }
}

#[test]
fn a_hundred_thousand_operations_are_no_trouble() {
    let looked = look(&valid(100_000));
    assert!(looked.html.len() < 6_000_000, "{}", looked.html.len());
}

#[test]
fn a_fault_without_effect_is_never_shown_as_felt() {
    let mut run = valid(500);
    for fault in &mut run.results.as_mut().expect("results").faults {
        fault.evidence.effect = Effect::Indeterminate;
        fault.evidence.note = "no message was on its way".into();
    }
    let looked = look(&run);
    contains_all(&looked.html, &["0 of 2 faults took effect", "? not shown", "2 × no message was on its way"]);
}

#[test]
fn a_checker_without_anything_to_judge_has_a_sign_of_its_own() {
    let mut run = valid(500);
    let results = run.results.as_mut().expect("results");
    let nothing = CheckResult::not_judged("no majority stayed healthy for longer than 3 s".into());
    results.checkers.insert("availability".into(), nothing);
    let text = reports::summary(results, Path::new("runs/x"));
    contains_all(&text, &["– availability     not judged: no majority stayed healthy", "✓ raft-safety"]);
    let looked = look(&run);
    contains_all(&looked.html, &["– not judged</td>", "not judged: no majority stayed healthy", "✓ valid</td>"]);
    let report = quick_junit::Report::deserialize_from_str(&looked.junit).expect("JUnit");
    let skipped = |case: &&quick_junit::TestCase| matches!(case.status, quick_junit::TestCaseStatus::Skipped { .. });
    let names = report.test_suites[0].test_cases.iter().filter(skipped).map(|case| case.name.as_str());
    assert_eq!(names.collect::<Vec<_>>(), ["availability", "gate: availability and recovery"]);
    let all = looked.junit.lines().find(|line| line.contains("<testsuites")).expect("the root");
    let suite = looked.junit.lines().find(|line| line.contains("<testsuite ")).expect("a suite");
    assert!(!all.contains("skipped=") && suite.contains("skipped=\"2\""), "{all}\n{suite}");
}

#[test]
fn a_node_that_joined_later_has_a_lane() {
    let mut run = valid(500);
    run.test.nemesis.push("membership".into());
    assert!(!look(&run).html.contains("\"node\":\"n6\""), "it never joined");
    run.traces.insert("n6".into(), run.traces["n2"].clone());
    contains_all(&look(&run).html, &["\"node\":\"n5\"", "\"node\":\"n6\""]);
}

#[test]
fn a_history_without_times_shows_the_numbers_of_events() {
    let mut violation = stale_read();
    violation.time = Some(numbered(7));
    let Witness::Operations { operations, context, .. } = &mut violation.witness else { panic!("operations") };
    context.clear();
    for (position, operation) in (0..).zip(operations) {
        (operation.start, operation.end) = (numbered(2 * position), Some(numbered(2 * position + 1)));
    }
    let mut run = invalid("linearizability", violation);
    run.events.iter_mut().for_each(|event| event.time = numbered(event.index));
    run.faults.clear();
    run.traces.clear();
    let results = run.results.as_mut().expect("results");
    results.faults.clear();
    results.stats.duration = numbered(8000);
    let text = reports::summary(results, Path::new("runs/x"));
    contains_all(&text, &["✗ Linearizability violated at event 7\n", "operations    4,000: 3,"]);
    let looked = look(&run);
    contains_all(
        &looked.html,
        &["Linearizability, at event 7", ">event 6</td>", ">1 event</td>", "there are no charts"],
    );
    assert_eq!(looked.warnings, Vec::<String>::new());
    assert_eq!(picture(&looked.dir, "violation").0, 2200);
    assert!(!looked.dir.picture("latency").exists());
    for text in [&text, &looked.html] {
        assert!(!text.contains("9223372"), "a number of an event is no time");
    }
}

#[test]
fn a_missing_run_is_an_error_that_names_it() {
    let error = reports::render(&RunDir::new("/nowhere/run")).expect_err("there is nothing");
    assert_eq!(error.to_string(), "/nowhere/run: no such run directory");
}
