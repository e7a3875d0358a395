//! Finds and unpacks the images of a system file, and appends their digests and settings to its text.

pub(crate) mod templates;

use crate::toml_text;
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Mutex,
};
use whitewater_image::{Cache, Error, Image};
use whitewater_model::{lock, test::Test};
use whitewater_systems::described::{Description, Pinned};

/// Separates the user's text from the appended one.
const MARK: &str = "\n# The images of this test, as Whitewater has found them.\n";

/// The images by the folder of the system file and their name. All tests of a process use the same ones, even if a build
/// replaces an image meanwhile. Podman also could not be asked again from inside of the sandbox.
static LOADED: Mutex<BTreeMap<(PathBuf, String), Image>> = Mutex::new(BTreeMap::new());

/// `build_commands` has the command for each image that is built, and not pulled.
pub(crate) fn pin(text: String, folder: &Path, build_commands: &BTreeMap<String, String>) -> Result<String, String> {
    // The caller reports the mistakes of the text.
    let Ok(description) = toml_text::parse::<Description>(&text) else { return Ok(text) };
    let mut pinned = BTreeMap::new();
    let mut errors = BTreeMap::new();
    for role in description.unpinned() {
        let image = match (load(role.image, folder), build_commands.get(role.image)) {
            (Ok(image), _) => image,
            (Err(Error::Missing { .. }), Some(command)) => {
                errors.insert(role.image, format!("the image {} is not built yet; run\n{command}", role.image));
                continue;
            }
            (Err(error), _) => {
                errors.insert(role.image, error.to_string());
                continue;
            }
        };
        let refuse = |error: String| format!("{}: {error}", role.role);
        let account = image.account(role.user, role.groups).map_err(|error| refuse(error.to_string()))?;
        let mut hook_accounts = BTreeMap::new();
        for user in &role.hook_users {
            let account = image.account(Some(user), role.groups).map_err(|error| refuse(format!("a hook: {error}")))?;
            hook_accounts.insert((*user).to_owned(), account);
        }
        let templates::Found { templates, unused_commands } = templates::find(&image, &role, folder).map_err(refuse)?;
        pinned.insert(
            role.role,
            Pinned { digest: image.digest, config: image.config, account, hook_accounts, templates, unused_commands },
        );
    }
    if !errors.is_empty() {
        return Err(Vec::from_iter(errors.into_values()).join("\n"));
    }
    if pinned.is_empty() {
        return Ok(text);
    }
    let tables = toml::to_string(&BTreeMap::from([("pinned", pinned)])).map_err(|error| error.to_string())?;
    Ok(format!("{text}{MARK}{tables}"))
}

/// Returns the text that [`pin`] has got.
pub(crate) fn without_pins(text: &str) -> &str {
    text.split_once(MARK).map_or(text, |(own, _)| own)
}

/// Makes sure that the cache has the images of an earlier run.
pub(crate) fn restore(test: &Test) -> Result<(), String> {
    let containers = test.conventions().layouts.containers;
    for container in containers.values().filter(|container| !container.root().exists()) {
        let needed = format!("the run needs the image {} with the ID {}", container.image, container.digest);
        let found =
            load(&container.image, &test.resolve(Path::new(""))).map_err(|error| format!("{needed}: {error}"))?;
        if found.digest != container.digest {
            return Err(format!("{needed}, but this machine has {}. To use that one, add --system", found.digest));
        }
    }
    Ok(())
}

fn load(name: &str, folder: &Path) -> Result<Image, Error> {
    let mut loaded = lock(&LOADED);
    let key = (folder.to_owned(), name.to_owned());
    if !loaded.contains_key(&key) {
        loaded.insert(key.clone(), Cache::of_user().load(name, folder, &mut |progress| eprintln!("{progress}"))?);
    }
    Ok(loaded[&key].clone())
}
