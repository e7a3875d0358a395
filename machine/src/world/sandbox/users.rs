//! The user namespace of a sandbox. The user keeps his ID, so that files belong to him, and nodes that refuse to run as root
//! start. Root also keeps all other IDs: it can use the files of other users, and a node can become one of them.

use super::{Obstacle, obstacle::KEEP_ROOT};
use nix::{
    sched::{CloneFlags, unshare},
    sys::wait::waitpid,
    unistd::{ForkResult, getgid, getuid},
};
use std::{
    fs,
    io::{self, Read},
};
use whitewater_linux::process::{exit_at_once, fork};

/// Moves this process, which must have a single thread, into a new user namespace.
pub(crate) fn enter() -> Result<(), Obstacle> {
    let (user, group) = (getuid(), getgid());
    let create = || Ok(unshare(CloneFlags::CLONE_NEWUSER)?);
    let created = if user.is_root() { with_all_ids(create) } else { create() };
    created.map_err(|error| Obstacle::new("create namespaces with `unshare`", error))?;
    let step = if user.is_root() { KEEP_ROOT } else { "keep its user in a namespace" };
    map_own_ids(user.as_raw(), group.as_raw(), None).map_err(|error| Obstacle::new(step, error))
}

/// As [`enter`], but the new namespace maps the real user and the real group to `id`.
pub fn enter_as(id: u32) -> Result<(), Obstacle> {
    let (user, group) = (getuid(), getgid());
    if user.is_root() && id == 0 {
        return enter();
    }
    unshare(CloneFlags::CLONE_NEWUSER)
        .map_err(|error| Obstacle::new("create namespaces with `unshare`", error.into()))?;
    let step = if user.is_root() { KEEP_ROOT } else { "keep its user in a namespace" };
    map_own_ids(user.as_raw(), group.as_raw(), Some(id)).map_err(|error| Obstacle::new(step, error))
}

fn map_own_ids(user: u32, group: u32, inside: Option<u32>) -> io::Result<()> {
    if fs::read("/proc/self/uid_map")?.is_empty() {
        fs::write("/proc/self/uid_map", format!("{} {user} 1", inside.unwrap_or(user)))?;
    }
    if fs::read("/proc/self/gid_map")?.is_empty() {
        // Without permission to change its groups, a process may map its own one.
        fs::write("/proc/self/setgroups", "deny")?;
        fs::write("/proc/self/gid_map", format!("{} {group} 1", inside.unwrap_or(group)))?;
    }
    Ok(())
}

/// Creates the namespace, and maps all IDs if that is allowed. Only a process that stays outside can do so.
fn with_all_ids(create: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
    let process = fs::canonicalize("/proc/self")?;
    let (mut created, creating) = io::pipe()?;
    let ForkResult::Parent { child } = fork()? else {
        drop(creating);
        let _closed = created.read(&mut [0]);
        for file in ["uid_map", "gid_map"] {
            let outside = fs::read_to_string(format!("/proc/self/{file}")).unwrap_or_default();
            let numbers: Vec<&str> = outside.split_whitespace().collect();
            let same: String =
                numbers.as_chunks().0.iter().map(|[first, _, count]| format!("{first} {first} {count}\n")).collect();
            let _refused = fs::write(process.join(file), same);
        }
        exit_at_once()
    };
    let result = create();
    drop(creating);
    let _ = waitpid(child, None);
    result
}
