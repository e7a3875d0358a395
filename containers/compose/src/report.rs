//! Collects what the user is told about a translation.

use crate::Refusal;
use std::collections::BTreeSet;

/// Each method takes the name of a service, or `None` for the whole file.
#[derive(Default)]
pub struct Report {
    notes: Messages,
    warnings: Messages,
    refusals: BTreeSet<Refusal>,
}

impl Report {
    pub fn note<'a>(&mut self, service: impl Into<Option<&'a str>>, text: impl Into<String>) {
        self.notes.add(service.into(), text.into());
    }

    pub fn warn<'a>(&mut self, service: impl Into<Option<&'a str>>, text: impl Into<String>) {
        self.warnings.add(service.into(), text.into());
    }

    pub fn refuse<'a>(&mut self, service: impl Into<Option<&'a str>>, key: &str, reason: impl Into<String>) {
        let service = service.into().map(str::to_owned);
        self.refusals.insert(Refusal { service, key: key.to_owned(), reason: reason.into() });
    }

    pub fn notes(&self) -> Vec<String> {
        self.notes.lines()
    }

    pub fn warnings(&self) -> Vec<String> {
        self.warnings.lines()
    }

    pub fn has_refusals(&self) -> bool {
        !self.refusals.is_empty()
    }

    pub fn into_refusals(self) -> Vec<Refusal> {
        self.refusals.into_iter().collect()
    }
}

/// Each text once, with the services that it concerns.
#[derive(Default)]
struct Messages(Vec<(String, BTreeSet<String>)>);

impl Messages {
    fn add(&mut self, service: Option<&str>, text: String) {
        let service = service.map(str::to_owned);
        match self.0.iter_mut().find(|(known, _)| *known == text) {
            Some((_, services)) => services.extend(service),
            None => self.0.push((text, service.into_iter().collect())),
        }
    }

    fn lines(&self) -> Vec<String> {
        let line = |(text, services): &(String, BTreeSet<String>)| match services.len() {
            0 => text.clone(),
            1 => format!("service {}: {text}", list(services)),
            _ => format!("services {}: {text}", list(services)),
        };
        self.0.iter().map(line).collect()
    }
}

pub fn list(names: impl IntoIterator<Item = impl ToString>) -> String {
    Vec::from_iter(names.into_iter().map(|name| name.to_string())).join(", ")
}
