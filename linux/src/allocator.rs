//! Settings of the C library's allocator.

/// Lets glibc map each allocation of at least this size by itself, so that its pages take memory only when they are used.
/// By default, glibc raises this limit whenever such an allocation is freed.
pub fn map_from(bytes: i32) {
    // SAFETY: the calls only change limits of the allocator, under its lock.
    #[cfg(target_env = "gnu")]
    unsafe {
        nix::libc::mallopt(nix::libc::M_MMAP_THRESHOLD, bytes);
        nix::libc::mallopt(nix::libc::M_TRIM_THRESHOLD, 2 * bytes);
    }
}
