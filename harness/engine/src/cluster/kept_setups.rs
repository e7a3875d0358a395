//! Saves the data that the setups of nodes write, and gives it to the nodes of later runs.
//!
//! The folder of a kept setup is named after its node, and has the files of [`Setup`], and [`DIGEST`].

use super::Cluster;
use crate::{
    store::RunDir,
    system::Setup,
    test::{NodeSpec, SetupUse},
    view,
    world::{NodeCommands, OwnEnd, ProcessState},
};
use futures_util::future::try_join_all;
use simulator::guest::{self, Effects};
use std::{fs, io, net::IpAddr, path::Path, process::Command, time::Duration};

const DIGEST: &str = "digest";
/// A setup is kept only if it takes so many times as long as a copy of its data.
const COPIES_MIN: u32 = 2;
const EFFECTS_POLL: Duration = Duration::from_millis(20);

/// The result of a setup that has run by itself.
enum Tried {
    /// It has changed only the data of its node, in this time.
    Alone(Duration),
    /// It has failed, or needs other nodes.
    NotAlone,
    /// It has changed what other setups may have read.
    Shared,
}

impl Cluster {
    /// Gives each node the kept result of its setup, if there is one for the same command and files.
    pub(super) fn place_kept_setups(&mut self) -> io::Result<()> {
        let Some(folder) = &self.test.kept_setups else { return Ok(()) };
        let mut copied = Vec::new();
        for (spec, setup) in self.setups() {
            let kept = folder.join(&spec.name);
            if fs::read_to_string(kept.join(DIGEST)).is_ok_and(|digest| digest == setup.digest) {
                let place = Setup::folder(&spec.data);
                fs::create_dir(&place)?;
                Setup::FILES.iter().try_for_each(|file| fs::copy(kept.join(file), place.join(file)).map(drop))?;
                copied.push(spec.name.clone());
            }
        }
        self.nodes_with_kept_setup = copied;
        Ok(())
    }

    /// Runs the setups of the wanted nodes without starting them, and saves in a folder those that are worth keeping.
    /// Only a simulation sees the other effects of a setup, so in a real run the caller has to know that there are none.
    pub(crate) async fn save_setups(&self, is_wanted: &(dyn Fn(&str) -> bool + Sync), folder: &Path) -> io::Result<()> {
        let setups = Vec::from_iter(self.setups().filter(|(spec, _)| is_wanted(&spec.name)).map(|(spec, _)| spec));
        let tried = try_join_all(setups.iter().map(|spec| self.try_setup(spec))).await?;
        if tried.iter().any(|tried| matches!(tried, Tried::Shared)) {
            return Ok(());
        }
        let mut is_worthwhile = !self.test.deterministic;
        let mut archived = Vec::new();
        for (spec, tried) in setups.into_iter().zip(tried) {
            let Tried::Alone(took) = tried else { continue };
            // A node with a quick setup is kept, too, because another setup may have read its data.
            let Some(copy_time) = self.archive(spec, took).await? else { return Ok(()) };
            is_worthwhile |= took >= COPIES_MIN * copy_time;
            archived.push(spec);
        }
        for spec in archived.into_iter().filter(|_| is_worthwhile) {
            fs::rename(Setup::folder(&spec.data), folder.join(&spec.name))?;
        }
        Ok(())
    }

    /// Leaves out the nodes that wait for others, because their setups may use whatever those have done by then.
    fn setups(&self) -> impl Iterator<Item = (&NodeSpec, Setup)> {
        let independent = self.nodes().iter().filter(|node| self.role_spec(node).depends_on.is_empty());
        independent.filter_map(|node| Some((self.spec(node), self.setup(self.spec(node))?)))
    }

    fn setup(&self, spec: &NodeSpec) -> Option<Setup> {
        self.system.capabilities().startup.setup(&self.test, spec)
    }

    async fn try_setup(&self, spec: &NodeSpec) -> io::Result<Tried> {
        let setup = self.setup(spec).expect("the node has a setup");
        let watched = match spec.client.ip() {
            IpAddr::V4(host) if self.test.deterministic => Some(host),
            _ => None,
        };
        if let Some(host) = watched {
            let folders = view::data(spec.client.ip()).into_iter().chain([spec.data.clone()]);
            guest::watch_effects(host, Vec::from_iter(folders), u8::from(self.test.setups == SetupUse::Varied))?;
        }
        let effects = || watched.map_or(Ok(Effects::default()), guest::effects);
        let has_effect = async {
            while effects().is_ok_and(|it| !it.has_used_network && !it.has_changed_machine) {
                self.sleep(EFFECTS_POLL).await;
            }
        };
        let took = tokio::select! {
            took = self.run_alone(spec, setup.command) => took?,
            () = has_effect => None,
        };
        let has_left_processes = !self.pids(&spec.name).is_empty();
        if self.state(&spec.name) == ProcessState::Running {
            self.kill(&spec.name).await.map_err(io::Error::other)?;
        }
        self.end_remains(&spec.name);
        let Effects { has_used_network, has_changed_machine, has_temporary_files } = effects()?;
        Ok(match took {
            _ if has_changed_machine => Tried::Shared,
            Some(_) if has_temporary_files => Tried::Shared,
            Some(took) if !has_used_network && !has_left_processes => Tried::Alone(took),
            _ => Tried::NotAlone,
        })
    }

    /// Runs a command in place of a node's own. Returns its duration if it succeeds.
    async fn run_alone(&self, spec: &NodeSpec, mut main: Command) -> io::Result<Option<Duration>> {
        let start = self.now();
        self.prepare_data(spec).map_err(io::Error::other)?;
        self.follow_assertions(&spec.name, &mut main);
        let commands = NodeCommands { main, others: Vec::new() };
        let pid = self.world.start(&spec.name, commands, Some(OwnEnd::Failed)).map_err(io::Error::other)?;
        let ended = self.await_own_end(&spec.name, pid, self.start_limit()).await;
        Ok(ended.filter(|ended| ended.status.success()).map(|_| self.now() - start))
    }

    /// Fills the folder of a setup that has taken this time. Returns how long that took, unless the data cannot be kept.
    async fn archive(&self, spec: &NodeSpec, took: Duration) -> io::Result<Option<Duration>> {
        let (setup, run) = (self.setup(spec).expect("the node has a setup"), RunDir::of_node_data(&spec.data));
        let file = |name: &str| Setup::folder(&spec.data).join(name);
        fs::create_dir(Setup::folder(&spec.data))?;
        fs::write(file(DIGEST), &setup.digest)?;
        fs::write(file(Setup::STDOUT), fs::read(run.node_stdout(&spec.name))?)?;
        fs::write(file(Setup::STDERR), fs::read(run.node_stderr(&spec.name))?)?;
        // Each simulation begins at the same time, and the times in the data must not lie in the future.
        let pause = if self.test.deterministic { took } else { Duration::ZERO };
        fs::write(file(Setup::SECONDS), format!("{:.3}", pause.as_secs_f64()))?;
        self.run_alone(spec, setup.archive_command).await
    }
}
