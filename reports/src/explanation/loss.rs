//! Explains a missing write by what happened to the node that had it, or to the node that answered without it.

use super::{
    effect::{deed, hits, kills},
    missing::{Fate, Missing},
    records::{Records, cuts},
    sign::{self, Answer, Blame, Sign},
};
use crate::{
    lane::State,
    text::{at, plural},
};
use std::cmp::Reverse;
use whitewater_model::history::Fault;

struct Case<'a, 'b> {
    records: &'b Records<'a>,
    missing: &'b Missing<'a>,
}

/// Returns the answer that the records blame, with the cause if they show one.
pub fn explain<'a>(records: &Records<'a>, missing: &Missing<'a>) -> Blame<'a> {
    let case = Case { records, missing };
    let answers: Vec<Answer> = missing.missed.iter().chain([&missing.known]).cloned().collect();
    let shown = |blame: Blame<'a>| Blame { sign: blame.sign.map(|sign| Sign::shown(sign.text, sign.fault)), ..blame };
    let blame = (case.acknowledged_in_isolation().map(shown))
        .or_else(|| sign::find(records, missing.missed.as_slice(), &[sign::isolated]))
        .or_else(|| sign::find(records, &answers, &sign::IN_TRACES))
        .or_else(|| case.crash_behind())
        .or_else(|| case.crash().map(shown))
        .or_else(|| case.new_leader())
        .or_else(|| case.second_leader().map(shown))
        .or_else(|| case.hit())
        .or_else(|| case.follower().map(shown))
        .or_else(|| case.without_nodes());
    blame.unwrap_or_else(|| Blame { answer: answers[0].clone(), sign: None })
}

/// Returns the words before `a fault`, for the answer at this time to a request that has met the fault.
fn beside(fault: &Fault, time: u64) -> &'static str {
    if fault.healed.is_some_and(|healed| healed < time) {
        "in a request that had begun before the end of"
    } else {
        "under"
    }
}

