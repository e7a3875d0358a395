//! Systems that users describe in files.

use crate::{registry, system_defaults::SystemDefaults, system_source, toml_text};
use serde::{Deserialize, de::IgnoredAny};
use std::{
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
};
use whitewater_compose::is_compose_file;
use whitewater_engine::system::{Profile, System};
use whitewater_model::test::{Maelstrom, RaftSettings, RunSpec, SystemFile, Test};
use whitewater_systems::{
    described::{DescribedSystem, Description},
    maelstrom::MaelstromSystem,
};

/// Returns the system that the user has chosen, and its file unless it is built in. A value that ends as a TOML or
/// Compose file does, or contains a `/` names a file.
///
/// # Errors
/// If there is no such system, or the file is invalid. The error is a sentence that names the line and the nearest valid
/// choice.
pub fn chosen(value: &str) -> Result<(Arc<dyn System>, Option<SystemFile>), String> {
    if !value.ends_with(".toml") && !value.contains('/') && !is_compose_file(Path::new(value)) {
        let with_advice =
            |error| format!("{error}\nany other system needs a file, and the command `init` writes examples");
        return Ok((built_in(registry::SYSTEMS.find("system", value).map_err(with_advice)?)?, None));
    }
    let refuse = |error: String| format!("--system {value}: {error}");
    let file = system_source::read(absolute(Path::new(value))).map_err(refuse)?;
    let system = of_file(&file).map_err(refuse)?;
    check_paths(&file).map_err(refuse)?;
    Ok((system, Some(file)))
}

/// Looks for the files that a description names. Reports of earlier runs do not need them, so this is no part of parsing.
fn check_paths(file: &SystemFile) -> Result<(), String> {
    // A file for Maelstrom is no description.
    let Ok(description) = toml_text::parse::<Description>(&file.text) else { return Ok(()) };
    let checked = description.check_paths(file.path.parent().unwrap_or(Path::new("/")));
    checked.map_err(|mistake| toml_text::at(&file.text, &mistake.path, &mistake.sentence))
}

/// Returns the system of a test.
///
/// # Errors
/// As for [`chosen`].
pub fn system(test: &RunSpec) -> Result<Arc<dyn System>, String> {
    match &test.system_file {
        Some(file) => of_file(file),
        None => built_in(&test.system),
    }
}

/// Returns the absolute form of a path that the user named, or the path itself if this fails.
pub fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.to_owned())
}

/// Returns the profile of the system of a test.
///
/// # Errors
/// As for [`chosen`].
pub fn profile(test: &RunSpec) -> Result<Profile, String> {
    Ok(system(test)?.profile(test))
}

/// Returns an example of a test, with the fields that describe this system.
pub(crate) fn draft(system: &dyn System, system_file: Option<SystemFile>) -> RunSpec {
    let maelstrom = system.spec().maelstrom.clone().map(Box::new);
    RunSpec::new(Test { system: system.spec().name.clone(), system_file, maelstrom, ..Test::example() })
}

fn built_in(name: &str) -> Result<Arc<dyn System>, String> {
    registry::system(name).ok_or_else(|| format!("the system {name} has no constructor"))
}

/// The tables of a file for nodes of Maelstrom.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct MaelstromFile {
    maelstrom: Maelstrom,
    raft: Option<RaftSettings>,
    #[serde(default, rename = "test")]
    _test: IgnoredAny,
}

/// Makes a system for one test. Tests cannot share one, because it knows their nodes.
type Constructor = Box<dyn Fn() -> Result<Arc<dyn System>, String> + Send>;

/// The last file that was parsed. The tests of a series all have the same one.
static PARSED: Mutex<Option<(SystemFile, Constructor)>> = Mutex::new(None);

fn of_file(file: &SystemFile) -> Result<Arc<dyn System>, String> {
    match &mut *PARSED.lock().unwrap_or_else(PoisonError::into_inner) {
        Some((known, construct)) if known == file => construct(),
        last => last.insert((file.clone(), parse(file)?)).1(),
    }
}

