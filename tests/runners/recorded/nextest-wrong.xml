<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="nextest-run" tests="3" skipped="0" failures="3" errors="0" uuid="0557d8d4-9a01-40bc-a4ee-3ac090500411" timestamp="2027-01-01T19:42:02.130+00:00" time="0.033">
    <testsuite name="shop::bin/shop" tests="3" skipped="0" errors="0" failures="3">
        <testcase name="wrong_source" classname="shop::bin/shop" timestamp="2027-01-01T19:42:02.130+00:00" time="0.020">
            <failure message="thread &apos;wrong_source&apos; (1907) panicked at shop.rs:46:5" type="test failure with exit code 101">thread &apos;wrong_source&apos; (1907) panicked at shop.rs:46:5:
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
thread &apos;wrong_source&apos; (1907) panicked at shop.rs:46:5:
assertion failed: refused == 4
note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace
</system-err>
        </testcase>
        <testcase name="wrong_refused" classname="shop::bin/shop" timestamp="2027-01-01T19:42:02.131+00:00" time="0.025">
            <failure message="thread &apos;wrong_refused&apos; (1908) panicked at shop.rs:40:5" type="test failure with exit code 101">thread &apos;wrong_refused&apos; (1908) panicked at shop.rs:40:5:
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
thread &apos;wrong_refused&apos; (1908) panicked at shop.rs:40:5:
assertion `left == right` failed
  left: &quot;paid&quot;
 right: &quot;refused&quot;
note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace
</system-err>
        </testcase>
        <testcase name="wrong_then_error" classname="shop::bin/shop" timestamp="2027-01-01T19:42:02.151+00:00" time="0.011">
            <failure message="thread &apos;wrong_then_error&apos; (1910) panicked at shop.rs:52:15" type="test failure with exit code 101">thread &apos;wrong_then_error&apos; (1910) panicked at shop.rs:52:15:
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
thread &apos;&lt;unnamed&gt;&apos; (1911) panicked at shop.rs:51:35:
got 3, want 4
note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace

thread &apos;wrong_then_error&apos; (1910) panicked at shop.rs:52:15:
called `Result::unwrap()` on an `Err` value: Os { code: 111, kind: ConnectionRefused, message: &quot;Connection refused&quot; }
</system-err>
        </testcase>
    </testsuite>
</testsuites>
