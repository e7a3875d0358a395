//! Moves the task of a client to another thread while it handles much data.
//!
//! Clients are usually served by the driver's thread, because waking another thread takes longer than a small request.
//! But it takes many milliseconds to parse, encode and free large requests and replies, and heartbeats must not wait for
//! that. So a task that [`run`] drives can [`enter`] a bulk thread at any point, and [`leave`] it later.

use std::{cell::Cell, future::poll_fn, pin::Pin, sync::LazyLock, task::Poll};
use tokio::runtime::{Builder, Runtime};

/// The size of requests or replies from which a connection moves to a bulk thread, in bytes.
pub const BYTES: usize = 64 << 10;
/// With a single thread, one long reply would delay all other clients that have much data.
const THREADS: usize = 2;

/// The threads start when they are first needed. Sockets stay registered with the runtime of the driver.
static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| {
    let mut builder = Builder::new_multi_thread();
    builder.worker_threads(THREADS).thread_name("bulk-clients").on_thread_start(|| IS_BULK.set(true));
    builder.enable_time().build().expect("threads can be started")
});

thread_local! {
    static IS_BULK: Cell<bool> = const { Cell::new(false) };
    /// Whether the task that this thread has just polled asks for the other kind of thread.
    static MOVES: Cell<bool> = const { Cell::new(false) };
}

/// Runs a task to its end, on the threads that it asks for. It begins on the caller's thread.
pub async fn run(task: impl Future<Output = ()> + Send + 'static) {
    let mut task = Box::pin(task);
    while let Some(moving) = until_it_moves(task).await {
        match RUNTIME.spawn(until_it_moves(moving)).await {
            Ok(Some(back)) => task = back,
            Ok(None) => return,
            Err(panicked) => std::panic::resume_unwind(panicked.into_panic()),
        }
    }
}

/// Returns the task when it asks for another thread, or `None` when it has ended.
async fn until_it_moves<F: Future<Output = ()>>(mut task: Pin<Box<F>>) -> Option<Pin<Box<F>>> {
    let moves = poll_fn(|context| match task.as_mut().poll(context) {
        Poll::Ready(()) => Poll::Ready(false),
        Poll::Pending if MOVES.take() => Poll::Ready(true),
        Poll::Pending => Poll::Pending,
    });
    moves.await.then_some(task)
}

/// Returns whether the caller runs on a bulk thread.
pub fn is_entered() -> bool {
    IS_BULK.get()
}

/// Continues on a bulk thread. Outside of [`run`], this never returns.
pub async fn enter() {
    move_to(true).await;
}

/// Continues on the thread on which the task began.
pub async fn leave() {
    move_to(false).await;
}

async fn move_to(is_bulk: bool) {
    // No waker is needed, because `run` polls the task again on the other thread.
    let arrive = |_: &mut std::task::Context| {
        MOVES.set(is_entered() != is_bulk);
        if MOVES.get() { Poll::Pending } else { Poll::Ready(()) }
    };
    poll_fn(arrive).await;
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{sync::mpsc::channel, thread::current, time::Duration};

    #[tokio::test]
    async fn task_stays_on_a_bulk_thread_until_it_leaves() {
        let (home, (places, seen)) = (current().id(), channel());
        let note = move || places.send(current().id() == home).unwrap();
        run(async move {
            for _ in 0..2 {
                leave().await;
                note();
                enter().await;
                note();
                tokio::time::sleep(Duration::from_millis(1)).await;
                note();
            }
        })
        .await;
        assert_eq!(seen.try_iter().collect::<Vec<_>>(), [true, false, false, true, false, false]);
    }
}
