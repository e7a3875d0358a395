//! The system calls whose results depend on the credentials.

use super::{
    Credentials, Owner,
    credentials::{
        Change,
        IdKind::{self, Group, User},
    },
    memory::Memory,
    rename::{PathAt, Rename},
};
use crate::{
    cpu::register,
    seccomp::{Action, Condition, Filter, Rule},
    tracee::Tracee,
};
use nix::{errno::Errno, libc};
use std::mem::offset_of;

/// The option of prctl(2) with which a thread asks its tracer for the emulation. Linux refuses it.
const BEGIN: i32 = i32::from_be_bytes(*b"WUSR");
/// With this version, capget(2) fills one structure, and with later ones two.
const CAPABILITY_VERSION_1: u32 = 0x1998_0330;

/// The crate `libc` lacks this number for aarch64.
const RENAMEAT: libc::c_long = if cfg!(target_arch = "x86_64") { 264 } else { 38 };

/// Asks the tracer of this thread to emulate its IDs, which the user namespace must map. Fails with EPERM without such a
/// tracer.
pub(super) fn begin_emulation(owner: Owner, groups: &[u32]) -> nix::Result<()> {
    // SAFETY: the tracer only reads the groups.
    let result = unsafe { libc::prctl(BEGIN, owner.user, owner.group, groups.len(), groups.as_ptr()) };
    match Errno::result(result) {
        Err(Errno::ENOSYS) => Err(Errno::EPERM),
        result => result.map(drop),
    }
}

/// Each `u64` is an address.
#[derive(Clone, Copy)]
enum Request {
    Begin { owner: Owner, count: u32, groups: u64 },
    GetReal(IdKind),
    GetEffective(IdKind),
    GetEach(IdKind, [u64; 3]),
    Set(IdKind, Change),
    GetGroups { room: i32, groups: u64 },
    SetGroups { count: u32, groups: u64 },
    GetCapabilities { header: u64, sets: u64 },
    SetCapabilities { sets: u64 },
    KeepCapabilities(bool),
    SetSecureBits(i32),
    GetFileOwner { owner: u64 },
    SetFileOwner { user: Option<u32>, group: Option<u32> },
    GetIpcOwner { permissions: u64 },
    SetIpcOwner,
    GetPeer { peer: u64, length: u64 },
    Rename(Rename),
}

