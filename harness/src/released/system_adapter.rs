//! Converts between the released trait for systems and that of the engine.

use super::{Profile, System};
use std::{
    collections::BTreeSet,
    io,
    net::SocketAddr,
    ops::Deref,
    path::{Path, PathBuf},
    process::Command,
    sync::Arc,
    time::Duration,
};
use whitewater_engine::{
    client::{Client, ClientSpec, DataType, Endpoint, OperationKind, resp::RespMapping},
    net::Post,
    system::{
        self as engine, Action, BoxFuture, Capabilities, CommandRules, DataFiles, InnerFaults, LogRules, Membership,
        NodeSpec, NodeStatus, Program, RoleSpec, SystemSpec,
    },
};
use whitewater_model::{
    checker::CheckResult,
    launch::FailedStarts,
    test::{Maelstrom, Role, RunSpec, Test},
};

/// Returns a system of the engine for the functions that take a released one.
pub fn released_system(system: Arc<dyn engine::System>) -> Arc<dyn System> {
    Arc::new(Shared(system))
}

struct Shared(Arc<dyn engine::System>);

impl engine::System for Shared {
    fn spec(&self) -> &SystemSpec {
        self.0.spec()
    }
    fn profile(&self, test: &RunSpec) -> engine::Profile {
        self.0.profile(test)
    }
    fn command(&self, test: &RunSpec, node: &NodeSpec) -> Command {
        self.0.command(test, node)
    }
    fn status(&self, client: SocketAddr, timeout: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
        self.0.status(client, timeout)
    }
    fn client(&self, spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> Box<dyn Client> {
        self.0.client(spec, mapping)
    }
    fn offers(&self, kind: OperationKind, function: &str) -> bool {
        self.0.offers(kind, function)
    }
    fn capabilities(&self) -> Capabilities<'_> {
        self.0.capabilities()
    }
}

impl<S: engine::System> System for S {
    fn name(&self) -> &str {
        &self.spec().name
    }
    fn summary(&self) -> &'static str {
        self.spec().summary
    }
    fn programs(&self) -> &'static [Program] {
        self.spec().programs
    }
    fn program_names(&self) -> BTreeSet<String> {
        self.spec().program_names.clone()
    }
    fn roles(&self) -> Vec<Role> {
        self.spec().roles.clone()
    }
    fn actions(&self) -> Vec<Action> {
        self.spec().actions.clone()
    }
    fn command_rules(&self) -> CommandRules {
        self.spec().command_rules.clone()
    }
    fn roles_of_commands(&self) -> Vec<String> {
        self.spec().roles_of_commands.clone()
    }
    fn log_rules(&self) -> LogRules {
        self.spec().log_rules.clone()
    }
    fn process_names(&self, role: Option<&str>) -> Vec<String> {
        self.spec().role(role).process_names.clone()
    }
    fn maelstrom(&self) -> Option<&Maelstrom> {
        self.spec().maelstrom.as_ref()
    }
    fn profile(&self, test: &Test) -> Option<Profile> {
        Some(engine::System::profile(self, &RunSpec::new(test.clone())).into())
    }
    fn command(&self, test: &Test, node: &NodeSpec) -> Command {
        engine::System::command(self, &RunSpec::new(test.clone()), node)
    }
    fn status(&self, client: SocketAddr, timeout: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
        engine::System::status(self, client, timeout)
    }
    fn client(&self, spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> Box<dyn Client> {
        engine::System::client(self, spec, mapping)
    }
    fn offers(&self, data: DataType, function: &str) -> bool {
        engine::System::offers(self, OperationKind::Data(data), function)
    }
    fn offers_extra(&self, function: &str) -> bool {
        use OperationKind::{Delete, Jobs, Lease, Remove, Watch};
        let kind =
            [Delete, Remove, Watch, Lease, Jobs].into_iter().find(|kind| kind.own_functions().contains(&function));
        kind.is_some_and(|kind| engine::System::offers(self, kind, function))
    }
    fn use_pipes(&self, post: Post) {
        self.capabilities().startup.use_pipes(post)
    }
    fn other_commands(&self, test: &Test, node: &NodeSpec) -> Vec<(String, Command)> {
        self.capabilities().startup.other_commands(&RunSpec::new(test.clone()), node)
    }
    fn setup_mark(&self, test: &Test, node: &NodeSpec) -> Option<PathBuf> {
        self.capabilities().startup.setup_mark(&RunSpec::new(test.clone()), node)
    }
    fn prepare(&self, nodes: &[Endpoint]) -> BoxFuture<'static, io::Result<()>> {
        self.capabilities().startup.prepare(nodes)
    }
    fn act(&self, action: &str, node: &NodeSpec) -> BoxFuture<'static, io::Result<()>> {
        self.capabilities().operator.act(action, node)
    }
    fn time(&self, client: SocketAddr) -> Option<BoxFuture<'static, io::Result<Duration>>> {
        self.capabilities().inspector.time(client)
    }
    fn describe_message(&self, start: &[u8]) -> Option<String> {
        self.capabilities().inspector.describe_message(start)
    }
    fn has_announced_stop(&self, node: &str, last_output: &str) -> bool {
        self.capabilities().inspector.has_announced_stop(&self.spec().log_rules, node, last_output)
    }
    fn own_check(&self, first: &NodeSpec, history: &Path) -> Option<BoxFuture<'static, CheckResult>> {
        self.capabilities().inspector.own_check(first, history)
    }
    fn test_command(&self, program: &str, test: &Test, node: &NodeSpec) -> Command {
        self.capabilities().user_programs.test_command(program, &RunSpec::new(test.clone()), node)
    }
    fn failed_starts(&self) -> Option<&FailedStarts> {
        self.capabilities().user_programs.failed_starts()
    }
    fn membership(&self) -> Option<&dyn Membership> {
        self.capabilities().membership
    }
    fn inner_faults(&self) -> Option<&dyn InnerFaults> {
        self.capabilities().inner_faults
    }
    fn data_files(&self) -> Option<&dyn DataFiles> {
        self.capabilities().data_files
    }
    fn built_in(&self) -> Option<&dyn engine::System> {
        Some(self)
    }
}

