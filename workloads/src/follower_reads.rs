//! The operations of [`Register`], with reads that any node answers. A follower has to learn the leader's commit index
//! before it answers. Half of the clients send each request to their home node first, so that followers receive enough
//! reads.

use crate::{
    Register,
    register::{CAS, WithoutCas},
};
use whitewater_engine::{client::ReadConsistency, workload::Workload};
use whitewater_model::{checker::Checker, generator::Generator, test::RunSpec};

#[derive(Clone, Copy, Debug, Default)]
pub struct FollowerReads;

impl Workload for FollowerReads {
    fn name(&self) -> &'static str {
        "follower-reads"
    }

    fn reads(&self) -> ReadConsistency {
        ReadConsistency::AnyNode
    }

    fn without(&self, function: &str) -> Option<Box<dyn Workload>> {
        (function == CAS).then(|| Box::new(WithoutCas(FollowerReads)) as Box<dyn Workload>)
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        Register.generator(test)
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        Register.checkers()
    }
}
