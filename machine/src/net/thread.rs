//! A separate thread for proxies, for measurements in which the current runtime must not be disturbed.
//!
//! The thread sleeps between messages. If it stayed awake for 60 µs after each message, it would find the next one
//! sooner, but it would take a processor from the nodes. With two processors, each write of a single client then took
//! 170 to 210 µs longer than without proxies, instead of 40 to 60 µs.

use super::{NetError, Network};
use std::{io, panic::resume_unwind};
use tokio::runtime::{Builder, Runtime};

/// A runtime for proxies that must not share a thread with code that sends, receives or measures time. Dropping it ends
/// the proxies.
pub struct ProxyThread(Option<Runtime>);

impl ProxyThread {
    /// Starts the thread.
    ///
    /// # Errors
    /// Returns an error if the system refuses another thread.
    pub fn start() -> io::Result<ProxyThread> {
        let runtime = Builder::new_multi_thread().worker_threads(1).thread_name("proxies").enable_all().build()?;
        Ok(ProxyThread(Some(runtime)))
    }

    /// Calls [`Network::start`] in the runtime of this thread.
    pub(crate) async fn network(&self, nodes: Vec<String>, seed: u64) -> Result<Network, NetError> {
        let runtime = self.0.as_ref().expect("it is there until it is dropped");
        let network = runtime.spawn(async move { Network::start(&nodes, seed).await });
        network.await.unwrap_or_else(|panicked| resume_unwind(panicked.into_panic()))
    }
}

impl Drop for ProxyThread {
    fn drop(&mut self) {
        // Dropping a runtime waits for its tasks, which is not allowed in a task of another runtime.
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}
