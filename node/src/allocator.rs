//! The memory allocator of a node: mimalloc.
//!
//! The allocator of the C library postpones work on freed memory until a later allocation. After millions of keys were
//! removed, one allocation in the driver's thread took most of a second, and the node lost its leadership.

use mimalloc::{MiMalloc, option_set, sys};
use nix::sys::resource::{RLIM_INFINITY, Resource, getrlimit};
use std::{
    alloc::{GlobalAlloc, Layout, System},
    io,
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

/// How often unused memory is returned to the operating system.
const RETURN_INTERVAL: Duration = Duration::from_secs(5);

static USES_MIMALLOC: AtomicBool = AtomicBool::new(false);

/// The global allocator for a program that may run a node. It is the system's allocator until a node starts: mimalloc
/// reserves address space far ahead, which would mislead commands that plan their work by `ulimit -v`.
pub struct Allocator;

/// Switches to mimalloc, and starts the thread that returns unused memory.
pub(crate) fn start() -> io::Result<()> {
    // Returning a gigabyte takes 100 ms. By default, any thread that allocates may have to do that.
    option_set(sys::mi_option_purge_delay, (20 * RETURN_INTERVAL).as_millis() as _);
    // The first use of a huge page takes milliseconds. The node also works if they cannot be switched off.
    let _ = nix::sys::prctl::set_thp_disable(true);
    USES_MIMALLOC.store(true, Ordering::Relaxed);
    let return_memory = || {
        loop {
            std::thread::sleep(RETURN_INTERVAL);
            mimalloc::collect(true);
        }
    };
    std::thread::Builder::new().name("return-memory".to_owned()).spawn(return_memory).map(drop)
}

/// Switches to mimalloc for a command that makes millions of small values, unless `ulimit` limits the address space.
#[doc(hidden)]
pub fn prefer_speed() {
    let is_unlimited = |resource| getrlimit(resource).is_ok_and(|(soft, _)| soft == RLIM_INFINITY);
    if is_unlimited(Resource::RLIMIT_AS) && is_unlimited(Resource::RLIMIT_DATA) {
        USES_MIMALLOC.store(true, Ordering::Relaxed);
    }
}

#[inline]
fn uses_mimalloc() -> bool {
    USES_MIMALLOC.load(Ordering::Relaxed)
}

/// Returns whether mimalloc made this allocation. A thread that has received such a pointer also sees the switch.
#[inline]
#[allow(unsafe_code)]
fn is_from_mimalloc(memory: *mut u8) -> bool {
    // This function accepts any pointer.
    uses_mimalloc() && unsafe { sys::mi_any_heap_contains(memory.cast()) }
}

// The trait is unsafe. Each call goes unchanged to one of two allocators, and memory returns to the one that gave it.
#[allow(unsafe_code)]
unsafe impl GlobalAlloc for Allocator {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        unsafe { if uses_mimalloc() { MiMalloc.alloc(layout) } else { System.alloc(layout) } }
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        unsafe { if uses_mimalloc() { MiMalloc.alloc_zeroed(layout) } else { System.alloc_zeroed(layout) } }
    }

    #[inline]
    unsafe fn realloc(&self, old: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        unsafe {
            if is_from_mimalloc(old) { MiMalloc.realloc(old, layout, size) } else { System.realloc(old, layout, size) }
        }
    }

    #[inline]
    unsafe fn dealloc(&self, old: *mut u8, layout: Layout) {
        unsafe { if is_from_mimalloc(old) { MiMalloc.dealloc(old, layout) } else { System.dealloc(old, layout) } }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[global_allocator]
    static ALLOCATOR: Allocator = Allocator;

    #[test]
    fn memory_from_before_the_switch_stays_with_its_allocator() {
        let buffers = || [1, 5000, 1 << 20, 1 << 26].map(|bytes| vec![0; bytes]);
        let before = buffers();
        start().unwrap();
        for (buffers, expected) in [(before, false), (buffers(), true)] {
            for mut buffer in buffers {
                assert_eq!(is_from_mimalloc(buffer.as_mut_ptr()), expected);
                buffer[0] = 7;
                buffer.reserve(1000);
                assert_eq!((is_from_mimalloc(buffer.as_mut_ptr()), buffer[0]), (expected, 7));
            }
        }
    }
}
