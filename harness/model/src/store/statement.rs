//! The lines of `statements.tsv`: each statement that a SQL database has got, with its answer, in the order of the answers.

use crate::history::ProcessId;
use std::fmt::{self, Write};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Statement<'a> {
    pub sender: Sender,
    /// The statements of one transaction, job or audit share this number.
    pub unit: u64,
    /// The times since the start of the workload; 0 before it.
    pub sent_ns: u64,
    pub answered_ns: u64,
    pub node: &'a str,
    pub sql: &'a str,
    pub answer: &'a str,
    /// The ID of the row that its step writes, or that an audit has found damaged. `None` after an error.
    pub row: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sender {
    Client(ProcessId),
    Schema,
    /// The start of a session at the isolation level of the clients.
    Settings,
    Maintenance,
    Batch,
    Audit,
    Other,
}

const NAMES: [(Sender, &str); 6] = [
    (Sender::Schema, "schema"),
    (Sender::Settings, "settings"),
    (Sender::Maintenance, "maintenance"),
    (Sender::Batch, "batch"),
    (Sender::Audit, "audit"),
    (Sender::Other, "other"),
];

impl fmt::Display for Sender {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Sender::Client(process) => process.fmt(f),
            _ => f.write_str(NAMES.iter().find(|(sender, _)| sender == self).map_or("", |(_, name)| name)),
        }
    }
}

impl<'a> Statement<'a> {
    pub fn write(&self, lines: &mut String) {
        let Statement { sender, unit, sent_ns, answered_ns, node, sql, answer, row } = self;
        write!(lines, "{sender}\t{unit}\t{sent_ns}\t{answered_ns}\t{node}").expect("a string takes any text");
        for text in [sql, answer] {
            lines.push('\t');
            if text.as_bytes().contains(&b'\t') || text.as_bytes().contains(&b'\n') {
                *lines += &text.replace(['\t', '\n'], " ");
            } else {
                *lines += text;
            }
        }
        if let Some(row) = row {
            write!(lines, "\t{row}").expect("a string takes any text");
        }
        lines.push('\n');
    }

    pub fn parse(line: &'a str) -> Option<Statement<'a>> {
        let mut fields = line.split('\t');
        let name = fields.next()?;
        let named = || NAMES.iter().find(|(_, known)| *known == name).map(|(sender, _)| *sender);
        Some(Statement {
            sender: name.parse().ok().map(Sender::Client).or_else(named)?,
            unit: fields.next()?.parse().ok()?,
            sent_ns: fields.next()?.parse().ok()?,
            answered_ns: fields.next()?.parse().ok()?,
            node: fields.next()?,
            sql: fields.next()?,
            answer: fields.next()?,
            row: fields.next().and_then(|row| row.parse().ok()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{prelude::*, test_runner::RngSeed};

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]
        #[test]
        fn any_text_stays_in_its_field(text in "[a\t\né ]{0,9}", position in 0..9usize, unit: u64, row: Option<u64>) {
            let sender = NAMES.get(position).map_or(Sender::Client(unit), |(sender, _)| *sender);
            let statement = Statement { sender, unit, sent_ns: 1, answered_ns: 2, node: "n1", sql: &text, answer: &text, row };
            let mut lines = String::new();
            statement.write(&mut lines);
            let spaced = text.replace(['\t', '\n'], " ");
            let parsed = Vec::from_iter(lines.lines().map(Statement::parse));
            prop_assert_eq!(parsed, [Some(Statement { sql: &spaced, answer: &spaced, ..statement })]);
        }
    }
}
