//! The times at which a file of output has grown. They are in a file with the same name, in the folder `times` beside it. Each
//! line has a length in bytes, and a time of the monotonic clock in ns.

use std::{
    fs::{self, File},
    io::{self, BufRead, BufReader, Read, Write},
    path::{Path, PathBuf},
};

pub const FOLDER: &str = "times";
const LINE_BYTES_MAX: u64 = 1200;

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

/// Returns the beginning of each line that is not blank, with the time of its first byte on the machine's clock.
#[doc(hidden)]
pub fn timed_lines(path: &Path) -> impl Iterator<Item = (u64, Vec<u8>)> + use<> {
    let mut file = File::open(path).ok().map(BufReader::new);
    let mut appends = read(path);
    let [mut offset, mut length, mut time] = [0; 3];
    let lines = std::iter::from_fn(move || {
        let file = file.as_mut()?;
        let mut line = Vec::new();
        let mut count = file.take(LINE_BYTES_MAX).read_until(b'\n', &mut line).ok().filter(|count| *count > 0)?;
        if !line.ends_with(b"\n") {
            count += file.skip_until(b'\n').ok()?;
        }
        while length <= offset {
            [length, time] = appends.next().unwrap_or([u64::MAX, time]);
        }
        offset += count as u64;
        Some((time, line))
    });
    lines.filter(|(_, line)| !line.trim_ascii().is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_has_the_time_of_its_first_byte_also_after_a_long_one() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("stderr");
        fs::write(&path, format!("a\nb{}\n\nc\nd", "-".repeat(9000))).expect("a file");
        let times = open(&path).expect("a file");
        append(&times, &[[3, 10], [9005, 20], [9007, 30]]).expect("times");
        let lines = Vec::from_iter(timed_lines(&path).map(|(time, line)| (time, line[0])));
        assert_eq!(lines, [(10, b'a'), (10, b'b'), (30, b'c'), (30, b'd')]);
    }
}
