//! Says how far a search has come: the shares of its faults and places that have had a try.

use crate::text::count;
use maud::{Markup, html};
use whitewater_search::search::{Points, State, Tally};

/// Fewer tries do not show the speed of a share.
const TRIED_MIN: usize = 3;

struct Share {
    name: &'static str,
    tried: usize,
    all: usize,
    /// Those without a try for which more time would help.
    open: usize,
}

pub(super) struct Progress {
    shares: Vec<Share>,
    /// A phrase for each kind of place that has no share.
    left_out: Vec<String>,
    spent_s: f64,
    trials: u64,
}

impl Share {
    fn new(name: &'static str, tried: usize, all: usize) -> Share {
        Share { name, tried, all, open: all - tried }
    }

    fn of_tallies<'a>(name: &'static str, tallies: impl Iterator<Item = &'a Tally> + Clone) -> Share {
        let tried = tallies.clone().filter(|tally| tally.worked > 0).count();
        let open = tallies.clone().filter(|tally| tally.worked == 0 && !tally.is_hopeless()).count();
        Share { name, tried, all: tallies.count(), open }
    }

    fn words(&self) -> String {
        let percent = 100 * self.tried / self.all;
        format!("{} of {} {} ({percent} %)", count(self.tried as u64), count(self.all as u64), self.name)
    }
}

impl Progress {
    pub fn of(state: &State) -> Progress {
        let coverage = &state.coverage;
        let of_points = |name, points: &Points| {
            Share::new(name, points.rows().filter(|row| row.is_tried()).count(), points.rows().len())
        };
        // More time would not help with points that the options rule out.
        let ruled_out = state.points_ruled_out();
        let none = Points::default();
        let features = &coverage.features;
        let mut shares = vec![
            Share::of_tallies("plain faults of roles", coverage.plain_faults.values()),
            Share::of_tallies("kinds of faults", coverage.faults.values()),
            of_points("crash points", if ruled_out.is_some() { &none } else { &coverage.points }),
            Share::new(
                "pairs of features",
                features.tested_pairs().min(features.possible_pairs),
                features.possible_pairs,
            ),
            of_points("kinds of messages", &coverage.messages),
            Share::of_tallies("answers to requests", coverage.all_answers()),
            Share::new(
                "scenarios",
                coverage.scenarios.values().filter(|trials| **trials > 0).count(),
                coverage.scenarios.len(),
            ),
        ];
        shares.retain(|share| share.all > 0);
        let mut left_out = Vec::from_iter(ruled_out.map(|reason| format!("no crash points: {reason}")));
        if coverage.messages.rows().len() == 0 {
            left_out.push("no nemesis that aims at a particular message".to_owned());
        }
        Progress { shares, left_out, spent_s: state.spent_s, trials: state.trials }
    }

    /// Returns whether more is left than was tried in one of the shares.
    pub fn is_early(&self) -> bool {
        self.shares.iter().any(|share| share.open > share.tried)
    }

    /// Estimates the time until each has had one try. The shares grow side by side, each at its speed so far. One that has hardly
    /// begun is taken to need a trial for each try.
    fn pass_s(&self) -> Option<f64> {
        let open = self.shares.iter().filter(|share| share.open > 0);
        let speed =
            |share: &Share| if share.tried < TRIED_MIN { self.trials.max(1) as f64 } else { share.tried as f64 };
        let rests = open.map(|share| share.open as f64 / speed(share));
        Some(self.spent_s * (1.0 + rests.reduce(f64::max)?))
    }

    pub fn advice(&self) -> Option<String> {
        let budget = match (self.pass_s()? / 60.0).ceil().max(1.0) as u64 {
            minutes @ ..120 => format!("{minutes}m"),
            minutes => format!("{}h", minutes.div_ceil(60)),
        };
        Some(format!("trying all of these would take a --budget of roughly {budget}"))
    }

    pub fn lines(&self) -> impl Iterator<Item = String> {
        self.shares.iter().map(Share::words).chain(self.left_out.clone()).chain(self.advice())
    }

    pub fn bars(&self) -> Markup {
        html! {
            div.shares { @for share in &self.shares {
                label { progress value=(share.tried) max=(share.all) {} "tried " (share.words()) }
            } }
            @for phrase in &self.left_out { p { "It tried " (phrase) "." } }
            @if let Some(advice) = self.advice() { p { "On this machine, " (advice) "." } }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_slowest_share_decides_how_far_a_search_is() {
        let after = |tried| {
            let shares = vec![Share::new("faults", 9, 9), Share::new("points", tried, 60)];
            let progress = Progress { shares, left_out: Vec::new(), spent_s: 100.0, trials: 10 };
            (progress.is_early(), progress.pass_s())
        };
        assert_eq!(
            [0, 20, 40, 60].map(after),
            [(true, Some(700.0)), (true, Some(300.0)), (false, Some(150.0)), (false, None)]
        );
    }
}
