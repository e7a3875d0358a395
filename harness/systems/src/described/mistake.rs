//! Mistakes in a system file that show only when its fields are compared with each other.

use super::{
    command::CommandLine,
    description::{Access, Description, NodeDescription},
    ready::Ready,
    template::Template,
};
use crate::{nearest, nearest::find_named, span::TIME_LIMIT_MAX, system::ActionTarget, test::Needs};
use std::time::Duration;

/// A mistake, with its place in the file.
#[derive(Debug, PartialEq, Eq)]
pub struct Mistake {
    /// The keys that lead to the field.
    pub path: Vec<String>,
    pub sentence: String,
}

pub(super) fn mistake<T>(path: &[&str], sentence: impl Into<String>) -> Result<T, Mistake> {
    Err(Mistake { path: path.iter().map(|key| (*key).to_owned()).collect(), sentence: sentence.into() })
}

impl Description {
    /// Compares the fields with each other.
    ///
    /// # Errors
    /// The first mistake.
    pub fn check(&self) -> Result<(), Mistake> {
        self.check_images()?;
        self.check_parts()?;
        self.check_roles()?;
        self.check_lifecycles()?;
        self.check_variants()?;
        self.check_layouts()?;
        self.check_sql()?;
        let mut required = self.cluster.requires.iter().flat_map(CommandLine::templates);
        required.try_for_each(|word| self.check_text_of_variant(&["cluster", "requires"], word))?;
        // The time to recover is twice that of a fail-over, and may be a day.
        let limits = Duration::from_millis(1)..=Duration::from_secs(12 * 3600);
        for (field, time) in [("fail_over", self.node.fail_over), ("start_limit", self.node.start_limit)] {
            if let Some(time) = time.filter(|time| !limits.contains(&time.0)) {
                return mistake(&["node", field], format!("`{field}` {time} is not between 1ms and 12h"));
            }
        }
        if self.node.leader.is_some() && self.client.offers("leader") {
            return mistake(&["node", "leader"], "the client has the operation `leader`, too; keep one of the two");
        }
        if self.node.digest.is_some() && self.client.offers("dump") {
            return mistake(&["node", "digest"], "the client has the operation `dump`, too; keep one of the two");
        }
        if let Some(name) = ["leader", "dump"].into_iter().find(|name| self.client.offers(name))
            && matches!(self.client.access, Access::Redis(_))
        {
            return mistake(
                &["client", "operations"],
                format!("only a client program can have the operation `{name}`"),
            );
        }
        for (name, action) in &self.actions {
            let path = ["actions", name];
            if let Some(role) = &action.role {
                self.check_role(&path, role)?;
            }
            let has_leader =
                self.has_leader_source() && action.role.as_ref().is_none_or(|role| role == self.first_role());
            if action.target == ActionTarget::Leader && !has_leader {
                return mistake(&path, "this action runs at the leader, but its nodes do not say who leads");
            }
            self.check_command(&path, &action.command)?;
        }
        let members = self.members.iter().flat_map(|members| [("add", &members.add), ("remove", &members.remove)]);
        let mut commands: Vec<_> = members.map(|(key, command)| (["members", key], command)).collect();
        commands.extend(self.cluster.setup.iter().map(|command| (["cluster", "setup"], command)));
        commands.extend(self.cluster.check.iter().map(|command| (["cluster", "check"], command)));
        if let Access::Program(command) = &self.client.access {
            commands.push((["client", "command"], command));
        }
        if let Access::Brokers(access) = &self.client.access {
            self.check_brokers(access)?;
            commands.extend(access.adapter.iter().map(|command| (["client", "command"], command)));
        }
        commands.into_iter().try_for_each(|(path, command)| self.check_command(&path, command))
    }

    fn check_parts(&self) -> Result<(), Mistake> {
        if self.http.is_some() {
            return mistake(&["http"], "the file has [client], too; keep one of the two");
        }
        if self.node.command == CommandLine::default() {
            return mistake(&["node"], "missing field `command`");
        }
        self.raft
            .as_ref()
            .and_then(|raft| raft.mistake(false))
            .map_or(Ok(()), |sentence| mistake(&["raft"], sentence))?;
        if let Access::Http(api) = &self.client.access {
            api.mistake().map_or(Ok(()), |(name, sentence)| mistake(&["http", name], sentence))?;
            api.templates().try_for_each(|(name, text)| self.check_text(&["http", name], text))?;
        }
        if let Some(time) = self.commands.timeout.filter(|time| time.0.is_zero() || time.0 > TIME_LIMIT_MAX) {
            return mistake(&["commands", "timeout"], format!("`timeout` {time} is not between 1ns and 24h"));
        }
        let roles = self.roles_of_commands();
        if self.commands.on.is_some() && roles.is_empty() {
            return mistake(&["commands", "on"], "`on` names no role; without it, commands run beside the nodes");
        }
        for (position, role) in roles.iter().enumerate() {
            self.check_role(&["commands", "on"], role)?;
            if roles[..position].contains(role) {
                return mistake(&["commands", "on"], format!("`on` names the role `{role}` twice"));
            }
        }
        let mut variables = self.commands.environment.iter();
        variables.try_for_each(|(name, text)| self.check_text(&["commands", "environment", name], text))
    }

