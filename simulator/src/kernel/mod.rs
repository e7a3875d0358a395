//! The state of a simulation, and its life from the first program to the last kill.

mod breakpoint;
mod call;
mod crash;
mod cue;
mod deadlock;
mod debugger;
mod file;
mod hold;
mod inode;
mod inspector;
mod instruction;
mod lap;
pub mod layout;
pub mod machine;
mod messages;
mod pace;
mod patch;
mod place;
mod preemption;
mod process;
mod remote;
mod repeated_ids;
mod schedule;
mod scope;
mod sleep;
mod spin;
mod spin_lock;
mod stack;
mod step;
pub mod storage;
pub mod sysfs;
mod thread;
mod thread_local;
mod timeline;
mod trail;
mod trap_signal;
mod turn;

pub use call::{Call, Progress, Question};
pub use file::{Descriptor, FileId, Kind, with_normal_events};
pub use inode::{BLOCK_BYTES, Inode};
pub use process::{Missed, parent_of, real_status};
pub use schedule::{Alarm, AlarmKey};
pub use scope::Scope;
pub use thread::{Reply, Restart, Stop};

use crate::{
    DEFAULT_START_S, End, Observations, Outcome, Probed, Probes, Refusal, START_NS, Simulation, UsedFiles,
    calls::{self, Appended, Disks, Timers, Waiter},
    clock::{Clocks, NEVER},
    cpu,
    fingerprint::Recorder,
    linux::{self, Event, Memory, Tid, vdso::Vdso},
    net::{HostId, Network},
};
use rand::{RngExt, SeedableRng, rngs::Xoshiro256PlusPlus};
use rustc_hash::FxHashMap;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    io::{self, BufWriter},
    process::Command,
    rc::Rc,
    time::Duration,
};

/// The real time after which the simulator looks at a thread that makes no call.
const TICK: Duration = Duration::from_millis(20);

/// No decision may depend on the order of one of the hash maps.
pub struct Kernel {
    /// The true time, in ns.
    pub now: i64,
    /// The clocks of a host without faults.
    pub right_clocks: Clocks,
    /// The thread that has its turn, with its call and its memory.
    pub current: Tid,
    pub call: Call,
    pub memory: Memory,
    pub threads: FxHashMap<Tid, thread::Thread>,
    pub processes: BTreeMap<Tid, process::Process>,
    first: Tid,
    first_never_spins: bool,
    /// The number of processors in the affinity mask of each thread.
    pub usable_processors: u64,
    pub is_hidden: fn(&[u8]) -> bool,
    pub appended: Appended,
    schedule: schedule::Schedule,
    pub cues: cue::Cues,
    holds: BTreeMap<u64, hold::Hold>,
    pub spared_hosts: BTreeSet<HostId>,
    pub effect_watches: BTreeMap<HostId, calls::EffectWatch>,
    pub messages: messages::Messages,
    crashes: crash::Crashes,
    breakpoints: breakpoint::Breakpoints,
    preemptions: preemption::Preemptions,
    trails: trail::Trails,
    debugger: debugger::Debugger,
    pub files: file::Files,
    pub inodes: inode::Inodes,
    /// The files and folders of [`Simulation::mounts`].
    pub mounted: Vec<Inode>,
    /// The threads that wait at futexes, in the order of their arrival.
    pub waiters: Vec<Waiter>,
    pub timers: Timers,
    pub disks: Disks,
    pub storage: storage::Storage,
    pub aio: calls::Aio,
    pub rings: calls::Rings,
    pub signal_io: calls::SignalIo,
    /// The hosts, with the same numbers as in the network.
    pub hosts: Vec<Host>,
    network: Network,
    /// Decides the order of threads and the length of delays.
    pub rng: Xoshiro256PlusPlus,
    /// Gives programs their random bytes.
    pub entropy: Xoshiro256PlusPlus,
    pub recorder: Recorder,
    /// The processes that have missed each file, except those that have ended successfully.
    pub missing_for: BTreeMap<String, BTreeSet<Tid>>,
    /// `None` if the caller does not ask for the used files.
    pub used: Option<UsedFiles>,
    log: Option<BufWriter<File>>,
    timeline: Option<timeline::Timeline>,
    vdso: Vdso,
    emulator: cpu::Emulator,
    patches: patch::Patches,
    unwinder: stack::Unwinder,
    ticks: u64,
    end: Option<End>,
}

pub struct Host {
    pub clocks: Clocks,
    /// The text of `/proc/sys/kernel/random/boot_id`.
    pub boot_id: String,
    /// The inode of its network namespace. While the file is open, no other namespace gets this number.
    namespace: (u64, Rc<File>),
    repeated_ids: repeated_ids::RepeatedIds,
}

pub fn run(simulation: &Simulation, used: Option<&mut UsedFiles>, probes: &Probes) -> io::Result<Probed> {
    linux::process::ensure_single_thread()?;
    let log = simulation.log.as_ref().map(File::create).transpose()?.map(BufWriter::new);
    let timeline = probes.timeline.as_ref().map(timeline::Timeline::create).transpose()?;
    let processor = machine::Processor::claim()?;
    machine::bind(0, processor.number)?;
    machine::enter(simulation)?;
    let used_files = used.is_some().then(UsedFiles::default);
    let mut kernel = Kernel { used: used_files, log, timeline, ..Kernel::new(simulation, probes)? };
    kernel.network.captured = probes.timeline.as_ref().is_some_and(|it| it.has_packets).then(Vec::new);
    kernel.start(simulation)?;
    let end = kernel.simulate();
    cpu::share_traps(false);
    if end == End::Stopped {
        kernel.detach_all()
    } else {
        kernel.kill_all()
    }
    if let Some(used) = used {
        *used = kernel.used.take().unwrap_or_default();
    }
    kernel.timeline.take().map(|timeline| timeline.finish(&mut kernel.network)).transpose()?;
    Ok(kernel.conclude(end))
}

