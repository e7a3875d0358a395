//! The rules by which requests get other answers. A nemesis adds and removes them, and the switch applies them.

use super::{Ends, Purpose, scripts};
use crate::{lock, machine::monotonic_ns, net::table::Detour};
use simulator::message::{Content, Message, Sample, Sent};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    sync::{Arc, Mutex},
};
use tokio::sync::watch;
use whitewater_protocols::{Answer, End, Exchange, Plan, Request, RequestKind, RestOfPage, Unreadable};

/// The number of other kinds of requests that a rule keeps for its evidence.
const OTHERS_MAX: usize = 3;

/// A client and a server.
type Route = [IpAddr; 2];

pub struct AnswerRule {
    pub routes: Vec<Route>,
    /// `None` for each request that the answer fits.
    pub pattern: Option<RequestKind>,
    /// So many such requests pass before the first one is hit.
    pub passing: u64,
    pub answer: Answer,
    pub reach: Reach,
}

/// The requests that a rule hits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    One,
    /// Also the later ones with the same name and the same path.
    Retries,
    All,
    /// Also each later request of the same client, whatever its kind.
    Client,
}

/// All that a request has in common with its retries. Its query may have a new signature.
#[derive(Clone, PartialEq)]
struct Identity {
    client: IpAddr,
    kind: RequestKind,
    subject: String,
}

impl Identity {
    fn of([client, _]: Route, request: &Request) -> Identity {
        Identity { client, kind: RequestKind::of(request), subject: request.subject().to_owned() }
    }
}

#[derive(Clone, Default)]
pub struct Progress {
    pub first: Option<Hit>,
    pub hits: u64,
    /// Those with which the server has answered the requests that were hit.
    pub statuses: BTreeSet<u16>,
    /// The requests that the rule has taken, and that wait for the server's answer.
    waiting: u64,
    /// The requests that it had to let go, because the server's answer did not come, or did not allow the fault.
    pub released: u64,
    /// The first process of each driver that was hit. `None` stands for any other program.
    drivers: BTreeSet<Option<u32>>,
    /// Some kinds of requests that the rule does not mean.
    pub others: BTreeSet<RequestKind>,
    pub unreadable: BTreeSet<Unreadable>,
}

#[derive(Clone)]
pub struct Hit {
    pub route: Route,
    pub kind: RequestKind,
    driver: Option<u32>,
    /// The call that this driver had open.
    pub call: Option<String>,
    /// When the request came, on the monotonic clock.
    pub time_ns: u64,
}

#[derive(Default)]
pub(in crate::net::switch) struct Rules(Mutex<State>);

#[derive(Default)]
struct State {
    active: BTreeMap<u64, Active>,
    /// A client may ask for these at any time, and more than once, so they stay until the end of the run.
    pages: Vec<Page>,
    /// The last number that a rule or an exchange was given.
    serial: u64,
    /// Of the requests that came while a rule was in force on their route.
    sample: Sample,
    counts: BTreeMap<Message, u64>,
}

struct Active {
    rule: AnswerRule,
    /// The first request that was hit, or that waits for the server's answer.
    taken: Option<Identity>,
    /// The requests that other rules have hit while this one waited. It lets the next try of each pass, because a bug in the
    /// handling of one fault often shows only if the retry gets the real answer.
    of_others: Vec<Identity>,
    progress: watch::Sender<Progress>,
    detour: Arc<Detour>,
}

struct Page {
    route: Route,
    rest: RestOfPage,
    detour: Arc<Detour>,
}

impl Active {
    fn means(&self, request: &Request, identity: &Identity) -> bool {
        let is_open = match (self.rule.reach, &self.taken) {
            (_, None) | (Reach::All, _) => true,
            (Reach::Retries, Some(first)) => first == identity,
            (Reach::One, Some(_)) => false,
            (Reach::Client, Some(first)) => {
                let is_same = (first.client, &first.subject) == (identity.client, &identity.subject);
                return is_same && identity.kind.is_of_kafka() && self.progress.borrow().hits > 0;
            }
        };
        is_open
            && self.rule.answer.fits(&identity.kind)
            && self.rule.pattern.as_ref().is_none_or(|it| it.covers(request))
    }

    /// Lets a request go that has waited for the server's answer.
    fn release(&mut self) {
        self.progress.send_modify(|progress| {
            progress.waiting -= 1;
            progress.released += 1;
        });
        if self.progress.borrow().hits == 0 {
            self.taken = None;
        }
    }

    /// Counts a request that the rule means, and returns whether it is hit.
    fn is_due(&mut self, identity: &Identity) -> bool {
        if self.taken.is_some() {
            true
        } else if self.of_others.extract_if(.., |other| other == identity).count() > 0 {
            false
        } else if self.rule.passing > 0 {
            self.rule.passing -= 1;
            false
        } else {
            true
        }
    }
}

