//! Measures a round trip between two nodes without a fault, and one through a kernel bridge.

use super::{SwitchedNetwork, bridge::Bridge};
use std::{
    io::{self, Read, Write},
    net::{Ipv4Addr, TcpListener, TcpStream},
    thread,
    time::Instant,
};

/// The number of round trips in each measurement. They take about a tenth of a second.
const ROUND_TRIPS: usize = 2000;
/// As long as a heartbeat, or slightly longer.
const PAYLOAD: [u8; 64] = [7; 64];
const PORT: u16 = 7000;

/// Returns the median time of a round trip in a sandbox and of one through a bridge, in µs, for each round. Both take
/// turns. This process must be in a sandbox.
///
/// # Errors
/// Returns an error if this machine does not allow such networks.
pub fn measure_round_trips(rounds: usize) -> io::Result<Vec<[f64; 2]>> {
    let mut network = SwitchedNetwork::open(["n1", "n2"].map(str::to_owned).to_vec(), 0).map_err(io::Error::other)?;
    network.add_bridge().map_err(io::Error::other)?;
    let address = network.subnet.0.node(1);
    let (mut link, mut bridge) = (connect(&network, address)?, connect(&network, Bridge::address(address))?);
    let mut both = || Ok([median_us(&mut link)?, median_us(&mut bridge)?]);
    // The first round trips are slower.
    both()?;
    (0..rounds).map(|_| both()).collect()
}

/// Connects the first node to the second one, which sends back all that it receives.
fn connect(network: &SwitchedNetwork, address: Ipv4Addr) -> io::Result<TcpStream> {
    let [(_, here), (_, there)] = &network.nodes[..] else { unreachable!("there are two nodes") };
    let listener = there.run(move || TcpListener::bind((address, PORT)))?;
    thread::spawn(move || -> io::Result<()> {
        let (mut stream, _) = listener.accept()?;
        stream.set_nodelay(true)?;
        let mut message = PAYLOAD;
        loop {
            stream.read_exact(&mut message)?;
            stream.write_all(&message)?;
        }
    });
    let stream = here.run(move || TcpStream::connect((address, PORT)))?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

fn median_us(stream: &mut TcpStream) -> io::Result<f64> {
    let (mut times, mut message) = (Vec::new(), PAYLOAD);
    for _ in 0..ROUND_TRIPS {
        let start = Instant::now();
        stream.write_all(&message)?;
        stream.read_exact(&mut message)?;
        times.push(start.elapsed());
    }
    times.sort();
    Ok(times[ROUND_TRIPS / 2].as_secs_f64() * 1e6)
}
