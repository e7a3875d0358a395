//! The clock of a node, which all its processes read.

use super::{RIGHT_RATE, Relation, halted, probe, read_ns, tracer::Tracer, vdso::Vdso};
use crate::{lock, threads::has_ended};
use nix::time::ClockId;
use simulator::{Clock, guest};
use std::{
    io,
    net::Ipv4Addr,
    process::Command,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    thread,
    time::{Duration, Instant},
};

/// How often to look for programs that a node has started.
const STEP: Duration = Duration::from_millis(20);
/// How often to look whether the kernel has loaded a program.
const LOADING_STEP: Duration = Duration::from_micros(50);

/// The clock of a node. It stays as it is when the node is started again. When it is dropped, the processes that it follows
/// are killed, and others keep the clock that they have.
pub struct NodeClock {
    /// Used only while the state is locked.
    means: Means,
    /// Returns the processes of the node.
    processes: Box<dyn Fn() -> Vec<u32> + Send + Sync>,
    /// Whether the tracer follows the processes, so that they need not be looked for.
    is_following: AtomicBool,
    state: Mutex<State>,
}

/// The means by which the processes of a node get their time.
enum Means {
    Tracer(Tracer, Vdso),
    /// The clocks of the host with this address.
    Simulator(Ipv4Addr),
}

impl Means {
    fn change(&self, state: &State) -> io::Result<()> {
        match self {
            Means::Tracer(tracer, _) => tracer.change(state.wall, state.monotonic_rate),
            Means::Simulator(host) => guest::set_clocks(*host, state.wall, state.monotonic_rate),
        }
    }

    /// Returns the deviations of the wall clock and of the monotonic clock, in ns.
    fn measure(&self) -> io::Result<[i64; 2]> {
        match self {
            Means::Tracer(tracer, _) => probe::measure(|pid| tracer.adopt(pid)),
            &Means::Simulator(host) => {
                Ok([guest::deviation_ns(host, Clock::Wall)?, guest::deviation_ns(host, Clock::Monotonic)?])
            }
        }
    }
}

#[derive(Clone, Copy)]
struct State {
    wall: Relation,
    monotonic_rate: i64,
    /// The greatest measured deviation of the wall clock since it was last right.
    strayed_ns: i64,
    /// The first and the last measured deviation of the monotonic clock since its speed was last right.
    monotonic_ns: Option<[i64; 2]>,
}

const RIGHT: State = State { wall: Relation::RIGHT, monotonic_rate: RIGHT_RATE, strayed_ns: 0, monotonic_ns: None };

impl NodeClock {
    /// Creates a clock that is right. `processes` returns the processes of the node.
    ///
    /// # Errors
    /// Returns an error if clocks cannot be changed on this machine, or if a thread cannot be started.
    pub fn create(processes: impl Fn() -> Vec<u32> + Send + Sync + 'static) -> io::Result<Arc<NodeClock>> {
        let (vdso, processes, state) = (Vdso::read()?, Box::new(processes), Mutex::new(RIGHT));
        let clock = Arc::new(NodeClock {
            means: Means::Tracer(Tracer::start(&vdso)?, vdso),
            processes,
            is_following: false.into(),
            state,
        });
        // This changes the clock of a process.
        clock.strayed()?;
        let kept = Arc::downgrade(&clock);
        thread::Builder::new().name("clock".to_owned()).spawn(move || {
            while let Some(clock) = kept.upgrade().filter(|clock| !clock.is_following.load(Relaxed)) {
                // A process that has just started may not have its final memory yet. It is tried again.
                let _ = clock.adopt_all(&lock(&clock.state));
                drop(clock);
                thread::sleep(STEP);
            }
        })?;
        Ok(clock)
    }

    /// Returns the clock of the host with this address in a simulation.
    pub(crate) fn simulated(host: Ipv4Addr) -> Arc<NodeClock> {
        let (means, state) = (Means::Simulator(host), Mutex::new(RIGHT));
        Arc::new(NodeClock { means, processes: Box::new(Vec::new), is_following: true.into(), state })
    }

    /// Makes all programs that a command starts read this clock from their first instruction on, and wait by it. If one
    /// command of a node is followed, all must be.
    #[doc(hidden)]
    pub fn follow(&self, command: &mut Command) {
        self.is_following.store(true, Relaxed);
        if let Means::Tracer(tracer, _) = &self.means {
            tracer.follow(command);
        }
    }

    /// Makes processes that the harness has just started read this clock, if possible before they read any other.
    pub fn adopt(&self, pids: &[u32]) {
        let (state, start) = (lock(&self.state), Instant::now());
        for pid in pids {
            while self.adopt_one(*pid, &state).is_err() && start.elapsed() < STEP {
                thread::sleep(LOADING_STEP);
            }
        }
    }

    /// Sets the wall clock ahead or back. No program expects that of the monotonic clock.
    ///
    /// # Errors
    /// This method and the following ones return an error if the clock of no process can be changed.
    pub fn jump(&self, by: Duration, is_back: bool) -> io::Result<()> {
        let by_ns = by.as_nanos() as i64;
        self.change(|state| state.wall.shown_ns += if is_back { -by_ns } else { by_ns })
    }

