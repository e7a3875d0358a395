//! Holds the structure of the sources: which module may import which, and where the knowledge of one protocol and of one
//! system may stand. Only code is read, not comments and not tests.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

/// Modules that import nothing but each other, and that every module of the harness may use.
const HELPERS: &str = "crash future machine mask memory nearest number parallel pattern program seed shell span statistics threads view words";

/// The modules of the harness, each with those that it may import besides the helpers. A module stands after all that it
/// may import, so there are no cycles.
const HARNESS: &[(&str, &str)] = &[
    ("history", ""),
    ("clock", ""),
    ("disk", ""),
    ("test", "disk"),
    ("generator", "history test"),
    ("outcome", "history"),
    ("net", "history test"),
    ("checker", "history test"),
    ("exit", "checker"),
    ("client", "history net outcome"),
    ("store", "checker history outcome test"),
    ("world", "clock disk history net store test"),
    ("system", "checker client disk history net outcome store test"),
    ("cluster", "client clock disk history net store system test world"),
    ("workload", "checker client generator outcome test"),
    ("nemesis", "clock cluster disk history net system test world"),
    ("shrink", "checker exit nemesis test"),
    (
        "runner",
        "checker client cluster disk exit generator history nemesis net outcome store system test workload world",
    ),
    ("doctor", "checker client clock cluster history runner store system test workload world"),
    ("series", "checker exit history nemesis shrink store test"),
    ("search", "checker disk exit history nemesis series shrink store system test"),
];

/// The modules of the node, each with those that it may import.
const NODE: &[(&str, &str)] = &[
    ("raft", ""),
    ("allocator", ""),
    ("crash_point", ""),
    ("kv", "raft"),
    ("storage", "crash_point raft"),
    ("transport", "raft"),
    ("server", "allocator crash_point kv raft storage transport"),
];

/// The modules of the command line, each with those that it may import. `exit` and `Failure` are those of the harness.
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
    &["harness/src/client/resp", "harness/src/system/raft", "harness/src/system/redis_sentinel"];

fn workspace() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the workspace").to_owned()
}

/// Returns the path and the code of each source file below a folder.
fn sources(folder: &Path) -> Vec<(PathBuf, String)> {
    let mut sources = Vec::new();
    for entry in fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path()) {
        if entry.is_dir() {
            sources.extend(self::sources(&entry));
        } else if entry.extension().is_some_and(|extension| extension == "rs") && !entry.ends_with("tests.rs") {
            let text = fs::read_to_string(&entry).expect("a source file");
            let code = text.split("#[cfg(test)]").next().unwrap_or_default();
            let lines = code.lines().map(|line| line.split("//").next().unwrap_or_default());
            sources.push((entry, lines.collect::<Vec<_>>().join("\n")));
        }
    }
    sources
}

/// Returns the modules that follow `crate::` in a text, also in a group such as `crate::{history::Link, net}`.
fn imports(code: &str) -> BTreeSet<&str> {
    let name = |text: &str| text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len());
    let mut imports = BTreeSet::new();
    for (at, path) in code.match_indices("crate::") {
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
            *name == module || names.any(|allowed| allowed == *name)
        };
        let forbidden: Vec<&str> = imports(&code).into_iter().filter(|name| !may_be_used(name)).collect();
        if !forbidden.is_empty() {
            offences.push(format!("{}: {}", path.display(), forbidden.join(" ")));
        }
    }
    assert!(offences.is_empty(), "these files import what their module must not import:\n{}", offences.join("\n"));
}

#[test]
fn modules_import_each_other_in_one_direction() {
    assert_directions("harness/src", HARNESS, HELPERS);
    assert_directions("node/src", NODE, "");
    assert_directions("src", COMMAND_LINE, "exit Failure");
}

#[test]
fn what_is_known_of_one_system_stands_in_its_own_module() {
    let workspace = workspace();
    let mut offences = Vec::new();
    for (path, code) in ["harness/src", "workloads/src"].iter().flat_map(|folder| sources(&workspace.join(folder))) {
        let is_allowed = OWN_TEXTS_ALLOWED_IN.iter().any(|folder| path.starts_with(workspace.join(folder)));
        let found = OWN_TEXTS.iter().filter(|text| !is_allowed && code.contains(**text));
        offences.extend(found.map(|text| format!("{}: {text}", path.display())));
    }
    assert!(offences.is_empty(), "these files mention commands or files of one system:\n{}", offences.join("\n"));
}

#[test]
fn imports_are_read_from_paths_and_groups() {
    let code =
        "use crate::{\n    history::{Link, trace::Event},\n    net,\n};\nlet x = crate::seed::rng(1); use super::a;";
    assert!(imports(code).into_iter().eq(["history", "net", "seed"]));
}
