//! The names at which services reach each other.

use super::addresses::Addresses;
use crate::{Report, Stack, model::Service, report::list, stack::is_in_name};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
};

#[derive(Default)]
pub struct Names<'a> {
    /// The services to which each name resolves.
    owners: BTreeMap<String, BTreeSet<&'a str>>,
    /// For each service, the entries of `extra_hosts` that are not those of a node.
    pub extra_hosts: BTreeMap<&'a str, BTreeMap<&'a str, String>>,
}

/// A name that Compose shows to only one service.
struct PrivateName<'a> {
    user: &'a str,
    key: &'static str,
    name: &'a str,
    owner: &'a str,
}

impl<'a> Names<'a> {
    pub fn new(stack: &'a Stack, addresses: &Addresses<'a>, report: &mut Report) -> Names<'a> {
        let (mut names, mut private) = (Names::default(), Vec::new());
        for (user, service) in stack.services() {
            for name in public_names(user, service).into_iter().chain(names_in_networks(user, service, stack)) {
                if !name.chars().all(is_in_name) {
                    report.warn(user, format!("{name:?} is no host name, and does not resolve"));
                    continue;
                }
                names.owners.entry(name).or_default().insert(user);
            }
            let links = service.links().filter(|(owner, _)| stack.services.contains_key(*owner));
            private.extend(links.map(|(owner, name)| PrivateName { user, key: "links", name, owner }));
            private.extend(names.read_extra_hosts(user, service, addresses, report));
        }
        names.check_networks(stack, report);
        for PrivateName { user, key, name, owner } in private {
            let owners = names.owners.entry(name.to_owned()).or_default();
            owners.insert(owner);
            if owners.len() > 1 && name != owner {
                report.refuse(user, key, ambiguous(name, owners));
            }
        }
        names.check_node_names(report);
        names
    }

    fn check_node_names(&self, report: &mut Report) {
        for (name, owners) in &self.owners {
            if name.strip_prefix(['n', 'N']).is_some_and(|number| number.parse::<u32>().is_ok()) {
                for owner in owners {
                    report.warn(
                        *owner,
                        "a host name such as n1 leads to its service, but in schedules and reports, n1 is the first node; `doctor` lists the node of each service",
                    );
                }
            }
        }
    }

    pub fn aliases(&self, service: &str) -> Vec<&str> {
        let aliases = self.owners.iter().filter(|(name, owners)| *name != service && owners.contains(service));
        aliases.map(|(name, _)| name.as_str()).collect()
    }

    /// Returns the services that a text names.
    pub fn mentioned(&self, text: &str) -> impl Iterator<Item = &'a str> {
        text.split(|it| !is_in_name(it)).filter_map(|word| self.owners.get(word)).flatten().copied()
    }

    fn read_extra_hosts(
        &mut self,
        user: &'a str,
        service: &'a Service,
        addresses: &Addresses<'a>,
        report: &mut Report,
    ) -> Vec<PrivateName<'a>> {
        let (key, mut private) = ("extra_hosts", Vec::new());
        for (name, written) in &service.extra_hosts {
            let [written, others @ ..] = written.as_slice() else {
                report.refuse(user, key, format!("give {name} an address"));
                continue;
            };
            if !others.is_empty() {
                report.warn(user, format!("{name} resolves only to {written}, the first of its addresses"));
            }
            if written == "host-gateway" {
                report.warn(user, format!("{name} does not resolve: nodes cannot reach this machine"));
                continue;
            }
            let Ok(address) = written.trim_matches(['[', ']']).parse::<IpAddr>() else {
                report.refuse(user, key, format!("{written:?} is no IP address; correct the entry of {name}"));
                continue;
            };
            if let IpAddr::V4(address) = address
                && let Some(owner) = addresses.owner(address)
            {
                private.push(PrivateName { user, key, name, owner });
                continue;
            }
            if !address.is_loopback() && !address.is_unspecified() {
                report.warn(user, format!("{name} is at {address}, but nodes reach nothing outside of the stack"));
            }
            self.extra_hosts.entry(user).or_default().insert(name, address.to_string());
        }
        private
    }

    fn check_networks(&self, stack: &Stack, report: &mut Report) {
        let used = BTreeSet::from_iter(stack.services.values().flat_map(networks));
        if used.len() > 1 {
            report.warn(
                None,
                format!("all nodes share one network, in place of {}, so each reaches all others", list(&used)),
            );
        }
        for (name, network) in stack.definitions.networks.iter().filter(|(name, _)| used.contains(name.as_str())) {
            if network.external.0 {
                report.warn(
                    None,
                    format!("the network {name} is external, but nodes reach nothing outside of the stack"),
                );
            }
            if network.enable_ipv6.0 {
                report.warn(None, format!("the network {name} has IPv6, but nodes reach each other only by IPv4"));
            }
        }
        for (name, owners) in self.owners.iter().filter(|(_, owners)| owners.len() > 1) {
            let has_all =
                |network: &&str| owners.iter().all(|owner| networks(&stack.services[*owner]).contains(network));
            if !used.iter().any(has_all) {
                report.refuse(owners.first().copied(), "networks", ambiguous(name, owners));
            }
        }
    }
}

fn ambiguous(name: &str, owners: &BTreeSet<&str>) -> String {
    format!("all nodes see the same names, so `{name}` would stand for each of {}; use different names", list(owners))
}

fn networks(service: &Service) -> Vec<&str> {
    if service.networks.is_empty() { vec!["default"] } else { service.networks.keys().map(String::as_str).collect() }
}

/// Docker also resolves `SERVICE.NETWORK`.
fn names_in_networks(name: &str, service: &Service, stack: &Stack) -> Vec<String> {
    let in_network = |key: &str| match stack.definitions.networks.get(key).and_then(|network| network.name.as_ref()) {
        Some(network) => format!("{name}.{network}"),
        None => format!("{name}.{}_{key}", stack.project.name),
    };
    networks(service).into_iter().map(in_network).collect()
}

fn public_names(name: &str, service: &Service) -> Vec<String> {
    let mut names = vec![name.to_owned(), service.container_name.clone(), service.hostname.clone()];
    if !service.hostname.is_empty() && !service.domainname.is_empty() {
        names.push(format!("{}.{}", service.hostname, service.domainname));
    }
    names.extend(service.networks.values().flatten().flat_map(|network| network.aliases.clone()));
    names.retain(|name| !name.is_empty() && name != "localhost");
    names
}