/// The number of a call, the positions and values of the arguments that it must have, and the decoder of its arguments.
type Pattern = (libc::c_long, &'static [(usize, i32)], fn([u64; 6]) -> Request);

static PATTERNS: &[Pattern] = &[
    (libc::SYS_fstat, &[], |it| file_status(it[1])),
    (libc::SYS_newfstatat, &[], |it| file_status(it[2])),
    (libc::SYS_statx, &[], |it| Request::GetFileOwner { owner: field(it[4], offset_of!(libc::statx, stx_uid)) }),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_stat, &[], |it| file_status(it[1])),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_lstat, &[], |it| file_status(it[1])),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_chown, &[], |it| Request::SetFileOwner { user: id(it[1]), group: id(it[2]) }),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_lchown, &[], |it| Request::SetFileOwner { user: id(it[1]), group: id(it[2]) }),
    (libc::SYS_fchown, &[], |it| Request::SetFileOwner { user: id(it[1]), group: id(it[2]) }),
    (libc::SYS_fchownat, &[], |it| Request::SetFileOwner { user: id(it[2]), group: id(it[3]) }),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_rename, &[], |it| rename([libc::AT_FDCWD as u64, it[0], libc::AT_FDCWD as u64, it[1]], 0)),
    (RENAMEAT, &[], |it| rename([it[0], it[1], it[2], it[3]], 0)),
    (libc::SYS_renameat2, &[], |it| rename([it[0], it[1], it[2], it[3]], it[4] as u32)),
    (libc::SYS_getuid, &[], |_| Request::GetReal(User)),
    (libc::SYS_getgid, &[], |_| Request::GetReal(Group)),
    (libc::SYS_geteuid, &[], |_| Request::GetEffective(User)),
    (libc::SYS_getegid, &[], |_| Request::GetEffective(Group)),
    (libc::SYS_getresuid, &[], |it| Request::GetEach(User, [it[0], it[1], it[2]])),
    (libc::SYS_getresgid, &[], |it| Request::GetEach(Group, [it[0], it[1], it[2]])),
    (libc::SYS_setuid, &[], |it| Request::Set(User, Change::Plain(id(it[0])))),
    (libc::SYS_setgid, &[], |it| Request::Set(Group, Change::Plain(id(it[0])))),
    (libc::SYS_setreuid, &[], |it| Request::Set(User, Change::RealAndEffective(id(it[0]), id(it[1])))),
    (libc::SYS_setregid, &[], |it| Request::Set(Group, Change::RealAndEffective(id(it[0]), id(it[1])))),
    (libc::SYS_setresuid, &[], |it| Request::Set(User, Change::Each([it[0], it[1], it[2]].map(id)))),
    (libc::SYS_setresgid, &[], |it| Request::Set(Group, Change::Each([it[0], it[1], it[2]].map(id)))),
    (libc::SYS_setfsuid, &[], |it| Request::Set(User, Change::FileSystem(id(it[0])))),
    (libc::SYS_setfsgid, &[], |it| Request::Set(Group, Change::FileSystem(id(it[0])))),
    (libc::SYS_getgroups, &[], |it| Request::GetGroups { room: it[0] as i32, groups: it[1] }),
    (libc::SYS_setgroups, &[], |it| Request::SetGroups { count: it[0] as u32, groups: it[1] }),
    (libc::SYS_capget, &[], |it| Request::GetCapabilities { header: it[0], sets: it[1] }),
    (libc::SYS_capset, &[], |it| Request::SetCapabilities { sets: it[1] }),
    (libc::SYS_prctl, &[(0, libc::PR_SET_KEEPCAPS)], |it| Request::KeepCapabilities(it[1] != 0)),
    (libc::SYS_prctl, &[(0, libc::PR_SET_SECUREBITS)], |it| Request::SetSecureBits(it[1] as i32)),
    (libc::SYS_prctl, &[(0, BEGIN)], |it| {
        let owner = Owner { user: it[1] as u32, group: it[2] as u32 };
        Request::Begin { owner, count: it[3] as u32, groups: it[4] }
    }),
    (libc::SYS_shmctl, &[(1, libc::IPC_STAT)], |it| Request::GetIpcOwner { permissions: it[2] }),
    (libc::SYS_msgctl, &[(1, libc::IPC_STAT)], |it| Request::GetIpcOwner { permissions: it[2] }),
    (libc::SYS_semctl, &[(2, libc::IPC_STAT)], |it| Request::GetIpcOwner { permissions: it[3] }),
    (libc::SYS_shmctl, &[(1, libc::IPC_SET)], |_| Request::SetIpcOwner),
    (libc::SYS_msgctl, &[(1, libc::IPC_SET)], |_| Request::SetIpcOwner),
    (libc::SYS_semctl, &[(2, libc::IPC_SET)], |_| Request::SetIpcOwner),
    (libc::SYS_getsockopt, &[(1, libc::SOL_SOCKET), (2, libc::SO_PEERCRED)], |it| Request::GetPeer {
        peer: it[3],
        length: it[4],
    }),
];

fn id(argument: u64) -> Option<u32> {
    Some(argument as u32).filter(|id| *id != u32::MAX)
}

fn field(structure: u64, offset: usize) -> u64 {
    structure.wrapping_add(offset as u64)
}

fn rename([old_directory, old_path, new_directory, new_path]: [u64; 4], flags: u32) -> Request {
    Request::Rename(Rename {
        old: PathAt { directory: old_directory as i32, address: old_path },
        new: PathAt { directory: new_directory as i32, address: new_path },
        is_exchange: flags & libc::RENAME_EXCHANGE != 0,
    })
}

fn file_status(status: u64) -> Request {
    Request::GetFileOwner { owner: field(status, offset_of!(libc::stat, st_uid)) }
}

