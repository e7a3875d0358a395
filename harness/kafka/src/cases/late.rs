//! A request that a proxy holds back, until the scenario has gone on for some steps.

use std::time::Duration;
use tokio::{sync::watch, time::timeout};

/// The request is lost if its connection to the broker has ended meanwhile.
const ARRIVAL_LIMIT: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum State {
    #[default]
    None,
    Waiting {
        steps: u8,
    },
    Arriving,
}

#[derive(Default)]
pub struct LateRequest(watch::Sender<State>);

/// A proxy drops this guard when the broker has got the request.
pub struct Delivery<'a>(&'a LateRequest);

impl Drop for Delivery<'_> {
    fn drop(&mut self) {
        self.0.0.send_replace(State::None);
    }
}

impl LateRequest {
    pub fn hold(&self, steps: u8) {
        self.0.send_replace(State::Waiting { steps });
    }

    pub fn is_held(&self) -> bool {
        *self.0.borrow() != State::None
    }

    async fn wait_until(&self, wanted: State) {
        self.0.subscribe().wait_for(|state| *state == wanted).await.map(drop).expect("it has the sender");
    }

    pub async fn await_release(&self) -> Delivery<'_> {
        self.wait_until(State::Arriving).await;
        Delivery(self)
    }

    /// Marks a place in a scenario at which the request may arrive.
    pub async fn step(&self) {
        let state = *self.0.borrow();
        match state {
            State::Waiting { steps: steps @ 2.. } => self.hold(steps - 1),
            _ => self.release().await,
        }
    }

    /// Lets it arrive now.
    pub async fn release(&self) {
        if self.is_held() {
            self.0.send_replace(State::Arriving);
            if timeout(ARRIVAL_LIMIT, self.wait_until(State::None)).await.is_err() {
                self.0.send_replace(State::None);
            }
        }
    }
}
