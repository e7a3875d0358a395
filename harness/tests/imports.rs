//! Holds the structure of the sources: which module may import which, and where the knowledge of one protocol and of one
//! system may stand. Only code is read, not comments and not tests.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};
use whitewater_engine::nemesis::FAMILIES;

/// The modules of the engine, each with those that it may import. A module stands after all that it may import, so there
/// are no cycles. Cargo holds the direction between crates.
const ENGINE: &[(&str, &str)] = &[
    ("assertions", ""),
    ("binaries", ""),
    ("net", ""),
    ("client", "net"),
    ("marks", "client"),
    ("points", "net"),
    ("monitor", "client net"),
    ("world", "net"),
    ("system", "client net"),
    ("cluster", "assertions client monitor net points system world"),
    ("workload", "client"),
    ("nemesis", "cluster net points system world"),
    ("runner", "assertions client cluster marks nemesis net points system workload world"),
    ("simulation", "assertions binaries marks nemesis runner system world"),
];

/// The modules of the model that import nothing but each other, and that all others may use.
const MODEL_HELPERS: &str = "as_text crash features log_rules mask nearest shell span statistics words";

const MODEL: &[(&str, &str)] = &[
    ("test", ""),
    ("generator", "test"),
    ("outcome", ""),
    ("exit", ""),
    ("store", "outcome test"),
    ("symptom", "exit test"),
    ("verdict", "exit store symptom test"),
    ("labels", "store symptom test verdict"),
];

const SEARCH: &[(&str, &str)] = &[
    ("series", ""),
    ("replays", "series"),
    ("shrink", "replays series"),
    ("control", "shrink"),
    ("search", "replays series shrink"),
];

/// The modules of the machine that import nothing but each other, and that all others may use.
const MACHINE_HELPERS: &str = "copy future history launch lock machine mounts output output_times own_failure pattern power program seed threads users view warnings";

/// The other modules of the machine, each with those that it may import.
const MACHINE: &[(&str, &str)] = &[("clock", ""), ("disk", ""), ("net", ""), ("world", "clock disk net")];

/// The modules of the node, each with those that it may import.
const NODE: &[(&str, &str)] = &[
    ("raft", ""),
    ("allocator", ""),
    ("crash_point", ""),
    ("kv", "raft"),
    ("storage", "crash_point raft"),
    ("transport", "raft"),
    ("server", "allocator crash_point kv raft storage transport"),
    ("deprecated", "kv server"),
];

/// The modules of the command line, each with those that it may import.
const COMMAND_LINE: &[(&str, &str)] = &[
    ("cli", ""),
    ("interrupt", ""),
    ("out_of_memory", ""),
    ("commands", "cli interrupt out_of_memory"),
    ("program", "cli commands"),
    ("rust_test", "program"),
];

/// Beginnings and ends of texts that only the RESP client and the modules of systems that speak RESP may contain:
/// commands, fault commands and file names.
const OWN_TEXTS: &[&str] = &[
    "\"SET\"",
    "\"GET\"",
    "\"DEL\"",
    "\"MULTI",
    "\"EXEC",
    "\"INCR",
    "\"DECR",
    "\"MGET",
    "\"RPUSH",
    "\"LPOP",
    "\"LRANGE",
    "\"SADD",
    "\"SMEMBERS",
    "\"READONLY",
    "\"MOVED",
    "\"CLUSTERDOWN",
    "\"RAFT",
    "\"FAULT",
    "\"CLOCK",
    "\"DISK",
    "\"POWER",
    "\"CRASH",
    "\"wal-",
    "\"snapshot-\"",
    ".snap\"",
    ".log\"",
];
const OWN_TEXTS_ALLOWED_IN: &[&str] =
    &["harness/engine/src/client/resp", "harness/systems/src/raft", "harness/systems/src/redis_sentinel"];

