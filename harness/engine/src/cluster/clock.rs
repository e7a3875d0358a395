//! Faults in clocks that the harness changes, for systems that cannot inject them by themselves.

use super::Cluster;
use crate::{
    clock::{self, NodeClock},
    system::{InnerFault, InnerRequest, NodePart, System},
    test::{Equipment, Test},
    world::NodeCommands,
};
use std::{collections::BTreeMap, io, sync::Arc};
use tokio::{task::spawn_blocking, time::timeout};

pub(super) fn is_needed(system: &dyn System, test: &Test) -> bool {
    let has_own_faults = system.capabilities().inner_faults.is_some_and(|faults| faults.has(NodePart::Clock));
    !has_own_faults && test.has(Equipment::Clocks)
}

impl Cluster {
    /// Makes the programs of a node wait by its clock, without which their monotonic clock could not be wrong.
    pub(super) fn follow_clock(&self, node: &str, commands: &mut NodeCommands) {
        if let Some(clock) = self.clock(node).filter(|_| self.profile.allows_tracing) {
            clock.follow(&mut commands.main);
            commands.others.iter_mut().for_each(|(_, command)| clock.follow(command));
        }
    }

    /// Carries out a request to a node that concerns its clock, which may also be done while the node is down.
    pub(super) async fn request_to_clock(
        &self,
        node: &str,
        clock: &Arc<NodeClock>,
        request: &InnerRequest,
    ) -> io::Result<BTreeMap<String, i64>> {
        let (clock, carried_out, is_traced) = (Arc::clone(clock), request.clone(), self.profile.allows_tracing);
        // Measuring a clock takes a few milliseconds.
        let done = spawn_blocking(move || carry_out(&clock, &carried_out, is_traced)).await;
        let mut numbers = done.map_err(io::Error::other)??;
        if *request == InnerRequest::ReadClock {
            numbers.extend(self.reported_us(node).await.map(|deviation| ("reported_us".to_owned(), deviation)));
        }
        Ok(numbers)
    }

    /// Returns by how many µs the time that a node reports differs from the true one, if it reports any.
    async fn reported_us(&self, node: &str) -> Option<i64> {
        let time = self.system.capabilities().inspector.time(self.control_address(node))?;
        let before_ns = clock::wall_ns();
        let shown = timeout(self.status_timeout(), time).await.ok()?.ok()?;
        Some(clock::deviation_ns(before_ns, shown.as_nanos() as i64, clock::wall_ns()) / 1000)
    }
}

fn carry_out(clock: &NodeClock, request: &InnerRequest, is_traced: bool) -> io::Result<BTreeMap<String, i64>> {
    let drift = |rate| if is_traced { clock.drift_both(rate) } else { clock.drift(rate, false) };
    match request {
        InnerRequest::Inject(InnerFault::ClockJump { by, is_back }) => clock.jump(*by, *is_back)?,
        InnerRequest::Inject(InnerFault::ClockRate(rate)) => drift(*rate)?,
        InnerRequest::Inject(InnerFault::ClockStrobe { by, period }) => clock.strobe(*by, *period)?,
        InnerRequest::Inject(InnerFault::ClockFreeze) => drift(0.0)?,
        InnerRequest::End(NodePart::Clock) => clock.mend(),
        InnerRequest::ReadClock => {
            let numbers = [
                ("strayed_us", clock.strayed()?.as_micros() as i64),
                ("monotonic_us", clock.monotonic_strayed().as_micros() as i64),
                ("ahead_us", clock.ahead().as_micros() as i64),
                ("unreached", clock.unreached() as i64),
            ];
            return Ok(numbers.map(|(name, number)| (name.to_owned(), number)).into());
        }
        _ => return Err(io::ErrorKind::Unsupported.into()),
    }
    Ok(BTreeMap::new())
}
