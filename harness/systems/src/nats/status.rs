//! The status of a server, as its monitoring reports it. Unlike JetStream's own requests, which the leader answers, this
//! also works when the server is cut off.

use super::client::STREAM;
use crate::{checker::replicas::Dump, protocol::http, system::NodeStatus};
use serde_json::Value;
use std::{
    io,
    net::SocketAddr,
    time::{Duration, UNIX_EPOCH},
};

pub(super) async fn ask(server: SocketAddr) -> io::Result<NodeStatus> {
    Ok(status(&report(server, "/jsz?streams=true").await?))
}

/// Only the leader shows the messages of the stream, but each server counts its own.
pub(super) async fn dump(server: SocketAddr) -> io::Result<Dump> {
    let report = report(server, "/jsz?streams=true").await?;
    let Some(stream) = stream(&report) else { return Ok(Dump { revision: None, content: Value::Null }) };
    let state = &stream["state"];
    let counts = ["last_seq", "messages", "bytes"].map(|name| (name, state[name].clone()));
    Ok(Dump { revision: Some(state["last_seq"].to_string()), content: counts.into_iter().collect() })
}

fn stream(report: &Value) -> Option<&Value> {
    report["account_details"][0]["stream_detail"].as_array()?.iter().find(|stream| stream["name"] == STREAM)
}

/// Asks a server for its time.
pub(super) async fn time(server: SocketAddr) -> io::Result<Duration> {
    let report = report(server, "/varz").await?;
    let time = report["now"].as_str().and_then(|now| humantime::parse_rfc3339(now).ok());
    time.and_then(|time| time.duration_since(UNIX_EPOCH).ok()).ok_or_else(|| io::ErrorKind::InvalidData.into())
}

async fn report(server: SocketAddr, path: &str) -> io::Result<Value> {
    Ok(serde_json::from_slice(&http::get(server, path, true).await?)?)
}

/// Returns the status of a server with regard to the stream. NATS does not report the term of the leader.
fn status(report: &Value) -> NodeStatus {
    let Some(stream) = stream(report) else {
        return NodeStatus { role: "follower".to_owned(), ..NodeStatus::default() };
    };
    // The replicas are the other servers. A server without others has no cluster.
    let leader = stream["cluster"]["leader"].as_str();
    let is_other = |leader| stream["cluster"]["replicas"].as_array().into_iter().flatten().any(|r| r["name"] == leader);
    // A server that has just started takes its copy for the only one.
    let is_starting = !report["meta_cluster"].is_null() && stream["cluster"]["replicas"][0].is_null();
    let leads = !is_starting && (stream["cluster"].is_null() || leader.is_some_and(|leader| !is_other(leader)));
    let last = stream["state"]["last_seq"].as_u64().unwrap_or_default();
    NodeStatus {
        role: if leads { "leader" } else { "follower" }.to_owned(),
        leader: leader.map(str::to_owned),
        commit: last,
        applied: last,
        ..NodeStatus::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn the_leader_of_the_stream_is_not_one_of_the_others() {
        let report = |cluster| {
            let stream = json!({"name": "KV", "cluster": cluster, "state": {"messages": 3, "last_seq": 7}});
            status(&json!({"server_id": "NA", "account_details": [{"name": "$G", "stream_detail": [stream]}]}))
        };
        let others = json!([{"name": "n1", "current": true}, {"name": "n3", "current": true}]);
        let leader = report(json!({"leader": "n2", "replicas": others}));
        assert_eq!((leader.role.as_str(), leader.leader.as_deref(), leader.commit), ("leader", Some("n2"), 7));
        assert_eq!(report(json!({"leader": "n3", "replicas": others})).role, "follower");
        assert_eq!(report(json!({"replicas": others})).role, "follower");
        assert_eq!(report(Value::Null).role, "leader");
        let starting = json!([{"stream_detail": [{"name": "KV", "cluster": {"leader": "n1"}}]}]);
        assert_eq!(status(&json!({"meta_cluster": {}, "account_details": starting})).role, "follower");
        assert_eq!(status(&json!({"server_id": "NA"})).role, "follower");
    }
}
