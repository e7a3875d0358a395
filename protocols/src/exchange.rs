//! One request and its answer under a fault. The server gets the request unchanged or not at all.

use crate::{Answer, Request, RestOfPage, Unreadable, http::HttpExchange, kafka::KafkaExchange};

pub enum Plan {
    /// The number tells this exchange from all others.
    Fault(Answer, u64),
    RestOfPage(RestOfPage),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// The client gets the rest of its bytes, and then the end of the connection.
    Close,
    Reset,
    /// The client gets another answer, and the connection goes on.
    Replaced,
    /// All bytes pass in both directions from now on.
    Unchanged,
    /// The fault was not possible, and neither can the connection go on.
    Broken,
}

/// All that an exchange tells its caller.
#[derive(Default)]
pub struct Output {
    /// The bytes that are ready for each side. The caller removes them.
    pub to_client: Vec<u8>,
    pub to_server: Vec<u8>,
    pub end: Option<End>,
    /// Whether a message waits for the end of its fault. The server must not learn meanwhile that the client has left.
    pub is_holding: bool,
    /// Whether it has no room for more bytes of the client.
    pub is_full: bool,
    /// The status of the server's last response of HTTP.
    pub status: Option<u16>,
    /// Set when the client has got a short page.
    pub rest_of_page: Option<RestOfPage>,
    /// The reason why a request has passed unchanged. The caller removes it.
    pub unreadable: Option<Unreadable>,
}

pub trait Exchange: Send {
    fn output(&self) -> &Output;

    fn output_mut(&mut self) -> &mut Output;

    fn add_from_client(&mut self, bytes: &[u8]);

    fn add_from_server(&mut self, bytes: &[u8]);

    /// Ends the fault, as far as that is still possible.
    fn give_up(&mut self);

    /// Notes that one side has ended the connection.
    fn note_end(&mut self) {
        self.give_up();
    }

    /// Returns whether the server has no part in the answer.
    fn is_refusal(&self) -> bool {
        false
    }

    /// Returns a further request of the connection, which waits for [`Exchange::go_on`].
    fn next_request(&self) -> Option<Request> {
        None
    }

    /// Lets that request pass, or begins its fault.
    fn go_on(&mut self, _plan: Option<Plan>) {}
}

impl Request {
    /// Begins the exchange with the head of this request. The server already has `passed` bytes of that.
    pub fn exchange(self, plan: Plan, passed: usize) -> Box<dyn Exchange> {
        assert!(self.allows_fault_after(passed));
        match (self, plan) {
            (Request::Http(request), plan) => {
                let mut exchange = HttpExchange::new(request, plan);
                exchange.note_passed(passed);
                Box::new(exchange)
            }
            (Request::Kafka(request), Plan::Fault(answer, _)) => Box::new(KafkaExchange::new(request, answer)),
            (Request::Kafka(_), Plan::RestOfPage(_)) => unreachable!("only a request of HTTP asks for a page"),
        }
    }
}
