//! The values of `--consistency`.

use whitewater_model::{
    checker::{
        promise::Promise,
        transactions::{Fresh, models::Model},
    },
    nearest,
};

/// Any promise. [`Promise`] is released, and can get no variant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Consistency {
    Released(Promise),
    Fresh(Fresh),
}

impl Consistency {
    /// Returns all promises. Each comes before those that it implies.
    pub fn all() -> impl Iterator<Item = Consistency> {
        let mut all = Vec::new();
        for promise in Promise::all() {
            if promise == Promise::Isolation(Model::ReadCommitted) {
                all.extend(Fresh::ALL.map(Consistency::Fresh));
            }
            all.push(Consistency::Released(promise));
        }
        all.into_iter()
    }

    /// Returns the promise with this name, or a sentence that suggests the nearest name.
    pub fn named(name: &str) -> Result<Consistency, String> {
        let (name, names) = (name.trim(), Consistency::all().map(Consistency::name));
        let promise = Consistency::all().find(|promise| promise.name() == name);
        promise.ok_or_else(|| format!("no promise is named `{name}`{}", nearest(name, names)))
    }

    pub fn name(self) -> &'static str {
        match self {
            Consistency::Released(promise) => promise.name(),
            Consistency::Fresh(fresh) => fresh.promise_name(),
        }
    }

    pub fn summary(self) -> &'static str {
        match self {
            Consistency::Released(promise) => promise.summary(),
            Consistency::Fresh(fresh) => fresh.promise_summary(),
        }
    }

    pub fn released(self) -> Option<Promise> {
        match self {
            Consistency::Released(promise) => Some(promise),
            Consistency::Fresh(_) => None,
        }
    }
}
