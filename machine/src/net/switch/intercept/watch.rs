//! Finds requests in the segments of a client, also on a connection that began earlier.

use simulator::tcp::{ACK, FIN, Header, Packet, RST};
use whitewater_protocols::{Request, Requests, Unreadable};

/// The kernel of a server answers a probe at once, unless a fault of its link is in the way. In ns.
const PROBE_PATIENCE: i64 = 200_000_000;

pub(super) struct Watch {
    /// The sequence number of the next byte.
    expected: u32,
    requests: Requests,
}

/// A request whose head ends in this segment, which has nothing of an earlier request.
pub(super) struct Found {
    pub request: Request,
    /// The bytes of the head that earlier segments have brought to the server.
    pub passed: usize,
}

impl Watch {
    /// Returns `None` while it is not known where a request begins.
    pub fn follow(watch: Option<Watch>, packet: &Packet) -> Result<Option<(Watch, Option<Found>)>, Unreadable> {
        let (Some(Header { sequence, .. }), data) = (packet.header, &packet.data[..]) else { return Ok(None) };
        let end = sequence.wrapping_add(data.len() as u32);
        let mut requests = match watch {
            Some(watch) if data.is_empty() || watch.expected.wrapping_sub(end).cast_signed() >= 0 => {
                return Ok(Some((watch, None)));
            }
            Some(watch) if watch.expected == sequence => watch.requests,
            _ => match Requests::beginning_with(data) {
                Some(requests) => requests,
                None => return Unreadable::of_request(data).map_or(Ok(None), Err),
            },
        };
        let (mut rest, mut found) = (data, None);
        while !rest.is_empty() {
            let Some(request) = requests.next(&mut rest)? else { continue };
            if request.may_upgrade() {
                return Ok(None);
            }
            let passed = request.bytes().len().checked_sub(data.len() - rest.len());
            if let Some(passed) = passed.filter(|passed| request.allows_fault_after(*passed)) {
                found = Some(Found { request, passed });
            }
        }
        Ok(Some((Watch { expected: end, requests }, found)))
    }
}

/// Asks the server for its sequence numbers, while the request waits. The segment could be a repetition of one that the server
/// has, and a refusal would then be a lie. Or an earlier answer could be under way, and be taken for that of this request.
pub(super) struct Probe {
    pub found: Found,
    /// The header of the segment with the request.
    pub client: Header,
    /// The client's packets from that one on.
    pub held: Vec<Vec<u8>>,
    /// The time at which the request passes without a reply.
    pub due: i64,
}

pub(super) enum Reply {
    /// The server has all bytes before the request, and has sent none that the client lacks.
    Waiting(Header),
    Other,
}

impl Probe {
    /// Also returns the question. As a keep-alive does, it repeats a byte that the server has.
    pub fn begin(found: Found, packet: &Packet, bytes: &[u8], now: i64) -> (Probe, Packet) {
        let client = packet.header.expect("only a segment has a request");
        let header = Some(Header { flags: ACK, sequence: client.sequence.wrapping_sub(1), ..client });
        // If earlier segments have been lost, the server keeps this byte.
        let data = vec![found.passed.checked_sub(1).map_or(0, |last| found.request.bytes()[last])];
        let probe = Probe { found, client, held: vec![bytes.to_vec()], due: now + PROBE_PATIENCE };
        (probe, Packet { from: packet.from, to: packet.to, header, data })
    }

    /// Returns `None` for a segment that the server may have sent before the question.
    pub fn judge(&self, packet: &Packet) -> Option<Reply> {
        let server = packet.header?;
        if server.has(FIN | RST) || !packet.data.is_empty() || server.sequence != self.client.acknowledged {
            return Some(Reply::Other);
        }
        match server.acknowledged.wrapping_sub(self.client.sequence).cast_signed() {
            ..0 => None,
            0 => Some(Reply::Waiting(server)),
            1.. => Some(Reply::Other),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn segment(sequence: u32, acknowledged: u32, data: &str) -> Packet {
        let [from, to] = ["10.1.0.1:40000", "10.1.0.2:80"].map(|end| end.parse().expect("an address"));
        Packet { from, to, header: Some(Header { flags: ACK, sequence, acknowledged, window: 0 }), data: data.into() }
    }

    /// Returns the path of each request that is found, and how many of its bytes have passed.
    fn found_in(segments: &[(u32, &str)]) -> Vec<(String, usize)> {
        let (mut watch, mut all) = (None, Vec::new());
        for (sequence, data) in segments {
            let found;
            (watch, found) = Watch::follow(watch, &segment(*sequence, 0, data)).expect("HTTP").unzip();
            all.extend(found.flatten().map(|found| (found.request.subject().to_owned(), found.passed)));
        }
        all
    }

    #[test]
    fn a_request_is_found_once_and_not_in_a_body_or_behind_another_one() {
        let (put, get) = ("PUT /a HTTP/1.1\r\nContent-Length: 19\r\n\r\n", "GET /b HTTP/1.1\r\n\r\n");
        let start = u32::MAX - 3;
        let at = |offset: usize| start.wrapping_add(offset as u32);
        let segments = [(7, "a body"), (start, &put[..9]), (at(9), &put[9..]), (start, put), (at(put.len()), get)];
        assert_eq!(found_in(&segments), [("/a".to_owned(), 9)]);
        assert_eq!(found_in(&[(0, &format!("{get}{put}"))]), [("/b".to_owned(), 0)]);
    }

    #[test]
    fn a_request_is_taken_only_if_the_server_lacks_it_and_owes_no_answer() {
        let packet = segment(100, 500, "GET / HTTP/1.1\r\n\r\n");
        let (_, found) = Watch::follow(None, &packet).expect("HTTP").expect("a beginning");
        let (probe, _) = Probe::begin(found.expect("a request"), &packet, &[], 0);
        let is_taken = |packet| probe.judge(&packet).map(|reply| matches!(reply, Reply::Waiting(_)));
        assert_eq!(is_taken(segment(500, 100, "")), Some(true));
        assert_eq!(is_taken(segment(500, 90, "")), None);
        for other in [segment(500, 118, ""), segment(510, 100, ""), segment(500, 100, "HTTP")] {
            assert_eq!(is_taken(other), Some(false));
        }
    }
}
