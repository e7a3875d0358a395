//! Items that only earlier releases documented. See docs/reference/compatibility.md.

use crate::{kv::Store, server::ByteSize};

#[doc(hidden)]
impl Store {
    #[deprecated]
    pub fn sessions(&self) -> usize {
        self.sessions.count()
    }
}

#[doc(hidden)]
impl TryFrom<String> for ByteSize {
    type Error = String;

    fn try_from(text: String) -> Result<ByteSize, String> {
        text.parse()
    }
}