/// The sources of all crates but the node.
const CRATES: [&str; 14] = [
    "bench/src",
    "checker/src",
    "harness/model/src",
    "harness/engine/src",
    "harness/sql/src",
    "harness/kafka/src",
    "harness/systems/src",
    "harness/search/src",
    "harness/explain/src",
    "machine/src",
    "plan/inner/src",
    "reports/src",
    "src",
    "workloads/src",
];

fn workspace() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the workspace").to_owned()
}

/// Returns the path and the code of each source file below a folder.
fn sources(folder: &Path) -> Vec<(PathBuf, String)> {
    let mut sources = Vec::new();
    for entry in fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path()) {
        if entry.is_dir() && !entry.ends_with("tests") {
            sources.extend(self::sources(&entry));
        } else if entry.extension().is_some_and(|extension| extension == "rs")
            && !entry.to_string_lossy().ends_with("tests.rs")
        {
            let text = fs::read_to_string(&entry).expect("a source file");
            let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
            let lines = code.lines().filter(|line| !line.trim_start().starts_with("//"));
            let lines = lines.map(|line| line.split(" // ").next().unwrap_or_default());
            sources.push((entry, lines.collect::<Vec<_>>().join("\n")));
        }
    }
    sources
}

/// Returns the modules that follow a path such as `crate::` in a text, also in a group: `crate::{history::Link, net}`.
fn imports<'a>(code: &'a str, parent: &str) -> BTreeSet<&'a str> {
    let name = |text: &str| text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len());
    let mut imports = BTreeSet::new();
    for (at, path) in code.match_indices(parent) {
        let rest = &code[at + path.len()..];
        let Some(group) = rest.strip_prefix('{') else {
            imports.insert(&rest[..name(rest)]);
            continue;
        };
        let (mut depth, mut is_first) = (0, true);
        for (at, c) in group.char_indices() {
            match c {
                '{' => depth += 1,
                '}' if depth == 0 => break,
                '}' => depth -= 1,
                ',' if depth == 0 => is_first = true,
                c if is_first && !c.is_whitespace() => {
                    imports.insert(&group[at..at + name(&group[at..])]);
                    is_first = false;
                }
                _ => {}
            }
        }
    }
    imports
}

/// Compares the imports in a source folder with those that are allowed.
fn assert_directions(folder: &str, modules: &[(&str, &str)], helpers: &str) {
    let (root, mut offences) = (workspace().join(folder), Vec::new());
    for (place, (module, allowed)) in modules.iter().enumerate() {
        let earlier: Vec<&str> = modules[..place].iter().map(|(module, _)| *module).collect();
        assert!(allowed.split(' ').all(|name| name.is_empty() || earlier.contains(&name)), "{module} closes a cycle");
    }
    for (path, code) in sources(&root) {
        let inside = path.strip_prefix(&root).expect("a path inside").with_extension("");
        let module = inside.iter().next().and_then(|name| name.to_str()).expect("a module");
        if ["lib", "main"].contains(&module) {
            continue;
        }
        let is_helper = helpers.split(' ').any(|helper| helper == module);
        let allowed = modules.iter().find(|(name, _)| *name == module).map(|(_, allowed)| *allowed);
        assert!(is_helper || allowed.is_some(), "the table lacks the module {module}");
        let may_be_used = |name: &&str| {
            let mut names = helpers.split(' ').chain(allowed.unwrap_or_default().split(' '));
            let is_of_other_crate = !root.join(name).exists() && !root.join(name).with_extension("rs").exists();
            *name == module || is_of_other_crate || names.any(|allowed| allowed == *name)
        };
        let forbidden: Vec<&str> = imports(&code, "crate::").into_iter().filter(|name| !may_be_used(name)).collect();
        if !forbidden.is_empty() {
            offences.push(format!("{}: {}", path.display(), forbidden.join(" ")));
        }
    }
    assert!(offences.is_empty(), "these files import what their module must not import:\n{}", offences.join("\n"));
}

