//! The user and the files of `/etc` that the programs of a simulation see. They are the same on each machine.

use super::environment::Environment;
use crate::{mounts, test::User};
use simulator::PRIVATE_FOLDERS;
use std::{
    env,
    fs::{self, File, Permissions},
    io::{self, Write},
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    time::SystemTime,
};

/// The path at which a simulation shows the real home folder.
pub(super) const HOME: &str = "/run/home";
const ORDINARY_ID: u32 = 1000;
const ORDINARY_NAME: &str = "whitewater";
/// The ID of the Unix account `nobody`. Linux shows it as the owner of a file whose real owner a user namespace lacks.
const UNMAPPED_ID: u32 = 65534;

const FILES: [(&str, &str); 8] = [
    ("/etc/hosts", "127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n"),
    ("/etc/hostname", "localhost\n"),
    ("/etc/host.conf", "multi on\n"),
    ("/etc/gai.conf", ""),
    // No server listens there, so a question fails at once.
    ("/etc/resolv.conf", "nameserver 127.0.0.1\n"),
    (
        "/etc/nsswitch.conf",
        "passwd: files\ngroup: files\nshadow: files\nhosts: files dns\nservices: files\nprotocols: files\n",
    ),
    ("/etc/machine-id", "00000000000040008000000000000001\n"),
    ("/etc/timezone", "UTC\n"),
];
pub(super) const ZONE: &str = "/etc/localtime";

/// Returns the ID of the user and of the group.
pub(super) fn id(user: User) -> u32 {
    if user == User::Root { 0 } else { ORDINARY_ID }
}

pub(super) fn login(user: User) -> &'static str {
    if user == User::Root { "root" } else { ORDINARY_NAME }
}

/// Replaces the files in the mount namespace of this thread.
pub(super) fn show_files(user: User) -> io::Result<()> {
    // Root can become the user of an installed server, so it also gets the accounts of the machine.
    let accounts = |file: &str, fixed: String| {
        let real = if user == User::Root { fs::read(file).unwrap_or_default() } else { Vec::new() };
        with_other_accounts(&fixed, &String::from_utf8_lossy(&real))
    };
    let users = format!(
        "root:x:0:0::{HOME}:/bin/sh\n\
         {ORDINARY_NAME}:x:{ORDINARY_ID}:{ORDINARY_ID}::{HOME}:/bin/sh\n\
         nobody:x:{UNMAPPED_ID}:{UNMAPPED_ID}::/nonexistent:/bin/false\n"
    );
    let groups = format!("root:x:0:\n{ORDINARY_NAME}:x:{ORDINARY_ID}:\nnogroup:x:{UNMAPPED_ID}:\n");
    let mut files = Vec::from(FILES.map(|(file, text)| (file, text.to_owned())));
    files.push(("/etc/passwd", accounts("/etc/passwd", users)));
    files.push(("/etc/group", accounts("/etc/group", groups)));
    files.push((ZONE, utc()));
    mounts::cover("/etc", "mode=755", |entry| files.iter().all(|(file, _)| entry != Path::new(file)))?;
    for (path, text) in files {
        let mut file = File::create_new(path)?;
        file.write_all(text.as_bytes())?;
        file.set_permissions(Permissions::from_mode(0o644))?;
        file.set_modified(SystemTime::UNIX_EPOCH)?;
    }
    Ok(())
}

/// Gives this machine the folders that the variables of an earlier run name. A loader makes other calls for a folder in
/// `LD_LIBRARY_PATH` that is missing than for one that lacks its library, and Cargo sets that variable.
pub(super) fn show_folders(earlier: &Environment) {
    // With `..`, a path could lead out of the folder in memory in which its mount point is made.
    let is_plain = |folder: &Path| folder.is_absolute() && folder.iter().all(|name| name != "..");
    let is_missing = |folder: &Path| is_plain(folder) && !folder.join(".").exists() && !is_in_private_folder(folder);
    // If the folder above one of these is closed, the run differs, and its replay says so.
    if let Some(home) = earlier.first_home().filter(|home| is_missing(home)) {
        let _closed = show_home_at(&home);
    }
    for folder in earlier.folders.iter().filter(|folder| is_missing(folder)) {
        let _closed = mounts::mount_point(folder, true);
    }
}

/// Returns whether a path lies in a folder that each simulation gets anew.
fn is_in_private_folder(path: &Path) -> bool {
    PRIVATE_FOLDERS.iter().any(|folder| path.starts_with(folder))
}

/// Shows the home folder of this user at the path of an earlier user's. The `PATH` of that run names folders in it.
fn show_home_at(earlier: &Path) -> io::Result<()> {
    match real_home() {
        Some(home) => mounts::show(&mounts::open(&home)?, earlier),
        None => mounts::mount_point(earlier, true).and_then(|()| mounts::mount_memory(earlier, "mode=700")),
    }
}

/// Returns the home folder of the user who has started this process, if that user can enter it.
pub(super) fn real_home() -> Option<PathBuf> {
    env::var_os("HOME").map(PathBuf::from).filter(|home| home.is_absolute() && home.join(".").exists())
}

/// Appends the lines of `real` whose names are new.
fn with_other_accounts(fixed: &str, real: &str) -> String {
    let name = |line: &'_ str| line.split(':').next().map(str::to_owned);
    let others = real.lines().filter(|line| !fixed.lines().any(|known| name(known) == name(line)));
    fixed.lines().chain(others).map(|line| format!("{line}\n")).collect()
}

/// Returns the time zone UTC in version 2 of tzfile(5): two equal blocks of data, and the rule for all later times.
fn utc() -> String {
    let header = format!("TZif2{}", "\0".repeat(15));
    // There are no indicators, leap seconds or transitions, one type of local time, and four bytes of names.
    let counts = format!("{}\0\0\0\x01\0\0\0\x04", "\0".repeat(16));
    let block = format!("{header}{counts}\0\0\0\0\0\0UTC\0");
    format!("{block}{block}\nUTC0\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fixed_accounts_come_first_and_replace_those_of_the_machine() {
        let real = "daemon:x:1:\nroot:x:0:admin\npostgres:x:104:";
        assert_eq!(with_other_accounts("root:x:0:\n", real), "root:x:0:\ndaemon:x:1:\npostgres:x:104:\n");
    }
}
