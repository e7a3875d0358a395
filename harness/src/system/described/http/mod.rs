//! The client for an HTTP API that the table `[http]` of a system file describes.

mod answer;
mod request;
mod table;
#[cfg(test)]
mod tests;

pub use table::Api;

use super::template::Values;
use crate::{
    client::{
        Answer, Client, DataType, Endpoint,
        http::{Connections, Response},
        program::{
            ErrorReply, KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, Reply, completion, field_names, fields_with_kind,
        },
    },
    future::BoxFuture,
    history::Invocation,
    outcome::{CallError, Completion},
};
use answer::Meaning;
use serde_json::{Map, Value, json};
use std::{io, net::SocketAddr, sync::Arc, time::Duration};
use table::Request;
use tokio::time::Instant;

/// The statuses that ask for the same request at another place. After 303, the request may have been executed.
const REDIRECTIONS: [u16; 4] = [301, 302, 307, 308];
const REDIRECTIONS_MAX: u32 = 5;

pub struct HttpClient {
    api: Arc<Api>,
    nodes: Vec<Endpoint>,
    values: Values,
    data: DataType,
    /// The position of the node that gets each request first, and the number of nodes that can be that one.
    home: usize,
    homes: usize,
    /// The node that got the last request.
    asked: Endpoint,
    connections: Connections,
}

impl HttpClient {
    pub fn new(
        api: Arc<Api>,
        nodes: Vec<Endpoint>,
        values: Values,
        data: DataType,
        (home, homes): (usize, usize),
    ) -> HttpClient {
        HttpClient {
            asked: nodes[home].clone(),
            api,
            nodes,
            values,
            data,
            home,
            homes,
            connections: Connections::default(),
        }
    }

    async fn send(&mut self, request: &Request, mut fields: Value, deadline: Instant) -> Result<Response, CallError> {
        fields["type"] = json!(request.name);
        self.asked = self.nodes[self.home].clone();
        let values = self.values.at(&self.asked);
        let (mut port, mut path) = (request.port.unwrap_or_default(), request.path(&fields, &values));
        for _ in 0..=REDIRECTIONS_MAX {
            let server = SocketAddr::new(self.asked.address.ip(), port);
            let text = request.text((server, &path), &fields, &values);
            let response = self.connections.exchange(server, text.as_bytes(), deadline).await?;
            let is_followed = request.follow_redirects == Some(true) && REDIRECTIONS.contains(&response.status);
            let Some(location) = response.location.as_ref().filter(|_| is_followed) else { return Ok(response) };
            (self.asked, port, path) = self
                .place(&resolved(location, &path), port)
                .ok_or_else(|| CallError::MovedNowhere(location.clone()))?;
        }
        Err(CallError::MovedOften(REDIRECTIONS_MAX))
    }

    /// Returns the node, the port and the path of a redirection. No request goes to another host than a node.
    fn place(&self, location: &str, port: u16) -> Option<(Endpoint, u16, String)> {
        let place: http::Uri = location.parse().ok()?;
        let path = place.path_and_query()?.to_string();
        match (place.scheme_str(), place.host()) {
            (None, None) => Some((self.asked.clone(), port, path)),
            (Some("http"), Some(host)) => {
                Some((Endpoint::named(&self.nodes, host)?.clone(), place.port_u16().unwrap_or(80), path))
            }
            _ => None,
        }
    }

    async fn perform(&mut self, operation: &Invocation, deadline: Instant) -> Result<Completion, CallError> {
        let (api, data) = (Arc::clone(&self.api), self.data);
        let request = api
            .request(data, &operation.f)
            .ok_or_else(|| CallError::Refused("[http] lacks this request".to_owned()))?;
        let response = self.send(request, fields_with_kind(data, operation), deadline).await?;
        let error = |code| Reply::Error(ErrorReply { code: Some(code), text: answer::quoted(&response), node: None });
        let reply = match (request.meaning(&response)?, field_names(&request.name).1) {
            (Meaning::NotExecuted, _) => return Err(CallError::Unavailable(answer::quoted(&response))),
            (Meaning::Missing, _) => error(KEY_DOES_NOT_EXIST),
            (Meaning::Mismatch, _) => error(PRECONDITION_FAILED),
            (Meaning::Done, None) => Reply::Done(Map::new()),
            (Meaning::Done, Some(name)) => {
                let name = if data == DataType::Broadcast { "messages" } else { name };
                Reply::Done(Map::from_iter([(name.to_owned(), request.value(&response)?)]))
            }
        };
        completion(data, operation, reply)
    }

    /// Returns the name or the address of the leader as the home node knows it, or nothing.
    pub async fn leader(&mut self, deadline: Instant) -> io::Result<String> {
        let api = Arc::clone(&self.api);
        let request = api.request(DataType::default(), "leader").ok_or(io::ErrorKind::Unsupported)?;
        let response = self.send(request, json!({}), deadline).await;
        let response =
            response.map_err(|error| io::Error::other(format!("the request `leader` has failed: {error}")))?;
        let value = match request.meaning(&response) {
            Ok(Meaning::Done) if request.value.is_none() => Value::Bool(true),
            Ok(Meaning::Done) => request.value(&response).unwrap_or_default(),
            _ => Value::Null,
        };
        Ok(match value {
            Value::Bool(true) => self.asked.name.clone(),
            Value::String(leader) => leader,
            Value::Number(number) if number.as_u64() > Some(0) => format!("n{number}"),
            Value::Array(_) | Value::Object(_) => value.to_string(),
            _ => String::new(),
        })
    }
}

impl Client for HttpClient {
    fn call<'a>(&'a mut self, operation: &'a Invocation, timeout: Duration) -> BoxFuture<'a, Answer> {
        Box::pin(async move {
            let result = self.perform(operation, Instant::now() + timeout).await;
            let answer = Answer::of(result, operation, self.asked.name.clone());
            self.home = (self.home + usize::from(answer.is_unavailable)) % self.homes;
            answer
        })
    }
}

/// Completes a relative location with the path of its request (RFC 3986, section 5.2).
fn resolved(location: &str, asked: &str) -> String {
    let (path, query) = location.split_at(location.find('?').unwrap_or(location.len()));
    if path.starts_with("//") {
        return format!("http:{location}");
    } else if path.starts_with('/') || path.contains("://") {
        return location.to_owned();
    }
    let mut parts = Vec::from_iter(asked.split('?').take(1).flat_map(|path| path.split('/')).skip(1));
    for part in [".."].into_iter().chain(path.split('/')).filter(|part| !path.is_empty() && *part != ".") {
        if part == ".." {
            parts.pop();
        } else {
            parts.push(part);
        }
    }
    format!("/{}{query}", parts.join("/"))
}
