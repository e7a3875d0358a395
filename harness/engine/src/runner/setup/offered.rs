//! Compares what a workload needs with what a system offers.

use crate::{system::System, workload::Workload};

/// Returns the workload without the operations that the system does not offer.
///
/// # Errors
/// If the workload needs one of them. The error is a sentence that names it.
pub fn offered(mut workload: Box<dyn Workload>, system: &dyn System) -> Result<Box<dyn Workload>, String> {
    for function in workload.functions() {
        if !system.offers(workload.kind().defining(function), function) {
            workload = workload.without(function).ok_or_else(|| {
                let (workload, system) = (workload.name(), &system.spec().name);
                format!("the workload {workload} needs `{function}`, which {system} does not offer")
            })?;
        }
    }
    Ok(workload)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        checker::Checker,
        client::OperationKind,
        generator::{Generator, Sequence},
        system::{BoxFuture, NodeSpec, NodeStatus, Profile, SystemSpec},
        test::RunSpec,
    };
    use std::{io, net::SocketAddr, process::Command, time::Duration};

    /// A workload with these functions. It can do without `cas`.
    struct Register(&'static [&'static str]);

    impl Workload for Register {
        fn name(&self) -> &'static str {
            "register"
        }
        fn functions(&self) -> &'static [&'static str] {
            self.0
        }
        fn without(&self, function: &str) -> Option<Box<dyn Workload>> {
            (function == "cas").then(|| Box::new(Register(&["read", "write"])) as Box<dyn Workload>)
        }
        fn generator(&self, _test: &RunSpec) -> Box<dyn Generator> {
            Box::new(Sequence::default())
        }
        fn checkers(&self) -> Vec<Box<dyn Checker>> {
            Vec::new()
        }
    }

    /// A system that offers only these functions, on registers.
    struct MyKv(SystemSpec, &'static [&'static str]);

    impl System for MyKv {
        fn spec(&self) -> &SystemSpec {
            &self.0
        }
        fn profile(&self, test: &RunSpec) -> Profile {
            Profile::new(test, test.fail_over())
        }
        fn command(&self, _test: &RunSpec, _node: &NodeSpec) -> Command {
            Command::new("false")
        }
        fn status(&self, _client: SocketAddr, _timeout: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
            Box::pin(async { Err(io::ErrorKind::Unsupported.into()) })
        }
        fn offers(&self, kind: OperationKind, function: &str) -> bool {
            kind == OperationKind::REGISTER && self.1.contains(&function)
        }
    }

    #[test]
    fn what_a_system_does_not_offer_is_left_out_or_refused() {
        let all = &["read", "write", "cas"];
        let system = |offers| MyKv(SystemSpec::new("mykv", "", &[]), offers);
        let functions = |offers| offered(Box::new(Register(all)), &system(offers)).map(|workload| workload.functions());
        assert_eq!(functions(all), Ok(all.as_slice()));
        assert_eq!(functions(&["read", "write"]), Ok(["read", "write"].as_slice()));
        let refusal = "the workload register needs `write`, which mykv does not offer";
        assert_eq!(functions(&["read"]), Err(refusal.to_owned()));
    }
}
