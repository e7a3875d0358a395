//! The response with which a broker reports an error. Each partition of the request gets the same code.

use super::{
    Code, Request,
    wire::{Reader, Writer},
};

const UUID_BYTES: usize = 16;
/// The time for which a broker asks its client to wait, in ms.
const NO_THROTTLE: i32 = 0;
/// For an offset, an ID or an epoch.
const UNKNOWN: i16 = -1;

pub(super) struct Refusal<'a> {
    request: Reader<'a>,
    response: Writer,
    version: i16,
    code: i16,
}

/// Returns the whole frame of the response, or `None` if the frame of the request is malformed.
pub(super) fn response(request: &Request, frame: &[u8], code: Code) -> Option<Vec<u8>> {
    let layout = request.api.layout()?;
    let is_flexible = request.version >= layout.flexible_from;
    let mut refusal = Refusal {
        request: Reader { bytes: &frame[request.body..], is_flexible },
        response: Writer { bytes: Vec::new(), is_flexible },
        version: request.version,
        code: code.number,
    };
    refusal.response.int(request.correlation).end();
    (layout.refuse)(&mut refusal)?;
    Some(refusal.response.end().frame())
}

impl Refusal<'_> {
    fn throttle_from(&mut self, version: i16) {
        if self.version >= version {
            self.response.int(NO_THROTTLE);
        }
    }

    /// Begins a response that has one code.
    fn code_after_throttle_from(&mut self, version: i16) -> &mut Writer {
        self.throttle_from(version);
        self.response.short(self.code)
    }

    /// Writes an array with one element for each of the request.
    fn for_each(&mut self, element: impl Fn(&mut Self) -> Option<()>) -> Option<()> {
        let count = self.request.count()?;
        self.response.count(count);
        (0..count).try_for_each(|_| element(self))
    }

    /// `partition` gets what follows the index of a partition, and writes what follows it in the response.
    fn topics(&mut self, has_ids: bool, partition: impl Fn(&mut Self) -> Option<()>) -> Option<()> {
        self.for_each(|topic| {
            if has_ids {
                topic.response.raw(topic.request.take(UUID_BYTES)?);
            } else {
                topic.response.string(topic.request.string()??);
            }
            topic.for_each(|it| {
                it.response.int(it.request.int()?);
                partition(it)?;
                it.response.end();
                Some(())
            })?;
            topic.response.end();
            topic.request.end()
        })
    }

    /// `skipped` is the size of the fields between an offset and its metadata.
    fn offsets(&mut self, has_ids: bool, skipped: usize) -> Option<()> {
        self.topics(has_ids, |it| {
            it.request.take(size_of::<i64>() + skipped)?;
            it.request.string()?;
            it.response.short(it.code);
            it.request.end()
        })
    }

    /// Passes the generation of a group, and the name of its member.
    fn skip_member(&mut self, has_instance: bool) -> Option<()> {
        self.request.int()?;
        self.request.string()?;
        if has_instance {
            self.request.string()?;
        }
        Some(())
    }

    fn skip_producer(&mut self) -> Option<()> {
        self.request.take(size_of::<i64>() + size_of::<i16>()).map(drop)
    }
}

pub(super) fn produce(it: &mut Refusal<'_>) -> Option<()> {
    let _transaction_acks_and_timeout = (it.request.string()?, it.request.short()?, it.request.int()?);
    it.topics(it.version >= 13, |it| {
        let records = it.request.count()?;
        it.request.take(records)?;
        it.response.short(it.code).long(UNKNOWN.into()).long(UNKNOWN.into());
        if it.version >= 5 {
            it.response.long(UNKNOWN.into());
        }
        if it.version >= 8 {
            it.response.count(0).null_string();
        }
        it.request.end()
    })?;
    it.throttle_from(1);
    Some(())
}

pub(super) fn offset_commit(it: &mut Refusal<'_>) -> Option<()> {
    it.request.string()?;
    it.skip_member(it.version >= 7)?;
    if (2..=4).contains(&it.version) {
        let _retention = it.request.take(size_of::<i64>())?;
    }
    it.throttle_from(3);
    let timestamp_or_epoch = match it.version {
        1 => size_of::<i64>(),
        6.. => size_of::<i32>(),
        _ => 0,
    };
    it.offsets(it.version >= 10, timestamp_or_epoch)
}

