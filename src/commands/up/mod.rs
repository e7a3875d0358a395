//! `whitewater up`: keeps a cluster running, into which its user injects faults by hand.

mod forward;
mod requests;
mod terminal;

use super::{
    carry_out::{enter_network, folder, interruptible},
    print,
};
use crate::{Failure, cli::UpOptions, exit::Exit};
use requests::Requests;
pub use requests::{CONTROL, Reply};
use std::{
    fs::{self, File},
    io::{self, BufRead as _},
    net::TcpListener,
    path::Path,
    sync::Arc,
    thread,
    time::Duration,
};
use tokio::{
    net::UnixListener,
    sync::{mpsc, watch},
    time::{sleep, timeout},
};
use whitewater_engine::{
    cluster::Cluster,
    nemesis::{equipment, run_requested, suitable},
    system::{Profile, System, missing},
};
use whitewater_model::test::RunSpec;
use whitewater_model::{
    disk, machine,
    shell::quote,
    store::RunDir,
    test::{Equipment, NetworkKind, Test},
};
use whitewater_plan::{Options, TestOptions, system_file};

/// Starts a cluster, and removes it when the user interrupts the program.
pub fn run(options: &UpOptions) -> Result<Exit, Failure> {
    let (test, system) = test(options).map_err(Failure::bad_input)?;
    if let Some(missing) = missing(system.spec().programs, &test) {
        return Err(Failure::bad_input(missing));
    }
    whitewater_plan::no_effect::warn(&Options::new(TestOptions::default()), &[&test]);
    let has_sandbox = test.network == NetworkKind::Sandbox;
    // Sockets stay in the network in which they were opened. These lead into the sandbox from outside.
    let ports = test.node_names().into_iter().filter(|_| has_sandbox).map(|_| TcpListener::bind("127.0.0.1:0"));
    let ports: Vec<TcpListener> = ports.collect::<io::Result<_>>().map_err(Failure::machine)?;
    let can_read = terminal::can_read();
    enter_network(test.network)?;
    if has_sandbox && can_read {
        terminal::take();
    }
    let folder = folder(&test.out, "up")?;
    let kept = interruptible(|interrupt| keep_up(&test, system, &folder, ports, can_read, interrupt));
    // The runtime has ended, and with it all that used the folder.
    if let Err(error) = fs::remove_dir_all(&folder) {
        eprintln!("warning: {} was not removed: {error}", folder.display());
    }
    kept.map(|()| Exit::Valid)
}

/// Returns a test whose cluster can have every fault that its system and this machine allow.
fn test(options: &UpOptions) -> Result<(RunSpec, Arc<dyn System>), String> {
    let UpOptions { system, variant, binary, nodes, network, bug, out } = options.clone();
    let test = whitewater_plan::test(&Options::new(TestOptions {
        system,
        variant,
        binary,
        nodes,
        network,
        bug,
        out,
        ..TestOptions::default()
    }))?;
    let Profile { has_addresses, nodes_noun, .. } = system_file::profile(&test)?;
    if !has_addresses {
        return Err(format!("`up` cannot start {nodes_noun}: they have no address at which a client could reach them"));
    }
    let system = system_file::system(&test)?;
    let can_serve_disks = File::options().read(true).write(true).open(disk::DEVICE).is_ok();
    let families = suitable(&*system).into_iter().filter(|family| can_serve_disks || !family.uses(Equipment::Disks));
    let test = test.with(|base| Test {
        nemesis: families.map(|family| family.name.to_owned()).collect(),
        swarm: false,
        ..base
    });
    Ok((test.with(|base| Test { equipment: equipment(&test), ..base }), system))
}

async fn keep_up(
    test: &RunSpec,
    system: Arc<dyn System>,
    folder: &Path,
    ports: Vec<TcpListener>,
    can_read: bool,
    mut interrupt: watch::Receiver<bool>,
) -> Result<(), Failure> {
    machine::raise_open_files();
    // The nodes run in folders of their own, but the path of a socket must be short.
    let run = RunDir::new(fs::canonicalize(folder).map_err(Failure::machine)?);
    let control = UnixListener::bind(folder.join(CONTROL)).map_err(Failure::machine)?;
    let mut interrupted = Box::pin(interrupt.wait_for(|interrupt| *interrupt));
    let cluster = tokio::select! {
        cluster = Cluster::start(system, test, &run) => Arc::new(cluster.map_err(Failure::trouble)?),
        _ = &mut interrupted => return Ok(()),
    };
    let serving = async {
        if cluster.profile().names_leader && timeout(cluster.start_limit(), first_leader(&cluster)).await.is_err() {
            eprintln!("warning: the nodes have not elected a leader yet");
        }
        let addresses = forward::open(&cluster, ports).map_err(Failure::machine)?;
        print(&addresses.iter().map(|(node, address)| format!("{node}  {address}\n")).collect::<String>());
        eprintln!(
            "Type a fault, such as `kill leader 5s` or `partition halves`. `heal` ends all faults, and `status` shows the nodes.\n\
             In another terminal, write `{} inject --cluster {} kill leader 5s`. Ctrl-C removes everything.",
            whitewater_plan::start_command(),
            quote(folder)
        );
        let (faults, requested) = mpsc::unbounded_channel();
        let (stop, stopped) = watch::channel(false);
        let requests = Arc::new(Requests::new(Arc::clone(&cluster), addresses, faults, stop));
        tokio::select! {
            () = run_requested(requested, &cluster, stopped, &*requests) => {}
            never = cluster.restart_stopped() => match never {},
            () = Arc::clone(&requests).listen(control) => {}
            () = Arc::clone(&requests).prompt(lines(can_read)) => {}
        }
        Ok(())
    };
    let served = tokio::select! {
        served = serving => served,
        _ = &mut interrupted => Ok(()),
    };
    cluster.run_all_pre_stops().await;
    cluster.stop().await;
    served
}

async fn first_leader(cluster: &Cluster) {
    while cluster.leader().await.is_none() {
        sleep(Duration::from_millis(50)).await;
    }
}

/// Returns the lines of standard input as they are typed. The thread that reads them ends with the program.
fn lines(can_read: bool) -> mpsc::UnboundedReceiver<String> {
    let (line, lines) = mpsc::unbounded_channel();
    if can_read {
        thread::spawn(move || io::stdin().lock().lines().map_while(Result::ok).try_for_each(|text| line.send(text)));
    }
    lines
}
