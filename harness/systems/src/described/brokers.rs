//! The keys of `[client]` for a server that speaks the protocol of Kafka.

use super::{
    DescribedSystem,
    command::CommandLine,
    description::{Access, Description},
    mistake::{Mistake, mistake},
    start::Start,
    template::{Template, Values},
};
use crate::{
    lock,
    store::RunDir,
    system::{Action, ActionTarget, NodeSpec, Profile},
    test::RunSpec,
};
use std::{sync::Arc, time::Duration};
use whitewater_kafka::{ACTIONS, AdapterCommand, Brokers, Server, Settings};

pub const USUAL_PORT: u16 = 9092;
const ONLY_LEADER: &str = "1";
const ALL_REPLICAS: &str = "all";
const USUAL_REPLICAS: usize = 3;
const REPLICA_COUNTS: [&str; 5] = ["1", "2", "3", "4", "5"];

#[derive(Clone, Debug)]
pub struct BrokerAccess {
    pub port: u16,
    pub acks: Option<Template>,
    pub replicas: Option<Template>,
    pub adapter: Option<CommandLine>,
}

impl Description {
    pub(super) fn check_brokers(&self, access: &BrokerAccess) -> Result<(), Mistake> {
        self.check_choice("acks", access.acks.as_ref(), &[ALL_REPLICAS, ONLY_LEADER])?;
        self.check_choice("replicas", access.replicas.as_ref(), &REPLICA_COUNTS)
    }

    /// Checks that a key of `[client]` has one of these values in each variant.
    fn check_choice(&self, key: &str, template: Option<&Template>, choices: &[&str]) -> Result<(), Mistake> {
        let (Some(template), path) = (template, ["client", key]) else { return Ok(()) };
        self.check_text_of_variant(&path, template)?;
        let variants = self.variants.keys().map(|name| Some(name.as_str()));
        for variant in variants.chain(self.variants.is_empty().then_some(None)) {
            let value = template.fill(&Values::of_variant(self, variant));
            if !choices.contains(&value.as_str()) {
                let choices = Vec::from_iter(choices.iter().map(|choice| format!("\"{choice}\""))).join(" or ");
                return mistake(&path, format!("`{key}` is {choices}, and not \"{value}\""));
            }
        }
        Ok(())
    }

    /// Returns the built-in actions whose names the file leaves free.
    pub(super) fn actions_of_brokers(&self) -> impl Iterator<Item = Action> {
        let has_brokers = matches!(self.client.access, Access::Brokers(_));
        let names = ACTIONS.into_iter().filter(move |name| has_brokers && !self.actions.contains_key(*name));
        names.map(|name| Action { name: name.to_owned(), target: ActionTarget::One, role: None })
    }
}

impl DescribedSystem {
    fn broker_settings(&self, test: &RunSpec, values: &Values) -> Option<Settings> {
        let Access::Brokers(access) = &self.description.client.access else { return None };
        let adapter = access.adapter.as_ref().map(|command| {
            let (program, arguments) = command.with(&test.binaries).words(values, &self.folder);
            AdapterCommand { program, arguments, folder: self.folder.clone() }
        });
        let awaits_only_leader = access.acks.as_ref().is_some_and(|acks| acks.fill(values) == ONLY_LEADER);
        let replicas = access.replicas.as_ref().and_then(|replicas| replicas.fill(values).parse().ok());
        let replicas_max = replicas.unwrap_or(USUAL_REPLICAS);
        Some(Settings { port: access.port, awaits_only_leader, replicas_max, adapter })
    }

    /// Adds the facts that follow from a client for Kafka.
    pub(super) fn with_brokers(&self, mut profile: Profile, test: &RunSpec) -> Profile {
        let Some(settings) = self.broker_settings(test, &Values::default()) else { return profile };
        profile.conventions.has_client_programs = false;
        if test.has_clients() {
            settings.shape(&mut profile.conventions);
            profile.features = settings.features(test.nodes);
        }
        profile
    }

    /// Returns the brokers of the run in which a node starts.
    pub(super) fn brokers_for(
        &self,
        test: &RunSpec,
        spec: &NodeSpec,
        start: &Start<'_>,
        limit: Duration,
    ) -> Option<Arc<Brokers>> {
        let run = RunDir::of_node_data(&spec.data);
        let brokers = match self.node(|known| known.client_log.0 == run.client_log()) {
            Ok(node) => node.brokers.clone()?,
            Err(_) => Arc::new(Brokers::new(self.broker_settings(test, &start.values)?, test, &run, limit)),
        };
        if test.role_of(&spec.name).is_none_or(|role| role.has_clients) && test.node_names().contains(&spec.name) {
            brokers.note_start(Server {
                name: spec.name.clone(),
                client: spec.client.ip(),
                control: spec.control.ip(),
            });
        }
        Some(brokers)
    }

    pub(super) fn brokers(&self) -> Option<Arc<Brokers>> {
        lock(&self.nodes).last()?.brokers.clone()
    }
}
