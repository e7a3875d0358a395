//! The power of a node's machine. Its disk carries out a power failure, and its links and its boot ID follow.

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Supply {
    /// A change to this state is a boot.
    #[default]
    On,
    /// The power has failed, and the processes are being killed. They must not notice the failure.
    Failing,
    /// The processes are gone.
    Off,
}

/// Numbers the boots of a machine.
#[derive(Default)]
pub(crate) struct Boots {
    pub current: u64,
    /// The number for the next start, if that goes on with an earlier boot.
    pub kept: Option<u64>,
    count: u64,
}

impl Boots {
    /// Returns the number of the boot that begins.
    pub fn begin(&mut self) -> u64 {
        self.current = self.kept.take().unwrap_or(self.count);
        self.count += 1;
        self.current
    }
}
