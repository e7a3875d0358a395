//! The library as a Rust test uses it. The executable of these tests is the program that the library runs.

use std::panic::catch_unwind;

#[test]
#[ignore = "needs a sandbox"]
fn a_rust_test_in_a_sandbox_passes_if_the_verdict_is_valid() {
    let out = crate::folder();
    let out = out.path().display();
    whitewater::test(&format!(
        "--nodes 3 --nemesis kill --network sandbox --rate 150 --time-limit 3s --seed 3 --out {out}"
    ));
}

#[test]
fn a_rust_test_fails_with_the_violation_and_the_path_of_the_report() {
    let out = crate::folder_in_memory();
    let out = out.path().display();
    // The traces show this bug at the first commit, whatever the timing.
    let options = format!("--bug ack-before-quorum --fail-fast --seed 3 --out {out}");
    let failure = catch_unwind(|| whitewater::test(&options)).expect_err("the system has a bug");
    let message = failure.downcast_ref::<String>().expect("a message");
    for part in ["✗ INVALID", &format!("{out}/"), "report.html"] {
        assert!(message.contains(part), "{part} is missing in {message}");
    }
}
