//! Tests that a node starts as on a machine of its own.

use super::{notices::skipped, small_system::SmallSystem, stdout};
use nix::unistd::getuid;
use std::{fs, os::unix::fs::chown, process::Command};

#[test]
#[ignore = "needs a sandbox and Python"]
fn nodes_of_several_clusters_have_their_own_names_and_shared_memory() {
    let server = r#"
import ctypes
assert socket.gethostname() == NAME
assert [socket.gethostbyname(name) for name in ("n1", "n2")] == HOSTS
open("/dev/shm/small-store", "x")
assert ctypes.CDLL(None).shmget(7000, 1, 0o3600) >= 0  # IPC_CREAT and IPC_EXCL.
serve(through_n1(in_memory()))"#;
    let leader =
        r#"leader = ["sh", "-c", "name={host}; getent hosts {name} | grep -q ${name} && echo n1 | awk '{{print}}'"]"#;
    let system = SmallSystem::new(server).replace("system.toml", "{host}", "{name}").node(leader);
    let options = "--workload register --nodes 2 --concurrency 2 --rate 40 --times 2 --jobs 2";
    system.run(&format!("test-all --system system.toml --nemesis none --time-limit 2s {options}"), 0);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn nodes_that_replicate_through_shared_memory_are_invalid() {
    let server = r#"
import fcntl
def answer(request):
    with open("/dev/shm/lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        return on_disk(os.close, "/dev/shm")(request)
serve(answer)"#;
    SmallSystem::new(server).test("--nemesis none --nodes 3 --time-limit 10s --fail-fast", 1);
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn a_socket_in_a_served_data_folder_is_found_by_all_commands_wherever_the_run_is() {
    let server = r#"
import ctypes
open("/dev/shm/small-store", "x")  # The power failure removes both.
assert ctypes.CDLL(None).shmget(7000, 1, 0o3600) >= 0
path = os.path.realpath(DATA + "/socket")
if os.path.exists(path):
    os.remove(path)
socket.socket(socket.AF_UNIX).bind(path)
serve(through_n1(on_disk()))"#;
    let system = SmallSystem::new(server)
        .node(r#"leader = ["sh", "-c", "test -S {data}/socket && echo n1"]"#)
        .node(r#"files = { "settings" = "" }"#)
        .replace(
            "system.toml",
            r#""python3", "-S", "client.py", "{host}""#,
            r#""sh", "-c", "test -S {data}/socket && exec python3 -S client.py n1""#,
        )
        .faults(&[r#"nemesis = "power", kind = "whole", nodes = ["n1"], start = "1s", duration = "300ms""#]);
    let memory = tempfile::tempdir_in("/dev/shm").unwrap();
    let out = memory.path().join("long".repeat(30));
    system.test(&format!("--schedule faults.toml --nodes 2 --time-limit 4s --out {}", out.display()), 0);
    assert!(out.join("latest/nodes/n1/data/log").is_file());
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn multicasts_and_broadcasts_arrive_unless_their_link_is_cut() {
    let server = r#"
GROUPS = "239.1.2.3", "255.255.255.255", HOSTS[0].rsplit(".", 2)[0] + ".255.255"
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.bind(("", PORT))
udp.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
udp.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, socket.inet_aton(GROUPS[0]) + bytes(4))
threading.Thread(target=serve, args=[through_n1(in_memory())]).start()
for number in range(10**6):
    if NAME == "n1":
        udp.sendto(b"%d" % number, (GROUPS[number % 3], PORT))
        time.sleep(0.02)
    else:
        print(udp.recv(9).decode(), flush=True)"#;
    let system =
        SmallSystem::new(server).faults(&[r#"nemesis = "partition", shape = "one", start = "1s", duration = "1s""#]);
    system.test("--schedule faults.toml --nodes 2 --time-limit 4s", 0);
    let heard = fs::read_to_string(system.folder().join("runs/latest/nodes/n2/stdout")).unwrap();
    let heard: Vec<i32> = heard.lines().map(|number| number.parse().unwrap()).collect();
    let gaps: Vec<_> = heard.windows(2).map(|pair| pair[1] - pair[0]).filter(|step| *step != 1).collect();
    assert!(matches!(gaps[..], [gap] if gap > 3), "{heard:?}");
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn root_uses_the_folder_of_another_user_and_its_nodes_can_become_that_user() {
    let server = "os.chown(DATA, 1000, 1000)\nos.setgroups([])\nos.setgid(1000)\nos.setuid(1000)\nserve(on_disk())";
    let system = SmallSystem::new(server)
        .faults(&[r#"nemesis = "power", kind = "whole", nodes = ["n1"], start = "1s", duration = "300ms""#]);
    if !getuid().is_root() {
        return skipped("only root can become another user");
    }
    chown(system.folder(), Some(1000), Some(1000)).unwrap();
    system.test("--schedule faults.toml --time-limit 4s", 0);
}

#[test]
#[ignore = "needs a sandbox and FUSE"]
fn the_doctor_names_a_refused_user_namespace_once() {
    let mut command = Command::new("unshare");
    command.args([
        "--map-root-user",
        "setpriv",
        "--bounding-set",
        "-setfcap",
        env!("CARGO_BIN_EXE_whitewater"),
        "doctor",
    ]);
    let printed = stdout(&command.output().expect("util-linux is installed"));
    let missing: Vec<_> = printed.lines().filter(|line| !line.starts_with("ok ")).collect();
    assert!(matches!(missing[..], [line] if line.contains("CAP_SETFCAP")), "{printed}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_second_host_name_may_name_the_leader_and_the_target_of_a_redirection() {
    let server = r#"
import http.server, socket
values = {"/leader": b"west:8000"}
class Api(http.server.BaseHTTPRequestHandler):
    def do_PUT(self):
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        is_here = socket.gethostname() == "n2"
        if is_here and body:
            values[self.path] = body
        answer = values.get(self.path, b"")
        head = "200 OK" if is_here else f"307 Moved\r\nLocation: http://west:8000{self.path}"
        self.wfile.write(f"HTTP/1.0 {head}\r\nContent-Length: {len(answer)}\r\n\r\n".encode() + answer)
    do_GET = do_PUT
http.server.HTTPServer(("", 8000), Api).serve_forever()
"#;
    let file = "
        node = { command = ['python3', '-S', 'server.py'], ready = 'tcp:8000', host_names = ['east', 'west'] }
        [http]
        port = 8000
        path = '/kv/{key}'
        follow_redirects = true
        read.value = ''
        write = { method = 'PUT', body = '{value}' }
        leader = { path = '/leader', value = '', follow_redirects = true }";
    let system = SmallSystem::new("").file("server.py", server).file("system.toml", file);
    system.run("test --system system.toml --nodes 2 --nemesis none --concurrency 2 --rate 30 --time-limit 1s", 0);
    let history = fs::read_to_string(system.folder().join("runs/latest/history.jsonl")).expect("a history");
    assert!(!history.contains("unknown place"), "{history}");
}
