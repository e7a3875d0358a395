//! The receiver's side of a connection through a proxy.

use super::{proxy::Proxy, table::LinkState};
use crate::machine;
use std::{future::pending, io, net::SocketAddr, sync::Arc, time::Duration};
use tokio::{
    io::AsyncReadExt,
    net::TcpStream,
    sync::watch,
    time::{error::Elapsed, timeout},
};

/// The time limit for connecting. On the loopback network, a connection is accepted or refused immediately, unless the
/// receiver is stopped and its queue is full.
const DIAL_TIMEOUT: Duration = Duration::from_secs(1);

/// The number of bytes of a receiver's answer that are kept. Receivers that reject a connection need fewer for the
/// reason.
const ANSWER_BYTES_MAX: usize = 1 << 10;

/// The reason why a connection through the proxy ends. Both of its sides are closed in every case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    /// The sender closed the connection.
    Source,
    /// The receiver is down. The sender's connection is closed, as the receiver's kernel would have done.
    Target,
    /// The connection is to be reset, or a cut interrupted a blocked write. What the kernel still holds must not arrive
    /// later.
    Reset,
    /// The received data is not a sequence of valid frames.
    Malformed,
}

/// The connection to the receiver, to which frames are forwarded.
pub(super) struct Outlet {
    proxy: Arc<Proxy>,
    /// Opened when there is something to forward, so that the receiver gets no connection that carries nothing.
    stream: Option<TcpStream>,
    state: watch::Receiver<LinkState>,
    /// The number of resets of the link when this connection began.
    resets: u64,
    /// The data that the receiver has sent on this connection.
    answer: Vec<u8>,
}

impl Outlet {
    pub fn new(proxy: Arc<Proxy>) -> Outlet {
        let state = proxy.link.state.subscribe();
        let resets = state.borrow().resets;
        Outlet { proxy, stream: None, state, resets, answer: Vec::new() }
    }

    /// Forwards frames, or drops them as soon as the link is cut. `ends` contains the end of each frame, as an offset
    /// in `bytes`. Returns how many frames were forwarded.
    pub async fn deliver(&mut self, bytes: &[u8], ends: &[usize]) -> Result<usize, End> {
        if ends.is_empty() {
            return Ok(0);
        }
        if self.stream.is_none() && !self.is_cut() {
            match self.dial().await {
                Ok(stream) => self.stream = stream,
                Err(error) => {
                    machine::note(&error);
                    self.proxy.link.counters.lock().messages_undeliverable += ends.len() as u64;
                    return Err(End::Target);
                }
            }
        }
        let mut written = 0;
        let result = self.write(bytes, ends, &mut written).await;

        let forwarded = ends.partition_point(|end| *end <= written);
        let bytes_forwarded = forwarded.checked_sub(1).map_or(0, |last| ends[last]);
        let lost = ends.len() - forwarded;
        self.proxy.link.counters.forwarded(forwarded, bytes_forwarded);
        match result {
            Err(End::Target) => self.proxy.link.counters.lock().messages_undeliverable += lost as u64,
            _ => self.proxy.link.counters.dropped(lost, bytes.len() - bytes_forwarded),
        }
        result.map(|()| forwarded)
    }

    /// Waits until the receiver closes the connection. What it sends before is kept, because it can only be the reason
    /// for that.
    pub async fn closed(&mut self) {
        let Some(stream) = &mut self.stream else { return pending().await };
        let mut scratch = [0; 512];
        while let Ok(count @ 1..) = stream.read(&mut scratch).await {
            let room = ANSWER_BYTES_MAX - self.answer.len();
            self.answer.extend_from_slice(&scratch[..count.min(room)]);
        }
        self.stream = None;
    }