#[test]
fn modules_import_each_other_in_one_direction() {
    assert_directions("harness/model/src", MODEL, MODEL_HELPERS);
    assert_directions("harness/engine/src", ENGINE, "");
    assert_directions("harness/search/src", SEARCH, "");
    assert_directions("machine/src", MACHINE, MACHINE_HELPERS);
    assert_directions("node/src", NODE, "");
    assert_directions("src", COMMAND_LINE, "");
}

/// Returns the modules of a folder that are part of a cycle of imports, or import one. `parent` is the path of the folder
/// in code. An item that the folder's own module exports again counts as one of the module that defines it.
fn in_cycles(folder: &str, parent: &str) -> Vec<String> {
    let root = workspace().join(folder);
    let own = ["lib.rs", "mod.rs"].iter().find_map(|name| fs::read_to_string(root.join(name)).ok()).expect("a module");
    let exports = own.split("pub use ").skip(1).filter_map(|rest| rest.split(';').next()?.split_once("::"));
    let exports: Vec<(&str, &str)> = exports.collect();
    let home = |name: &str| {
        let has = |items: &str| items.split([' ', '\n', '{', '}', ',']).any(|item| item == name);
        exports.iter().find(|(_, items)| has(items)).map_or(name, |(module, _)| module).to_owned()
    };
    let mut modules = BTreeMap::<String, BTreeSet<String>>::new();
    for (path, code) in sources(&root) {
        let inside = path.strip_prefix(&root).expect("a path inside").with_extension("");
        let module = inside.iter().next().and_then(|name| name.to_str()).expect("a module");
        let is_top = inside == Path::new(module) || inside == Path::new(module).join("mod");
        let siblings = if is_top { imports(&code, "super::") } else { BTreeSet::new() };
        let used = imports(&code, parent).into_iter().chain(siblings).map(home).filter(|name| name != module);
        modules.entry(module.to_owned()).or_default().extend(used);
    }
    while let Some((free, _)) = modules.iter().find(|(_, used)| used.iter().all(|name| !modules.contains_key(name))) {
        modules.remove(&free.clone());
    }
    modules.into_keys().collect()
}

#[test]
fn neither_the_commands_nor_the_modules_of_plan_form_a_cycle() {
    assert_eq!(in_cycles("src/commands", "commands::"), [""; 0]);
    assert_eq!(in_cycles("plan/inner/src", "crate::"), [""; 0]);
}

#[test]
fn a_cycle_is_noticed_also_through_an_exported_item() {
    let folder = tempfile::tempdir().expect("a folder");
    let cycles = |last: &str| {
        let files =
            [("mod", "pub use a::Item;"), ("a", "use super::b;"), ("b", "use crate::commands::{c};"), ("c", last)];
        for (name, code) in files {
            fs::write(folder.path().join(format!("{name}.rs")), code).expect("a file");
        }
        in_cycles(folder.path().to_str().expect("a path"), "commands::")
    };
    assert_eq!(cycles("use std::fs;"), [""; 0]);
    assert_eq!(cycles("use super::Item;"), ["a", "b", "c"]);
}

#[test]
fn what_is_known_of_one_system_stands_in_its_own_module() {
    let workspace = workspace();
    let mut offences = Vec::new();
    for (path, code) in [
        "harness/model/src",
        "harness/engine/src",
        "harness/systems/src",
        "harness/search/src",
        "harness/explain/src",
        "machine/src",
        "workloads/src",
    ]
    .iter()
    .flat_map(|folder| sources(&workspace.join(folder)))
    {
        let is_allowed = OWN_TEXTS_ALLOWED_IN.iter().any(|folder| path.starts_with(workspace.join(folder)));
        let found = OWN_TEXTS.iter().filter(|text| !is_allowed && code.contains(**text));
        offences.extend(found.map(|text| format!("{}: {text}", path.display())));
    }
    assert!(offences.is_empty(), "these files mention commands or files of one system:\n{}", offences.join("\n"));
}

