//! Takes the many names of temporary files for one.

use super::Point;
use crate::disk::FileCall;
use std::collections::{BTreeMap, BTreeSet};

/// A call in one context has at most so many files that are points of their own. An interpreter has the same stack for all.
const FILES_MAX: usize = 4;

/// The files of each call in each context.
#[derive(Clone, Debug, Default)]
pub(crate) struct Names(BTreeMap<(FileCall, u32), BTreeSet<String>>);

impl Names {
    /// Returns the point that stands for this one.
    pub fn fold(&mut self, point: &Point) -> Point {
        let files = self.0.entry((point.call, point.context)).or_default();
        if files.len() < FILES_MAX && point.file != "*" {
            files.insert(point.file.clone());
        }
        let file = if files.contains(&point.file) { &point.file } else { "*" };
        Point { file: file.to_owned(), ..*point }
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
            names.fold(&Point { call: FileCall::Rename, file: pattern_of(Path::new(file)), context })
        };
        let temporary = ["tmp_aB3dEf", "tmp_QwErty", "tmp_000001"].map(|file| fold(file, 1));
        assert_eq!(BTreeSet::from(temporary).len(), 1);
        assert_eq!(BTreeSet::from([fold("state", 2), fold("state", 3), fold("CURRENT", 2)]).len(), 3);
        let letters = BTreeSet::from_iter(('a'..='z').map(|letter| fold(&letter.to_string(), 4)));
        assert_eq!(letters.len(), FILES_MAX + 1);
    }
}
