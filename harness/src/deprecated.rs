//! Items that only earlier releases documented. See docs/compatibility.md.
//! The items of each module here are exported by the module of the same name.

pub mod cluster {
    pub use crate::history::ProcessState;
    pub use crate::world::{Ended, OwnEnd, UnexpectedExit, WorldError as ClusterError, local::Port};
}

pub mod nemesis {
    pub use crate::nemesis::FaultKind as Kind;
}

pub mod net {
    pub use crate::net::{ClientProxies as Doors, ClientProxyCounters as DoorCounters};
}

pub mod outcome {
    pub use crate::client::resp::ErrorReply;
}

pub mod search {
    pub use crate::{nemesis::Purpose, verdict::Identity};
    pub use whitewater_search::search::deprecated::*;
}

pub mod shrink {
    pub use crate::shrink::TrialRunner as Laboratory;
}

#[allow(deprecated)]
pub mod store {
    pub use crate::checker::deprecated::{Form, to_edn};
    pub use crate::history::ONLY_KEY;
}
