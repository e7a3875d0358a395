//! The reason for a verdict, in the parts that reports show apart.

use std::fmt;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reason {
    /// The fact that decides the verdict.
    pub line: String,
    /// Further facts that a reader of the verdict has to know, such as a check that was skipped.
    pub remarks: Vec<String>,
}

impl Reason {
    pub fn new(line: impl Into<String>) -> Reason {
        Reason { line: line.into(), remarks: Vec::new() }
    }

    pub fn with(mut self, remarks: impl IntoIterator<Item = String>) -> Reason {
        self.remarks.extend(remarks);
        self
    }
}

/// Joins all parts into one sentence, as JSON and JUnit files have it.
impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.line)?;
        self.remarks.iter().try_for_each(|remark| write!(f, "; {remark}"))
    }
}
