//! Measures what the proxies cost without faults, on this machine and at this time. The measured value is the time of a
//! round trip as between two nodes, each of which sends on its own connection, with and without proxies. The proxies
//! run on a separate thread, because real nodes are separate processes: each message has to wake up the proxy, and then
//! the receiver.

use super::{FRAME_HEADER_BYTES, ProxyThread};
use crate::history::ProxyCost;
use std::{
    io,
    net::{Ipv4Addr, SocketAddr},
    time::{Duration, Instant},
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    time::timeout,
};

/// The greatest number of measured round trips. All of them together take only a moment.
const ROUND_TRIPS: u32 = 200;
/// The number of round trips before the measurement, in which connections are opened and threads wake up.
const WARM_UP: u32 = 50;
/// As long as a heartbeat, or slightly longer.
const PAYLOAD: [u8; 64] = [7; 64];
/// The time after which a busy machine ends the warm-up, and then the measurement, with fewer round trips.
const ENOUGH: Duration = Duration::from_millis(250);
/// The time after which a message counts as lost.
const LIMIT: Duration = Duration::from_secs(60);

/// Measures the round-trip times, with both ends in the current runtime.
///
/// # Errors
/// Returns an error if the loopback network does not work.
pub async fn measure_cost() -> io::Result<ProxyCost> {
    let both = async {
        let (direct, through) = (round_trips(false).await?, round_trips(true).await?);
        let round_trips = direct.len().min(through.len()) as u32;
        Ok(ProxyCost { direct_us: direct[direct.len() / 2], through_us: through[through.len() / 2], round_trips })
    };
    timeout(LIMIT, both).await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
}

/// Returns the sorted times of at least one round trip, in µs.
async fn round_trips(has_proxies: bool) -> io::Result<Vec<f64>> {
    let (here, there) = (listen().await?, listen().await?);
    let (mut to_there, mut to_here) = (there.local_addr()?, here.local_addr()?);
    let names = ["here", "there"].map(str::to_owned);
    // The thread and the network must exist until the end of the measurement.
    let thread = ProxyThread::start()?;
    let network = thread.network(names.to_vec(), 0).await.map_err(io::Error::other)?;
    if has_proxies {
        network.set_target("here", to_here);
        network.set_target("there", to_there);
        (to_there, to_here) = (network.address("here", "there"), network.address("there", "here"));
    }
    let echo = tokio::spawn(echo(there, to_here));
    let measured = measure(here, to_there).await;
    echo.abort();
    measured
}

async fn listen() -> io::Result<TcpListener> {
    TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await
}

/// Sends each message back on a separate connection.
async fn echo(listener: TcpListener, back: SocketAddr) -> io::Result<()> {
    let (mut source, _) = listener.accept().await?;
    let mut target = connect(back).await?;
    let mut buffer = frame();
    loop {
        source.read_exact(&mut buffer).await?;
        target.write_all(&buffer).await?;
    }
}

async fn measure(listener: TcpListener, there: SocketAddr) -> io::Result<Vec<f64>> {
    let mut target = connect(there).await?;
    let mut buffer = frame();
    // The other end opens its connection when it receives the first one.
    target.write_all(&buffer).await?;
    let (mut source, _) = listener.accept().await?;
    source.read_exact(&mut buffer).await?;
    let mut times = Vec::new();
    for most in [WARM_UP, ROUND_TRIPS] {
        times.clear();
        let begun = Instant::now();
        while times.is_empty() || times.len() < most as usize && begun.elapsed() < ENOUGH {
            let start = Instant::now();
            target.write_all(&buffer).await?;
            source.read_exact(&mut buffer).await?;
            times.push(start.elapsed().as_secs_f64() * 1e6);
        }
    }
    times.sort_by(f64::total_cmp);
    Ok(times)
}

async fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address).await?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// Returns a message in the format that the proxies expect. They do not verify the checksum, so it is 0.
fn frame() -> Vec<u8> {
    let mut frame = (PAYLOAD.len() as u32).to_le_bytes().to_vec();
    frame.resize(FRAME_HEADER_BYTES, 0);
    frame.extend(PAYLOAD);
    frame
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn both_ways_are_measured() {
        let cost = measure_cost().await.expect("the loopback network works");
        assert!(
            cost.direct_us > 0.0 && cost.through_us > 0.0 && (1..=ROUND_TRIPS).contains(&cost.round_trips),
            "{cost:?}"
        );
    }
}
