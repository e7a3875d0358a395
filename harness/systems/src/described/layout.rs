//! The fields `root`, `mounts` and `commands` of a system file.

use super::{
    description::{Description, NodeDescription},
    mistake::{Mistake, mistake},
    mount::MountSource,
};
use crate::{
    test::{Layout, Layouts, MessageSource, Source},
    view,
};
use std::{
    collections::BTreeMap,
    path::{Component, Path, PathBuf},
};

/// A sandbox keeps its own files in these folders, so a mount can only be inside of them.
const KEPT: [&str; 5] = ["/dev", "/run", "/sys", "/tmp", "/var/run"];

impl Description {
    /// Returns the roles on whose nodes the commands run. There are none if they run beside the nodes.
    pub(super) fn roles_of_commands(&self) -> Vec<String> {
        match &self.commands.on {
            Some(roles) => roles.clone(),
            None if self.has_server => Vec::new(),
            None => vec![self.first_role().to_owned()],
        }
    }

    /// Commands without a root folder of their own share the files of the node on which they run.
    fn do_commands_share_files(&self) -> bool {
        self.commands.root.is_none() && !self.roles_of_commands().is_empty()
    }

    fn layout_of_commands(&self) -> Layout {
        Layout { root: self.commands.root.clone(), mounts: self.commands.mounts.clone() }
    }

    fn shares_files_with_commands(&self, role: &str) -> bool {
        self.do_commands_share_files() && self.roles_of_commands().iter().any(|it| it == role)
    }

    fn mounts_of(&self, role: &str, has_commands: bool) -> BTreeMap<PathBuf, MountSource> {
        let mut mounts = self.of_role(Some(role)).mounts.clone();
        if has_commands && self.shares_files_with_commands(role) {
            let of_commands = self.commands.mounts.clone().into_iter();
            mounts.extend(of_commands.map(|(target, source)| (target, MountSource::Plain(source))));
        }
        mounts
    }

    /// `first_nodes` is the number of nodes of the first role.
    pub(super) fn layouts(&self, has_commands: bool, first_nodes: usize) -> Layouts {
        let mut layouts = Layouts::default();
        for (role, node) in self.nodes() {
            let mounts = self.mounts_of(role, has_commands);
            let mut aliases = node.aliases.clone();
            let count = if role == self.first_role() { first_nodes } else { node.count.unwrap_or(1) };
            if let Some(mut container) = self.container(role, count, &mounts) {
                let has_own_commands = node.commands.is_some() || !container.templates.is_empty();
                container.sees_test = has_commands && (has_own_commands || self.shares_files_with_commands(role))
                    || self.raft.as_ref().is_some_and(|raft| raft.messages == MessageSource::Printed);
                aliases.push(role.to_owned());
                aliases.extend(node.hostname.clone());
                layouts.containers.insert(role.to_owned(), container);
            } else if node.root.is_some() || !mounts.is_empty() {
                layouts.roles.insert(role.to_owned(), layout_of(node, &mounts));
            }
            if !aliases.is_empty() {
                layouts.aliases.insert(role.to_owned(), aliases);
            }
            if let Some(folder) = node.commands.clone().filter(|_| has_commands) {
                layouts.command_folders.insert(role.to_owned(), folder);
            }
        }
        if has_commands && !self.do_commands_share_files() {
            layouts.commands = Some(self.layout_of_commands()).filter(|layout| !layout.is_empty());
        }
        layouts
    }

    /// Returns the keys of the table that describes a role.
    pub(super) fn table_of<'a>(&self, role: &'a str) -> Vec<&'a str> {
        if role == self.first_role() { vec!["node"] } else { vec!["roles", role] }
    }

    /// Returns each layout as the file has it, with the keys of its table.
    fn written_layouts(&self) -> impl Iterator<Item = (Vec<&str>, Layout)> {
        let of_roles = self.nodes().map(|(role, node)| (self.table_of(role), layout_of(node, &node.mounts)));
        of_roles.chain([(vec!["commands"], self.layout_of_commands())])
    }

    pub(super) fn check_layouts(&self) -> Result<(), Mistake> {
        check_targets(&["commands"], &self.layout_of_commands())?;
        for (role, node) in self.nodes() {
            let all = self.mounts_of(role, true);
            if node.image.is_none() {
                check_targets(&self.table_of(role), &layout_of(node, &node.mounts))?;
                check_targets(&["commands"], &layout_of(node, &all))?;
            }
            if let Some((target, _)) = node.mounts.iter().find(|(target, source)| all[*target] != **source) {
                let target = target.display().to_string();
                let sentence = format!("the commands share the files of the role `{role}`, which mounts {target}, too");
                return mistake(&["commands", "mounts", &target], sentence);
            }
        }
        Ok(())
    }

    /// Looks for the files and folders that the fields name. `folder` is that of the system file.
    ///
    /// # Errors
    /// The first one that is missing.
    #[doc(hidden)]
    pub fn check_paths(&self, folder: &Path) -> Result<(), Mistake> {
        for (table, layout) in self.written_layouts() {
            for (source, target) in layout.paths().filter(|(source, _)| !self.is_in_bind_mount(source)) {
                let target = target.display().to_string();
                let is_root = target == "/";
                let keys = if is_root { vec!["root"] } else { vec!["mounts", &target] };
                check_path(&[&table[..], &keys].concat(), &folder.join(source), is_root)?;
            }
        }
        for (role, node) in self.nodes() {
            let keys = [self.table_of(role), vec!["commands"]].concat();
            node.commands.iter().try_for_each(|commands| check_path(&keys, &folder.join(commands), true))?;
        }
        Ok(())
    }
}

fn layout_of(node: &NodeDescription, mounts: &BTreeMap<PathBuf, MountSource>) -> Layout {
    let mounts = mounts.iter().filter_map(|(target, source)| Some((target.clone(), source.plain()?.clone())));
    Layout { root: node.root.clone(), mounts: mounts.collect() }
}

fn check_path(keys: &[&str], path: &Path, needs_folder: bool) -> Result<(), Mistake> {
    match path.metadata() {
        Err(error) => mistake(keys, format!("{}: {error}", path.display())),
        Ok(found) if needs_folder && !found.is_dir() => mistake(keys, format!("{} is no folder", path.display())),
        Ok(_) => Ok(()),
    }
}

fn check_targets(table: &[&str], layout: &Layout) -> Result<(), Mistake> {
    for target in layout.mounts.keys() {
        let is_data = |folder: &&Path| matches!(layout.mounts.get(*folder), Some(Source::Data(_)));
        let is_kept = KEPT.iter().any(|folder| target == Path::new(folder))
            || ["/proc", view::NODES, view::ASSERTIONS].iter().any(|folder| target.starts_with(folder));
        let wrong = if !target.is_absolute() || target.components().any(|part| part == Component::ParentDir) {
            "write an absolute path without `..` on the left, and the source on the right".to_owned()
        } else if target.parent().is_none() {
            "use `root` for that".to_owned()
        } else if is_kept {
            "Whitewater needs that path".to_owned()
        } else if let Some(data) = target.ancestors().skip(1).find(is_data) {
            format!("it is inside of the data at {}; use `files` or `setup` for that", data.display())
        } else {
            continue;
        };
        let target = target.display().to_string();
        return mistake(
            &[table, &["mounts", &target]].concat(),
            format!("nothing can be mounted at {target}: {wrong}"),
        );
    }
    Ok(())
}
