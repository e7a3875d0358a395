//! Concludes what Compose does not say: which services are under test, and which is the first role.

use super::{
    addresses::{self, Addresses},
    mounts::{Mounts, Source},
    names::Names,
};
use crate::{
    Report, Stack,
    error::suggestion,
    model::{Condition, Service},
};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

/// Only the first role can have these keys.
const FIRST_ROLE_KEYS: [&str; 5] = ["leader", "join_command", "fail_over", "start_limit", "wall_clock_only"];
/// The ends of the names of variables whose value is often the name of an application.
const LOGIN_VARIABLES: [&str; 8] =
    ["_USER", "_USERNAME", "_PASS", "_PASSWD", "_PASSWORD", "_DB", "_DATABASE", "_VHOST"];

#[derive(Clone, Copy, PartialEq)]
pub enum Purpose {
    Tested,
    Dependency,
    Job,
}

pub struct Purposes<'a> {
    stack: &'a Stack,
    /// The services that are no jobs.
    servers: BTreeMap<&'a str, Server<'a>>,
}

struct Server<'a> {
    service: &'a Service,
    has_own_code: bool,
    /// The other servers that it waits for, or names in its command or variables.
    uses: BTreeSet<&'a str>,
}

impl<'a> Purposes<'a> {
    pub fn new(
        stack: &'a Stack,
        mounts: &BTreeMap<&str, Mounts>,
        names: &Names<'a>,
        fixed: &Addresses<'a>,
    ) -> Purposes<'a> {
        let mut servers = BTreeMap::new();
        for (name, service) in stack.services().filter(|(name, _)| !is_job(stack, name)) {
            let mut uses = BTreeSet::from_iter(service.depends_on.keys().map(String::as_str));
            for text in service.command_texts().chain(service.environment.values().flatten()) {
                uses.extend(names.mentioned(text).filter(|other| !is_named_after(stack, names, name, other)));
                uses.extend(addresses::find(text).filter_map(|(_, address)| fixed.owner(address)));
            }
            uses.retain(|other| *other != name && !is_job(stack, other));
            let is_built = stack.builders.keys().any(|image| is_same_image(image, &service.image));
            let has_own_code = is_built || runs_mounted_code(service, &mounts[name]);
            servers.insert(name, Server { service, has_own_code, uses });
        }
        Purposes { stack, servers }
    }

    /// Returns the purpose of a service, and the note that explains it.
    pub fn of(&self, name: &str) -> (Purpose, &'static str) {
        let Some(server) = self.servers.get(name) else {
            return (Purpose::Job, "a job, which runs once and has to exit with 0");
        };
        match server.service.extension.dependency {
            Some(true) => (Purpose::Dependency, "a dependency, as `x-whitewater` says"),
            Some(false) => (Purpose::Tested, "under test, as `x-whitewater` says"),
            None if server.has_own_code => (Purpose::Tested, "under test, because the stack builds or mounts the code"),
            None if self.is_member(name) => {
                (Purpose::Tested, "under test, as one of several related nodes with the same image")
            }
            None if self.supports_tested_code(name) => {
                (Purpose::Dependency, "a dependency, because the stack's own code is in other services")
            }
            None if server.uses.is_empty() && self.users(name).any(|user| !self.may_be_workload(user)) => {
                (Purpose::Dependency, "a dependency, because it uses no service, and another server uses it")
            }
            None => (Purpose::Tested, "under test, because nothing shows that it is only a dependency"),
        }
    }

    pub fn first_role(&self, report: &mut Report) -> Option<&'a str> {
        let mut names = self.servers.keys().copied();
        if let Some(named) = self.stack.definitions.extension.get("node").and_then(|node| node.get("role")) {
            let found = names.find(|name| named == name);
            if found.is_none() {
                let remedy = suggestion(named.as_str().unwrap_or_default(), self.servers.keys().copied());
                report.refuse(
                    None,
                    "x-whitewater.node.role",
                    format!("{named} is no service that keeps running; {remedy}"),
                );
            }
            return found;
        }
        let first = names.min_by_key(|name| Reverse(self.rank(name)));
        if first.is_some() {
            report.note(
                first,
                "the first role, to which clients and `--nodes` refer; `x-whitewater.node.role` names another",
            );
        } else if !report.has_refusals() {
            report.refuse(None, "services", "no service keeps running; add one, or set COMPOSE_PROFILES");
        }
        first
    }

    /// Returns the signs that a service is the one that clients use, the strongest first.
    fn rank(&self, name: &str) -> impl Ord {
        let Server { service, has_own_code, .. } = self.servers[name];
        [
            FIRST_ROLE_KEYS.iter().any(|key| service.extension.role.contains_key(*key)),
            self.of(name).0 == Purpose::Tested,
            self.serves(name),
            self.group(name).len() > 1,
            has_own_code,
            self.is_member(name),
            service.has_ports(),
            service.replicas() > 1,
        ]
    }

    /// A service that is connected to no other one is taken to be used by the code in an image.
    fn supports_tested_code(&self, name: &str) -> bool {
        let group = self.group(name);
        let mut candidates = self.servers.iter().filter(|(other, _)| group.len() == 1 || group.contains(*other));
        candidates.any(|(_, server)| server.has_own_code && server.service.extension.dependency != Some(true))
    }

    /// Returns a service with all that use it or that it uses, also through others.
    fn group<'s>(&'s self, name: &'s str) -> BTreeSet<&'s str> {
        let (mut group, mut pending) = (BTreeSet::new(), vec![name]);
        while let Some(next) = pending.pop() {
            if group.insert(next) {
                pending.extend(&self.servers[next].uses);
                pending.extend(self.users(next));
            }
        }
        group
    }

    fn may_be_workload(&self, name: &str) -> bool {
        !self.serves(name) && !["always", "unless-stopped"].contains(&self.servers[name].service.restart.as_str())
    }

    fn users(&self, name: &str) -> impl Iterator<Item = &str> {
        self.servers.iter().filter(move |(_, other)| other.uses.contains(name)).map(|(user, _)| *user)
    }

    /// Returns whether a service takes requests, unlike a worker or a workload.
    fn serves(&self, name: &str) -> bool {
        self.servers[name].service.has_ports() || self.users(name).next().is_some()
    }

    fn is_member(&self, name: &str) -> bool {
        let server = &self.servers[name];
        let stem = |name: &str| name.replace(|it: char| !it.is_ascii_alphabetic(), "");
        let is_peer = |(&other_name, other): (&&str, &Server<'_>)| {
            let is_related =
                stem(name) == stem(other_name) || server.uses.contains(other_name) || other.uses.contains(name);
            other_name != name && is_related && is_same_image(&server.service.image, &other.service.image)
        };
        server.service.replicas() > 1 || self.servers.iter().any(is_peer)
    }
}

