//! Lists the images of a source, and chooses one by its name and platform.

use crate::{
    Digest, Limit, Problem,
    config::Document,
    json,
    label::{Label, Wanted, names},
    limit::read_document,
    platform::Platform,
    source::Source,
};
use serde::{Deserialize, de::DeserializeOwned};
use std::{collections::BTreeMap, path::Path};

pub const OCI_INDEX: &str = "index.json";
pub const REF_NAME: &str = "org.opencontainers.image.ref.name";
const DOCKER_INDEX: &str = "manifest.json";
/// Where it exists, `REF_NAME` has only the tag.
const FULL_NAME: &str = "io.containerd.image.name";

/// An image for this machine, whose layers have not been opened yet.
pub struct Manifest {
    pub digest: Digest,
    pub config_json: Vec<u8>,
    pub document: Document,
    pub layers: Vec<Blob>,
}

pub struct Blob {
    pub path: String,
    pub digest: Option<Digest>,
    pub size: Option<u64>,
}

#[derive(Deserialize)]
struct DockerManifest {
    config: String,
    #[serde(rename = "repotags")]
    repo_tags: Option<Vec<String>>,
    layers: Option<Vec<String>>,
}

/// An index, or a manifest.
#[derive(Deserialize)]
struct OciDocument {
    manifests: Option<Vec<Descriptor>>,
    config: Option<Descriptor>,
    layers: Option<Vec<Descriptor>>,
}

#[derive(Deserialize)]
struct Descriptor {
    #[serde(default, rename = "mediatype")]
    media_type: String,
    digest: Digest,
    size: u64,
    platform: Option<Platform>,
    annotations: Option<BTreeMap<String, String>>,
}

impl Descriptor {
    fn blob(&self) -> Blob {
        let path = format!("blobs/sha256/{}", self.digest.hex());
        Blob { path, digest: Some(self.digest.clone()), size: Some(self.size) }
    }

    fn annotation(&self, key: &str) -> Option<&str> {
        self.annotations.as_ref()?.get(key).map(String::as_str)
    }

    /// False for attestations, signatures and other artifacts.
    fn is_part_of_image(&self) -> bool {
        let families = ["application/vnd.oci.image.", "application/vnd.docker."];
        (self.media_type.is_empty() || families.iter().any(|family| self.media_type.starts_with(family)))
            && self.annotation("vnd.docker.reference.type") != Some("attestation-manifest")
            && self.platform.as_ref().is_none_or(|platform| platform.os != "unknown")
    }
}

enum Listed {
    Docker(DockerManifest),
    Oci(Descriptor),
}

impl Listed {
    fn label(&self) -> Label {
        match self {
            Listed::Docker(image) => Label { names: image.repo_tags.clone().unwrap_or_default(), manifest: None },
            Listed::Oci(image) => {
                let name = image.annotation(FULL_NAME).or(image.annotation(REF_NAME));
                Label { names: name.into_iter().map(str::to_owned).collect(), manifest: Some(image.digest.clone()) }
            }
        }
    }
}

fn parse<T: DeserializeOwned>(json: &[u8], name: &str) -> Result<T, Problem> {
    json::parse(json).map_err(|error| Problem::Damaged(format!("{name}: {error}")))
}

/// Docker's new archives have both indexes. Its own may lack platforms, and the other one may lack images.
fn list(source: &Source) -> Result<Vec<Listed>, Problem> {
    let mut listed = Vec::new();
    if source.has(DOCKER_INDEX) {
        let images: Option<Vec<_>> = parse(&read_document(source.open(DOCKER_INDEX)?)?, DOCKER_INDEX)?;
        listed.extend(images.into_iter().flatten().map(Listed::Docker));
    }
    if source.has(OCI_INDEX) {
        let index: OciDocument = parse(&read_document(source.open(OCI_INDEX)?)?, OCI_INDEX)?;
        listed.extend(index.manifests.into_iter().flatten().map(Listed::Oci));
    }
    Ok(listed)
}

pub fn labels(source: &Source) -> Result<Vec<Label>, Problem> {
    Ok(list(source)?.iter().map(Listed::label).collect())
}

