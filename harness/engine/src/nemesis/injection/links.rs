//! The choice of the links that a fault hits.

use super::{
    Aim, PlannedFault,
    role::{self, ROLE},
    run::NemesisContext,
};
use crate::{
    history::{Fault, Link},
    net::grudge::{self, Grudge, Shape},
    system::{dependencies, tests_clients},
    world::ProcessState,
};
use std::collections::BTreeSet;

/// The links of a fault.
pub(crate) struct Chosen {
    /// The name of the shape that was actually drawn, or [`Fault::NAMED`].
    pub shape: &'static str,
    /// A description, such as `n1 n3 | n2 n4 n5`.
    pub phrase: String,
    pub links: Vec<Link>,
    /// A remark on the choice: either empty, or text that begins with `; `.
    pub note: String,
}

impl NemesisContext<'_> {
    /// Returns the links to hit, and records them in the fault. If the plan does not name them, they are chosen now.
    /// Waits until a node lives before that: without a sender, nothing would show the effect on a link. The end of the
    /// returned plan is updated. If there are no links to hit, the fault gets a note that says why.
    pub async fn choose_links(&self, planned: &PlannedFault, fault: &mut Fault) -> Option<(Chosen, PlannedFault)> {
        let planned = self.await_victim("lived", |node| self.lives(node), planned, fault).await?;
        let shape = match planned.aim {
            Aim::Links(shape) => Some(shape),
            Aim::Nodes(_) | Aim::Named => None,
        };
        let mut chosen = match shape {
            Some(shape) if planned.links.is_empty() => self.draw(shape, &planned, fault).await,
            _ => named(shape, &self.open_nodes(&planned), &planned, fault),
        };
        if planned.links.is_empty() {
            let mut more = self.further_links(&planned, &fault.nodes);
            more.retain(|link| !self.exemptions.covers_link(link, planned.kind));
            if more.iter().any(Link::is_of_clients) {
                chosen.phrase = match chosen.links.is_empty() {
                    true => format!("the links of clients to {}", fault.nodes.join(" ")),
                    false => format!("{}, also for clients", chosen.phrase),
                };
            }
            let more = Vec::from_iter(more.into_iter().filter(|link| !chosen.links.contains(link)));
            chosen.links.extend(more);
        }
        fault.summary.clone_from(&chosen.phrase);
        fault.links.clone_from(&chosen.links);
        if chosen.links.is_empty() {
            fault.evidence.note = "there is no link between nodes".to_owned();
            return None;
        }
        Some((chosen, planned))
    }

    /// Returns the nodes whose links a fault may hit.
    fn open_nodes(&self, planned: &PlannedFault) -> Vec<String> {
        self.exemptions.open_to(planned.kind, self.cluster.nodes().to_vec())
    }

    /// Returns the links that a fault around these nodes hits besides those of its shape.
    fn further_links(&self, planned: &PlannedFault, around: &[String]) -> Vec<Link> {
        let (system, test) = (self.cluster.system(), self.cluster.test());
        let is_of_all = planned.aim == Aim::Links(Shape::All);
        let nodes = if is_of_all { role::candidates(planned, system, test) } else { around.to_vec() };
        let mut links = Vec::new();
        // The nodes of a role may talk only to their dependencies.
        for other in dependencies(system, test).iter().filter(|_| planned.parameters.name(ROLE.name).is_some()) {
            let pairs = nodes.iter().filter(|_| !nodes.contains(other)).flat_map(|node| [(node, other), (other, node)]);
            links.extend(pairs.map(|(from, to)| Link { from: from.clone(), to: to.clone() }));
        }
        // No service is demanded while the links of clients are impaired, but a cluster has to serve without some of its nodes.
        let has_programs = test.conventions().has_client_programs && (is_of_all || test.nodes == 1);
        if planned.kind.reaches_clients(test) && (tests_clients(system, test) || has_programs) {
            links.extend(nodes.iter().flat_map(|node| Link::of_clients(node)));
        }
        links
    }

    /// Adds the links of the spare nodes to a cut, because one may join before the cut ends. It is on the larger side: it loses
    /// the same links as the member that loses the fewest.
    pub fn with_spares(&self, fault: &Fault) -> Vec<Link> {
        let cut = &fault.links;
        let lost = |node: &String| cut.iter().filter(|link| link.from == *node || link.to == *node).count();
        let members = self.cluster.test().first_nodes();
        let mut links = cut.clone();
        let Some(neighbour) = members.iter().min_by_key(|node| (lost(node), fault.nodes.contains(node))) else {
            return links;
        };
        for spare in self.cluster.spares().iter().filter(|spare| lost(spare) == 0) {
            for link in cut.iter().filter(|link| !link.is_of_clients()) {
                if link.from == *neighbour {
                    links.push(Link { from: spare.clone(), to: link.to.clone() });
                } else if link.to == *neighbour {
                    links.push(Link { from: link.from.clone(), to: spare.clone() });
                }
            }
        }
        links
    }

    pub fn lives(&self, node: &str) -> bool {
        matches!(self.cluster.state(node), ProcessState::Running | ProcessState::Stopped)
    }

    /// Draws the links of a shape, given the nodes that currently lead and live.
    async fn draw(&self, shape: Shape, planned: &PlannedFault, fault: &mut Fault) -> Chosen {
        let cluster = self.cluster;
        let leader = if shape.wants_leader() { cluster.leader().await } else { None };
        let leader = leader.map(|(node, _)| node);
        let nodes = self.without_completed(role::candidates(planned, cluster.system(), cluster.test()));
        if nodes.len() <= 1 {
            // A role with a single node has links only to other roles.
            return named(None, &self.open_nodes(planned), &PlannedFault { nodes, ..planned.clone() }, fault);
        }
        let leader = leader.filter(|leader| nodes.contains(leader));
        let down: Vec<String> = nodes.iter().filter(|node| !self.lives(node)).cloned().collect();
        let grudge = grudge::draw(shape, &nodes, leader.as_deref(), &down, planned.random);
        let note = if grudge.shape == shape {
            String::new()
        } else if shape.among(nodes.len()) == shape {
            "; no leader was known, so chance has chosen".to_owned()
        } else {
            format!("; {} nodes are too few for {}", nodes.len(), shape.name())
        };
        fault.target = grudge.target.to_owned();
        Chosen { note, ..enter(grudge, fault) }
    }
}

