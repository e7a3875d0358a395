//! Native asynchronous I/O on files: io_setup(2), io_submit(2), io_getevents(2) and their relatives.
//!
//! io_submit(2) copies the bytes of a read or a write at once, as Linux does for files in its cache. The request is complete
//! when the same work as a call would be: after its sync, and after the answer of the disk's watcher. So the thread goes on
//! meanwhile, requests end in any order, and a power failure can come in between.
//!
//! On Linux, the ID of a context is the address of a ring of events, which libaio reads if it begins with a magic number.
//! Here, the ID is the address of a page of zeros, so libaio makes the call.

use super::{
    argument::registers,
    content::Written,
    disk::Asker,
    error,
    signal::SignalSet,
    sync::Scope,
    timeout::Timeout,
    transfer::{ReadWriteFlags, Transfer},
};
use crate::{
    kernel::{Descriptor, FileId, Kernel, Kind, Progress, Question, Reply, Stop},
    linux::{Buffers, Pointer, Tid, aio::*, descriptor, page_bytes},
};
use nix::{errno::Errno, libc::*};
use std::{
    collections::{BTreeMap, VecDeque},
    mem,
    os::unix::fs::FileExt,
};

/// The default of `fs.aio-max-nr`.
const EVENTS_MAX: u32 = 65536;
/// Linux gives a context room for twice the events that were asked for, and for at least so many.
const CAPACITY_MIN: usize = 120;
/// No thread has such an ID: it is PID_MAX_LIMIT of Linux.
const FIRST_TICKET: u32 = 1 << 22;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct ContextId {
    pid: Tid,
    address: u64,
}

#[derive(Default)]
pub struct Aio {
    contexts: BTreeMap<ContextId, Context>,
    /// The requests that are not complete, by their tickets. Each belongs to one of the contexts.
    pending: BTreeMap<u32, Request>,
    /// The number of requests so far.
    submitted: u32,
}

#[derive(Default)]
struct Context {
    /// The limit for the pending requests and the events together.
    capacity: usize,
    pending: usize,
    events: VecDeque<io_event>,
    waiters: Vec<Tid>,
}

struct Request {
    context: ContextId,
    /// The event, unless the answer is an error.
    event: io_event,
    /// The eventfd that counts the completion. The request has a reference to it.
    counter: Option<FileId>,
}

impl Kernel {
    pub(super) fn sys_io_setup(&mut self, events: u32, result: Pointer<u64>) -> Reply {
        if self.memory.read(result)? != 0 || events == 0 {
            return error(EINVAL);
        }
        if events > EVENTS_MAX {
            return error(EAGAIN);
        }
        let page = registers![0, page_bytes(), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0];
        let id = ContextId { pid: self.thread().pid, address: self.execute(SYS_mmap, page)? as u64 };
        self.memory.write(result, &id.address)?;
        self.remove_context(id);
        let capacity = CAPACITY_MIN.max(2 * events as usize);
        self.aio.contexts.insert(id, Context { capacity, ..Context::default() });
        Ok(0)
    }

    /// Waits for the pending requests, whatever signals come.
    pub(super) fn sys_io_destroy(&mut self, address: u64) -> Reply {
        let id = self.find_context(address)?;
        if self.context(id).pending > 0 {
            self.await_context(id);
            return Err(Stop::Park);
        }
        self.remove_context(id);
        self.execute(SYS_munmap, registers![address, page_bytes()])
    }

    /// Linux cannot cancel a request for a file either.
    pub(super) fn sys_io_cancel(&mut self, _context: u64, request: Pointer<iocb>) -> Reply {
        self.memory.read(request)?;
        error(EINVAL)
    }

    pub(super) fn sys_io_submit(&mut self, address: u64, count: i64, requests: Pointer<u64>) -> Reply {
        let count = usize::try_from(count).map_err(|_| Errno::EINVAL)?;
        let id = self.find_context(address)?;
        let first = if let Progress::Submitted(done) = self.call.progress { done } else { 0 };
        for done in first..count {
            self.call.progress = Progress::Submitted(done);
            let request = self.memory.read(requests.element(done)).map_err(Stop::from);
            match request.and_then(|request| self.submit(id, Pointer::new(request))) {
                Err(Stop::Error(_)) if done > 0 => return self.progress(done),
                reply => reply?,
            }
            // An answer holds for one request.
            self.call.question = Question::NotAsked;
        }
        self.progress(count)
    }

