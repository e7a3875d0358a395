//! Items that only earlier releases documented. See docs/reference/compatibility.md.
//! Each module here is exported under its name, or by the module of that name.

pub mod cluster;
pub mod doctor;
pub mod runner;
pub mod search;
pub mod series;
pub mod shrink;
pub mod simulation;

pub mod nemesis {
    pub use crate::nemesis::FaultKind as Kind;
}

pub mod net {
    pub use whitewater_engine::net::{ClientProxies as Doors, ClientProxyCounters as DoorCounters, *};
}

pub mod outcome {
    pub use crate::client::resp::ErrorReply;
}

#[allow(deprecated)]
pub mod store {
    pub use crate::checker::deprecated::{Form, to_edn};
    pub use crate::history::ONLY_KEY;
}

/// Gives a wrapper the fields and the other methods of the type that it wraps.
macro_rules! wraps {
    ($wrapper:ident $(<$life:lifetime>)?, $inner:ty) => {
        impl $(<$life>)? std::ops::Deref for $wrapper $(<$life>)? {
            type Target = $inner;

            fn deref(&self) -> &$inner {
                &self.0
            }
        }

        impl $(<$life>)? std::ops::DerefMut for $wrapper $(<$life>)? {
            fn deref_mut(&mut self) -> &mut $inner {
                &mut self.0
            }
        }
    };
}
use wraps;
