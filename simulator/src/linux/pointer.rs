//! Addresses in the memory of a traced process.

use std::marker::PhantomData;

/// The most that one call of Linux reads or writes.
const TRANSFER_BYTES_MAX: usize = 0x7fff_f000;

/// The address of a `T` in a traced process. Only [`Memory`](super::Memory) can follow it.
#[repr(transparent)]
pub struct Pointer<T>(u64, PhantomData<fn() -> T>);

impl<T> Clone for Pointer<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Pointer<T> {}

impl<T> Pointer<T> {
    pub const fn new(address: u64) -> Self {
        Pointer(address, PhantomData)
    }

    /// Converts a pointer in a structure that was read from the process.
    pub fn from_raw<U>(raw: *const U) -> Self {
        Pointer::new(raw.addr() as u64)
    }

    pub const fn address(self) -> u64 {
        self.0
    }

    pub fn non_null(self) -> Option<Self> {
        (self.0 != 0).then_some(self)
    }

    pub const fn cast<U>(self) -> Pointer<U> {
        Pointer::new(self.0)
    }

    /// Returns the address of an element of the array that begins here.
    pub const fn element(self, index: usize) -> Self {
        Pointer::new(self.0.wrapping_add((index * size_of::<T>()) as u64))
    }

    /// Implements [`field!`]. The function only gives the type.
    pub fn field<F>(self, offset: usize, _: fn(T) -> F) -> Pointer<F> {
        self.cast::<u8>().element(offset).cast()
    }
}

/// Returns the pointer to a field of a structure, as in `field!(header, msghdr.msg_flags)`.
macro_rules! field {
    ($pointer:expr, $type:ident $(. $name:ident)+) => {
        $pointer.field(std::mem::offset_of!($type, $($name).+), |value: $type| value$(.$name)+)
    };
}
pub(crate) use field;

/// Some bytes of a traced process. It has the layout of an `iovec`.
#[derive(Clone, Copy)]
#[repr(C)]
pub struct Buffer {
    pub start: Pointer<u8>,
    pub length: usize,
}

/// The place for a result of variable length, such as the address of a socket.
#[derive(Clone, Copy)]
pub struct ResultBuffer {
    pub start: Pointer<u8>,
    /// Has the size of the buffer before the call, and the length of the result after it.
    pub length: Pointer<u32>,
}

/// The parts of a read or a write.
#[derive(Clone)]
pub struct Buffers(pub Vec<Buffer>);

impl Buffers {
    pub fn single(start: Pointer<u8>, length: usize) -> Buffers {
        Buffers(vec![Buffer { start, length }])
    }

    pub fn length(&self) -> usize {
        self.0.iter().map(|part| part.length).fold(0, usize::saturating_add).min(TRANSFER_BYTES_MAX)
    }

    /// Removes so many bytes from the beginning.
    pub fn skip(&mut self, mut count: usize) {
        for part in &mut self.0 {
            let skipped = count.min(part.length);
            part.start = part.start.element(skipped);
            part.length -= skipped;
            count -= skipped;
        }
    }
}
