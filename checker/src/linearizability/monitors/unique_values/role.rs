//! Classifies register operations by how they relate to the values.

use crate::objects::{RegisterOp, ValueId};

/// How an operation relates to the values of a register.
pub enum Role {
    /// Requires that the register holds this value, and does not change it.
    Sees(u32),
    /// Writes a value. A compare-and-set also requires the value that it replaces.
    Brings {
        /// The value that a compare-and-set replaces; `None` for a write.
        from: Option<u32>,
        /// The new value.
        to: u32,
    },
    /// A failed compare-and-set that found the value that it expected. That is possible in no state.
    Impossible,
    /// Requires only that the register does not hold one value. This monitor leaves such an operation out.
    Avoids,
}

impl Role {
    pub fn of(op: &RegisterOp) -> Role {
        match *op {
            RegisterOp::Read(value) => Role::Sees(value.number()),
            RegisterOp::Write(value) => Role::Brings { from: None, to: value.number() },
            RegisterOp::Cas { old, new } if old == new => Role::Sees(old.number()),
            RegisterOp::Cas { old, new } => Role::Brings { from: Some(old.number()), to: new.number() },
            RegisterOp::Met { found: ValueId::OTHER, .. } => Role::Avoids,
            RegisterOp::Met { old, found, .. } if old == found => Role::Impossible,
            RegisterOp::Met { found, .. } => Role::Sees(found.number()),
        }
    }
}
