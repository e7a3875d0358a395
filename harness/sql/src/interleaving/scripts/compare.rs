//! Compares the results of two runs of scripts, without the values that come from sequences, clocks or chance.

use super::client::ClientResult;
use crate::{
    interleaving::judge::Sent,
    wire::{NULL, Reply},
};
use std::collections::{BTreeMap, BTreeSet};

/// One run of one or two scripts.
#[derive(Clone, Debug, Default)]
pub struct Run {
    pub sent: Vec<Sent>,
    pub clients: [ClientResult; 2],
    pub tables: BTreeMap<String, Reply>,
    /// The line of the first query of the invariant that has returned rows, with these.
    pub broken: Option<(usize, Reply)>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Place {
    Answer { session: usize, line: usize },
    Table(String),
}

impl Run {
    /// Returns the sessions that have left an effect, or have got an answer that counts.
    pub fn sessions(&self) -> Vec<usize> {
        (0..2).filter(|session| !self.clients[*session].answers.is_empty()).collect()
    }

    /// A script that the server has stopped after a commit is in no serial order. If the script itself has refused an answer,
    /// that answer counts like any other.
    pub fn has_half_script(&self) -> bool {
        self.clients.iter().any(|client| matches!(client.failure, Some((_, Some(_)))) && !client.answers.is_empty())
    }

    /// Several statements may share a line.
    pub fn replies(&self) -> BTreeMap<Place, Vec<&Reply>> {
        let mut replies = BTreeMap::<Place, Vec<&Reply>>::new();
        for (session, client) in self.clients.iter().enumerate() {
            for (line, reply) in &client.answers {
                replies.entry(Place::Answer { session, line: *line }).or_default().push(reply);
            }
        }
        replies.extend(self.tables.iter().map(|(name, rows)| (Place::Table(name.clone()), vec![rows])));
        replies
    }
}

/// The columns that are not compared, by their names.
#[derive(Debug, Default)]
pub struct Mask(pub BTreeSet<(Place, String)>);

fn sorted_column(reply: &Reply, position: usize) -> Vec<Option<&String>> {
    let mut values = Vec::from_iter(reply.rows().iter().map(|row| row.get(position)));
    values.sort();
    values
}

impl Mask {
    /// Adds the columns in which two runs of one serial order differ. The later run has had other numbers from its sequences.
    pub fn learn(&mut self, earlier: &Run, later: &Run) {
        let later = later.replies();
        for (place, replies) in earlier.replies() {
            let pairs = replies.into_iter().zip(later.get(&place).into_iter().flatten());
            for (one, other) in pairs.filter(|(one, other)| one.rows().len() == other.rows().len()) {
                let differs =
                    |(position, _): &(usize, _)| sorted_column(one, *position) != sorted_column(other, *position);
                self.0.extend(
                    one.columns.iter().enumerate().filter(differs).map(|(_, name)| (place.clone(), name.clone())),
                );
            }
        }
    }

    /// Returns the rows in sorted order, with `_` for each value that is not compared. No clock or sequence gives NULL.
    pub fn apply(&self, place: &Place, reply: &Reply) -> Reply {
        let mut masked = reply.clone();
        for (position, name) in reply.columns.iter().enumerate() {
            if self.0.contains(&(place.clone(), name.clone())) {
                masked
                    .rows
                    .iter_mut()
                    .flatten()
                    .filter_map(|row| row.get_mut(position).filter(|value| *value != NULL))
                    .for_each(|it| *it = "_".into());
            }
        }
        masked.rows.iter_mut().for_each(|rows| rows.sort());
        masked
    }

    /// Returns the places at which a run differs from a serial one, or which only one of them has.
    pub fn differences(&self, run: &Run, serial: &Run) -> Vec<Place> {
        let [one, other] = [run, serial].map(Run::replies);
        let masked = |replies: &BTreeMap<Place, Vec<&Reply>>, place: &Place| {
            Vec::from_iter(replies.get(place).into_iter().flatten().map(|reply| self.apply(place, reply)))
        };
        let places = BTreeSet::from_iter(one.keys().chain(other.keys()));
        places.into_iter().filter(|place| masked(&one, place) != masked(&other, place)).cloned().collect()
    }
}
