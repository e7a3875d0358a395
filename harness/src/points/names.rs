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
