use crate::{Answer, Digest, Limit, platform::Platform};
use std::{
    io,
    path::{Path, PathBuf},
};

#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// `answers` has each tool that is installed.
    #[error("{}", missing(name, answers))]
    Missing { name: String, answers: Vec<(String, Answer)> },
    #[error("cannot use the image `{reference}`: {problem}")]
    Unusable { reference: String, problem: Problem },
    #[error("`{0}` is neither the name of an image, nor the path of an archive or an OCI folder")]
    InvalidReference(String),
    #[error("`{0}` is no digest: expected `sha256:` and 64 hexadecimal digits in lower case")]
    InvalidDigest(String),
    #[error("the image has no user `{0}` in its /etc/passwd: name one that it has, or give a number")]
    UnknownUser(String),
    #[error("the image has no group `{0}` in its /etc/group: name one that it has, or give a number")]
    UnknownGroup(String),
}

/// Why an image cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum Problem {
    #[error("cannot read {}: {cause}", path.display())]
    Read { path: PathBuf, cause: io::Error },
    #[error("cannot write {}: {cause}. WHITEWATER_CACHE can name another folder for the cache", path.display())]
    Write { path: PathBuf, cause: io::Error },
    #[error("another user can change {}. Set WHITEWATER_CACHE to a folder of your own", .0.display())]
    ForeignCache(PathBuf),
    #[error("it is neither an OCI folder, nor an archive of `docker save` or `podman save`")]
    NoImage,
    #[error("it is damaged: {}", printable(.0))]
    Damaged(String),
    #[error("it is damaged: {part} has the digest {actual}, but should have {expected}")]
    WrongDigest { part: String, expected: Digest, actual: Digest },
    #[error("it exceeds the limit of {0}")]
    TooLarge(Limit),
    #[error("it uses {0}, which Whitewater cannot read")]
    Unsupported(&'static str),
    #[error("it is for {}, but this machine needs {}", .0.join(" and "), Platform::of_host())]
    OtherPlatform(Vec<String>),
    #[error("it has no such tag. Its tags: {}", listed(.0))]
    UnknownTag(Vec<String>),
    #[error("it has several images, so the path has to end with `:TAG` for one of them. Its tags: {}", listed(.0))]
    Ambiguous(Vec<String>),
    #[error("`{tool} save` failed: {message}")]
    Save { tool: String, message: String },
}

impl Problem {
    pub(crate) fn reading(path: &Path) -> impl Fn(io::Error) -> Problem {
        move |cause| Problem::Read { path: path.to_owned(), cause }
    }

    pub(crate) fn writing(path: &Path) -> impl Fn(io::Error) -> Problem {
        move |cause| Problem::Write { path: path.to_owned(), cause }
    }

    /// For the error of a decoder, or of a reader below it.
    pub(crate) fn in_stream(cause: io::Error) -> Problem {
        cause.downcast().unwrap_or_else(|cause| Problem::Damaged(cause.to_string()))
    }

    pub(crate) fn of(self, reference: impl ToString) -> Error {
        Error::Unusable { reference: reference.to_string(), problem: self }
    }
}

/// Decoders quote the bytes that they did not expect.
fn printable(text: &str) -> String {
    text.chars().filter(|letter| !letter.is_control()).take(400).collect()
}

fn listed(tags: &[String]) -> String {
    if tags.is_empty() { "none".to_owned() } else { tags.join(", ") }
}

fn missing(name: &str, answers: &[(String, Answer)]) -> String {
    let mut text = format!("the image `{name}` was not found on this machine");
    let mut commands = Vec::new();
    for (tool, answer) in answers {
        if let Answer::Unreachable(message) = answer {
            text += &format!(", and {tool} is not reachable ({message})");
        }
        commands.push(format!("`{tool} pull {}`", crate::name::for_pull(tool, name)));
    }
    if commands.is_empty() {
        return format!(
            "{text}, which has neither docker nor podman. Run `docker pull {name}` and \
             `docker save --output image.tar {name}` elsewhere, and set WHITEWATER_IMAGES to the path of that archive"
        );
    }
    format!("{text}. Build it, or run {}", commands.join(" or "))
}