    /// Lets the wall clock run at this speed; 1 is right. If `slows_monotonic`, the monotonic clock is slowed down as well.
    pub fn drift(&self, rate: f64, slows_monotonic: bool) -> io::Result<()> {
        let rate = (rate * RIGHT_RATE as f64) as i64;
        self.change(|state| {
            state.wall.rate = rate;
            if slows_monotonic {
                state.monotonic_rate = rate.min(RIGHT_RATE);
            }
        })
    }

    /// Lets the wall clock and the monotonic clock run at this speed.
    #[doc(hidden)]
    pub fn drift_both(&self, rate: f64) -> io::Result<()> {
        let rate = (rate * RIGHT_RATE as f64) as i64;
        self.change(|state| (state.wall.rate, state.monotonic_rate) = (rate, rate))
    }

    /// Lets the wall clock jump ahead and back again, each time that the period has passed.
    pub fn strobe(&self, by: Duration, period: Duration) -> io::Result<()> {
        self.change(|state| {
            // The code divides by the period, so it must not be 0 even while only a part of it is written.
            (state.wall.ahead_ns, state.wall.period_ns) = (by.as_nanos() as i64, period.as_nanos() as i64 | 1);
        })
    }

    /// Sets the wall clock right, and the speed of the monotonic clock.
    pub fn mend(&self) {
        let mut state = lock(&self.state);
        *state = RIGHT;
        // This fails only if the tracer was killed.
        let _ = self.means.change(&state);
    }

    /// Returns the greatest deviation of the wall clock from the true time since it was last right, as far as it was measured.
    ///
    /// # Errors
    /// Returns an error if it cannot be measured now.
    pub fn strayed(&self) -> io::Result<Duration> {
        let mut state = lock(&self.state);
        self.measure(&mut state)?;
        Ok(Duration::from_nanos(state.strayed_ns.unsigned_abs()))
    }

    /// Returns how much the monotonic clock had gained or lost since it was last mended, at the last measurement.
    #[doc(hidden)]
    pub fn monotonic_strayed(&self) -> Duration {
        Duration::from_nanos(lock(&self.state).monotonic_ns.map_or(0, |[first, last]| first.abs_diff(last)))
    }

    /// Returns how far the wall clock would be set back if it were mended now.
    #[doc(hidden)]
    pub fn ahead(&self) -> Duration {
        let wall = lock(&self.state).wall.counted_from(read_ns(ClockId::CLOCK_REALTIME));
        Duration::from_nanos((wall.shown_ns - wall.since_ns).max(0).unsigned_abs())
    }

    /// Returns how many processes are not known to read this clock, such as programs for 32 bits.
    #[doc(hidden)]
    pub fn unreached(&self) -> usize {
        let Means::Tracer(_, vdso) = &self.means else { return 0 };
        let is_unreached = |pid: &u32| vdso.is_replaced(*pid).is_err() && !has_ended(*pid);
        let suspects: Vec<u32> = (self.processes)().into_iter().filter(is_unreached).collect();
        if !suspects.is_empty() {
            // They may just be starting or ending.
            thread::sleep(STEP);
        }
        suspects.into_iter().filter(is_unreached).count()
    }

    fn change(&self, change: impl FnOnce(&mut State)) -> io::Result<()> {
        let mut state = lock(&self.state);
        let mut changed = State { wall: state.wall.counted_from(read_ns(ClockId::CLOCK_REALTIME)), ..*state };
        change(&mut changed);
        self.adopt_all(&state)?;
        self.means.change(&changed)?;
        *state = changed;
        // A strobe begins ahead of the true time, and may be back at it when the fault ends.
        let _ = self.measure(&mut state);
        Ok(())
    }

    /// Measures the deviation in a process that reads this clock, as those of the node do.
    fn measure(&self, state: &mut State) -> io::Result<()> {
        let [wall_ns, monotonic_ns] = self.means.measure()?;
        state.strayed_ns = state.strayed_ns.max(wall_ns.abs());
        if state.monotonic_rate != RIGHT_RATE {
            state.monotonic_ns.get_or_insert([monotonic_ns; 2])[1] = monotonic_ns;
        }
        Ok(())
    }

    /// A process that is new to the harness is stopped for a moment.
    fn adopt_one(&self, pid: u32, _locked: &State) -> io::Result<()> {
        let (Means::Tracer(tracer, vdso), false) = (&self.means, self.is_following.load(Relaxed)) else {
            return Ok(());
        };
        if vdso.is_replaced(pid)? {
            tracer.adopt(pid)
        } else {
            halted::change(pid, &vdso.replaced(pid)?, || tracer.adopt(pid))
        }
    }

    /// Returns an error if no process of the node can be changed: a single one may just be ending.
    fn adopt_all(&self, locked: &State) -> io::Result<()> {
        let pids = (self.processes)();
        let set = pids.iter().map(|pid| self.adopt_one(*pid, locked));
        let mut errors: Vec<io::Error> = set.filter_map(Result::err).collect();
        match errors.pop() {
            Some(error) if errors.len() + 1 == pids.len() => Err(error),
            _ => Ok(()),
        }
    }
}