/// A pointer to a released system, as a system of the engine.
pub struct SystemAdapter<P> {
    system: P,
    spec: SystemSpec,
}

impl<P: Deref<Target: System>> SystemAdapter<P> {
    pub fn new(system: P) -> SystemAdapter<P> {
        SystemAdapter { spec: spec_of(&*system), system }
    }
}

fn spec_of(system: &(impl System + ?Sized)) -> SystemSpec {
    if let Some(built_in) = system.built_in() {
        return built_in.spec().clone();
    }
    let role = |name: Option<&str>| RoleSpec { process_names: system.process_names(name), ..RoleSpec::default() };
    SystemSpec {
        first_role: role(None),
        other_roles: system.roles().iter().map(|it| (it.name.clone(), role(Some(&it.name)))).collect(),
        maelstrom: system.maelstrom().cloned(),
        program_names: system.program_names(),
        roles: system.roles(),
        actions: system.actions(),
        command_rules: system.command_rules(),
        roles_of_commands: system.roles_of_commands(),
        log_rules: system.log_rules(),
        ..SystemSpec::new(system.name(), system.summary(), system.programs())
    }
}

impl<P: Deref<Target: System> + Send + Sync> engine::System for SystemAdapter<P> {
    fn spec(&self) -> &SystemSpec {
        &self.spec
    }
    fn profile(&self, test: &RunSpec) -> engine::Profile {
        match self.system.built_in() {
            Some(built_in) => built_in.profile(test),
            None => Profile::resolve(&*self.system, test).for_engine(test),
        }
    }
    fn command(&self, test: &RunSpec, node: &NodeSpec) -> Command {
        self.system.command(test, node)
    }
    fn status(&self, client: SocketAddr, timeout: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
        self.system.status(client, timeout)
    }
    fn client(&self, spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> Box<dyn Client> {
        self.system.client(spec, mapping)
    }
    fn offers(&self, kind: OperationKind, function: &str) -> bool {
        match (self.system.built_in(), kind) {
            (Some(built_in), _) => built_in.offers(kind, function),
            (None, OperationKind::Data(data)) => self.system.offers(data, function),
            (None, _) => self.system.offers_extra(function),
        }
    }
    fn capabilities(&self) -> Capabilities<'_> {
        if let Some(built_in) = self.system.built_in() {
            return built_in.capabilities();
        }
        Capabilities {
            startup: self,
            operator: self,
            inspector: self,
            user_programs: self,
            membership: self.system.membership(),
            inner_faults: self.system.inner_faults(),
            data_files: self.system.data_files(),
        }
    }
}

impl<P: Deref<Target: System> + Sync> engine::Startup for SystemAdapter<P> {
    fn use_pipes(&self, post: Post) {
        self.system.use_pipes(post)
    }
    fn other_commands(&self, test: &RunSpec, node: &NodeSpec) -> Vec<(String, Command)> {
        self.system.other_commands(test, node)
    }
    fn setup_mark(&self, test: &RunSpec, node: &NodeSpec) -> Option<PathBuf> {
        self.system.setup_mark(test, node)
    }
    fn prepare(&self, nodes: &[Endpoint]) -> BoxFuture<'static, io::Result<()>> {
        self.system.prepare(nodes)
    }
}

impl<P: Deref<Target: System> + Sync> engine::Operator for SystemAdapter<P> {
    fn act(&self, action: &str, node: &NodeSpec) -> BoxFuture<'static, io::Result<()>> {
        self.system.act(action, node)
    }
}

impl<P: Deref<Target: System> + Sync> engine::Inspector for SystemAdapter<P> {
    fn time(&self, client: SocketAddr) -> Option<BoxFuture<'static, io::Result<Duration>>> {
        self.system.time(client)
    }
    fn describe_message(&self, start: &[u8]) -> Option<String> {
        self.system.describe_message(start)
    }
    fn has_announced_stop(&self, _: &LogRules, node: &str, last_output: &str) -> bool {
        self.system.has_announced_stop(node, last_output)
    }
    fn own_check(&self, first: &NodeSpec, history: &Path) -> Option<BoxFuture<'static, CheckResult>> {
        self.system.own_check(first, history)
    }
}

impl<P: Deref<Target: System> + Sync> engine::UserPrograms for SystemAdapter<P> {
    fn test_command(&self, program: &str, test: &RunSpec, node: &NodeSpec) -> Command {
        self.system.test_command(program, test, node)
    }
    fn failed_starts(&self) -> Option<&FailedStarts> {
        self.system.failed_starts()
    }
}