/// Returns the files outside of the simulator and the node whose code has this text.
fn files_with(text: &str) -> BTreeSet<String> {
    let all = CRATES.iter().flat_map(|folder| sources(&workspace().join(folder)));
    let relative = |path: PathBuf| path.strip_prefix(workspace()).expect("a path inside").display().to_string();
    all.filter(|(_, code)| code.contains(text)).map(|(path, _)| relative(path)).collect()
}

#[test]
fn one_file_chooses_between_real_and_simulated_parts() {
    // The first two refuse a caller that is on the wrong side.
    let allowed =
        ["harness/engine/src/runner/", "harness/engine/src/simulation/inside.rs", "machine/src/world/kernel/mod.rs"];
    let files = files_with("guest::is_inside");
    assert!(files.len() == 3 && files.iter().zip(allowed).all(|(file, start)| file.starts_with(start)), "{files:?}");
}

#[test]
fn the_machine_and_the_harness_leave_unsafe_code_to_the_crate_linux() {
    let mut files = files_with("unsafe_code");
    files.retain(|file| file.starts_with("machine/") || file.starts_with("harness/"));
    // These promise that their own code allocates no memory after a fork, and the first one has a test that does so.
    let allowed =
        ["clock/halted", "clock/probe", "clock/tracer", "users/tracer"].map(|name| format!("machine/src/{name}.rs"));
    assert_eq!(files, allowed.into());
}

#[test]
fn no_warning_goes_to_a_logger() {
    // Only the node installs one. The other crates have `warnings` of the machine, and the observers of a run.
    for call in ["tracing::", "warn!(", "info!(", " error!(", "::error!("] {
        assert_eq!(files_with(call), BTreeSet::new(), "{call}");
    }
}

#[test]
fn imports_are_read_from_paths_and_groups() {
    let code =
        "use crate::{\n    history::{Link, trace::Event},\n    net,\n};\nlet x = crate::seed::rng(1); use super::a;";
    assert!(imports(code, "crate::").into_iter().eq(["history", "net", "seed"]));
}

/// Places that may name any system, because they choose one.
const CHOOSE_SYSTEMS: &[&str] = &[
    "plan/inner/src/registry.rs",
    "plan/inner/src/system_file.rs",
    // `Test::example` names a system, and `test.json` has a field for Maelstrom's settings.
    "harness/model/src/test.rs",
    // The benchmarks compare the own node with etcd.
    "bench/src",
    "src/commands/bench",
];

/// The places of Maelstrom besides its system: its settings, its protocol, its requests and its command.
const OF_MAELSTROM: &[&str] = &[
    "harness/model/src/test/maelstrom.rs",
    "harness/model/src/test/answer_fields.rs",
    "harness/engine/src/net/pipes",
    "harness/systems/src/protocol/program/piped.rs",
    "workloads/src/maelstrom",
    "plan/inner/src/maelstrom",
    "plan/inner/src/deprecated.rs",
    "src/commands/maelstrom.rs",
    // The table `maelstrom` of a system file implies some settings.
    "plan/inner/src/system_defaults.rs",
    // These declare and dispatch the command `maelstrom`.
    "src/program.rs",
    "src/program",
];

/// Returns the words of some code. A text is one word with its quotes. Texts with a space are
/// messages, and may name anything. Declarations of modules and re-exports are left out, too.
fn words(code: &str) -> Vec<String> {
    let is_declaration = |line: &&str| ["mod ", "pub mod ", "pub use "].iter().any(|start| line.starts_with(start));
    let code = Vec::from_iter(code.lines().filter(|line| !is_declaration(line))).join("\n");
    let code = code.replace("\\\\", "").replace("'\"'", "").replace("\\\"", "");
    let mut words = Vec::new();
    for (position, part) in code.split('"').enumerate() {
        if position % 2 == 1 {
            words.extend((!part.contains(' ')).then(|| format!("\"{part}\"")));
            continue;
        }
        let mut rest = part;
        while let Some(start) = rest.find(|c: char| c.is_alphabetic()) {
            let end =
                rest[start..].find(|c: char| !c.is_alphanumeric() && c != '_').map_or(rest.len(), |at| start + at);
            words.push(rest[start..end].to_owned());
            rest = &rest[end..];
        }
    }
    words
}

