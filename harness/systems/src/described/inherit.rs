//! Fills in what a system file may leave out.

use super::{
    command::CommandLine,
    description::{Access, ClientDescription, Description, NodeDescription, OperationName},
    ready::Ready,
};
use std::{collections::BTreeMap, sync::Arc};

/// The line of the process that stands for a machine without a server.
const IDLE: &str = "up";

impl Description {
    pub(super) fn completed(mut self) -> Description {
        if let Some(api) = self.http.take_if(|_| matches!(self.client.access, Access::None)) {
            let operations = Some(api.names().map(|name| OperationName(name.to_owned())).collect());
            self.client = ClientDescription { access: Access::Http(Arc::new(api)), operations, reuse: false };
        }
        self.apply_images();
        if matches!(self.client.access, Access::Sql(_)) && self.node.ready == Ready::Missing {
            self.node.ready = Ready::Sql;
        }
        if let (Access::Brokers(access), Ready::Missing) = (&self.client.access, &self.node.ready) {
            self.node.ready = Ready::Tcp(access.port);
        }
        let needs_server =
            !matches!(self.client.access, Access::None) || self.node.ready != Ready::Missing || !self.roles.is_empty();
        self.has_server = needs_server || self.node.command != CommandLine::default();
        if !self.has_server {
            self.node.command = CommandLine::of(&["sh", "-c", &format!("echo {IDLE}; exec sleep 31536000")]);
            self.node.ready = Ready::Log(IDLE.to_owned());
        }
        self.roles.values_mut().filter(|role| role.image.is_none()).for_each(|role| role.inherit(&self.node));
        for node in self.roles.values_mut().chain([&mut self.node]) {
            node.first_command.iter_mut().chain(&mut node.join_command).for_each(|it| _ = it.inherit(&node.command));
        }
        self
    }
}

impl NodeDescription {
    /// A role with a command of its own is another program, so the files and the set-up of the first role do not fit it.
    fn inherit(&mut self, first: &NodeDescription) {
        fn merged<K: Clone + Ord, T: Clone>(own: &mut BTreeMap<K, T>, inherited: &BTreeMap<K, T>) {
            *own = inherited.clone().into_iter().chain(own.clone()).collect();
        }
        if self.ready == Ready::Missing {
            self.ready = first.ready.clone();
            self.health_timeout = self.health_timeout.or(first.health_timeout);
            self.health_schedule = self.health_schedule.or(first.health_schedule);
        }
        if self.command.inherit(&first.command) {
            merged(&mut self.files, &first.files);
            merged(&mut self.processes, &first.processes);
            merged(&mut self.environment, &first.environment);
            merged(&mut self.mounts, &first.mounts);
            for (own, inherited) in [(&mut self.post_start, &first.post_start), (&mut self.pre_stop, &first.pre_stop)] {
                if own.is_empty() {
                    own.clone_from(inherited);
                }
            }
            self.root = self.root.take().or_else(|| first.root.clone());
            self.setup = self.setup.take().or_else(|| first.setup.clone());
            self.keep_setup = self.keep_setup.or(first.keep_setup);
            self.peers = self.peers.take().or_else(|| first.peers.clone());
            self.separator = self.separator.take().or_else(|| first.separator.clone());
            self.stop_signal = self.stop_signal.or(first.stop_signal);
            self.stop_process = self.stop_process.or(first.stop_process);
            self.stop_grace = self.stop_grace.or(first.stop_grace);
            self.ordinary_user = self.ordinary_user.or(first.ordinary_user);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{super::template::Template, *};

    #[test]
    fn a_role_inherits_unless_it_runs_another_program() {
        let text = r#"
            node = { command = ["db"], first_command = ["{command}", "new"], ready = "tcp:1", files = { a = "1", b = "2" } }
            roles.replica = { command = ["{command}", "follow"], files.b = "3" }
            roles.same = {}
            roles.proxy.command = ["proxy"]"#;
        let file: Description = toml::from_str(text).expect("a description");
        assert_eq!((file.check(), &file.node.first_command), (Ok(()), &Some(CommandLine::of(&["db", "new"]))));
        let role = |name: &str| {
            let NodeDescription { command, files, .. } = &file.roles[name];
            Vec::from_iter(command.templates().iter().chain(files.values()).map(Template::text)).join(" ")
        };
        assert_eq!(["replica", "same", "proxy"].map(role), ["db follow 1 3", "db 1 2", "proxy"]);
    }
}
