//! Modules that a script imports, and that are not installed.

use super::{Launch, QUOTES, file::interpreter};
use std::{env, path::PathBuf, process::Command};

/// The beginnings of the lines with which interpreters end if a module is missing, and those of the lines after them.
const REPORTS: [&str; 5] = [
    "ModuleNotFoundError: No module named ",
    "Error: Cannot find module ",
    "Error [ERR_MODULE_NOT_FOUND]: ",
    "Can't locate ",
    "Error: Could not find or load main class ",
];
const AFTER_REPORTS: [&str; 8] = [" ", "\t", "}", "- /", "Require stack:", "Node.js v", "BEGIN failed", "Caused by: "];
/// The variables that say where modules are, and the words with which a script looks elsewhere.
const VARIABLES: [&str; 6] = ["PYTHONPATH", "PYTHONHOME", "PYTHONUSERBASE", "NODE_PATH", "PERL5LIB", "HOME"];
const OWN_SEARCHES: [&str; 8] =
    ["sys.path", "import path", "addsitedir", "activate_this", "paths", "createRequire", "use lib", "@INC"];

pub(super) fn search_path(command: &Command) -> Vec<PathBuf> {
    let variables = command.get_envs().filter(|(name, _)| VARIABLES.iter().any(|it| it == name));
    variables.filter_map(|(_, value)| value).flat_map(env::split_paths).collect()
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
    /// Returns whether the script has ended for lack of a module that it names, and looks for only where no fault reaches.
    pub(super) fn lacks_module(&self, output: &str) -> bool {
        let (Some(module), Some(script)) = (last_line(output).and_then(named_in), self.script()) else { return false };
        let program = self.folder.join(&self.program);
        // A report names the file of the import. Another interpreter that the script has started may look elsewhere.
        let is_own_report = program.file_name().is_some_and(|name| output.contains(&format!("/{}", name.display())));
        let is_named = module.split(['/', '.']).all(|part| !part.is_empty() && script.contains(part));
        let mut folders = Vec::from_iter(env::split_paths(&self.search_path()));
        folders.extend(self.examine(|| interpreter(&program)));
        let is_exposed = folders.iter().chain(&self.module_path).any(|folder| self.is_exposed(folder));
        is_own_report && is_named && !is_exposed && !OWN_SEARCHES.iter().any(|words| script.contains(words))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn a_module_is_beyond_faults_unless_the_script_or_its_environment_looks_among_the_data() {
        let folder = tempfile::tempdir().expect("a folder");
        let check = folder.path().join("check");
        let lacks = |script: &str, modules: &str, output: &str| {
            fs::write(&check, script).expect("a file");
            let variables = [("PATH", "/bin"), ("PYTHONPATH", modules)];
            Launch::of("it".to_owned(), Command::new(&check).envs(variables)).lacks_module(output)
        };
        let python = "  File \"/c/check\", line 2\nModuleNotFoundError: No module named 'db'\n";
        assert!(lacks("import db", "/opt", python));
        assert!(lacks("require('db')", "/opt", "Error: Cannot find module 'db'\nRequire stack:\n- /c/check\n"));
        assert!(lacks("require My::Db;", "/opt", "Can't locate My/Db.pm in @INC (a: b) at /c/check line 1.\n"));

        assert!(!lacks("import db", "/run/whitewater/n1/data", python) && !lacks("import db", ".", python));
        assert!(!lacks("sys.path.append('.'); import db", "/opt", python));
        assert!(!lacks("#!/run/whitewater/n1/data/python\nimport db", "/opt", python));
        assert!(!lacks("python3 -c 'import db'", "/opt", &python.replace("/c/check", "<string>")));
        assert!(!lacks("pickle.load(file)", "/opt", python));
    }
}
