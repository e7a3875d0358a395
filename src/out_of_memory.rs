//! Ends the program with a message and an exit code if the operating system refuses more memory. The default would be
//! SIGABRT.

use crate::exit::Exit;
use node::allocator::Allocator;
use std::{
    alloc::{GlobalAlloc, Layout},
    io,
    sync::atomic::{AtomicU8, Ordering},
};

/// The exit code for this case. The default, 255, means that the machine failed.
static CODE: AtomicU8 = AtomicU8::new(255);

/// Sets the exit code for the case that there is no more memory.
pub fn exits_with(exit: Exit) {
    CODE.store(exit.code(), Ordering::Relaxed);
}

/// The allocator of the program.
pub struct Reporting;

// The trait `GlobalAlloc` is unsafe. This implementation passes each call unchanged to `Allocator`.
#[allow(unsafe_code)]
unsafe impl GlobalAlloc for Reporting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        granted(unsafe { Allocator.alloc(layout) })
    }
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        granted(unsafe { Allocator.alloc_zeroed(layout) })
    }
    unsafe fn realloc(&self, old: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        granted(unsafe { Allocator.realloc(old, layout, size) })
    }
    unsafe fn dealloc(&self, old: *mut u8, layout: Layout) {
        unsafe { Allocator.dealloc(old, layout) }
    }
}

fn granted(memory: *mut u8) -> *mut u8 {
    if memory.is_null() {
        give_up();
    }
    memory
}

/// Ends the program. This function must not allocate, nor wait for a lock that the allocating thread may hold.
#[cold]
#[allow(unsafe_code)]
fn give_up() -> ! {
    let _ = nix::unistd::write(io::stderr(), b"error: no more memory is granted, by `ulimit -v` or by the machine\n");
    unsafe { nix::libc::_exit(CODE.load(Ordering::Relaxed).into()) }
}
