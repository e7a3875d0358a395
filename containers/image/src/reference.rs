//! Tells the path of an image from a name.

use crate::{compression::Format, name::Name};
use std::{
    fs::File,
    path::{Path, PathBuf},
};

const TRANSPORTS: [&str; 3] = ["oci:", "oci-archive:", "docker-archive:"];
const ARCHIVE_ENDINGS: [&str; 4] = [".tar", ".tar.gz", ".tgz", ".tar.zst"];

pub enum Reference<'a> {
    Path { path: PathBuf, tag: Option<&'a str> },
    Name,
}

impl<'a> Reference<'a> {
    pub fn parse(text: &'a str, base: &Path) -> Option<Self> {
        let after_transport = TRANSPORTS.iter().find_map(|transport| text.strip_prefix(transport));
        let text = after_transport.unwrap_or(text);
        // Both a path and a tag may have colons, so the longest path that exists is meant.
        let mut readings = vec![(text, None)];
        readings.extend(text.rmatch_indices(':').map(|(colon, _)| (&text[..colon], Some(&text[colon + 1..]))));
        readings.retain(|(path, _)| !path.is_empty());
        let shortest = readings.last()?;
        let must_be_path = after_transport.is_some()
            || text.starts_with(['.', '/'])
            || ARCHIVE_ENDINGS.iter().any(|ending| shortest.0.ends_with(ending));
        let reading = if must_be_path {
            readings.iter().find(|(path, _)| base.join(path).exists()).or(Some(shortest))
        } else {
            readings.iter().find(|(path, _)| may_hold_images(&base.join(path)))
        };
        match reading {
            Some(&(path, tag)) => Some(Reference::Path { path: base.join(path), tag }),
            None => Name::parse(text).map(|_| Reference::Name),
        }
    }
}

/// False for a program or a folder of sources, even with an `index.json` or a `manifest.json`.
pub fn may_hold_images(path: &Path) -> bool {
    if path.is_file() {
        File::open(path).and_then(Format::of).is_ok_and(|format| format != Format::Unknown)
    } else {
        path.join("oci-layout").is_file()
    }
}