/// Returns the words that identify the systems of the harness: their types, and their names as texts and as constants.
/// Each comes with the folder or the file of its system.
fn identities() -> Vec<(String, PathBuf)> {
    let systems = workspace().join("harness/systems/src");
    let mut identities = Vec::new();
    for (path, code) in sources(&systems) {
        let Some((_, rest)) = code.split_once("impl System for ") else { continue };
        let home = systems.join(path.strip_prefix(&systems).expect("a path inside").iter().next().expect("a name"));
        identities.push((words(rest)[0].clone(), home.clone()));
        let name = rest.split_once("SystemSpec::new(").or(rest.split_once(" name: "));
        let name = name.and_then(|(_, rest)| rest.trim_start().strip_prefix('"')?.split('"').next());
        if let Some(name) = name {
            identities.push((format!("\"{name}\""), home.clone()));
            identities.push((name.to_uppercase().replace('-', "_"), home));
        }
    }
    identities
}

/// Returns the words with which a file asks which system it has. `path` is relative to the workspace.
fn asks_for_identity(path: &Path, code: &str, identities: &[(String, PathBuf)]) -> BTreeSet<String> {
    let is_in = |places: &[&str]| places.iter().any(|place| path.starts_with(place));
    let is_foreign = |word: &str| {
        let home = identities.iter().find(|(identity, _)| identity == word).map(|(_, home)| home);
        home.is_some_and(|home| !workspace().join(path).starts_with(home))
    };
    let knows_maelstrom =
        is_in(OF_MAELSTROM) || is_in(&["harness/systems/src/maelstrom.rs", "harness/engine/src/system/spec.rs"]);
    let offends = |word: &String| {
        let names_system = match word.to_lowercase().contains("maelstrom") {
            true => !knows_maelstrom,
            // A table of the system file has this name, too.
            false if word == "\"raft\"" && is_in(&["harness/systems/src/described/mistake.rs"]) => false,
            // So has a format of Raft's messages.
            false if word == "\"etcd\"" && is_in(&["harness/model/src/test/raft.rs"]) => false,
            false => is_foreign(word),
        };
        names_system && !is_in(CHOOSE_SYSTEMS)
    };
    words(code).into_iter().filter(offends).collect()
}

#[test]
fn only_its_own_folder_and_the_registry_know_which_system_a_test_has() {
    let (workspace, identities) = (workspace(), identities());
    let mut offences = Vec::new();
    for (path, code) in CRATES.iter().flat_map(|folder| sources(&workspace.join(folder))) {
        let path = path.strip_prefix(&workspace).expect("a path inside");
        let found = asks_for_identity(path, &code, &identities);
        offences.extend(found.iter().map(|word| format!("{}: {word}", path.display())));
    }
    assert!(offences.is_empty(), "these files have to read the system's profile instead:\n{}", offences.join("\n"));
}

#[test]
fn each_way_to_ask_for_a_system_is_noticed() {
    let identities = identities();
    let asks = |path: &str, code: &str| !asks_for_identity(Path::new(path), code, &identities).is_empty();
    for code in [
        "if test.system == \"raft-black-box\" {",
        "match name { \"nats\" => 1 }",
        "system.name() == registry::RAFT",
        "Arc::new(ZooKeeperSystem)",
        "let quote = '\"'; test.maelstrom.is_some()",
        "test.is_as_maelstrom()",
    ] {
        assert!(
            asks("harness/engine/src/runner/mod.rs", code) && asks("harness/systems/src/etcd/mod.rs", code),
            "{code}"
        );
    }
    for code in ["profile.has_trace", "test.fail_over()", "\"nodes of Maelstrom\"", "node::raft::Bug"] {
        assert!(!asks("harness/engine/src/runner/mod.rs", code), "{code}");
    }
    assert!(!asks("harness/systems/src/nats/client.rs", "NatsSystem.name() == \"nats\""));
}

