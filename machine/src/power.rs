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
