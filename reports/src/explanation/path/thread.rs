//! Follows the ID that a failure names through the calls of a run, and finds the faults that have hit them.

use super::{
    Clue, PathStep,
    inquiry::Scene,
    steps::PROMPT,
    traffic::{Call, caught_by},
};
use crate::explanation::{effect::hits, story::Delivery};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use whitewater_explain::timeline::CUT;
use whitewater_model::{
    history::{Effect, Fault, Processes},
    mask::masked,
};

const CALLS_MAX: usize = 7;
/// A shorter delay, in ns, is below the usual timeouts.
const DELAY_MIN: u64 = 100_000_000;
/// So many calls of a process after one with the ID may belong to the same work, as a `COMMIT` does.
const SEQUELS_MAX: usize = 2;
/// A field holds IDs if it has had so many different values. `LIMIT 1` does not.
const VALUES_MIN: usize = 3;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Thread {
    pub clue: Clue,
    pub steps: Vec<PathStep>,
    /// The faults that have hit one of its messages or a process that was working on it, or have lost it in a file.
    pub faults: Vec<u64>,
    /// The first node whose disk has lost a write of the ID, and the time of that loss.
    #[serde(default)]
    pub disk_loss: Option<(String, u64)>,
    pub notes: Vec<String>,
}

/// A place in a message: the two words before it, and the number of values since them.
type Field<'a> = ([&'a str; 2], usize);

/// Returns each word with a digit, after its field. Decimals and addresses stay whole.
fn values<'a>(texts: impl Iterator<Item = &'a str>) -> Vec<(Field<'a>, &'a str)> {
    let mut values = Vec::new();
    let mut field = Field::default();
    for word in texts.flat_map(|text| text.split(|letter: char| !letter.is_alphanumeric() && letter != '.')) {
        if word.contains(char::is_numeric) {
            values.push((field, word));
            field.1 += 1;
        } else if !word.is_empty() {
            field = ([field.0[1], word], 0);
        }
    }
    values
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mention {
    Own,
    /// The call has another ID of the same kind.
    Other,
    None,
}

/// Says for the texts of each call whether they are about this clue.
fn mentions(clue: &Clue, calls: &[[&str; 2]]) -> Vec<Mention> {
    let has_clue = |texts: &[&str; 2]| texts.iter().any(|text| clue.position_in(text).is_some());
    let own = values([clue.text.as_str()].into_iter()).first().map(|(_, value)| *value);
    let with_clue = calls.iter().filter(|texts| has_clue(texts)).flat_map(|texts| values(texts.iter().copied()));
    let mut fields = BTreeMap::from_iter(
        with_clue.filter(|(_, value)| Some(*value) == own).map(|(field, _)| (field, BTreeSet::new())),
    );
    for (field, value) in calls.iter().flat_map(|texts| values(texts.iter().copied())) {
        if let Some(seen) = fields.get_mut(&field).filter(|seen| seen.len() < VALUES_MIN) {
            seen.insert(value);
        }
    }
    let label = clue.label.as_deref().map(|label| label.trim_end_matches("_id").trim_end_matches('s'));
    let is_labelled = |([first, second], count): &Field| {
        let word = if second.eq_ignore_ascii_case("id") { first } else { second };
        *count == 0 && label.is_some_and(|label| word.trim_end_matches('s').eq_ignore_ascii_case(label))
    };
    fields.retain(|field, seen| !clue.is_ambiguous() || seen.len() >= VALUES_MIN || is_labelled(field));
    let mention = |texts: &[&str; 2]| {
        let mut ids = values(texts.iter().copied());
        ids.retain(|(field, _)| fields.contains_key(field) || is_labelled(field));
        if ids.iter().any(|(field, _)| is_labelled(field)) {
            ids.retain(|(field, _)| is_labelled(field));
        }
        match has_clue(texts) && (!clue.is_ambiguous() || ids.iter().any(|(_, value)| Some(*value) == own)) {
            true => Mention::Own,
            false if ids.is_empty() => Mention::None,
            false => Mention::Other,
        }
    };
    calls.iter().map(mention).collect()
}

/// A call with the ID, or one of its sequels.
struct Link<'a> {
    position: usize,
    call: &'a Call<'a>,
    has_clue: bool,
    /// The time of the next call of its process.
    next: Option<u64>,
}

fn links<'a>(clue: &Clue, calls: &'a [Call<'a>]) -> Vec<Link<'a>> {
    let texts =
        Vec::from_iter(calls.iter().map(|call| [call.request.text.as_str(), call.reply.map_or("", |it| &it.text)]));
    let mut links = Vec::<Link>::new();
    // The last link of each process that is working on the ID, and the number of its sequels.
    let mut working = BTreeMap::<u32, (usize, usize)>::new();
    for (position, (call, mention)) in calls.iter().zip(mentions(clue, &texts)).enumerate() {
        let earlier = working.remove(&call.process());
        if let Some((link, _)) = earlier {
            links[link].next = Some(call.request.time);
        }
        let sequels = match (mention, earlier) {
            (Mention::Own, _) => 0,
            (Mention::None, Some((_, sequels))) if sequels < SEQUELS_MAX && call.is_readable() => sequels + 1,
            _ => continue,
        };
        working.insert(call.process(), (links.len(), sequels));
        links.push(Link { position, call, has_clue: sequels == 0, next: None });
    }
    links
}

fn is_held_up(delivery: Delivery) -> bool {
    matches!(delivery, Delivery::Unread(_) | Delivery::Late { delay: DELAY_MIN.. })
}

impl Link<'_> {
    /// Returns whether a fault has held up one of its messages, or has stopped one of its programs before that went on.
    fn is_hit_by(&self, fault: &Fault, scene: &Scene) -> bool {
        let Some(start) = fault.started else { return false };
        let Call { request, reply, .. } = self.call;
        let ends = self.call.ends(scene).map(|party| scene.parties.name(party));
        let mut links = fault.links_cut.iter().chain(&fault.links);
        let stops = |node: &str| {
            let has_stopped =
                fault.processes() == Processes::Stopped || scene.records.life(node).is_down(start + PROMPT);
            fault.links_cut.is_empty() && fault.links.is_empty() && hits(fault, node) && has_stopped
        };
        let is_on_way =
            links.any(|link| ends.contains(&&*link.from) && ends.contains(&&*link.to)) || ends.into_iter().any(stops);
        let period = start.saturating_sub(PROMPT)..=fault.healed.unwrap_or(u64::MAX);
        if is_on_way && self.call.messages().any(|it| period.contains(&it.time) && is_held_up(it.delivery(scene))) {
            return true;
        }
        let is_first_stop =
            |node: &str| stops(node) && scene.records.life(node).restarts((request.time, start)).is_empty();
        let is_last_call = (request.time..self.next.unwrap_or(u64::MAX)).contains(&start);
        let is_recent = start < reply.unwrap_or(request).time + scene.records.recently();
        self.has_clue
            && is_last_call
            && is_recent
            && (is_first_stop(ends[0]) || reply.is_none() && is_first_stop(ends[1]))
    }
}

