//! A cluster of a released system.

use crate::released::{Profile, System, SystemAdapter};
use std::{
    collections::BTreeMap,
    convert::Infallible,
    io,
    net::SocketAddr,
    ops::Deref,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};
use whitewater_engine::{
    client::Endpoint,
    cluster as engine,
    net::ProxyThread,
    system::{InnerRequest, NodeStatus},
    world::{World, WorldError, sandbox::Served},
};
use whitewater_model::{
    store::RunDir,
    test::{RunSpec, Test},
};

pub use whitewater_engine::world::{
    Ended, OwnEnd, ProcessState, UnexpectedExit, WorldError as ClusterError, local::Port,
};

pub struct Cluster {
    pub(crate) inner: engine::Cluster,
    system: Arc<dyn System>,
    profile: Profile,
}

/// Defines methods that call those of the engine's cluster.
macro_rules! forward {
    ($(fn $name:ident($($argument:ident: $type:ty),*) $(-> $result:ty)?;)*) => {
        $(pub fn $name(&self, $($argument: $type),*) $(-> $result)? { self.inner.$name($($argument),*) })*
    };
    ($(async fn $name:ident($($argument:ident: $type:ty),*) -> $result:ty;)*) => {
        $(pub async fn $name(&self, $($argument: $type),*) -> $result { self.inner.$name($($argument),*).await })*
    };
}

impl Cluster {
    pub async fn start(system: Arc<dyn System>, test: &Test, run: &RunDir) -> Result<Cluster, WorldError> {
        let adapter = Arc::new(SystemAdapter::new(Arc::clone(&system)));
        let inner = engine::Cluster::start(adapter, &RunSpec::new(test.clone()), run).await?;
        Ok(Cluster { profile: inner.profile().clone().into(), system, inner })
    }

    pub async fn start_direct(system: Arc<dyn System>, test: &Test, run: &RunDir) -> Result<Cluster, WorldError> {
        let adapter = Arc::new(SystemAdapter::new(Arc::clone(&system)));
        let inner = engine::Cluster::start_direct(adapter, &RunSpec::new(test.clone()), run).await?;
        Ok(Cluster { profile: inner.profile().clone().into(), system, inner })
    }

    pub async fn start_untraced(
        proxies: &ProxyThread,
        system: Arc<dyn System>,
        test: &Test,
        run: &RunDir,
    ) -> Result<Cluster, WorldError> {
        let adapter = Arc::new(SystemAdapter::new(Arc::clone(&system)));
        let inner = engine::Cluster::start_untraced(proxies, adapter, &RunSpec::new(test.clone()), run).await?;
        Ok(Cluster { profile: inner.profile().clone().into(), system, inner })
    }

    pub async fn start_in_sandbox(
        has_bridge: bool,
        served: Served,
        system: Arc<dyn System>,
        test: &Test,
        run: &RunDir,
    ) -> Result<Cluster, WorldError> {
        let adapter = Arc::new(SystemAdapter::new(Arc::clone(&system)));
        let inner =
            engine::Cluster::start_in_sandbox(has_bridge, served, adapter, &RunSpec::new(test.clone()), run).await?;
        Ok(Cluster { profile: inner.profile().clone().into(), system, inner })
    }

    pub fn system(&self) -> &dyn System {
        &*self.system
    }

    pub fn profile(&self) -> &Profile {
        &self.profile
    }

    forward! {
        fn client_endpoints() -> Vec<Endpoint>;
        fn endpoints() -> Vec<Endpoint>;
        fn has_damaged_data(node: &str) -> bool;
        fn is_upgraded(node: &str) -> bool;
        fn restart(node: &str) -> Result<u32, WorldError>;
        fn restart_damaged(node: &str, has_trace: bool) -> Result<u32, WorldError>;
        fn restart_limit() -> Duration;
        fn start_limit() -> Duration;
        fn start_time() -> Duration;
        fn status_timeout() -> Duration;
        fn test() -> &Test;
        fn unexpected_exits() -> Vec<UnexpectedExit>;
        fn upgrade(node: &str);
    }

    forward! {
        async fn inner_fault(node: &str, request: &InnerRequest) -> io::Result<BTreeMap<String, i64>>;
        async fn leader() -> Option<(String, u64)>;
        async fn leader_status() -> Option<(String, NodeStatus)>;
        async fn restart_stopped() -> Infallible;
        async fn statuses() -> Vec<(String, io::Result<NodeStatus>)>;
        async fn wait_answering(node: &str, limit: Duration) -> Result<NodeStatus, WorldError>;
    }

    #[deprecated(note = "use `spec(node).data`")]
    pub fn data(&self, node: &str) -> PathBuf {
        self.spec(node).data.clone()
    }

    #[deprecated(note = "use `spec(node).listen`")]
    pub fn peer_address(&self, node: &str) -> SocketAddr {
        self.spec(node).listen
    }

    #[deprecated(note = "use `spec(node).trace`")]
    pub fn trace(&self, node: &str) -> Option<&Path> {
        self.spec(node).trace.as_deref()
    }

    #[deprecated(note = "use `last_output`")]
    pub fn stderr_tail(&self, node: &str) -> String {
        self.last_output(node)
    }
}

impl Deref for Cluster {
    type Target = dyn World;

    fn deref(&self) -> &Self::Target {
        &*self.inner
    }
}
