//! The steps that treat a list as a row of a table: `select`, `exists` and `delete`.
//!
//! They are stored beside the [`Op`]s. A row that a `select` returned is also an [`Op::List`], so all rules for reads
//! apply to it.

use super::{History, Op};

/// One step's observation of one row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RowStep {
    pub function: Function,
    pub key: u32,
    /// The number of elements that the row needs in order to be found.
    pub length: u32,
    pub answer: Answer,
    /// The number of [`Op`]s that come before this step in its transaction.
    pub at: u32,
    /// Whether the step before this one belongs to the same `select`.
    pub continues: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Function {
    /// An `r` that returned nothing after a deletion had begun. As an [`Op::List`], it would precede all appends.
    Read,
    Select,
    Exists,
    Delete,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    Present,
    Absent,
    /// The outcome of the transaction is unknown. Only a `delete` is stored with this answer.
    Unknown,
    /// A `select` returned a row with too few elements.
    TooShort,
    /// A `select` returned a row whose key it did not name.
    Unasked,
}

impl RowStep {
    /// Returns a step that finds a row of any length.
    pub fn new(function: Function, key: u32, answer: Answer, at: usize) -> RowStep {
        RowStep { function, key, length: 1, answer, at: at as u32, continues: false }
    }

    /// Returns whether the step certainly removed its row.
    pub fn has_deleted(self) -> bool {
        matches!((self.function, self.answer), (Function::Delete, Answer::Present))
    }

    /// Returns whether the [`Op`] at `at` has the list that this step returned.
    pub fn has_list(self) -> bool {
        matches!((self.function, self.answer), (Function::Select, Answer::Present | Answer::TooShort | Answer::Unasked))
    }
}

/// A step of either kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// The index in [`History::ops`].
    Op(usize),
    /// The index in [`History::rows`].
    Row(usize),
}

impl History {
    /// Adds steps on rows to the transaction that was added last.
    pub(crate) fn push_rows(&mut self, rows: &[RowStep]) {
        self.rows.extend_from_slice(rows);
        if let Some(last) = self.transactions.last_mut() {
            last.rows_end = self.rows.len() as u32;
        }
    }

    pub(crate) fn has_rows(&self) -> bool {
        !self.rows.is_empty()
    }

    /// Returns the steps of a transaction on rows, in their order.
    pub(crate) fn rows(&self, id: u32) -> &[RowStep] {
        let first = if id == 0 { 0 } else { self.transaction(id - 1).rows_end };
        &self.rows[first as usize..self.transaction(id).rows_end as usize]
    }

    /// Returns all steps of a transaction in their order. A row that was selected appears only as a [`Step::Row`].
    pub(crate) fn steps(&self, id: u32) -> Vec<Step> {
        let (mut steps, mut next) = (Vec::new(), 0);
        for (index, row) in self.rows(id).iter().enumerate() {
            steps.extend((next..row.at as usize).map(Step::Op));
            steps.push(Step::Row(index));
            next = row.at as usize + usize::from(row.has_list());
        }
        steps.extend((next..self.ops(id).len()).map(Step::Op));
        steps
    }

    pub(crate) fn step_key(&self, id: u32, step: Step) -> u32 {
        match step {
            Step::Op(index) => self.ops(id)[index].key(),
            Step::Row(index) => self.rows(id)[index].key,
        }
    }

    /// Returns whether a step belongs to the same statement as the one before it.
    pub(crate) fn continues(&self, id: u32, step: Step) -> bool {
        matches!(step, Step::Row(index) if self.rows(id)[index].continues)
    }

    /// Returns each statement of a transaction for display, as far as it concerns the keys that are shown.
    pub(crate) fn statement_texts(&self, id: u32, is_shown: &dyn Fn(u32) -> bool) -> Vec<String> {
        let mut texts = Vec::new();
        for statement in self.steps(id).chunk_by(|_, &next| self.continues(id, next)) {
            let mut rows = Vec::new();
            for &step in statement.iter().filter(|&&step| is_shown(self.step_key(id, step))) {
                match step {
                    Step::Op(index) => texts.push(self.op_text(self.ops(id)[index])),
                    Step::Row(index) => rows.push(self.rows(id)[index]),
                }
            }
            if !rows.is_empty() {
                texts.push(self.rows_text(id, &rows));
            }
        }
        texts
    }

    /// Returns the steps of one statement for display: `select k1 k2 with length ≥ 2 → k2 [4 5]`.
    fn rows_text(&self, id: u32, rows: &[RowStep]) -> String {
        let asked = rows.iter().filter(|row| row.answer != Answer::Unasked);
        let keys = Vec::from_iter(asked.map(|row| self.key_text(row.key))).join(" ");
        let RowStep { function, length, answer, .. } = rows[0];
        match function {
            Function::Read => format!("read {keys} → []"),
            Function::Exists => format!("exists {keys} → {}", answer == Answer::Present),
            Function::Delete if answer == Answer::Unknown => format!("delete {keys}"),
            Function::Delete => format!("delete {keys} → {}", answer == Answer::Present),
            Function::Select => {
                let text = |row: &RowStep| format!("{} {}", self.key_text(row.key), self.selected_text(id, *row));
                let found = Vec::from_iter(rows.iter().filter(|row| row.has_list()).map(text));
                let found = if found.is_empty() { "no row".to_owned() } else { found.join(" ") };
                format!("select {keys} with length ≥ {length} → {found}")
            }
        }
    }

    /// Returns the list that a `select` returned for a row, for display.
    pub(crate) fn selected_text(&self, id: u32, row: RowStep) -> String {
        match self.ops(id).get(row.at as usize) {
            Some(&Op::List { start, len, .. }) => self.list_text(self.elements(start, len)),
            _ => String::new(),
        }
    }

    /// Describes what a step found, as the rest of a sentence about its transaction: `found no row k1`.
    pub(crate) fn found_text(&self, row: RowStep) -> String {
        let key = self.key_text(row.key);
        match (row.function, row.answer) {
            (Function::Read, _) => format!("read [] from {key}"),
            (Function::Delete, Answer::Absent) => format!("found no row {key} to delete"),
            (Function::Delete, _) => format!("deleted the row {key}"),
            (_, Answer::Absent) if row.length == 1 => format!("found no row {key}"),
            (_, Answer::Absent) => format!("found no row {key} with at least {} elements", row.length),
            _ => format!("found the row {key}"),
        }
    }
}
