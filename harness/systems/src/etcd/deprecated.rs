//! Items that only earlier releases documented. See docs/reference/compatibility.md.

use super::{EtcdSystem, PROGRAM};
use std::io;
use whitewater_model::test::Test;

pub use crate::protocol::grpc;

#[doc(hidden)]
impl EtcdSystem {
    #[deprecated(note = "use `Program::version`")]
    pub fn version() -> io::Result<String> {
        let version = PROGRAM.version(&Test::example());
        version.ok_or_else(|| io::Error::new(io::ErrorKind::NotFound, "etcd is missing, or prints no version"))
    }
}
