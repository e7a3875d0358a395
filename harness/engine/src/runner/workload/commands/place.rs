//! The places at which commands run.

use crate::{
    cluster::Cluster,
    test::{CommandKind, Commands},
    view::Viewer,
};
use std::{collections::BTreeMap, path::PathBuf};

/// The place of one command.
#[derive(Clone)]
pub(super) struct Place {
    /// The folder that has its file.
    pub folder: PathBuf,
    /// The nodes on which it runs, or whose placeholders it gets.
    pub nodes: Vec<String>,
    pub is_on_node: bool,
    pub viewer: Viewer,
}

/// Returns the place of each command, by its name.
pub(super) fn places(commands: &Commands, cluster: &Cluster) -> BTreeMap<String, Place> {
    let test = cluster.test();
    let nodes_of = |role: &String| test.nodes_of(role).unwrap_or_else(|| test.node_names());
    let roles = cluster.system().spec().roles_of_commands.clone();
    let is_on_node = !roles.is_empty();
    let mut nodes: Vec<String> = match is_on_node {
        true => roles.iter().flat_map(nodes_of).collect(),
        false => cluster.client_endpoints().into_iter().map(|node| node.name).collect(),
    };
    nodes.retain(|node| cluster.nodes().contains(node));
    let viewer = match test.conventions().layouts.commands {
        Some(_) => Viewer::Command,
        None if is_on_node => Viewer::Node,
        None => Viewer::Client,
    };
    let usual = Place { folder: commands.folder.clone(), nodes, is_on_node, viewer };
    let on_role = |(role, folder)| Place { folder, nodes: nodes_of(&role), is_on_node: true, viewer: Viewer::Node };
    let of_roles = Vec::from_iter(test.command_folders().into_iter().map(on_role));
    let place = |name: &String| of_roles.iter().find(|place| place.folder.join(name).is_file()).unwrap_or(&usual);
    let mut places = BTreeMap::from_iter(commands.names.iter().map(|name| (name.clone(), place(name).clone())));
    let layouts = test.conventions().layouts;
    for (name, place) in &mut places {
        let roles = layouts.template(&commands.folder).filter(|(_, names)| names.contains(name));
        let nodes = Vec::from_iter(roles.flat_map(|(role, _)| nodes_of(role)));
        if !nodes.is_empty() {
            *place = Place { folder: commands.folder.clone(), nodes, is_on_node: true, viewer: Viewer::Node };
        }
    }
    for (_, place) in places.iter_mut().filter(|(name, _)| CommandKind::is(name, &[CommandKind::First])) {
        place.nodes.truncate(1);
    }
    places
}
