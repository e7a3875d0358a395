//! Batches of records, in the format with the magic byte 2.

use std::{borrow::Cow, collections::BTreeSet, io::Read};
use whitewater_protocols::kafka::wire::{Reader, Writer};

const MAGIC: u8 = 2;
const COMPRESSION: i16 = 0b111;
const TRANSACTIONAL: i16 = 1 << 4;
const CONTROL: i16 = 1 << 5;
/// The key of a control record has a version, and then this type.
const COMMIT_MARKER: [u8; 2] = [0, 1];
/// Java's library for Snappy puts this text and two version numbers before its blocks.
const XERIAL: &[u8] = b"\x82SNAPPY\0";
/// No batch of a test is larger, so a damaged one cannot use up the memory.
const UNPACKED_BYTES_MAX: u64 = 64 << 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Producer {
    pub id: i64,
    pub epoch: i16,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    pub offset: i64,
    pub value: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Batch {
    /// The offset after its last one.
    pub end: i64,
    pub content: Content,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Content {
    Plain(Vec<Record>),
    OfTransaction { producer: i64, records: Vec<Record> },
    Marker { producer: i64, commits: bool },
}

/// `transaction` is the producer of a transaction, with the sequence number of the first value.
pub fn encode(values: &[String], transaction: Option<(Producer, i32)>, time_ms: i64) -> Vec<u8> {
    assert!(!values.is_empty(), "a broker refuses an empty batch");
    let writer = || Writer { bytes: Vec::new(), is_flexible: false };
    let (producer, sequence) = transaction.unwrap_or((Producer { id: -1, epoch: -1 }, -1));
    let (mut body, count) = (writer(), values.len() as i32);
    body.short(if transaction.is_some() { TRANSACTIONAL } else { 0 }).int(count - 1).long(time_ms).long(time_ms);
    body.long(producer.id).short(producer.epoch).int(sequence).int(count);
    for (delta, value) in (0..).zip(values) {
        let (mut record, no_key, no_headers) = (writer(), -1, 0);
        record.raw(&[0]).zigzag(0).zigzag(delta).zigzag(no_key);
        record.zigzag(value.len() as i64).raw(value.as_bytes()).zigzag(no_headers);
        body.zigzag(record.bytes.len() as i64).raw(&record.bytes);
    }
    let mut checked = writer();
    checked.int(-1).raw(&[MAGIC]).raw(&crc32c::crc32c(&body.bytes).to_be_bytes()).raw(&body.bytes);
    [&0_i64.to_be_bytes()[..], &checked.frame()].concat()
}

/// Returns `None` if a batch is damaged. A broker may cut the last one short, which is then left out.
pub fn decode(bytes: &[u8]) -> Option<Vec<Batch>> {
    let (mut reader, mut batches) = (Reader { bytes, is_flexible: false }, Vec::new());
    while let (Some(first), Some(size)) = (reader.long(), reader.int()) {
        let Some(bytes) = reader.take(usize::try_from(size).ok()?) else { break };
        batches.push(batch(first, Reader { bytes, is_flexible: false })?);
    }
    Some(batches)
}

fn batch(first: i64, mut reader: Reader<'_>) -> Option<Batch> {
    let (_leader_epoch, magic, checksum) = (reader.int()?, reader.byte()?, reader.int()?);
    if magic != MAGIC || checksum.cast_unsigned() != crc32c::crc32c(reader.bytes) {
        return None;
    }
    let (attributes, last_delta, _times) = (reader.short()?, reader.int()?, reader.take(16)?);
    let (producer, _epoch_and_sequence, count) = (reader.long()?, reader.take(6)?, reader.int()?);
    let unpacked = unpack(attributes & COMPRESSION, reader.bytes)?;
    let mut reader = Reader { bytes: &unpacked, is_flexible: false };
    let (mut records, mut commits) = (Vec::new(), false);
    for _ in 0..count {
        let mut record = Reader { bytes: field(&mut reader)?, is_flexible: false };
        let (_attributes, _time, delta) = (record.byte()?, record.zigzag()?, record.zigzag()?);
        commits = field(&mut record)?.ends_with(&COMMIT_MARKER);
        let value = String::from_utf8_lossy(field(&mut record)?).into_owned();
        records.push(Record { offset: first.checked_add(delta)?, value });
    }
    let content = if attributes & CONTROL != 0 {
        Content::Marker { producer, commits }
    } else if attributes & TRANSACTIONAL != 0 {
        Content::OfTransaction { producer, records }
    } else {
        Content::Plain(records)
    };
    Some(Batch { end: first.checked_add(i64::from(last_delta) + 1)?, content })
}

/// Returns the bytes behind a length. A null has none.
fn field<'a>(reader: &mut Reader<'a>) -> Option<&'a [u8]> {
    let length = reader.zigzag()?;
    reader.take(usize::try_from(length).unwrap_or(0))
}

