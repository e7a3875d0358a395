//! Names the volumes, and decides which are shared.

use super::mounts::{Mounts, Source, Volume};
use crate::{Report, Stack, report::list, stack::is_in_name};
use std::collections::{BTreeMap, BTreeSet};

/// The text of each volume in `mounts` of a system file.
pub struct Volumes(BTreeMap<Volume, String>);

impl Volumes {
    pub fn new(stack: &Stack, mounts: &BTreeMap<&str, Mounts>, report: &mut Report) -> Volumes {
        let mut users: BTreeMap<&Volume, BTreeSet<&str>> = BTreeMap::new();
        for (&service, mounts) in mounts {
            for (target, mount) in mounts {
                match &mount.source {
                    Source::Volume(volume) => drop(users.entry(volume).or_default().insert(service)),
                    Source::Bind(path) if !mount.is_read_only && stack.project.folder.join(path).is_dir() => {
                        report.note(service, format!("{target} is a bind mount, so data there gets no disk faults unless the image has a volume there"));
                    }
                    _ => {}
                }
            }
        }
        let (mut texts, mut names) = (BTreeMap::new(), BTreeSet::new());
        for (&volume, services) in &users {
            let mut name = name(volume);
            while !names.insert(name.clone()) {
                name.push('_');
            }
            let has_replicas = services.iter().any(|service| stack.services[*service].replicas() > 1);
            let is_shared = services.len() > 1 || has_replicas && !matches!(volume, Volume::Anonymous { .. });
            if is_shared {
                report.warn(
                    None,
                    format!(
                        "the volume {name} gets no disk faults if its users ({}) run at the same time",
                        list(services)
                    ),
                );
            }
            for other in users.keys() {
                if let (Volume::Folder(inner), Volume::Folder(outer)) = (volume, other)
                    && inner != outer
                    && inner.starts_with(outer)
                {
                    report.warn(
                        None,
                        format!("{} is a volume of its own, which {} does not show", inner.display(), outer.display()),
                    );
                }
            }
            texts.insert(volume.clone(), format!("{{{}:{name}}}", if is_shared { "shared" } else { "volume" }));
        }
        Volumes(texts)
    }

    pub fn text(&self, source: &Source) -> String {
        match source {
            Source::Volume(volume) => self.0[volume].clone(),
            Source::Memory => "{memory}".to_owned(),
            Source::Text(text) => format!("{{text:{text}}}"),
            Source::Bind(path) if path.to_string_lossy().starts_with('{') => format!("./{}", path.display()),
            Source::Bind(path) => path.display().to_string(),
        }
    }
}

fn name(volume: &Volume) -> String {
    let text = match volume {
        Volume::Named(name) => name.clone(),
        Volume::Anonymous { service, target } => format!("{service}{target}"),
        Volume::Folder(path) => path.display().to_string(),
    };
    match text.replace(|it| !is_in_name(it), "-").trim_matches(['.', '-']) {
        "" => "volume".to_owned(),
        name => name.to_owned(),
    }
}
