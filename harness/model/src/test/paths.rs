//! The paths in a test that lead to the files of its user.

use super::Test;
use std::path::{Path, PathBuf};

impl Test {
    /// Returns the folder of the system file, or else that of the commands.
    pub fn project(&self) -> Option<&Path> {
        let system = self.system_file.as_ref().and_then(|file| file.path.parent());
        system.or(self.commands.as_ref().map(|commands| commands.folder.as_path()))
    }

    /// Replaces each absolute path of the system file, the commands and the programs.
    pub fn change_paths(&mut self, mut change: impl FnMut(&Path) -> PathBuf) {
        let system = self.system_file.iter_mut().map(|file| &mut file.path);
        let commands = self.commands.iter_mut().map(|commands| &mut commands.folder);
        for path in system.chain(commands).chain(self.binaries.values_mut()).chain(self.upgrade_to.values_mut()) {
            *path = change(path);
        }
        self.change_paths_in_text(change);
    }
}
