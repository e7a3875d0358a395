//! Finds the project of an earlier run, which may have been made on another machine or in another checkout.

use crate::{
    images,
    recorded::Recorded,
    system_defaults::SystemDefaults,
    system_file,
    system_source::{self, has_text},
};
use std::{
    env,
    path::{Path, PathBuf},
};
use whitewater_model::{
    shell::quote,
    store::RunDir,
    test::{RunSpec, SystemFile, Test},
};

impl Recorded {
    /// Makes the test use the project at hand, or the system file that the user has named. Returns a sentence that says
    /// which one that is, if the test has a project.
    ///
    /// # Errors
    /// If the project is not found, or if the named file does not fit the run.
    pub fn use_project(&mut self, named: Option<&Path>) -> Result<Option<String>, String> {
        let places = self.places();
        let Some(earlier) = self.test.system_file.clone() else {
            if named.is_some() {
                return Err(format!("--system: this run has no system file, because {} is built in", self.test.system));
            }
            return Ok(find_missing(&mut self.test, &places));
        };
        let file = match named {
            Some(named) => named_file(named, &earlier, &self.test)?,
            None => SystemFile { path: at_hand(&earlier, &places)?, text: earlier.text.clone() },
        };
        let sentence = describe(&file, named.is_some());
        self.test.system_file = Some(SystemFile { text: file.text, ..earlier });
        move_project(&mut self.test, &file.path);
        if named.is_some() {
            let conventions = system_file::profile(&self.test)?.conventions;
            self.test.adopt_containers(conventions);
        }
        images::restore(&self.test)?;
        Ok(Some(sentence))
    }

    /// Returns the folders in which the project may lie, the most likely one first.
    fn places(&self) -> Vec<PathBuf> {
        env::current_dir().into_iter().chain(self.folder.ancestors().skip(1).map(Path::to_owned)).collect()
    }
}

/// Looks for those commands and programs of a built-in system that are not at their old paths. Returns a sentence with the
/// paths to use, if the test has any.
fn find_missing(test: &mut RunSpec, places: &[PathBuf]) -> Option<String> {
    let commands = test.commands.as_ref().map(|commands| commands.folder.clone());
    let mut used = Vec::new();
    test.change_paths(|path| {
        let is_folder = commands.as_deref() == Some(path);
        let moved = find(path, places).find(|found| !path.exists() && found.is_dir() == is_folder);
        let path = moved.unwrap_or_else(|| path.to_owned());
        used.push(path.display().to_string());
        path
    });
    (!used.is_empty()).then(|| format!("system: {}, with {}", test.system, used.join(" and ")))
}

/// Gives a test the path of its system file in another checkout. The other paths follow if their files exist there.
pub(crate) fn move_project(test: &mut RunSpec, system: &Path) {
    let Some(earlier) = test.system_file.as_ref().map(|file| file.path.clone()) else { return };
    test.change_paths(|path| {
        let common = earlier.ancestors().zip(system.ancestors()).skip(1).find(|(old, _)| path.starts_with(old));
        let moved = common.and_then(|(old, new)| Some(new.join(path.strip_prefix(old).ok()?)));
        if path == earlier {
            system.to_owned()
        } else {
            moved.filter(|it| it.exists()).unwrap_or_else(|| path.to_owned())
        }
    });
}

/// Returns the files in these places whose paths end like the earlier one.
fn find<'a>(earlier: &'a Path, places: &'a [PathBuf]) -> impl Iterator<Item = PathBuf> + 'a {
    let names = earlier.components().count();
    // The shortest end comes first, because the folders of the project may have other names by now.
    let ends = (1..names).rev().map(|skipped| PathBuf::from_iter(earlier.components().skip(skipped)));
    let files = places.iter().flat_map(move |place| {
        let unmoved = earlier.starts_with(place).then(|| earlier.to_owned());
        unmoved.into_iter().chain(ends.clone().map(move |end| place.join(end)))
    });
    files.filter(|file| file.exists())
}

/// Prefers a file with the text of the earlier one, because another project may have a file of the same name.
fn at_hand(earlier: &SystemFile, places: &[PathBuf]) -> Result<PathBuf, String> {
    let is_copy_in_run = |file: &Path| file.parent().is_some_and(|folder| RunDir::new(folder).test().exists());
    let files = Vec::from_iter(find(&earlier.path, places).filter(|file| file.is_file() && !is_copy_in_run(file)));
    let same = files.iter().find(|file| has_text(file, &earlier.text));
    let unmoved = earlier.path.parent().is_some_and(|folder| folder.join(".").is_dir()).then_some(&earlier.path);
    same.or(unmoved).or(files.first()).cloned().ok_or_else(|| {
        format!(
            "the run was made with {}, which is not on this machine. Start this command in your copy of the project, or \
             name its system file with --system",
            earlier.path.display()
        )
    })
}

