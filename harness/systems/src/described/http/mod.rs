//! The client for an HTTP API that the table `[http]` of a system file describes.

mod answer;
mod first_read;
mod probe;
mod request;
mod table;
#[cfg(test)]
mod tests;
mod url;

pub use table::Api;

use super::template::Values;
use crate::{
    client::{Answer, Client, ClientSpec, DataType, Endpoint, HostNames},
    future::BoxFuture,
    history::Invocation,
    outcome::{CallError, Completion, UNCONFIRMED_MISMATCH},
    protocol::{
        http::{Connections, Response},
        program::{
            ErrorReply, KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, Reply, completion, element, field_names,
            fields_with_kind,
        },
    },
};
use answer::Meaning;
use first_read::Found;
use request::Fields;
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
    host_names: HostNames,
    values: Values,
    data: DataType,
    /// The position of the node that gets each request first, and the number of nodes that can be that one.
    home: usize,
    homes: usize,
    /// The node that got the last request.
    asked: Endpoint,
    /// The status of the last response to the present operation.
    status: Option<u16>,
    uses_plain_probe: bool,
    connections: Connections,
}

/// Where a request is sent.
struct Target {
    node: Endpoint,
    port: u16,
    /// The node's address, or the name that a redirection has given it.
    host: String,
    path: String,
}

impl HttpClient {
    pub fn new(api: Arc<Api>, values: Values, spec: &ClientSpec) -> HttpClient {
        HttpClient {
            api,
            nodes: spec.nodes.to_vec(),
            host_names: HostNames::default(),
            values,
            data: spec.data,
            home: spec.home(),
            homes: spec.homes,
            asked: spec.nodes[spec.home()].clone(),
            status: None,
            uses_plain_probe: false,
            connections: Connections::default(),
        }
    }

    /// Adds the nodes and the names that only redirections use.
    pub(super) fn with_others(self, others: Vec<Endpoint>, host_names: HostNames) -> HttpClient {
        HttpClient { nodes: [self.nodes, others].concat(), host_names, ..self }
    }

    async fn send(&mut self, request: &Request, fields: &Fields, deadline: Instant) -> Result<Response, CallError> {
        let node = self.nodes[self.home].clone();
        let values = self.values.at(&node);
        let port = request.port.unwrap_or_default();
        let host = SocketAddr::new(node.address.ip(), port).to_string();
        let mut target = Target { node, port, host, path: request.path(fields, &values) };
        for _ in 0..=REDIRECTIONS_MAX {
            self.asked = target.node.clone();
            let server = SocketAddr::new(target.node.address.ip(), target.port);
            let text = request.text(&target.host, &target.path, fields, &values);
            let response = self.connections.exchange(server, text.as_bytes(), deadline).await?;
            self.status = Some(response.status);
            let is_followed = request.follow_redirects == Some(true) && REDIRECTIONS.contains(&response.status);
            let Some(location) = response.header("location").filter(|_| is_followed) else { return Ok(response) };
            target = self.redirected(target, location).ok_or_else(|| CallError::MovedNowhere(location.to_owned()))?;
        }
        Err(CallError::MovedOften(REDIRECTIONS_MAX))
    }

    /// Returns the target of a redirection. No request goes to another host than a node.
    fn redirected(&self, from: Target, location: &str) -> Option<Target> {
        let place: http::Uri = url::resolved(location, &from.path).parse().ok()?;
        let path = place.path_and_query()?.to_string();
        match (place.scheme_str(), place.host()) {
            (None, None) => Some(Target { path, ..from }),
            (Some("http"), Some(host)) => {
                let node = self.host_names.find(&self.nodes, host)?.clone();
                let port = place.port_u16().unwrap_or(80);
                Some(Target { node, port, host: format!("{host}:{port}"), path })
            }
            _ => None,
        }
    }

    async fn perform(&mut self, operation: &Invocation, deadline: Instant) -> Result<Completion, CallError> {
        let api = Arc::clone(&self.api);
        let request = api
            .request(self.data, &operation.f)
            .ok_or_else(|| CallError::Refused("[http] lacks this request".to_owned()))?;
        let fields = Fields::new(request, fields_with_kind(self.data, operation));
        let Some(read) = &request.read_first else { return self.complete(request, &fields, operation, deadline).await };
        let asked = Invocation::new("read", json!([operation.value[0], null]));
        let response = self.send(read, &Fields::new(read, fields_with_kind(self.data, &asked)), deadline).await;
        let found = response.and_then(|response| read.found(&response, request)).map_err(CallError::before_writing)?;
        if request.name == "cas" && *found.value() != element(&fields.own["from"]) {
            return match request.may_be_stale {
                Some(true) => Err(CallError::Refused(UNCONFIRMED_MISMATCH.to_owned())),
                _ => Ok(Completion::mismatch(operation.value.clone(), found.value().clone())),
            };
        }
        match (found, &request.if_missing) {
            (Found::Present { parts, .. }, _) => {
                self.complete(request, &Fields { kept: parts, ..fields }, operation, deadline).await
            }
            (Found::Missing, Some(creation)) => self.complete(creation, &fields, operation, deadline).await,
            (Found::Missing, None) => Err(CallError::Refused("[http] lacks `if_missing` for this request".to_owned())),
        }
    }

    /// Sends the last request of an operation.
    async fn complete(
        &mut self,
        request: &Request,
        fields: &Fields,
        operation: &Invocation,
        deadline: Instant,
    ) -> Result<Completion, CallError> {
        let data = self.data;
        let response = self.send(request, fields, deadline).await?;
        let error = |code| Reply::Error(ErrorReply { code: Some(code), text: answer::quoted(&response), node: None });
        let reply = match (request.meaning(&response)?, field_names(&request.name).1) {
            (Meaning::NotExecuted, _) => return Err(CallError::Unavailable(answer::quoted(&response))),
            (Meaning::Conflict, _) => {
                return Err(CallError::Refused(format!("conflict: {}", answer::quoted(&response))));
            }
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

    /// Returns the revision of the home node, or null, and its data.
    pub async fn dump(&mut self, deadline: Instant) -> Result<[Value; 2], CallError> {
        let api = Arc::clone(&self.api);
        let request = api.request(DataType::default(), "dump").expect("the caller has seen this request");
        let response = self.send(request, &Fields::new(request, json!({})), deadline).await?;
        match request.meaning(&response)? {
            Meaning::Done => Ok([request.revision(&response)?, request.value(&response)?]),
            Meaning::Missing => Ok([Value::Null, Value::Null]),
            _ => Err(CallError::Unavailable(answer::quoted(&response))),
        }
    }

    /// Returns the name or the address of the leader as the home node knows it, or nothing.
    pub async fn leader(&mut self, deadline: Instant) -> io::Result<String> {
        let api = Arc::clone(&self.api);
        let request = api.request(DataType::default(), "leader").ok_or(io::ErrorKind::Unsupported)?;
        let response = self.send(request, &Fields::new(request, json!({})), deadline).await;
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
            let deadline = Instant::now() + timeout;
            let result = if probe::has_key(&operation.value) {
                Box::pin(self.probe(operation, deadline)).await
            } else {
                self.perform(operation, deadline).await
            };
            let answer = Answer::of(result, operation, self.asked.name.clone());
            self.home = (self.home + usize::from(answer.is_unavailable)) % self.homes;
            answer
        })
    }
}