pub fn choose(source: &Source, wanted: Wanted) -> Result<Manifest, Problem> {
    let listed = list(source)?;
    let labels: Vec<_> = listed.iter().map(Listed::label).collect();
    let best = wanted.best_match(&labels)?;
    let mut search = Search { source, documents: 0, other_platforms: Vec::new() };
    let mut chosen: Option<Manifest> = None;
    let mut in_docker_index = false;
    for image in listed.iter().filter(|image| wanted.matches(&image.label()) == Some(best)) {
        let found = match image {
            Listed::Docker(image) => search.docker(image)?,
            Listed::Oci(_) if in_docker_index => break,
            Listed::Oci(image) => search.oci(image)?,
        };
        let Some(found) = found else { continue };
        if chosen.is_some_and(|chosen| chosen.digest != found.digest) {
            return Err(Problem::Ambiguous(names(&labels)));
        }
        chosen = Some(found);
        in_docker_index = matches!(image, Listed::Docker(_));
    }
    match chosen {
        Some(chosen) => Ok(chosen),
        None if search.other_platforms.is_empty() => Err(Problem::NoImage),
        None => Err(Problem::OtherPlatform(search.other_platforms)),
    }
}

/// Its methods return `None` for what is no image for this machine.
struct Search<'a> {
    source: &'a Source,
    documents: u64,
    other_platforms: Vec<String>,
}

impl Search<'_> {
    fn docker(&mut self, image: &DockerManifest) -> Result<Option<Manifest>, Problem> {
        Limit::Manifests.add(&mut self.documents, 1)?;
        // The configuration is named after its digest. Layers need not be, but their diff IDs cover them.
        let stem = Path::new(&image.config).file_stem().unwrap_or_default().to_string_lossy();
        let digest = Digest::from_hex(stem.trim_start_matches("sha256:"));
        let layers = image.layers.iter().flatten().map(|path| Blob { path: path.clone(), digest: None, size: None });
        self.image(&Blob { path: image.config.clone(), digest, size: None }, layers.collect())
    }

    fn oci(&mut self, descriptor: &Descriptor) -> Result<Option<Manifest>, Problem> {
        if !descriptor.is_part_of_image() || descriptor.platform.as_ref().is_some_and(|platform| !self.fits(platform)) {
            return Ok(None);
        }
        Limit::Manifests.add(&mut self.documents, 1)?;
        let blob = descriptor.blob();
        let document: OciDocument = parse(&self.read(&blob)?, &blob.path)?;
        if let Some(config) = document.config {
            let layers = document.layers.unwrap_or_default();
            if !layers.iter().chain([&config]).all(Descriptor::is_part_of_image) {
                return Ok(None);
            }
            if layers.iter().any(|layer| layer.media_type.ends_with("+encrypted")) {
                return Err(Problem::Unsupported("encrypted layers"));
            }
            return self.image(&config.blob(), layers.iter().map(Descriptor::blob).collect());
        }
        let mut children = document.manifests.unwrap_or_default();
        Limit::Manifests.check(children.len() as u64)?;
        // An index also lists the platforms that were not saved.
        let is_saved = |child: &Descriptor| self.source.has(&child.blob().path);
        if children.iter().any(is_saved) {
            children.retain(is_saved);
        }
        // The lowest variant runs on every CPU of its architecture.
        children.sort_by_key(|child| child.platform.as_ref().and_then(|platform| platform.variant.clone()));
        children.iter().find_map(|child| self.oci(child).transpose()).transpose()
    }

    fn image(&mut self, config: &Blob, layers: Vec<Blob>) -> Result<Option<Manifest>, Problem> {
        let config_json = self.read(config)?;
        let document = Document::parse(&config_json)?;
        if !self.fits(&document.platform) {
            return Ok(None);
        }
        Ok(Some(Manifest { digest: Digest::of(&config_json), config_json, document, layers }))
    }

    fn fits(&mut self, platform: &Platform) -> bool {
        if !platform.fits() && !self.other_platforms.contains(&platform.to_string()) {
            self.other_platforms.push(platform.to_string());
        }
        platform.fits()
    }

    fn read(&self, blob: &Blob) -> Result<Vec<u8>, Problem> {
        let json = read_document(self.source.open(&blob.path)?)?;
        if let Some(expected) = &blob.digest {
            Digest::of(&json).verify(expected, "a manifest or the configuration")?;
        }
        Ok(json)
    }
}
