//! The reasons why a machine refuses a sandbox, each with a fix.

use super::tun;
use crate::{
    disk,
    machine::{advice, is_container},
};
use nix::libc;
use simulator::Refusal;
use std::{fs, io, os::unix::fs::MetadataExt};

/// Settings of the kernel that prevent a sandbox, each with the value that does, and the one that allows it.
const PREVENTING: [(&str, &str, &str); 8] = [
    ("user.max_user_namespaces", "0", "15000"),
    ("user.max_net_namespaces", "0", "15000"),
    ("user.max_mnt_namespaces", "0", "15000"),
    ("user.max_pid_namespaces", "0", "15000"),
    ("user.max_uts_namespaces", "0", "15000"),
    ("user.max_ipc_namespaces", "0", "15000"),
    ("kernel.unprivileged_userns_clone", "0", "1"),
    // Ubuntu since 23.10, and the machines of GitHub's workflows.
    ("kernel.apparmor_restrict_unprivileged_userns", "1", "0"),
];

/// The reason why this machine refuses a sandbox.
#[derive(Debug, thiserror::Error)]
#[error("the sandbox does not work on this machine, which refuses to {step} ({error}); {}", fix(.step, .error))]
pub struct Obstacle {
    /// The step that failed, as a verb with its object.
    step: &'static str,
    error: io::Error,
}

impl Obstacle {
    #[doc(hidden)]
    pub const SIMULATOR_NEEDS: &str = "the simulator needs Linux 5.9 or later, with ptrace and seccomp filters";

    /// Explains an error of [`simulator::Simulation::run`].
    #[doc(hidden)]
    pub fn of_simulation(error: io::Error) -> Obstacle {
        Obstacle::new(SIMULATE, error)
    }

    /// An error that names its own step keeps that one.
    #[doc(hidden)]
    pub fn new(step: &'static str, error: io::Error) -> Obstacle {
        match error.downcast() {
            Ok(Refusal { step, error, .. }) => Obstacle { step, error },
            Err(error) => Obstacle { step, error },
        }
    }
}

const SIMULATE: &str = "prepare a simulation";
pub(super) const KEEP_ROOT: &str = "keep the user root in a namespace";
/// The steps that need drivers of the kernel.
pub(super) const CREATE_DEVICE: &str = "create a network device";
pub(super) const CREATE_BRIDGE: &str = "create a network bridge";
pub(super) const SERVE_DISK: &str = "serve a file system";
const DRIVERS: [(&str, &str); 3] = [(CREATE_DEVICE, "tun"), (CREATE_BRIDGE, "bridge veth"), (SERVE_DISK, "fuse")];

/// Returns how to remove the obstacle at this step.
fn fix(step: &str, error: &io::Error) -> String {
    let device =
        [(CREATE_DEVICE, tun::DEVICE), (SERVE_DISK, disk::DEVICE)].into_iter().find(|(needing, _)| *needing == step);
    if let Some(fix) = device.and_then(|(_, device)| fix_mode(device, error)) {
        return fix;
    }
    if matches!(error.raw_os_error(), Some(libc::EMFILE | libc::ENFILE | libc::EAGAIN | libc::ENOMEM)) {
        return advice(error).unwrap_or_default().to_owned();
    }
    let setting = |name: &str| fs::read_to_string(format!("/proc/sys/{}", name.replace('.', "/")));
    let prevents = |(name, value, _): &&(&str, &str, &str)| setting(name).is_ok_and(|current| current.trim() == *value);
    let setting = PREVENTING.iter().find(prevents).map(|(name, _, allowed)| format!("sudo sysctl -w {name}={allowed}"));
    if step == KEEP_ROOT && setting.is_none() {
        return "root needs the capability CAP_SETFCAP for that; grant it, or run as another user".to_owned();
    }
    if error.raw_os_error() == Some(libc::ENOSPC) && step != SIMULATE {
        let raising = setting.unwrap_or("raise the settings user.max_*_namespaces with sysctl".to_owned());
        return format!("the machine allows no further namespace; allow it: {raising}");
    }
    if step == Refusal::TRACE && !is_container() {
        return "a debugger, a seccomp profile, or kernel.yama.ptrace_scope=3 can prevent ptrace".to_owned();
    }
    if error.raw_os_error() == Some(libc::ENOSYS) && !is_container() {
        return format!("{}, and no seccomp profile may forbid this step", Obstacle::SIMULATOR_NEEDS);
    }
    // The kernel answers so if it lacks a driver, which no option of a container changes.
    let lacks_driver = matches!(error.raw_os_error(), Some(libc::ENODEV | libc::EOPNOTSUPP));
    if is_container() && !lacks_driver {
        let remedy = remedy_in_container(step, device.map(|(_, device)| device), error);
        let options = format!("start the container with {remedy}; docs/guides/containers.md has all options");
        return setting
            .map_or(options.clone(), |command| format!("{options}, and before, on the machine itself: {command}"));
    }
    let driver = DRIVERS.iter().find(|(needing, _)| *needing == step);
    match driver.map(|(_, modules)| format!("sudo modprobe -a {modules}")).or(setting) {
        Some(command) => format!("allow it: {command}"),
        None => "the kernel needs user, network, mount, PID, UTS and IPC namespaces, and no seccomp profile may forbid this step".to_owned(),
    }
}