    /// Fails if the request is not valid. An error of its work is in its event.
    fn submit(&mut self, id: ContextId, pointer: Pointer<iocb>) -> Reply<()> {
        let control = self.memory.read(pointer)?;
        let context = self.context(id);
        if context.pending + context.events.len() >= context.capacity {
            return error(EAGAIN);
        }
        let (file, _) = self.find(Descriptor(control.aio_fildes as i32))?;
        let counter = match control.aio_flags & IOCB_FLAG_RESFD {
            0 => None,
            _ => match self.find(Descriptor(control.aio_resfd as i32))? {
                (counter, Kind::Counter { .. }) => Some(counter),
                _ => return error(EINVAL),
            },
        };
        // The submitting thread may end before the request does.
        let asker = Asker { ticket: FIRST_TICKET + self.aio.submitted % (u32::MAX / 4), thread: id.pid };
        let work = match control.aio_lio_opcode {
            IOCB_CMD_PREAD | IOCB_CMD_PREADV => {
                let transfer = self.transfer_of_request(file, &control, O_WRONLY)?;
                self.read_for_request(file, &transfer).map(Written::Complete)
            }
            IOCB_CMD_PWRITE | IOCB_CMD_PWRITEV => {
                let transfer = self.transfer_of_request(file, &control, O_RDONLY)?;
                self.write_for_request(file, &transfer, asker)
            }
            IOCB_CMD_FSYNC | IOCB_CMD_FDSYNC => Ok(self.sync_for_request(file, &control, asker)?),
            IOCB_CMD_POLL => {
                // Linux has this command since 4.18, so programs try it first.
                self.note_missing_call("io_submit with IOCB_CMD_POLL".to_owned());
                return error(EINVAL);
            }
            _ => return error(EINVAL),
        };
        let work = match work {
            Err(Stop::Error(error)) => Written::Complete(-(error as i64)),
            work => work?,
        };

        let (Written::Complete(res) | Written::Pending(res)) = work;
        let event = io_event { data: control.aio_data, obj: pointer.address(), res, res2: 0 };
        counter.inspect(|counter| self.retain(*counter));
        self.context(id).pending += 1;
        self.aio.submitted = self.aio.submitted.wrapping_add(1);
        let earlier = self.aio.pending.insert(asker.ticket, Request { context: id, event, counter });
        assert!(earlier.is_none(), "each pending request has its own ticket");
        if let Written::Complete(_) = work {
            self.complete_request(asker.ticket, Ok(()));
        }
        Ok(())
    }

    /// Checks a read or a write. A file with the access mode `wrong_mode` does not allow it.
    fn transfer_of_request(&mut self, file: FileId, control: &iocb, wrong_mode: i32) -> Reply<Transfer> {
        // No request waits for a lock or for space on a disk, so RWF_NOWAIT always holds.
        let flags = ReadWriteFlags::from_bits_retain(control.aio_rw_flags & !RWF_NOWAIT);
        let file_flags = descriptor::flags(&self.file(file).duplicate);
        if file_flags & O_ACCMODE == wrong_mode || file_flags & O_PATH != 0 {
            return error(EBADF);
        }
        if !matches!(self.file(file).kind, Kind::Private(_) | Kind::Plain) {
            return Err(Stop::Unsupported("for a pipe, a socket or a device"));
        }
        let length = control.aio_nbytes as usize;
        let buffers = match control.aio_lio_opcode {
            IOCB_CMD_PREADV | IOCB_CMD_PWRITEV => self.memory.read_buffers(Pointer::new(control.aio_buf), length)?,
            _ => Buffers::single(Pointer::new(control.aio_buf), length),
        };
        let offset = u64::try_from(control.aio_offset).map_err(|_| Errno::EINVAL)?;
        Transfer::new(Descriptor(control.aio_fildes as i32), buffers).at(offset).with_mode(flags)
    }

    fn read_for_request(&mut self, file: FileId, transfer: &Transfer) -> Reply {
        let mut bytes = vec![0; transfer.buffers.length()];
        let count = self.file(file).duplicate.read_at(&mut bytes, transfer.offset.expect("a request has an offset"))?;
        self.memory.scatter(&transfer.buffers, &bytes[..count])?;
        Ok(count as i64)
    }

    fn write_for_request(&mut self, file: FileId, transfer: &Transfer, asker: Asker) -> Reply<Written> {
        if let Kind::Private(inode) = self.file(file).kind {
            return self.begin_write(file, inode, transfer, asker);
        }
        let bytes = self.outgoing(transfer, usize::MAX)?;
        self.record_output(&bytes);
        let count = self.file(file).duplicate.write_at(&bytes, transfer.offset.expect("a request has an offset"))?;
        Ok(Written::Complete(count as i64))
    }