impl Rules {
    pub fn add(self: &Arc<Rules>, rule: AnswerRule, detour: Detour) -> Interception {
        let (sender, progress) = watch::channel(Progress::default());
        let mut state = lock(&self.0);
        state.serial += 1;
        let id = state.serial;
        state.active.insert(
            id,
            Active { rule, taken: None, of_others: Vec::new(), progress: sender, detour: Arc::new(detour) },
        );
        Interception { rules: Arc::clone(self), id, progress }
    }

    pub fn sample(&self) -> Sample {
        lock(&self.0).sample.clone()
    }

    pub(super) fn is_empty(&self) -> bool {
        let state = lock(&self.0);
        state.active.is_empty() && state.pages.is_empty()
    }

    pub(super) fn has_route(&self, route: Route) -> bool {
        let state = lock(&self.0);
        state.active.values().any(|it| it.rule.routes.contains(&route))
            || state.pages.iter().any(|it| it.route == route)
    }

    pub(super) fn note_unreadable(&self, route: Route, reason: Unreadable) {
        let mut state = lock(&self.0);
        state.sample.unreadable.insert((route, reason));
        for active in state.active.values().filter(|active| active.rule.routes.contains(&route)) {
            active.progress.send_if_modified(|progress| progress.unreadable.insert(reason));
        }
    }

    pub(super) fn wants(&self, ends: Ends, request: &Request) -> bool {
        // The switch answers the token of a short page also for a check, as the server would refuse it.
        if lock(&self.0).pages.iter().any(|page| page.rest.is_asked_by(request)) {
            return true;
        }
        let route = ends.map(|end| end.ip());
        if !self.has_route(route) || scripts::owner(ends[0], Purpose::Check).is_some() {
            return false;
        }
        let (mut state, identity) = (lock(&self.0), Identity::of(route, request));
        state.add_to_sample(route, identity.kind.clone());
        let mut is_wanted = false;
        for active in state.active.values().filter(|active| active.rule.routes.contains(&route)) {
            if active.means(request, &identity) {
                is_wanted = true;
            } else if active.progress.borrow().others.len() < OTHERS_MAX {
                active.progress.send_if_modified(|progress| progress.others.insert(identity.kind.clone()));
            }
        }
        is_wanted
    }

    /// Counts a request that the server has not got. A rule that has begun goes first, and then the oldest one.
    pub(super) fn claim(self: &Arc<Rules>, ends: Ends, request: &Request) -> Option<(Plan, Claim)> {
        let route = ends.map(|end| end.ip());
        let (state, identity) = (&mut *lock(&self.0), Identity::of(route, request));
        let mut hit = Hit { route, kind: identity.kind.clone(), driver: None, call: None, time_ns: monotonic_ns() };
        let claim =
            |rule, hit, detour| Claim { rules: Arc::clone(self), rule, holder: None, hit, detour: Arc::clone(detour) };
        if let Some(page) = state.pages.iter().find(|page| page.rest.is_asked_by(request)) {
            return Some((Plan::RestOfPage(page.rest.clone()), claim(None, hit, &page.detour)));
        }
        let mut due = Vec::new();
        for (id, active) in state.active.iter_mut().filter(|(_, active)| active.rule.routes.contains(&route)) {
            if active.means(request, &identity) && active.is_due(&identity) {
                due.push((active.taken.is_none(), *id));
            }
        }
        let (_, id) = due.into_iter().min()?;
        let active = state.active.get_mut(&id).expect("it was just found");
        let is_cut_off = active.rule.reach == Reach::Client && active.taken.is_some();
        let answer = if is_cut_off { Answer::ResetBefore } else { active.rule.answer };
        active.taken.get_or_insert_with(|| identity.clone());
        hit.driver = scripts::owner(ends[0], Purpose::Driver);
        hit.call = hit.driver.and_then(scripts::open_call);
        let claim = claim(answer.is_uncertain().then_some((id, identity.clone())), hit.clone(), &active.detour);
        if answer.is_uncertain() {
            active.progress.send_modify(|progress| progress.waiting += 1);
        } else {
            state.note_hit(id, hit, &identity);
        }
        state.serial += 1;
        Some((Plan::Fault(answer, state.serial), claim))
    }
}

impl State {
    fn add_to_sample(&mut self, [from, to]: Route, kind: RequestKind) {
        if self.sample.is_full {
            return;
        }
        let message = Message { from, to, is_answer: false, content: Content::Request(kind), stack: 0 };
        let number = *self.counts.entry(message.clone()).and_modify(|count| *count += 1).or_insert(1);
        self.sample.add(Sent { message, time: monotonic_ns(), number });
    }

