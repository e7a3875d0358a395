//! Reads the lines that the nodes have printed around a moment, with the times at which they arrived.

use crate::{
    explanation::{Category, Happening},
    run::Run,
    text::clip,
};
use std::{
    collections::VecDeque,
    fs::{self, File},
    io::{BufRead, BufReader, Read},
    path::Path,
};
use whitewater_model::output_times;

/// The greatest numbers of lines of all nodes together, before the moment and after it.
const BEFORE_MAX: usize = 2400;
const AFTER_MAX: usize = 600;
const LETTERS_MAX: usize = 300;

#[derive(Default)]
pub struct Output {
    /// In their order. Those from before the start of the clients have the time 0.
    pub lines: Vec<Happening>,
    pub left_out: u64,
}

impl Output {
    /// Each file has the same share of the lines, so that a talkative process does not hide the others.
    pub fn around(run: &Run, moment: u64) -> Output {
        let mut output = Output::default();
        let Some(epoch) = run.epoch else { return output };
        let mut files = Vec::new();
        for node in run.lives.iter().map(|life| &life.node) {
            let folder = run.dir.node(node);
            let entries = fs::read_dir(folder.join(output_times::FOLDER)).into_iter().flatten().flatten();
            files.extend(entries.map(|entry| (node, folder.join(entry.file_name()))));
        }
        files.retain(|(node, path)| *path != run.dir.node_trace(node) && path.metadata().is_ok_and(|it| it.len() > 0));
        files.sort();
        for (node, path) in &files {
            let mut before = VecDeque::new();
            let mut after = Vec::new();
            for line in timed_lines(path) {
                output.left_out += 1;
                if line.0.saturating_sub(epoch) <= moment {
                    before.push_back(line);
                    before.drain(..before.len().saturating_sub(BEFORE_MAX / files.len()));
                } else if after.len() < AFTER_MAX / files.len() {
                    after.push(line);
                }
            }
            let source = path.file_name().unwrap_or_default().display().to_string();
            output.lines.extend(before.into_iter().chain(after).map(|(time, bytes)| {
                let text = clip(&whitewater_model::plain(String::from_utf8_lossy(&bytes).trim_end()), LETTERS_MAX);
                Happening { time, category: Category::Output, node: (*node).clone(), source: source.clone(), text }
            }));
        }
        output.left_out -= output.lines.len() as u64;
        output.lines.sort_by_key(|line| line.time);
        output.lines.iter_mut().for_each(|line| line.time = line.time.saturating_sub(epoch));
        output
    }
}

/// Returns the beginning of each line that is not blank, with the time of its first byte on the machine's clock.
fn timed_lines(path: &Path) -> impl Iterator<Item = (u64, Vec<u8>)> + use<> {
    let mut file = File::open(path).ok().map(BufReader::new);
    let mut appends = output_times::read(path);
    let [mut offset, mut length, mut time] = [0; 3];
    let lines = std::iter::from_fn(move || {
        let file = file.as_mut()?;
        let mut line = Vec::new();
        let mut count =
            file.take(4 * LETTERS_MAX as u64).read_until(b'\n', &mut line).ok().filter(|count| *count > 0)?;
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
        let times = output_times::open(&path).expect("a file");
        output_times::append(&times, &[[3, 10], [9005, 20], [9007, 30]]).expect("times");
        let lines = Vec::from_iter(timed_lines(&path).map(|(time, line)| (time, line[0])));
        assert_eq!(lines, [(10, b'a'), (10, b'b'), (30, b'c'), (30, b'd')]);
    }
}