impl Kernel {
    fn new(simulation: &Simulation, probes: &Probes) -> io::Result<Kernel> {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(simulation.seed);
        let kernel = Kernel {
            now: START_NS,
            right_clocks: Clocks::starting_at(simulation.start_s.unwrap_or(DEFAULT_START_S)),
            current: 0,
            call: Call::default(),
            memory: Memory(0),
            threads: FxHashMap::default(),
            processes: BTreeMap::new(),
            first: 0,
            first_never_spins: simulation.first_never_spins,
            is_hidden: simulation.is_hidden.unwrap_or(|_| false),
            appended: Appended::new(simulation.appended),
            schedule: schedule::Schedule::new(simulation.stop_at_ns.unwrap_or(NEVER)),
            cues: cue::Cues::new(&simulation.cues),
            holds: BTreeMap::new(),
            spared_hosts: BTreeSet::new(),
            messages: Default::default(),
            crashes: crash::Crashes::default(),
            breakpoints: breakpoint::Breakpoints::new(probes),
            preemptions: preemption::Preemptions::default(),
            trails: trail::Trails::default(),
            debugger: debugger::Debugger::default(),
            files: file::Files::default(),
            inodes: inode::Inodes::new()?,
            mounted: simulation
                .mounts
                .iter()
                .flat_map(|(_, path)| path.metadata())
                .map(|it| Inode::from(&it))
                .collect(),
            waiters: Vec::new(),
            timers: Timers::default(),
            disks: Disks::default(),
            storage: storage::Storage::new(),
            aio: calls::Aio::default(),
            rings: calls::Rings::default(),
            signal_io: calls::SignalIo::default(),
            hosts: Vec::new(),
            network: Network::new(Xoshiro256PlusPlus::seed_from_u64(rng.random())),
            entropy: Xoshiro256PlusPlus::seed_from_u64(rng.random()),
            rng,
            recorder: Recorder::new(),
            missing_for: BTreeMap::new(),
            used: None,
            effect_watches: BTreeMap::new(),
            log: None,
            timeline: None,
            vdso: Vdso::create(machine::SHARED_MEMORY)?,
            emulator: cpu::Emulator::default(),
            patches: patch::Patches::default(),
            unwinder: stack::Unwinder::default(),
            usable_processors: machine::PROCESSORS,
            ticks: 0,
            end: None,
        };
        // Files from before the kernel was created would count as inputs, and show their real times.
        sysfs::create()?;
        Ok(kernel)
    }

    fn conclude(mut self, end: End) -> Probed {
        self.missing_for.retain(|_, processes| processes.is_empty());
        self.recorder.so_far.unneeded_files = self.missing_for.into_keys().collect();
        Probed {
            logs: self.appended.into_logs(),
            outcome: Outcome { end, fingerprint: self.recorder.fingerprint() },
            stacks: self.unwinder.so_far,
            observations: Observations {
                pauses: self.trails.into_pauses(),
                start_percent: (100 * self.cues.calls_before / self.recorder.so_far.calls.max(1)) as u32,
                ..self.breakpoints.so_far
            },
        }
    }

    fn start(&mut self, simulation: &Simulation) -> io::Result<()> {
        let (program, arguments) = simulation.command.split_first().ok_or(io::ErrorKind::InvalidInput)?;
        let mut command = Command::new(program);
        command.args(arguments).env_clear().envs(&simulation.environment).current_dir(&simulation.folder);
        // Hides rdrand and rdseed from OpenSSL, also where the simulator cannot answer `cpuid`.
        command.env("OPENSSL_ia32cap", "~0x4000000000000000:~0x40000").stdin(std::process::Stdio::null());
        let unseen = calls::unseen(self.breakpoints.are_possible);
        let tracee = linux::process::start(&mut command, &unseen)?;
        calls::Limits::default().enforce_all(tracee.tid).map_err(Refusal::to(Refusal::SET_LIMITS))?;
        let refused = Refusal::to("start a program with `setsid`, `close_range`, `prctl`, `seccomp` and `execve`");
        loop {
            match tracee.wait() {
                Event::Executed => break,
                Event::Ended(error) => return Err(refused(io::Error::from_raw_os_error(error))),
                _ => tracee.resume(0),
            }
        }
        self.recorder.so_far.hides_rdrand = cpu::share_traps(true);
        (self.first, self.current, self.memory) = (tracee.tid, tracee.tid, Memory(tracee.tid));
        let host = self.find_host()?;
        self.add_process(tracee.tid, None)?;
        self.add_thread(tracee, self.first, host);
        for output in [1, 2] {
            self.adopt(Descriptor(output), Kind::Output)?;
        }
        self.begin_program();
        Ok(())
    }

    /// Ends the simulation, unless it has ended.
    pub fn fail(&mut self, reason: String) {
        self.end.get_or_insert(End::Failed(reason));
    }

    /// Notes that the real machine has changed the course of the run.
    fn mark_inexact(&mut self, reason: &str) {
        let seconds = (self.now - START_NS) as f64 / 1e9;
        self.recorder.so_far.inexact.get_or_insert_with(|| format!("{reason}, {seconds:.3} s after the start"));
    }

    /// Returns the network. The scheduler passes its news on after each call.
    pub fn network(&mut self) -> &mut Network {
        self.network.now = self.now;
        &mut self.network
    }
}
