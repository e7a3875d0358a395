//! Checks the layers of an image, and then writes their files. The cheapest checks come first.

use crate::{
    Limit, Problem,
    compression::{BUFFER_BYTES, Format},
    digest::Hashing,
    entries,
    manifest::Manifest,
    progress::{Reporter, Step},
    source::Source,
    tree::Tree,
};
use std::{
    io::{self, BufReader, Read},
    path::Path,
    time::SystemTime,
};

/// Creates `root`. After an error, its content is unchecked and must not be used.
pub fn unpack(source: &Source, manifest: &Manifest, root: &Path, reporter: &mut Reporter) -> Result<(), Problem> {
    let total_bytes = stored_bytes(source, manifest)?;
    let versions = modification_times(source, manifest)?;
    reporter.begin(Step::Checking { total_bytes });
    check_stored_digests(source, manifest, reporter)?;
    reporter.begin(Step::Counting { total_bytes });
    check_limits(source, manifest, reporter)?;
    reporter.begin(Step::Unpacking { total_bytes });
    write(source, manifest, root, reporter)?;
    if modification_times(source, manifest)? != versions {
        return Err(Problem::Damaged("it has changed while it was unpacked".to_owned()));
    }
    Ok(())
}

fn modification_times(source: &Source, manifest: &Manifest) -> Result<Vec<SystemTime>, Problem> {
    let mut times = Vec::new();
    for layer in &manifest.layers {
        let status = source.open(&layer.path)?.get_ref().metadata();
        times.push(status.and_then(|status| status.modified()).map_err(Problem::in_stream)?);
    }
    Ok(times)
}

fn check_stored_digests(source: &Source, manifest: &Manifest, reporter: &mut Reporter) -> Result<(), Problem> {
    for (number, (layer, diff_id)) in (1..).zip(manifest.layers.iter().zip(manifest.document.diff_ids())) {
        let is_compressed = format_of(source, &layer.path)?.is_compressed();
        if is_compressed && layer.digest.is_none() {
            continue;
        }
        let mut input = Hashing::new(reporter.counting(source.open(&layer.path)?));
        io::copy(&mut BufReader::with_capacity(BUFFER_BYTES, &mut input), &mut io::sink())
            .map_err(Problem::in_stream)?;
        let stored = input.digest();
        if let Some(expected) = &layer.digest {
            stored.verify(expected, &format!("layer {number}"))?;
        }
        if !is_compressed {
            stored.verify(diff_id, &format!("the content of layer {number}"))?;
        }
    }
    Ok(())
}

fn check_limits(source: &Source, manifest: &Manifest, reporter: &mut Reporter) -> Result<(), Problem> {
    let (mut total_bytes, mut total_entries) = (0, 0);
    for layer in &manifest.layers {
        let format = format_of(source, &layer.path)?;
        let mut input = reporter.counting(source.open(&layer.path)?);
        entries::read_all(padded(format.decoder(&mut input)?), &mut total_bytes, |_| {
            Limit::Entries.add(&mut total_entries, 1)
        })?;
    }
    Ok(())
}

/// Also checks the digest of the content of each compressed layer.
fn write(source: &Source, manifest: &Manifest, root: &Path, reporter: &mut Reporter) -> Result<(), Problem> {
    let mut tree = Tree::create(root)?;
    let mut total_bytes = 0;
    for (number, (layer, diff_id)) in (1..).zip(manifest.layers.iter().zip(manifest.document.diff_ids())) {
        let format = format_of(source, &layer.path)?;
        let mut input = reporter.counting(source.open(&layer.path)?);
        tree.begin_layer();
        if !format.is_compressed() {
            entries::read_all(padded(input), &mut total_bytes, |entry| tree.apply(entry))?;
            continue;
        }
        let mut tar = Hashing::new(format.decoder(&mut input)?);
        entries::read_all(padded(&mut tar), &mut total_bytes, |entry| tree.apply(entry))?;
        tar.digest().verify(diff_id, &format!("the content of layer {number}"))?;
    }
    tree.finish().map_err(Problem::writing(root))
}

fn format_of(source: &Source, layer: &str) -> Result<Format, Problem> {
    Format::of(source.open(layer)?).map_err(Problem::in_stream)
}

/// Some builders leave out the padding of the last file.
fn padded(tar: impl Read) -> impl Read {
    BufReader::with_capacity(BUFFER_BYTES, tar).chain(io::repeat(0).take(1024))
}

/// Refuses all that shows without reading a layer.
fn stored_bytes(source: &Source, manifest: &Manifest) -> Result<u64, Problem> {
    let (layers, diff_ids) = (manifest.layers.len(), manifest.document.diff_ids().len());
    Limit::Layers.check(layers as u64)?;
    if layers != diff_ids {
        return Err(Problem::Damaged(format!("its manifest has {layers} layers, but its configuration {diff_ids}")));
    }
    let mut total = 0;
    for layer in &manifest.layers {
        let size = source.open(&layer.path)?.limit();
        let expected = layer.size.unwrap_or(size);
        Limit::Bytes.add(&mut total, expected)?;
        if size != expected {
            return Err(Problem::Damaged(format!("{} has {size} bytes, but should have {expected}", layer.path)));
        }
    }
    Ok(total)
}
