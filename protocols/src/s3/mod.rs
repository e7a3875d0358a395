//! The calls of S3, and the answers with which they can fail. The facts are from Amazon's API reference.

mod page;
mod xml;

pub use page::RestOfPage;
pub(crate) use page::short_page;

use crate::{Answer, http::Request};
use xml::Element;

pub(crate) struct Call {
    pub name: &'static str,
    method: &'static str,
    /// One of these parameters is in the query, unless the list is empty.
    query: &'static [&'static str],
    is_copy: bool,
    /// The faults that only some calls can have.
    pub answers: &'static [Answer],
}

impl Call {
    const fn new(name: &'static str, method: &'static str, query: &'static [&'static str]) -> Call {
        Call { name, method, query, is_copy: false, answers: &[] }
    }
}

/// The calls that their method does not name. The first one that fits counts. All others get, put or delete one object, or
/// concern the settings of a bucket.
static CALLS: [Call; 13] = [
    Call { is_copy: true, answers: &[Answer::ErrorIn200], ..Call::new("UploadPartCopy", "PUT", &["uploadId"]) },
    Call { is_copy: true, answers: &[Answer::ErrorIn200], ..Call::new("CopyObject", "PUT", &[]) },
    Call::new("UploadPart", "PUT", &["uploadId"]),
    Call::new("PutObjectTagging", "PUT", &["tagging"]),
    Call::new("CreateMultipartUpload", "POST", &["uploads"]),
    Call { answers: &[Answer::ErrorIn200], ..Call::new("CompleteMultipartUpload", "POST", &["uploadId"]) },
    Call { answers: &[Answer::FailedKeys], ..Call::new("DeleteObjects", "POST", &["delete"]) },
    Call::new("AbortMultipartUpload", "DELETE", &["uploadId"]),
    Call::new("ListParts", "GET", &["uploadId"]),
    Call::new("ListMultipartUploads", "GET", &["uploads"]),
    Call::new("ListObjectVersions", "GET", &["versions"]),
    Call { answers: &[Answer::ShortPage], ..Call::new("ListObjectsV2", "GET", &["list-type"]) },
    Call::new("ListObjects", "GET", &["prefix", "delimiter", "marker", "max-keys", "encoding-type"]),
];

pub(crate) fn call_named(name: &str) -> Option<&'static Call> {
    CALLS.iter().find(|call| call.name == name)
}

pub(crate) fn call_of(request: &Request) -> Option<&'static Call> {
    let fits = |call: &&Call| {
        call.method == request.method
            && call.is_copy == request.field("x-amz-copy-source").is_some()
            && (call.query.is_empty() || call.query.iter().any(|name| request.query(name).is_some()))
    };
    CALLS.iter().find(fits)
}

/// Recognises a request by its signature, in version 4 or 2, in a field or in the query.
pub(crate) fn is_of_s3(request: &Request) -> bool {
    let signature = request.field("authorization").or(request.query("X-Amz-Credential"));
    match signature {
        Some(text) => text.contains("/s3/aws4_request") || text.contains("%2Fs3%2F") || text.starts_with("AWS "),
        None => request.field("x-amz-content-sha256").is_some() || request.query("AWSAccessKeyId").is_some(),
    }
}

const DECLARATION: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n";

pub(crate) fn error(code: &str, message: &str) -> String {
    format!("{DECLARATION}<Error><Code>{code}</Code><Message>{message}</Message></Error>")
}

/// Returns the result of a DeleteObjects in which each key has failed, or `None` if its request has no key.
pub(crate) fn failed_keys(request: &[u8], code: &str, message: &str) -> Option<String> {
    let objects = Element::root(str::from_utf8(request).ok()?)?.children()?;
    let mut errors = String::new();
    for object in objects.iter().filter(|child| child.name == "Object") {
        let mut parts = object.children()?;
        parts.retain(|part| ["Key", "VersionId"].contains(&part.name));
        let key = String::from_iter(parts.iter().map(|part| part.whole));
        errors += &format!("<Error>{key}<Code>{code}</Code><Message>{message}</Message></Error>");
    }
    let namespace = "http://s3.amazonaws.com/doc/2006-03-01/";
    (!errors.is_empty()).then(|| format!("{DECLARATION}<DeleteResult xmlns=\"{namespace}\">{errors}</DeleteResult>"))
}
