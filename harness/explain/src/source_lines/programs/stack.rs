//! Prints its return addresses and its maps.

use std::hint::black_box;

unsafe extern "C" {
    fn backtrace(addresses: *mut usize, room: i32) -> i32;
}

#[inline(never)]
fn print_stack() {
    let mut addresses = [0; 32];
    // SAFETY: the array has that many elements.
    let count = unsafe { backtrace(addresses.as_mut_ptr(), 32) };
    addresses[..count as usize].iter().for_each(|address| print!("{address:x} "));
    println!("\n{}", std::fs::read_to_string("/proc/self/maps").unwrap());
}

#[inline(always)]
fn save() {
    print_stack(); // in save
    black_box(1);
}

#[inline(never)]
fn checkpoint() {
    save(); // in checkpoint
    black_box(2);
}

fn main() {
    checkpoint(); // in main
    black_box(3);
}
