//! Fixed addresses, which nodes cannot have.

use super::mounts::{Mounts, Source};
use crate::{Report, Stack, resolve::text};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    net::Ipv4Addr,
    ops::Range,
    path::Path,
};

/// The number of files and folders of one bind mount that are searched.
const ENTRIES_MAX: usize = 2000;

pub struct Addresses<'a> {
    stack: &'a Stack,
    owners: BTreeMap<Ipv4Addr, &'a str>,
    subnets: Vec<Subnet>,
}

struct Subnet {
    address: Ipv4Addr,
    prefix_bits: u32,
}

impl Subnet {
    fn parse(text: &str) -> Option<Subnet> {
        let (address, bits) = text.split_once('/')?;
        Some(Subnet { address: address.parse().ok()?, prefix_bits: bits.parse().ok()? })
    }

    fn contains(&self, address: Ipv4Addr) -> bool {
        (self.address.to_bits() ^ address.to_bits()).leading_zeros() >= self.prefix_bits
    }
}

impl<'a> Addresses<'a> {
    pub fn new(stack: &'a Stack, report: &mut Report) -> Addresses<'a> {
        let mut owners = BTreeMap::new();
        for (name, service) in stack.services() {
            for address in service.networks.values().flatten().filter_map(|network| network.ipv4_address) {
                if owners.insert(address, name).is_some_and(|other| other != name) || service.replicas() > 1 {
                    report.refuse(
                        name,
                        "networks.ipv4_address",
                        format!("several nodes would have {address}; remove it"),
                    );
                }
                report.warn(
                    name,
                    "the node's own address replaces `ipv4_address` in the Compose file, but not inside of images",
                );
            }
        }
        let pools = stack.definitions.networks.values().flat_map(|network| &network.ipam.config);
        let subnets = pools.filter_map(|pool| Subnet::parse(pool.subnet.as_ref()?)).collect();
        Addresses { stack, owners, subnets }
    }

    pub fn owner(&self, address: Ipv4Addr) -> Option<&'a str> {
        self.owners.get(&address).copied()
    }

    /// Warns about an address of the stack's subnets that belongs to no service, as in a list of allowed clients.
    pub fn check_subnets(&self, service: &str, place: &str, text: &str, report: &mut Report) {
        let is_inside = |address| self.subnets.iter().any(|subnet| subnet.contains(address));
        if let Some((_, address)) =
            find(text).find(|(_, address)| self.owner(*address).is_none() && is_inside(*address))
        {
            report.warn(service, format!("{place} has the address {address}, but the nodes are in another subnet"));
        }
    }

    /// Refuses the mounted files that have a fixed address.
    pub fn check_mounts(&self, service: &str, mounts: &Mounts, report: &mut Report) {
        if self.owners.is_empty() && self.subnets.is_empty() {
            return;
        }
        for (target, mount) in mounts {
            match &mount.source {
                Source::Text(text) => self.check_text(service, target, text, report),
                Source::Bind(path) => self.check_tree(service, path, report),
                Source::Volume(_) | Source::Memory => {}
            }
        }
    }

    fn check_tree(&self, service: &str, top: &Path, report: &mut Report) {
        let project = &self.stack.project;
        let mut pending = BTreeSet::from([top.to_owned()]);
        for _ in 0..ENTRIES_MAX {
            let Some(path) = pending.pop_first() else { return };
            let absolute = project.folder.join(&path);
            // These files define the addresses, and are in each mount of the whole project.
            let is_compose_file = project.files.iter().any(|file| file.file_name() == path.file_name());
            if path != top && (is_compose_file || project.env_files.contains(&absolute) || absolute.is_symlink()) {
                continue;
            }
            if let Ok(entries) = fs::read_dir(&absolute) {
                pending.extend(
                    entries.flatten().map(|entry| path.join(entry.file_name())).filter(|it| !it.ends_with(".git")),
                );
            } else if absolute.is_file()
                && let Ok(text) = text::read(&absolute)
            {
                self.check_text(service, &path.display().to_string(), &text, report);
            }
        }
        report
            .warn(service, format!("only {ENTRIES_MAX} files of {} were searched for fixed addresses", top.display()));
    }

    fn check_text(&self, service: &str, file: &str, text: &str, report: &mut Report) {
        self.check_subnets(service, file, text, report);
        if let Some((address, owner)) = find(text).find_map(|(_, address)| Some((address, self.owner(address)?))) {
            let reason = format!(
                "the mounted file {file} has {address}, but nodes have no fixed addresses; write the name `{owner}` there"
            );
            report.refuse(service, "volumes", reason);
        }
    }
}

/// Returns the addresses in a text that are no part of a longer number.
pub fn find(text: &str) -> impl Iterator<Item = (Range<usize>, Ipv4Addr)> {
    let mut position = 0;
    text.as_bytes().split(|byte| !byte.is_ascii_digit() && *byte != b'.').filter_map(move |run| {
        let start = position + run.iter().take_while(|byte| **byte == b'.').count();
        position += run.len() + 1;
        let number = str::from_utf8(run).ok()?.trim_matches('.');
        Some((start..start + number.len(), number.parse().ok()?))
    })
}
