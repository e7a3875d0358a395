//! Shows the user's project at the same path in each simulation, so that a run does not depend on where it is checked out.
//!
//! The project is the Git repository of the system file, or else its folder. Programs reach other files with `..`, so the
//! folders above it are shown, too. Each of those is a folder in memory with the entries of the real one, and with the
//! next lower level.

use super::OF_KERNEL;
use crate::test::Test;
use simulator::PRIVATE_FOLDERS;
use std::{
    env, fs,
    path::{Path, PathBuf},
};

/// The path of the project. The names above it say how many levels higher they are.
pub(super) const PROJECT: &str = "/run/up5/up4/up3/up2/up1/this-project";
const LEVELS: usize = 5;
/// Each entry costs a mount. A larger folder shows only the entries that the test names, as a temporary folder does.
const ENTRIES_MAX: usize = 1000;

/// The real folder of a project, without symbolic links.
pub(super) struct Project(PathBuf);

impl Project {
    /// `below` is the path from the project to the folder of the system file.
    pub fn of(test: &Test, below: &Path) -> Option<Project> {
        let folder = test.project()?.canonicalize().ok()?;
        folder.ancestors().nth(below.components().count()).map(|top| Project(top.to_owned()))
    }

    /// Returns the path from the project to the folder of the system file. That of an earlier run stays if it fits, because
    /// a copy of the project may be no repository.
    pub fn path_below(test: &Test, earlier: Option<&Path>) -> PathBuf {
        let folder = test.project().and_then(|folder| folder.canonicalize().ok()).unwrap_or_default();
        if let Some(earlier) = earlier.filter(|earlier| folder.ends_with(earlier)) {
            return earlier.to_owned();
        }
        let top = folder.ancestors().take_while(|top| moves_with_project(top)).find(|top| top.join(".git").exists());
        top.and_then(|top| folder.strip_prefix(top).ok()).map(Path::to_owned).unwrap_or_default()
    }

    /// Returns the project and the folders above it, each with its path in a simulation.
    fn levels(&self) -> impl Iterator<Item = (&Path, &'static Path)> {
        self.0.ancestors().zip(Path::new(PROJECT).ancestors()).take(1 + LEVELS)
    }

    fn own_levels(&self) -> impl Iterator<Item = (&Path, &'static Path)> {
        // A folder such as `/usr` has installed programs, unless it is the project.
        let is_own = |real: &Path| real.components().count() > 2 && moves_with_project(real);
        self.levels().take_while(move |(real, _)| *real == self.0 || is_own(real))
    }

    /// Returns the path that a file has in a simulation.
    pub fn inside(&self, path: &Path) -> PathBuf {
        // The file itself may be a link, whose name matters to a program.
        let folder = path.parent().and_then(|folder| folder.canonicalize().ok());
        let real = folder.zip(path.file_name()).map_or_else(|| path.to_owned(), |(folder, name)| folder.join(name));
        let shown = self.own_levels().find_map(|(level, inside)| {
            let rest = real.strip_prefix(level).ok()?;
            Some(PathBuf::from_iter(inside.iter().chain(rest)))
        });
        shown.filter(|_| path.is_absolute() && self.0 != Path::new("/")).unwrap_or_else(|| path.to_owned())
    }

    /// Returns the real path of a file that a simulation shows in or around the project.
    pub fn outside(&self, path: &Path) -> Option<PathBuf> {
        self.levels().find_map(|(real, inside)| Some(real.join(path.strip_prefix(inside).ok()?)))
    }

    /// Returns a text of a simulation with real paths. `escape` says how the text writes a path.
    pub fn with_real_paths(&self, text: &str, escape: fn(&str) -> String) -> String {
        self.levels().fold(text.to_owned(), |text, (real, inside)| {
            let real = real.to_string_lossy();
            text.replace(&escape(&inside.to_string_lossy()), &escape(real.trim_end_matches('/')))
        })
    }

