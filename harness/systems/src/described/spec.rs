//! The facts that follow from a description.

use super::{
    description::{Access, Description, NodeDescription},
    ready::Ready,
};
use crate::{
    span::Span,
    system::{Action, CommandRules, Condition, Restart, RoleSpec, SystemSpec},
};
use std::collections::BTreeSet;

pub(super) fn of(name: String, description: &Description) -> SystemSpec {
    let Description { node, roles, commands, .. } = description;
    let are_nodes_alike = roles.is_empty() && node.role.is_none() && node.needs.is_none();
    let roles_of_commands = description.roles_of_commands();
    let actions = description.actions.iter();
    SystemSpec {
        program_names: program_names(description),
        roles: if are_nodes_alike { Vec::new() } else { description.all_roles() },
        first_role: role(description, description.first_role(), node),
        other_roles: roles.iter().map(|(name, node)| (name.clone(), role(description, name, node))).collect(),
        actions: actions
            .map(|(name, it)| Action { name: name.clone(), target: it.target, role: it.role.clone() })
            .chain(description.actions_of_brokers())
            .collect(),
        log_rules: description.logs.clone(),
        takes_long_numbers: description.cluster.long_numbers,
        starts_unaided: starts_unaided(description),
        has_setup: description.nodes().any(|(_, node)| node.has_setup_to_keep()),
        command_rules: CommandRules {
            on: roles_of_commands.first().cloned(),
            timeout: commands.timeout.map_or(CommandRules::default().timeout, |Span(time)| time),
            endings: commands.endings,
        },
        roles_of_commands,
        unused_commands: description.pinned.values().flat_map(|pinned| pinned.unused_commands.clone()).collect(),
        expected_errors: commands.expected.clone(),
        has_faults_in_first: commands.faults_in_first,
        ..SystemSpec::new(name, "a system that its user has described", &[])
    }
}

fn role(description: &Description, name: &str, node: &NodeDescription) -> RoleSpec {
    let is_awaited = description.nodes().any(|(_, other)| other.depends_on.get(name) == Some(&Condition::Ready));
    RoleSpec {
        process_names: node.processes.keys().cloned().collect(),
        is_dependency: node.dependency && !node.job,
        restart: node.supervised,
        stop_signal: node.stop_signal,
        stop_process: node.stop_process.unwrap_or_default(),
        stop_grace: node.stop_grace.map(|Span(time)| time),
        depends_on: description.start_conditions(node),
        lacks_health_check: node.ready == Ready::Running,
        may_end_unchecked: node.has_foreign_check && !is_awaited && node.supervised != Restart::Always,
        health_timeout: node.health_timeout.map(|Span(time)| time),
        health_schedule: node.schedule(),
        exempt: node.exempt.clone(),
        checks_only_start: matches!(node.ready, Ready::Log(_)) || node.schedule().is_some_and(|it| it.is_too_rare()),
        must_regain_health: node.image.is_some(),
        exposed_ports: node.exposed_ports.clone(),
    }
}

fn program_names(description: &Description) -> BTreeSet<String> {
    let commands = description.nodes().filter(|(_, node)| node.image.is_none()).flat_map(|(_, node)| node.commands());
    let of_node =
        commands.filter(|(keys, _)| !["ready", "leader", "digest", "post_start", "pre_stop"].contains(&keys[0]));
    of_node.flat_map(|(_, command)| command.files()).map(str::to_owned).collect()
}

fn starts_unaided(description: &Description) -> bool {
    let Description { cluster, has_server, .. } = description;
    let is_plain = |(_, node): (_, &NodeDescription)| {
        let needs_wait = node.dependency || node.job || !node.depends_on.is_empty() || node.ready == Ready::Running;
        node.setup.is_none() && node.first_command.is_none() && node.post_start.is_empty() && !needs_wait
    };
    let has_setup = cluster.setup.is_some()
        || cluster.setup_complete == Some(true)
        || matches!(description.client.access, Access::Sql(_) | Access::Brokers(_));
    *has_server && !has_setup && description.nodes().all(is_plain)
}
