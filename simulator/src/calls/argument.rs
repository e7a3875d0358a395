//! Converts the registers of a system call to the typed parameters of its handler, and back.

use crate::{
    kernel::{Descriptor, Kernel, Reply},
    linux::Pointer,
};

/// A type that a system call passes in one register.
pub trait Argument {
    /// As in Linux, a type of 32 bits ignores the upper half of the register.
    fn from_register(register: u64) -> Self;
    fn to_register(self) -> u64;
}

/// Lists typed values as the arguments of [`Kernel::execute`].
macro_rules! registers {
    ($($value:expr),* $(,)?) => { &[$($crate::calls::argument::Argument::to_register($value)),*] };
}
pub(crate) use registers;

macro_rules! integer_arguments {
    ($($type:ty),*) => {$(
        impl Argument for $type {
            fn from_register(register: u64) -> Self {
                register as $type
            }

            fn to_register(self) -> u64 {
                self as u64
            }
        }
    )*};
}

integer_arguments!(i32, u32, i64, u64, usize);

/// Makes arguments of types of `bitflags`. They keep unknown bits.
macro_rules! flag_arguments {
    ($($type:ty),* $(,)?) => {$(
        impl $crate::calls::argument::Argument for $type {
            fn from_register(register: u64) -> Self {
                Self::from_bits_retain(register as _)
            }

            fn to_register(self) -> u64 {
                self.bits() as u64
            }
        }
    )*};
}
pub(crate) use flag_arguments;

flag_arguments!(nix::fcntl::AtFlags, nix::fcntl::FallocateFlags, nix::fcntl::OFlag);
flag_arguments!(nix::sched::CloneFlags);

/// Defines a type of flags that `nix` lacks, from constants of `libc`.
macro_rules! flags {
    ($(#[$attribute:meta])* $visibility:vis struct $name:ident: $bits:ty { $($flag:ident),* $(,)? }) => {
        bitflags::bitflags! {
            $(#[$attribute])*
            #[derive(Clone, Copy, PartialEq, Eq)]
            $visibility struct $name: $bits { $(const $flag = nix::libc::$flag as $bits;)* }
        }
        $crate::calls::argument::flag_arguments!($name);
    };
}
pub(crate) use flags;

impl Argument for Descriptor {
    fn from_register(register: u64) -> Self {
        Descriptor(register as i32)
    }

    fn to_register(self) -> u64 {
        self.0 as u64
    }
}

impl<T> Argument for Pointer<T> {
    fn from_register(register: u64) -> Self {
        Pointer::new(register)
    }

    fn to_register(self) -> u64 {
        self.address()
    }
}

/// A pointer that may be null.
impl<T> Argument for Option<Pointer<T>> {
    fn from_register(register: u64) -> Self {
        Pointer::new(register).non_null()
    }

    fn to_register(self) -> u64 {
        self.map_or(0, Pointer::address)
    }
}

/// A method of the kernel with up to six parameters, each an [`Argument`].
pub trait Handler<Parameters> {
    fn handle(self, kernel: &mut Kernel) -> Reply;
}

macro_rules! handler {
    ($($parameter:ident $position:literal),*) => {
        impl<Method, $($parameter: Argument),*> Handler<($($parameter,)*)> for Method
        where
            Method: FnOnce(&mut Kernel, $($parameter),*) -> Reply,
        {
            fn handle(self, kernel: &mut Kernel) -> Reply {
                self(kernel, $(kernel.call.argument::<$parameter>($position)),*)
            }
        }
    };
}

handler!();
handler!(A 0);
handler!(A 0, B 1);
handler!(A 0, B 1, C 2);
handler!(A 0, B 1, C 2, D 3);
handler!(A 0, B 1, C 2, D 3, E 4);
handler!(A 0, B 1, C 2, D 3, E 4, F 5);
