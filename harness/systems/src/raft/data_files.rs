//! The files of a node, and the parts of them that matter to faults.

use super::RaftSystem;
use crate::system::DataFiles;
use std::{
    fs, io,
    ops::Range,
    path::{Path, PathBuf},
};

/// The length of the header of a log segment. The header has a checksum of its own. Damage to the records after it can
/// look like an incomplete write.
const HEADER_BYTES: u64 = 80;
/// The position in the header of the index of the last entry in the snapshot that the log begins after, or 0 if there is
/// none. The entry's term follows. Both are little-endian.
const SNAPSHOT_AT: usize = 56;
/// The position in the header of the sequence of the first record. A batch has the number of its first record.
const FIRST_SEQUENCE_AT: usize = 12;
/// The header of a record: its length, its first bytes, and the positions of two of its fields.
const RECORD_HEADER_BYTES: usize = 32;
const RECORD_MAGIC: &[u8] = b"WWR";
const BODY_LENGTH: Range<usize> = 4..8;
const BATCH_AT: usize = 20;

impl DataFiles for RaftSystem {
    /// The parts are `snapshot`, `identity`, `header` (of the newest log segment), `middle` (the first half of the
    /// records in that segment, without their last batch) and `records` (all of them). If the log needs no snapshot, `snapshot` stands for the
    /// header. A newer snapshot that the log does not need yet is of no importance.
    fn locate(&self, data: &Path, part: &str) -> io::Result<(PathBuf, Range<u64>)> {
        let missing = || io::Error::new(io::ErrorKind::NotFound, format!("there is no {part}"));
        let log = newest(data, "wal-", ".log")?;
        let (path, is_log) = match (part, &log) {
            ("identity", _) => (data.join("identity"), false),
            ("snapshot", Some(path)) => match snapshot_before(&fs::read(path)?) {
                Some(name) => (data.join(name), false),
                None => (path.clone(), true),
            },
            _ => (log.ok_or_else(missing)?, true),
        };
        let bytes = fs::read(&path)?;
        // The zeros at the end of a log file do not belong to its records.
        let used = bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last as u64 + 1);
        let header = HEADER_BYTES.min(used);
        let range = match part {
            _ if !is_log => 0..bytes.len() as u64,
            "records" => header..used,
            "middle" => header..HEADER_BYTES.midpoint(used).min(last_batch(&bytes)),
            _ => 0..header,
        };
        if range.is_empty() { Err(missing()) } else { Ok((path, range)) }
    }
}

/// Returns the position of the last records in a segment that were synced together. Damage to them looks like an incomplete
/// write.
fn last_batch(segment: &[u8]) -> u64 {
    let (mut at, mut last) = (HEADER_BYTES as usize, (0, None));
    while let Some(header) = segment.get(at..at + RECORD_HEADER_BYTES).filter(|header| header.starts_with(RECORD_MAGIC))
    {
        let batch = number(header, BATCH_AT);
        // A file that is used again has older records after its own.
        if batch < number(segment, FIRST_SEQUENCE_AT) {
            break;
        }
        if last.1 != batch {
            last = (at as u64, batch);
        }
        at += RECORD_HEADER_BYTES + u32::from_le_bytes(header[BODY_LENGTH].try_into().expect("four bytes")) as usize;
    }
    last.0
}

/// Returns the name of the snapshot that the log begins after, according to the header of its newest segment.
fn snapshot_before(segment: &[u8]) -> Option<String> {
    let (index, term) = (number(segment, SNAPSHOT_AT)?, number(segment, SNAPSHOT_AT + 8)?);
    (index > 0).then(|| format!("snapshot-{index:020}-{term:020}.snap"))
}

fn number(bytes: &[u8], at: usize) -> Option<u64> {
    Some(u64::from_le_bytes(*bytes.get(at..)?.first_chunk()?))
}

/// Returns the last file, in alphabetical order, whose name begins and ends in this way.
fn newest(data: &Path, prefix: &str, suffix: &str) -> io::Result<Option<PathBuf>> {
    let mut newest = None;
    for entry in fs::read_dir(data)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if entry.file_type()?.is_file() && name.starts_with(prefix) && name.ends_with(suffix) {
            newest = newest.max(Some(entry.path()));
        }
    }
    Ok(newest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_part_is_found_in_the_newest_file_that_has_it() {
        let folder = tempfile::tempdir().expect("a folder");
        let locate = |part: &str| {
            let (path, range) = RaftSystem.locate(folder.path(), part)?;
            let name = path.file_name().expect("a name").to_string_lossy().into_owned();
            Ok::<_, io::Error>((name, range))
        };
        let write = |name: &str, bytes: &[u8]| fs::write(folder.path().join(name), bytes).expect("a file");
        assert!(locate("header").is_err() && locate("identity").is_err());
        let segment = |snapshot: u8| {
            let mut segment = [vec![7; 200], vec![0; 1000]].concat();
            segment[SNAPSHOT_AT..SNAPSHOT_AT + 16].fill(0);
            (segment[SNAPSHOT_AT], segment[SNAPSHOT_AT + 8]) = (snapshot, 1);
            segment
        };
        write("wal-1.log", &[7; 300]);
        write("wal-2.log", &segment(0));
        let (needed, newer) = ("snapshot-00000000000000000002-00000000000000000001.snap", "snapshot-3.snap");
        write(needed, &[1; 50]);
        write(newer, &[2; 60]);
        assert_eq!(locate("snapshot").expect("the header"), ("wal-2.log".to_owned(), 0..80));
        write("identity", b"node n1");
        write("wal-2.log", &segment(2));
        for (part, name, range) in [
            ("snapshot", needed, 0..50),
            ("identity", "identity", 0..7),
            ("header", "wal-2.log", 0..80),
            ("records", "wal-2.log", 80..200),
        ] {
            assert_eq!(locate(part).expect(part), (name.to_owned(), range));
        }
        let record = |batch: u8| [&b"WWR\x01\x08\0\0\0"[..], &[7; 12], &[batch; 8], &[7; 12]].concat();
        for (batches, middle) in [
            ([7, 8, 9, 10], Some(80..160)),
            ([7, 8, 8, 8], Some(80..120)),
            ([7; 4], None),
            ([7, 8, 3, 4], Some(80..120)),
            ([1, 2, 3, 4], None),
        ] {
            write("wal-2.log", &[vec![7; 80], batches.map(record).concat()].concat());
            assert_eq!(locate("middle").ok().map(|(_, range)| range), middle);
        }
        write("wal-3.log", &[7; 80]);
        assert!(locate("records").is_err(), "there are none in the newest file");
    }
}
