//! The IDs of a thread, and the rules of credentials(7) for changing them.

use nix::{errno::Errno, libc};

/// Linux allows more supplementary groups, but a tracer needs a fixed size.
pub(super) const GROUPS_MAX: usize = 64;
const ROOT: u32 = 0;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Owner {
    pub user: u32,
    pub group: u32,
}

impl Owner {
    pub const ROOT: Owner = Owner { user: ROOT, group: ROOT };
}

/// The user IDs or the group IDs of a thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ids {
    pub real: u32,
    pub effective: u32,
    pub saved: u32,
    pub file_system: u32,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum IdKind {
    User,
    Group,
}

/// The arguments of setuid(2), setreuid(2), setresuid(2) and setfsuid(2), or of their forms for groups. `None` stands for -1.
#[derive(Clone, Copy)]
pub(super) enum Change {
    Plain(Option<u32>),
    RealAndEffective(Option<u32>, Option<u32>),
    Each([Option<u32>; 3]),
    FileSystem(Option<u32>),
}

impl Ids {
    fn new(real: u32, effective: u32, saved: u32) -> Ids {
        Ids { real, effective, saved, file_system: effective }
    }

    fn contains(self, id: u32) -> bool {
        [self.real, self.effective, self.saved].contains(&id)
    }

    fn changed(self, change: Change, is_privileged: bool) -> nix::Result<Ids> {
        let Ids { real, effective, saved, file_system } = self;
        let is_own = |id: Option<u32>| id.is_none_or(|id| self.contains(id));
        let (is_allowed, new) = match change {
            Change::Plain(None) => return Err(Errno::EINVAL),
            Change::Plain(Some(id)) if is_privileged => (true, Ids::new(id, id, id)),
            Change::Plain(Some(id)) => (id == real || id == saved, Ids::new(real, id, saved)),
            Change::RealAndEffective(new_real, new_effective) => {
                let mut new = Ids::new(new_real.unwrap_or(real), new_effective.unwrap_or(effective), saved);
                if new_real.is_some() || new_effective.is_some_and(|id| id != real) {
                    new.saved = new.effective;
                }
                ([real, effective].contains(&new.real) && is_own(new_effective), new)
            }
            Change::Each(ids) => {
                let new = Ids::new(ids[0].unwrap_or(real), ids[1].unwrap_or(effective), ids[2].unwrap_or(saved));
                (ids.into_iter().all(is_own), new)
            }
            Change::FileSystem(id) => (is_own(id), Ids { file_system: id.unwrap_or(file_system), ..self }),
        };
        if is_allowed || is_privileged { Ok(new) } else { Err(Errno::EPERM) }
    }
}

/// A thread has either all capabilities or none.
#[derive(Clone, Copy)]
pub struct Credentials {
    pub user: Ids,
    pub group: Ids,
    groups: [u32; GROUPS_MAX],
    group_count: usize,
    /// The IDs that the user namespace maps, and that the kernel therefore reports.
    mapped: Owner,
    pub(super) has_permitted_capabilities: bool,
    pub(super) has_effective_capabilities: bool,
    /// SECBIT_KEEP_CAPS and the others of capabilities(7).
    pub(super) secure_bits: i32,
}

impl Credentials {
    pub fn new(mapped: Owner) -> Credentials {
        let Owner { user, group } = mapped;
        Credentials {
            user: Ids::new(user, user, user),
            group: Ids::new(group, group, group),
            groups: [0; GROUPS_MAX],
            group_count: 0,
            mapped,
            has_permitted_capabilities: user == ROOT,
            has_effective_capabilities: user == ROOT,
            secure_bits: 0,
        }
    }

    pub fn effective(&self) -> Owner {
        Owner { user: self.user.effective, group: self.group.effective }
    }

    pub fn groups(&self) -> &[u32] {
        &self.groups[..self.group_count]
    }

    /// Returns the entries of the auxiliary vector that have IDs, each after its key.
    pub fn auxiliary_entries(&self) -> [(u64, u64); 4] {
        [
            (libc::AT_UID, self.user.real.into()),
            (libc::AT_EUID, self.user.effective.into()),
            (libc::AT_GID, self.group.real.into()),
            (libc::AT_EGID, self.group.effective.into()),
        ]
    }

    /// Applies execve(2). The set-user-ID bit and the capabilities of the file have no effect.
    pub fn begin_program(&mut self) {
        for ids in [&mut self.user, &mut self.group] {
            *ids = Ids::new(ids.real, ids.effective, ids.effective);
        }
        self.has_permitted_capabilities = self.user.contains(ROOT);
        self.has_effective_capabilities = self.user.effective == ROOT;
        self.secure_bits &= !libc::SECBIT_KEEP_CAPS;
    }

    pub(super) fn ids(&self, kind: IdKind) -> Ids {
        match kind {
            IdKind::User => self.user,
            IdKind::Group => self.group,
        }
    }

    /// Returns whether the kernel reports the right IDs by itself.
    pub(super) fn are_mapped(&self) -> bool {
        let initial = Credentials::new(self.mapped);
        self.user == initial.user && self.group == initial.group
    }

    pub(super) fn change(&mut self, kind: IdKind, change: Change) -> nix::Result<()> {
        let old = self.ids(kind);
        let new = old.changed(change, self.has_effective_capabilities)?;
        if kind == IdKind::Group {
            self.group = new;
            return Ok(());
        }
        self.user = new;
        if self.secure_bits & libc::SECBIT_NO_SETUID_FIXUP != 0 {
            return Ok(());
        }
        if old.contains(ROOT) && !new.contains(ROOT) && self.secure_bits & libc::SECBIT_KEEP_CAPS == 0 {
            self.has_permitted_capabilities = false;
            self.has_effective_capabilities = false;
        }
        if (old.effective == ROOT) != (new.effective == ROOT) {
            self.has_effective_capabilities = new.effective == ROOT && self.has_permitted_capabilities;
        }
        Ok(())
    }

    /// Replaces the supplementary groups with so many, which `fill` provides.
    pub(super) fn set_groups(
        &mut self,
        count: usize,
        fill: impl FnOnce(&mut [u32]) -> nix::Result<()>,
    ) -> nix::Result<()> {
        let mut groups = [0; GROUPS_MAX];
        fill(groups.get_mut(..count).ok_or(Errno::EINVAL)?)?;
        groups[..count].sort_unstable();
        self.groups = groups;
        self.group_count = count;
        Ok(())
    }

    pub(super) fn may_give_file_to(&self, user: Option<u32>, group: Option<u32>) -> bool {
        let is_own_user = user.is_none_or(|id| id == self.user.file_system);
        let is_own_group = group.is_none_or(|id| id == self.group.file_system || self.groups().contains(&id));
        self.has_effective_capabilities || is_own_user && is_own_group
    }

    /// Returns the owner that this thread sees in place of the one that the kernel reports.
    pub(super) fn shown_owner(&self, reported: Owner) -> Owner {
        Owner {
            user: if reported.user == self.mapped.user { self.user.file_system } else { reported.user },
            group: if reported.group == self.mapped.group { self.group.file_system } else { reported.group },
        }
    }
}
