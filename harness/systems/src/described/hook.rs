//! The commands of the hooks `post_start` and `pre_stop`.

use super::{
    command::CommandLine,
    description::{Either, NodeDescription},
    image::Pinned,
    start::{Start, command_of},
    template::Template,
};
use crate::{system::Hook, view::Exec};
use serde::{Deserialize, Deserializer, de::Error};
use std::{collections::BTreeMap, path::PathBuf, process::Command};

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a command as a list of words, or a table with `command`")]
pub(super) struct HookCommand {
    pub command: CommandLine,
    /// It needs an image.
    pub user: Option<String>,
    pub working_directory: Option<PathBuf>,
    /// It adds to the variables of the node.
    #[serde(default)]
    pub environment: BTreeMap<String, Template>,
}

/// Deserializes a list of commands, each of which is a table or only its words.
pub(super) fn commands<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<HookCommand>, D::Error> {
    let mut commands = Vec::new();
    for written in Vec::<Either<CommandLine, HookCommand>>::deserialize(deserializer)? {
        let hook = match written {
            Either::List(command) => HookCommand { command, ..HookCommand::default() },
            Either::Other(hook) => hook,
        };
        if hook.working_directory.as_ref().is_some_and(|path| path.to_string_lossy().contains('\0')) {
            return Err(Error::custom("`working_directory` has a NUL"));
        }
        commands.push(hook);
    }
    Ok(commands)
}

impl NodeDescription {
    pub(super) fn hook(&self, hook: Hook) -> &[HookCommand] {
        match hook {
            Hook::PostStart => &self.post_start,
            Hook::PreStop => &self.pre_stop,
        }
    }

    /// Returns the commands of both hooks, each with its key.
    pub(super) fn hook_commands(&self) -> impl Iterator<Item = (&'static str, &HookCommand)> {
        let named = |hook: Hook| self.hook(hook).iter().map(move |command| (hook.name(), command));
        named(Hook::PostStart).chain(named(Hook::PreStop))
    }
}

impl HookCommand {
    /// `pinned` is the image of the node, if it has one.
    pub(super) fn on(&self, node: &Start<'_>, pinned: Option<&Pinned>) -> Command {
        let usual = node.description.folder(node.folder);
        let folder = self.working_directory.as_ref().map_or_else(|| usual.to_owned(), |path| usual.join(path));
        let words = self.command.words(&node.values, &folder);
        let mut command = command_of(words, node.description, &node.values, node.folder);
        command.envs(self.environment.iter().map(|(name, value)| (name, value.fill(&node.values))));
        match pinned {
            Some(pinned) => {
                let account = self.user.as_ref().and_then(|user| pinned.hook_accounts.get(user)).cloned();
                Exec { account, directory: Some(folder) }.mark(&mut command);
            }
            None => _ = command.current_dir(folder),
        }
        command
    }
}
