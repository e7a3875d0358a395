//! Tools that a script names, and that are not installed. The script's text and the files decide, and not only its output.

use super::{Launch, QUOTES};
use std::{env, fs, path::Path};

impl Launch {
    /// Returns the tool that this line names, if the script looks for it only where no fault reaches, and it is not there.
    pub(super) fn missing_tool<'a>(&self, line: &'a str) -> Option<&'a str> {
        let quoted = line.split(|letter| letter != ':' && QUOTES.contains(&letter)).nth(1);
        let tool = quoted.or(line.rsplit(": ").nth(1)).filter(|name| !name.is_empty())?;
        let script = self.script()?;
        let words =
            Vec::from_iter(script.split(|letter: char| letter.is_whitespace() || ";|&()[],`'\"".contains(letter)));
        let mut commands = script.split(['\n', ';', '&', '|']).filter_map(|command| command.split_whitespace().next());
        let may_look_elsewhere = script.contains("PATH") || commands.any(|it| [".", "source", "eval"].contains(&it));
        let folders = Vec::from_iter(env::split_paths(&self.search_path()));
        let is_exposed = folders.iter().any(|folder| self.is_exposed(folder));
        let is_in_path = !tool.contains('/') || folders.iter().any(|folder| Path::new(tool).parent() == Some(folder));
        let is_beyond_faults = words.contains(&tool) && is_in_path && !may_look_elsewhere && !is_exposed;
        (is_beyond_faults && self.examine(|| self.defect(Path::new(tool))).is_some()).then_some(tool)
    }

    /// Returns the first such tool that a shell has reported, also if the script went on.
    pub fn skipped_tool<'a>(&self, output: &'a str) -> Option<&'a str> {
        let is_report = |line: &&str| line.ends_with(": not found") || line.ends_with(": command not found");
        output.lines().filter(is_report).find_map(|line| self.missing_tool(line))
    }

    /// Returns whether the script reads the output of a tool, and has no alternative to it.
    pub(super) fn reads_from(&self, tool: &str) -> bool {
        self.script().unwrap_or_default().split(['\n', ';']).any(|command| {
            command.split_once(tool).is_some_and(|(before, after)| {
                let end = if before.ends_with("$(") { Some(')') } else { before.ends_with('`').then_some('`') };
                after.split("||").next().is_some_and(|call| call.contains(end.unwrap_or('|')))
            })
        })
    }

    /// Returns whether a fault may change the files in this directory of a search path.
    fn is_exposed(&self, folder: &Path) -> bool {
        folder.is_relative() || self.is_data_program(folder)
    }

    pub(super) fn script(&self) -> Option<String> {
        let read = || fs::read_to_string(self.folder.join(&self.program)).ok();
        if self.is_data_program(&self.program) { None } else { self.examine(read) }
    }
}
