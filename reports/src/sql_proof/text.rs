//! The file `proof.txt`, for a report to the maintainers of a server.

use super::{COLUMNS_MAX, LEGEND, Proof, Proofs, Sent};
use crate::wrap::{beside, wrap};
use whitewater_model::plain;

/// The width of all columns together.
const WIDTH: usize = 132;

pub fn text(proofs: &Proofs<'_>) -> String {
    let parts = [beside("", LEGEND), proofs.setup()].into_iter().chain(proofs.proofs.iter().map(section));
    Vec::from_iter(parts).join("\n")
}

impl Proofs<'_> {
    /// Returns a script that creates the table and sets up a session.
    pub fn setup(&self) -> String {
        let line = |Sent { sql, answer, .. }: &Sent| plain(&format!("{sql}; -- {answer}")) + "\n";
        let [schema, settings] = [&self.schema, &self.settings].map(|it| String::from_iter(it.iter().map(line)));
        format!("-- The server and the table\n{schema}\n-- The start of each session of a client\n{settings}")
    }
}

fn section(proof: &Proof<'_>) -> String {
    let violation = proof.violation;
    let mut text = beside("== ", &format!("{}: {}", violation.property, violation.summary)) + "\n";
    text.extend(violation.explanation.iter().chain(&proof.faults).map(|sentence| beside("* ", sentence)));
    let headings = proof.headings();
    let width = WIDTH / headings.len().max(2);
    let row = |time: &str, cells: &[String]| {
        let cells = String::from_iter(cells.iter().map(|cell| format!(" | {cell:width$}")));
        format!("{time:>10}{}\n", cells.trim_end())
    };
    text += "\n";
    text += &row("seconds", &headings);
    text += &row("", &vec!["-".repeat(width); headings.len()]);
    for line in &proof.lines {
        let mut time = format!("{:.6}", line.time as f64 / 1e9);
        for part in proof.paragraphs(line).iter().flat_map(|paragraph| wrap(paragraph, width)) {
            let mut cells = vec![String::new(); headings.len()];
            cells[line.session % COLUMNS_MAX] = part;
            text += &row(&std::mem::take(&mut time), &cells);
        }
    }
    text
}