fn parse(file: &SystemFile) -> Result<Constructor, String> {
    let name = file.path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let folder = file.path.parent().unwrap_or(Path::new("/")).to_owned();
    if toml_text::parse::<toml::Table>(&file.text)?.contains_key("maelstrom") {
        let MaelstromFile { maelstrom, raft, .. } = toml_text::parse(&file.text)?;
        if let Some(sentence) = raft.as_ref().and_then(|raft| raft.mistake(true)) {
            return Err(toml_text::at(&file.text, &["raft"], sentence));
        }
        SystemDefaults::of(Some(file))?;
        return Ok(Box::new(move || {
            let system = MaelstromSystem::new(&name, maelstrom.clone(), &folder).with_raft(raft.clone());
            system.obstacle().map_or(Ok(Arc::new(system)), Err)
        }));
    }
    let description: Description = toml_text::parse(&file.text)?;
    description.check().map_err(|mistake| toml_text::at(&file.text, &mistake.path, &mistake.sentence))?;
    SystemDefaults::of(Some(file))?;
    Ok(Box::new(move || Ok(Arc::new(DescribedSystem::new(&name, description.clone(), &folder)))))
}

#[cfg(test)]
mod tests {
    use super::*;
    use whitewater_model::test::NetworkKind;

    const NODE: &str = "[node]\ncommand = [\"./mykv\", \"{host}\"]\nready = \"tcp:7000\"\n";
    const CLIENT: &str = "[client]\ncommand = [\"./client\"]\noperations = [\"read\", \"write\"]\n";

    fn read(text: &str) -> Result<Arc<dyn System>, String> {
        of_file(&SystemFile { path: "/somewhere/mykv.toml".into(), text: text.to_owned() })
    }

    #[test]
    fn a_system_is_named_after_its_file() {
        let system = read(&format!("{NODE}{CLIENT}")).expect("a system");
        assert_eq!(system.spec().name, "mykv");
        assert!(Profile::flags_of(&*system).network == Some(NetworkKind::Sandbox));
        assert!(!Profile::flags_of(&*system).names_leader);
    }

    #[test]
    fn a_mistake_is_answered_with_the_line_and_the_nearest_name() {
        let says = |text: &str| read(text).err().unwrap_or_else(|| panic!("this is no mistake: {text}"));
        let node = |line: &str| says(&format!("{NODE}{line}\n{CLIENT}"));
        let client = |line: &str| says(&format!("{NODE}[client]\n{line}\n"));
        assert_eq!(node("comand = []"), "line 4: the name `comand` is unknown; did you mean `command`?");
        assert_eq!(node("setup = [\"{nmae}\"]"), "line 4: no placeholder is named `{nmae}`; did you mean `name`?");
        assert_eq!(
            node("peers = \"{data}\""),
            "line 4: no placeholder is named `{data}`; the names are name, number, host"
        );
        assert_eq!(node("leader = []"), "line 4: a command has at least the name of a program");
        assert!(node("fail_over = \"soon\"").starts_with("line 4: `soon` is not a duration"));
        assert!(says(&format!("{CLIENT}[node]\ncommand = [\"a\"]")).contains("missing field `ready`"));
        assert!(says("[node]\ncommand = [\"a\"]\nready = \"7000\"").starts_with("line 3: `7000` does not say"));
        let error = client("command = [\"a\"]\noperations = [\"raed\"]");
        assert_eq!(error, "line 6: no operation is named `raed`; did you mean `read`?");
        assert!(client("command = [\"a\"]").starts_with("line 4: `operations` is missing"));
        assert!(client("protocol = \"redis\"").starts_with("line 4: `port` is missing"));
        assert!(
            client("protocol = \"rediss\"").starts_with("line 5: the name `rediss` is unknown; did you mean `redis`?")
        );
        assert!(client("port = 1").starts_with("line 4: a client has either"));
    }

