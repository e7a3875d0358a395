//! The code that replaces the functions of the vDSO. It asks the kernel for the true time, and returns the time that the
//! clock of the node shows then.
//!
//! The code begins with the positions of its functions. Then follow its parameters: a counter, and the
//! `Times` of the clock. The counter is odd during a change, and functions wait for its end. If the counter has
//! changed while a function read the times, the function starts again.

/// The positions of the parameters.
pub const COUNTER: u64 = 24;
pub const TIMES: u64 = COUNTER + 8;

/// Returns the code for this processor, if there is any.
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
pub fn code() -> Option<&'static [u8]> {
    unsafe extern "C" {
        static WHITEWATER_CLOCK: u8;
        static WHITEWATER_CLOCK_END: u8;
    }
    let (start, end) = (&raw const WHITEWATER_CLOCK, &raw const WHITEWATER_CLOCK_END);
    // SAFETY: the assembly in `cpu/` places both symbols around the code, in memory that is never written.
    Some(unsafe { std::slice::from_raw_parts(start, end.addr() - start.addr()) })
}

#[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
pub fn code() -> Option<&'static [u8]> {
    None
}
