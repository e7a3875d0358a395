//! Compares the replicas of a partition that are in sync, up to its high watermark. A follower may lag or differ beyond that.

use crate::{
    admin::{
        Admin, Code, Error, Partition, Target,
        batch::{Batch, Content},
        message::{Fetch, Metadata},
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
    /// These replicas have not got in sync or have not answered in time, with the reason.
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
    let leader = &Target::Leader(partition.clone());
    let end = admin.ask(leader, &Fetch { partition, offset: 0 }).await?.high_watermark;
    let original = admin.read(leader, partition, end).await?;
    let mut result = Comparison::Same;
    for replica in placement.replicas.iter().filter(|replica| **replica != placement.leader) {
        let Some((host, port)) = layout.brokers.get(replica).filter(|_| placement.in_sync.contains(replica)) else {
            result = Comparison::Incomplete(format!("the broker {replica} is not in sync"));
            continue;
        };
        let server = admin.server(host)?;
        let copy = admin.read(&Target::At(server.address(Route::Control, *port)), partition, end).await?;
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
