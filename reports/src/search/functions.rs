//! The functions that no trial of a search has run: a section of its page, and a file in the format of lcov.

use crate::text::{count, plural};
use maud::{Markup, html};
use std::{
    cmp::Reverse,
    collections::BTreeMap,
    fmt::Write,
    path::{Path, PathBuf},
};
use whitewater_explain::source_lines::{Function, Functions, Reached};

pub const LCOV_FILE: &str = "coverage.lcov";
/// The greatest number of groups on the page, and of functions in each.
const GROUPS_MAX: usize = 300;
const NAMES_MAX: usize = 100;

pub struct Coverage {
    trials: u64,
    functions: Functions,
}

impl Coverage {
    /// Returns `None` if no trial has measured it.
    pub fn of(reached: &Reached) -> Option<Coverage> {
        (reached.trials > 0).then(|| Coverage { trials: reached.trials, functions: reached.functions() })
    }

    pub fn section(&self) -> Markup {
        let Functions { named, left_out } = &self.functions;
        let groups = self.groups();
        html! {
            h2 { "Functions that never ran" }
            p {
                (count(unreached(named.iter()).count() as u64)) " of " (plural(named.len() as u64, "function", "functions"))
                " never ran in the " (plural(self.trials, "trial", "trials")) " that measured this. "
                "A function that the compiler has also inlined may have run as a part of its caller."
                @if self.lcov().is_some() { " " a href=(LCOV_FILE) { (LCOV_FILE) } " has those whose source is on this machine." }
            }
            @if !left_out.is_empty() {
                p.muted {
                    "Left out, because they have changed or lack symbols: "
                    (Vec::from_iter(left_out.iter().map(|path| path.display().to_string())).join(", "))
                }
            }
            @for (path, functions) in groups.iter().take(GROUPS_MAX) {
                @let names = Vec::from_iter(unreached(functions.iter().copied()).map(|function| &function.name));
                details {
                    summary { (path.display()) ": " (names.len()) " of " (functions.len()) }
                    @for name in names.iter().take(NAMES_MAX) { div { code { (name) } } }
                    @if names.len() > NAMES_MAX { div { "and " (names.len() - NAMES_MAX) " more" } }
                }
            }
            @if groups.len() > GROUPS_MAX { p { "and " (plural((groups.len() - GROUPS_MAX) as u64, "other group", "other groups")) } }
        }
    }

    /// Returns the groups with a function that never ran. Those of which most has run come first, since the system uses them.
    fn groups(&self) -> Vec<(&Path, Vec<&Function>)> {
        let mut groups = BTreeMap::<&Path, Vec<&Function>>::new();
        for function in &self.functions.named {
            groups.entry(group_of(function)).or_default().push(function);
        }
        let mut groups = Vec::from_iter(groups);
        groups.retain(|(_, functions)| functions.iter().any(|function| !function.has_run));
        groups.sort_by_cached_key(|(_, functions)| Reverse(functions.iter().filter(|it| it.has_run).count()));
        groups
    }

    /// Returns the text of the lcov file, unless no source file is on this machine.
    pub fn lcov(&self) -> Option<String> {
        let mut files = BTreeMap::<&PathBuf, BTreeMap<(u32, &str), bool>>::new();
        for function in &self.functions.named {
            let Some(line) = &function.line else { continue };
            // A generic function has a copy for each of its types.
            *files.entry(&line.file).or_default().entry((line.number, &function.name)).or_default() |= function.has_run;
        }
        // genhtml stops at the first source file that it cannot read.
        files.retain(|file, _| file.is_file());
        let mut text = String::new();
        for (file, functions) in &files {
            let _infallible = writeln!(text, "SF:{}", file.display().to_string().replace('\n', " "));
            let mut lines = BTreeMap::<u32, bool>::new();
            for ((line, name), has_run) in functions {
                // genhtml ends a name at its first comma.
                let name = name.replace('\n', " ").replace(',', ";");
                let _infallible = writeln!(text, "FN:{line},{name}\nFNDA:{},{name}", u8::from(*has_run));
                *lines.entry(*line).or_default() |= has_run;
            }
            text.extend(lines.iter().map(|(line, has_run)| format!("DA:{line},{}\n", u8::from(*has_run))));
            text += "end_of_record\n";
        }
        (!files.is_empty()).then_some(text)
    }
}

fn unreached<'a>(functions: impl Iterator<Item = &'a Function>) -> impl Iterator<Item = &'a Function> {
    functions.filter(|function| !function.has_run)
}

/// Returns the directory of a package in Go, otherwise the source file, and without lines the binary.
fn group_of(function: &Function) -> &Path {
    match function.line.as_ref().map(|line| &line.file) {
        Some(file) if file.extension() == Some("go".as_ref()) => file.parent().unwrap_or(file),
        Some(file) => file,
        None => &function.binary,
    }
}
