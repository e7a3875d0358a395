//! Shows a verdict as one line, with its remarks as a list below it.

use crate::{
    headline::{Headline, long_outages},
    wrap::beside,
};
use maud::{Markup, html};
use whitewater_model::{
    checker::Results,
    exit::Exit,
    store::RunDir,
    verdict::{Judgement, Reason},
};

/// The start of a remark on a terminal.
pub const BULLET: &str = "  - ";

/// Returns the reason of a run. It has no remarks if an earlier version has stored only the sentence.
pub fn reason_of(results: &Results, run: &RunDir) -> Reason {
    match Judgement::read(run, results) {
        Some(judgement) => judgement.parts.with(long_outages(results)),
        None => Reason::new(Headline::new(results).reason),
    }
}

/// Returns the verdict for a terminal. If its line is longer than `width`, that line becomes the first remark. A valid
/// verdict keeps its line, which names the promise.
pub fn text(word: &str, reason: &Reason, exit: Exit, width: usize) -> String {
    let start = format!("{word}  ");
    let fits = start.chars().count() + reason.line.chars().count() <= width;
    let (line, moved) = match fits || exit == Exit::Valid {
        true => (reason.line.as_str(), None),
        false => (in_general(exit), Some(&reason.line)),
    };
    let remarks = moved.into_iter().chain(&reason.remarks).map(|remark| beside(BULLET, remark));
    beside(&start, line) + &String::from_iter(remarks)
}

fn in_general(exit: Exit) -> &'static str {
    match exit {
        Exit::Unknown => "a checker could not decide",
        Exit::Gate => "a service limit was missed",
        Exit::Nothing => "too little was tested",
        Exit::Trouble => "Whitewater or the machine failed",
        exit => exit.meaning(),
    }
}

pub fn list(reason: &Reason) -> Markup {
    html! { @if !reason.remarks.is_empty() { ul.remarks { @for remark in &reason.remarks { li { (crate::html::prose(remark)) } } } } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_reason_moves_into_the_list() {
        let reason = Reason::new("no fault took effect").with(["<one>".to_owned(), "two".to_owned()]);
        let shown = |width| text("NOTHING", &reason, Exit::Nothing, width);
        assert_eq!(shown(29), "NOTHING  no fault took effect\n  - <one>\n  - two\n");
        assert_eq!(shown(28), "NOTHING  too little was tested\n  - no fault took effect\n  - <one>\n  - two\n");
        assert_eq!(list(&reason).into_string(), r#"<ul class="remarks"><li>&lt;one&gt;</li><li>two</li></ul>"#);
    }
}
