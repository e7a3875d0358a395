//! `whitewater list`: lists the names that options and schedules accept.

use super::print;
use crate::{
    Failure,
    cli::{Format, ListOptions},
    exit::Exit,
};
use reports::wrap::beside;
use serde_json::{Value, json};
use whitewater_engine::nemesis::{Aims, Family, FaultKind};
use whitewater_model::nearest;
use whitewater_plan::registry;

/// Lists the names of one kind, or all.
pub fn run(options: &ListOptions) -> Result<Exit, Failure> {
    let kinds = registry::kinds();
    let chosen: Vec<_> =
        kinds.iter().filter(|(kind, _)| options.kind.as_deref().is_none_or(|wanted| wanted == *kind)).collect();
    if chosen.is_empty() {
        let wanted = options.kind.as_deref().unwrap_or_default();
        let known = nearest(wanted, kinds.iter().map(|(kind, _)| *kind));
        return Err(Failure::bad_input(format!("there is no list of `{wanted}`{known}")));
    }
    match options.format {
        Format::Human => {
            let sections = chosen.iter().map(|(kind, names)| {
                let width = names.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
                let lines = names.iter().map(|(name, summary)| {
                    let faults = if *kind == "nemeses" { faults(name, width) } else { String::new() };
                    beside(&format!("  {name:width$}  "), summary) + &faults
                });
                format!("{kind}\n{}", lines.collect::<String>())
            });
            print(&sections.collect::<Vec<_>>().join("\n"));
        }
        Format::Json => {
            let all = chosen.iter().flat_map(|(kind, names)| {
                names.iter().map(move |(name, summary)| {
                    let mut listed = json!({"name": name, "summary": summary, "kind": kind});
                    if *kind == "nemeses" {
                        listed["faults"] = faults_as_json(name);
                    }
                    listed
                })
            });
            print(&Value::Array(all.collect()).to_string());
        }
    }
    Ok(Exit::Valid)
}

/// Returns the kinds of faults of a nemesis as text. If there is only one, its name and summary are left out, because
/// they are those of the nemesis.
fn faults(nemesis: &str, width: usize) -> String {
    let mut text = String::new();
    let kinds = kinds(nemesis);
    for kind in kinds {
        let indent = " ".repeat(width + 4);
        if kinds.len() > 1 {
            text += &beside(&indent, &format!("{}: {}", kind.name, kind.summary));
        }
        let mut line = |says: &str| text.push_str(&beside(&format!("{indent}  "), says));
        line(&format!("needs {}", kind.needs.summary()));
        line(&format!("hits {}", aims(kind).1));
        for parameter in kind.parameters {
            let (name, summary) = (parameter.name, parameter.summary);
            let (allowed, drawn) = (&parameter.allowed, parameter.drawn.values());
            let drawn = if allowed.values() == drawn { String::new() } else { format!(" (random faults: {drawn})") };
            line(&format!("{name}: {summary}; {allowed}{drawn}"));
        }
    }
    text
}

/// Returns the kinds of faults of a nemesis as JSON.
fn faults_as_json(nemesis: &str) -> Value {
    let faults = kinds(nemesis).iter().map(|kind| {
        let parameters = kind.parameters.iter().map(|parameter| {
            json!({
                "name": parameter.name,
                "summary": parameter.summary,
                "allowed": parameter.allowed.to_string(),
                "drawn": parameter.drawn.to_string(),
            })
        });
        json!({
            "name": kind.name,
            "summary": kind.summary,
            "needs": kind.needs.summary(),
            "hits": aims(kind).0,
            "parameters": parameters.collect::<Vec<_>>(),
        })
    });
    Value::Array(faults.collect())
}

fn kinds(nemesis: &str) -> &'static [&'static FaultKind] {
    Family::find(nemesis).map_or(&[], |family| family.kinds)
}

/// Returns what a fault of this kind affects, as a word and as a phrase with the possible names.
fn aims(kind: &FaultKind) -> (&'static str, String) {
    fn names<T: Copy>(all: &[T], name: impl Fn(T) -> &'static str) -> String {
        let mut names: Vec<_> = all.iter().map(|one| name(*one)).collect();
        names.dedup();
        names.join(", ")
    }
    match kind.aims {
        Aims::Nodes(targets) => ("nodes", format!("nodes: {}", names(targets, |target| target.name()))),
        Aims::Links(shapes) => ("links", format!("links: {}", names(shapes, |shape| shape.name()))),
    }
}