    fn note_hit(&mut self, id: u64, hit: Hit, identity: &Identity) {
        for (other, active) in &mut self.active {
            if *other == id {
                active.progress.send_modify(|progress| progress.add(hit.clone()));
            } else if active.taken.is_none() && !active.of_others.contains(identity) {
                active.of_others.push(identity.clone());
            }
        }
    }
}

impl Progress {
    fn add(&mut self, hit: Hit) {
        self.hits += 1;
        self.drivers.insert(hit.driver);
        self.first.get_or_insert(hit);
    }
}

/// The right to change the answer to one request. The links pass the switch for as long as it exists.
pub(super) struct Claim {
    rules: Arc<Rules>,
    /// The rule and the request, until it is known whether the rule has an effect.
    rule: Option<(u64, Identity)>,
    /// The rule for whose end a message waits.
    holder: Option<u64>,
    hit: Hit,
    detour: Arc<Detour>,
}

impl Claim {
    /// Lets an exchange go on, and reports its effect. No answer is changed after its rule was removed.
    pub fn follow(&mut self, exchange: &mut dyn Exchange, step: impl FnOnce(&mut dyn Exchange)) {
        let mut state = lock(&self.rules.0);
        let rule = self.rule.as_ref().map(|(id, _)| *id).or(self.holder);
        if rule.is_some_and(|id| !state.active.contains_key(&id)) {
            exchange.give_up();
            (self.rule, self.holder) = (None, None);
        }
        step(exchange);
        let Some((id, identity)) = &self.rule else { return };
        let (active, output) = (state.active.get_mut(id).expect("it was just found"), exchange.output_mut());
        match output.end {
            None if !output.is_holding => return,
            Some(End::Unchanged | End::Broken) => active.release(),
            None | Some(End::Close | End::Reset | End::Replaced) => {
                active.progress.send_modify(|progress| {
                    progress.waiting -= 1;
                    progress.statuses.extend(output.status);
                });
                let page = |rest| Page { route: self.hit.route, rest, detour: Arc::clone(&self.detour) };
                state.pages.extend(output.rest_of_page.take().map(page));
                state.note_hit(*id, self.hit.clone(), identity);
                self.holder = output.is_holding.then_some(*id);
            }
        }
        self.rule = None;
    }

    /// Lets the rules see the further requests of a connection that goes on. This becomes the claim of each that they take.
    pub fn follow_next(&mut self, ends: Ends, exchange: &mut dyn Exchange) {
        while let Some(request) = exchange.next_request() {
            let claimed = self.rules.wants(ends, &request).then(|| self.rules.claim(ends, &request)).flatten();
            let plan = claimed.map(|(plan, claim)| {
                *self = claim;
                plan
            });
            exchange.go_on(plan);
            // The request may have turned out to be malformed, and the next one may already wait.
            self.follow(exchange, |_| ());
        }
        if let Some(reason) = exchange.output_mut().unreadable.take() {
            self.rules.note_unreadable(self.hit.route, reason);
        }
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        if let Some((id, _)) = self.rule
            && let Some(active) = lock(&self.rules.0).active.get_mut(&id)
        {
            active.release();
        }
    }
}

/// The programs that a rule has hit so far.
pub struct Recipients(watch::Receiver<Progress>);

impl Recipients {
    /// A program that is no driver may have passed its answer on to any of them.
    pub fn may_include(&self, driver: u32) -> bool {
        self.0.borrow().drivers.iter().any(|hit| hit.is_none_or(|pid| pid == driver))
    }
}

/// A rule in force. Dropping it removes the rule.
pub struct Interception {
    rules: Arc<Rules>,
    id: u64,
    progress: watch::Receiver<Progress>,
}

impl Interception {
    pub async fn await_hit(&mut self) {
        let _exists_until_dropped = self.progress.wait_for(|progress| progress.hits > 0).await;
    }

    /// Waits until no request that the rule has taken waits for the server's answer.
    pub fn await_answers(&self) -> impl Future<Output = ()> + use<> {
        let mut progress = self.progress.clone();
        async move {
            let _exists_until_dropped = progress.wait_for(|progress| progress.waiting == 0).await;
        }
    }

    pub fn recipients(&self) -> Recipients {
        Recipients(self.progress.clone())
    }

    /// Returns the first hit. Without one, it removes the rule in the same step, so that no hit can go unrecorded.
    pub fn first_or_end(&self) -> Result<Hit, Box<Progress>> {
        let mut state = lock(&self.rules.0);
        let progress = self.progress.borrow().clone();
        progress.first.clone().ok_or_else(|| {
            state.active.remove(&self.id);
            Box::new(progress)
        })
    }

    /// Removes the rule, and returns all that it has done.
    pub fn end(self) -> Progress {
        let progress = self.progress.clone();
        drop(self);
        progress.borrow().clone()
    }
}

impl Drop for Interception {
    fn drop(&mut self) {
        lock(&self.rules.0).active.remove(&self.id);
    }
}
