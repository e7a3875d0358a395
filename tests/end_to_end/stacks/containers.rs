//! A node with an image behaves like a container.

use super::{Config, MODES, Stack, shell, words};
use whitewater_model::shell::quote;

const PROBE: &str = r#"#!/bin/sh
echo "arguments $*"
echo "user $(id -u) in $PWD on $(hostname) or $(hostname -f)"
echo "variables $A $B $HOME [$SECRET_OF_HOST]"
chown -R app /bound && su app -c 'echo "became $(id -u):$(id -g)"'
echo "volume $(cat /data/seed) $(cat /data/nested)"
echo changed >/bound/file && rm /bound/other && echo "bind $(cat /again/file)"
touch /again/new || echo "read-only"
echo "replicas $(nslookup -type=a peer | grep -c '^Name:')"
echo "alias $(wget -qO- http://friend/page)"
echo "shared $(cat /shared/page)"
echo "temporary [$(ls /tmp/of-peer)]"
echo "mounts of the machine $(grep -c ' /proc/run' /proc/mounts)"
echo "servers of other nodes [$(pidof httpd)]"
su app -c 'sleep 99 & echo "itself and its child $(ls /proc | grep -cx -e $$ -e $!)"; kill $!'
exec httpd -f -h /data
"#;

const PROBED: &str = r#"
services:
  app:
    image: probe
    hostname: box
    domainname: shop.test
    environment: { B: "{own}" }
    volumes: ["./bound:/bound", "./bound:/again:ro", "./nested:/data/nested", "shared:/shared"]
    depends_on: { peer: { condition: service_healthy } }
  peer:
    image: probe
    entrypoint: sh -c 'id -u >/shared/page; touch /tmp/of-peer; exec httpd -f -h /shared'
    user: app
    scale: 2
    volumes: ["shared:/shared"]
    networks: { default: { aliases: [friend] } }
    healthcheck: { test: "pidof httpd && wget -qO- 127.0.0.1/page" }
volumes: { shared: {} }
x-whitewater: { node: { role: app } }
"#;

fn with_idle_driver(compose: &str) -> Stack {
    let stack = Stack::new();
    stack.write("project/compose.yaml", compose);
    stack.write("project/commands/serial_driver_idle", "#!/bin/sh\n");
    stack
}

#[test]
#[ignore = "needs BusyBox and a sandbox"]
fn a_probe_sees_the_settings_of_its_image_and_service_and_changes_no_file_of_the_project() {
    let stack = with_idle_driver(PROBED);
    stack.write("files/bin/probe", PROBE);
    for file in ["files/data/seed", "project/bound/file", "project/bound/other", "project/nested"] {
        stack.write(file, file);
    }
    let config = Config {
        entrypoint: words("probe first"),
        command: words("{second}"),
        environment: ["A", "B"].map(|name| (name.to_owned(), "image".to_owned())).into(),
        working_directory: Some("/data".into()),
        volumes: vec!["/data".into()],
        health_check: Some(words("wget -qO- 127.0.0.1/seed")),
        ..Config::default()
    };
    stack.build("probe", &config);
    let expected = [
        "arguments first {second}",
        "user 0 in /data on box or box.shop.test",
        "variables image {own} /root []",
        "became 999:998",
        "volume files/data/seed project/nested",
        "bind changed",
        "read-only",
        "replicas 2",
        "alias 999",
        "shared 999",
        "temporary []",
        "mounts of the machine 0",
        "servers of other nodes []",
        "itself and its child 2",
    ];
    for mode in MODES {
        stack.test(&format!("--commands commands --nemesis none --time-limit 1s {mode}"), 0);
        assert_eq!(Vec::from_iter(stack.output_of("n1").lines()), expected, "{mode}");
        for file in ["project/bound/file", "project/bound/other"] {
            assert_eq!(stack.read(file), file);
        }
    }
    let said = stack.run("doctor --system compose.yaml --commands commands --deterministic", 0);
    assert!(said.contains("app keeps its data in /data, where disk faults reach it; /shared is shared"), "{said}");
}

const STORE_WITH_JOB: &str = r#"
services:
  store:
    image: store
    volumes: ["one:/one", "./two:/two", /tmp]
    tmpfs: /memory
    depends_on: { fill: { condition: service_completed_successfully } }
  fill: { image: store, volumes: ["one:/one"], command: "sh -c 'echo filled >/one/filled'" }
