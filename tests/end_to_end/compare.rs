//! Comparisons of runs, and of a program with an older one.

use super::{described_system::init, latest, results, run, stderr, stdout, whitewater};
use serde_json::Value;
use std::{fs, path::Path};

fn compare(first: &Path, second: &Path) -> String {
    let output = whitewater().arg("compare").args([first, second]).output().unwrap();
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    stdout(&output)
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_slower_program_fails_against_its_baseline_and_only_warns_against_earlier_runs() {
    let folder = crate::folder();
    let (system, out) = (init(folder.path()), folder.path().join("runs"));
    let [new, old] = ["mykv.py", "old.py"].map(|name| folder.path().join(name));
    fs::copy(&new, &old).unwrap();
    let (text, lock) = (fs::read_to_string(&new).unwrap(), "    with leading:\n");
    assert!(text.contains(lock));
    fs::write(&new, text.replace(lock, &format!("{lock}        time.sleep(0.05)\n"))).unwrap();
    let options = format!(
        "test --system {system} --nodes 1 --nemesis none --time-limit 2s --rate 30 --concurrency 3 --times 3 --seed 1 --baseline"
    );

    let output = run(&format!("{options} mykv.py={}", old.display()), &out);
    assert_eq!(output.status.code(), Some(3), "{}{}", stdout(&output), stderr(&output));
    let said: Vec<String> = stdout(&output).split_whitespace().map(str::to_owned).collect();
    assert!(said.join(" ").contains("write latency +") && said.contains(&"slower:".to_owned()), "{said:?}");

    let [old, new] = ["old", "new"].map(|side| out.join("baseline").join(side));
    let change = |text: String| {
        let row = text.lines().find(|line| line.starts_with("write latency")).expect("a row");
        row.split(' ').next_back().map(str::to_owned)
    };
    assert_eq!(change(compare(&old, &new)).as_deref(), Some("worse"));
    assert_eq!(change(compare(&new, &old)).as_deref(), Some("better"));

    // On a busy machine, three runs can leave even a tenfold latency unclear.
    let options = options.replace("--times 3", "--times 6");
    let output = run(&format!("{options} {}", old.display()), &out);
    assert_eq!(output.status.code(), Some(0), "{}{}", stdout(&output), stderr(&output));
    assert!(stderr(&output).contains("latency +"), "{}", stderr(&output));
}

#[test]
fn runs_of_older_versions_are_measured_from_their_histories() {
    let out = crate::folder_in_memory();
    let output = run("test --nemesis kill --nodes 3 --time-limit 3s --nemesis-interval 1s --seed 1", out.path());
    assert!(output.status.success(), "{}{}", stdout(&output), stderr(&output));
    let recorded = latest(out.path());
    let expected = compare(&recorded, &recorded);
    assert!(expected.contains("write latency") && expected.contains("unclear"), "{expected}");
    let mut results = results(&recorded);
    assert!(matches!(results.as_object_mut().unwrap().remove("performance"), Some(Value::Object(_))));
    fs::write(recorded.join("results.json"), results.to_string()).unwrap();
    assert_eq!(compare(&recorded, &recorded), expected);
}