/// Returns the filter that stops a thread for its tracer before each [`Call`].
pub(super) fn filter() -> Filter {
    let equals =
        |&(argument, value): &(usize, i32)| Condition::Equals { argument, mask: u32::MAX, value: value as u32 };
    let mut rules = Vec::new();
    for &(call, values, _) in PATTERNS {
        rules.push(Rule { call, conditions: values.iter().map(equals).collect(), action: Action::Trace });
    }
    Filter::new(&rules, Action::Allow, Action::Allow)
}

#[derive(Clone, Copy)]
pub struct Call(Request);

impl Call {
    pub fn decode(number: i64, arguments: [u64; 6]) -> Option<Call> {
        let is_given = |&(position, value): &(usize, i32)| arguments[position] as i32 == value;
        let (.., decode) = PATTERNS.iter().find(|(call, values, _)| *call == number && values.iter().all(is_given))?;
        Some(Call(decode(arguments)))
    }

    /// Returns whether the call changes the credentials of its thread, or an owner.
    pub fn is_change(self) -> bool {
        matches!(
            self.0,
            Request::Begin { .. }
                | Request::Set(..)
                | Request::SetGroups { .. }
                | Request::KeepCapabilities(_)
                | Request::SetSecureBits(_)
                | Request::SetFileOwner { .. }
                | Request::SetIpcOwner
        )
    }

    pub fn begins_emulation(self) -> bool {
        matches!(self.0, Request::Begin { .. })
    }

    /// Returns whether the tracer has to [correct](Call::correct) the call. A thread without credentials has its real IDs.
    pub fn needs_correction(self, credentials: Option<&Credentials>) -> bool {
        let Some(credentials) = credentials else { return matches!(self.0, Request::Begin { .. }) };
        match self.0 {
            Request::GetReal(_)
            | Request::GetEffective(_)
            | Request::GetEach(..)
            | Request::GetCapabilities { .. }
            | Request::GetFileOwner { .. }
            | Request::GetIpcOwner { .. } => !credentials.are_mapped(),
            _ => true,
        }
    }

    /// Completes a call to which the kernel has given `result`, and returns the result for the thread. `owner_of` returns the
    /// effective IDs of another process.
    pub fn correct(
        self,
        thread: u32,
        credentials: &mut Option<Credentials>,
        result: nix::Result<i64>,
        owner_of: impl FnOnce(u32) -> Option<Owner>,
    ) -> nix::Result<i64> {
        if let Request::Begin { owner, .. } = self.0 {
            *credentials = Some(Credentials::new(owner));
        }
        let Some(own) = credentials else { return result };
        let memory = Memory(thread);
        match self.0 {
            Request::GetReal(kind) => return Ok(own.ids(kind).real.into()),
            Request::GetEffective(kind) => return Ok(own.ids(kind).effective.into()),
            Request::GetEach(kind, addresses) => {
                let ids = own.ids(kind);
                for (address, id) in addresses.into_iter().zip([ids.real, ids.effective, ids.saved]) {
                    memory.write(address, &[id])?;
                }
            }
            Request::Set(kind, change @ Change::FileSystem(_)) => {
                let old = own.ids(kind).file_system;
                let _never_reported = own.change(kind, change);
                return Ok(old.into());
            }
            Request::Set(kind, change) => own.change(kind, change)?,
            Request::GetGroups { room, groups } => return list_groups(memory, own.groups(), room, groups),
            Request::SetGroups { .. } if !own.has_effective_capabilities => return Err(Errno::EPERM),
            Request::SetGroups { count, groups } | Request::Begin { count, groups, .. } => {
                own.set_groups(count as usize, |list| memory.read_into(groups, list))?;
            }
            // The kernel reports a missing file or a read-only mount before it refuses the owner.
            Request::SetFileOwner { user, group } if matches!(result, Ok(_) | Err(Errno::EINVAL | Errno::EPERM)) => {
                if !own.may_give_file_to(user, group) {
                    return Err(Errno::EPERM);
                }
            }
            Request::SetIpcOwner if result == Err(Errno::EINVAL) => {}
            Request::Rename(rename) if result == Err(Errno::EXDEV) => rename.complete(thread)?,
            Request::SetFileOwner { .. } | Request::SetIpcOwner | Request::Rename(_) => return result,
            _ if result.is_err() => return result,
            Request::GetCapabilities { header, sets } => hide_capabilities(memory, own, header, sets)?,
            Request::SetCapabilities { sets } => {
                let [effective, permitted] = memory.read(sets)?;
                if permitted != 0 && !own.has_permitted_capabilities {
                    return Err(Errno::EPERM);
                }
                own.has_permitted_capabilities = permitted != 0;
                own.has_effective_capabilities = effective != 0;
            }
            Request::KeepCapabilities(true) => own.secure_bits |= libc::SECBIT_KEEP_CAPS,
            Request::KeepCapabilities(false) => own.secure_bits &= !libc::SECBIT_KEEP_CAPS,
            Request::SetSecureBits(bits) => own.secure_bits = bits,
            Request::GetFileOwner { owner } => show_owner(memory, own, owner)?,
            Request::GetIpcOwner { permissions } => {
                show_owner(memory, own, field(permissions, offset_of!(libc::ipc_perm, uid)))?;
                show_owner(memory, own, field(permissions, offset_of!(libc::ipc_perm, cuid)))?;
            }
            Request::GetPeer { peer, length } => {
                // A socket without a peer reports the process 0.
                if memory.read(length)? == [size_of::<libc::ucred>() as u32]
                    && let [process] = memory.read(peer)?
                    && process != 0
                {
                    let Owner { user, group } = owner_of(process).unwrap_or(own.effective());
                    memory.write(peer, &[process, user, group])?;
                }
            }
        }
        Ok(0)
    }
}

