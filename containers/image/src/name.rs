//! The names of images, with Docker's defaults for the registry and the tag.

use crate::Digest;

const DEFAULT_REGISTRY: &str = "docker.io";

#[derive(Debug, PartialEq)]
pub struct Name {
    registry: String,
    repository: String,
    tag: String,
    /// Of a manifest or an index. It takes precedence over the tag.
    pub digest: Option<Digest>,
}

impl Name {
    /// A valid name starts with a letter or a digit, so no tool takes it for an option, and it needs no quotes.
    pub fn parse(text: &str) -> Option<Name> {
        let (text, digest) = match text.split_once('@') {
            Some((text, digest)) => (text, Some(digest.parse().ok()?)),
            None => (text, None),
        };
        let (registry, rest) = split_registry(text).unwrap_or((DEFAULT_REGISTRY, text));
        let (repository, tag) = rest.split_once(':').unwrap_or((rest, "latest"));
        let valid = text.starts_with(|first: char| first.is_ascii_alphanumeric())
            && registry.split(':').chain(repository.split('/')).chain([tag]).all(is_word);
        if !valid {
            return None;
        }
        let registry = if registry == "index.docker.io" { DEFAULT_REGISTRY } else { registry };
        let repository = if registry == DEFAULT_REGISTRY { without_library(repository) } else { repository };
        Some(Name { registry: registry.to_owned(), repository: repository.to_owned(), tag: tag.to_owned(), digest })
    }

    /// Whether `stored` is the name that `podman build --tag` makes of this one.
    pub fn is_built_as(&self, stored: &Name) -> bool {
        self.registry == DEFAULT_REGISTRY
            && stored.registry == "localhost"
            && (&self.repository, &self.tag, &self.digest) == (&stored.repository, &stored.tag, &stored.digest)
    }
}

fn split_registry(text: &str) -> Option<(&str, &str)> {
    text.split_once('/').filter(|(first, _)| first.contains(['.', ':']) || *first == "localhost")
}

fn without_library(repository: &str) -> &str {
    repository.strip_prefix("library/").filter(|rest| !rest.contains('/')).unwrap_or(repository)
}

fn is_word(text: &str) -> bool {
    let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "._-".contains(letter);
    !text.is_empty() && !text.starts_with(['.', '-']) && text.chars().all(is_allowed)
}

/// Podman has no default registry.
pub fn for_pull(tool: &str, name: &str) -> String {
    if tool == "podman" && split_registry(name).is_none() {
        format!("{DEFAULT_REGISTRY}/{name}")
    } else {
        name.to_owned()
    }
}
