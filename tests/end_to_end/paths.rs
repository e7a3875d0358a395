//! The timeline of a replay, and what `explain` takes from it.

use super::{assert_exit, small_system::SmallSystem, whitewater};
use std::{fs, os::unix::fs::PermissionsExt, process::Command};

/// n1 takes the writes, and passes them on to n2 in the form of `SEND`. Each node answers reads from its own log.
const PRIMARY: &str = r#"
local = on_disk()
def answer(request):
    if request["type"] == "copy":
        return local(RECEIVE)
    if request["type"] == "read":
        return local(request)
    if NAME != "n1":
        return error(11, "not the primary")
    reply = local(request)
    link.sendto(json.dumps({"type": "copy", "of": SEND}).encode() + b"\n\xff\x00</table><img src=x onerror=alert(1)>", (HOSTS[1], 7001))
    time.sleep(0.005)
    return reply
link = socket.socket(type=socket.SOCK_DGRAM)
link.bind(("", 7001))
def follow():
    while True:
        answer(json.loads(link.recv(999).split(b"\n")[0]))
threading.Thread(target=follow, daemon=True).start()
print("</script><img src=x> up", NAME, flush=True)
serve(answer)
"#;
const OPTIONS: &str = "--nodes 2 --workload set --schedule faults.toml --time-limit 3s";

