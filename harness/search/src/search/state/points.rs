//! The table of the crash points that a search has seen, with the tries at each.

use crate::{
    disk::FileCall,
    points::{Crash, FilePoint, Names, Point},
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The greatest number of points in the table.
const POINTS_MAX: usize = 5000;

/// The fault with which a point is tried.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(in crate::search) enum Way {
    Kill,
    Power,
    Error,
    Pause,
    /// A message comes late.
    Hold,
    /// The connection of a message breaks.
    Break,
}

impl Way {
    /// Returns the ways for a point, the most promising one first. A sync changes nothing that a kill leaves, and the
    /// changes of names decide from which files a program starts. Only a lost answer leaves a request executed and unknown.
    pub fn in_order(point: &Point) -> &'static [Way] {
        match point {
            Point::File(FilePoint { call: FileCall::Sync, .. }) => &[Way::Power, Way::Error, Way::Kill],
            Point::File(FilePoint { call: FileCall::Write, .. }) => &[Way::Error, Way::Kill, Way::Power],
            Point::File(_) => &[Way::Kill, Way::Power, Way::Error],
            Point::Message(point) if point.kind.is_answer => &[Way::Break, Way::Hold, Way::Kill, Way::Pause],
            Point::Message(_) => &[Way::Kill, Way::Pause, Way::Hold, Way::Break],
        }
    }
}

impl From<Crash> for Way {
    fn from(crash: Crash) -> Way {
        if crash == Crash::Kill { Way::Kill } else { Way::Power }
    }
}

/// A point of a variant.
pub(in crate::search) type Key = (Option<String>, Point);

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(from = "Vec<PointRow>", into = "Vec<PointRow>")]
pub struct Points {
    rows: BTreeMap<Key, PointRow>,
    names: Names,
}

/// A point, with the number of faults of each way that have hit it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PointRow {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub variant: Option<String>,
    pub point: Point,
    /// The time of the search at which it was first seen, in seconds.
    pub first_s: f64,
    pub kills: u64,
    pub power_failures: u64,
    pub errors: u64,
    #[serde(default)]
    pub pauses: u64,
    #[serde(default)]
    pub holds: u64,
    #[serde(default)]
    pub breaks: u64,
}

impl PointRow {
    pub(in crate::search) fn tries(&self, way: Way) -> u64 {
        match way {
            Way::Kill => self.kills,
            Way::Power => self.power_failures,
            Way::Error => self.errors,
            Way::Pause => self.pauses,
            Way::Hold => self.holds,
            Way::Break => self.breaks,
        }
    }

    pub fn is_tried(&self) -> bool {
        Way::in_order(&self.point).iter().any(|way| self.tries(*way) > 0)
    }
}

impl Points {
    pub fn rows(&self) -> impl ExactSizeIterator<Item = &PointRow> {
        self.rows.values()
    }

    pub(in crate::search) fn row(&self, key: &Key) -> Option<&PointRow> {
        self.rows.get(key)
    }

    /// Returns the point that stands for this one.
    pub(in crate::search) fn fold(&mut self, point: &Point) -> Point {
        match point {
            Point::File(point) => Point::File(self.names.fold(point)),
            Point::Message(point) => Point::Message(self.names.fold_message(point)),
        }
    }

    /// Adds a point if it is new. Returns the key that stands for it, unless the table is full.
    pub(in crate::search) fn add(&mut self, variant: &Option<String>, point: &Point, now_s: f64) -> Option<Key> {
        let key = (variant.clone(), self.fold(point));
        if self.rows.len() < POINTS_MAX {
            let (variant, point) = key.clone();
            let new = PointRow {
                variant,
                point,
                first_s: now_s,
                kills: 0,
                power_failures: 0,
                errors: 0,
                pauses: 0,
                holds: 0,
                breaks: 0,
            };
            self.rows.entry(key.clone()).or_insert(new);
        }
        self.rows.contains_key(&key).then_some(key)
    }

    pub(in crate::search) fn count(&mut self, key: &Key, way: Way) {
        let Some(row) = self.rows.get_mut(key) else { return };
        match way {
            Way::Kill => row.kills += 1,
            Way::Power => row.power_failures += 1,
            Way::Error => row.errors += 1,
            Way::Pause => row.pauses += 1,
            Way::Hold => row.holds += 1,
            Way::Break => row.breaks += 1,
        }
    }

    /// Adds the table of another search.
    pub(in crate::search) fn merge(&mut self, other: impl IntoIterator<Item = PointRow>) {
        for other in other {
            let key = self.add(&other.variant, &other.point, other.first_s);
            let Some(row) = key.and_then(|key| self.rows.get_mut(&key)) else { continue };
            row.first_s = row.first_s.min(other.first_s);
            row.kills += other.kills;
            row.power_failures += other.power_failures;
            row.errors += other.errors;
            row.pauses += other.pauses;
            row.holds += other.holds;
            row.breaks += other.breaks;
        }
    }
}

impl PartialEq for Points {
    fn eq(&self, other: &Points) -> bool {
        self.rows == other.rows
    }
}

impl From<Vec<PointRow>> for Points {
    fn from(rows: Vec<PointRow>) -> Points {
        let mut points = Points::default();
        points.merge(rows);
        points
    }
}

impl From<Points> for Vec<PointRow> {
    fn from(points: Points) -> Vec<PointRow> {
        points.rows.into_values().collect()
    }
}
