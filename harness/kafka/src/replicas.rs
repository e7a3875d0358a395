//! Compares the replicas of a partition that are in sync, up to its high watermark. A follower may lag or differ beyond that.

use crate::{
    admin::{
        Admin, Code, Error, Partition, Target,
        batch::{Batch, Content},
        message::{Fetch, Isolation, Metadata},
    },
    load::{PARTITIONS, TOPIC},
    servers::Route,
};
use std::time::Duration;
use tokio::time::{Instant, sleep};

const PAUSE: Duration = Duration::from_millis(200);

/// A replica that is in sync, and does not have the log of its leader.
#[derive(PartialEq)]
pub struct Difference {
    pub node: String,
    pub sentence: String,
}

pub enum Comparison {
    Same,
    Different(Difference),
    /// The reason why a replica was not compared: it has not got in sync, or has not answered in time.
    Incomplete(String),
}

/// Compares each partition of the load. The patience of `admin` holds for all of them together.
pub async fn compare_all(admin: &mut Admin) -> Comparison {
    let deadline = Instant::now() + std::mem::take(&mut admin.patience);
    let mut result = Comparison::Same;
    for index in 0..PARTITIONS {
        match compare_until(admin, &Partition::new(TOPIC, index), deadline).await {
            Comparison::Same => {}
            different @ Comparison::Different(_) => return different,
            incomplete => result = incomplete,
        }
    }
    result
}

/// The leader may change during a comparison, so a difference counts only if the next one finds it, too.
async fn compare_until(admin: &mut Admin, partition: &Partition, deadline: Instant) -> Comparison {
    let mut suspect = None;
    loop {
        let reason = match compare(admin, partition).await {
            Ok(Comparison::Same) => return Comparison::Same,
            Ok(Comparison::Different(difference)) if suspect.as_ref() == Some(&difference) => {
                return Comparison::Different(difference);
            }
            Ok(Comparison::Different(difference)) => {
                let reason = format!("once, {}", difference.sentence);
                if suspect.replace(difference).is_none() {
                    sleep(PAUSE).await;
                    continue;
                }
                reason
            }
            Ok(Comparison::Incomplete(reason)) => reason,
            Err(error) => error.to_string(),
        };
        if Instant::now() >= deadline {
            return Comparison::Incomplete(format!("partition {}: {reason}", partition.index));
        }
        sleep(PAUSE).await;
    }
}

async fn compare(admin: &mut Admin, partition: &Partition) -> Result<Comparison, Error> {
    let layout = admin.ask(&Target::Any, &Metadata(Some(&partition.topic))).await?;
    let placement = layout.partitions.get(&partition.index).ok_or(Error::Code(Code::UNKNOWN_TOPIC))?;
    let (leader, isolation) = (&Target::Leader(partition.clone()), Isolation::Uncommitted);
    let end = admin.ask(leader, &Fetch { partition, offset: 0, isolation }).await?.high_watermark;
    let original = admin.read(leader, partition, isolation, end).await?;
    let mut result = Comparison::Same;
    for replica in placement.replicas.iter().filter(|replica| **replica != placement.leader) {
        let Some((host, port)) = layout.brokers.get(replica).filter(|_| placement.in_sync.contains(replica)) else {
            result = Comparison::Incomplete(format!("the broker {replica} is not in sync"));
            continue;
        };
        let server = admin.server(host)?;
        let copy = admin.read(&Target::At(server.address(Route::Control, *port)), partition, isolation, end).await?;
        match original.iter().zip(&copy).find(|(one, other)| one != other) {
            Some((one, other)) => {
                let sentence = format!(
                    "{} is in sync for partition {}, but has {} where its leader has {}",
                    server.name,
                    partition.index,
                    described(other),
                    described(one)
                );
                return Ok(Comparison::Different(Difference { node: server.name, sentence }));
            }
            None if copy.len() < original.len() => {
                result = Comparison::Incomplete(format!("{} has not shown all records", server.name));
            }
            None => {}
        }
    }
    Ok(result)
}

