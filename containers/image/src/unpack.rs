//! Decodes and checks the layers of an image in one pass each.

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
};

/// Creates `root`. After an error, its content is unchecked and must not be used.
pub fn unpack(source: &Source, manifest: &Manifest, root: &Path, reporter: &mut Reporter) -> Result<(), Problem> {
    reporter.begin(Step::Unpacking { total_bytes: stored_bytes(source, manifest)? });
    let mut tree = Tree::create(root)?;
    let mut total_bytes = 0;
    let mut apply = |tar: &mut dyn Read| {
        let mut tar = Hashing::new(tar);
        // Some builders leave out the padding of the last file.
        let padded = BufReader::with_capacity(BUFFER_BYTES, &mut tar).chain(io::repeat(0).take(1024));
        tree.begin_layer();
        entries::read_all(padded, &mut total_bytes, |entry| tree.apply(entry)).map(|()| tar.digest())
    };
    for (index, (layer, diff_id)) in manifest.layers.iter().zip(manifest.document.diff_ids()).enumerate() {
        let format = Format::of(source.open(&layer.path)?).map_err(Problem::in_stream)?;
        let mut input = reporter.counting(source.open(&layer.path)?);
        let (content, stored) = if format.is_compressed() {
            let mut input = Hashing::new(input);
            let content = apply(&mut format.decoder(&mut input)?)?;
            (content, input.digest())
        } else {
            let content = apply(&mut input)?;
            (content.clone(), content)
        };
        if let Some(expected) = &layer.digest {
            stored.verify(expected, &format!("layer {}", index + 1))?;
        }
        content.verify(diff_id, &format!("the content of layer {}", index + 1))?;
    }
    tree.finish().map_err(Problem::writing(root))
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
