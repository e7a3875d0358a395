//! The objects of System V in the IPC namespace of this process.

use nix::{errno::Errno, libc::*};
use std::{fs, io, mem, ptr, slice};

/// The bit in the mode of a segment that ends with its last attachment.
const SHM_DEST: u16 = 0o1000;

#[derive(Clone, Copy)]
pub enum Family {
    Segments,
    Semaphores,
    Queues,
}

impl Family {
    pub fn ids(self) -> io::Result<Vec<i32>> {
        let table = fs::read_to_string(match self {
            Family::Segments => "/proc/sysvipc/shm",
            Family::Semaphores => "/proc/sysvipc/sem",
            Family::Queues => "/proc/sysvipc/msg",
        })?;
        Ok(table.lines().filter_map(|line| line.split_whitespace().nth(1)?.parse().ok()).collect())
    }

    pub fn remove(self, id: i32) -> Result<(), Errno> {
        // SAFETY: this command uses no memory.
        let result = unsafe {
            match self {
                Family::Segments => shmctl(id, IPC_RMID, ptr::null_mut()),
                Family::Semaphores => semctl(id, 0, IPC_RMID),
                Family::Queues => msgctl(id, IPC_RMID, ptr::null_mut()),
            }
        };
        Errno::result(result).map(drop)
    }
}

/// The description of a segment of shared memory.
pub struct Segment {
    pub id: i32,
    status: shmid_ds,
}

impl Segment {
    pub fn of(id: i32) -> Result<Segment, Errno> {
        // SAFETY: zeros are a valid status, and the kernel writes one.
        unsafe {
            let mut status = mem::zeroed();
            Errno::result(shmctl(id, IPC_STAT, &mut status)).map(|_| Segment { id, status })
        }
    }

    pub fn bytes(&self) -> usize {
        self.status.shm_segsz
    }

    pub fn is_removed(&self) -> bool {
        u64::from(self.status.shm_perm.mode) & u64::from(SHM_DEST) != 0
    }

    /// Creates an empty segment with this ID, key, size, owner and mode.
    pub fn create(&self) -> io::Result<()> {
        fs::write("/proc/sys/kernel/shm_next_id", self.id.to_string())?;
        // SAFETY: the first call takes numbers, and the second reads a status.
        unsafe {
            Errno::result(shmget(self.status.shm_perm.__key, self.bytes(), IPC_CREAT | IPC_EXCL))?;
            Errno::result(shmctl(self.id, IPC_SET, &mut { self.status }))?;
        }
        Ok(())
    }

    /// No process that has attached the segment may run meanwhile.
    pub fn with_content<T>(&self, action: impl FnOnce(&mut [u8]) -> T) -> Result<T, Errno> {
        let bytes = Segment::of(self.id)?.bytes();
        // SAFETY: the kernel maps so many bytes, and the slice ends before the map.
        unsafe {
            let start = Errno::result(shmat(self.id, ptr::null(), 0))?;
            let result = action(slice::from_raw_parts_mut(start.cast(), bytes));
            shmdt(start);
            Ok(result)
        }
    }
}
