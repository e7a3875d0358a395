//! Writes small images for tests.

use crate::{
    Config, Digest,
    manifest::{OCI_INDEX, REF_NAME},
    paths,
    platform::Platform,
};
use serde_json::{Map, Value, json};
use std::{fs, io, os::unix::fs::MetadataExt, path::Path};
use tar::{Builder, Header, HeaderMode};

/// Adds an image with the content of `files` to the OCI folder `folder`, or replaces the one with this tag.
/// The digest does not depend on the times and owners of the files.
pub fn write(folder: &Path, files: &Path, tag: &str, config: &Config) -> io::Result<Digest> {
    let mut layer = Builder::new(Vec::new());
    append_children(&mut layer, files, Path::new(""))?;
    let layer = layer.into_inner()?;
    let layer = write_blob(folder, "layer.v1.tar", &layer)?;
    let document = document(config, json!([layer["digest"]]));
    set_tag(folder, tag, write_manifest(folder, &document, &[layer])?)?;
    Ok(Digest::of(document.to_string().as_bytes()))
}

fn append_children(layer: &mut Builder<Vec<u8>>, folder: &Path, in_image: &Path) -> io::Result<()> {
    for path in paths::sorted_children(folder)? {
        let name = in_image.join(path.file_name().unwrap_or_default());
        let metadata = path.symlink_metadata()?;
        let mut header = Header::new_gnu();
        header.set_metadata_in_mode(&metadata, HeaderMode::Deterministic);
        header.set_mode(metadata.mode() & 0o7777);
        if metadata.is_symlink() {
            layer.append_link(&mut header, &name, fs::read_link(&path)?)?;
        } else if metadata.is_file() {
            layer.append_data(&mut header, &name, fs::File::open(&path)?)?;
        } else {
            layer.append_data(&mut header, &name, io::empty())?;
        }
        if metadata.is_dir() {
            append_children(layer, &path, &name)?;
        }
    }
    Ok(())
}

pub(crate) fn document(config: &Config, diff_ids: Value) -> Value {
    let variables: Vec<_> = config.environment.iter().map(|(name, value)| format!("{name}={value}")).collect();
    let volumes: Map<_, _> = config.volumes.iter().map(|path| (path.display().to_string(), json!({}))).collect();
    let ports: Map<_, _> = config.ports.iter().map(|port| (format!("{port}/tcp"), json!({}))).collect();
    let host = Platform::of_host();
    json!({
        "os": host.os,
        "architecture": host.architecture,
        "rootfs": { "type": "layers", "diff_ids": diff_ids },
        "config": {
            "Entrypoint": config.entrypoint,
            "Cmd": config.command,
            "Env": variables,
            "User": config.user,
            "WorkingDir": config.working_directory,
            "Volumes": volumes,
            "ExposedPorts": ports,
            "Healthcheck": health_check(config),
            "StopSignal": config.stop_signal,
        },
    })
}

fn health_check(config: &Config) -> Option<Value> {
    let mut test = config.health_check.clone()?;
    test.insert(0, "CMD".to_owned());
    // Zero stands for the default.
    let in_ns = |ms: Option<u64>| ms.unwrap_or(0).saturating_mul(1_000_000);
    Some(json!({
        "Test": test,
        "Interval": in_ns(config.health_interval_ms),
        "Timeout": in_ns(config.health_timeout_ms),
        "StartInterval": in_ns(config.health_start_interval_ms),
        "StartPeriod": in_ns(config.health_start_period_ms),
        "Retries": config.health_retries.unwrap_or(0),
    }))
}

/// Returns its descriptor.
pub(crate) fn write_blob(folder: &Path, kind: &str, content: &[u8]) -> io::Result<Value> {
    let digest = Digest::of(content);
    let blobs = folder.join("blobs/sha256");
    fs::create_dir_all(&blobs)?;
    fs::write(blobs.join(digest.hex()), content)?;
    Ok(json!({ "mediaType": format!("application/vnd.oci.image.{kind}"), "digest": digest, "size": content.len() }))
}

pub(crate) fn write_manifest(folder: &Path, document: &Value, layers: &[Value]) -> io::Result<Value> {
    let config = write_blob(folder, "config.v1+json", document.to_string().as_bytes())?;
    let manifest = json!({ "schemaVersion": 2, "config": config, "layers": layers });
    write_blob(folder, "manifest.v1+json", manifest.to_string().as_bytes())
}

pub(crate) fn set_tag(folder: &Path, tag: &str, mut descriptor: Value) -> io::Result<()> {
    let path = folder.join(OCI_INDEX);
    let index = if path.exists() { serde_json::from_slice(&fs::read(&path)?)? } else { Value::Null };
    let mut manifests = index["manifests"].as_array().cloned().unwrap_or_default();
    manifests.retain(|other| other["annotations"][REF_NAME] != tag);
    descriptor["annotations"] = json!({ REF_NAME: tag });
    manifests.push(descriptor);
    fs::write(folder.join("oci-layout"), json!({ "imageLayoutVersion": "1.0.0" }).to_string())?;
    fs::write(path, json!({ "schemaVersion": 2, "manifests": manifests }).to_string())
}
