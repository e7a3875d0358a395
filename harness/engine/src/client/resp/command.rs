//! The requests that a client sends to a node: single commands and transactions.

use super::{ErrorReply, Garbled, Reply};

/// A command, consisting of its name and arguments, or a transaction. The commands of a transaction are executed
/// atomically. They are sent at once between `MULTI` and `EXEC`, and answered by an array of their replies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Command(Said);

#[derive(Clone, Debug, PartialEq, Eq)]
enum Said {
    Words(Vec<Vec<u8>>),
    Transaction(Vec<Command>),
}

impl Command {
    /// Creates a command from its name and arguments.
    pub fn new<W: Into<Vec<u8>>>(words: impl IntoIterator<Item = W>) -> Command {
        Command(Said::Words(words.into_iter().map(Into::into).collect()))
    }

    /// Creates a transaction of these commands.
    pub fn transaction(commands: impl IntoIterator<Item = Command>) -> Command {
        Command(Said::Transaction(commands.into_iter().collect()))
    }

    /// Returns the name and the arguments; an empty slice for a transaction.
    pub fn words(&self) -> &[Vec<u8>] {
        match &self.0 {
            Said::Words(words) => words,
            Said::Transaction(_) => &[],
        }
    }

    /// Returns the commands of a transaction, or `None` for a single command.
    pub fn parts(&self) -> Option<&[Command]> {
        match &self.0 {
            Said::Words(_) => None,
            Said::Transaction(commands) => Some(commands),
        }
    }

    #[doc(hidden)]
    pub fn encode(&self) -> Vec<u8> {
        match &self.0 {
            Said::Words(words) => encode(words),
            Said::Transaction(commands) => {
                let [begin, end] = ["MULTI", "EXEC"].map(|word| encode(&[word.into()]));
                let commands = commands.iter().flat_map(Command::encode);
                begin.into_iter().chain(commands).chain(end).collect()
            }
        }
    }

    /// Returns the number of replies that the node sends.
    pub(super) fn replies(&self) -> usize {
        match &self.0 {
            Said::Words(_) => 1,
            Said::Transaction(commands) => commands.len() + 2,
        }
    }

    /// Determines the result from all replies to the request. For a transaction, it is the reply to `EXEC`. If `EXEC`
    /// refuses the transaction because one of its commands was refused, it is that command's error, which gives the
    /// reason and may be `MOVED`.
    ///
    /// # Errors
    /// If the node did not begin the transaction or did not queue a command, so that the commands may have been
    /// executed one by one.
    pub(super) fn reply(&self, mut replies: Vec<Reply>) -> Result<Reply, Garbled> {
        let Some(last) = replies.pop() else { return Err(Garbled("no reply".to_owned())) };
        let [begun, queued @ ..] = replies.as_slice() else { return Ok(last) };
        let is_queued = |reply: &Reply| match reply {
            Reply::Simple(text) => text == "QUEUED",
            reply => matches!(reply, Reply::Error(_)),
        };
        if *begun != Reply::Simple("OK".to_owned()) || !queued.iter().all(is_queued) {
            return Err(Garbled(format!("a transaction that is answered with {replies:?}")));
        }
        let refusal = queued.iter().find(|reply| matches!(reply, Reply::Error(_)));
        match (&last, refusal) {
            (_, None) => Ok(last),
            (Reply::Error(ErrorReply::Refused(_)), Some(refusal)) => Ok(refusal.clone()),
            _ => Err(Garbled(format!("a part of a transaction is refused, and yet it is answered with {last:?}"))),
        }
    }
}

fn encode(words: &[Vec<u8>]) -> Vec<u8> {
    let mut bytes = format!("*{}\r\n", words.len()).into_bytes();
    for word in words {
        bytes.extend_from_slice(format!("${}\r\n", word.len()).as_bytes());
        bytes.extend_from_slice(word);
        bytes.extend_from_slice(b"\r\n");
    }
    bytes
}
