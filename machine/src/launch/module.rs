//! Modules that an interpreter cannot find.

use super::{Launch, QUOTES};
use serde::{Deserialize, Serialize};
use std::{fs, path::Path};

/// The beginnings of the lines with which interpreters end if a module is missing, and those of the lines after them.
const REPORTS: [&str; 5] = [
    "ModuleNotFoundError: No module named ",
    "Error: Cannot find module ",
    "Error [ERR_MODULE_NOT_FOUND]: ",
    "Can't locate ",
    "Error: Could not find or load main class ",
];
const AFTER_REPORTS: [&str; 8] = [" ", "\t", "}", "- /", "Require stack:", "Node.js v", "BEGIN failed", "Caused by: "];
const IMPORTS: [&str; 3] = ["import", "require", "use "];
const EXTENSIONS: [&str; 11] = ["py", "pyc", "so", "js", "mjs", "cjs", "ts", "json", "node", "pm", "class"];
/// The ends of the names of files that contain modules, or say where they are.
const CONTAINERS: [&str; 8] = [".zip", ".egg", ".whl", ".pyz", ".jar", ".pth", ".egg-link", "pyvenv.cfg"];

/// A module that a program's source imports, and that was missing after a fault. A control run may not reach the import.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MissingModule {
    /// The last part of its name, without an extension.
    stem: String,
    /// The sentence for the case that it is not installed.
    pub mistake: String,
}

impl MissingModule {
    /// Returns whether the files in a directory may provide the module.
    pub fn may_be_in(&self, folder: &Path) -> bool {
        let Ok(entries) = fs::read_dir(folder) else { return folder.exists() };
        entries.flatten().any(|entry| {
            let (path, name) = (entry.path(), entry.file_name().to_string_lossy().into_owned());
            let is_code = path.extension().is_none_or(|found| EXTENSIONS.iter().any(|known| found == *known));
            let is_named = (is_code || path.is_dir()) && name.split('.').next() == Some(&self.stem);
            let is_container = path.is_symlink() || CONTAINERS.iter().any(|end| name.ends_with(end));
            is_named || is_container || path.is_dir() && self.may_be_in(&path)
        })
    }
}

/// Returns the last line but for those that follow a report. After others, the program has gone on without the module.
pub(super) fn last_line(output: &str) -> Option<&str> {
    output.lines().rfind(|line| !line.is_empty() && !AFTER_REPORTS.iter().any(|start| line.starts_with(start)))
}

/// Returns the module that a line reports as missing.
pub(super) fn named_in(line: &str) -> Option<&str> {
    let rest = REPORTS.iter().find_map(|start| line.strip_prefix(start)).filter(|_| !line.contains("object method"))?;
    rest.split_once(".pm ").map(|(name, _)| name).or(rest.split(QUOTES).nth(1)).or(Some(rest))
}

impl Launch {
    /// A name that is neither in the script nor in a quoted line of source may come from damaged data.
    pub(super) fn missing_module(&self, output: &str, mistake: String) -> Option<MissingModule> {
        let name = named_in(last_line(output)?)?;
        let stem = name.rsplit(['/', '.']).find(|part| !["js", "mjs", "cjs", "json", "node"].contains(part))?;
        let script = self.script().unwrap_or_default();
        let mut source = script.lines().chain(output.lines().filter(|line| line.starts_with("    ")));
        let has_stem =
            |line: &str| line.split(|it: char| !it.is_alphanumeric() && !"_-".contains(it)).any(|it| it == stem);
        let is_imported =
            !stem.is_empty() && source.any(|line| has_stem(line) && IMPORTS.iter().any(|it| line.contains(it)));
        is_imported.then(|| MissingModule { stem: stem.to_owned(), mistake })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::Command;

    #[test]
    fn a_module_counts_if_source_code_imports_it_and_is_found_by_its_name_or_a_container() {
        let folder = tempfile::tempdir().expect("a folder");
        let check = folder.path().join("check");
        let missing = |script: &str, output: &str| {
            fs::write(&check, script).expect("a file");
            Launch::of("it".to_owned(), &Command::new(&check)).missing_module(output, String::new())
        };
        let python = "ModuleNotFoundError: No module named 'my.db'\n";
        let module = missing("import my.db", python).expect("a module");
        for (script, output) in [
            ("import helper", &*format!("    from my.db import f\n{python}")),
            ("require('./db.js')", "Error: Cannot find module './db.js'\nRequire stack:\n- /c/check\n"),
            ("require My::db;", "Can't locate My/db.pm in @INC (a: b) at /c/check line 1.\n"),
        ] {
            assert_eq!(missing(script, output).as_ref(), Some(&module), "{script}");
        }
        assert_eq!(missing("import pickle, dbm", python), None);

        for (file, provides) in [("db.py", true), ("all.zip", true), ("my.db", false)] {
            let data = folder.path().join(file);
            fs::create_dir_all(data.join("lib")).expect("a folder");
            fs::write(data.join("lib").join(file), "").expect("a file");
            assert_eq!(module.may_be_in(&data), provides, "{file}");
        }
    }
}
