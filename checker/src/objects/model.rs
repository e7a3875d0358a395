//! Sequential specifications: what a correct object does if it executes one operation at a time. Histories are compared
//! with them.

use std::{fmt::Debug, hash::Hash};

/// A sequential specification.
///
/// The operations of a model are either all of the first three [`OpKind`]s, or all pure or general. Most cuts of the
/// search for an order are proved for the first sort of model only. Registers belong to it, and so do locks: taking a
/// lock is a compare-and-set from *free* to *held*.
pub trait Model {
    /// The complete state of the object. States that do not fit in a few bytes are represented by numbers: see
    /// `Interner`.
    type State: Copy + Eq + Ord + Hash + Debug;
    /// An operation together with its answer.
    type Op: Copy + Eq + Debug;

    /// Returns the state before the first operation.
    fn initial(&self) -> Self::State;
    /// Returns the state after `op`, or `None` if `op` cannot have its answer in this state.
    fn step(&self, state: Self::State, op: &Self::Op) -> Option<Self::State>;
    /// Returns whether `ops` are possible in this order, from the initial state on. A model that numbers its states can
    /// implement this with less memory, because the intermediate states need no numbers.
    fn replays(&self, mut ops: impl Iterator<Item = Self::Op>) -> bool {
        ops.try_fold(self.initial(), |state, op| self.step(state, &op)).is_some()
    }
    fn kind(&self, op: &Self::Op) -> OpKind;
    /// Returns the only state in which `op` is possible, if there is exactly one.
    fn needs(&self, op: &Self::Op) -> Option<Self::State>;
    /// Returns the only state in which a pure `op` is impossible, if there is exactly one.
    fn avoids(&self, _op: &Self::Op) -> Option<Self::State> {
        None
    }
    /// Returns the state that `op` sets, if `op` alone determines it. This is so for a write and a successful
    /// compare-and-set, but not for a read.
    fn makes(&self, _op: &Self::Op) -> Option<Self::State> {
        None
    }
    /// Returns the element that a general operation adds to the object.
    fn brings(&self, _op: &Self::Op) -> Option<u32> {
        None
    }
    /// Returns the elements that `op` saw. A violation that contains `op` must also contain the operations that added
    /// these elements: without them, `op` would be impossible for that reason alone.
    fn sees(&self, _op: &Self::Op) -> Vec<u32> {
        Vec::new()
    }
    /// Returns the initial elements if the model can be divided by element, or `None` if it cannot. It can if every
    /// order of all operations remains an order when it is restricted to some elements, which must include the initial
    /// ones. The restriction removes the operations that name only other elements ([`Model::brings`], [`Model::sees`]),
    /// and applies [`Model::project`] to the rest.
    fn founders(&self) -> Option<Vec<u32>> {
        None
    }
    /// Returns whether a violation must contain every operation that changes the state, because it cannot be determined
    /// which of them are needed.
    fn needs_all_changes(&self) -> bool {
        false
    }
    /// Returns `op` with its answer restricted to these elements.
    fn project(&self, op: &Self::Op, _elements: &[u32]) -> Self::Op {
        *op
    }
    /// Returns the memory that the numbered states occupy, in bytes.
    fn bytes(&self) -> usize {
        0
    }
    /// Formats an operation: `read → 5`.
    fn describe_op(&self, op: &Self::Op) -> String;
    /// Formats what a pure operation shows of these elements: `read with 3 but not 5`.
    fn describe_part(&self, op: &Self::Op, _elements: &[u32]) -> String {
        self.describe_op(op)
    }
    /// Formats elements: `3 and 5`.
    fn describe_elements(&self, _elements: &[u32]) -> String {
        String::new()
    }
    /// Formats a state: `5`.
    fn describe_state(&self, state: Self::State) -> String;
}

/// The effect of an operation on the state of a [`Model`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpKind {
    /// Never changes the state: a read. In a model without general operations, it is possible in at most one state, or
    /// in all but the one that it [avoids](Model::avoids).
    Pure,
    /// Is possible in every state, and always leads to the same state: a plain write.
    Overwrite,
    /// Is possible in exactly one state, and changes it: a successful compare-and-set.
    Conditional,
    /// Any other effect, such as the addition of an element.
    General,
}