/// Returns the calls that could be shown, each with whether it repeats a request from before a fault. `hit` has the positions of
/// the links that faults have hit.
fn by_importance<'a>(links: &[Link<'a>], hit: &BTreeSet<usize>, scene: &Scene) -> Vec<(&'a Call<'a>, bool)> {
    let mut earlier = BTreeMap::new();
    let mut ranked = Vec::new();
    let mut kinds = BTreeSet::new();
    let mut own = None;
    for (index, Link { call, has_clue, .. }) in links.iter().enumerate() {
        if *has_clue {
            own = Some(*call);
        } else if !hit.contains(&index) && !own.is_some_and(|own| call.comes_back_to(own)) {
            continue;
        }
        let is_new_kind = kinds.insert(masked(&call.request.text));
        let reply = call.reply.map(|reply| &reply.text);
        let before = earlier.insert((call.request.hash, call.ends(scene)[1]), (index, reply));
        let is_repeat = *has_clue
            && !call.is_routine
            && before.is_some_and(|(before, _)| hit.range(before..index).next().is_some());
        let rank = match before {
            _ if hit.contains(&index) => 0,
            Some((_, old)) if is_repeat || old != reply => 1,
            // A fault may have kept a program from sending anything, and then has hit no message.
            None if hit.is_empty()
                && scene.records.in_force((call.request.time, call.request.time)).next().is_some() =>
            {
                1
            }
            None if is_new_kind => 2,
            None => 3,
            // A poll has got the same answer again.
            Some(_) => 4,
        };
        // Calls near a fault count most, and then those near the beginning and the end.
        let distance = hit.iter().map(|it| it.abs_diff(index)).chain([2 * index, 2 * (links.len() - index)]).min();
        ranked.push(((rank, distance), (*call, is_repeat)));
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, call)| call).collect()
}

impl Thread {
    /// Returns `None` if no call has the clue.
    pub(super) fn follow(clue: &Clue, calls: &[Call], scene: &Scene) -> Option<Thread> {
        let links = links(clue, calls);
        let mut hits = Vec::new();
        for fault in scene.records.in_force((0, scene.until)).filter(|fault| fault.evidence.effect == Effect::Installed)
        {
            let caught = caught_by(fault, calls);
            let link = links.iter().position(|link| Some(link.position) == caught);
            if let Some(link) = link.or_else(|| links.iter().position(|link| link.is_hit_by(fault, scene))) {
                hits.push((fault.id, link));
            }
        }
        // The calls after the last one with the ID may already belong to other work.
        let last = links.iter().rposition(|link| link.has_clue)?;
        if hits.iter().any(|(_, link)| *link <= last) {
            hits.retain(|(_, link)| *link <= last);
        }
        let (faults, hit): (Vec<_>, BTreeSet<_>) = hits.into_iter().unzip();
        let shown = by_importance(&links, &hit, scene);
        let mut notes = Vec::new();
        if shown.len() > CALLS_MAX {
            notes.push(format!("Further messages with `{}` are left out.", clue.text));
        }
        if calls.iter().flat_map(Call::messages).any(|message| message.text.ends_with(CUT)) {
            notes.push("Of long messages, only the beginnings were examined.".to_owned());
        }
        if clue.is_ambiguous() {
            notes.push(format!(
                "In some messages, {} may mean something else. A longer ID is followed exactly.",
                clue.text
            ));
        }
        let steps =
            shown.iter().take(CALLS_MAX).flat_map(|(call, is_repeat)| call.steps(scene, Some(clue), *is_repeat));
        Some(Thread { clue: clue.clone(), steps: steps.collect(), faults, disk_loss: None, notes })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_number_counts_only_in_a_field_of_ids() {
        let calls = [
            ["SELECT id FROM jobs LIMIT 1", "SELECT 0"],
            ["INSERT INTO paid VALUES (1)", "INSERT 0 1"],
            ["INSERT INTO paid VALUES (2)", "INSERT 0 1"],
            ["INSERT INTO paid VALUES (11)", "INSERT 0 1"],
            ["order_id=1 amount=2", ""],
            ["order_id=2 amount=1", ""],
            ["order_id=3 amount=3", ""],
        ];
        use Mention::{None, Other, Own};
        assert_eq!(mentions(&Clue::all_in("order 1")[0], &calls), [None, Own, Other, Other, Own, Other, Other]);
    }
}