    /// Returns the files and folders to show, each with its path in a simulation.
    pub fn mounts(&self, is_named: impl Fn(&Path) -> bool) -> Vec<(PathBuf, PathBuf)> {
        let mut mounts = vec![(self.0.clone(), PathBuf::from(PROJECT))];
        for (real, inside) in self.levels().skip(1).filter(|(real, _)| !is_of_kernel(real)) {
            let mut entries = Vec::from_iter(fs::read_dir(real).into_iter().flatten().flatten().map(|it| it.path()));
            if is_private(real) || entries.len() > ENTRIES_MAX {
                entries.retain(|entry| is_named(entry));
            }
            entries.retain(|entry| !is_private(entry) && !is_of_kernel(entry));
            entries.sort();
            for entry in entries {
                let target = inside.join(entry.file_name().unwrap_or_default());
                if !Path::new(PROJECT).starts_with(&target) {
                    mounts.push((entry, target));
                }
            }
        }
        mounts
    }
}

/// Returns whether a path is that of the project in a simulation, or of a file around it.
pub(super) fn is_inside(path: &Path) -> bool {
    Path::new(PROJECT).ancestors().take(1 + LEVELS).any(|level| path.starts_with(level))
}

/// Returns whether a folder may be a part of a checkout. The home folder and a temporary one are not.
fn moves_with_project(folder: &Path) -> bool {
    let home = env::var_os("HOME").map(PathBuf::from).unwrap_or_default();
    folder.parent().is_some() && !home.starts_with(folder) && !is_private(folder)
}

fn is_of_kernel(folder: &Path) -> bool {
    OF_KERNEL.iter().any(|of_kernel| folder == Path::new(of_kernel))
}

fn is_private(folder: &Path) -> bool {
    PRIVATE_FOLDERS.iter().any(|private| folder == Path::new(private))
}

/// Returns whether a file is a cache that a real run may have left behind, so that simulations must not see it. Python
/// compiles the source in that case. The caches of installed packages stay, because compiling them would take seconds.
pub(super) fn is_cache(path: &[u8]) -> bool {
    let has = |part: &str| path.windows(part.len()).any(|window| window == part.as_bytes());
    path.ends_with(b".pyc")
        && has("__pycache__/")
        && !["/lib/python", "/lib64/python", "-packages/"].into_iter().any(has)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test::Commands;

    #[test]
    fn files_beside_the_project_keep_their_relative_paths() {
        let top = tempfile::tempdir().expect("a folder");
        let top = top.path().canonicalize().expect("a path");
        for folder in ["repository/tests", "repository/bin"] {
            fs::create_dir_all(top.join(folder)).expect("a folder");
        }
        let project = Project(top.join("repository/tests"));
        let beside = Path::new(PROJECT).with_file_name("bin");
        assert_eq!(project.inside(&top.join("repository/tests")), Path::new(PROJECT));
        assert_eq!(project.inside(&top.join("repository/tests/../bin/server")), beside.join("server"));
        assert_eq!(project.inside(Path::new("/usr/bin/env")), Path::new("/usr/bin/env"));
        assert_eq!(project.inside(Path::new("bin")), Path::new("bin"));
        assert!(project.mounts(|_| false).contains(&(top.join("repository/bin"), beside)));
    }

    #[test]
    fn the_project_is_the_repository_unless_an_earlier_run_had_another_one() {
        let top = tempfile::tempdir().expect("a folder");
        let folder = top.path().join("repository/tests/faults");
        fs::create_dir_all(&folder).expect("a folder");
        let test = Test { commands: Some(Commands { folder, names: Vec::new() }), ..Test::example() };
        let below = |earlier: Option<&str>| Project::path_below(&test, earlier.map(Path::new));
        assert_eq!([below(None), below(Some("tests/faults"))], ["", "tests/faults"].map(Path::new));
        fs::create_dir(top.path().join("repository/.git")).expect("a folder");
        assert_eq!([below(None), below(Some("other"))], [Path::new("tests/faults"); 2]);
        assert_eq!(below(Some("")), Path::new(""));
        assert!(Project::of(&test, &below(None)).is_some_and(|project| project.0.ends_with("repository")));
    }

    #[test]
    fn only_compiled_files_of_the_project_are_caches() {
        assert!(is_cache(b"/opt/tests/__pycache__/helper.cpython-311.pyc"));
        assert!(!is_cache(b"/usr/lib/python3.11/json/__pycache__/decoder.cpython-311.pyc"));
        assert!(!is_cache(b"/opt/tests/shipped_without_source.pyc"));
    }
}