fn described(batch: &Batch) -> String {
    match &batch.content {
        Content::Plain(records) | Content::OfTransaction { records, .. } if let Some(first) = records.first() => {
            format!("{:?} at offset {}", first.value, first.offset)
        }
        _ => format!("no record before offset {}", batch.end),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        admin::{batch, message::Message},
        servers::{Server, Servers},
    };
    use std::{
        io::{self, Read, Write},
        net::{IpAddr, TcpListener, TcpStream},
        sync::Arc,
        thread,
    };
    use whitewater_protocols::kafka::wire::Writer;

    const NAMES: [&str; 2] = ["n1", "n2"];

    /// A broker whose partitions all have these values. The first broker leads them.
    #[derive(Clone, Copy)]
    struct Broker {
        ports: [u16; 2],
        in_sync: i32,
        values: &'static [&'static str],
    }

    impl Broker {
        fn serve(self, mut stream: TcpStream) -> io::Result<()> {
            loop {
                let mut size = [0; 4];
                stream.read_exact(&mut size)?;
                let mut request = vec![0; u32::from_be_bytes(size) as usize];
                stream.read_exact(&mut request)?;
                let mut response = Writer { bytes: request[4..8].to_vec(), is_flexible: false };
                if request[..2] == Metadata::KEY.to_be_bytes() {
                    self.write_layout(response.int(0));
                } else {
                    self.write_log(response.int(0));
                }
                stream.write_all(&response.frame())?;
            }
        }

        fn write_layout(self, body: &mut Writer) {
            body.count(NAMES.len());
            for (id, (name, port)) in (0..).zip(NAMES.into_iter().zip(self.ports)) {
                body.int(id).string(name.as_bytes()).int(port.into()).null_string();
            }
            body.null_string().int(0).count(1).short(0).string(TOPIC.as_bytes()).raw(&[0]).count(PARTITIONS as usize);
            for index in 0..PARTITIONS {
                body.short(0).int(index).int(0).count(2).int(0).int(1).count(self.in_sync as usize);
                (0..self.in_sync).for_each(|id| _ = body.int(id));
            }
        }

        fn write_log(self, body: &mut Writer) {
            let mut log = Vec::new();
            for (offset, value) in (0_i64..).zip(self.values) {
                log.extend(offset.to_be_bytes());
                log.extend(&batch::encode(&[(*value).to_owned()], None, 0)[8..]);
            }
            let end = self.values.len() as i64;
            body.short(0).int(0).count(1).string(TOPIC.as_bytes()).count(1).int(0).short(0);
            body.long(end).long(end).long(0).count(0).int(-1).count(log.len()).raw(&log);
        }
    }

    async fn compared(in_sync: i32, of_follower: &'static [&'static str]) -> String {
        let host = IpAddr::from([127, 0, 0, 1]);
        let listeners = NAMES.map(|_| TcpListener::bind((host, 0)).unwrap());
        let ports = listeners.each_ref().map(|listener| listener.local_addr().unwrap().port());
        for (listener, values) in listeners.into_iter().zip([&["a", "b"], of_follower]) {
            let broker = Broker { ports, in_sync, values };
            thread::spawn(move || listener.incoming().flatten().for_each(|stream| _ = broker.serve(stream)));
        }
        let servers = Arc::new(Servers::new(ports[0], 2, Default::default()));
        NAMES.iter().for_each(|name| servers.add(Server { name: (*name).to_owned(), client: host, control: host }));
        match compare_all(&mut Admin::new(&servers, Route::Control, 0, Duration::ZERO)).await {
            Comparison::Same => "same".to_owned(),
            Comparison::Different(difference) => difference.sentence,
            Comparison::Incomplete(reason) => format!("incomplete: {reason}"),
        }
    }

    #[tokio::test]
    async fn only_a_follower_in_sync_with_another_record_below_the_watermark_differs() {
        let difference =
            r#"n2 is in sync for partition 0, but has "x" at offset 1 where its leader has "b" at offset 1"#;
        assert_eq!(compared(2, &["a", "x"]).await, difference);
        assert_eq!(compared(2, &["a", "b", "x"]).await, "same");
        assert_eq!(compared(1, &["a", "x"]).await, "incomplete: partition 4: the broker 1 is not in sync");
    }
}
