//! The source of an entry in `mounts`.

use crate::test::{Mount, Source};
use serde::Deserialize;

#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(try_from = "String")]
pub(super) enum MountSource {
    /// A source that needs no image.
    Plain(Source),
    /// A folder with this name on the node's disk.
    Volume(String),
    OfContainer(Mount),
}

impl TryFrom<String> for MountSource {
    type Error = String;

    fn try_from(text: String) -> Result<MountSource, String> {
        let inside = text.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')).unwrap_or_default();
        match inside.split_once(':') {
            Some(("volume", name)) => volume_name(name).map(MountSource::Volume),
            Some(("shared", name)) => Ok(MountSource::OfContainer(Mount::Shared(volume_name(name)?))),
            Some(("text", content)) => Ok(MountSource::OfContainer(Mount::Text(content.to_owned()))),
            None if inside == "memory" => Ok(MountSource::OfContainer(Mount::Memory)),
            _ => Source::try_from(text).map(MountSource::Plain),
        }
    }
}

impl MountSource {
    pub fn plain(&self) -> Option<&Source> {
        if let MountSource::Plain(source) = self { Some(source) } else { None }
    }
}

fn volume_name(name: &str) -> Result<String, String> {
    let is_allowed = |character: char| character.is_ascii_alphanumeric() || "_.-".contains(character);
    if name.chars().all(is_allowed) && !name.trim_matches('.').is_empty() {
        Ok(name.to_owned())
    } else {
        Err(format!("{name:?} is no name for a volume; use letters, digits, `_`, `.` and `-`"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::path::{Component, Path};

    proptest! {
        #[test]
        fn a_volume_is_an_entry_of_the_data_folder(name in "[a./:{}]{0,4}") {
            if let Ok(MountSource::Volume(name)) = MountSource::try_from(format!("{{volume:{name}}}")) {
                prop_assert!(matches!(Vec::from_iter(Path::new(&name).components())[..], [Component::Normal(_)]));
            }
        }
    }
}