fn with_lost_message(send: &str, receive: &str) -> SmallSystem {
    let system = SmallSystem::new(&PRIMARY.replace("SEND", send).replace("RECEIVE", receive)).faults(&[
        "nemesis = 'pause', nodes = ['n1'], start = '200ms', duration = '50ms'",
        "nemesis = 'partition', nodes = ['n2'], start = '1s', duration = '1s'",
    ]);
    system.simulate(OPTIONS, 1);
    system
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part}: {text}");
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_write_is_followed_to_the_link_that_drops_it_after_one_replay() {
    let system = with_lost_message("request", "request['of']");
    assert!(!system.folder().join("runs/latest/paths.json").exists(), "a test records no payloads");
    let said = system.run("explain --budget 20m", 0);
    assert_eq!(said.matches("replaying the run").count(), 1, "{said}");
    assert_has(
        &said,
        &["n1 had written it to a file; it had not been seen at n2", "which did not read it: the link was cut"],
    );
    assert_has(&said, &["the write had not been seen at n2", "You can ignore 1 other fault"]);
    let again = system.run("explain", 0);
    assert!(said.ends_with(&again) && !again.contains("pause"), "{again}");
    let page = fs::read_to_string(system.folder().join("runs/latest/report.html")).expect("a page");
    assert!(page.contains("··&lt;/table&gt;&lt;img"), "the page shows payloads as text");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn encoded_messages_are_not_called_lost_or_unsent() {
    let system = with_lost_message("json.dumps(request).encode().hex()", "json.loads(bytes.fromhex(request['of']))");
    let said = system.run("explain --budget 20m", 0);
    assert!(said.contains("Not seen does not mean not sent") && !said.contains("did not read"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_one_addition_that_is_forwarded_twice_is_found_among_its_equals() {
    let server = r#"
sums, seen = {}, []
log = os.open(DATA + "/log", os.O_WRONLY | os.O_APPEND | os.O_CREAT)
def answer(request):
    if NAME != "n1":
        seen.extend([1] * ("delta" in request))
        if "delta" in request and len(seen) == 5:
            ask(HOSTS[0], request)
        return ask(HOSTS[0], request)
    os.write(log, json.dumps(request).encode())
    sums[request["key"]] = sums.get(request["key"], 0) + request.get("delta", 0)
    return {"value": sums[request["key"]]}
serve(answer)
"#;
    let system = SmallSystem::new(server).replace("system.toml", r#""add""#, r#""add-and-get""#);
    // The client of n2 mostly reads, and adds only once or twice a second.
    system.simulate("--nodes 2 --workload counter --nemesis none --time-limit 12s", 1);
    let said = system.run("explain --budget 20m", 0);
    assert_has(&said, &["once, to n2, but n1 appended it to log at", "In between, it got it from n2"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_copy_that_a_power_failure_takes_is_named() {
    let system = SmallSystem::new("serve(on_disk(sync=lambda log: None))")
        .faults(&["nemesis = 'power', kind = 'whole', sync = 0, nodes = ['n1'], start = '1s', duration = '100ms'"]);
    system.simulate("--workload set --schedule faults.toml --time-limit 3s", 1);
    let said = system.run("explain --budget 20m", 0);
    assert_has(&said, &["n1 had written it to log without a sync", "the disk of n1 lost the write to log"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_log_that_has_each_value_many_times_is_not_blamed_for_a_duplicate() {
    let server = r#"
values = {}
log = os.open(DATA + "/pages", os.O_WRONLY | os.O_APPEND | os.O_CREAT)
def answer(request):
    reply = execute(values, request)
    os.write(log, json.dumps(values).encode())
    found = reply.get("value") or []
    return {"value": found + found[:1]} if len(found) > 3 else reply
serve(answer)
"#;
    let system = SmallSystem::new(server);
    system.simulate("--workload set --nemesis none --time-limit 1s", 1);
    let said = system.run("explain --budget 20m", 0);
    assert!(said.matches("n1 wrote it to pages").count() > 1 && !said.contains("appended"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_fault_is_not_hidden_because_a_later_one_could_have_done_its_harm() {
    let system = super::commands::machine(
        "",
        &[
            ("serial_driver_write", "mkdir \"$WHITEWATER_NOTES/once\" && echo 1 > value; sleep 0.2"),
            ("eventually_check", "grep -q 1 value"),
        ],
    );
    let power = |start| {
        format!("nemesis = 'power', kind = 'whole', sync = 0, nodes = ['n1'], start = '{start}', duration = '100ms'")
    };
    let system = system.faults(&[&power("500ms"), &power("1s500ms")]);
    system.simulate("--schedule faults.toml --time-limit 2s", 1);
    let said = system.run("explain --budget 20m", 0);
    assert_has(&said, &["it still fails with 1 of the 2 faults", "faults power whole n1, from 0.50"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_connection_with_tls_is_named() {
    let server = r#"
import ssl
listener = socket.create_server(("", 7443))
plain = socket.create_connection(("127.0.0.1", 7443))
threading.Thread(target=lambda: ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_socket(plain, server_hostname="n1"), daemon=True).start()
serve(in_memory())
"#;
    let system = SmallSystem::new(server);
    system.simulate("--nemesis none --time-limit 500ms", 0);
    assert_has(&system.run("explain --follow secret --budget 20m", 0), &["Some connections use TLS"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn an_outage_is_shown_with_the_connection_that_its_peer_has_forgotten() {
    let server = r#"
import functools
link = functools.cache(lambda: socket.create_connection((HOSTS[0], PORT)).makefile("rw"))
def forward(request):
    print(json.dumps(request), file=link(), flush=True)
    return json.loads(link().readline())
serve(on_disk() if NAME == "n1" else forward)
"#;
    let system = SmallSystem::new(server)
        .node("fail_over = '1s'")
        .faults(&["nemesis = 'power', kind = 'whole', sync = 0, nodes = ['n1'], start = '1s', duration = '5s'"]);
    system.simulate("--nodes 3 --schedule faults.toml --time-limit 6s --recovery 1s", 3);
    let said = system.run("explain --budget 20m", 0);
    assert_has(&said, &["on n2 ", "port 7000 of n1, which that side no longer had"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_hanging_command_is_shown_with_its_call_and_its_last_request() {
    let server =
        "import socket\ns = socket.create_server(('', 7000))\nheld = []\nwhile True:\n    held.append(s.accept())";
    let description = "node = { command = ['python3', 'server.py'], ready = 'tcp:7000' }\ntest.commands = 'commands'";
    let system = SmallSystem::new("").file("server.py", server).file("system.toml", description);
    fs::create_dir(system.folder().join("commands")).expect("a folder");
    let name = "commands/serial_driver_wait.py";
    let script = "#!/usr/bin/env python3\nimport os, socket\nif not os.path.exists('/tmp/ran'):\n    exit(open('/tmp/ran', 'w').close())\n\
                  s = socket.socket()\nif s.connect_ex(('n1', 7000)):\n    exit()\ns.send(b'BLPOP jobs')\ns.recv(1)";
    let system = system.file(name, script);
    fs::set_permissions(system.folder().join(name), fs::Permissions::from_mode(0o755)).expect("a script");
    system.simulate("--nemesis none --time-limit 1s", 0);
    let said = system.run("explain --budget 20m", 0);
    assert_has(&said, &["had waited in recvfrom", "port 7000 of n1.", "`BLPOP jobs`"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn any_string_of_a_valid_run_can_be_followed_and_its_messages_captured() {
    let system = SmallSystem::new("serve(through_n1(on_disk()))");
    let system = system.replace("system.toml", "[client]", "cluster.long_numbers = true\n[client]");
    system.simulate("--nodes 2 --workload set --nemesis none --time-limit 500ms", 0);
    let said = system.run("explain --follow element --follow absent --capture all.pcap --budget 20m", 0);
    assert_has(&said, &["n2 sent it to n1", "n1 wrote it to log", "n1 synced log", "`absent` were seen nowhere"]);
    let dump = Command::new("tcpdump")
        .args(["-nvvA", "-r", "-"])
        .stdin(fs::File::open(system.folder().join("all.pcap")).expect("a capture"))
        .output();
    let dump = super::stdout(&dump.expect("tcpdump is installed"));
    assert_has(&dump, &["Flags [S.]", ".7000: Flags [F.]", "(correct)", "\"element\": 135700"]);
    assert!(!dump.contains("incorrect"));
    assert_has(&system.run("explain --follow=", 254), &["1 to 1024 bytes"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_lines_of_a_real_run_have_times_but_its_messages_are_not_recorded() {
    let server = "store = in_memory()\nserve(lambda request: print('served', flush=True) or store(request))";
    let system = SmallSystem::new(server);
    system.test("--nemesis none --time-limit 2s", 0);
    let page = fs::read_to_string(system.folder().join("runs/latest/report.html")).expect("a page");
    assert!(page.contains(" s</td><td>n1</td><td>stdout</td><td>served</td>"));
    assert_has(&system.run("explain --follow k1", 254), &["need a run of `test --deterministic`"]);
}

/// Uses the filter of the page, and puts what a reader then sees into its title.
const READER: &str = r#"<script type="module">
const form = document.querySelector('#happenings form');
const shown = kind => document.querySelectorAll(`#happenings .${kind}:not([hidden])`).length;
const change = (name, field, value) => { form.elements[name][field] = value; form.dispatchEvent(new Event('input')); };
const seen = [document.images.length, shown('output'), shown('messages')];
change('node', 'value', 'n1');
seen.push(shown('output'), shown('faults'));
change('messages', 'checked', true);
change('text', 'value', '··</TABLE><img');
seen.push(shown('output'), shown('messages') > 0, document.querySelector('#path .lost path').getBoundingClientRect().width > 0);
document.title = seen.join(' ');
</script>"#;

#[test]
#[ignore = "needs Chromium"]
fn in_a_browser_the_filter_works_and_payloads_stay_text() {
    let folder = crate::folder();
    let recorded = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/end_to_end/recorded/lost-message/.");
    assert_exit(&Command::new("cp").args(["-r", recorded]).arg(folder.path()).output().expect("cp starts"), 0);
    assert_exit(&whitewater().arg("report").arg(folder.path()).output().expect("the program starts"), 0);
    assert_eq!(super::browser::title_after(READER, folder.path()), "0 2 0 1 4 0 true true");
}
