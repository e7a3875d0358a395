//! The way of one client to the brokers. It has a port for each broker, and puts those into the responses that name brokers.
//!
//! The switch of the sandbox takes a connection over only for a fault. A case also has to count and trace all requests, and tell
//! its own clients from those of a hundred other cases.

use super::{
    fault::{Harm, Role},
    response,
    scene::Scene,
    trace::Importance,
    traffic::Treatment,
};
use crate::{admin::Code, servers::Route};
use std::{
    collections::{BTreeMap, VecDeque},
    io,
    net::SocketAddr,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    sync::watch,
    time::{Instant, sleep, sleep_until, timeout},
};
use whitewater_model::{future::BoxFuture, lock};
use whitewater_protocols::{
    End, Exchange, Plan, Request, RequestKind,
    kafka::{self, KafkaExchange},
};

const READ_BYTES: usize = 16 << 10;
const SIZE_BYTES: usize = 4;
/// The time for which the scenario waits for the response to a late request. One to `JoinGroup` may take much longer.
const LATE_RESPONSE_LIMIT: Duration = Duration::from_millis(500);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Condition {
    /// Each connection that is older than a cut is reset.
    cuts: u32,
    pub paused_until: Option<Instant>,
    /// Whether the client reaches no broker any more.
    pub is_gone: bool,
}

pub struct Proxy {
    scene: Arc<Scene>,
    role: Role,
    /// The name of its client in the trace.
    pub label: String,
    pub condition: watch::Sender<Condition>,
    /// The address for each broker.
    fronts: Mutex<BTreeMap<SocketAddr, SocketAddr>>,
}

impl Proxy {
    pub fn new(scene: &Arc<Scene>, role: Role, label: String) -> Arc<Proxy> {
        let (condition, fronts) = Default::default();
        Arc::new(Proxy { scene: Arc::clone(scene), role, label, condition, fronts })
    }

    /// Returns the addresses of all brokers, as a library takes them.
    pub fn bootstrap(self: &Arc<Self>) -> io::Result<String> {
        let servers = &self.scene.servers;
        let fronts = servers.all().into_iter().map(|it| self.front(it.address(Route::Client, servers.port)));
        Ok(fronts.map(|front| Ok(front?.to_string())).collect::<io::Result<Vec<_>>>()?.join(","))
    }

    pub fn remove_client(&self) {
        self.condition.send_modify(|condition| condition.is_gone = true);
    }

    fn front(self: &Arc<Self>, broker: SocketAddr) -> io::Result<SocketAddr> {
        if let Some(front) = lock(&self.fronts).get(&broker) {
            return Ok(*front);
        }
        let listener = std::net::TcpListener::bind((self.scene.host, 0))?;
        listener.set_nonblocking(true)?;
        let (front, listener, proxy) = (listener.local_addr()?, TcpListener::from_std(listener)?, Arc::clone(self));
        self.scene.spawn(async move {
            loop {
                match listener.accept().await {
                    Ok((client, _)) => proxy.scene.spawn(Arc::clone(&proxy).serve(client, broker)),
                    Err(error) => return proxy.scene.spoil(format!("a proxy cannot accept a connection: {error}")),
                }
            }
        });
        lock(&self.fronts).insert(broker, front);
        Ok(front)
    }

    fn serve(self: Arc<Self>, client: TcpStream, broker: SocketAddr) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            // The end of the connection is a reset, whatever its cause.
            let _ = (client.set_zero_linger(), client.set_nodelay(true));
            let Ok(broker) = TcpStream::connect(broker).await else { return };
            let _ = broker.set_nodelay(true);
            let (exchange, asked, unframed, due) = Default::default();
            let connection = Connection { proxy: self, broker, exchange, asked, unframed, due };
            let _ended_by_either_side = connection.run(client).await;
        })
    }

    /// Replaces an advertised address.
    fn redirect(self: &Arc<Self>, host: &str, port: u16) -> Option<(String, u16)> {
        let front = self.front(self.scene.servers.find(host)?.address(Route::Client, port)).ok()?;
        Some((front.ip().to_string(), front.port()))
    }
}

struct Connection {
    proxy: Arc<Proxy>,
    broker: TcpStream,
    exchange: KafkaExchange,
    /// The requests without a response by their correlation IDs, each with the delay of that response.
    asked: BTreeMap<i32, (kafka::Request, Duration)>,
    /// The start of the next response.
    unframed: Vec<u8>,
    /// The responses for the client, each with its time.
    due: VecDeque<(Instant, Vec<u8>)>,
}

