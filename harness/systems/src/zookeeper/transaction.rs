//! Transactions, which ZooKeeper calls `multi`. The names are those in `zookeeper.jute`.

use super::session::{OK, path, put_bytes};
use bytes::{Buf, BufMut};

const CREATE: i32 = 1;
const DELETE: i32 = 2;
const SET_DATA: i32 = 5;
const CHECK: i32 = 13;
/// The type of the result of a step if the transaction failed.
const ERROR: i32 = -1;
/// The error of the steps after the one because of which the transaction failed.
const NOT_TRIED: i32 = -2;

/// Stands for every version.
const ANY_VERSION: i32 = -1;
/// The permissions to do anything.
const ALL: i32 = 31;

/// A step of a transaction. Either all steps take effect, or none.
#[derive(Clone, Copy, Debug)]
pub(super) enum Step<'a> {
    /// The root exists, which is always true.
    CheckRoot,
    /// The key has this version, which is 0 if it does not exist.
    Check(&'a str, u64),
    /// Writes a key that must not exist.
    Create(&'a str, &'a [u8]),
    /// Writes a key that must exist and, if a version is given, have this version.
    Set(&'a str, &'a [u8], Option<u64>),
    /// Deletes a key that must exist.
    Delete(&'a str),
}

/// Encodes a `MultiTransactionRecord`.
pub(super) fn request(steps: &[Step<'_>]) -> Vec<u8> {
    let mut request = Vec::new();
    for step in steps {
        match *step {
            Step::CheckRoot => {
                begin(&mut request, CHECK, "");
                request.put_i32(ANY_VERSION);
            }
            Step::Check(key, 0) => {
                // Only a key that does not exist can be created. It is deleted at once.
                create(&mut request, key, b"");
                delete(&mut request, key);
            }
            Step::Delete(key) => delete(&mut request, key),
            Step::Check(key, version) => {
                begin(&mut request, CHECK, key);
                request.put_i32(known(version));
            }
            Step::Create(key, value) => create(&mut request, key, value),
            Step::Set(key, value, version) => {
                begin(&mut request, SET_DATA, key);
                put_bytes(&mut request, value);
                request.put_i32(version.map_or(ANY_VERSION, known));
            }
        }
    }
    put_header(&mut request, -1, true);
    request
}

/// Returns ZooKeeper's version of a key that exists. It begins with 0.
fn known(version: u64) -> i32 {
    version as i32 - 1
}

fn create(request: &mut Vec<u8>, key: &str, value: &[u8]) {
    begin(request, CREATE, key);
    put_bytes(request, value);
    // There is one entry in the list of permissions, for everyone.
    request.put_i32(1);
    request.put_i32(ALL);
    put_bytes(request, b"world");
    put_bytes(request, b"anyone");
    // The key outlives the session.
    request.put_i32(0);
}

fn delete(request: &mut Vec<u8>, key: &str) {
    begin(request, DELETE, key);
    request.put_i32(ANY_VERSION);
}

/// Appends the beginning of a step, which is the same for all.
fn begin(request: &mut Vec<u8>, kind: i32, key: &str) {
    put_header(request, kind, false);
    put_bytes(request, path(key).as_bytes());
}

/// Appends a `MultiHeader`.
fn put_header(request: &mut Vec<u8>, kind: i32, is_end: bool) {
    request.put_i32(kind);
    request.put_u8(is_end.into());
    request.put_i32(-1);
}

/// Returns the error because of which a transaction failed, according to its `MultiResponse`, or `OK` if it did not
/// fail. Returns `None` if the response is not well-formed.
pub(super) fn error(mut response: &[u8]) -> Option<i32> {
    loop {
        let kind = response.try_get_i32().ok()?;
        let (is_end, _) = (response.try_get_u8().ok()? != 0, response.try_get_i32().ok()?);
        if is_end {
            return None;
        }
        // If one step has failed, the results of all steps are errors.
        if kind != ERROR {
            return Some(OK);
        }
        let error = response.try_get_i32().ok()?;
        if ![OK, NOT_TRIED].contains(&error) {
            return Some(error);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{
        super::session::{BAD_VERSION, NODE_EXISTS},
        *,
    };

    /// Encodes results with these errors.
    fn failed(errors: &[i32]) -> Vec<u8> {
        let mut response = Vec::new();
        for error in errors {
            response.put_i32(ERROR);
            response.put_u8(0);
            response.put_i32(*error);
            response.put_i32(*error);
        }
        put_header(&mut response, -1, true);
        response
    }

    #[test]
    fn a_transaction_fails_with_the_error_of_the_step_that_failed() {
        assert_eq!(error(&failed(&[OK, BAD_VERSION])), Some(BAD_VERSION));
        assert_eq!(error(&failed(&[NODE_EXISTS, NOT_TRIED])), Some(NODE_EXISTS));
        let mut checked = Vec::new();
        put_header(&mut checked, CHECK, false);
        assert_eq!(error(&checked), Some(OK));
        for wrong in [&failed(&[OK, BAD_VERSION])[..15], &failed(&[OK, NOT_TRIED])[..], &failed(&[])[..]] {
            assert_eq!(error(wrong), None, "{wrong:?}");
        }
    }

    #[test]
    fn a_step_names_the_version_that_was_read() {
        let end = b"\xff\xff\xff\xff\x01\xff\xff\xff\xff";
        // type, done, err, path "/k", version 2
        let check = b"\0\0\0\x0d\0\xff\xff\xff\xff\0\0\0\x02/k\0\0\0\x02";
        assert_eq!(request(&[Step::Check("k", 3)]), [check, &end[..]].concat());
        // type, done, err, path "/k", data "7", version 2
        let set = b"\0\0\0\x05\0\xff\xff\xff\xff\0\0\0\x02/k\0\0\0\x017\0\0\0\x02";
        assert_eq!(request(&[Step::Set("k", b"7", Some(3))]), [set, &end[..]].concat());
    }

    #[test]
    fn a_key_that_must_not_exist_is_created_and_deleted() {
        let created = request(&[Step::Create("k", b"")]);
        let created = &created[..created.len() - 9];
        // type, done, err, path "/k", version -1
        let deleted = b"\0\0\0\x02\0\xff\xff\xff\xff\0\0\0\x02/k\xff\xff\xff\xff";
        let end = b"\xff\xff\xff\xff\x01\xff\xff\xff\xff";
        assert_eq!(request(&[Step::Check("k", 0)]), [created, deleted, end].concat());
    }
}
