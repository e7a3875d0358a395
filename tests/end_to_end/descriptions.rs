//! The parts of a system file beyond a command and a client: each has a system that must pass, and one that must fail.

use super::{ALL_FAULTS, small_system::SmallSystem};
use serde_json::Value;
use std::fs;

const STORE: &str = "serve(on_disk())";
const BRIEF: &str = "--nemesis none --time-limit 1s";

/// A store whose nodes share one file, so that any of them can be away.
const SHARED: &str = "
import fcntl
def answer(request):
    with open(DATA + '/../../shared', 'a+') as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        file.seek(0)
        values = json.loads((file.readlines() or ['{}'])[-1])
        reply = execute(values, request)
        file.write(json.dumps(values) + '\\n')
        return reply
";

impl SmallSystem {
    pub(super) fn tables(self, lines: &str) -> SmallSystem {
        self.replace("system.toml", "[client]\n", &format!("{lines}\n[client]\n"))
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.folder().join(file)).unwrap_or_else(|error| panic!("{file}: {error}"))
    }

    fn all_faults(&self) -> Vec<Value> {
        self.results()["faults"].as_array().expect("faults").clone()
    }
}

/// Two databases and a proxy, which clients use. Each node notes its starts.
fn with_proxy(proxy: &str) -> SmallSystem {
    let note = "print('started with', *HOSTS, flush=True)";
    SmallSystem::new(&format!("{note}\n{SHARED}\nserve(answer)"))
        .file("proxy.py", &format!("from store import *\n{note}\nassert len(HOSTS) == 2\n{proxy}"))
        .node("role = 'db'\nneeds = 'one'\nfail_over = '2s'")
        .tables(
            "[roles.proxy]\nready = 'tcp:7000'\nclients = true\n\
             command = ['python3', '-S', 'proxy.py', '{name}', '{data}', '{hosts:db}']",
        )
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn faults_hit_only_the_role_at_which_they_aim_and_each_role_is_needed_as_the_file_says() {
    let turning = "
def answer(request):
    reply = ask(HOSTS[0], request)
    if reply.get('type') == 'error':
        HOSTS.reverse()
    return reply
serve(answer)";
    let starts = |system: &SmallSystem| {
        ["n1", "n2", "n3"].map(|node| system.read(&format!("runs/latest/nodes/{node}/stdout")).lines().count())
    };
    let system = with_proxy(turning);
    let said = system.simulate("--nodes 2 --nemesis kill --role db --time-limit 4s --nemesis-interval 1s", 0);
    assert!(said.contains("3 nodes (db n1 n2, proxy n3)"), "{said}");
    assert!(matches!(starts(&system), [first, second, 1] if first + second > 3), "{:?}", starts(&system));

    // Two of three nodes are healthy, but the only proxy is not.
    let system = system.faults(&[r#"nemesis = "kill", role = "proxy", start = "500ms", duration = "3s""#]);
    system.simulate("--nodes 2 --schedule faults.toml --time-limit 5s", 0);
    assert_eq!(starts(&system), [1, 1, 2]);

    // One database is enough, says the file, but this proxy knows only the first.
    let stubborn = with_proxy("serve(lambda request: ask(HOSTS[0], request))");
    let stubborn = stubborn.faults(&[r#"nemesis = "kill", nodes = ["n1"], start = "500ms", duration = "4s""#]);
    let said = stubborn.simulate("--nodes 2 --schedule faults.toml --time-limit 6s", 3);
    assert!(said.contains("although n2 (db), n3 (proxy) were alive"), "{said}");
    assert!(said.contains("fault kill n1 (db"), "{said}");
    assert!(stubborn.read("runs/latest/report.html").contains("<td>n3 (proxy)</td>"));
    assert!(!stubborn.read("runs/latest/results.json").contains("(proxy)"));
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_fault_hits_one_process_of_a_node_with_its_children_and_spares_the_others() {
    // The agent ends at once if the child of the last one still has the lock.
    let agent = "['sh', '-c', 'echo started; flock -n lock sleep 600 & wait $!']";
    let system = SmallSystem::new(&format!("print('started', flush=True)\n{STORE}"));
    let system = system.node(&format!("processes.agent = {agent}")).faults(&[
        r#"nemesis = "kill", nodes = ["n1"], process = "agent", start = "300ms", duration = "700ms""#,
        r#"nemesis = "pause", nodes = ["n1"], process = "agent", when = "fault 1 is healed", start = "200ms", duration = "700ms""#,
        r#"nemesis = "kill", nodes = ["n1"], process = "main", when = "fault 2 is healed", start = "200ms", duration = "300ms""#,
    ]);
    system.test(&format!("--schedule faults.toml {ALL_FAULTS}"), 0);
    let starts = ["stdout", "stdout-agent"].map(|file| system.read(&format!("runs/latest/nodes/n1/{file}")));
    assert_eq!(starts, ["started\nstarted\n"; 2]);
    let (faults, history) = (system.all_faults(), system.read("runs/latest/history.jsonl"));
    let events = || history.lines().map(|line| serde_json::from_str::<Value>(line).expect("an event"));
    for fault in &faults[..2] {
        let during = fault["started"].as_u64()..fault["healed"].as_u64();
        assert_eq!(fault["evidence"]["effect"], "installed", "{fault}");
        assert!(events().any(|event| event["type"] == "ok" && during.contains(&event["time"].as_u64())), "{fault}");
    }
    assert_eq!(faults[1]["evidence"]["numbers"]["still_stopped_at_the_end"], 1);
    let said = system.test("--nemesis kill --process agnet", 254);
    assert!(said.contains("no process is named `agnet`; did you mean `agent`?"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_cluster_is_set_up_once_after_a_command_has_found_each_node_ready() {
    let system = SmallSystem::new(&format!(
        "time.sleep(0.5)\nopen(DATA + '/up', 'w').write(str(os.getuid()))\n{SHARED}\nserve(answer)"
    ))
    .replace("system.toml", "\"tcp:7000\"", "['sh', '-c', 'sleep 0.4; test -s {data}/up']")
    .node("ordinary_user = true\nfail_over = '1s'\nenvironment.SIZE = '{variant:size}'")
    .tables(
        "[cluster]\nsetup = ['sh', '-c', 'echo $SIZE $(cat {data}/../../n?/data/up | wc -c) >> set-up']\n\
             [variants]\nsmall.size = 10\nlarge.size = 5000\n\
             [test]\nnodes = 2\nnemesis = 'none'\ntime_limit = '1s'\nrate = 30\nconcurrency = 2\nkeep_data = 'failed'",
    );
    let said = system.run("test --system system.toml --variant large --keep-data always", 0);
    assert!(said.contains("system (large) · register · none · 2 nodes · 2 clients · 1s"), "{said}");
    let user = system.read("runs/latest/nodes/n2/data/up");
    assert_ne!(user, "0");
    assert_eq!(system.read("set-up"), format!("5000 {}\n", 2 * user.len()));
    system.run("test --system system.toml", 0);
    let node = system.folder().join("runs/latest/nodes/n1");
    assert!(node.join("stderr").exists() && !node.join("data").exists());

    let system = system.replace("system.toml", "echo $SIZE", "echo no such table >&2; exit 3;");
    let said = system.run("test --system system.toml", 255);
    assert!(said.contains("the command `setup` has failed (exit status: 3): no such table"), "{said}");
    let system = system.replace("system.toml", "test -s", "test -d").node("start_limit = '2s'");
    let said = system.run("test --system system.toml", 255);
    assert!(said.contains("not ready within 2s") && said.contains("set `start_limit`"), "{said}");
}

/// Lets the client answer `leader` with this expression, after a start that is longer than a request for a status may take.
fn with_leader(system: SmallSystem, leader: &str) -> SmallSystem {
    let answer = format!(
        "    if request['type'] == 'leader':\n        body['leader'] = {leader}\n    elif request[\"type\"] != \"init\":"
    );
    system
        .replace("client.py", "    if request[\"type\"] != \"init\":", &answer)
        .replace(
            "client.py",
            "import sys\n",
            "import sys\nimport time\nprint('starting', file=sys.stderr)\ntime.sleep(0.5)\n",
        )
        .replace("system.toml", "\"add\"]", "\"add\", \"leader\"]")
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn actions_run_at_the_leader_that_the_client_names_and_one_that_fails_is_reported() {
    let system =
        SmallSystem::new(&format!("open(NAME + '.host', 'w').write(HOSTS[int(NAME[1]) - 1])\n{SHARED}\nserve(answer)"));
    let system = with_leader(system, "open('n2.host').read() + ':7000'").node("fail_over = '1500ms'").tables(
        "[actions]\nmark = { command = ['sh', '-c', 'echo {name} >> marked'], target = 'leader' }\n\
         broken = ['sh', '-c', 'echo not now >&2; false']",
    );
    let said = system.simulate("--nodes 3 --nemesis action --time-limit 4s --nemesis-interval 700ms", 0);
    assert!(said.contains("- the action broken was not tested") && said.contains("not now"), "{said}");
    let marked = system.read("marked");
    assert!(marked.lines().count() > 1 && marked.lines().all(|node| node == "n2"), "{marked}");
    assert!(system.read("runs/latest/clients.stderr").contains("c0 at n1: starting\n"));

    let system = system.faults(&[r#"nemesis = "action", name = "marc", start = 0, duration = 1"#]);
    let said = system.simulate("--schedule faults.toml", 254);
    assert!(said.contains("no action is named `marc`; did you mean `mark`?"), "{said}");
}

/// A node ends in this way when it is no member: after its removal, and if it starts before it is added.
fn with_members(end: &str) -> SmallSystem {
    let server = format!(
        "{SHARED}
print(sys.argv[4], len(HOSTS), os.listdir(DATA), flush=True)
state = os.open(DATA + '/state', os.O_WRONLY | os.O_CREAT)
os.write(state, b'1')
os.fsync(state)
def watch():
    while not os.path.exists(NAME + '.out'):
        time.sleep(0.01)
    {end}
threading.Thread(target=watch).start()
serve(answer)"
    );
    SmallSystem::new(&server)
        .file("n4.out", "")
        .replace("system.toml", "\"{hosts}\"]", "'{hosts}', 'founds']")
        .node("join_command = ['python3', '-S', 'server.py', '{name}', '{data}', '{hosts}', 'joins']\nfiles.id = '{number}'")
        .tables("[members]\nadd = ['rm', '-f', '{member:name}.out']\nremove = ['sh', '-c', ': > {member:name}.out; sleep 0.5']")
        .faults(&[r#"nemesis = "membership", kind = "replace", nodes = ["n1"], start = "300ms", duration = "1s""#])
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn a_removed_node_may_end_but_not_crash_and_returns_without_its_data() {
    let system = with_members("os._exit(1)").replace(
        "faults.toml",
        "[{",
        r#"[{nemesis = "power", kind = "whole", nodes = ["n2"], start = "100ms", duration = "100ms"}, {"#,
    );
    system.test("--nodes 3 --schedule faults.toml --time-limit 4s", 0);
    let fault = &system.all_faults()[1];
    assert!(fault["evidence"]["effect"] == "installed" && fault["healed"].is_u64(), "{fault}");
    for node in ["n1", "n4"] {
        let starts = system.read(&format!("runs/latest/nodes/{node}/stdout"));
        assert_eq!(starts.lines().last(), Some("joins 3 ['id']"), "{starts}");
    }
    let said = with_members("os.abort()").test("--nodes 3 --schedule faults.toml --time-limit 2s", 1);
    assert!(said.contains("node n1 ended by itself"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_joining_node_keeps_its_data_after_an_error_of_its_disk() {
    let catch_up = "for _ in range(30 * (sys.argv[4] == 'joins')):
    try: time.sleep(0.1); os.write(state, b'1'); os.fsync(state)
    except OSError: os._exit(1)
def watch";
    let system = with_members("os._exit(1)").replace("server.py", "def watch", catch_up).faults(&[
        "nemesis = 'membership', kind = 'shrink', nodes = ['n1'], start = '300ms', duration = '1s'",
        "nemesis = 'disk', kind = 'fail-sync', syncs = 1, nodes = ['n1'], start = '2500ms', duration = '500ms'",
    ]);
    system.simulate("--nodes 3 --rate 10 --schedule faults.toml --time-limit 8s --seed 1", 0);
    let starts = system.read("runs/latest/nodes/n1/stdout");
    assert!(starts.lines().last().is_some_and(|it| it.starts_with("joins") && it.contains("state")), "{starts}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_node_that_gives_up_joining_loses_its_data_only_after_its_removal() {
    let join = "if sys.argv[4] == 'joins':
    if os.path.exists('acknowledged') and not os.path.exists(DATA + '/entry'): os.abort()
    if not os.path.exists('gave-up'):
        for name in DATA + '/entry', 'acknowledged', 'gave-up': open(name, 'w')
        os._exit(1)
    open('back', 'w')
def watch";
    let with_vote = "[ ! -e gave-up -o -e back ] || exit 1; rm -f acknowledged; : >";
    for removal in ["rm -f acknowledged; : >", with_vote] {
        let system = with_members("os._exit(1)").replace("server.py", "def watch", join);
        let system = system
            .replace("system.toml", ": >", removal)
            .faults(&["nemesis = 'membership', kind = 'shrink', nodes = ['n1'], start = '300ms', duration = '1s'"]);
        let said = system.simulate("--nodes 3 --rate 20 --schedule faults.toml --time-limit 5s", 0);
        assert!(said.contains("the rule `membership` excused a node"), "{said}");
        let starts = system.read("runs/latest/nodes/n1/stdout");
        assert_eq!(starts.lines().last(), Some("joins 3 ['id']"), "{starts}");
        assert_eq!(starts.contains("entry"), removal == with_vote, "{starts}");
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_verdict_names_a_change_of_the_members_that_was_given_up() {
    let system = with_members("pass")
        .replace("system.toml", ": >", "echo refused >&2; exit 1; : >")
        .faults(&["nemesis = 'membership', kind = 'grow', start = '300ms', duration = '1s'"]);
    let said = system.simulate("--nodes 3 --rate 10 --schedule faults.toml --time-limit 4s --seed 1", 4);
    assert!(said.contains("a change of the members was given up") && said.contains("refused"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_node_that_has_crashed_is_not_called_alive() {
    let server = "threading.Timer(2, lambda: os._exit(1)).start()\nserve(on_disk())";
    let said = SmallSystem::new(server).simulate("--nemesis none --rate 10 --time-limit 20s", 1);
    assert!(said.contains("n1 ended by itself") && !said.contains("alive") && !said.contains("announced"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn lines_of_a_log_are_shown_or_are_violations_as_the_file_says() {
    let system = SmallSystem::new(&format!("threading.Thread(target=lambda: {{}}['lost key']).start()\n{STORE}"));
    assert!(system.simulate(BRIEF, 0).contains("n1 printed `Traceback (most recent call last):`"));
    let system = system.tables("[logs]\nviolations = ['KeyError: *lost']\ncrashes = 'allow'\nallowed = ['nothing']");
    let said = system.simulate(BRIEF, 1);
    assert!(said.contains("n1 printed `KeyError: 'lost key'`") && !said.contains("Traceback"), "{said}");
    system.replace("system.toml", "'nothing'", "'lost key'").simulate(BRIEF, 0);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_node_that_announces_its_stop_is_started_again_and_need_not_serve_meanwhile() {
    let server = "
def stop():
    print('a warning', file=sys.stderr, flush=True)
    print('lease expired, exiting', flush=True)
    os._exit(2)
time.sleep(2.5) if is_restarted() else threading.Timer(1.5, stop).start()
serve(on_disk())";
    let system =
        |pattern| SmallSystem::new(server).node("fail_over = '2s'").tables(&format!("[logs]\nstops = ['{pattern}']"));
    let pause = ["nemesis = 'pause', nodes = ['n1'], start = '300ms', duration = '300ms'"];
    let said = system("lease * exiting").faults(&pause).simulate("--schedule faults.toml --time-limit 6s", 0);
    assert!(said.contains("as its system file allows"), "{said}");
    system("disk * exiting").faults(&pause).simulate("--schedule faults.toml --time-limit 3s --recovery 1s", 1);
    system("lease * exiting").simulate("--nemesis none --time-limit 3s --recovery 1s", 1);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn an_own_check_sees_the_cluster_and_the_history_and_gives_a_verdict() {
    let check = "
from store import *
events = [json.loads(line) for line in open(sys.argv[4])]
key, value = next(event['value'] for event in reversed(events) if event['type'] == 'ok' and event['f'] == 'read')
stored = ask(HOSTS[0], {'type': 'read', 'key': key})['value']
print('valid' if stored == value else f'invalid: {key} has changed')";
    let system = SmallSystem::new(STORE)
        .file("check.py", check)
        .tables("[cluster]\ncheck = ['python3', '-S', 'check.py', '{name}', '{data}', '{hosts}', '{history}']");
    system.test(BRIEF, 0);
    assert_eq!(system.results()["checkers"]["own-check"]["summary"], "the command `check` says valid");
    let system = system.replace("check.py", "== value", "!= value");
    assert!(system.test(BRIEF, 1).contains("has changed"));
    let said = system.replace("check.py", "sys.argv[4]", "sys.argv[5]").test(BRIEF, 2);
    assert!(said.contains("gave no verdict (exit status: 1): IndexError"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_client_program_runs_the_bank() {
    let bank = |fee| {
        let server = format!(
            "
accounts = {{}}
def answer(request):
    if request['type'] == 'balances':
        return {{'value': {{name: accounts[name] for name in request['accounts'] if name in accounts}}}}
    if request['type'] == 'open':
        accounts.setdefault(request['account'], request['balance'])
    else:
        accounts[request['from']] -= request['amount']
        accounts[request['to']] = accounts.get(request['to'], 0) + request['amount'] - {fee}
    return {{}}
serve(answer)"
        );
        SmallSystem::new(&server).replace(
            "system.toml",
            r#""read", "write", "cas", "add""#,
            "'open', 'transfer', 'balances'",
        )
    };
    assert!(bank(0).simulate(&format!("--workload bank {BRIEF}"), 0).contains("adds up to 1000000"));
    bank(1).simulate(&format!("--workload bank {BRIEF}"), 1);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn doctor_waits_for_a_restarted_node_as_long_as_recovery_says() {
    let server = format!("{SHARED}\nserve((lambda _: error(11, 'still loading')) if is_restarted() else answer)");
    let said = SmallSystem::new(&server).run("doctor --system system.toml --nodes 1 --recovery 700ms", 254);
    assert!(said.contains("wrong restart: the cluster did not serve within 700ms"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn doctor_measures_a_right_description_and_names_what_is_wrong_in_another() {
    let system = SmallSystem::new(&format!("{SHARED}\nserve(answer)")).node("fail_over = '3s'");
    let said = system.run("doctor --system system.toml --nodes 3", 0);
    for step in ["start", "register", "set", "failover", "restart"] {
        assert!(said.contains(&format!("ok {step}: ")), "{step}: {said}");
    }
    assert!(!system.folder().join("runs/doctor").exists());

    // The other nodes serve at once, except for the keys of one shard.
    let sharded = format!(
        "{SHARED}
def sharded(request):
    is_remote = NAME != 'n1' and request.get('key', '').endswith('7')
    if is_remote and ask(HOSTS[0], {{'type': 'read', 'key': 'k'}}).get('type') == 'error':
        return error(11, 'the shard is down')
    return answer(request)
serve(sharded)"
    );
    let said = SmallSystem::new(&sharded).node("fail_over = '1s'").run("doctor --system system.toml --nodes 3", 254);
    assert!(said.contains("wrong failover: a key was not served") && said.contains("the shard is down"), "{said}");

    let system = system.replace("store.py", "error(22,", "error(30,").tables("[actions]\ncompact = ['./missing']");
    let said = with_leader(system, "'n1'")
        .replace("system.toml", "'3s'", "'1s'")
        .run("doctor --system system.toml --nodes 3", 254);
    for wrong in
        ["register: `cas` of", "action compact: n1: the command `compact` cannot run", "failover: no node said"]
    {
        assert!(said.contains(&format!("wrong {wrong}")), "{wrong}: {said}");
    }
}
