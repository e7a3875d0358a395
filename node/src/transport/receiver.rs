//! The receiving end of all links.

use super::{
    frame::{Frame, FrameError, decode, encode_refusal, has_large_frame},
    passport::{OwnStamp, Refusal, Stamp},
};
use crate::raft::NodeId;
use bytes::{BufMut, BytesMut};
use std::{error::Error, future::Future, io, sync::Arc, time::Duration};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    task::{spawn_blocking, yield_now},
    time::timeout,
};

/// The maximum number of open connections from peers. It allows several for each member, because lost connections stay
/// open until the loss is noticed.
const CONNECTIONS_MAX: usize = 256;
/// The most that is read before other tasks run, in bytes. It may contain thousands of entries.
const READ_BYTES: usize = 128 << 10;
/// The maximum time for sending a refusal and waiting until the sender closes the connection.
const REFUSAL_TIMEOUT: Duration = Duration::from_secs(1);

/// The decision about a received frame and its connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The frame was accepted. The connection stays open.
    Taken,
    /// The frame was refused. The sender receives the reason, and the connection is closed.
    Refused(Refusal),
    /// The frame was not accepted. The connection is closed without an answer.
    End,
}

/// Accepts connections from peers forever, and passes each received frame to `deliver`. If a peer sends anything that
/// is not a valid frame, calls `rejected` and closes the connection.
pub async fn receive<F, D, R>(listener: TcpListener, own: Arc<OwnStamp>, deliver: D, rejected: R)
where
    D: Fn(Stamp, Frame) -> F + Clone + Send + 'static,
    F: Future<Output = Verdict> + Send,
    R: Fn() + Clone + Send + 'static,
{
    let places = Arc::new(tokio::sync::Semaphore::new(CONNECTIONS_MAX));
    loop {
        let Ok(place) = places.clone().acquire_owned().await else { return };
        match listener.accept().await {
            Ok((mut stream, from)) => {
                let (own, deliver, rejected) = (own.clone(), deliver.clone(), rejected.clone());
                tokio::spawn(async move {
                    match read(&mut stream, deliver).await {
                        Ok(None) => {}
                        Ok(Some((peer, refusal))) => {
                            tracing::warn!(%from, %peer, reason = %refusal.reason, "peer refused");
                            let _ = timeout(REFUSAL_TIMEOUT, refuse(&mut stream, own.get(), &refusal)).await;
                        }
                        Err(error) => {
                            if error.is::<FrameError>() {
                                rejected();
                            }
                            tracing::warn!(%from, %error, "peer connection closed");
                        }
                    }
                    drop(place);
                });
            }
            Err(error) => {
                // The process has probably run out of file descriptors, which is temporary.
                tracing::warn!(%error, "cannot accept a peer");
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        }
    }
}

/// Reads frames until the connection ends or a frame is refused. For a refused frame, returns its sender and the
/// refusal.
async fn read<F, D>(
    stream: &mut TcpStream,
    deliver: D,
) -> Result<Option<(NodeId, Refusal)>, Box<dyn Error + Send + Sync>>
where
    D: Fn(Stamp, Frame) -> F,
    F: Future<Output = Verdict>,
{
    stream.set_nodelay(true)?;
    let (mut buffer, mut allowed) = (BytesMut::with_capacity(READ_BYTES), READ_BYTES);
    loop {
        while let Some((stamp, frame)) = next_frame(&mut buffer).await? {
            let peer = frame.from();
            match deliver(stamp, frame).await {
                Verdict::Taken => {}
                Verdict::Refused(refusal) => return Ok(Some((peer, refusal))),
                Verdict::End => return Ok(None),
            }
        }
        if buffer.is_empty() {
            // The beginning of the buffer is still in the processor's cache.
            buffer.reserve(READ_BYTES);
        }
        if allowed == 0 {
            yield_now().await;
            allowed = READ_BYTES;
        }
        match stream.read_buf(&mut (&mut buffer).limit(allowed)).await? {
            0 => return Ok(None),
            read => allowed -= read,
        }
    }
}

/// Like [`decode`], but another thread decodes a large frame, and frees its buffer.
async fn next_frame(buffer: &mut BytesMut) -> Result<Option<(Stamp, Frame)>, Box<dyn Error + Send + Sync>> {
    if !has_large_frame(buffer) {
        return Ok(decode(buffer)?);
    }
    let mut large = std::mem::replace(buffer, BytesMut::with_capacity(READ_BYTES));
    let (frame, rest) = spawn_blocking(move || (decode(&mut large), large.to_vec())).await?;
    buffer.extend_from_slice(&rest);
    Ok(frame?)
}

/// Sends the refusal and waits until the sender has closed the connection. If this node closed it while more frames
/// arrive, the operating system would reset the connection, and the refusal might be lost.
async fn refuse(stream: &mut TcpStream, own: Stamp, refusal: &Refusal) -> io::Result<()> {
    let mut frame = BytesMut::new();
    encode_refusal(own, refusal, &mut frame);
    stream.write_all(&frame).await?;
    stream.shutdown().await?;
    let mut rest = vec![0; 64 << 10];
    while stream.read(&mut rest).await? > 0 {}
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        raft::{Body, Incarnation, Message, Term},
        transport::{Passport, Reason, Sender, encode},
    };
    use tokio::sync::mpsc;

    fn message() -> Message {
        Message { from: NodeId(1), to: NodeId(2), term: Term(1), body: Body::VoteResponse { granted: true } }
    }

    /// Returns the refusals that a sender to n2 reports after its frames were refused twice. `by` is the node that the
    /// refusals name.
    async fn refusals_by(by: NodeId) -> Vec<Refusal> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (refusals, mut heard) = mpsc::unbounded_channel();
        let passport = Passport { refusals, ..Passport::any() };
        let expected = passport.stamp.get();
        let (arrivals, mut arrived) = mpsc::unbounded_channel();
        let deliver = move |stamp: Stamp, frame| {
            assert_eq!(stamp, expected);
            let _ = arrivals.send(frame);
            let reason = Reason::Incarnation { known: Incarnation(1), theirs: stamp.incarnation };
            async move { Verdict::Refused(Refusal { by, reason }) }
        };
        tokio::spawn(receive(listener, Passport::any().stamp, deliver, || panic!("every frame is whole")));
        let sender = Sender::start(NodeId(2), address, &passport, None, Arc::default());
        for _ in 0..2 {
            // Messages that are sent before there is a connection are lost.
            while arrived.try_recv().is_err() {
                sender.add(&message());
                sender.flush();
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        }
        drop((sender, passport));
        std::iter::from_fn(|| heard.try_recv().ok()).collect()
    }

    #[tokio::test]
    async fn damaged_frame_is_rejected_and_ends_its_connection() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (arrivals, mut arrived) = mpsc::unbounded_channel();
        let deliver = move |_, frame| {
            let _ = arrivals.send(frame);
            async { Verdict::Taken }
        };
        let (rejections, mut rejected) = mpsc::unbounded_channel();
        let reject = move || assert!(rejections.send(()).is_ok());
        tokio::spawn(receive(listener, Passport::any().stamp, deliver, reject));
        let mut frames = BytesMut::new();
        for _ in 0..3 {
            encode(Passport::any().stamp.get(), &message(), &mut frames);
        }
        // Change one bit in the payload of the second frame.
        let length = frames.len() / 3;
        frames[2 * length - 1] ^= 1;
        let mut stream = TcpStream::connect(address).await.unwrap();
        stream.write_all(&frames).await.unwrap();
        assert_eq!(rejected.recv().await, Some(()));
        assert_eq!(arrived.recv().await, Some(Frame::Message(message())));
        assert!(matches!(stream.read(&mut [0]).await, Ok(0) | Err(_)), "the connection is over");
        assert!(arrived.try_recv().is_err() && rejected.try_recv().is_err());
    }

    #[tokio::test]
    async fn bytes_after_a_large_frame_are_kept() {
        let data = vec![7; 1 << 20].into();
        let body = Body::Chunk { last: Default::default(), size: 0, checksum: 0, offset: 0, data };
        let (messages, mut buffer) = ([Message { body, ..message() }, message()], BytesMut::new());
        messages.iter().for_each(|message| encode(Passport::any().stamp.get(), message, &mut buffer));
        assert!(has_large_frame(&buffer) && !has_large_frame(&buffer[..1 << 20]));
        for message in messages {
            assert!(next_frame(&mut buffer).await.unwrap().unwrap().1 == Frame::Message(message));
        }
    }

    #[tokio::test]
    async fn sender_hears_why_it_is_refused_but_from_its_peer_only() {
        let reason = Reason::Incarnation { known: Incarnation(1), theirs: Passport::any().stamp.get().incarnation };
        assert_eq!(refusals_by(NodeId(2)).await.first(), Some(&Refusal { by: NodeId(2), reason }));
        assert_eq!(refusals_by(NodeId(3)).await, []);
    }
}