impl<'a> Case<'a, '_> {
    /// Returns the period in which the write went missing.
    fn period(&self) -> (u64, u64) {
        (self.missing.last_seen, self.missing.missed.as_ref().map_or(u64::MAX, |missed| missed.end))
    }

    /// Returns the answer without the write, and its node.
    fn reader(&self) -> Option<(&Answer<'a>, &'a str)> {
        self.missing.missed.as_ref().and_then(|missed| Some((missed, missed.node?)))
    }

    fn is_back(&self) -> bool {
        matches!(self.missing.fate, Fate::Back(_))
    }

    /// Tells that the write was there, with `then`, and that it was missing, with `later`.
    fn blame(&self, answer: &Answer<'a>, [then, later]: [&str; 2], fault: Option<&'a Fault>) -> Blame<'a> {
        let Missing { known, missed, fate, .. } = self.missing;
        let missed = match missed {
            Some(Answer { node: Some(node), end, .. }) => format!("{node} answered without it at {}", at(*end)),
            Some(missed) => format!("An answer at {} lacked it", at(missed.end)),
            None => "It never came out".to_owned(),
        };
        let fate = match fate {
            Fate::Back(time) => format!(" A read at {} shows that it was not lost: the answer was old.", at(*time)),
            Fate::Lost if self.missing.missed.is_some() => " No later read shows it.".to_owned(),
            Fate::Gone(time) => format!(" The last read, at {}, lacks it too.", at(*time)),
            _ => String::new(),
        };
        let text = format!("{}{then}. {missed}{later}.{fate}", known.told());
        Blame { answer: answer.clone(), sign: Some(Sign::circumstantial(text, fault)) }
    }

    /// Returns whether the write was still there so long after a fault that this one cannot have lost it.
    fn has_survived(&self, fault: &Fault) -> bool {
        fault.healed.is_some_and(|healed| self.missing.last_seen > healed.saturating_add(self.records.recently()))
    }

    /// The node that acknowledged the write could not pass it on to a majority.
    fn acknowledged_in_isolation(&self) -> Option<Blame<'a>> {
        let Missing { known, holders, .. } = self.missing;
        let keeper = known.node.filter(|_| self.records.needs_majority)?;
        let fault = self.records.isolating(keeper, known.period())?;
        if self.has_survived(fault) || holders.iter().any(|holder| cuts(fault, keeper, holder)) {
            return None;
        }
        let deed = deed(self.records, fault, Some(keeper));
        let then = format!(", although it could not reach a majority of the nodes, under a fault that {deed}");
        Some(self.blame(known, [&then, ""], Some(fault)))
    }

    /// A node of another role ended, which clients do not use. The one that answered them may only pass requests on to it.
    fn crash_behind(&self) -> Option<Blame<'a>> {
        let (known, records, (last_seen, missed)) = (&self.missing.known, self.records, self.period());
        let front = known.node.filter(|_| !self.is_back())?;
        let has_first_role = |node: &str| records.voters.iter().any(|voter| voter == node);
        let is_behind = |node: &&String| {
            has_first_role(node) != has_first_role(front)
                && records.operations.iter().all(|operation| operation.node.as_deref() != Some(node.as_str()))
        };
        let death = |node: &str| {
            let down = records.life(node).down.iter().find(|(end, start)| *start >= last_seen && *end <= missed);
            down.map(|(end, _)| *end)
        };
        let (end, node) = records.nodes.iter().filter(is_behind).filter_map(|node| Some((death(node)?, node))).min()?;
        let killer = records.killer(node, end)?;
        let deed = deed(records, killer, None);
        let mut then = format!(". {node}, which may hold its data, went down at {} after a fault that {deed}", at(end));
        then.extend(death(front).map(|end| format!(". {front} also went down, at {}", at(end))));
        Some(self.blame(known, [&then, ""], Some(killer)))
    }

    /// The only node that is known to have had the write ended, or the reader restarted.
    fn crash(&self) -> Option<Blame<'a>> {
        let (Missing { known, holders, fate, .. }, records) = (self.missing, self.records);
        let (last_seen, missed) = self.period();
        let keeper = known.node.filter(|keeper| !self.is_back() && holders.iter().all(|holder| holder == keeper));
        let death = keeper.and_then(|keeper| {
            let (end, _) =
                records.life(keeper).down.iter().find(|(end, start)| *start >= last_seen && *end <= missed)?;
            Some((keeper, *end, records.killer(keeper, *end)))
        });
        let restart = self.reader().and_then(|(answer, reader)| {
            // A node that has returned the write since its restart did not lose it there.
            let since = if holders.contains(&reader) || known.node == Some(reader) { last_seen } else { known.end };
            // The first restart can have lost a write for good. An old answer follows from the last one.
            let restarts = records.life(reader).restarts((since, missed));
            let restart = *if self.is_back() { restarts.last() } else { restarts.first() }?;
            Some((answer, reader, restart, records.killer(reader, restart)))
        });
        let id = |fault: Option<&Fault>| fault.map(|fault| fault.id);
        let after = |fault: Option<&Fault>| {
            fault.map(|fault| format!(" after a fault that {}", deed(records, fault, None))).unwrap_or_default()
        };
        let is_keeper_first = |(keeper, end, killer): &(&str, u64, Option<&Fault>)| match restart {
            None => true,
            Some((_, reader, ..)) if reader == *keeper => false,
            Some((.., other)) if id(other) == id(*killer) => *fate == Fate::Lost,
            Some((_, _, restart, _)) => *end < restart,
        };
        if let Some((keeper, end, killer)) = death.filter(is_keeper_first) {
            let then =
                format!(". {keeper} went down at {}{}, before another node had returned it", at(end), after(killer));
            return Some(self.blame(known, [&then, ""], killer));
        }
        let (answer, reader, restart, killer) = restart?;
        let leadership = records.new_leadership(reader, restart, answer.end);
        let is_new = records.last_leader(restart).is_some_and(|(former, _)| former != reader);
        let role = if is_new { "first seen as the new leader" } else { "seen as the leader" };
        let led = leadership.map(|time| format!(", and was {role} at {}", at(time)));
        let mut later =
            format!(". {reader} had restarted at {}{}{}", at(restart), after(killer), led.unwrap_or_default());
        let more = records.life(reader).restarts((restart + 1, missed)).len() as u64;
        if more > 0 {
            later += &format!(". It restarted {} before that answer", plural(more, "more time", "more times"));
        }
        Some(self.blame(answer, ["", &later], killer))
    }

    /// The reader has become the leader since the write.
    fn new_leader(&self) -> Option<Blame<'a>> {
        let (records, (answer, reader)) = (self.records, self.reader()?);
        let had_it = self.missing.holders.contains(&reader);
        let since = if had_it { self.missing.last_seen } else { self.missing.known.start };
        let seen =
            records.new_leadership(reader, since, answer.end).filter(|_| self.missing.known.node != Some(reader))?;
        let former = records.last_leader(seen).map(|(former, _)| former).filter(|former| *former != reader);
        let fault = former.and_then(|former| records.last_hit(former, (seen.saturating_sub(records.recently()), seen)));
        let after = fault.map(|fault| format!(", after a fault that {}", deed(records, fault, former)));
        let later = format!(". {reader} was first seen as the new leader at {}{}", at(seen), after.unwrap_or_default());
        Some(self.blame(answer, ["", &later], fault))
    }

    /// The node that acknowledged the write acted as a leader, although the reader had replaced it.
    fn second_leader(&self) -> Option<Blame<'a>> {
        let (known, records, (_, reader)) = (&self.missing.known, self.records, self.reader()?);
        let keeper = known.node.filter(|keeper| records.leads_beside(keeper, reader, known.period()))?;
        // A leader whose term changes has several periods without a gap.
        let led =
            Vec::from_iter(records.leaderships().filter(|(node, span)| *node == reader && span.start <= known.end));
        let seen = led.chunk_by(|(_, one), (_, next)| one.end >= next.start).next_back()?[0].1.start;
        records.last_leader(seen).filter(|(former, _)| *former == keeper)?;
        let hit = records.in_force((seen.saturating_sub(records.recently()), seen)).filter(|fault| hits(fault, keeper));
        let fault = hit.max_by_key(|fault| fault.healed.unwrap_or(u64::MAX));
        let after = fault.map(|fault| format!(", after a fault that {}", deed(records, fault, Some(keeper))));
        let then = format!(", as a second leader. {reader} had led since {}{}", at(seen), after.unwrap_or_default());
        Some(self.blame(known, [&then, ""], fault))
    }

    /// A fault hit the node that acknowledged the write at that time, or the reader before its answer.
    fn hit(&self) -> Option<Blame<'a>> {
        let (known, records) = (&self.missing.known, self.records);
        let at_write = known.node.and_then(|keeper| {
            // A node on the side of the majority is hit by a cut only if the reader is on the other side.
            let reader = self.reader().map(|(_, reader)| reader);
            let matters = |fault: &Fault| match fault.links_cut.is_empty() {
                true => hits(fault, keeper) && fault.nodes_down.is_empty(),
                false => records.isolates(fault, keeper) || reader.is_some_and(|reader| cuts(fault, keeper, reader)),
            };
            let faults = records.in_force(known.period()).filter(|fault| matters(fault) && !self.has_survived(fault));
            let fault = faults.max_by_key(|fault| fault.started)?;
            let is_readers = reader.is_some_and(|it| records.isolates(fault, it) && !records.isolates(fault, keeper));
            let answer = self.missing.missed.as_ref().filter(|_| self.is_back() || is_readers).unwrap_or(known);
            let then = format!(", {} a fault that {}", beside(fault, known.end), deed(records, fault, answer.node));
            Some(self.blame(answer, [&then, ""], Some(fault)))
        });
        at_write.or_else(|| {
            let (answer, reader) = self.reader()?;
            let since = self.missing.last_seen;
            let Sign { text, fault, .. } = sign::circumstance(records, reader, since, answer.period())?;
            Some(self.blame(answer, ["", &format!(", {text}")], fault))
        })
    }

    /// The reader followed another node.
    fn follower(&self) -> Option<Blame<'a>> {
        let (answer, reader) = self.reader()?;
        self.records.active_state(reader, answer.period()).filter(|state| state.role == State::Follower)?;
        let (leader, _) = self.records.leader(answer.end).filter(|_| self.is_back())?;
        Some(self.blame(answer, ["", &format!(", as a follower while {leader} led")], None))
    }

    /// The clients do not say who answered, so only the times of the faults and the leader are known.
    fn without_nodes(&self) -> Option<Blame<'a>> {
        let (Missing { known, missed, .. }, records) = (self.missing, self.records);
        let leader = known.node.is_none().then(|| records.leader(known.end))?.map(|(leader, _)| leader);
        let suspects: Vec<&str> =
            leader.map_or_else(|| records.nodes.iter().map(String::as_str).collect(), |it| vec![it]);
        let isolates = |fault: &Fault| suspects.iter().any(|node| records.isolates(fault, node));
        let mut at_write = records.in_force(known.period()).filter(|fault| !self.has_survived(fault));
        let answer = missed.as_ref().unwrap_or(known);
        let led = leader.map(|leader| format!(", while {leader} led")).unwrap_or_default();
        if let Some(fault) = at_write.find(|fault| isolates(fault)) {
            let then = format!("{led}, {} a fault that {}", beside(fault, known.end), deed(records, fault, leader));
            return Some(self.blame(answer, [&then, ""], Some(fault)));
        }
        let faults: Vec<&Fault> = records.in_force(self.period()).collect();
        let is_grave = |fault: &Fault| isolates(fault) || suspects.iter().any(|node| kills(fault, node));
        let fault = *faults.iter().max_by_key(|fault| (is_grave(fault), Reverse(fault.started)))?;
        let others = match faults.len() - 1 {
            0 => String::new(),
            _ if !is_grave(fault) => return None,
            others => format!(", and {}", plural(others as u64, "other fault", "other faults")),
        };
        let later = format!(", after a fault that {}{others}", deed(records, fault, leader));
        Some(self.blame(answer, [&led, &later], Some(fault)))
    }
}
