//! The times at which a file of output has grown. They are in a file with the same name, in the folder `times` beside it. Each
//! line has a length in bytes, and a time of the monotonic clock in ns.

use std::{
    fs::{self, File},
    io::{self, BufRead, BufReader, Write},
    path::{Path, PathBuf},
};

pub const FOLDER: &str = "times";

fn path_for(output: &Path) -> PathBuf {
    output.with_file_name(FOLDER).join(output.file_name().unwrap_or_default())
}

/// # Errors
/// If the file cannot be created.
pub fn open(output: &Path) -> io::Result<File> {
    match fs::create_dir(output.with_file_name(FOLDER)) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
        _ => File::options().create(true).append(true).open(path_for(output)),
    }
}

/// # Errors
/// If the file cannot be written.
pub fn append(mut file: &File, appends: &[[u64; 2]]) -> io::Result<()> {
    file.write_all(String::from_iter(appends.iter().map(|[length, time]| format!("{length} {time}\n"))).as_bytes())
}

/// Returns the lengths with their times, up to the first damaged line.
pub fn read(output: &Path) -> impl Iterator<Item = [u64; 2]> + use<> {
    let lines = File::open(path_for(output)).into_iter().flat_map(|file| BufReader::new(file).lines());
    lines.map_while(|line| {
        let line = line.ok()?;
        let (length, time) = line.split_once(' ')?;
        Some([length.parse().ok()?, time.parse().ok()?])
    })
}