    fn check_roles(&self) -> Result<(), Mistake> {
        if self.node.count.is_some() {
            return mistake(&["node", "count"], "--nodes sets the number of these nodes, or `nodes` in [test]");
        }
        self.check_node(&["node"], &self.node)?;
        for (name, role) in &self.roles {
            let only_in_node = [
                ("role", role.role.is_some()),
                ("leader", role.leader.is_some()),
                ("join_command", role.join_command.is_some()),
                ("fail_over", role.fail_over.is_some()),
                ("start_limit", role.start_limit.is_some()),
                ("wall_clock_only", role.wall_clock_only),
            ];
            if let Some((key, _)) = only_in_node.iter().find(|(_, is_set)| *is_set) {
                return mistake(&["roles", name, key], format!("only [node] can have `{key}`"));
            }
            if name == self.first_role() {
                return mistake(&["roles", name], format!("[node] describes the role `{name}` already"));
            }
            if role.count == Some(0) {
                return mistake(&["roles", name, "count"], "a role has at least one node");
            }
            self.check_node(&["roles", name], role)?;
        }
        if !self.all_roles().iter().any(|role| role.has_clients && role.needs != Needs::None) {
            return mistake(&["node"], "clients use no role, or only roles with `needs = \"none\"`");
        }
        Ok(())
    }

    fn check_node(&self, path: &[&str], node: &NodeDescription) -> Result<(), Mistake> {
        if node.ready == Ready::Missing && !node.job {
            return mistake(path, "missing field `ready`");
        }
        for (keys, command) in node.commands() {
            self.check_command(&[path, &keys].concat(), command)?;
        }
        for (key, hook) in node.hook_commands() {
            hook.environment.values().try_for_each(|text| self.check_text(&[path, &[key]].concat(), text))?;
        }
        for (table, texts) in [("files", &node.files), ("environment", &node.environment)] {
            texts.iter().try_for_each(|(name, text)| self.check_text(&[path, &[table, name]].concat(), text))?;
        }
        Ok(())
    }

    fn check_variants(&self) -> Result<(), Mistake> {
        for (name, variant) in &self.variants {
            for (other, value) in
                self.variants.iter().flat_map(|(other, it)| it.values.keys().map(move |key| (other, key)))
            {
                if !variant.values.contains_key(value) {
                    return mistake(&["variants", name], format!("this variant lacks `{value}`, which `{other}` has"));
                }
            }
        }
        Ok(())
    }

    /// Checks the name of a role whose nodes have to run during the workload.
    fn check_role(&self, path: &[&str], role: &str) -> Result<(), Mistake> {
        if self.roles.get(role).is_some_and(|role| role.job) {
            return mistake(path, format!("the role `{role}` is a job, which is over before the workload"));
        }
        self.check_role_name(path, role)
    }

    pub(super) fn check_role_name(&self, path: &[&str], role: &str) -> Result<(), Mistake> {
        let names: Vec<&str> = self.nodes().map(|(name, _)| name).collect();
        find_named("role", role, names, |name| name).map(drop).or_else(|sentence| mistake(path, sentence))
    }

    fn check_command(&self, path: &[&str], command: &CommandLine) -> Result<(), Mistake> {
        command.templates().iter().try_for_each(|word| self.check_text(path, word))
    }

    /// Checks a text that is filled before there is any node.
    pub(super) fn check_text_of_variant(&self, path: &[&str], text: &Template) -> Result<(), Mistake> {
        match text.placeholders().find(|name| !name.starts_with("variant:")) {
            Some(name) => mistake(path, format!("`{{{name}}}`: only the placeholders of variants work here")),
            None => self.check_text(path, text),
        }
    }

    fn check_text(&self, path: &[&str], text: &Template) -> Result<(), Mistake> {
        for placeholder in text.placeholders() {
            let values = || self.variants.values().take(1).flat_map(|it| it.values.keys().map(String::as_str));
            let wrong = match placeholder.trim_end_matches(":base64").split_once(':') {
                Some(("hosts" | "peers", role)) => self.check_role(path, role).map(|()| None)?,
                Some(("variant", _)) if self.variants.is_empty() => Some("the file has no [variants]".to_owned()),
                Some(("variant", name)) if !values().any(|value| value == name) => {
                    Some(format!("the variants have no such value{}", nearest(name, values())))
                }
                Some(("member", _)) if path[0] != "members" => Some("only [members] can have it".to_owned()),
                Some(("member", name)) if !Template::OF_PEER.contains(&name) => {
                    Some(format!("a member has no such value{}", nearest(name, Template::OF_PEER)))
                }
                None if placeholder == "history" && path != ["cluster", "check"] => {
                    Some("only `check` can have it".to_owned())
                }
                None if placeholder == "command" => Some(
                    "it is a word of its own in `first_command`, `join_command`, or the `command` of a role".to_owned(),
                ),
                _ => None,
            };
            if let Some(wrong) = wrong {
                return mistake(path, format!("`{{{placeholder}}}`: {wrong}"));
            }
        }
        Ok(())
    }
}
