//! Says what Whitewater has concluded from images and from a Compose file, for `doctor`.

use crate::system_source;
use whitewater_engine::system::System;
use whitewater_model::{
    span::Span,
    test::{Container, Mount, RunSpec},
};

/// The length of an ID in the lists of Docker.
const SHORT_ID: usize = 12;

/// Returns the sentences, none for a system without images.
pub fn of(test: &RunSpec, system: &dyn System) -> Vec<String> {
    let mut sentences = Vec::new();
    for (role, container) in test.conventions().layouts.containers {
        let nodes = test.nodes_of(&role).unwrap_or_else(|| test.node_names()).join(", ");
        let is_dependency = system.spec().role(Some(&role)).is_dependency;
        let is_job = test.roles.iter().any(|known| known.name == role && known.is_job());
        let kind = if is_job {
            "a job"
        } else if is_dependency {
            "a dependency"
        } else {
            "under test"
        };
        let id = &container.digest.hex()[..SHORT_ID];
        let user = container.account.user;
        sentences.push(format!("{role} ({nodes}) is {kind}: image {} ({id}), user {user}", container.image));
        if !is_job {
            sentences.push(format!("{role} {}", data(&container, is_dependency)));
        }
        let spec = system.spec().role(Some(&role));
        if let Some(interval) = spec.check_interval() {
            let interval = Span(interval);
            sentences.push(format!(
                "{role} has its health checked every {interval}, so each fault may take that much longer"
            ));
        }
        for (template, commands) in &container.templates {
            sentences.push(format!("{role} runs these commands of the template {template}: {}", commands.join(", ")));
        }
    }
    let source = test.system_file.as_ref().and_then(|file| system_source::translate(&file.path).ok());
    sentences.extend(source.into_iter().flat_map(|source| source.notes));
    sentences
}

fn data(container: &Container, is_dependency: bool) -> String {
    let volumes = Vec::from_iter(container.volumes.keys().map(|path| path.display().to_string())).join(", ");
    let mut sentence = if volumes.is_empty() {
        "has no volume of its own, so disk faults reach none of its files".to_owned()
    } else if is_dependency {
        format!("keeps its data in {volumes}, and gets disk faults only from a schedule")
    } else {
        format!("keeps its data in {volumes}, where disk faults reach it")
    };
    let shared = container.mounts.iter().filter(|(_, mount)| matches!(mount, Mount::Shared(_)));
    for (path, _) in shared.filter(|(path, _)| !container.volumes.contains_key(*path)) {
        sentence += &format!("; {} is shared, and gets no disk faults", path.display());
    }
    sentence
}