/// The places that may name any nemesis.
const NAME_NEMESES: &[&str] = &[
    "harness/engine/src/nemesis/faults",
    "plan/inner/src/registry.rs",
    // Help has examples.
    "src/program/help.rs",
];

/// The public constants that stand for nemeses. All others are private to their folder, so the compiler refuses them.
const NEMESIS_CONSTANTS: [&str; 2] = ["UPGRADE", "NEMESES"];

/// Other files, each with the names that it may contain.
const NAMES_ALLOWED: &[(&str, &str)] = &[
    // These words have another meaning here.
    ("checker/src/invariants/kafka/read.rs", "crash"),
    ("checker/src/linearizability/specification.rs", "call"),
    ("checker/src/objects/multi_register.rs", "hold"),
    ("harness/engine/src/monitor/decoder.rs", "connection"),
    ("harness/kafka/src/cases/history.rs", "lost"),
    ("harness/systems/src/protocol/http/response.rs", "connection"),
    // Stored runs and programs of others may lack the fields that replace these names.
    ("checker/src/history/processes.rs", "disk membership pause restart transfer upgrade"),
    ("harness/model/src/test/equipment.rs", "NEMESES clients clock membership"),
    ("machine/src/disk/mod.rs", "NEMESES disk file-crash power"),
    // The challenges prescribe their faults.
    ("plan/inner/src/maelstrom/challenge.rs", "partition"),
    // An operation of the bank.
    ("checker/src/durability/bank.rs", "transfer"),
    ("checker/src/invariants/bank.rs", "transfer"),
    ("checker/src/visibility.rs", "transfer"),
    ("harness/engine/src/client", "transfer"),
    ("harness/systems/src/protocol", "transfer"),
    ("harness/systems/src/doctor/operations.rs", "transfer"),
    ("plan/inner/src/check/fitting.rs", "transfer"),
    ("workloads/src/bank.rs", "transfer"),
    // The actions of a system, which a search counts one by one.
    ("harness/search/src/search/state/verdict.rs", "action"),
    ("reports/src/search/page.rs", "action"),
    // The setting for operations per second.
    ("harness/search/src/search/space.rs", "rate"),
    ("plan/inner/src/reproduce.rs", "rate"),
    // The clients, as an end of links, as a column or in a count.
    ("harness/engine/src/runner/setup/summary.rs", "clients"),
    ("reports/src/run.rs", "clients"),
    ("checker/src/history/fault.rs", "clients message"),
    ("reports/src/html/messages.rs", "clients"),
    ("bench/src/experiment", "clients"),
    // The action that has failed, in a message.
    ("machine/src/world/processes", "kill pause"),
    ("harness/systems/src/doctor/system.rs", "restart"),
    // A function that only unit tests have.
    ("harness/search/src/shrink/mod.rs", "kill"),
    // An operation on a file or on a log.
    ("harness/engine/src/nemesis/plan/event.rs", "truncate"),
    ("harness/engine/src/nemesis/plan/call.rs", "call stop truncate"),
    ("machine/src/disk/step.rs", "truncate"),
    ("machine/src/disk/record.rs", "call"),
    ("reports/src/html/crash.rs", "truncate"),
    ("reports/src/explanation/crash/incident.rs", "call"),
    ("checker/src/history/trace/line.rs", "stop truncate"),
    ("reports/src/lane.rs", "stop"),
    // A thread, the extension of a folder, a word of a program's output, a button, and an option.
    ("machine/src/clock/node_clock.rs", "clock"),
    ("machine/src/disk/node_disk.rs", "disk"),
    ("reports/src/html/history.rs", "reset"),
    ("src/cli.rs", "partition"),
    // The class of an element of the page.
    ("reports/src/html/path.rs", "answer"),
    // The label of each line about a node that was started again.
    ("reports/src/explanation/story/text.rs", "restart"),
    // A field of a message or of a file.
    ("checker/src/raft_messages/decode/etcd/frames.rs", "message"),
    ("checker/src/assertions/line.rs", "message"),
    ("harness/engine/src/runner/workload/commands/junit.rs", "message"),
    ("harness/systems/src/protocol/program/operation.rs", "message"),
    ("harness/systems/src/nats/client.rs", "message"),
    // The fate of a write or of an element.
    ("checker/src/objects/wrong_answer.rs", "lost"),
    ("checker/src/invariants", "late lost"),
    ("reports/src/html", "lost"),
    ("reports/src/explanation/crash/step.rs", "lost"),
    // A setting, and words in the messages of Raft.
    ("plan/inner/src/planner.rs", "rate"),
    ("checker/src/raft_messages/decode/json/mod.rs", "answer transfer"),
    // A key of a system file, a device, an option, and the default nemeses of a test without a workload.
    ("harness/systems/src/described/lifecycle.rs", "clients"),
    ("machine/src/world/sandbox/container/root.rs", "full"),
    ("plan/inner/src/no_effect.rs", "rate"),
    ("plan/inner/src/system_defaults.rs", "kill partition pause power stop"),
];