    /// Leaves the next frames of a source to the link's splicer, if it has one and no fault is in force. All bytes that
    /// were read from the source must have been delivered.
    pub fn splice(&self, source: &TcpStream) {
        let (Some(splicer), Some(target)) = (self.proxy.link.splicer.get(), &self.stream) else { return };
        // No fault can begin while the state is borrowed.
        let state = self.state.borrow();
        if state.cuts == 0 && state.rules.is_empty() && state.resets == self.resets {
            let _relayed_here = splicer.join(source, target);
        }
    }

    /// Takes what the receiver has sent before it closed the connection.
    pub fn take_answer(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.answer)
    }

    /// Discards the data that was not sent yet, and resets the connection to the receiver, if there is one.
    pub fn reset(&mut self) {
        self.stream.take().inspect(reset_on_close);
    }

    pub fn is_cut(&self) -> bool {
        self.state.borrow().cuts > 0
    }

    /// Returns whether this connection is to be reset.
    pub fn is_reset(&self) -> bool {
        self.state.borrow().resets != self.resets
    }

    /// Connects to the receiver. Returns `None` if the link was cut or reset in the meantime.
    async fn dial(&mut self) -> io::Result<Option<TcpStream>> {
        let address: Option<SocketAddr> = *self.proxy.target.lock().expect("no panic while a target is set");
        let address = address.ok_or(io::ErrorKind::AddrNotAvailable)?;
        tokio::select! {
            biased;
            () = cut(&mut self.state, self.resets) => Ok(None),
            stream = timeout(DIAL_TIMEOUT, TcpStream::connect(address)) => {
                let stream = stream.map_err(|_: Elapsed| io::ErrorKind::TimedOut)??;
                stream.set_nodelay(true)?;
                Ok(Some(stream))
            }
        }
    }

    /// Writes the frames until the link is cut, as many at a time as the kernel accepts. If a part of a frame was
    /// written before the cut, the rest is written if the kernel accepts it immediately. A write that is blocked at
    /// that time is abandoned.
    async fn write(&mut self, bytes: &[u8], ends: &[usize], written: &mut usize) -> Result<(), End> {
        let Some(target) = &self.stream else { return Ok(()) };
        while *written < bytes.len() {
            let is_cut = self.state.borrow().cuts > 0;
            let limit = if is_cut { frame_in_progress(ends, *written) } else { bytes.len() };
            if limit == *written {
                return Ok(());
            }
            match target.try_write(&bytes[*written..limit]) {
                Ok(0) => return Err(End::Target),
                Ok(count) => *written += count,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    tokio::select! {
                        biased;
                        () = cut(&mut self.state, self.resets) => return Err(End::Reset),
                        writable = target.writable() => writable.map_err(|_| End::Target)?,
                    }
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(_) => return Err(End::Target),
            }
        }
        Ok(())
    }
}

/// Returns the end of the frame that is partly written, or `written` if that is the end of a frame.
fn frame_in_progress(ends: &[usize], written: usize) -> usize {
    if written == 0 { 0 } else { ends[ends.partition_point(|end| *end < written)] }
}

/// Waits until the link is cut or reset.
async fn cut(state: &mut watch::Receiver<LinkState>, resets: u64) {
    // This cannot fail: the watch's sender belongs to the proxy, which this connection keeps alive.
    let _ = state.wait_for(|state| state.cuts > 0 || state.resets != resets).await;
}

/// Makes a stream send a reset when it is closed: with a linger time of zero, the kernel discards unsent data, and
/// notifies the peer immediately.
pub(super) fn reset_on_close(stream: &TcpStream) {
    stream.set_zero_linger().ok();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cut_lets_no_further_frame_begin() {
        let ends = [10, 20, 30];
        assert_eq!(frame_in_progress(&ends, 0), 0);
        assert_eq!(frame_in_progress(&ends, 1), 10);
        assert_eq!(frame_in_progress(&ends, 10), 10);
        assert_eq!(frame_in_progress(&ends, 29), 30);
        assert_eq!(frame_in_progress(&ends, 30), 30);
    }
}