fn remedy_in_container(step: &str, device: Option<&str>, error: &io::Error) -> String {
    let is_refused = |device: &&str| fs::File::options().read(true).write(true).open(device).is_err();
    match device.filter(is_refused) {
        Some(device) => format!("--device {device}"),
        // A seccomp profile answers with EPERM or ENOSYS.
        None if error.raw_os_error() == Some(libc::EACCES) => "--security-opt apparmor=unconfined".to_owned(),
        None if step == Refusal::MOUNT_PROC => {
            let unmasking =
                "--security-opt 'unmask=/proc/*' (Podman) or --security-opt systempaths=unconfined (Docker)";
            format!("{unmasking}, and a seccomp profile that allows this call")
        }
        None => "a seccomp profile that allows this call, or with --security-opt seccomp=unconfined".to_owned(),
    }
}

/// Returns how to change the mode of a device, if that has caused the error. A container refuses a device with `EPERM`.
fn fix_mode(device: &str, error: &io::Error) -> Option<String> {
    let mode = fs::metadata(device).ok()?.mode() & 0o777;
    (error.raw_os_error() == Some(libc::EACCES) && mode & 0o666 != 0o666)
        .then(|| format!("{device} has the mode {mode:03o}; allow it: sudo chmod 666 {device}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mode_of_a_device_is_named_only_if_it_is_the_obstacle() {
        let private = tempfile::NamedTempFile::new().expect("a file");
        let private = private.path().to_str().expect("a path");
        let fix = |device, errno| fix_mode(device, &io::Error::from_raw_os_error(errno));
        assert!(fix(private, libc::EACCES).is_some_and(|fix| fix.contains("mode 600; allow it: sudo chmod 666")));
        assert_eq!((fix(private, libc::EPERM), fix("/dev/null", libc::EACCES)), (None, None));
    }

    #[test]
    fn each_obstacle_of_a_container_has_its_own_option() {
        let remedy = |step, device, errno| remedy_in_container(step, device, &io::Error::from_raw_os_error(errno));
        assert_eq!(remedy(SERVE_DISK, Some("/dev/missing"), libc::ENOENT), "--device /dev/missing");
        assert!(remedy(SERVE_DISK, Some("/dev/null"), libc::EACCES).contains("apparmor"));
        assert!(remedy(Refusal::MOUNT_PROC, None, libc::EPERM).contains("unmask"));
        assert!(remedy(Refusal::NAME_HOST, None, libc::EPERM).contains("seccomp"));
    }

    #[test]
    fn a_limit_of_namespaces_is_no_matter_of_seccomp() {
        let fix = fix("create namespaces", &io::Error::from_raw_os_error(libc::ENOSPC));
        assert!(fix.contains("user.max_") && !fix.contains("seccomp"), "{fix}");
    }

    #[test]
    fn an_obstacle_names_the_step_and_a_fix() {
        let error = io::Error::from(io::ErrorKind::NotFound);
        let text = Obstacle::new(CREATE_DEVICE, error).to_string();
        assert!(text.contains("refuses to create a network device (entity not found); "), "{text}");
        assert!((text.contains("tun") || is_container()) && !text.contains('\n'), "{text}");
    }
}