volumes: { one: {} }
x-whitewater: { commands: { on: store } }
"#;

const STORE: &str = r#"#!/bin/sh
echo start: $(cat /one/* /two/* /memory/* /dev/shm/* /layer)
for file in /one/synced /two/synced /memory/file /dev/shm/file /layer; do echo $file >$file; done
sync
exec httpd -f
"#;

#[test]
#[ignore = "needs BusyBox and a sandbox"]
fn a_power_failure_reaches_each_volume() {
    let stack = with_idle_driver(STORE_WITH_JOB);
    stack.write("files/bin/store", STORE);
    stack.write("project/two/given", "given\n");
    stack.write(
        "project/commands/serial_driver_idle",
        "#!/bin/sh\necho unsynced | tee -a /one/synced /two/synced $WHITEWATER_NOTES/log\n",
    );
    let health_check = Some(words("wget -qO- 127.0.0.1/layer"));
    stack.build(
        "store",
        &Config { command: words("store"), volumes: vec!["/two".into()], health_check, ..Config::default() },
    );
    let fault = "nemesis = 'power', nodes = ['n1'], start = '1s', duration = '500ms', kind = 'whole', sync = 0";
    stack.write("project/faults.toml", &format!("version = 1\nfaults = [{{ {fault} }}]"));
    for mode in MODES {
        let said = stack.test(&format!("--commands commands --schedule faults.toml --time-limit 3s {mode}"), 0);
        assert!(said.contains("could not lose what store wrote outside of its volumes, such as /layer"), "{said}");
        assert_eq!(
            stack.output_of("n1"),
            "start: filled given\nstart: filled /one/synced given /two/synced /layer\n",
            "{mode}"
        );
        assert!(!stack.path("project/two/synced").exists());
    }
}

#[test]
#[ignore = "needs BusyBox and a sandbox"]
fn a_mistake_names_its_service_or_the_command_for_its_image() {
    let stack = with_idle_driver("");
    stack.build("plain", &Config::default());
    for (service, expected) in [
        ("image: absent", "the image `absent` was not found"),
        ("build: .", "is not built yet"),
        ("image: plain", "service app: the image has no command"),
        ("image: plain, command: sh, user: unknown", "app: the image has no user `unknown`"),
        ("image: plain, command: absent", "(in the image plain)"),
        ("image: plain, command: sh, x-whitewater: { redy: a }", "service app: the name `redy` is unknown"),
    ] {
        stack.write("project/compose.yaml", &format!("services: {{ app: {{ {service} }} }}"));
        let said = stack.test("--commands commands --deterministic", 254);
        assert!(said.contains(expected), "{said}");
    }
}

#[test]
#[ignore = "needs BusyBox and a sandbox"]
fn a_named_nemesis_reaches_each_of_many_services() {
    let services = String::from_iter((1..=15).map(|number| format!("  s{number}: {{ image: idle }}\n")));
    let stack = with_idle_driver(&format!("services:\n{services}").replacen(
        "idle",
        "idle, x-whitewater: { dependency: true }",
        1,
    ));
    stack.write("files/bin/idle", "#!/bin/sh\necho up\nexec sleep 9999\n");
    stack.build("idle", &Config { command: words("idle"), ..Config::default() });
    stack.test("--deterministic --commands commands --concurrency 1 --rate 5 --nemesis kill", 0);
    for number in 1..=15 {
        assert!(stack.output_of(&format!("n{number}")).starts_with("up\nup\n"), "n{number} was not restarted");
    }
}

#[test]
#[ignore = "needs BusyBox and a sandbox"]
fn a_mounted_project_of_any_size_has_no_runs_and_shares_a_new_folder() {
    let stack = with_idle_driver("services: { app: { image: app, volumes: ['.:/app', './dist:/site'] } }");
    stack.write(
        "files/bin/app",
        "#!/bin/sh\necho built >/app/dist/page\ncat /site/page\nls -A /app/runs\nexec httpd -f\n",
    );
    stack.build("app", &Config { command: words("app"), ..Config::default() });
    for bytes in [1, 40 << 20] {
        stack.write("project/file", &"x".repeat(bytes));
        for mode in MODES {
            stack.test(&format!("--commands commands --nemesis none --time-limit 1s {mode}"), 0);
            assert_eq!(stack.output_of("n1"), "built\n", "{mode}");
            assert!(!stack.path("project/dist").exists());
        }
    }
}

const RENAMES: &str = r#"
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
static void say(int result) { puts(result ? strerror(errno) : "renamed"); }
int main(void) {
    say(rename("/app/a", "/app/b"));
    say(rename("/app/b", "/tmp/b"));
    say(rename("app/c/", "app/new"));
    int app = open("/app", O_RDONLY);
    say(renameat2(app, "b", app, "d", RENAME_EXCHANGE));
}
"#;

#[test]
#[ignore = "needs BusyBox and a sandbox"]
fn any_user_can_rename_the_folders_of_a_large_bind_mount() {
    let stack = with_idle_driver("");
    stack.write("renames.c", RENAMES);
    shell(&format!("cc -static -o {} {}", quote(stack.path("files/bin/renames")), quote(stack.path("renames.c"))));
    stack.write(
        "files/bin/app",
        "#!/bin/sh\nrenames\ncd /app\necho $(ls -A)\ngrep . */in/file\nstat -c %Y new/large\nexec httpd -f\n",
    );
    stack.build("app", &Config { command: words("app"), ..Config::default() });
    for name in ["a", "b", "c", "d"] {
        stack.write(&format!("project/big/{name}/in/file"), name);
    }
    stack.write("project/big/c/large", &"x".repeat(40 << 20));
    shell(&format!("touch -d @1000 {}", quote(stack.path("project/big/c/large"))));
    let expected = "Directory not empty\nInvalid cross-device link\nrenamed\nrenamed\na b d new\n\
                    a/in/file:a\nb/in/file:d\nd/in/file:b\nnew/in/file:c\n1000\n";
    stack.write("project/compose.yaml", "services: { app: { image: app, user: app, volumes: ['./big:/app'] } }");
    for mode in MODES {
        stack.test(&format!("--commands commands --nemesis none --time-limit 1s {mode}"), 0);
        assert_eq!(stack.output_of("n1"), expected, "{mode}");
        assert_eq!(stack.read("project/big/c/in/file"), "c");
    }
}

