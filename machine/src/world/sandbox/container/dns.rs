//! A name server in the network of each container, for programs that do not read `/etc/hosts`.

use crate::{warnings, world::sandbox::Namespace};
use nix::{
    errno::Errno,
    poll::{PollFd, PollFlags, PollTimeout, poll},
};
use simple_dns::{CLASS, Packet, PacketFlag, QTYPE, RCODE, ResourceRecord, TYPE, rdata::RData};
use std::{
    collections::{BTreeMap, VecDeque},
    io::{self, PipeReader, PipeWriter, Write},
    net::{IpAddr, Ipv4Addr, SocketAddrV4, UdpSocket},
    os::fd::AsFd,
    thread::{self, JoinHandle},
};

/// The address of Docker's name server, which configurations of nginx and HAProxy name.
pub(super) const ADDRESS: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(127, 0, 0, 11), 53);
const TIME_TO_LIVE_S: u32 = 600;
const QUERY_BYTES_MAX: usize = 1500;

/// Serves until it is dropped.
pub(in crate::world) struct NameServer {
    stop: PipeWriter,
    thread: Option<JoinHandle<()>>,
}

impl NameServer {
    pub fn start(networks: &[&Namespace], names: &[(IpAddr, &str)]) -> io::Result<NameServer> {
        let sockets = networks.iter().map(|network| network.run(|| UdpSocket::bind(ADDRESS)));
        let sockets = sockets.collect::<io::Result<Vec<_>>>()?;
        sockets.iter().try_for_each(|socket| socket.set_nonblocking(true))?;
        let zone = Zone::new(names);
        let (stopped, stop) = io::pipe()?;
        let thread = thread::Builder::new().name("name server".to_owned()).spawn(move || {
            if let Err(error) = serve(zone, &sockets, &stopped) {
                warnings::warn(&format!("the name server of the containers has failed: {error}"));
            }
        })?;
        Ok(NameServer { stop, thread: Some(thread) })
    }
}

impl Drop for NameServer {
    fn drop(&mut self) {
        let _has_ended = self.stop.write_all(&[0]);
        let _panicked = self.thread.take().map(JoinHandle::join);
    }
}

fn serve(mut zone: Zone, sockets: &[UdpSocket], stopped: &PipeReader) -> io::Result<()> {
    let files = [stopped.as_fd()].into_iter().chain(sockets.iter().map(AsFd::as_fd));
    let mut files = Vec::from_iter(files.map(|file| PollFd::new(file, PollFlags::POLLIN)));
    let mut query = [0; QUERY_BYTES_MAX];
    loop {
        match poll(&mut files, PollTimeout::NONE) {
            Err(Errno::EINTR) => continue,
            polled => polled?,
        };
        if files[0].any() == Some(true) {
            return Ok(());
        }
        for (socket, _) in sockets.iter().zip(&files[1..]).filter(|(_, file)| file.any() == Some(true)) {
            if let Ok((length, client)) = socket.recv_from(&mut query)
                && let Some(reply) = zone.reply(&query[..length])
            {
                let _client_is_gone = socket.send_to(&reply, client);
            }
        }
    }
}

/// The addresses of each name in lower case, in the order of the next reply.
struct Zone(BTreeMap<String, VecDeque<Ipv4Addr>>);

impl Zone {
    fn new(names: &[(IpAddr, &str)]) -> Zone {
        let mut zone = Zone(BTreeMap::new());
        for (address, name) in names {
            if let IpAddr::V4(address) = address {
                zone.0.entry(name.to_ascii_lowercase()).or_default().push_back(*address);
            }
        }
        zone
    }

    fn reply(&mut self, query: &[u8]) -> Option<Vec<u8>> {
        let query = Packet::parse(query).ok().filter(|query| !query.has_flags(PacketFlag::RESPONSE))?;
        let question = query.questions.first()?;
        let mut reply = Packet::new_reply(query.id());
        reply.set_flags(PacketFlag::RECURSION_DESIRED | PacketFlag::RECURSION_AVAILABLE);
        reply.questions.push(question.clone());
        match self.0.get_mut(&question.qname.to_string().to_ascii_lowercase()) {
            None => *reply.rcode_mut() = RCODE::NameError,
            Some(addresses) if matches!(question.qtype, QTYPE::TYPE(TYPE::A) | QTYPE::ANY) => {
                for address in addresses.iter() {
                    let data = RData::A((*address).into());
                    reply.answers.push(ResourceRecord::new(question.qname.clone(), CLASS::IN, TIME_TO_LIVE_S, data));
                }
                addresses.rotate_left(1);
            }
            // With an error, musl would also discard the addresses of IPv4.
            Some(_) => {}
        }
        reply.build_bytes_vec_compressed().ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use simple_dns::{Name, Question};

    fn zone() -> Zone {
        Zone::new(&[([10, 0, 0, 1].into(), "my_db"), ([10, 0, 0, 2].into(), "my_db")])
    }

    fn query(name: &str, kind: TYPE) -> Vec<u8> {
        let mut query = Packet::new_query(7);
        query.questions.push(Question::new(Name::new_unchecked(name), kind.into(), CLASS::IN.into(), false));
        query.build_bytes_vec().expect("a query")
    }

    #[test]
    fn the_nodes_of_a_name_take_turns_and_only_other_names_are_errors() {
        let mut zone = zone();
        let mut ask = |name, kind| {
            let reply = zone.reply(&query(name, kind)).expect("a reply");
            let reply = Packet::parse(&reply).expect("a packet");
            let last_byte = |record: &ResourceRecord| match &record.rdata {
                RData::A(data) => data.address & 0xff,
                other => panic!("{other:?}"),
            };
            (reply.rcode(), Vec::from_iter(reply.answers.iter().map(last_byte)))
        };
        assert_eq!(ask("my_db", TYPE::A), (RCODE::NoError, vec![1, 2]));
        assert_eq!(ask("MY_db", TYPE::A), (RCODE::NoError, vec![2, 1]));
        assert_eq!(ask("my_db", TYPE::AAAA), (RCODE::NoError, vec![]));
        assert_eq!(ask("other", TYPE::A), (RCODE::NameError, vec![]));
    }

    proptest! {
        #[test]
        fn a_damaged_query_gets_no_reply_or_one_with_its_id(position in 0..23_usize, byte: u8, length in 0..40_usize) {
            let mut query = query("my_db", TYPE::A);
            query[position] = byte;
            query.truncate(length);
            prop_assert!(zone().reply(&query).is_none_or(|reply| reply[..2] == query[..2]));
        }
    }
}