/// Returns the names of nemeses and of kinds of faults that some code uses: as a text, in a list such as `"kill,pause"`,
/// after the word `nemesis` in a longer text, or through a constant.
fn named_faults(code: &str) -> BTreeSet<&'static str> {
    let words = words(code);
    let texts = words.iter().filter_map(|word| word.strip_prefix('"')?.strip_suffix('"'));
    let options = code.split("nemesis ").skip(1).filter_map(|rest| rest.split([' ', '"', '`']).next());
    let used: BTreeSet<&str> = texts.chain(options).flat_map(|text| text.split([',', '+'])).collect();
    let names = FAMILIES.iter().flat_map(|family| family.kinds.iter().map(|kind| kind.name).chain([family.name]));
    let constants = NEMESIS_CONSTANTS.into_iter().filter(|constant| words.iter().any(|word| word == constant));
    names.filter(|name| used.contains(name)).chain(constants).collect()
}

#[test]
fn only_its_own_folder_and_the_registry_name_a_nemesis() {
    let workspace = workspace();
    let allowed = NAMES_ALLOWED.iter().flat_map(|(place, names)| names.split(' ').map(move |name| (*place, name)));
    let mut unused: BTreeSet<_> = allowed.clone().collect();
    let mut offences = Vec::new();
    for (path, code) in CRATES.iter().flat_map(|folder| sources(&workspace.join(folder))) {
        let path = path.strip_prefix(&workspace).expect("a path inside");
        if NAME_NEMESES.iter().any(|place| path.starts_with(place)) {
            continue;
        }
        for name in named_faults(&code) {
            match allowed.clone().find(|(place, allowed)| path.starts_with(place) && *allowed == name) {
                Some(allowance) => _ = unused.remove(&allowance),
                None => offences.push(format!("{}: {name}", path.display())),
            }
        }
    }
    assert!(offences.is_empty(), "these files have to ask the `FaultKind` instead:\n{}", offences.join("\n"));
    assert!(unused.is_empty(), "remove these from `NAMES_ALLOWED`: {unused:?}");
}

#[test]
fn each_way_to_name_a_nemesis_is_noticed() {
    for (code, names) in [
        ("fault.nemesis == \"file-crash\"", "file-crash"),
        ("match kind.name { \"torn\" | \"slow-sync\" => 1 }", "slow-sync torn"),
        ("json!({\"nemesis\": \"kill\"})", "kill"),
        ("parse(\"--nodes 3 --nemesis flap,loss\")", "flap loss"),
        ("kind == &nemesis::UPGRADE", "UPGRADE"),
        ("let delay = cluster.kill(node); say(\"the disk is full\")", ""),
    ] {
        assert_eq!(Vec::from_iter(named_faults(code)).join(" "), names, "{code}");
    }
}
