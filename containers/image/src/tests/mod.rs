mod caching;
mod formats;
mod layers;
mod names;
mod refusals;
mod settings;

use crate::{Cache, Config, Digest, Error, Image, Limit, Problem, build, load::Places, paths};
use Item::*;
use proptest::{prelude::*, test_runner::RngSeed};
use serde_json::{Value, json};
use std::{
    fs,
    io::Write,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
};
use tar::{EntryType, Header};
use tempfile::TempDir;

const TIME: i64 = 1_500_000_000;

fn seeded() -> ProptestConfig {
    ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() }
}

#[derive(Clone, Copy, Debug)]
enum Item<'a> {
    Text(&'a str),
    Bytes(&'a [u8]),
    Symlink(&'a str),
    HardLink(&'a str),
    Folder,
    WithMode(EntryType, u32),
}

/// Writes the name as it is, also one that `tar` would refuse.
fn header(name: &str, kind: EntryType, size: u64) -> Header {
    let mut header = Header::new_gnu();
    header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
    header.set_entry_type(kind);
    header.set_size(size);
    header.set_mode(0o755);
    header.set_uid(4321);
    header.set_mtime(TIME as u64);
    header.set_cksum();
    header
}

fn tar(items: &[(&str, Item)]) -> Vec<u8> {
    let mut tar = tar::Builder::new(Vec::new());
    for &(name, item) in items {
        let (kind, content): (_, &[u8]) = match item {
            Text(text) => (EntryType::Regular, text.as_bytes()),
            Bytes(bytes) => (EntryType::Regular, bytes),
            Symlink(_) => (EntryType::Symlink, b""),
            HardLink(_) => (EntryType::Link, b""),
            Folder => (EntryType::Directory, b""),
            WithMode(kind, _) => (kind, b""),
        };
        let mut header = header(name, kind, content.len() as u64);
        match item {
            Symlink(target) | HardLink(target) => header.set_link_name_literal(target).unwrap(),
            WithMode(_, mode) => header.set_mode(mode),
            _ => {}
        }
        header.set_cksum();
        tar.append(&header, content).unwrap();
    }
    tar.into_inner().unwrap()
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::none());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

/// A layer with the file `mark`.
fn marked(text: &str) -> Vec<u8> {
    tar(&[("mark", Text(text))])
}

fn mark(image: Result<Image, Error>) -> String {
    fs::read_to_string(image.unwrap().root.join("mark")).unwrap()
}

fn document(layers: &[&[u8]]) -> Value {
    build::document(&Config::default(), layers.iter().map(|layer| json!(Digest::of(layer))).collect())
}

/// In the old format of `docker save`, with a repeated layer.
fn docker_archive(name: &str, text: &str) -> Vec<u8> {
    let layer = marked(text);
    let config = document(&[&layer, &layer]).to_string();
    let config_name = format!("{}.json", Digest::of(config.as_bytes()).hex());
    let manifest = json!([{ "Config": config_name, "RepoTags": [name], "Layers": ["a/layer.tar", "b/layer.tar"] }]);
    tar(&[
        ("a/layer.tar", Bytes(&layer)),
        ("b/layer.tar", Symlink("../a/layer.tar")),
        (&config_name, Text(&config)),
        ("manifest.json", Text(&manifest.to_string())),
    ])
}

fn problem(result: Result<Image, Error>) -> Problem {
    match result {
        Err(Error::Unusable { problem, .. }) => problem,
        other => panic!("{other:?}"),
    }
}

/// A cache, and the OCI folder `layout`.
struct Fixture {
    folder: TempDir,
    cache: Cache,
    places: Places,
}

impl Fixture {
    fn new() -> Fixture {
        // Each image waits for its whole file system, which takes long on a busy disk.
        let folder = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap();
        Fixture { cache: Cache::at(folder.path().join("cache")), folder, places: Places::default() }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), content).unwrap();
    }

    fn blob(&self, kind: &str, content: &[u8]) -> Value {
        build::write_blob(&self.path("layout"), kind, content).unwrap()
    }

    fn manifest(&self, document: &Value, stored: &[&[u8]]) -> Value {
        let layers: Vec<_> = stored.iter().map(|layer| self.blob("layer.v1.tar", layer)).collect();
        build::write_manifest(&self.path("layout"), document, &layers).unwrap()
    }

    fn tag(&self, tag: &str, descriptor: Value) {
        build::set_tag(&self.path("layout"), tag, descriptor).unwrap();
    }

    fn add(&self, tag: &str, layers: &[&[u8]]) {
        self.tag(tag, self.manifest(&document(layers), layers));
    }

    fn load(&self, reference: &str) -> Result<Image, Error> {
        self.cache.load_among(&self.places, reference, self.folder.path(), &mut drop)
    }

    fn load_cached(&self, reference: &str) -> Result<Image, Error> {
        self.cache.load_among(&self.places, reference, self.folder.path(), &mut |progress| panic!("{progress}"))
    }

    fn unpack(&self, layers: &[&[u8]]) -> Result<Image, Error> {
        self.add("only", layers);
        self.load("layout")
    }
}
