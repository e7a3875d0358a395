//! The section with the statements that prove the violations of a SQL database.

use crate::{
    sql_proof::{COLUMNS_MAX, LEGEND, Proof, Proofs},
    text::at_exactly,
};
use maud::{Markup, html};

pub fn section(proofs: &Proofs<'_>) -> Markup {
    html! {
        @if !proofs.proofs.is_empty() {
            section #sql {
                h2 { "The proof as SQL" }
                p.hint { (LEGEND) " " a href="proof.txt" { "proof.txt" } " has the same as text." }
                details { summary { "The schema and the settings" } pre { (proofs.setup()) } }
                @for (position, proof) in proofs.proofs.iter().enumerate() {
                    details open[position == 0] { summary { (proof.violation.property) } (table(proof)) }
                }
            }
        }
    }
}

fn table(proof: &Proof<'_>) -> Markup {
    let headings = proof.headings();
    html! {
        div.scroll { table.sessions {
            thead { tr { th.number { "Time" } @for heading in &headings { th { (heading) } } } }
            tbody { @for line in &proof.lines { tr {
                td.number { (at_exactly(line.time)) }
                @for column in 0..headings.len() { td {
                    @if column == line.session % COLUMNS_MAX {
                        @for paragraph in proof.paragraphs(line) { div { code { (paragraph) } } }
                    }
                } }
            } } }
        } }
    }
}