fn unpack(compression: i16, bytes: &[u8]) -> Option<Cow<'_, [u8]>> {
    let stream: Box<dyn Read> = match compression {
        0 => return Some(Cow::Borrowed(bytes)),
        1 => Box::new(flate2::read::MultiGzDecoder::new(bytes)),
        2 => return unpack_snappy(bytes).map(Cow::Owned),
        3 => Box::new(lz4_flex::frame::FrameDecoder::new(bytes)),
        4 => Box::new(ruzstd::decoding::StreamingDecoder::new(bytes).ok()?),
        _ => return None,
    };
    let mut unpacked = Vec::new();
    stream.take(UNPACKED_BYTES_MAX).read_to_end(&mut unpacked).ok()?;
    Some(Cow::Owned(unpacked))
}

fn unpack_snappy(bytes: &[u8]) -> Option<Vec<u8>> {
    let mut unpacked = Vec::new();
    let mut add = |block: &[u8]| {
        let length = unpacked.len() + snap::raw::decompress_len(block).ok()?;
        if length as u64 > UNPACKED_BYTES_MAX {
            return None;
        }
        unpacked.extend(snap::raw::Decoder::new().decompress_vec(block).ok()?);
        Some(())
    };
    match bytes.strip_prefix(XERIAL) {
        None => add(bytes)?,
        Some(bytes) => {
            let mut reader = Reader { bytes, is_flexible: false };
            let _versions = reader.take(8)?;
            while !reader.bytes.is_empty() {
                let size = reader.count()?;
                add(reader.take(size)?)?;
            }
        }
    }
    Some(unpacked)
}

/// An entry of the list in a response to a fetch of committed records.
#[derive(Clone, Copy)]
pub struct Aborted {
    pub producer: i64,
    pub first_offset: i64,
}

/// Removes the records that a consumer has to skip in one response. Only the list says which those are: a marker of commit
/// proves nothing about them, and only one of abort ends them.
pub fn skip_aborted(batches: &mut [Batch], mut list: Vec<Aborted>) {
    let mut skipped = BTreeSet::new();
    for batch in batches {
        skipped.extend(list.extract_if(.., |it| it.first_offset < batch.end).map(|it| it.producer));
        match &mut batch.content {
            Content::Marker { producer, commits: false } => _ = skipped.remove(producer),
            Content::OfTransaction { producer, records } if skipped.contains(producer) => records.clear(),
            _ => {}
        }
    }
}

pub fn records(batches: Vec<Batch>) -> Vec<Record> {
    let of_batch = |batch: Batch| match batch.content {
        Content::Plain(records) | Content::OfTransaction { records, .. } => records,
        Content::Marker { .. } => Vec::new(),
    };
    batches.into_iter().flat_map(of_batch).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{collection::vec, prelude::*};

    fn at(offset: i64) -> Vec<Record> {
        vec![Record { offset, value: offset.to_string() }]
    }

    fn of(producer: i64, offset: i64) -> Content {
        Content::OfTransaction { producer, records: at(offset) }
    }

    fn marker(producer: i64, commits: bool) -> Content {
        Content::Marker { producer, commits }
    }

    /// `aborted` has the producer and the first offset of each entry.
    fn offsets_read(log: &[Content], aborted: &[(i64, i64)]) -> Vec<i64> {
        let mut batches = Vec::from_iter((1..).zip(log.to_vec()).map(|(end, content)| Batch { end, content }));
        let list = aborted.iter().map(|&(producer, first_offset)| Aborted { producer, first_offset });
        skip_aborted(&mut batches, list.collect());
        records(batches).into_iter().map(|record| record.offset).collect()
    }

    #[test]
    fn an_abort_concerns_only_its_producer_and_the_records_up_to_its_marker() {
        let first = [of(1, 0), of(2, 1), Content::Plain(at(2)), marker(1, false), of(1, 4), marker(1, true)];
        let log = [&first[..], &[marker(2, true), of(2, 7), marker(2, false)]].concat();
        assert_eq!(offsets_read(&log, &[(2, 7), (1, 0)]), [1, 2, 4]);
    }

    #[test]
    fn the_auditor_gets_what_a_consumer_gets_if_the_list_and_the_markers_disagree() {
        assert_eq!(offsets_read(&[of(1, 0), marker(1, false)], &[]), [0]);
        assert_eq!(offsets_read(&[of(1, 0), of(1, 1), marker(1, true)], &[(1, 0)]), [0; 0]);
    }

    proptest! {
        #[test]
        fn a_batch_is_read_as_it_was_written(values in vec(".{0,200}", 1..80), cut in 1_usize..60) {
            let bytes = encode(&values, None, 7);
            let written = (0..).zip(&values).map(|(offset, value)| Record { offset, value: value.clone() });
            let batch = Batch { end: values.len() as i64, content: Content::Plain(written.collect()) };
            prop_assert_eq!(decode(&[&bytes, &bytes[..bytes.len() - cut]].concat()), Some(vec![batch]));
        }

        #[test]
        fn any_bytes_with_a_right_checksum_are_read_or_refused(compression in 0_u8..6, rest in vec(any::<u8>(), 0..200)) {
            let body = [&[0, compression][..], &rest].concat();
            let checked = [&[0, 0, 0, 0, MAGIC][..], &crc32c::crc32c(&body).to_be_bytes(), &body].concat();
            let read = batch(0, Reader { bytes: &checked, is_flexible: false });
            prop_assert!(read.is_none() || rest.len() >= 38);
        }
    }
}