    #[test]
    fn a_mistake_in_the_other_tables_is_answered_with_its_line() {
        let proxy = "[roles.proxy]\ncommand = [\"a\"]\nready = \"tcp:1\"\n";
        for (lines, expected) in [
            ("[cluster]\nstup = []".to_owned(), "line 8: the name `stup` is unknown; did you mean `setup`?"),
            ("[cluster]\nsetup = [\"{history}\"]".to_owned(), "line 8: `{history}`: only `check` can have it"),
            ("[cluster]\ncheck = [\"{member:host}\"]".to_owned(), "line 8: `{member:host}`: only [members]"),
            ("[members]\nadd = [\"a\"]\nremove = [\"{member:hots}\"]".to_owned(), "line 9: `{member:hots}`: a member"),
            (format!("{proxy}setup = [\"{{hosts:prxy}}\"]"), "line 10: no role is named `prxy`; did you mean `proxy`?"),
            (format!("{proxy}fail_over = \"1s\""), "line 10: only [node] can have `fail_over`"),
            (format!("{proxy}needs = \"al\""), "line 10: the name `al` is unknown; did you mean `all`?"),
            (format!("{proxy}count = 0"), "line 10: a role has at least one node"),
            (format!("{proxy}clients = true\nneeds = \"none\""), "line 1: clients use no role"),
            ("[actions]\na = [\"{nmae}\"]".to_owned(), "line 8: no placeholder is named `{nmae}`"),
            ("[actions]\na = { comand = [] }".to_owned(), "line 8: the name `comand` is unknown; did you mean"),
            ("[actions]\na = { command = [\"a\"], target = \"leader\" }".to_owned(), "line 8: this action runs at"),
            ("[actions]\na = [\"{variant:n}\"]".to_owned(), "line 8: `{variant:n}`: the file has no [variants]"),
            ("[variants.a]\nn = 1\n[variants.b]".to_owned(), "line 9: this variant lacks `n`, which `a` has"),
            ("[variants.a]\n\ntest.rat = 1".to_owned(), "line 9: no setting is named `rat`; did you mean `rate`?"),
            ("[test]\nvariant = \"smal\"\n[variants.small]".to_owned(), "line 8: no variant is named `smal`; did you"),
            ("[test]\nworkload = \"sett\"".to_owned(), "line 8: no workload is named `sett`; did you mean `set`?"),
            ("[test]\nnemesis = [\"kil\"]".to_owned(), "line 8: no nemesis is named `kil`; did you mean `kill`?"),
            ("[test]\nconsistency = \"eventul\"".to_owned(), "line 8: no promise is named `eventul`; did you mean"),
            ("[test]\nnodes = \"many\"".to_owned(), "line 8: invalid type"),
            ("[test]\nout = \"a\"".to_owned(), "line 8: a system file cannot set `out`"),
            ("[logs]\nviolations = [\"*\"]".to_owned(), "line 8: this pattern matches every line"),
        ] {
            let error = read(&format!("{NODE}{CLIENT}{lines}\n")).err().unwrap_or_default();
            assert!(error.starts_with(expected), "{lines}: {error}");
        }
    }

    #[test]
    fn the_examples_of_the_reference_are_valid() {
        let page = concat!(
            include_str!("../../../docs/reference/system-file.md"),
            include_str!("../../../docs/reference/roles.md")
        );
        let mut blocks: Vec<&str> =
            page.split("```toml\n").skip(1).filter_map(|rest| rest.split("```").next()).collect();
        read(blocks[0]).map(drop).expect("the smallest file");
        for key in ["job = true", "health_schedule =", "post_start =", "exempt ="] {
            let whole_file = blocks.iter().position(|block| block.contains(key)).expect(key);
            read(blocks.remove(whole_file)).map(drop).expect(key);
        }
        let whole = blocks[1..].concat().replace("[node]\n", "[node]\nleader = [\"a\"]\n") + CLIENT;
        let system = read(&whole).expect("all other blocks together");
        assert_eq!(
            (system.spec().roles.len(), system.spec().actions.len(), system.capabilities().membership.is_some()),
            (3, 3, true)
        );
    }
}
