//! Faults that a node injects into itself on request: in its clock, in its disk, and at a step of its work.

pub use crate::disk::Loss;

use crate::future::BoxFuture;
use std::{collections::BTreeMap, io, net::SocketAddr, time::Duration};

/// A part of a node in which faults can be injected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodePart {
    Clock,
    Disk,
    /// The named steps at which a node can be made to die.
    Steps,
}

/// A fault inside of a node.
#[derive(Clone, Debug, PartialEq)]
pub enum InnerFault {
    /// The clock jumps.
    ClockJump { by: Duration, is_back: bool },
    /// The clock runs at this speed; 1 is correct.
    ClockRate(f64),
    /// The clock jumps ahead and back, once in each period.
    ClockStrobe { by: Duration, period: Duration },
    /// The clock stands still.
    ClockFreeze,
    /// Each sync of the disk takes longer by this time.
    SlowSyncs(Duration),
    /// This many syncs fail.
    FailingSyncs(u64),
    /// The disk is full. Either only writes that make a file longer fail, or all.
    FullDisk { fails_all_writes: bool },
    /// The power fails in the sync with this number, counted from now, or immediately. The process dies.
    PowerFailure { loss: Loss, at_sync: Option<u64> },
    /// The process dies when it reaches the named step for this many times.
    Crash { step: String, passing: u64 },
}

/// A request to a node about the faults inside of it.
#[derive(Clone, Debug, PartialEq)]
pub enum InnerRequest {
    Inject(InnerFault),
    /// Ends all faults in a part.
    End(NodePart),
    /// Reads how far the clock has been from the true time: `strayed_us`. If the harness changes the clock and the node
    /// reports its time, this also returns by how much that is wrong now: `reported_us`.
    ReadClock,
    /// Reads what the disk has counted since the process was started: `syncs_delayed`, `syncs_failed` and
    /// `writes_refused`.
    ReadDisk,
}

impl InnerRequest {
    pub fn concerns_clock(&self) -> bool {
        use InnerFault::{ClockFreeze, ClockJump, ClockRate, ClockStrobe};
        match self {
            InnerRequest::Inject(fault) => {
                matches!(fault, ClockJump { .. } | ClockRate(_) | ClockStrobe { .. } | ClockFreeze)
            }
            InnerRequest::End(part) => *part == NodePart::Clock,
            InnerRequest::ReadClock => true,
            InnerRequest::ReadDisk => false,
        }
    }
}

/// A system whose nodes can inject faults into themselves. They do so only if they were started with
/// [`allows_faults`](crate::test::NodeSpec::allows_faults).
pub trait InnerFaults: Sync {
    /// Returns whether faults can be injected in this part.
    fn has(&self, part: NodePart) -> bool;

    /// Sends a request to a node, and returns the numbers in its answer.
    fn request(
        &self,
        client: SocketAddr,
        request: &InnerRequest,
        timeout: Duration,
    ) -> BoxFuture<'static, io::Result<BTreeMap<String, i64>>>;

    /// Returns whether a node's last lines on standard error say that it died at this step.
    fn has_died_at(&self, step: &str, stderr: &str) -> bool;

    /// Returns how much data was not synced when the power failed, by kind, according to a node's last lines on standard
    /// error. Returns nothing if they do not report a power failure.
    fn unsynced(&self, stderr: &str) -> Vec<(String, u64)>;
}
