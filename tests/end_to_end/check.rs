//! Tests of `whitewater check` and `export` with small histories, including exit codes and the complete output. The
//! text files in the folder `check` contain the cases and explain their format.

use super::{stderr, stdout, whitewater};
use flate2::{Compression, write::GzEncoder};
use std::{fs, io::Write as _, process::Stdio};

/// A history with the command that reads it and the expected result.
struct Case<'a> {
    title: &'a str,
    arguments: Vec<&'a str>,
    history: &'a str,
    /// The exit code and the output.
    expected: &'a str,
}

fn cases(text: &str) -> Vec<Case<'_>> {
    let blocks = text.split("\n# ").skip(1);
    let cases = blocks.map(|block| {
        let (title, rest) = block.split_once("\n$ ").expect("a command after `$`");
        let (command, rest) = rest.split_once('\n').expect("a history");
        let (history, expected) = rest.split_once("\n= ").expect("an exit code after `=`");
        Case { title, arguments: command.split(' ').collect(), history, expected: expected.trim_end() }
    });
    cases.collect()
}

fn all_is_as_written(text: &str) {
    let cases = cases(text);
    assert!(cases.len() > 4, "only {} cases", cases.len());
    for Case { title, arguments, history, expected } in cases {
        let folder = crate::folder();
        fs::write(folder.path().join(arguments[1]), format!("{history}\n")).expect("written");
        let output = whitewater().args(arguments).current_dir(folder.path()).output().expect("the program starts");
        let code = output.status.code().expect("an exit code");
        assert_eq!(format!("{code}\n{}{}", stdout(&output), stderr(&output)).trim_end(), expected, "{title}");
    }
}

#[test]
fn histories_are_read_as_they_are_meant() {
    all_is_as_written(include_str!("check/reading.txt"));
}

#[test]
fn each_model_judges_what_its_histories_show() {
    all_is_as_written(include_str!("check/models.txt"));
}

#[test]
fn a_history_is_judged_by_its_promise() {
    all_is_as_written(include_str!("check/promises.txt"));
}

#[test]
fn histories_are_written_as_others_read_them() {
    all_is_as_written(include_str!("check/export.txt"));
}

#[test]
fn the_verdict_does_not_depend_on_how_a_file_was_saved() {
    let text = include_str!("../../examples/history.edn");
    let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
    gzip.write_all(text.as_bytes()).expect("compressed");
    let forms = [
        ("as it is", text.as_bytes().to_vec()),
        ("with a byte-order mark", [b"\xEF\xBB\xBF", text.as_bytes()].concat()),
        ("with a blank line at the end", format!("{text}\n").into_bytes()),
        ("with the line ends of Windows", text.replace('\n', "\r\n").into_bytes()),
        ("in UTF-16", [0xFEFF].into_iter().chain(text.encode_utf16()).flat_map(u16::to_le_bytes).collect()),
        ("compressed", gzip.finish().expect("compressed")),
    ];
    let expected = "INVALID history.edn  1 of 1 keys not linearizable\n\n  process 2 read 1 from the register at 0.008 s although \
                    process 1's write of 2 had been acknowledged at 0.006 s; process 0's write of 1 had been acknowledged before \
                    that, at 0.003 s\n";
    for (form, bytes) in forms {
        let folder = crate::folder();
        fs::write(folder.path().join("history.edn"), bytes).expect("written");
        let output = whitewater().args(["check", "history.edn"]).current_dir(folder.path()).output().expect("it runs");
        assert_eq!((output.status.code(), stderr(&output).as_str()), (Some(1), ""), "{form}");
        assert!(stdout(&output).starts_with(expected), "{form}: {}", stdout(&output));
    }
}

