//! Reports as runtimes print them. `FUNCTION` stands for a function of the system, and `NUMBER` for a line or an address.

use super::*;
use crate::mask::{masked, plain};
use proptest::{prelude::*, test_runner::RngSeed};

/// Each report with its masked message and its frames.
pub(crate) const REPORTS: &[(&str, &str, &str)] = &[
    (
        "Traceback (most recent call last):\n  File \"/NUMBER/a.py\", line NUMBER, in apply\n    load('x')\n    ^^^^^^^^^\n  \
         File \"/NUMBER/a.py\", line 2, in FUNCTION\n    return json.loads(t)\n  \
         File \"/usr/lib/python3.11/json/__init__.py\", line 346, in loads\n    return decode(s)\n\
         json.decoder.JSONDecodeError: Expecting value: line NUMBER",
        "json.decoder.JSONDecodeError: Expecting value: line #",
        "append (a.py), apply (a.py)",
    ),
    (
        "Traceback (most recent call last):\n  File \"a.py\", line 1, in find\nKeyError: 'term'\n\n\
         During handling of the above exception, another exception occurred:\n\n\
         Traceback (most recent call last):\n  File \"a.py\", line NUMBER, in FUNCTION\nAssertionError",
        "AssertionError",
        "append (a.py)",
    ),
    (
        "Traceback (most recent call last):\n  File \"a.py\", line NUMBER, in FUNCTION\nKeyError: 'term'\n\n\
         The above exception was the direct cause of the following exception:\n\n\
         Traceback (most recent call last):\n  File \"a.py\", line 9, in main\nRuntimeError: a worker failed",
        "KeyError: 'term'",
        "append (a.py)",
    ),
    (
        "Traceback (most recent call last):\n  File \"a.py\", line 1, in connect\nOSError: refused\n\n\
         The above exception was the direct cause of the following exception:\n\n\
         Traceback (most recent call last):\n  File \"a.py\", line 2, in ask\nConnectionError: no server\n\n\
         During handling of the above exception, another exception occurred:\n\n\
         Traceback (most recent call last):\n  File \"a.py\", line NUMBER, in FUNCTION\nValueError: money lost",
        "ValueError: money lost",
        "append (a.py)",
    ),
    (
        "  + Exception Group Traceback (most recent call last):\n  |   File \"a.py\", line 9, in main\n  \
         | ExceptionGroup: unhandled errors in a TaskGroup (1 sub-exception)\n  +-+---------------- 1 ----------------\n    \
         | Traceback (most recent call last):\n    |   File \"a.py\", line NUMBER, in FUNCTION\n    |     load()\n    \
         | KeyError: 'term'\n    +------------------------------------",
        "KeyError: 'term'",
        "append (a.py)",
    ),
    (
        "Traceback (most recent call last):\n  File \"a.py\", line NUMBER, in FUNCTION\nRuntimeError:\nno log",
        "RuntimeError: no log",
        "append (a.py)",
    ),
    (
        "15:M 26 Dec 2026 18:01:15.832 # Guru Meditation: no log\n\n------ STACK TRACE ------\n\nBacktrace:\n\
         server *:7001(FUNCTION+0xNUMBER)[0x55b1]\nserver *:7001(+0x13c334)[0x55b2]\nserver *:7001(call+0xdb)[0x55b3]\n\
         /lib/libc.so.6(__libc_start_main+0x85)[0x7f23]",
        "Guru Meditation: no log",
        "append, call",
    ),
    (
        "panic: no log\n\ngoroutine 1 [running]:\ngo.uber.org/zap.(*Logger).Panic(0x1)\n\t/gocode/src/go.uber.org/zap/a.go:1\n\
         example.org/db.FUNCTION()\n\t/gocode/src/example.org/db/a.go:NUMBER",
        "panic: no log",
        "db.append",
    ),
    (
        "Fatal Python error: Segmentation fault\n\nCurrent thread 0xNUMBER (most recent call first):\n  \
         File \"/app/a.py\", line NUMBER in FUNCTION",
        "Fatal Python error: Segmentation fault",
        "append (a.py)",
    ),
    (
        "panic: runtime error: invalid memory address or nil pointer dereference\n\
         [signal SIGSEGV: segmentation violation code=0x1 addr=0x0 pc=0xNUMBER]\n\ngoroutine NUMBER [running]:\n\
         example.org/db/log.(*Log).FUNCTION(0x0?)\n\t/NUMBER/log/log.go:NUMBER\nmain.main()\n\t/NUMBER/a.go:6 +0x56",
        "panic: runtime error: invalid memory address or nil pointer dereference",
        "log.Log.append, main.main",
    ),
    (
        "2026/12/26 17:04:27 http: panic serving 127.0.0.1:NUMBER: no log\ngoroutine 5 [running]:\n\
         net/http.(*conn).serve.func1()\n\t/usr/lib/go-1.19/src/net/http/server.go:1850 +0xbf\n\
         panic({0x66a280, 0x736410})\n\t/usr/lib/go-1.19/src/runtime/panic.go:890 +0x262\n\
         main.FUNCTION.funcNUMBER({0x4b3a00?, 0xc000078000?}, 0x7f3adc7b9778?)\n\t/app/a.go:6 +0x27\n\
         net/http.HandlerFunc.ServeHTTP(0x0?)\n\t/usr/lib/go-1.19/src/net/http/server.go:2109 +0x2f",
        "panic: no log",
        "main.append",
    ),
    (
        "panic: no log [recovered]\n\tpanic: no log\n\ngoroutine 1 [running]:\nmain.guard()\n\t/app/a.go:3\n\
         panic({0x1})\n\t/go/src/runtime/panic.go:9\nzap.a()\n\t/go/pkg/mod/zap/a.go:1\nzap.b()\n\t/go/pkg/mod/zap/a.go:1\n\
         zap.c()\n\t/go/pkg/mod/zap/a.go:1\nzap.d()\n\t/go/pkg/mod/zap/a.go:1\nmain.FUNCTION(...)\n\t/app/a.go:NUMBER",
        "panic: no log",
        "zap.a, zap.b, zap.c, main.append",
    ),
    (
        "thread '<unnamed>' (NUMBER) panicked at /NUMBER/a.rs:NUMBER:67:\ncalled `Option::unwrap()` on a `None` value\n\
         stack backtrace:\n   0: __rustc::rust_begin_unwind\n             at /rustc/59/library/std/src/panicking.rs:689:5\n   \
         1:     0x55d1 - core[c1f1]::option::unwrap_failed\n   2:     0xNUMBER - a::Log::FUNCTION::hf7b8d2172500c4d0\n   \
         3: a::main::{{closure}}\n             at ./a.rs:3:1\n\n\
         thread 'main' (7) panicked at a.rs:3:93:\ncalled `Result::unwrap()` on an `Err` value: Any { .. }",
        "called `Option::unwrap()` on a `None` value",
        "a.rs, a::Log::append, a::main",
    ),
    ("thread 'main' panicked at 'no log', src/FUNCTION.rs:NUMBER:5", "no log", "append.rs"),
    (
        "Exception in thread \"pool-NUMBER\" java.lang.RuntimeException: no start\n\tat A.main(A.java:1)\n\
         Caused by: java.lang.NullPointerException\n\tat java.base/java.util.A.a(A.java:6)\n\tat java.base/java.util.A.b(A.java:6)\n\
         \tat java.base/java.util.A.c(A.java:6)\n\tat app//db.Log.FUNCTION(Log.java:NUMBER)\n\
         \tat db.A.lambda$main$NUMBER(A.java:1)\n\t... 1 more",
        "java.lang.NullPointerException",
        "db.Log.append, db.A.lambda$main",
    ),
    (
        "/NUMBER/a.js:NUMBER\n  return e.term\n           ^\n\nTypeError: Cannot read properties of undefined (reading 'term')\n    \
         at Log.FUNCTION (/NUMBER/a.js:NUMBER:32)\n    at Array.forEach (<anonymous>)\n    \
         at Timeout.apply [as _onTimeout] (/NUMBER/a.js:2:31)\n    at listOnTimeout (node:internal/timers:581:17)\n\n\
         Node.js v20.20.2",
        "TypeError: Cannot read properties of undefined (reading 'term')",
        "Log.append (a.js), Timeout.apply (a.js)",
    ),
    (
        "/usr/lib/ruby/3.1.0/set.rb:5:in `fetch': key not found: :term (KeyError)\n\
         \tfrom /NUMBER/a.rb:NUMBER:in `block in FUNCTION'\n\tfrom a.rb:9:in '<main>'",
        "key not found: :term (KeyError)",
        "append (a.rb), <main> (a.rb)",
    ),
    (
        "c: /NUMBER/a.cc:NUMBER: void db::FUNCTION(int): Assertion `index > last' failed.",
        "Assertion `index > last' failed.",
        "db::append (a.cc)",
    ),
    (
        "==NUMBER==ERROR: AddressSanitizer: heap-use-after-free on address 0xNUMBER at pc 0x7fd1\nWRITE of size 2\n    \
         #0 0x7fd1 in __interceptor_memcpy ../../src/libsanitizer/sanitizer_common/interceptors.inc:827\n    \
         #1 0xNUMBER in db::FUNCTION(int) /NUMBER/a.cc:NUMBER\n    #2 0x5632 in main /NUMBER/a.cc:6\n    \
         #3 0x5632 in _start (/app/c+0x1160)\n\nfreed by thread T0 here:\n    #0 0x7fd1 in drop /app/a.cc:1",
        "AddressSanitizer: heap-use-after-free",
        "db::append, main",
    ),
    (
        "/NUMBER/FUNCTION.cc:NUMBER:197: runtime error: shift exponent NUMBER is too large",
        "shift exponent # is too large",
        "append.cc",
    ),
    (
        "=CRASH REPORT==== 26-Dec-2026::17:04:NUMBER ===\n  crasher:\n    pid: <0.NUMBER.0>\n    \
         exception error: no match of right hand side value undefined\n      \
         in function  db_log:FUNCTION/2 (src/db_log.erl, line NUMBER)\n      \
         in call from gen_server:try_dispatch/4 (gen_server.erl, line 1123)",
        "exception error: no match of right hand side value undefined",
        "db_log:append/2",
    ),
    (
        "23:46:28 UTC - mysqld got signal 11 ;\nThread pointer: 0xNUMBER\nstack_bottom = NUMBER thread_stack 0x100000\n\
         /bin/mysqld(handle_fatal_signal+0xa6) [0xNUMBER]\n/lib/libc.so.6(+0x3c050) [0x7f2a]\n\
         /bin/mysqld(Log::FUNCTION(THD*, bool) const+0xNUMBER) [0x55aa]\n\nTrying to get some variables.",
        "got signal 11",
        "Log::append",
    ),
];

