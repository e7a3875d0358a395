//! Waits for the request that gets the answer of a fault.

use super::{PlannedFault, run::NemesisContext};
use crate::{
    history::{Fault, Link},
    nemesis::plan::message::AwaitedMessage,
    net::{AnswerRule, Interception, Progress},
    points::{Hosts, MessageKind},
    system::{dependencies, tests_clients},
    words::plural,
};
use simulator::message::{Content, Message, Sent};
use std::{future::pending, net::IpAddr};
use whitewater_protocols::Answer;

impl NemesisContext<'_> {
    /// Records the request in the fault, and returns the plan with the times from then on. A fault that names its request waits
    /// for as long as it takes, and any other one for its duration, and for the answer to a request that came in that time.
    ///
    /// # Errors
    /// Returns the reason why the fault did not begin.
    pub(in crate::nemesis) async fn await_request(
        &self,
        answer: Answer,
        planned: &PlannedFault,
        fault: &mut Fault,
    ) -> Result<(Interception, PlannedFault), String> {
        let (hosts, awaited) = (self.cluster.hosts(), planned.awaited_message().transpose()?);
        let routes = self.routes(planned, awaited.as_ref().map(|it| &it.kind), &hosts).await;
        if routes.is_empty() {
            return Err("no server that may give this answer has a user that may get it".to_owned());
        }
        let (pattern, passing) = match &awaited {
            Some(AwaitedMessage { kind, times }) => (kind.request().cloned(), times - 1),
            None => (None, 0),
        };
        let rule = AnswerRule { routes, pattern, passing, answer, reach: planned.reach() };
        let mut interception = self.cluster.links().intercept(rule).ok_or("only the sandbox can change answers")?;
        let answers = interception.await_answers();
        let limit = async {
            if awaited.is_some() {
                pending::<()>().await;
            }
            self.await_end(planned, fault).await;
            answers.await;
        };
        tokio::select! {
            biased;
            () = interception.await_hit() => {}
            () = self.stopped() => {}
            () = self.cluster.activity.await_quiet(true) => {}
            () = limit => {}
        }
        let hit = interception.first_or_end().map_err(|progress| {
            fault.evidence.numbers.extend(unreadable_numbers(&progress));
            why_missed(&progress)
        })?;

        let [from, to] = hit.route;
        let message = Message { from, to, is_answer: false, content: Content::Request(hit.kind), stack: 0 };
        self.note_message(&Sent { message, time: hit.time_ns, number: passing + 1 }, &hosts, fault);
        fault.parameters.extend(hit.call.map(|name| (Fault::OPEN_CALL.to_owned(), name.into())));
        fault.nodes = vec![hosts.name(to).to_owned()];
        fault.target = Fault::NAMED.to_owned();
        let now = self.now();
        fault.planned = (now, now + planned.end_ns - planned.start_ns);
        Ok((interception, PlannedFault { start_ns: fault.planned.0, end_ns: fault.planned.1, ..planned.clone() }))
    }

    /// Returns the pairs of a client and a server. By default, the clients are the programs under test.
    async fn routes(&self, planned: &PlannedFault, named: Option<&MessageKind>, hosts: &Hosts) -> Vec<[IpAddr; 2]> {
        let (system, test) = (self.cluster.system(), self.cluster.test());
        let servers = match named.and_then(|kind| kind.to.as_ref()) {
            Some(receiver) => vec![self.resolve(planned, receiver).await],
            None => planned.servers(system, test),
        };
        let dependencies = dependencies(system, test);
        let mut clients = Vec::from_iter(test.node_names().into_iter().filter(|node| !dependencies.contains(node)));
        if let Some(kind) = named {
            clients = vec![self.resolve(planned, &kind.from).await];
        } else if tests_clients(system, test) {
            clients.push(Link::CLIENTS.to_owned());
        }
        let pairs = clients.iter().flat_map(|client| servers.iter().map(move |server| (client, server)));
        let routes = pairs.flat_map(|(client, server)| hosts.routes(Some(client), Some(server)));
        let is_exempt = |end: &IpAddr| self.exemptions.covers(hosts.name(*end), planned.kind);
        routes.filter(|route @ [from, to]| from != to && !route.iter().any(is_exempt)).collect()
    }
}

pub(in crate::nemesis) fn unreadable_numbers(progress: &Progress) -> impl Iterator<Item = (String, u64)> {
    progress.unreadable.iter().map(|reason| (reason.name().to_owned(), 1))
}

fn why_missed(Progress { others, released, .. }: &Progress) -> String {
    if *released > 0 {
        let requests = plural(*released, "request", "requests");
        return format!("{requests} came in time, but got no answer from the server that allows this fault");
    }
    let mut notes = vec!["no request that fits came in time".to_owned()];
    if !others.is_empty() {
        let names = Vec::from_iter(others.iter().map(|kind| format!("`{kind}`")));
        notes.push(format!("other requests were {}", names.join(", ")));
    }
    notes.join("; ")
}
