//! The test templates for Antithesis in images. A template is a folder of commands, and several images can have parts of it.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};
use whitewater_image::Image;
use whitewater_model::test::{CommandKind, Layouts, TEMPLATES};
use whitewater_systems::described::Unpinned;

/// Returns the names of the commands in each template that a role sees. `project` is the folder of the system file.
pub(super) fn find(image: &Image, role: &Unpinned, project: &Path) -> Result<BTreeMap<String, Vec<String>>, String> {
    // A job has ended before the first command.
    if role.is_job {
        return Ok(BTreeMap::new());
    }
    let files = Files { image, role, project };
    let mut templates = BTreeMap::new();
    for template in files.list(Path::new(TEMPLATES))? {
        let folder = Path::new(TEMPLATES).join(&template);
        let is_file = |name: &str| files.locate(&folder.join(name)).is_some_and(|file| file.is_file());
        let mut commands = files.list(&folder)?;
        commands.retain(|name| CommandKind::of(name).is_some() && is_file(name));
        if !commands.is_empty() {
            templates.insert(template, Vec::from_iter(commands));
        }
    }
    Ok(templates)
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
