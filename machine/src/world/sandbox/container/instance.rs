//! The container of one node in one run.

use super::{Container, dns, root::show};
use crate::{
    mounts::{self, forbid_writes},
    users::{self, User},
    view::{ASSERTIONS, Exec, SEARCH_PATH, View},
    world::{
        kernel::kernel,
        sandbox::{Files, Namespace, memory::SHARED_MEMORY, mounts::Host, roots},
    },
};
use nix::sys::statfs::{OVERLAYFS_SUPER_MAGIC, statfs};
use std::{
    any::Any,
    collections::BTreeMap,
    ffi::{CString, OsString},
    fmt,
    fs::{self, File},
    io,
    net::IpAddr,
    os::unix::ffi::OsStrExt,
    path::{Path, PathBuf},
    process::Command,
    sync::{Arc, Mutex},
};
use whitewater_linux::{
    before_exec::{self, Step},
    users::Owner,
};

const LOCAL_HOSTS: &str = "127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\n";

pub(crate) struct Instance {
    pub container: Container,
    hostname: String,
    namespace: Namespace,
    pub user: User,
    /// The mount points other than volumes. Those of Whitewater's own folders may lie in a volume, too, such as `/tmp`.
    pub(super) mount_points: Vec<PathBuf>,
    /// The mount points that hold the node's disk in use, in the order in which they were mounted.
    pub(super) on_disk: Mutex<Vec<PathBuf>>,
}

impl fmt::Debug for Instance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.container.fmt(f)
    }
}

impl Instance {
    pub fn of(view: &View) -> Option<&Instance> {
        (view.instance()? as &dyn Any).downcast_ref()
    }

    /// Moves this thread's mount namespace into the root folder of a node. `data` is its data folder, and `names` has the
    /// host names of all nodes.
    pub(in crate::world::sandbox) fn enter(
        Host { name: node, namespace, .. }: &Host,
        container: &Container,
        hostname: String,
        data: &Path,
        names: &[(IpAddr, &str)],
        files: &Files,
    ) -> io::Result<Instance> {
        let mut writable = vec![Path::new("/sys"), Path::new(SHARED_MEMORY), Path::new(ASSERTIONS)];
        fs::create_dir_all(data)?;
        writable.extend(data.parent());
        writable.retain(|path| !container.mounts.contains_key(*path));
        let mut of_user = Vec::new();
        if container.sees_test {
            writable.push(&files.run);
            let kept = files.roots.kept.iter().map(PathBuf::as_path);
            of_user.extend(kept.filter(|path| path.parent().is_some() && !container.mounts.contains_key(*path)));
        }
        let paths = writable.iter().chain(&of_user);
        let sources = BTreeMap::from_iter(paths.filter_map(|path| Some((*path, mounts::open(path).ok()?))));
        roots::change_root(node)?;
        for (path, source) in &sources {
            show(source, path)?;
            if of_user.contains(path) {
                forbid_writes(path)?;
            }
        }
        mounts::detach_old_root()?;
        let mut user =
            kernel().isolate_processes(Owner { user: container.account.user, group: container.account.group })?;
        // Only a tracer can rename the directories of an overlay.
        let mut changeable = container.bind_mounts().filter(|(_, target)| !container.read_only.contains(*target));
        if changeable.any(|(_, target)| statfs(target).is_ok_and(|it| it.filesystem_type() == OVERLAYFS_SUPER_MAGIC)) {
            user.trace_always();
        }
        kernel().protect_settings()?;

        let instance = Instance {
            container: container.clone(),
            hostname,
            namespace: namespace.clone(),
            user,
            mount_points: sources.keys().map(PathBuf::from).chain(container.mounts.keys().cloned()).collect(),
            on_disk: Mutex::default(),
        };
        instance.write_names(names)?;
        for target in container.read_only.iter().filter(|target| !container.volumes.contains_key(*target)) {
            forbid_writes(target)?;
        }
        Ok(instance)
    }

    fn write_names(&self, names: &[(IpAddr, &str)]) -> io::Result<()> {
        let extra = &self.container.extra_hosts;
        // The first name of a line is the canonical one, which `hostname -f` prints.
        let own_names = match &self.container.domainname {
            Some(domain) => format!("{0}.{domain} {0}", self.hostname),
            None => self.hostname.clone(),
        };
        let mut hosts = vec![(self.namespace.address.into(), own_names.as_str())];
        hosts.extend(extra.iter().map(|(name, address)| (*address, name.as_str())));
        // This file would always give the first node of a role. The name server takes turns.
        let is_unique = |name: &str| names.iter().filter(|(_, other)| other.eq_ignore_ascii_case(name)).count() == 1;
        let listed = Vec::from_iter(own_names.split(' ').chain(extra.keys().map(String::as_str)));
        let is_new = |name: &str| !listed.iter().any(|other| other.eq_ignore_ascii_case(name));
        hosts.extend(names.iter().filter(|(_, name)| is_unique(name) && is_new(name)));
        let lines = String::from_iter(hosts.iter().map(|(address, name)| format!("{address}\t{name}\n")));
        let files = [
            ("/etc/hosts", format!("{LOCAL_HOSTS}{lines}")),
            ("/etc/hostname", format!("{}\n", self.hostname)),
            ("/etc/resolv.conf", format!("nameserver {}\noptions ndots:0\n", dns::ADDRESS.ip())),
        ];
        fs::create_dir_all("/etc")?;
        for (path, text) in files.iter().filter(|(path, _)| !self.container.mounts.contains_key(Path::new(path))) {
            // The image may have a symbolic link there.
            let _missing = fs::remove_file(path);
            fs::write(path, text)?;
        }
        Ok(())
    }

    /// Makes a command start inside of the node, as `docker exec` does. `view` is the mount namespace.
    pub fn place(&self, view: &Arc<File>, command: &mut Command) {
        let Container { account, directory, environment, .. } = &self.container;
        let exec = Exec::take(command);
        let (account, directory) =
            (exec.account.as_ref().unwrap_or(account), exec.directory.as_ref().unwrap_or(directory));
        let own = command.get_envs().filter_map(|(name, value)| Some((name.to_owned(), value?.to_owned())));
        let own: Vec<(OsString, OsString)> = own.collect();
        command.env_clear().env("PATH", SEARCH_PATH).env("HOME", &account.home).env("HOSTNAME", &self.hostname);
        command.envs(environment).envs(own);

        self.namespace.place(command);
        let path = CString::new(directory.as_os_str().as_bytes()).expect("the folder has no NUL");
        before_exec::add(command, vec![Step::Enter(Arc::clone(view)), Step::ChangeFolder { path, is_needed: true }]);
        let owner = Owner { user: account.user, group: account.group };
        users::run_as(command, &self.user, owner, &account.groups);
    }
}
