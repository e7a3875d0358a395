//! Goes through all orders of two scripts. Which statement a script sends next, and whether it waits, shows only when it runs.
//! So an order is a list of choices, and each run adds the orders that part from it after its own last choice.

use super::{client::Client, script::Role};
use crate::interleaving::{
    judge::Sent,
    plan::{SESSIONS_MAX, Step},
    sessions::Order,
};
use std::collections::BTreeSet;

/// The session that goes on at each of the first moments at which both can. At later ones, the last session stays.
pub type Choices = Vec<usize>;

pub struct ChosenOrder<'a> {
    /// `None` for a session that has no part in this run.
    pub clients: [Option<Client<'a>>; 2],
    given: &'a [usize],
    /// All choices so far.
    pub made: Choices,
    last: usize,
    /// BEGIN reads nothing and writes nothing, so no other statement has to come between it and the next one.
    has_just_begun: bool,
}

impl<'a> ChosenOrder<'a> {
    pub fn new(clients: [Option<Client<'a>>; 2], given: &'a [usize]) -> ChosenOrder<'a> {
        ChosenOrder { clients, given, made: Vec::new(), last: 0, has_just_begun: false }
    }

    fn ready(&self, is_idle: [bool; SESSIONS_MAX]) -> Vec<usize> {
        let has_next = |session: &usize| self.clients[*session].as_ref().is_some_and(|client| client.next.is_some());
        (0..2).filter(|session| is_idle[*session]).filter(has_next).collect()
    }
}

impl Order for ChosenOrder<'_> {
    fn has_next(&self, is_idle: [bool; SESSIONS_MAX]) -> bool {
        !self.ready(is_idle).is_empty()
    }

    fn next(&mut self, is_idle: [bool; SESSIONS_MAX]) -> (Vec<String>, Step) {
        let session = match self.ready(is_idle)[..] {
            [only] => only,
            _ if self.has_just_begun => self.last,
            _ => *self.made.push_mut(self.given.get(self.made.len()).copied().unwrap_or(self.last)),
        };
        let statement = self.clients[session].as_ref().and_then(|client| client.next.as_ref()).expect("it is ready");
        let takes_snapshot = statement.sql.to_ascii_lowercase().contains("snapshot");
        (self.last, self.has_just_begun) = (session, statement.role == Role::Begin && !takes_snapshot);
        (Vec::new(), Step { session, sql: statement.sql.clone(), ..Step::default() })
    }

    fn note(&mut self, sent: &mut Sent) {
        self.clients[sent.step.session].as_mut().expect("it has sent a step").note(&sent.answer);
    }
}

/// The orders that have not run, with the number of their changes of session. Those with few are the easiest to read.
pub struct Orders(BTreeSet<(usize, Choices)>);

impl Orders {
    pub fn new() -> Orders {
        Orders([(0, Vec::new())].into())
    }

    pub fn next(&mut self) -> Option<Choices> {
        self.0.pop_first().map(|(_, choices)| choices)
    }

    /// Notes all choices that the run of an order has made.
    pub fn note(&mut self, given: &[usize], made: &[usize]) {
        for position in given.len()..made.len() {
            let choices = [&made[..position], &[1 - made[position]]].concat();
            self.0.insert((choices.array_windows().filter(|[one, other]| one != other).count(), choices));
        }
    }
}
