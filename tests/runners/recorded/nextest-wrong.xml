<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="nextest-run" tests="3" failures="3" errors="0" uuid="1dede7bf-6d91-49fa-bc4c-c317b6f6d399" timestamp="2027-01-07T22:45:35.714+00:00" time="0.102">
    <testsuite name="shop::bin/shop" tests="3" disabled="0" errors="0" failures="3">
        <testcase name="wrong_source" classname="shop::bin/shop" timestamp="2027-01-07T22:45:35.716+00:00" time="0.017">
            <failure message="thread &apos;wrong_source&apos; (13539) panicked at shop.rs:46:5" type="test failure with exit code 101">thread &apos;wrong_source&apos; (13539) panicked at shop.rs:46:5:
assertion failed: refused == 4
note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace</failure>
            <system-out>
running 1 test
test wrong_source ... FAILED

failures:

failures:
    wrong_source

test result: FAILED. 0 passed; 1 failed; 0 ignored; 0 measured; 6 filtered out; finished in 0.00s

</system-out>
            <system-err>
thread &apos;wrong_source&apos; (13539) panicked at shop.rs:46:5:
assertion failed: refused == 4
note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace
</system-err>
        </testcase>
        <testcase name="wrong_then_error" classname="shop::bin/shop" timestamp="2027-01-07T22:45:35.736+00:00" time="0.018">
            <failure message="thread &apos;wrong_then_error&apos; (13541) panicked at shop.rs:52:15" type="test failure with exit code 101">thread &apos;wrong_then_error&apos; (13541) panicked at shop.rs:52:15:
called `Result::unwrap()` on an `Err` value: Os { code: 111, kind: ConnectionRefused, message: &quot;Connection refused&quot; }</failure>
            <system-out>
running 1 test
test wrong_then_error ... FAILED

failures:

failures:
    wrong_then_error

test result: FAILED. 0 passed; 1 failed; 0 ignored; 0 measured; 6 filtered out; finished in 0.00s

</system-out>
            <system-err>
thread &apos;&lt;unnamed&gt;&apos; (13542) panicked at shop.rs:51:35:
got 3, want 4
note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace

thread &apos;wrong_then_error&apos; (13541) panicked at shop.rs:52:15:
called `Result::unwrap()` on an `Err` value: Os { code: 111, kind: ConnectionRefused, message: &quot;Connection refused&quot; }
</system-err>
        </testcase>
        <testcase name="wrong_refused" classname="shop::bin/shop" timestamp="2027-01-07T22:45:35.716+00:00" time="0.100">
            <failure message="thread &apos;wrong_refused&apos; (13543) panicked at shop.rs:40:5" type="test failure with exit code 101">thread &apos;wrong_refused&apos; (13543) panicked at shop.rs:40:5:
assertion `left == right` failed
  left: &quot;paid&quot;
 right: &quot;refused&quot;
note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace</failure>
            <system-out>
running 1 test
Err(Os { code: 111, kind: ConnectionRefused, message: &quot;Connection refused&quot; })
test wrong_refused ... FAILED

failures:

failures:
    wrong_refused

test result: FAILED. 0 passed; 1 failed; 0 ignored; 0 measured; 6 filtered out; finished in 0.01s

</system-out>
            <system-err>
thread &apos;wrong_refused&apos; (13543) panicked at shop.rs:40:5:
assertion `left == right` failed
  left: &quot;paid&quot;
 right: &quot;refused&quot;
note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace
</system-err>
        </testcase>
    </testsuite>
</testsuites>
