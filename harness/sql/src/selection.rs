//! The entries of the catalog that a run uses.

use crate::{
    Dialect,
    catalog::{Catalog, Entry},
};
use rand::{rngs::Xoshiro256PlusPlus, seq::IndexedRandom};

pub(crate) type Rng = Xoshiro256PlusPlus;

/// The plain entries, and then those of features. A feature adds forms and replaces none, so a run without it does nothing new.
#[derive(Clone)]
pub(crate) struct Selection(pub Vec<&'static Entry>);

impl Selection {
    pub fn new(dialect: Dialect, features: &[String]) -> Selection {
        let catalog = Catalog::of(dialect);
        let chosen = catalog.optional.iter().filter(|entry| features.contains(&entry.name));
        Selection(catalog.plain.iter().chain(chosen).collect())
    }

    /// Returns the entries that have a part, each with that part.
    pub fn parts<T>(&self, part: impl Fn(&'static Entry) -> Option<T>) -> Vec<(&'static Entry, T)> {
        let mut parts = Vec::new();
        for entry in &self.0 {
            if let Some(part) = part(entry) {
                parts.push((*entry, part));
            }
        }
        parts
    }

    /// Returns the value of a feature, or else the plain one.
    pub fn value<T>(&self, part: impl Fn(&'static Entry) -> Option<T>) -> Option<T> {
        self.0.iter().rev().find_map(|entry| part(entry))
    }

    pub fn filler_rows(&self) -> i64 {
        self.value(|entry| entry.filler_rows).expect("a plain entry has a number")
    }
}

/// Chooses the parts of one transaction.
pub(crate) struct Chooser<'a> {
    pub selection: &'a Selection,
    /// Without it, the last entry with a part is chosen.
    pub rng: Option<&'a mut Rng>,
    /// The features that have been chosen.
    pub used: Vec<&'static Entry>,
}

impl Chooser<'_> {
    pub fn choose<T: Copy>(&mut self, part: impl Fn(&'static Entry) -> Option<T>) -> T {
        let parts = self.selection.parts(part);
        let chosen = match &mut self.rng {
            Some(rng) if parts.len() > 1 => parts.choose(rng),
            _ => parts.last(),
        };
        let (entry, part) = *chosen.expect("the plain entries have each part");
        if !entry.is_plain() {
            self.used.push(entry);
        }
        part
    }
}
