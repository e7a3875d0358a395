//! Reservations of nodes by faults that keep them down. Several faults can hold the same node. It is brought back when
//! the last of them releases it.

use crate::lock;
use std::{collections::BTreeMap, sync::Mutex};

/// The way in which a fault holds a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Reservation {
    Killed,
    Paused,
}

/// The number of faults that hold each node, for each kind of reservation.
#[derive(Default)]
pub(crate) struct Reservations(Mutex<BTreeMap<(String, Reservation), u32>>);

impl Reservations {
    /// Reserves a node for a fault. Must be called before the node is touched, so that other faults know in time.
    pub fn take(&self, node: &str, kind: Reservation) {
        *lock(&self.0).entry((node.to_owned(), kind)).or_default() += 1;
    }

    /// Releases a node. Returns whether this was the last reservation, so that the node is to be brought back.
    pub fn release(&self, node: &str, kind: Reservation) -> bool {
        let mut reservations = lock(&self.0);
        let count = reservations.entry((node.to_owned(), kind)).or_default();
        *count = count.saturating_sub(1);
        *count == 0
    }

    pub fn is_held(&self, node: &str, kind: Reservation) -> bool {
        lock(&self.0).get(&(node.to_owned(), kind)).is_some_and(|count| *count > 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_comes_back_when_the_last_fault_lets_go() {
        let reservations = Reservations::default();
        reservations.take("n1", Reservation::Killed);
        reservations.take("n1", Reservation::Killed);
        reservations.take("n1", Reservation::Paused);
        assert!(!reservations.release("n1", Reservation::Killed));
        assert!(reservations.is_held("n1", Reservation::Killed));
        assert!(reservations.release("n1", Reservation::Killed));
        assert!(!reservations.is_held("n1", Reservation::Killed) && reservations.is_held("n1", Reservation::Paused));
    }
}