pub(super) fn txn_offset_commit(it: &mut Refusal<'_>) -> Option<()> {
    let _transaction_and_group = (it.request.string()?, it.request.string()?);
    it.skip_producer()?;
    if it.version >= 3 {
        it.skip_member(true)?;
    }
    it.throttle_from(0);
    it.offsets(it.version >= 6, if it.version >= 2 { size_of::<i32>() } else { 0 })
}

pub(super) fn offset_fetch(it: &mut Refusal<'_>) -> Option<()> {
    it.throttle_from(3);
    match it.version {
        1 => {
            it.request.string()?;
            it.topics(false, |it| {
                it.response.long(UNKNOWN.into()).string(b"").short(it.code);
                Some(())
            })
        }
        ..8 => {
            it.response.count(0).short(it.code);
            Some(())
        }
        _ => it.for_each(|group| {
            group.response.string(group.request.string()??).count(0).short(group.code).end();
            if group.version >= 9 {
                let _member_and_epoch = (group.request.string()?, group.request.int()?);
            }
            for _ in 0..group.request.count()? {
                let _topic =
                    if group.version >= 10 { group.request.take(UUID_BYTES)? } else { group.request.string()?? };
                let partitions = group.request.count()?;
                group.request.take(partitions.checked_mul(size_of::<i32>())?)?;
                group.request.end()?;
            }
            group.request.end()
        }),
    }
}

pub(super) fn find_coordinator(it: &mut Refusal<'_>) -> Option<()> {
    let no_node = |response: &mut Writer| _ = response.int(UNKNOWN.into()).string(b"").int(UNKNOWN.into());
    if it.version < 4 {
        it.code_after_throttle_from(1);
        if it.version >= 1 {
            it.response.null_string();
        }
        no_node(&mut it.response);
        return Some(());
    }
    it.request.byte()?;
    it.throttle_from(1);
    it.for_each(|key| {
        no_node(key.response.string(key.request.string()??));
        key.response.short(key.code).null_string().end();
        Some(())
    })
}

pub(super) fn join_group(it: &mut Refusal<'_>) -> Option<()> {
    it.code_after_throttle_from(2).int(UNKNOWN.into());
    if it.version >= 7 {
        it.response.null_string().null_string();
    } else {
        it.response.string(b"");
    }
    let _leader = it.response.string(b"");
    if it.version >= 9 {
        let _skips_assignment = it.response.raw(&[0]);
    }
    let _group_and_timeouts = (it.request.string()?, it.request.take(if it.version >= 1 { 8 } else { 4 })?);
    it.response.string(it.request.string()??).count(0);
    Some(())
}

pub(super) fn heartbeat(it: &mut Refusal<'_>) -> Option<()> {
    it.code_after_throttle_from(1);
    Some(())
}

pub(super) fn leave_group(it: &mut Refusal<'_>) -> Option<()> {
    it.code_after_throttle_from(1);
    if it.version >= 3 {
        it.response.count(0);
    }
    Some(())
}

pub(super) fn sync_group(it: &mut Refusal<'_>) -> Option<()> {
    it.code_after_throttle_from(1);
    if it.version >= 5 {
        it.response.null_string().null_string();
    }
    it.response.count(0);
    Some(())
}

pub(super) fn consumer_group_heartbeat(it: &mut Refusal<'_>) -> Option<()> {
    const NO_ASSIGNMENT: u8 = 0xff;
    it.code_after_throttle_from(0).null_string().null_string().int(0).int(0).raw(&[NO_ASSIGNMENT]);
    Some(())
}

pub(super) fn init_producer_id(it: &mut Refusal<'_>) -> Option<()> {
    it.code_after_throttle_from(0).long(UNKNOWN.into()).short(UNKNOWN);
    if it.version >= 6 {
        it.response.long(UNKNOWN.into()).short(UNKNOWN);
    }
    Some(())
}

pub(super) fn add_partitions(it: &mut Refusal<'_>) -> Option<()> {
    // Only brokers send the later versions.
    if it.version >= 4 {
        it.code_after_throttle_from(0).count(0);
        return Some(());
    }
    it.request.string()?;
    it.skip_producer()?;
    it.throttle_from(0);
    it.topics(false, |it| {
        it.response.short(it.code);
        Some(())
    })
}

pub(super) fn add_offsets(it: &mut Refusal<'_>) -> Option<()> {
    it.code_after_throttle_from(0);
    Some(())
}

pub(super) fn end_txn(it: &mut Refusal<'_>) -> Option<()> {
    it.code_after_throttle_from(0);
    if it.version >= 5 {
        it.response.long(UNKNOWN.into()).short(UNKNOWN);
    }
    Some(())
}