fn lines(text: &str) -> Vec<String> {
    text.lines().map(plain).collect()
}

/// Returns the masked message and the frames of the crash that has ended a process with this output.
pub fn cause(output: &str) -> Option<(String, String)> {
    Report::fatal(&lines(output)).map(|report| (masked(&report.message), report.frames.join(", ")))
}

#[test]
fn a_crash_is_known_by_its_message_and_its_own_frames_in_each_language() {
    for (report, message, frames) in REPORTS {
        for (function, number, end) in [("append", "12", "\n"), ("append", "907", "\r\n"), ("vote", "12", "\n")] {
            let text = report.replace("FUNCTION", function).replace("NUMBER", number).replace('\n', end);
            let expected = Some(((*message).to_owned(), frames.replace("append", function)));
            assert_eq!(cause(&format!("started\n{text}\nbye")), expected, "{text}");
            let all = lines(&text);
            assert!(mark(&all[0]).or(mark_of_lines(&all, 0)).is_some(), "{text}");
            let needed = Report::at(&all, 0).expect("a report").lines.into_iter().map(|at| &*all[at]);
            assert_eq!(cause(&needed.collect::<Vec<_>>().join("\n")), expected, "the needed lines of {text}");
        }
    }
}

#[test]
fn the_marks_match_reports_and_no_harmless_line() {
    for line in [
        "fatal error: concurrent map writes",
        "2026/12/26 17:04:27 panic: no log",
        "thread 'main' (23034) has overflowed its stack",
        "fatal runtime error: stack overflow, aborting",
        "terminate called after throwing an instance of 'std::runtime_error'",
        "*** stack smashing detected ***: terminated",
        "free(): invalid pointer",
        "F1226 17:04:27.123456    77 log.cc:12] Check failed: index > 0",
        "WARNING: ThreadSanitizer: data race (pid=7)",
        "TRAP: failed Assert(\"lsn > 0\"), File: \"xlog.c\", Line: 7, PID: 9",
        "81:M 26 Dec 2026 04:36:09.976 # === ASSERTION FAILED ===",
        "java.lang.OutOfMemoryError: Java heap space",
        "2026-12-26 17:04:27 ERROR [pool-1] db.Log - stopped: java.lang.OutOfMemoryError: Metaspace",
        "# A fatal error has been detected by the Java Runtime Environment:",
        "FATAL ERROR: Reached heap limit Allocation failed - JavaScript heap out of memory",
    ] {
        assert!(mark(line).is_some() && Report::at(&lines(line), 0).is_some(), "{line}");
    }
    for line in [
        "WARN non-fatal error: the peer is slow",
        "2026/12/26 17:04:27 recovered from a fatal error: none",
        "INFO on_panic: restart",
        "kernel.panic: 0",
        "panic: disabled",
        "Health Check failed: timeout",
        "Assertion checks: 12 passed, 0 failed",
        "the user's script failed: runtime error: no such table",
        "17:04:27: runtime error: no such table",
        "Exception in thread pool handled",
        "flags: -XX:+ExitOnOutOfMemoryError -ea java.lang.AssertionErrorHandler",
        "WARNING: AddressSanitizer is enabled",
        "will not terminate called procedures",
        "Node.js v20.20.2",
    ] {
        assert_eq!(mark(line), None, "{line}");
    }
}

