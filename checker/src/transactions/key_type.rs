//! The types of keys that transactions can access.

/// The type of the keys.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum KeyType {
    /// Lists that are appended to, and read as a whole. A read shows the order of all appends before it.
    #[default]
    ListAppend,
    /// Registers that are written and read. A read shows only the last write.
    RwRegister,
}

impl KeyType {
    pub const ALL: [KeyType; 2] = [KeyType::ListAppend, KeyType::RwRegister];

    /// Returns the name on the command line.
    pub const fn name(self) -> &'static str {
        match self {
            KeyType::ListAppend => "list-append",
            KeyType::RwRegister => "rw-register",
        }
    }

    /// Describes the operations in a sentence.
    pub const fn summary(self) -> &'static str {
        match self {
            KeyType::ListAppend => {
                "`txn` of [[append k v] [r k list] …], each element appended once; strict-serializable"
            }
            KeyType::RwRegister => "`txn` of [[w k v] [r k v] …], each value written once; strict-serializable",
        }
    }

    /// Returns the names of the micro-operations.
    pub(super) const fn functions(self) -> &'static str {
        match self {
            KeyType::ListAppend => "append, r, select, exists, delete",
            KeyType::RwRegister => "w, r",
        }
    }

    /// Returns the initial value of a key for display.
    pub(super) const fn initial(self) -> &'static str {
        match self {
            KeyType::ListAppend => "[]",
            KeyType::RwRegister => "nil",
        }
    }
}