#[test]
#[ignore = "needs BusyBox and a sandbox"]
fn a_large_bind_mount_shows_the_mounts_in_it() {
    let stack = with_idle_driver("services: { app: { image: app, volumes: ['./a b:/app'] } }");
    stack.write("files/bin/app", "#!/bin/sh\ncat /app/inner/file\nexec httpd -f\n");
    stack.build("app", &Config { command: words("app"), ..Config::default() });
    stack.write("project/a b/large", &"x".repeat(40 << 20));
    stack.write("project/a b/inner/file", "covered");
    let script = "mount -t tmpfs none a?b/inner && echo mounted >'a b/inner/file' && \
                  WHITEWATER_IMAGES=$PWD/../images WHITEWATER_CACHE=$PWD/../cache ../whitewater test \
                  --system compose.yaml --deterministic --commands commands --nemesis none --time-limit 1s";
    shell(&format!("cd {} && unshare -rm sh -c {}", quote(stack.path("project")), quote(script)));
    assert_eq!(stack.output_of("n1"), "mounted\n");
}

#[test]
#[ignore = "needs BusyBox and a sandbox"]
fn a_command_that_dies_with_its_tracer_is_not_accused() {
    let stack = with_idle_driver("services: { app: { image: app } }\nx-whitewater: { commands: { on: app } }");
    stack.build("app", &Config { command: words("httpd -f"), ..Config::default() });
    let tracer = "$(awk '/^TracerPid/ && $2 { print $2 }' /proc/$$/status)";
    for (victim, code) in [(tracer, 255), ("$$", 1)] {
        stack.write("project/commands/serial_driver_idle", &format!("#!/bin/sh\nkill -KILL {victim}\nsleep 9\n"));
        let said = stack.test("--commands commands --nemesis none --time-limit 2s", code);
        assert_eq!(said.contains("its tracer was ended by SIGKILL"), code == 255, "{said}");
    }
}

const WITH_HOOKS: &str = r#"
services:
  web:
    image: checked
    user: app
    command: sleep 9999
    post_start:
      - command: sh -c 'echo $$(id -u) $$PWD $$WORD'
        user: root
        working_dir: /etc
        environment: [WORD=first]
    pre_stop:
      - command: [sh, -c, 'echo $$(id -u) $$(cat /tmp/checks)']
