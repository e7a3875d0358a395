//! Emulates users and groups in a user namespace that maps one ID, which is all that an ordinary user can create.
//!
//! A tracer keeps the [`Credentials`] of each thread. It lets the kernel make each [`Call`], which cannot change the real
//! IDs, and then corrects the result. The simulator and the tracers of real runs share this code, so it allocates no memory.
//!
//! All files and System V objects have the same real owner. Each appears to belong to the user who asks, so that a server's
//! check of its data passes without any state that a power failure could lose. No permission between users is enforced.
//!
//! An overlay in a user namespace cannot rename its original directories, so the tracer completes those calls, too.

mod call;
mod credentials;
mod memory;
pub mod namespace;
pub mod published;
mod rename;
mod start;

pub use call::{Call, correct_auxiliary_vector};
pub use credentials::{Credentials, Ids, Owner};
pub use start::{Emulator, emulate};