#[test]
fn a_last_line_explains_the_exit_code_1_unless_the_process_prints_such_lines_all_the_time() {
    let said = |output: &str, status| last_error(&lines(output), status).map(str::to_owned);
    assert_eq!(said("put 1\ntocommit is out of range", "1").as_deref(), Some("tocommit is out of range"));
    assert_eq!([said("put 1\nget 2\nput 3", "1"), said("ready", "3"), said("ready", "SIGSEGV")], [None, None, None]);
}

#[test]
fn an_exception_is_caught_if_its_stack_begins_in_the_function_that_has_logged_it() {
    let is_caught = |before: &str, function: &str| {
        is_logged(
            &lines(&format!("{before}\nTraceback (most recent call last):\n  File \"a.py\", line 1, in {function}")),
            1,
        )
    };
    assert!(is_caught("ERROR:root:the peer is gone", "dial"));
    assert!(!is_caught("ERROR:root:the peer is gone", "<module>") && !is_caught("future: <Task>", "dial"));
    assert!(!is_caught("ERROR unhandled exception", "serve"));
    let logged = "ERROR gone\nTraceback (most recent call last):\n  File \"a.py\", line 1, in dial\nKeyError: 1";
    assert!(cause(logged).is_some() && cause(&format!("{logged}\nfatal: no log")).is_none());
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), cases: 1000, ..ProptestConfig::default() })]
    #[test]
    fn any_mix_of_parts_of_reports_is_read_without_a_panic(
        parts in prop::collection::vec((0..REPORTS.len(), 0..12_usize, 1..8_usize, 0..120_usize, "[é: (]{0,2}"), 1..4)
    ) {
        let mut all = Vec::new();
        for (report, skipped, taken, length, noise) in parts {
            let lines = lines(&REPORTS[report].0.replace("NUMBER", "7"));
            all.extend(lines.into_iter().skip(skipped.saturating_sub(6)).take(taken));
            all.last_mut().into_iter().for_each(|line| *line = noise.chars().chain(line.chars().take(length)).collect());
        }
        Report::fatal(&all);
        for at in 0..all.len() {
            let Some(report) = Report::at(&all, at) else { continue };
            prop_assert!(at < report.end && report.end <= all.len() && report.lines.iter().all(|&line| line < report.end));
        }
    }
}
