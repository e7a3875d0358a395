//! `whitewater init`: writes the description of a small system, its server and its client, to start from.

use super::print;
use crate::{Failure, exit::Exit};
use harness::shell::quote;
use std::{fs, io::Write, path::PathBuf};

/// Options of `init`.
#[derive(Debug, clap::Args)]
pub struct InitOptions {
    /// Where to write the files
    #[arg(value_name = "DIR", default_value = ".")]
    pub folder: PathBuf,
}

const FILES: [(&str, &str); 3] = [
    ("mykv.toml", include_str!("../../examples/mykv/mykv.toml")),
    ("client.py", include_str!("../../examples/mykv/client.py")),
    ("mykv.py", include_str!("../../examples/mykv/mykv.py")),
];

/// Writes the files, and prints what to do next. Existing files are never changed.
pub fn run(options: &InitOptions) -> Result<Exit, Failure> {
    let folder = &options.folder;
    let paths = FILES.map(|(name, _)| folder.join(name));
    if let Some(path) = paths.iter().find(|path| path.exists()) {
        return Err(Failure::bad_input(format!("{} exists already; name another folder", path.display())));
    }
    fs::create_dir_all(folder).map_err(|error| Failure::bad_input(format!("{}: {error}", folder.display())))?;
    for ((_, text), path) in FILES.iter().zip(&paths) {
        let written = fs::File::create_new(path).and_then(|mut file| file.write_all(text.as_bytes()));
        written.map_err(|error| Failure::bad_input(format!("{}: {error}", path.display())))?;
    }
    let [system, client, server] = paths.map(|path| path.display().to_string());
    print(&format!(
        "{system}  describes a system\n{client}  is its client\n{server}  is a small server with an error, to try it with\n\n\
         to find the error, run\n{} test --system {} --nodes 3 --nemesis partition",
        crate::plan::start_command(),
        quote(&system)
    ));
    Ok(Exit::Valid)
}
