//! Takes the many names of temporary files for one, and the many keys in messages.

use super::{FilePoint, MessagePoint};
use crate::disk::FileCall;
use simulator::message::Content;
use std::collections::{BTreeMap, BTreeSet};

/// A call in one context has at most so many files that are points of their own. An interpreter has the same stack for all.
const FILES_MAX: usize = 4;

/// The messages of a role have at most so many first words, which are mostly commands, and each beginning has so many next words.
const FIRST_WORDS_MAX: usize = 64;
const NEXT_WORDS_MAX: usize = 8;
/// Each beginning of a request's path has at most so many next segments.
const NEXT_SEGMENTS_MAX: usize = 16;

#[derive(Clone, Debug, Default)]
pub struct Names {
    /// The files of each call in each context.
    files: BTreeMap<(FileCall, u32), BTreeSet<String>>,
    /// The words that follow each beginning of the messages of a role.
    words: BTreeMap<(String, Vec<String>), BTreeSet<String>>,
    segments: BTreeMap<Vec<String>, BTreeSet<String>>,
}

impl Names {
    /// Returns the point that stands for this one.
    pub fn fold(&mut self, point: &FilePoint) -> FilePoint {
        let files = self.files.entry((point.call, point.context)).or_default();
        if files.len() < FILES_MAX && point.file != "*" {
            files.insert(point.file.clone());
        }
        let file = if files.contains(&point.file) { &point.file } else { "*" };
        FilePoint { file: file.to_owned(), ..*point }
    }

    /// Returns the point without its words from the first one on that varies.
    pub fn fold_message(&mut self, point: &MessagePoint) -> MessagePoint {
        let mut folded = point.clone();
        if let Content::Words { first, after } = &mut folded.kind.content {
            self.shorten(&point.kind.from, first);
            after.retain(|_| !first.is_empty());
            self.shorten(&point.kind.from, after);
        }
        if let Content::Request(request) = &mut folded.kind.content {
            self.fold_path(&mut request.path);
        }
        folded
    }

    /// A path may have names of users or tables, which look like any other word.
    fn fold_path(&mut self, path: &mut [String]) {
        for at in 0..path.len() {
            let next = self.segments.entry(path[..at].to_vec()).or_default();
            if next.len() < NEXT_SEGMENTS_MAX {
                next.insert(path[at].clone());
            }
            if !next.contains(&path[at]) && !path[at].starts_with('*') {
                path[at] = "*".to_owned();
            }
        }
    }

    fn shorten(&mut self, sender: &str, words: &mut Vec<String>) {
        let varying = (0..words.len()).find(|at| {
            let next = self.words.entry((sender.to_owned(), words[..*at].to_vec())).or_default();
            if next.len() < if *at == 0 { FIRST_WORDS_MAX } else { NEXT_WORDS_MAX } {
                next.insert(words[*at].clone());
            }
            !next.contains(&words[*at])
        });
        words.truncate(varying.unwrap_or(words.len()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::pattern_of;
    use std::path::Path;

    #[test]
    fn temporary_names_are_one_point_and_other_names_and_contexts_are_not() {
        let mut names = Names::default();
        let mut fold = |file: &str, context| {
            names.fold(&FilePoint { call: FileCall::Rename, file: pattern_of(Path::new(file)), context })
        };
        let temporary = ["tmp_aB3dEf", "tmp_QwErty", "tmp_000001"].map(|file| fold(file, 1));
        assert_eq!(BTreeSet::from(temporary).len(), 1);
        assert_eq!(BTreeSet::from([fold("state", 2), fold("state", 3), fold("CURRENT", 2)]).len(), 3);
        let letters = BTreeSet::from_iter(('a'..='z').map(|letter| fold(&letter.to_string(), 4)));
        assert_eq!(letters.len(), FILES_MAX + 1);
    }
}