#[cfg(all(test, any(target_arch = "x86_64", target_arch = "aarch64")))]
mod tests {
    use super::*;
    use std::{
        io::{BufRead, BufReader, Lines, Write},
        process::{Child, ChildStdin, ChildStdout, Command, Stdio},
    };

    /// Prints the monotonic clock and, as three functions return it, the wall clock, in ns, for each line of its input.
    const PROGRAM: &str = "
import ctypes, sys, time
libc, now = ctypes.CDLL(None), (ctypes.c_long * 2)()
libc.prctl(0x59616d61, ctypes.c_long(-1))  # PR_SET_PTRACER: any process.
libc.time.restype = ctypes.c_long
for _ in sys.stdin:
    libc.gettimeofday(now, None)
    times = time.monotonic_ns(), time.time_ns(), now[0] * 10**9 + now[1] * 1000, libc.time(None) * 10**9
    print(*times, flush=True)
";
    const SECOND_NS: i64 = 1_000_000_000;
    const HOUR_NS: i64 = 3600 * SECOND_NS;
    const HOUR: Duration = Duration::from_secs(3600);

    struct Program {
        process: Child,
        input: ChildStdin,
        output: Lines<BufReader<ChildStdout>>,
    }

    impl Program {
        fn start() -> Program {
            let mut command = Command::new("python3");
            command.args(["-c", PROGRAM]).stdin(Stdio::piped()).stdout(Stdio::piped());
            let mut process = command.spawn().expect("Python 3 is installed");
            let (input, output) = (process.stdin.take().expect("a pipe"), process.stdout.take().expect("a pipe"));
            Program { process, input, output: BufReader::new(output).lines() }
        }

        fn read(&mut self) -> [i64; 4] {
            self.input.write_all(b"\n").expect("the program runs");
            let line = self.output.next().expect("an answer").expect("text");
            let times: Vec<i64> = line.split(' ').map(|time| time.parse().expect("a time")).collect();
            times.try_into().expect("four times")
        }

        /// Returns by how much each time is wrong, rounded to a multiple of `unit_ns`.
        fn deviations(&mut self, unit_ns: i64) -> [i64; 4] {
            let [monotonic, wall @ ..] = self.read();
            let [a, b, c] = wall.map(|time| time - read_ns(ClockId::CLOCK_REALTIME));
            [monotonic - read_ns(ClockId::CLOCK_MONOTONIC), a, b, c].map(|ns| (ns + unit_ns / 2).div_euclid(unit_ns))
        }
    }

    impl Drop for Program {
        fn drop(&mut self) {
            let _ = self.process.kill();
            let _ = self.process.wait();
        }
    }

    #[test]
    #[ignore = "needs Python"]
    fn a_program_reads_the_clock_of_its_node() {
        let mut program = Program::start();
        let pid = program.process.id();
        assert_eq!(program.deviations(HOUR_NS), [0; 4], "it has started");
        let clock = NodeClock::create(move || vec![pid]).expect("a clock");
        clock.jump(HOUR, false).expect("it jumps");
        assert_eq!(program.deviations(HOUR_NS), [0, 1, 1, 1]);
        clock.jump(3 * HOUR, true).expect("it jumps");
        assert_eq!(program.deviations(HOUR_NS), [0, -2, -2, -2]);
        let strayed = clock.strayed().expect("a measurement");
        assert!(strayed.abs_diff(2 * HOUR) < Duration::from_secs(1), "{strayed:?}");
        clock.mend();
        assert_eq!(program.deviations(HOUR_NS), [0; 4]);
        assert_eq!(clock.strayed().expect("a measurement"), Duration::ZERO);

        clock.strobe(HOUR, Duration::from_micros(100)).expect("it strobes");
        let seen: Vec<i64> = (0..200).map(|_| program.deviations(HOUR_NS)[1]).collect();
        assert!(seen.contains(&0) && seen.contains(&1), "{seen:?}");
        clock.mend();

        clock.drift(1000.0, true).expect("it runs fast");
        thread::sleep(Duration::from_millis(50));
        let [monotonic, wall, ..] = program.deviations(SECOND_NS);
        assert!(monotonic == 0 && wall >= 49, "{monotonic} {wall}");
        clock.drift(0.0, true).expect("it stands still");
        let (before, after) = (program.read(), program.read());
        assert_eq!(before, after);
        clock.mend();
        assert!(program.read()[0] > after[0], "the monotonic clock goes on");
        assert_eq!(program.deviations(HOUR_NS), [0; 4]);
    }

    #[test]
    #[ignore = "needs Python"]
    fn an_ended_process_is_reported() {
        let mut program = Program::start();
        let pid = program.process.id();
        program.process.kill().expect("it runs");
        program.process.wait().expect("it has ended");
        let clock = NodeClock::create(move || vec![pid]).expect("a clock");
        assert!(clock.jump(HOUR, false).is_err());
        assert_eq!(clock.strayed().expect("a measurement"), Duration::ZERO, "the clock is as before");
    }
}
