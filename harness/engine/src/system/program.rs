//! The programs of systems that others wrote.

use crate::test::Test;
use std::{env, path::PathBuf, process::Command};

/// Folders with servers that are often not in the `PATH` of ordinary users. The last one has those written in Java.
const SERVER_FOLDERS: [&str; 3] = ["/usr/local/sbin", "/usr/sbin", "/usr/share/java"];

/// A program that a system needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Program {
    /// The file's name, which also names the program in `--binary`.
    pub name: &'static str,
    /// The package of Debian that contains it.
    pub package: &'static str,
}

impl Program {
    /// Returns the command that starts the program, without arguments.
    pub fn command(&self, test: &Test) -> Command {
        Command::new(self.path(test).unwrap_or_else(|| self.name.into()))
    }

    /// Returns the file that the test names, or else the first one in the `PATH`. Returns `None` if there is none.
    pub fn path(&self, test: &Test) -> Option<PathBuf> {
        if let Some(path) = test.binaries.get(self.name) {
            return Some(path.clone()).filter(|path| path.is_file());
        }
        let path = env::var_os("PATH").unwrap_or_default();
        let folders = env::split_paths(&path).chain(SERVER_FOLDERS.map(PathBuf::from));
        folders.map(|folder| folder.join(self.name)).find(|file| file.is_file()).or_else(|| self.newest_version())
    }

    /// Debian keeps the versions of some packages side by side, as `/usr/lib/PACKAGE/VERSION/bin`.
    fn newest_version(&self) -> Option<PathBuf> {
        let folders = PathBuf::from("/usr/lib").join(self.package).read_dir().ok()?.flatten();
        let versions = folders.filter_map(|folder| {
            let version: u32 = folder.file_name().to_str()?.parse().ok()?;
            Some((version, folder.path().join("bin").join(self.name)))
        });
        versions.filter(|(_, file)| file.is_file()).max().map(|(_, file)| file)
    }

    /// Returns the version that the program prints. A file that cannot be executed, such as a Java archive, has it in its
    /// name.
    pub fn version(&self, test: &Test) -> Option<String> {
        let path = self.path(test)?;
        let text = match Command::new(&path).arg("--version").output() {
            Ok(output) => String::from_utf8_lossy(&output.stdout).into_owned(),
            Err(_) => path.canonicalize().ok()?.file_name()?.to_string_lossy().into_owned(),
        };
        let numbers = text.split(|character: char| !character.is_ascii_digit() && character != '.');
        numbers.map(|number| number.trim_matches('.')).find(|number| number.contains('.')).map(str::to_owned)
    }
}

/// Returns a sentence about the first program that the test names or the system needs, and that does not exist.
pub fn missing(programs: &[Program], test: &Test) -> Option<String> {
    let named = [("--binary", &test.binaries), ("--upgrade-to", &test.upgrade_to)];
    let mut named = named.into_iter().flat_map(|(option, files)| files.iter().map(move |file| (option, file)));
    // A word of a described command may also stand for a folder, such as one with jars.
    let exists =
        |name: &str, path: &PathBuf| path.is_file() || path.is_dir() && programs.iter().all(|it| it.name != name);
    if let Some((option, (name, path))) = named.find(|(_, (name, path))| !exists(name, path)) {
        return Some(format!("{option} {name}={}: there is no such file", path.display()));
    }
    let Program { name, package } = programs.iter().find(|program| program.path(test).is_none())?;
    Some(format!(
        "the program {name} is missing: install it with `apt-get install {package}`, or name its file with --binary {name}=PATH"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    #[test]
    fn a_program_is_the_file_that_the_test_names_or_one_in_the_path() {
        let mut test = Test::example();
        let shell = Program { name: "sh", package: "dash" };
        assert!(shell.path(&test).is_some_and(|path| path.ends_with("sh")));
        test.binaries = BTreeMap::from([("sh".to_owned(), PathBuf::from("/bin/cat"))]);
        assert_eq!(shell.command(&test).get_program(), "/bin/cat");
        assert_eq!(missing(&[shell], &test), None);
    }

    #[test]
    fn a_version_is_printed_or_part_of_the_name() {
        let folder = tempfile::tempdir().expect("a folder");
        let archive = folder.path().join("server-3.8.0.jar");
        std::fs::write(&archive, "no program").expect("written");
        let mut test = Test::example();
        test.binaries = BTreeMap::from([("server.jar".to_owned(), archive)]);
        let version = |name| Program { name, package: "" }.version(&test);
        assert_eq!(version("server.jar"), Some("3.8.0".to_owned()));
        assert!(version("bash").is_some_and(|version| version.starts_with(|digit: char| digit.is_ascii_digit())));
        assert_eq!(version("no-such-server"), None);
    }

    #[test]
    fn a_missing_program_is_reported_with_the_way_to_get_it() {
        let mut test = Test::example();
        let program = Program { name: "no-such-server", package: "no-such-package" };
        let sentence = missing(&[program], &test).expect("a sentence");
        assert!(sentence.contains("apt-get install no-such-package"), "{sentence}");
        test.upgrade_to = BTreeMap::from([("no-such-server".to_owned(), PathBuf::from("/no/such/file"))]);
        assert_eq!(
            missing(&[], &test).expect("a sentence"),
            "--upgrade-to no-such-server=/no/such/file: there is no such file"
        );
    }
}
