//! The test templates for Antithesis in images. A template is a folder of commands, and several images can have parts of it.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};
use whitewater_image::Image;
use whitewater_model::test::{CommandKind, Layouts, TEMPLATES};
use whitewater_systems::described::Unpinned;

#[derive(Default)]
pub(super) struct Found {
    /// The names of the commands in each template.
    pub templates: BTreeMap<String, Vec<String>>,
    /// The executable files whose prefix may be misspelt. Antithesis accepts such an image, so it is not refused.
    pub unused_commands: Vec<String>,
}

/// Reads the templates that a role sees. `project` is the folder of the system file.
pub(super) fn find(image: &Image, role: &Unpinned, project: &Path) -> Result<Found, String> {
    let mut found = Found::default();
    // A job has ended before the first command.
    if role.is_job {
        return Ok(found);
    }
    let files = Files { image, role, project };
    for template in files.list(Path::new(TEMPLATES))? {
        let folder = Path::new(TEMPLATES).join(&template);
        for name in files.list(&folder)? {
            let status = files.locate(&folder.join(&name)).and_then(|file| file.metadata().ok());
            let Some(status) = status.filter(|status| status.is_file() && !CommandKind::is_ignored(&name)) else {
                continue;
            };
            if CommandKind::of(&name).is_some() {
                found.templates.entry(template.clone()).or_default().push(name);
            } else if status.permissions().mode() & 0o111 != 0 {
                found.unused_commands.push(format!("{template}/{name}"));
            }
        }
    }
    Ok(found)
}

/// Returns the commands of the template with this path, if an image has it.
pub(crate) fn commands(folder: &Path, layouts: &Layouts) -> Option<Vec<String>> {
    let names = BTreeSet::from_iter(layouts.template(folder).flat_map(|(_, names)| names).cloned());
    (!names.is_empty()).then(|| Vec::from_iter(names))
}

/// The files of an image with its bind mounts.
struct Files<'a> {
    image: &'a Image,
    role: &'a Unpinned<'a>,
    project: &'a Path,
}

impl Files<'_> {
    fn locate(&self, path: &Path) -> Option<PathBuf> {
        // The innermost mount comes last.
        for (target, source) in self.role.bind_mounts.iter().rev() {
            if let Ok(rest) = path.strip_prefix(target) {
                return Some(self.project.join(source).iter().chain(rest).collect());
            }
        }
        self.image.locate(path)
    }

    fn list(&self, folder: &Path) -> Result<BTreeSet<String>, String> {
        let mounted = self.role.bind_mounts.keys().filter_map(|target| target.strip_prefix(folder).ok()?.iter().next());
        let mut names = Vec::from_iter(mounted.map(ToOwned::to_owned));
        if let Some(real) = self.locate(folder).filter(|real| real.is_dir()) {
            let unreadable = |error| format!("{}: {error}", folder.display());
            for entry in fs::read_dir(real).map_err(unreadable)? {
                names.push(entry.map_err(unreadable)?.file_name());
            }
        }
        Ok(names.iter().map(|name| name.to_string_lossy().into_owned()).collect())
    }
}
