//! Reads the folder of `--commands`. A file that cannot start is refused here, because its failure would be a violation.

use crate::{images::templates, system_file::absolute};
use std::{
    fs::{self, File},
    io::Read,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};
use whitewater_engine::system::System;
use whitewater_model::{
    nearest,
    test::{CommandKind, Commands, RunSpec, Test},
};

/// The default of `--rate`. Each operation starts a program.
pub(crate) const RATE: f64 = 10.0;
const COMMANDS_MAX: usize = 1000;

/// Returns the commands in this folder, and in those of the system's roles. `draft` is any test of the system.
pub(crate) fn read(folder: &Path, system: &dyn System, draft: &RunSpec) -> Result<Commands, String> {
    let refuse = |error: String| format!("--commands {}: {error}", folder.display());
    let mut commands = Commands { folder: real(folder), names: Vec::new() };
    let mut test = draft.with(|base| Test { commands: Some(commands.clone()), ..base });
    let conventions = system.profile(&test).conventions;
    test.adopt(conventions);
    // An interpreter may be in another root folder, or in a mount. Its lack then shows at the start of the command.
    let sees_machine = test.shown_paths().is_empty();
    let mut folders = vec![commands.folder.clone()];
    commands.names = match templates::commands(folder, &test.conventions().layouts) {
        Some(names) => names,
        None => names(folder, sees_machine).map_err(refuse)?,
    };
    for (role, of_role) in test.command_folders() {
        let refuse = |error: String| format!("`commands` of the role `{role}`, {}: {error}", of_role.display());
        if folders.contains(&real(&of_role)) {
            return Err(refuse(
                "the test has this folder already; `on` in [commands] can name several roles".to_owned(),
            ));
        }
        folders.push(real(&of_role));
        for name in names(&of_role, sees_machine).map_err(refuse)? {
            if commands.names.contains(&name) {
                return Err(refuse(format!("another folder has a command {name}, too")));
            }
            commands.names.push(name);
        }
    }
    commands.names.sort();
    if commands.of(&[CommandKind::DRIVERS, &[CommandKind::Anytime]].concat()).is_empty() {
        let kinds = "parallel_driver_, serial_driver_, singleton_driver_ or anytime_";
        return Err(refuse(format!("it has no file whose name begins with {kinds}")));
    }
    Ok(commands)
}

fn real(folder: &Path) -> PathBuf {
    fs::canonicalize(folder).unwrap_or_else(|_| absolute(folder))
}

fn names(folder: &Path, sees_machine: bool) -> Result<Vec<String>, String> {
    let mut names = Vec::new();
    for entry in fs::read_dir(folder).map_err(|error| error.to_string())? {
        let path = entry.map_err(|error| error.to_string())?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let is_executable = path.metadata().is_ok_and(|file| file.permissions().mode() & 0o111 != 0);
        match CommandKind::of(&name) {
            _ if path.is_dir() || CommandKind::is_ignored(&name) => {}
            None if is_executable => {
                let prefixes = CommandKind::PREFIXES.map(|(prefix, _)| prefix).into_iter().chain([CommandKind::HELPER]);
                let start = name.split_inclusive('_').next().unwrap_or_default();
                return Err(format!("the name of {name} does not say when it runs{}", nearest(start, prefixes)));
            }
            None => {}
            Some(_) => {
                check_start(&folder.join(&name), is_executable, sees_machine)
                    .map_err(|error| format!("{name} cannot start: {error}"))?;
                names.push(name);
            }
        }
        if names.len() > COMMANDS_MAX {
            return Err(format!("it has more than {COMMANDS_MAX} commands"));
        }
    }
    Ok(names)
}

fn check_start(file: &Path, is_executable: bool, sees_machine: bool) -> Result<(), String> {
    if !file.is_file() {
        return Err("it is no file".to_owned());
    }
    let mut start = Vec::new();
    File::open(file).and_then(|file| file.take(256).read_to_end(&mut start)).map_err(|error| error.to_string())?;
    let text = String::from_utf8_lossy(&start);
    let line = text.split('\n').next().unwrap_or_default();
    match line.strip_prefix("#!").and_then(|rest| rest.split_whitespace().next()) {
        _ if line.starts_with("\x7fELF") && is_executable => Ok(()),
        _ if line.starts_with("\x7fELF") => Err("it is not executable; use chmod +x".to_owned()),
        _ if line.starts_with(['\u{feff}', '\u{fffd}']) => {
            Err("it begins with a byte order mark; save it as plain UTF-8".to_owned())
        }
        _ if line.contains('\r') => {
            Err("its lines end with a carriage return; save it with the line ends of Unix".to_owned())
        }
        Some(program) if sees_machine && !Path::new(program).is_file() => {
            Err(format!("its interpreter {program} does not exist"))
        }
        Some(_) => Ok(()),
        None => Err("its first line names no interpreter, such as #!/bin/sh".to_owned()),
    }
}
