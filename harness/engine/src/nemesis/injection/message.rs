//! Waits for the message at which a fault begins. The simulator decides its fate, and lets no program run before the fault.

use super::{Aim, PlannedFault, role::ROLE, run::NemesisContext};
use crate::{
    history::{Fault, Link},
    machine::monotonic_ns,
    nemesis::plan::message::AwaitedMessage,
    points::Hosts,
};
use simulator::{
    guest::Trap,
    message::{Awaited, Content, Fate, Sent},
};
use std::io;
use tokio::{io::AsyncReadExt, net::unix::pipe::Receiver};

/// A fault that names no message takes one of so many next ones.
const NEXT_MESSAGES: u64 = 8;

/// The names of two parameters in the record of a fault.
const SENT_AT: &str = "message_sent_at_ns";
const STACK: &str = "message_stack";

/// Returns the time of the message at which a fault has begun, in ns since the start of the run.
pub fn sent_at(fault: &Fault) -> Option<u64> {
    fault.parameters.get(SENT_AT)?.as_u64()
}

pub fn stack_of_message(fault: &Fault) -> u32 {
    fault.parameters.get(STACK).and_then(|stack| stack.as_u64()).unwrap_or(0) as u32
}

impl NemesisContext<'_> {
    /// Records the message in the fault. The plan gets the new end, and the sender as its target unless it has one.
    ///
    /// # Errors
    /// Returns the reason why the fault did not begin.
    pub(super) async fn await_message(&self, planned: &mut PlannedFault, fault: &mut Fault) -> Result<Trap, String> {
        let hosts = self.cluster.hosts();
        let mut awaited = self.awaited(planned, &hosts).await?;
        if planned.kind.traits.message_fate.is_some() && self.exemptions.covers_any(planned.kind) {
            awaited
                .routes
                .retain(|ends| !ends.iter().any(|end| self.exemptions.covers(hosts.name(*end), planned.kind)));
            if awaited.routes.is_empty() {
                return Err("each such message has an exempt node at one end".to_owned());
            }
        }
        let caught = self.catch(awaited).await.map_err(|error| format!("the simulator has refused it: {error}"))?;
        let (trap, sent) = caught.ok_or("no such message was sent in the time for faults")?;

        let now = self.now();
        (planned.start_ns, planned.end_ns) = (now, now + planned.end_ns - planned.start_ns);
        let [from, to] = [sent.message.from, sent.message.to].map(|address| hosts.name(address));
        let is_aimed = planned.aim != Aim::Named || !planned.nodes.is_empty() || !planned.links.is_empty();
        if !is_aimed || planned.kind.traits.message_fate.is_some() {
            planned.nodes = vec![if from == Link::CLIENTS { to } else { from }.to_owned()];
        }
        self.note_message(&sent, &hosts, fault);
        Ok(trap)
    }

    pub(super) fn note_message(&self, Sent { message, time, .. }: &Sent, hosts: &Hosts, fault: &mut Fault) {
        let sent_at = self.now().saturating_sub(monotonic_ns().saturating_sub(*time));
        fault.parameters.insert(Fault::MESSAGE.to_owned(), hosts.between_nodes(message).to_string().into());
        fault.parameters.insert(SENT_AT.to_owned(), sent_at.into());
        fault.parameters.extend((message.stack != 0).then(|| (STACK.to_owned(), message.stack.into())));
    }

    async fn awaited(&self, planned: &PlannedFault, hosts: &Hosts) -> Result<Awaited, String> {
        let fate = planned.kind.traits.message_fate.unwrap_or(Fate::Delivered);
        let Some(AwaitedMessage { kind, times }) = planned.awaited_message().transpose()? else {
            let mut ends = Vec::from_iter(planned.nodes.iter().map(|node| Some(node.as_str())));
            ends.extend(ends.is_empty().then(|| planned.parameters.name(ROLE.name)));
            let routes = ends.into_iter().flat_map(|end| [hosts.routes(end, None), hosts.routes(None, end)]).flatten();
            let times = 1 + planned.random % NEXT_MESSAGES;
            return Ok(Awaited { routes: routes.collect(), is_answer: false, content: Content::ANY, times, fate });
        };
        let from = self.resolve(planned, &kind.from).await;
        let routes = match &kind.to {
            Some(to) => hosts.routes(Some(&from), Some(&self.resolve(planned, to).await)),
            None => hosts.routes(Some(&from), None),
        };
        Ok(Awaited { routes, is_answer: kind.is_answer, content: kind.content, times, fate })
    }

    async fn catch(&self, awaited: Awaited) -> io::Result<Option<(Trap, Sent)>> {
        let trap = Trap::set(awaited)?;
        let mut counter = Receiver::from_file_unchecked(trap.counter()?)?;
        tokio::select! {
            biased;
            count = counter.read_u64() => count.map(drop)?,
            () = self.stopped() => {}
            () = self.cluster.activity.await_quiet(true) => {}
        }
        Ok(trap.catch().map(|sent| (trap, sent)))
    }
}
