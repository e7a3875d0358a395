//! Translates the real numbers of files to those that they would have in a run without checkpoints.
//!
//! Linux lets no program choose an inode number or a time of change, so a restored file has other ones. This table
//! describes the real kernel. So it is outside of [`Kernel`](super::Kernel), and a restore does not take it back.

use super::Inode;
use rustc_hash::FxHashMap;
use std::cell::RefCell;

/// A time in seconds and ns.
pub type RealTime = (i64, i64);

#[derive(Default)]
pub struct Device {
    /// The files that stand for earlier ones, by their real numbers.
    pub aliases: FxHashMap<u64, Inode>,
    /// In rising order. tmpfs counts its files, and never uses a number twice.
    pub shifts: Vec<Shift>,
    /// The files of the machine that a restore has touched, by their translated numbers, each with its real time of change.
    pub unchanged: FxHashMap<u64, RealTime>,
    /// The blocks of deleted files that only the templates of other checkpoints have mapped.
    pub surplus_blocks: u64,
}

/// The real numbers from `real` on stand for those from `translated` on.
pub struct Shift {
    pub real: u64,
    pub translated: u64,
}

thread_local! {
    static DEVICES: RefCell<FxHashMap<u64, Device>> = RefCell::default();
}

fn look_up<T>(device: u64, read: impl FnOnce(&Device) -> Option<T>) -> Option<T> {
    DEVICES.with_borrow(|devices| read(devices.get(&device)?))
}

pub fn translate(device: u64, number: u64) -> Inode {
    let translated = look_up(device, |Device { aliases, shifts, .. }| {
        if let Some(inode) = aliases.get(&number) {
            return Some(*inode);
        }
        let shift = shifts[..shifts.partition_point(|shift| shift.real <= number)].last()?;
        Some(Inode { device, number: number - shift.real + shift.translated })
    });
    translated.unwrap_or(Inode { device, number })
}

/// Returns whether a restore has made the last change to a file of the machine.
pub fn is_unchanged(inode: Inode, changed: RealTime) -> bool {
    look_up(inode.device, |device| device.unchanged.get(&inode.number).copied()) == Some(changed)
}

pub fn surplus_blocks(device: u64) -> u64 {
    look_up(device, |device| Some(device.surplus_blocks)).unwrap_or(0)
}

pub fn edit<T>(device: u64, change: impl FnOnce(&mut Device) -> T) -> T {
    DEVICES.with_borrow_mut(|devices| change(devices.entry(device).or_default()))
}

pub fn retain(is_kept: impl Fn(u64) -> bool) {
    DEVICES.with_borrow_mut(|devices| devices.retain(|device, _| is_kept(*device)));
}
