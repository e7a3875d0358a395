//! The choices that a search has for one variant of a system. It never varies an option that the user has given, or that the
//! variant sets.

use super::{
    Measurements, Planner,
    draw::{SMALL_CLUSTER, kind_for},
};
use crate::{
    disk,
    nemesis::{self, AtCall, FAMILIES, Family, FaultKind, Need, suitable},
    points::Crash,
    seed,
    system::{NodePart, Profile, System, tests_clients},
    test::{CommandKind, Equipment, NetworkKind, RunSpec, Test},
};
use std::{fs::OpenOptions, path::PathBuf, rc::Rc, sync::Arc, time::Duration};
use whitewater_model::features::Feature;

/// A simulation lasts for so many failovers, and a real trial so many times as long as the start and the end of its cluster.
const LENGTH_FACTOR: u32 = 8;
pub(super) const LENGTH_MIN: Duration = Duration::from_secs(7);
/// The greatest `--max-elections`. A trial has two episodes for each election.
const ELECTIONS_MAX: u64 = 1000;
/// The settings that episodes cannot follow.
const OWN_RULES: [&str; 7] =
    ["role", "process", "nemesis_interval", "nemesis_duration", "nemesis_intensity", "upgrade_to", "leave_broken"];

#[derive(Clone)]
pub struct Space {
    /// A hash of the settings. A resumed search keeps the state of its sources only if that is the same.
    pub(super) id: u64,
    pub(super) planner: Rc<dyn Planner>,
    /// The test with default settings.
    pub usual: RunSpec,
    pub system: Arc<dyn System>,
    pub workloads: Vec<String>,
    pub(super) kinds: Vec<&'static FaultKind>,
    pub(super) profile: Profile,
    /// Whether the search has other variants, too.
    pub has_others: bool,
}

pub(super) struct LeftOut {
    /// The full names of their kinds.
    pub faults: Vec<String>,
    pub actions: Vec<String>,
}

impl Space {
    /// # Errors
    /// If the test leaves nothing to search.
    pub fn new(
        planner: Box<dyn Planner>,
        usual: RunSpec,
        system: Arc<dyn System>,
        workloads: Vec<String>,
    ) -> Result<Space, String> {
        if let Some(most) = usual.elections_max.filter(|most| *most > ELECTIONS_MAX) {
            return Err(format!("--max-elections {most} is more than the {ELECTIONS_MAX} that a search can test"));
        }
        if workloads.is_empty() {
            return Err(format!("{} lacks operations for each workload", usual.system));
        }
        let mut kinds = kinds(&usual, &*system, !planner.is_free("nemesis"))?;
        kinds.retain(|kind| kind.needs != Need::Rate || planner.is_free("rate") || !planner.is_free("nemesis"));
        let mut settings = usual.with(|base| Test {
            seed: 0,
            out: PathBuf::new(),
            reproduce: String::new(),
            fail_fast: false,
            ..base
        });
        if planner.is_free("features") && !system.profile(&usual).features.is_empty() {
            // They follow from the seed.
            settings.features.clear();
            settings.stated_conventions = None;
        }
        let names = Vec::from_iter(kinds.iter().map(|kind| kind.name));
        let mut id = seed::derive(0, &format!("{:?} {workloads:?} {names:?}", settings.base));
        // Stored searches have this ID, so a new setting must not change it while it has its default.
        if settings != RunSpec::new(settings.base.clone()) {
            id = seed::derive(id, &format!("{settings:?}"));
        }
        let profile = system.profile(&usual);
        Ok(Space { id, profile, planner: planner.into(), usual, system, workloads, kinds, has_others: false })
    }

    /// Returns whether a trial may end at its first failure. A known line in a log would end each trial before its faults,
    /// and too many elections are confirmed with all faults of their trial.
    pub(super) fn allows_fail_fast(&self) -> bool {
        !self.system.spec().log_rules.has_violations() && self.usual.elections_max.is_none()
    }

    /// Returns a test for each workload, with all nemeses that a trial may have.
    #[doc(hidden)]
    pub fn widest_tests(&self) -> Vec<RunSpec> {
        let nemesis = Vec::from_iter(self.kinds.iter().map(|kind| kind.family().name.to_owned()));
        let with_workload =
            |name: &String| self.usual.with(|base| Test { workload: name.clone(), nemesis: nemesis.clone(), ..base });
        self.workloads.iter().map(with_workload).collect()
    }

    pub(super) fn is_free(&self, setting: &str) -> bool {
        self.planner.is_free(setting)
    }