    fn sync_for_request(&mut self, file: FileId, control: &iocb, asker: Asker) -> Reply<Written> {
        if control.aio_buf != 0 || control.aio_offset != 0 || control.aio_nbytes != 0 || control.aio_rw_flags != 0 {
            return error(EINVAL);
        }
        match self.file(file).kind {
            Kind::Private(inode) => {
                self.begin_sync(Scope::of_file(inode, control.aio_lio_opcode == IOCB_CMD_FDSYNC), asker);
                Ok(Written::Pending(0))
            }
            Kind::Plain => Ok(self.file(file).duplicate.sync_all().map(|()| Written::Complete(0))?),
            _ => error(EINVAL),
        }
    }

    /// Gives a request its event, unless its process has ended.
    pub(super) fn complete_request(&mut self, ticket: u32, answer: Result<(), Errno>) {
        let Some(mut request) = self.aio.pending.remove(&ticket) else { return };
        if let Err(error) = answer {
            request.event.res = -(error as i64);
        }
        let context = self.context(request.context);
        context.pending -= 1;
        context.events.push_back(request.event);
        assert!(context.pending + context.events.len() <= context.capacity);
        for tid in mem::take(&mut context.waiters) {
            self.wake(tid);
        }
        if let Some(counter) = request.counter {
            self.file(counter).count = self.file(counter).count.saturating_add(1);
            self.notify(counter, POLLIN);
            self.release(counter);
        }
    }

    pub(super) fn sys_io_getevents(
        &mut self,
        address: u64,
        least: i64,
        most: i64,
        events: Pointer<io_event>,
        timeout: Option<Pointer<timespec>>,
    ) -> Reply {
        self.sys_io_pgetevents(address, least, most, events, timeout, None)
    }

    pub(super) fn sys_io_pgetevents(
        &mut self,
        address: u64,
        least: i64,
        most: i64,
        events: Pointer<io_event>,
        timeout: Option<Pointer<timespec>>,
        mask: Option<Pointer<iovec>>,
    ) -> Reply {
        let mask: Option<Pointer<SignalSet>> = self.indirect_mask(mask)?;
        let id = self.find_context(address)?;
        if !(0..=most).contains(&least) {
            return error(EINVAL);
        }
        // With a minimum of 0, the call never waits.
        self.limit(if least == 0 { Timeout::Milliseconds(0) } else { Timeout::Timespec(timeout) })?;
        let count = self.context(id).events.len().min(most as usize);
        if count < least.max(1) as usize {
            self.await_context(id);
            match self.wait_with_mask(mask) {
                // After a timeout or a signal, the call returns the events that there are.
                Err(Stop::Signal(_)) if count > 0 => {}
                waited => waited?,
            }
        }
        if count == 0 {
            return Ok(0);
        }
        let taken = Vec::from_iter(self.context(id).events.range(..count).copied());
        self.memory.write_array(events, &taken)?;
        self.context(id).events.drain(..count);
        self.progress(count)
    }

    /// Ends the contexts of a process that has ended, or that has loaded another program.
    pub fn remove_contexts(&mut self, pid: Tid) {
        for id in Vec::from_iter(self.aio.contexts.keys().copied().filter(|id| id.pid == pid)) {
            self.remove_context(id);
        }
    }

    /// The threads that wait for its events then get EINVAL.
    fn remove_context(&mut self, id: ContextId) {
        let Some(context) = self.aio.contexts.remove(&id) else { return };
        let tickets = self.aio.pending.iter().filter(|(_, request)| request.context == id).map(|(ticket, _)| *ticket);
        for ticket in Vec::from_iter(tickets) {
            if let Some(Request { counter: Some(counter), .. }) = self.aio.pending.remove(&ticket) {
                self.release(counter);
            }
        }
        for tid in context.waiters {
            self.wake(tid);
        }
    }

    fn find_context(&mut self, address: u64) -> Reply<ContextId> {
        let id = ContextId { pid: self.thread().pid, address };
        if self.aio.contexts.contains_key(&id) { Ok(id) } else { error(EINVAL) }
    }

    fn context(&mut self, id: ContextId) -> &mut Context {
        self.aio.contexts.get_mut(&id).expect("a context outlives its requests")
    }

    /// Wakes the current thread at the next event of a context, or at its end.
    fn await_context(&mut self, id: ContextId) {
        let tid = self.current;
        let waiters = &mut self.context(id).waiters;
        if !waiters.contains(&tid) {
            waiters.push(tid);
        }
    }
}
