//! The numbers and times of files as programs see them, and the files of the machine that are inputs of the run.

use super::Kernel;
use crate::{Clock, clock::SECOND, digest, fingerprint::mix};
use nix::{
    libc::{S_IFMT, S_IFREG, S_IROTH},
    sys::memfd::{MFdFlags, memfd_create},
    time::ClockId,
};
use rustc_hash::{FxHashMap, FxHashSet};
use std::{
    fs::{self, File},
    io,
    os::{
        fd::{AsRawFd, OwnedFd},
        unix::{
            fs::{FileExt, MetadataExt},
            net::UnixDatagram,
        },
    },
};

/// The real numbers of a device and of a file on it.
pub type Inode = (u64, u64);

/// The hash of a longer input covers only its beginning and its length.
const HASHED_BYTES_MAX: u64 = 1 << 30;

/// The position of `st_blksize` among the words of a `struct stat`.
const BLOCK_SIZE: usize = 7;

pub struct Inodes {
    /// The real time of the start, in seconds and ns. Files that were changed before belong to the machine.
    start: [i64; 2],
    /// The devices whose files the real kernel numbers for the whole machine: pipes, sockets and the like.
    shared: Vec<u64>,
    anonymous: u64,
    pub proc: u64,
    /// The numbers that programs see, in the order of their first use. File 0 stands for the device.
    numbers: FxHashMap<Inode, i64>,
    numbered: i64,
    /// The times of the last access, modification and change of status, in ns.
    times: FxHashMap<Inode, [i64; 3]>,
    /// The links, the mode and the owners that a program has seen last. `chmod` and `chown` bypass the simulator.
    attributes: FxHashMap<Inode, [i64; 3]>,
    pub(super) inputs: FxHashSet<Inode>,
}

impl Inodes {
    pub(super) fn new() -> io::Result<Inodes> {
        let device = |file: OwnedFd| File::from(file).metadata().map(|status| status.dev());
        let anonymous = device(nix::sys::signalfd::SignalFd::new(&nix::sys::signal::SigSet::empty())?.into())?;
        let (pipe, socket) = (io::pipe()?.0.into(), UnixDatagram::unbound()?.into());
        let files = [pipe, socket, memfd_create(c"", MFdFlags::empty())?, File::open("/proc/self/ns/net")?.into()];
        let shared = files.into_iter().map(device).chain([Ok(anonymous)]).collect::<io::Result<_>>()?;
        // Files get their times from a clock that lags by some milliseconds.
        let start = ClockId::CLOCK_REALTIME.now()?;
        while ClockId::CLOCK_REALTIME_COARSE.now()? <= start {
            std::thread::sleep(std::time::Duration::from_millis(1));
        }
        let (start, proc) = ([start.tv_sec(), start.tv_nsec()], fs::metadata("/proc")?.dev());
        let (numbers, times, attributes, inputs) = Default::default();
        Ok(Inodes { start, shared, anonymous, proc, numbers, numbered: 1, times, attributes, inputs })
    }

    pub(super) fn is_anonymous(&self, device: u64) -> bool {
        device == self.anonymous
    }

    /// Forgets a file system, whose number the real kernel may give to another one.
    pub fn forget_device(&mut self, device: u64) {
        self.numbers.remove(&(device, 0));
        self.times.retain(|inode, _| inode.0 != device);
        self.attributes.retain(|inode, _| inode.0 != device);
    }

    pub fn number(&mut self, inode: Inode) -> i64 {
        *self.numbers.entry(inode).or_insert_with(|| {
            self.numbered += 1;
            self.numbered
        })
    }

    fn is_of_machine(&self, device: u64, mode: u32, changed: [i64; 2]) -> bool {
        mode & S_IFMT == S_IFREG && changed <= self.start && device != self.proc && !self.shared.contains(&device)
    }
}

impl Kernel {
    /// Changes a `struct stat` so that it is the same in each run.
    pub fn virtualize_status(&mut self, status: &mut [i64; 18]) {
        let inode @ (device, _) = (status[0] as u64, status[1] as u64);
        // Python compares the times of installed files with those in their compiled forms.
        let times = match self.inodes.is_of_machine(device, status[3] as u32, [status[13], status[14]]) {
            true => [[status[11], status[12]]; 3],
            false if device == self.inodes.proc => [[self.time(Clock::Wall) / SECOND, 0]; 3],
            false => {
                let links = if status[3] as u32 & S_IFMT == S_IFREG { status[2] } else { 0 };
                let attributes = [links, status[3], status[4]];
                if self.inodes.attributes.insert(inode, attributes).is_some_and(|seen| seen != attributes) {
                    self.times(inode)[2] = self.time(Clock::Wall);
                }
                self.times(inode).map(|time| [time.div_euclid(SECOND), time.rem_euclid(SECOND)])
            }
        };
        if self.appended.is_named(inode) {
            // The C library gives a stream a buffer of the size of a block, so it then keeps no line back.
            status[BLOCK_SIZE] = 1;
        }
        status[9..15].copy_from_slice(times.as_flattened());
        status[0] = self.inodes.number((device, 0));
        if device == self.inodes.proc {
            (status[1], status[2]) = (1, 1);
        } else if self.inodes.shared.contains(&device) {
            status[1] = self.inodes.number(inode);
        }
    }

    /// Returns the times of the last access, modification and change of status.
    pub fn times(&mut self, inode: Inode) -> &mut [i64; 3] {
        let now = self.time(Clock::Wall);
        self.inodes.times.entry(inode).or_insert([now; 3])
    }

    pub fn touch(&mut self, inode: Inode) {
        let now = self.time(Clock::Wall);
        self.times(inode)[1..].fill(now);
    }

    /// Adds a file to the inputs, if it is one of the machine.
    pub fn note_input(&mut self, file: &File) {
        let Ok(status) = file.metadata() else { return };
        if self.inodes.is_of_machine(status.dev(), status.mode(), [status.ctime(), status.ctime_nsec()])
            && self.inodes.inputs.insert((status.dev(), status.ino()))
            && let Ok(path) = fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd()))
        {
            // The hash of a private file would help to guess the password in it.
            let is_public = status.mode() & S_IROTH != 0;
            let hash = if is_public {
                hash_of(file, status.len())
            } else {
                mix(status.mtime() as u64, status.mtime_nsec() as u64)
            };
            self.recorder.so_far.inputs.insert(path.to_string_lossy().into_owned(), format!("{hash:016x}"));
        }
    }
}

fn hash_of(file: &File, length: u64) -> u64 {
    let mut block = vec![0; length.min(1 << 17) as usize];
    let mut hash = length;
    let mut offset = 0;
    while offset < HASHED_BYTES_MAX
        && let Ok(count @ 1..) = file.read_at(&mut block, offset)
    {
        hash = mix(hash, digest(&block[..count]));
        offset += count as u64;
    }
    hash
}