/// Reads the file of `--system`, which may also name its folder.
fn named_file(named: &Path, earlier: &SystemFile, test: &RunSpec) -> Result<SystemFile, String> {
    let refuse = |why: String| format!("--system {}: {why}", named.display());
    let mut path = system_file::absolute(named);
    if path.is_dir() {
        path.push(earlier.path.file_name().unwrap_or_default());
    }
    let file = system_source::read(path).map_err(refuse)?;
    if file.text == earlier.text {
        return Ok(file);
    }
    let variants = Vec::from_iter(SystemDefaults::of(Some(&file)).map_err(refuse)?.variants());
    let has_variant = test.variant.as_ref().map_or(variants.is_empty(), |name| variants.contains(name));
    let nodes = |file: &SystemFile| {
        let test = test.with(|base| Test { system_file: Some(file.clone()), ..base });
        let system = system_file::system(&test)?;
        let mut conventions = system.profile(&test).conventions;
        // Compose derives host names from the name of the checkout.
        if !conventions.layouts.containers.is_empty() {
            conventions.host_names.clear();
            conventions.layouts.aliases.clear();
        }
        // A repair gives a role another image.
        conventions.layouts.containers.clear();
        Ok::<_, String>((system.spec().roles.clone(), conventions))
    };
    if !has_variant || nodes(&file).map_err(refuse)? != nodes(earlier)? {
        return Err(refuse(
            "its roles, host names, variants or kind of client differ from those of the run".to_owned(),
        ));
    }
    Ok(file)
}

fn describe(file: &SystemFile, is_named: bool) -> String {
    let path = file.path.display();
    let option = format!("--system {}", quote(&file.path));
    if !file.path.is_file() {
        format!("system: {path} as the run has saved it")
    } else if !has_text(&file.path, &file.text) {
        format!("system: {path} as the run has saved it. For its present text, add {option}")
    } else if !is_named && images::without_pins(&file.text) != file.text {
        format!("system: {path} with the images of the run. For images that you have built since, add {option}")
    } else {
        format!("system: {path}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;
    use whitewater_model::test::Commands;

    fn create(file: &Path, text: &str) {
        fs::create_dir_all(file.parent().expect("a folder")).and_then(|()| fs::write(file, text)).expect("a file");
    }

    #[test]
    fn a_file_with_the_same_text_comes_first_and_then_the_one_that_has_not_moved() {
        let top = tempfile::tempdir().expect("a folder");
        let [ci, laptop, run] = ["ci", "laptop", "download/run"].map(|name| top.path().join(name));
        let earlier = SystemFile { path: ci.join("tests/system.toml"), text: "old".to_owned() };
        let chosen = || at_hand(&earlier, &[run.clone(), laptop.clone()]);
        create(&run.join("test.json"), "");
        create(&run.join("system.toml"), "old");
        assert!(chosen().is_err_and(|error| error.contains("--system")));
        create(&laptop.join("tests/system.toml"), "new");
        assert_eq!(chosen(), Ok(laptop.join("tests/system.toml")));
        create(&earlier.path, "changed, too");
        assert_eq!(chosen(), Ok(earlier.path.clone()));
        create(&laptop.join("tests/system.toml"), "old");
        assert_eq!(chosen(), Ok(laptop.join("tests/system.toml")));
        create(&laptop.join("system.toml"), "old");
        assert_eq!(chosen(), Ok(laptop.join("system.toml")));
        create(&earlier.path, "old");
        create(&ci.join("system.toml"), "old");
        assert_eq!(at_hand(&earlier, &[ci]), Ok(earlier.path.clone()));
    }

    #[test]
    fn commands_and_programs_move_with_the_system_file_if_they_exist_there() {
        let top = tempfile::tempdir().expect("a folder");
        create(&top.path().join("tests/commands/first_run"), "");
        create(&top.path().join("bin/server"), "");
        let mut test = RunSpec::new(Test {
            system_file: Some(SystemFile { path: "/ci/job/tests/system.toml".into(), text: String::new() }),
            commands: Some(Commands { folder: "/ci/job/tests/commands".into(), names: Vec::new() }),
            ..Test::example()
        });
        test.binaries.insert("server".to_owned(), "/ci/job/bin/server".into());
        test.binaries.insert("installed".to_owned(), "/usr/bin/installed".into());
        move_project(&mut test, &top.path().join("tests/system.toml"));
        assert_eq!(test.project(), Some(&*top.path().join("tests")));
        assert_eq!(test.commands.clone().map(|it| it.folder), Some(top.path().join("tests/commands")));
        assert_eq!(test.binaries["server"], top.path().join("bin/server"));
        assert_eq!(test.binaries["installed"], Path::new("/usr/bin/installed"));
    }
}