impl Connection {
    async fn run(mut self, mut client: TcpStream) -> io::Result<()> {
        let mut changes = self.proxy.condition.subscribe();
        let (mut from_client, mut from_broker) = (vec![0; READ_BYTES], vec![0; READ_BYTES]);
        let cuts = changes.borrow().cuts;
        loop {
            let condition = *changes.borrow_and_update();
            if condition.is_gone || condition.cuts != cuts {
                return Ok(());
            }
            if let Some(end) = condition.paused_until.filter(|end| *end > Instant::now()) {
                sleep_until(end).await;
                continue;
            }
            let next = self.due.front().map(|(time, _)| *time);
            tokio::select! {
                biased;
                _ = changes.changed() => {}
                () = sleep_until(next.unwrap_or_else(Instant::now)), if next.is_some() => {
                    client.write_all(&self.due.pop_front().expect("it has a time").1).await?;
                }
                read = self.broker.read(&mut from_broker) => self.exchange.add_from_server(filled(&from_broker, read?)?),
                read = client.read(&mut from_client) => self.exchange.add_from_client(filled(&from_client, read?)?),
            }
            let began = self.advance().await?;
            if self.exchange.output().is_holding {
                drop(client);
                return self.deliver_late().await;
            }
            if matches!(self.exchange.output().end, Some(End::Reset | End::Broken)) {
                return Ok(());
            }
            if let Some(harm @ (Harm::CutOff { .. } | Harm::Kill)) = began {
                // The other connections stay until the request has taken effect.
                let _may_take_long = timeout(LATE_RESPONSE_LIMIT, self.broker.readable()).await;
                self.proxy
                    .condition
                    .send_modify(|it| (it.cuts, it.is_gone) = (it.cuts + 1, harm == Harm::Kill || it.is_gone));
            }
        }
    }

    /// Passes on all that is ready. Returns the harm that has begun meanwhile.
    async fn advance(&mut self) -> io::Result<Option<Harm>> {
        let mut began = None;
        while let Some(request) = self.exchange.next_request() {
            began = began.or(self.treat(request));
        }
        let output = self.exchange.output_mut();
        if output.unreadable.take().is_some() {
            self.proxy.scene.spoil("a request has passed unread: it was malformed, too large or too new".to_owned());
        }
        self.unframed.append(&mut output.to_client);
        self.broker.write_all(&std::mem::take(&mut output.to_server)).await?;
        while let Some(size) = self.unframed.first_chunk().map(|size| u32::from_be_bytes(*size) as usize)
            && self.unframed.len() >= SIZE_BYTES + size
        {
            let frame = Vec::from_iter(self.unframed.drain(..SIZE_BYTES + size));
            self.pass_response(frame);
        }
        Ok(began)
    }

    fn treat(&mut self, request: Request) -> Option<Harm> {
        let Proxy { scene, role, label, condition, .. } = &*self.proxy;
        let name = RequestKind::of(&request).to_string();
        let Request::Kafka(request) = request else { unreachable!("the exchange is one of Kafka") };
        let Treatment { answer, delay, begins } = scene.traffic().meet(*role, name.clone(), scene.now());
        match (&begins, answer) {
            (Some(harm), _) => scene.trace(label, Importance::Fault, format!("→ {name}: {harm}")),
            (None, Some(_)) => scene.trace(label, Importance::Routine, format!("→ {name}, which the fault hits")),
            (None, None) => scene.trace(label, Importance::Routine, format!("→ {name}")),
        }
        match &begins {
            Some(Harm::Pause) => condition.send_modify(|it| it.paused_until = Some(Instant::now() + delay)),
            Some(Harm::LateRequest { steps }) => scene.late.hold(*steps),
            _ => {}
        }
        self.asked.insert(request.correlation, (request, delay));
        self.exchange.go_on(answer.map(|answer| Plan::Fault(answer, 0)));
        begins
    }

    fn pass_response(&mut self, frame: Vec<u8>) {
        let (proxy, body) = (&self.proxy, &frame[SIZE_BYTES..]);
        let asked = body.first_chunk().and_then(|correlation| self.asked.remove(&i32::from_be_bytes(*correlation)));
        let Some((request, delay)) = asked else { return self.due.push_back((Instant::now(), frame)) };
        let api = request.api_name();
        if let Some(code) = response::code(body, &request) {
            proxy.scene.traffic().note_response(api, code);
            let importance = if code.is_routine() { Importance::Routine } else { Importance::Notable };
            let text = if code == Code::NONE { format!("← {api}") } else { format!("← {api}: {code}") };
            proxy.scene.trace(&proxy.label, importance, text);
        }
        match response::redirected(body, &request, |host, port| proxy.redirect(host, port)) {
            Some(frame) => self.due.push_back((Instant::now() + delay, frame)),
            None => proxy.scene.spoil(format!("a response to {api} cannot be read, or names a host that is no node")),
        }
    }

    /// The requests behind the late one are lost.
    async fn deliver_late(mut self) -> io::Result<()> {
        let (proxy, mut bytes) = (Arc::clone(&self.proxy), vec![0; READ_BYTES]);
        let _delivery = proxy.scene.late.await_release().await;
        proxy.scene.trace(&proxy.label, Importance::Fault, "the broker gets the late request".to_owned());
        self.exchange.give_up();
        self.broker.write_all(&std::mem::take(&mut self.exchange.output_mut().to_server)).await?;
        let answered = async {
            while self.exchange.output().end.is_none() {
                let read = self.broker.read(&mut bytes).await?;
                self.exchange.add_from_server(filled(&bytes, read)?);
            }
            io::Result::Ok(())
        };
        timeout(LATE_RESPONSE_LIMIT, answered).await.unwrap_or(Ok(()))?;
        // A coordinator writes the markers of a transaction after its response.
        sleep(LATE_RESPONSE_LIMIT / 5).await;
        Ok(())
    }
}

fn filled(buffer: &[u8], read: usize) -> io::Result<&[u8]> {
    if read == 0 { Err(io::ErrorKind::UnexpectedEof.into()) } else { Ok(&buffer[..read]) }
}
