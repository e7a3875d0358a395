use crate::Problem;
use std::{fmt, io::Read};

/// The limits that docs/reference/images.md states.
///
/// The layers' digests and then these limits are checked before any file is written. Only directories without an entry
/// of their own are counted later.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    Bytes,
    Entries,
    Layers,
    Members,
    Manifests,
    Document,
    Header,
}

impl Limit {
    pub(crate) const fn value(self) -> u64 {
        match self {
            Limit::Bytes => 32 << 30,
            Limit::Entries => 1_000_000,
            Limit::Layers => 256,
            Limit::Members => 20_000,
            Limit::Manifests => 256,
            Limit::Document => 4 << 20,
            Limit::Header => 1 << 20,
        }
    }

    pub(crate) fn check(self, amount: u64) -> Result<(), Problem> {
        if amount > self.value() { Err(Problem::TooLarge(self)) } else { Ok(()) }
    }

    pub(crate) fn add(self, total: &mut u64, amount: u64) -> Result<(), Problem> {
        *total = total.saturating_add(amount);
        self.check(*total)
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let value = self.value();
        match self {
            Limit::Bytes => write!(f, "{} GiB without compression", value >> 30),
            Limit::Entries => write!(f, "{value} entries in all layers"),
            Limit::Layers => write!(f, "{value} layers"),
            Limit::Members => write!(f, "{value} entries in the outer archive"),
            Limit::Manifests => write!(f, "{value} manifests and indexes for one tag"),
            Limit::Document => write!(f, "{} MiB for a file of JSON, of users or of groups", value >> 20),
            Limit::Header => write!(f, "{} MiB for the header of an entry, or after the last entry", value >> 20),
        }
    }
}

pub(crate) fn read_document(input: impl Read) -> Result<Vec<u8>, Problem> {
    let mut bytes = Vec::new();
    input.take(Limit::Document.value() + 1).read_to_end(&mut bytes).map_err(Problem::in_stream)?;
    Limit::Document.check(bytes.len() as u64)?;
    Ok(bytes)
}
