//! The folder `images` of the cache. Only its owner can enter it, since images have folders that anyone may write.
//!
//! - `HEX/root` and `HEX/config.json` are a complete image. They appear with one rename.
//! - `work/HEX` is an incomplete one, which belongs to the process that locks `work/HEX.lock`. Lock files stay, because
//!   a process may be about to lock them.
//! - `notes/` has results that take long to find again, such as the digest of the image in a compressed archive.

use crate::{
    Digest, Image, Problem,
    config::Document,
    manifest::Manifest,
    paths,
    progress::{Reporter, Step},
    source::Source,
    unpack::unpack,
};
use nix::unistd::{AccessFlags, access, geteuid, syncfs};
use serde::{Serialize, de::DeserializeOwned};
use std::{
    env,
    fs::{self, DirBuilder, File, Metadata, TryLockError},
    io,
    os::unix::fs::{DirBuilderExt, MetadataExt},
    path::{self, Path, PathBuf},
    thread,
    time::Duration,
};

const ROOT: &str = "root";
const CONFIG: &str = "config.json";
const WORK: &str = "work";
const NOTES: &str = "notes";

#[derive(Clone, Debug)]
pub struct Cache {
    folder: PathBuf,
    /// Another user may have created the folder first.
    in_shared_place: bool,
}

impl Cache {
    /// Creates nothing. It depends on the user's ID, so a process in another user namespace needs [`Cache::folder`].
    pub fn of_user() -> Cache {
        let variable = |name| env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
        if let Some(folder) = variable("WHITEWATER_CACHE") {
            return Cache::at(folder);
        }
        for caches in [variable("XDG_CACHE_HOME"), env::home_dir().map(|home| home.join(".cache"))].iter().flatten() {
            let folder = caches.join("whitewater");
            if folder.is_absolute() && can_own(&folder) {
                return Cache::at(folder);
            }
        }
        Cache::shared(&env::temp_dir())
    }

    pub(crate) fn shared(place: &Path) -> Cache {
        Cache { in_shared_place: true, ..Cache::at(place.join(format!("whitewater-cache-{}", geteuid()))) }
    }

    pub fn at(folder: PathBuf) -> Cache {
        Cache { folder: path::absolute(&folder).unwrap_or(folder), in_shared_place: false }
    }

    /// The value of `WHITEWATER_CACHE` that gives another process this cache.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Where the files of an image are, or will be.
    pub fn root(&self, digest: &Digest) -> PathBuf {
        self.images().join(digest.hex()).join(ROOT)
    }

    pub fn get(&self, digest: &Digest) -> Option<Image> {
        let root = self.root(digest);
        if !self.is_own() || !root.is_dir() {
            return None;
        }
        let json = fs::read(root.with_file_name(CONFIG)).ok().filter(|json| Digest::of(json) == *digest)?;
        Some(Image { digest: digest.clone(), config: Document::parse(&json).ok()?.into_config(), root })
    }

    fn images(&self) -> PathBuf {
        self.folder.join("images")
    }

    fn is_own(&self) -> bool {
        let is_private = |found: Metadata| is_mine(&found) && found.mode() & 0o022 == 0;
        (!self.in_shared_place || self.folder.symlink_metadata().is_ok_and(is_private))
            && self.images().metadata().is_ok_and(|found| is_mine(&found))
    }

    /// Creates the cache if necessary.
    pub(crate) fn work_folder(&self) -> Result<PathBuf, Problem> {
        let create =
            |path: &Path| DirBuilder::new().recursive(true).mode(0o700).create(path).map_err(Problem::writing(path));
        let images = self.images();
        create(&images)?;
        if !self.is_own() {
            return Err(Problem::ForeignCache(self.folder.clone()));
        }
        create(&images.join(NOTES))?;
        create(&images.join(WORK))?;
        Ok(images.join(WORK))
    }

    pub(crate) fn add(&self, source: &Source, manifest: Manifest, reporter: &mut Reporter) -> Result<Image, Problem> {
        if let Some(image) = self.get(&manifest.digest) {
            return Ok(image);
        }
        let work = self.work_folder()?.join(manifest.digest.hex());
        let _lock = loop {
            if let Some(lock) = try_lock(&work).map_err(Problem::writing(&work))? {
                break lock;
            }
            reporter.begin(Step::Waiting);
            thread::sleep(Duration::from_millis(50));
        };
        if let Some(image) = self.get(&manifest.digest) {
            return Ok(image);
        }
        paths::remove(&work).and_then(|()| fs::create_dir(&work)).map_err(Problem::writing(&work))?;
        let added = unpack(source, &manifest, &work.join(ROOT), reporter)
            .and_then(|()| self.publish(&work, &manifest).map_err(Problem::writing(&work)));
        if let Err(problem) = added {
            let _ = paths::remove(&work);
            return Err(problem);
        }
        let root = self.root(&manifest.digest);
        Ok(Image { digest: manifest.digest, config: manifest.document.into_config(), root })
    }

    fn publish(&self, work: &Path, manifest: &Manifest) -> io::Result<()> {
        fs::write(work.join(CONFIG), &manifest.config_json)?;
        // Otherwise a power failure could leave an image with empty files.
        syncfs(File::open(work)?)?;
        let complete = self.images().join(manifest.digest.hex());
        paths::remove(&complete)?;
        fs::rename(work, complete)
    }

    /// Removes the work of killed processes. A folder that cannot be removed costs only space.
    pub(crate) fn remove_leftovers(&self) {
        if !self.is_own() {
            return;
        }
        for work in paths::sorted_children(&self.images().join(WORK)).unwrap_or_default() {
            if work.is_dir()
                && let Ok(Some(_lock)) = try_lock(&work)
            {
                let _ = paths::remove(&work);
            }
        }
    }

    fn note_path(&self, subject: &str) -> PathBuf {
        self.images().join(NOTES).join(Digest::of(subject.as_bytes()).hex())
    }

    pub(crate) fn recall<T: DeserializeOwned>(&self, subject: &str) -> Option<T> {
        if !self.is_own() {
            return None;
        }
        serde_json::from_slice(&fs::read(self.note_path(subject)).ok()?).ok()
    }

    /// A note that is lost or cut off costs only time.
    pub(crate) fn note(&self, subject: &str, value: &impl Serialize) {
        if let Ok(json) = serde_json::to_vec(value) {
            let _ = fs::write(self.note_path(subject), json);
        }
    }
}

fn is_mine(metadata: &Metadata) -> bool {
    metadata.uid() == geteuid().as_raw()
}

/// Under `sudo`, root may have another user's home, where its files would be in that user's way.
fn can_own(folder: &Path) -> bool {
    let Some((existing, found)) = folder.ancestors().find_map(|path| Some((path, path.metadata().ok()?))) else {
        return false;
    };
    found.is_dir() && (is_mine(&found) || found.uid() == 0) && access(existing, AccessFlags::W_OK).is_ok()
}

fn try_lock(work: &Path) -> io::Result<Option<File>> {
    let file = File::create(work.with_extension("lock"))?;
    match file.try_lock() {
        Ok(()) => Ok(Some(file)),
        Err(TryLockError::WouldBlock) => Ok(None),
        Err(TryLockError::Error(error)) => Err(error),
    }
}