#[test]
fn messages_of_raft_may_be_compressed_or_piped_and_keep_the_memory_limit() {
    let append = |src: &str, dest: &str| {
        format!(
            r#"{{"src": "{src}", "dest": "{dest}", "term": 1, "prev_log_index": 0, "prev_log_term": 0, "entries": []}}"#
        )
    };
    let two_leaders = format!("{}\n{}\n", append("n1", "n2"), append("n2", "n1"));
    let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
    gzip.write_all(two_leaders.as_bytes()).expect("compressed");
    let gzip = gzip.finish().expect("compressed");
    let long = two_leaders.clone() + &" ".repeat(3 << 20);
    let folder = crate::folder();
    let file = folder.path().join("messages");
    for (bytes, arguments, code, says) in [
        (&gzip[..], "messages", 1, "both led term 1"),
        (&gzip[..], "-", 1, "both led term 1"),
        (&gzip[..gzip.len() - 4], "messages", 254, "--truncated"),
        (&gzip[..gzip.len() - 4], "messages --truncated", 1, "both led term 1"),
        (long.as_bytes(), "messages --memory 1000", 2, "--memory allows more"),
    ] {
        fs::write(&file, bytes).expect("written");
        let mut command = whitewater();
        command.args(["check", "--model", "raft-messages"]).args(arguments.split(' ')).current_dir(folder.path());
        let output = command.stdin(fs::File::open(&file).expect("a file")).output().expect("it runs");
        let said = stdout(&output) + &stderr(&output);
        assert!(output.status.code() == Some(code) && said.contains(says), "{arguments}: {said}");
    }
}

#[test]
fn what_comes_through_a_pipe_is_read_once_and_whole() {
    // The violation is at the beginning, followed by many more events than fit into a pipe.
    let event = |kind: &str, f: &str, value: u64| format!("{{:process 0, :type :{kind}, :f :{f}, :value {value}}}\n");
    let writes = (1..3_000).map(|value| event("invoke", "write", value) + &event("ok", "write", value));
    let history = "{:process 0, :type :invoke, :f :read}\n".to_owned()
        + &event("ok", "read", 99_999)
        + &writes.collect::<String>();
    for name in ["-", "/dev/stdin"] {
        let mut check =
            whitewater().args(["check", name]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("it runs");
        check.stdin.take().expect("a pipe").write_all(history.as_bytes()).expect("it is read");
        let output = check.wait_with_output().expect("it ends");
        assert_eq!(output.status.code(), Some(1), "{name}");
        assert!(stdout(&output).contains("read 99999 from"), "{name}: {}", stdout(&output));
    }
}

/// The traces of two nodes that found a cluster and then both become leader of term 1.
const TRACES: [&str; 2] = [
    r#"{"t":1000000,"e":"start","version":2,"node":"a","term":0,"vote":null,"last":0,"hash":"0000000000000000"}
{"t":2000000,"e":"role","role":"candidate","term":1}
{"t":3000000,"e":"vote","term":1,"for":"a"}
{"t":4000000,"e":"role","role":"leader","term":1}
"#,
    r#"{"t":1000000,"e":"start","version":2,"node":"b","term":0,"vote":null,"last":0,"hash":"0000000000000000"}
{"t":3500000,"e":"vote","term":1,"for":"a"}
{"t":5000000,"e":"role","role":"leader","term":1}
"#,
];

#[test]
fn the_traces_of_any_raft_are_judged_together() {
    let folder = crate::folder();
    let check = |traces: [&str; 2], options: &[&str]| {
        for (name, trace) in ["a.jsonl", "b.jsonl"].into_iter().zip(traces) {
            fs::write(folder.path().join(name), trace).expect("written");
        }
        let mut command = whitewater();
        command.args(["check", "--model", "raft-trace", "a.jsonl", "b.jsonl"]).args(options);
        let output = command.current_dir(folder.path()).output().expect("it runs");
        (output.status.code().expect("an exit code"), stdout(&output) + &stderr(&output))
    };
    let (code, text) = check(TRACES, &[]);
    assert!(code == 1 && text.contains("Election Safety") && text.contains("term 1"), "{code}: {text}");
    let whole = TRACES[1].lines().take(2).collect::<Vec<_>>().join("\n");
    let (code, text) = check([TRACES[0], &whole], &[]);
    assert!(code == 0 && text.starts_with("VALID   a.jsonl, b.jsonl  every property"), "{code}: {text}");
    let refused = [
        ([TRACES[0], TRACES[0]], "", "b.jsonl: another file is a trace of a, too"),
        ([TRACES[0], "{}\n{}\n"], "", "b.jsonl: line 1 is not a line of a trace: missing field `t`"),
        ([TRACES[0], ""], "", "b.jsonl: a trace begins with `start`"),
        (TRACES, "--initial=1", "raft-trace knows no initial value"),
    ];
    for (traces, option, why) in refused {
        let (code, text) = check(traces, if option.is_empty() { &[] } else { std::slice::from_ref(&option) });
        assert!(code == 254 && text.contains(why), "{code}: {text}");
    }
}