"#;

#[test]
#[ignore = "needs BusyBox and a sandbox"]
fn hooks_have_their_own_settings_and_the_check_of_an_image_keeps_its_interval() {
    let stack = Stack::new();
    let health_check = Some(["sh", "-c", "echo check >> /tmp/checks"].map(str::to_owned).into());
    stack.build("checked", &Config { health_check, health_interval_ms: Some(200_000), ..Config::default() });
    stack.write("project/compose.yaml", WITH_HOOKS);
    stack.write("project/commands/serial_driver_work", "#!/bin/sh\n");
    stack.test("--deterministic --commands commands --nemesis none --time-limit 5s", 0);
    assert_eq!(stack.read("project/runs/latest/nodes/n1/hooks"), "0 /etc first\n999 check check\n");

    stack.write("project/compose.yaml", &format!("{WITH_HOOKS}    healthcheck: {{disable: true}}"));
    stack.test("--commands commands --nemesis none --time-limit 1s", 0);
    assert!(stack.read("project/runs/latest/nodes/n1/hooks").starts_with("0 /etc first\n"));
}

const NAMED_LIKE_NODES: &str = r#"
x-service: &service
  image: app
  healthcheck: { test: "wget -qO- 127.0.0.1/role" }
services:
  asker:
    <<: *service
    command: [asker, n1, n2, N3, n4]
    depends_on: { b: &healthy { condition: service_healthy }, c: *healthy, d: *healthy, n1: *healthy }
  b: { <<: *service, command: [b], hostname: n4 }
  c: { <<: *service, command: [c], container_name: N2 }
  d: { <<: *service, command: [d, n4], networks: { default: { aliases: [n3] } }, depends_on: { b: *healthy } }
  n1: { <<: *service, command: [n1] }
x-whitewater: { node: { role: asker } }
"#;

#[test]
#[ignore = "needs BusyBox and a sandbox"]
fn a_name_of_a_service_comes_before_that_of_a_node() {
    let stack = with_idle_driver(NAMED_LIKE_NODES);
    let script = "#!/bin/sh\necho $1 >/role\nshift\nfor name; do wget -qO- $name/role; done\nhostname\nexec httpd -f\n";
    stack.write("files/bin/ask", script);
    stack.write("project/commands/serial_driver_idle", "#!/bin/sh\n[ $(busybox wget -qO- n1/role) = n1 ]\n");
    stack.build("app", &Config { entrypoint: words("ask"), ..Config::default() });
    for mode in MODES {
        stack.test(&format!("--commands commands --nemesis none --time-limit 1s {mode}"), 0);
        assert_eq!(["n1", "n4"].map(|node| stack.output_of(node)), ["n1\nc\nd\nb\nasker\n", "b\nd\n"], "{mode}");
    }
    let said = stack.run("doctor --system compose.yaml --commands commands --deterministic", 0);
    assert!(said.contains("warning") && said.contains("n1 is the first node"), "{said}");
}

const HIDES_FILES: &str = r#"
services:
  app:
    image: app
    command: [sh, -c, "echo $${A-unset} $$B $$(find /m -type f | sort); exec httpd -f"]
    environment: [A]
    working_dir: /m/missing/new
    volumes: ["./missing:/m/missing", "./both:/m/both", "plain:/m/plain:nocopy", "./code:/m/code", /m/code/modules]
  other: { image: app, command: httpd -f, volumes: ["./both:/m/both"] }
volumes: { plain: {} }
x-whitewater: { node: { role: app } }
"#;

#[test]
#[ignore = "needs BusyBox and a sandbox"]
fn only_a_volume_begins_with_the_files_of_the_image() {
    let stack = with_idle_driver(HIDES_FILES);
    for folder in ["missing", "both", "plain", "code", "code/modules"] {
        stack.write(&format!("files/m/{folder}/built"), "");
    }
    stack.write("project/code/own", "");
    stack.write("project/code/modules/own", "");
    let environment = ["A", "B"].map(|name| (name.to_owned(), "image".to_owned())).into();
    stack.build("app", &Config { environment, ..Config::default() });
    for mode in MODES {
        stack.test(&format!("--commands commands --nemesis none --time-limit 1s {mode}"), 0);
        assert_eq!(stack.output_of("n1"), "unset image /m/code/modules/built /m/code/own\n", "{mode}");
    }
}