    /// Returns the end of a name in the coverage, which tells this variant from the others of the search.
    pub(super) fn variant_words(&self) -> String {
        let variant = self.usual.variant.iter().filter(|_| self.has_others);
        variant.map(|name| format!(", in the variant {name}")).collect()
    }

    pub(super) fn has_features(&self) -> bool {
        !self.profile.features.is_empty()
    }

    pub(super) fn features_of(&self, test: &RunSpec) -> impl Iterator<Item = &Feature> {
        self.profile.features.iter().filter(|it| test.features.iter().any(|name| name == it.name))
    }

    pub(super) fn chosen_length(&self) -> Option<Duration> {
        (!self.is_free("time_limit")).then(|| Duration::from_millis(self.usual.time_limit_ms))
    }

    /// Returns the time for which clients work in the shortest trial that can be drawn.
    pub(super) fn shortest_trial(&self) -> Duration {
        if let Some(chosen) = self.chosen_length() {
            return chosen;
        }
        // An episode outlasts the measured fail-over, which counts as a tenth of the allowed one or more.
        let episodes = self.usual.elections_max.filter(|_| !self.kinds.is_empty()).map_or(0, |most| 2 * most + 2);
        LENGTH_MIN
            .max(Duration::from_millis(self.usual.election_timeout_ms_min + 1))
            .max(self.usual.fail_over() / 10 * episodes as u32)
    }

    /// Returns whether the rates of trials follow from the measured one.
    pub(super) fn varies_rate(&self) -> bool {
        self.is_free("rate") && !self.usual.checks_only_health()
    }

    /// Returns whether the search may choose the targets and the times of faults.
    pub(super) fn allows_episodes(&self) -> bool {
        self.own_rules().next().is_none()
    }

    pub(super) fn own_rules(&self) -> impl Iterator<Item = &str> {
        OWN_RULES.into_iter().filter(|it| !self.is_free(it))
    }

    /// Returns whether the search tries crash points.
    pub(super) fn has_points(&self) -> bool {
        let has_disks = !self.system.capabilities().inner_faults.is_some_and(|faults| faults.has(NodePart::Disk));
        has_disks
            && self.usual.network == NetworkKind::Sandbox
            && self.can_branch()
            && self.kinds.iter().any(|kind| kind.traits.at_call.is_some())
    }

    /// Returns whether scripts check a server, apart from those that write to it. A client would read soon after each crash, but
    /// these drivers may overwrite a loss before any check sees it.
    pub(super) fn has_late_checks(&self) -> bool {
        self.profile.has_server
            && self.usual.commands.as_ref().is_some_and(|all| !all.of(CommandKind::CHECKS).is_empty())
    }

    /// Returns whether trials can go on from the moments of others.
    pub(super) fn can_branch(&self) -> bool {
        self.usual.deterministic && self.usual.elections_max.is_none() && self.varies_length() && self.allows_episodes()
    }

    /// Returns whether a source may time the faults of its trials, as long as they keep to the role of the test.
    pub(super) fn can_aim_at_roles(&self) -> bool {
        self.usual.elections_max.is_none() && self.varies_length() && self.own_rules().all(|rule| rule == "role")
    }

    pub(super) fn is_simulated_cluster(&self) -> bool {
        self.profile.has_server && self.usual.first_nodes().len() >= SMALL_CLUSTER && self.can_branch()
    }

    pub(super) fn varies_length(&self) -> bool {
        self.is_free("time_limit") && self.is_free("end_after_faults")
    }

    /// Returns the time in which the episodes of a trial begin, if the budget allows it.
    pub(super) fn length(&self, profile: &Measurements) -> Duration {
        let length = match self.usual.deterministic {
            true => profile.fail_over.0 * LENGTH_FACTOR,
            // A busy machine prolongs the overhead.
            false => profile.overhead.0.min(self.usual.fail_over() / 2) * LENGTH_FACTOR,
        };
        length.max(LENGTH_MIN)
    }

    /// Returns the actions that trials can have.
    pub(super) fn action_names(&self) -> impl Iterator<Item = String> {
        let is_allowed = self.kinds.iter().any(|kind| kind.needs == Need::Actions);
        let actions = if is_allowed { nemesis::possible_actions(&*self.system, &self.usual) } else { Vec::new() };
        actions.into_iter().map(|action| action.name)
    }

