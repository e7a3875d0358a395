<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="nextest-run" tests="4" failures="4" errors="0" uuid="5e5ba595-525f-4e2f-b625-fe4bfd9328f9" timestamp="2027-01-07T22:45:34.866+00:00" time="0.216">
    <testsuite name="shop::bin/shop" tests="4" disabled="0" errors="0" failures="4">
        <testcase name="down_result" classname="shop::bin/shop" timestamp="2027-01-07T22:45:34.966+00:00" time="0.039">
            <failure message="Error: Os { code: 111, kind: ConnectionRefused, message: &quot;Connection refused&quot; }" type="test failure with exit code 101">Error: Os { code: 111, kind: ConnectionRefused, message: &quot;Connection refused&quot; }</failure>
            <system-out>
running 1 test
test down_result ... FAILED

failures:

failures:
    down_result

test result: FAILED. 0 passed; 1 failed; 0 ignored; 0 measured; 6 filtered out; finished in 0.01s

</system-out>
            <system-err>Error: Os { code: 111, kind: ConnectionRefused, message: &quot;Connection refused&quot; }
</system-err>
        </testcase>
        <testcase name="down_cause" classname="shop::bin/shop" timestamp="2027-01-07T22:45:34.968+00:00" time="0.054">
            <failure message="Error: no order" type="test failure with exit code 101">Error: no order

Caused by:
    Connection refused (os error 111)</failure>
            <system-out>
running 1 test
test down_cause ... FAILED

failures:

failures:
    down_cause

test result: FAILED. 0 passed; 1 failed; 0 ignored; 0 measured; 6 filtered out; finished in 0.02s

</system-out>
            <system-err>Error: no order

Caused by:
    Connection refused (os error 111)
</system-err>
        </testcase>
        <testcase name="down_unwrap" classname="shop::bin/shop" timestamp="2027-01-07T22:45:35.022+00:00" time="0.046">
            <failure message="thread &apos;down_unwrap&apos; (13460) panicked at shop.rs:19:15" type="test failure with exit code 101">thread &apos;down_unwrap&apos; (13460) panicked at shop.rs:19:15:
called `Result::unwrap()` on an `Err` value: Os { code: 111, kind: ConnectionRefused, message: &quot;Connection refused&quot; }
note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace</failure>
            <system-out>
running 1 test
connecting
test down_unwrap ... FAILED

failures:

failures:
    down_unwrap

test result: FAILED. 0 passed; 1 failed; 0 ignored; 0 measured; 6 filtered out; finished in 0.02s

</system-out>
            <system-err>
thread &apos;down_unwrap&apos; (13460) panicked at shop.rs:19:15:
called `Result::unwrap()` on an `Err` value: Os { code: 111, kind: ConnectionRefused, message: &quot;Connection refused&quot; }
note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace
</system-err>
        </testcase>
        <testcase name="down_thread" classname="shop::bin/shop" timestamp="2027-01-07T22:45:35.016+00:00" time="0.065">
            <failure message="thread &apos;down_thread&apos; (13461) panicked at shop.rs:34:54" type="test failure with exit code 101">thread &apos;down_thread&apos; (13461) panicked at shop.rs:34:54:
called `Result::unwrap()` on an `Err` value: Any { .. }</failure>
            <system-out>
running 1 test
test down_thread ... FAILED

failures:

failures:
    down_thread

test result: FAILED. 0 passed; 1 failed; 0 ignored; 0 measured; 6 filtered out; finished in 0.01s

</system-out>
            <system-err>
thread &apos;&lt;unnamed&gt;&apos; (13462) panicked at shop.rs:34:37:
called `Result::unwrap()` on an `Err` value: Os { code: 111, kind: ConnectionRefused, message: &quot;Connection refused&quot; }
note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace

thread &apos;down_thread&apos; (13461) panicked at shop.rs:34:54:
called `Result::unwrap()` on an `Err` value: Any { .. }
</system-err>
        </testcase>
    </testsuite>
</testsuites>
