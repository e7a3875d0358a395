//! Reads the lines that the nodes have printed around a moment, with the times at which they arrived.

use crate::{
    explanation::{Category, Happening},
    run::Run,
    text::clip,
};
use std::{collections::VecDeque, fs};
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
            for line in output_times::timed_lines(path) {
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