fn list_groups(memory: Memory, groups: &[u32], room: i32, address: u64) -> nix::Result<i64> {
    if room != 0 {
        if room < groups.len() as i32 {
            return Err(Errno::EINVAL);
        }
        memory.write(address, groups)?;
    }
    Ok(groups.len() as i64)
}

/// In each structure of the kernel, the group follows the user.
fn show_owner(memory: Memory, credentials: &Credentials, address: u64) -> nix::Result<()> {
    let [user, group] = memory.read(address)?;
    let shown = credentials.shown_owner(Owner { user, group });
    memory.write(address, &[shown.user, shown.group])
}

/// A thread keeps its real capabilities when it leaves root.
fn hide_capabilities(memory: Memory, credentials: &Credentials, header: u64, sets: u64) -> nix::Result<()> {
    let [version, thread] = memory.read(header)?;
    if sets == 0 || ![0, memory.0].contains(&thread) {
        return Ok(());
    }
    let count = if version == CAPABILITY_VERSION_1 { 1 } else { 2 };
    for position in 0..count {
        let address = field(sets, position * size_of::<[u32; 3]>());
        let [effective, permitted] = memory.read(address)?;
        let effective = if credentials.has_effective_capabilities { effective } else { 0 };
        let permitted = if credentials.has_permitted_capabilities { permitted } else { 0 };
        memory.write(address, &[effective, permitted])?;
    }
    Ok(())
}

/// Gives a program that was just loaded its IDs. Its stack has the number of arguments, the arguments, the environment, and
/// the vector. Both lists end with a null pointer.
pub fn correct_auxiliary_vector(thread: Tracee, credentials: &Credentials) -> nix::Result<()> {
    const WORD_BYTES: i64 = 8;
    if credentials.are_mapped() {
        return Ok(());
    }
    let read = |address| {
        let mut word = [0];
        thread.read(address, &mut word).map(|()| word[0])
    };
    let stack = thread.registers()?[register::STACK];
    // A program for 32 bits has other words, and no emulation.
    let argument_count = i32::try_from(read(stack)?).map_err(|_| Errno::ENOEXEC)?;
    let mut address = stack + (i64::from(argument_count) + 2) * WORD_BYTES;
    while read(address)? != 0 {
        address += WORD_BYTES;
    }
    address += WORD_BYTES;
    while let key @ 1.. = read(address)?.cast_unsigned() {
        if let Some((_, id)) = credentials.auxiliary_entries().into_iter().find(|entry| entry.0 == key) {
            thread.write(address + WORD_BYTES, &[id.cast_signed()])?;
        }
        address += 2 * WORD_BYTES;
    }
    Ok(())
}
