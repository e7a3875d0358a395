//! Questions to a node that may take longer than a request for its status.

use crate::future::BoxFuture;
use std::io;
use tokio::sync::Mutex;

/// At most one open question. If the caller gives up, the next caller waits for the same answer. So a program that starts
/// slowly is not started again and again.
#[derive(Default)]
pub struct Probe(Mutex<Option<BoxFuture<'static, io::Result<String>>>>);

impl Probe {
    pub async fn ask(&self, question: impl Future<Output = io::Result<String>> + Send + 'static) -> io::Result<String> {
        let mut open = self.0.lock().await;
        let answer = open.get_or_insert_with(|| Box::pin(question)).await;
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
        assert!(poll_immediate(probe.ask(async { Ok(awaited.await.expect("an answer")) })).await.is_none());
        answer.send("1".to_owned()).expect("the question is open");
        assert_eq!(probe.ask(async { Ok("2".to_owned()) }).await.expect("an answer"), "1");
        assert_eq!(probe.ask(async { Ok("3".to_owned()) }).await.expect("an answer"), "3");
    }
}