/// Returns whether a server mentions an application only because its database or its user has the same name.
fn is_named_after(stack: &Stack, names: &Names<'_>, server: &str, application: &str) -> bool {
    let has_address = |user: &str, used: &str| {
        let service = &stack.services[user];
        let others =
            service.environment.iter().filter(|(name, _)| !LOGIN_VARIABLES.iter().any(|end| name.ends_with(end)));
        let mut texts = service.command_texts().chain(others.filter_map(|(_, value)| value.as_ref()));
        texts.any(|text| names.mentioned(text).any(|name| name == used))
    };
    stack.services[application].depends_on.contains_key(server)
        || has_address(application, server) && !has_address(server, application)
}

fn is_job(stack: &Stack, name: &str) -> bool {
    let service = &stack.services[name];
    service
        .extension
        .job
        .unwrap_or(stack.is_awaited(name, Condition::Completed) || service.deploy.mode.ends_with("-job"))
}

fn is_same_image(one: &str, other: &str) -> bool {
    one.trim_end_matches(":latest") == other.trim_end_matches(":latest")
}

/// Returns whether a service works in a bind mount, or its command names a program in one.
///
/// Shell scripts do not count, because they mostly prepare the start of the image's own server.
fn runs_mounted_code(service: &Service, mounts: &Mounts) -> bool {
    const CODE: [&str; 12] = ["py", "js", "mjs", "cjs", "ts", "rb", "php", "pl", "jar", "go", "exs", "dll"];
    let folder = Path::new("/").join(&service.working_dir);
    let is_mounted = |path: &Path| {
        let innermost = mounts.iter().rfind(|(target, _)| path.starts_with(target));
        innermost.is_some_and(|(_, mount)| matches!(mount.source, Source::Bind(_)))
    };
    let is_code = |(position, word): (usize, &str)| {
        let path = folder.join(word.trim_matches(['"', '\'', ';']));
        let is_program =
            path.extension().map_or(position == 0 && word.contains('/'), |found| CODE.iter().any(|it| found == *it));
        is_program && is_mounted(&path)
    };
    is_mounted(&folder) || service.command_texts().flat_map(|text| text.split_whitespace()).enumerate().any(is_code)
}