/// Returns the links that the plan names, or those between the nodes that it names and all others.
fn named(shape: Option<Shape>, nodes: &[String], planned: &PlannedFault, fault: &mut Fault) -> Chosen {
    fault.target = Fault::NAMED.to_owned();
    let part = &planned.nodes;
    let mut links = planned.links.clone();
    if links.is_empty() {
        let pairs = nodes.iter().flat_map(|from| nodes.iter().map(move |to| (from, to)));
        let parted = pairs.filter(|(from, to)| part.contains(from) != part.contains(to));
        links.extend(parted.map(|(from, to)| Link { from: from.clone(), to: to.clone() }));
    }
    links.sort();
    // Links that an earlier run has drawn get the name and the phrase of a draw that has exactly these links.
    if let Some(grudge) =
        shape.and_then(|shape| draws(shape, nodes, planned.random).find(|grudge| grudge.links == links))
    {
        return enter(grudge, fault);
    }
    let phrase = if planned.links.is_empty() {
        let others: Vec<&str> = nodes.iter().filter(|node| !part.contains(node)).map(String::as_str).collect();
        fault.nodes.clone_from(part);
        format!("{} | {}", part.join(" "), others.join(" "))
    } else {
        let about: BTreeSet<&String> =
            links.iter().map(|link| if link.from == Link::CLIENTS { &link.to } else { &link.from }).collect();
        fault.nodes = about.into_iter().cloned().collect();
        links.iter().map(Link::to_string).collect::<Vec<_>>().join(" ")
    };
    Chosen { shape: Fault::NAMED, phrase, links, note: String::new() }
}

/// Returns all possible draws, whichever node leads and whichever nodes are down. Two nodes that are up are enough for
/// that: no shape depends on more of them.
fn draws(shape: Shape, nodes: &[String], random: u64) -> impl Iterator<Item = Grudge> {
    let leaders = || nodes.iter().map(|node| Some(node.as_str())).chain([None]);
    let pairs = nodes.iter().flat_map(|one| nodes.iter().map(move |other| [one, other]));
    let downs = pairs.map(|up| nodes.iter().filter(|node| !up.contains(node)).cloned().collect());
    // The usual case comes first, because a large cluster has many others.
    [Vec::<String>::new()]
        .into_iter()
        .chain(downs)
        .flat_map(move |down| leaders().map(move |leader| grudge::draw(shape, nodes, leader, &down, random)))
}

fn enter(grudge: Grudge, fault: &mut Fault) -> Chosen {
    fault.nodes = grudge.nodes;
    Chosen { shape: grudge.shape.name(), phrase: grudge.phrase, links: grudge.links, note: String::new() }
}
