//! A cache that lets equal values share one allocation.

use rustc_hash::FxHasher;
use std::{
    borrow::Borrow,
    hash::{Hash, Hasher},
    ops::Deref,
};

/// The number of remembered values. It is small enough for a processor's cache.
const SLOTS: usize = 1 << 14;

/// Recently used values, as pointers of type `P`. Most values of a history occur several times within a short period: a
/// written value returns in the acknowledgement and in the following reads. Two values with the same slot replace each
/// other, which costs only memory.
#[derive(Clone, Debug, Default)]
pub(crate) struct Recent<P>(Vec<Option<(u64, P)>>);

impl<P: Clone + Deref<Target: Hash + Eq>> Recent<P> {
    /// Returns a pointer to an equal value that is remembered, or to this one.
    pub fn share(&mut self, value: impl Borrow<P::Target> + Into<P>) -> P {
        if self.0.is_empty() {
            self.0.resize(SLOTS, None);
        }
        let mut hasher = FxHasher::default();
        value.borrow().hash(&mut hasher);
        let hash = hasher.finish();
        let slot = &mut self.0[hash as usize % SLOTS];
        match slot {
            // Comparing the hashes first avoids most accesses to values elsewhere in memory.
            Some((known, pointer)) if *known == hash && **pointer == *value.borrow() => pointer.clone(),
            _ => slot.insert((hash, value.into())).1.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;

    #[test]
    fn equals_are_stored_once_while_they_are_remembered() {
        let mut recent: Recent<Arc<str>> = Recent::default();
        let (one, same, other) = (recent.share("one"), recent.share(String::from("one")), recent.share("other"));
        assert!(Arc::ptr_eq(&one, &same));
        assert_eq!((&*one, &*other), ("one", "other"));
        // A value that was replaced is stored again.
        for number in 0..4 * SLOTS {
            assert_eq!(*recent.share(number.to_string()), number.to_string());
        }
        assert_eq!(&*recent.share("one"), "one");
    }
}
