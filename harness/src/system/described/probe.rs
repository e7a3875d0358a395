//! Questions to a node that may take longer than a request for its status.

use crate::future::BoxFuture;
use tokio::sync::Mutex;

/// At most one open question. If the caller gives up, the next caller waits for the same answer. So a program that starts
/// slowly is not started again and again.
pub struct Probe<T>(Mutex<Option<BoxFuture<'static, T>>>);

impl<T> Default for Probe<T> {
    fn default() -> Self {
        Probe(Mutex::new(None))
    }
}

impl<T> Probe<T> {
    pub async fn ask(&self, question: impl FnOnce() -> BoxFuture<'static, T>) -> T {
        let mut open = self.0.lock().await;
        let answer = open.get_or_insert_with(question).await;
        *open = None;
        answer
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::future::poll_immediate;
    use tokio::sync::oneshot;

    #[tokio::test]
    async fn an_open_question_is_not_asked_again() {
        let (probe, (answer, awaited)) = (Probe::default(), oneshot::channel());
        assert_eq!(poll_immediate(probe.ask(|| Box::pin(async { awaited.await.expect("an answer") }))).await, None);
        answer.send(1).expect("the question is open");
        assert_eq!(probe.ask(|| Box::pin(async { 2 })).await, 1);
        assert_eq!(probe.ask(|| Box::pin(async { 3 })).await, 3);
    }
}