    /// Returns the faults and the actions that trials would have without the role, the process and the exemptions of the test.
    /// A kind of fault that only exemptions rule out is missing, because each trial names these.
    pub(super) fn left_out(&self) -> LeftOut {
        let (system, are_named) = (&*self.system, !self.is_free("nemesis"));
        let unaimed = self.usual.with(|base| Test { role: None, process: None, ..base });
        let mut kinds = kinds(&unaimed, system, are_named).unwrap_or_default();
        let has_actions = !are_named || kinds.iter().any(|kind| kind.needs == Need::Actions);
        kinds.retain(|kind| !self.kinds.contains(kind) && kind.needs != Need::Rate);
        let races = nemesis::pauses::kind();
        if unaimed != self.usual && !are_named && nemesis::is_suitable(races, system, &unaimed) {
            kinds.push(races);
        }
        let possible = Vec::from_iter(self.action_names());
        let mut actions = Vec::from_iter(system.spec().actions.iter().map(|action| action.name.clone()));
        actions.retain(|name| has_actions && !possible.contains(name));
        LeftOut { faults: kinds.iter().map(|kind| kind.full_name()).collect(), actions }
    }

    pub(super) fn kind_for_crash(&self, crash: Crash) -> Option<&'static FaultKind> {
        let purpose = match crash {
            Crash::Kill => AtCall::Kill,
            Crash::WholeLoss => AtCall::WholeLoss,
            Crash::PartialLoss(_) => AtCall::PartialLoss,
        };
        kind_for(&self.kinds, purpose)
    }

    /// Returns whether the search, and not its user, has let faults hit the first start in a trial.
    pub(super) fn is_about_start(&self, test: &RunSpec) -> bool {
        test.faults_at_start && !self.usual.faults_at_start
    }
}

pub(super) fn can_serve_disks(test: &RunSpec) -> bool {
    test.deterministic || OpenOptions::new().read(true).write(true).open(disk::DEVICE).is_ok()
}

/// Returns the kinds of faults that the system can have on this machine, within its promises.
fn kinds(usual: &RunSpec, system: &dyn System, are_named: bool) -> Result<Vec<&'static FaultKind>, String> {
    let are_named = are_named && !usual.swarm;
    if let Some(refusal) = nemesis::refusal(&nemesis::plan_for(system, usual), system, usual).filter(|_| are_named) {
        return Err(refusal);
    }
    let mut families =
        if are_named { usual.nemesis.iter().filter_map(|name| Family::find(name)).collect() } else { suitable(system) };
    // Operations take most of the real time of a simulation, so its rate is low, and bursts raise it.
    let of_simulations = FAMILIES
        .iter()
        .filter(|family| [Need::Simulator, Need::SimulatedTcp, Need::Rate].iter().any(|need| family.needs(*need)));
    // Faults inside of the code have trials of their own. Without a server, holds would mostly delay a single command.
    let has_server = Profile::flags_of(system).has_server;
    let is_drawn =
        |family: &&Family| !family.needs(Need::Simulator) || has_server && !family.kinds[0].traits.is_inside_code;
    families.extend(of_simulations.filter(is_drawn).filter(|_| !are_named && usual.deterministic));
    let has_disk_faults =
        system.capabilities().inner_faults.is_some_and(|faults| faults.has(NodePart::Disk)) || can_serve_disks(usual);
    let has_peers = usual.nodes > 1;
    families.retain(|family| {
        let is_excluded = !has_disk_faults && family.uses(Equipment::Disks)
            || family.needs(Need::ClientLinks) && usual.checks_only_health()
            // A lease is safe only while clocks keep their speed.
            || family.needs(Need::Clock) && usual.reads.as_deref() == Some("lease")
            || usual.elections_max.is_some() && !family.kinds.iter().all(|kind| kind.traits.is_quiet);
        are_named || !is_excluded
    });
    let is_possible = |kind: &&FaultKind| {
        let needs_peers = matches!(kind.needs, Need::Links | Need::SimulatedTcp | Need::Members | Need::Transfer);
        let hits_clients = kind.traits.message_fate.is_some()
            || kind.reaches_clients(usual) && (are_named || tests_clients(system, usual));
        nemesis::is_suitable(kind, system, usual)
            && !usual.skips(kind.name)
            && kind.needs != Need::NewProgram
            && (has_peers || !needs_peers || hits_clients)
    };
    let kinds = Vec::from_iter(families.iter().flat_map(|family| family.kinds).copied().filter(is_possible));
    if !are_named && system.spec().has_exemptions() && kinds.iter().all(|kind| kind.needs == Need::Rate) {
        return Err(format!("{}: `exempt` leaves nothing for a fault to hit", system.spec().name));
    }
    Ok(kinds)
}
