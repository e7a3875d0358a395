//! Futures of trait objects, and the concurrent execution of several futures within one task.

pub use futures_util::future::BoxFuture;
use futures_util::future::{FutureExt as _, JoinAll};
use std::{io, time::Duration};

/// Runs futures concurrently, and returns their results in order. They are boxed, so that the code is compiled once for
/// each type of result, and not for each caller.
#[doc(hidden)]
pub fn join_all<'a, T>(futures: impl IntoIterator<Item: Future<Output = T> + Send + 'a>) -> JoinAll<BoxFuture<'a, T>> {
    futures_util::future::join_all(futures.into_iter().map(|future| future.boxed()).collect::<Vec<_>>())
}

/// Fails with [`io::ErrorKind::TimedOut`] if the work takes longer than the limit.
#[doc(hidden)]
pub async fn within<T>(limit: Duration, work: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    tokio::time::timeout(limit, work).await?
}
