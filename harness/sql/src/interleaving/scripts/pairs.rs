//! Tries each pair of scripts in each order. For a failure, it finds the isolation level at which that disappears.

use super::{
    compare::{Mask, Place, Run},
    finding::Finding,
    orders::Orders,
    script::{Application, INVARIANT, in_file},
    workbench::{Pair, Stop, Workbench},
};
use crate::{
    Database, Isolation,
    interleaving::{grammar::ErrorKind, judge::Skip},
};
use std::{collections::BTreeMap, io};
use whitewater_engine::system::WrongSetup;

const LEVELS: [Isolation; 4] =
    [Isolation::ReadUncommitted, Isolation::ReadCommitted, Isolation::RepeatableRead, Isolation::Serializable];
/// Each order of the sessions whose transactions may be left at the end.
const SERIAL_ORDERS: [&[usize]; 5] = [&[0, 1], &[1, 0], &[0], &[1], &[]];

/// A script may choose by chance, as with `random()` or by the order of UUIDs. So before an accusation, each serial order runs
/// again this often, which reveals its likely results. The interleaving runs again, too, which excludes the unlikely ones.
const SERIAL_REPEATS: usize = 24;
const FAILURE_REPEATS: usize = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failure {
    NoSerialOrder,
    Invariant,
}

/// Succeeds if each script works by itself. Otherwise its interleavings would prove nothing.
pub async fn check_alone(database: &Database, application: &Application) -> io::Result<()> {
    let checked = async {
        let mut bench = Workbench::open(database, application).await?;
        let alone = |script| Pair { scripts: [script; 2], swaps_draws: false };
        if let Some((line, rows)) = bench.serial(alone(&application.scripts[0]), &[], false).await?.broken {
            let text = format!("this query has to return no rows, but returns {rows} before any script has run");
            return Err(Stop::Mistake(in_file(INVARIANT, (line, text))));
        }
        for script in &application.scripts {
            let [client, _] = bench.serial(alone(script), &[0], false).await?.clients;
            if let Some(((line, error), _)) = client.failure {
                return Err(Stop::Mistake(in_file(
                    &script.name,
                    (line, format!("it fails when it runs alone: {error}")),
                )));
            }
        }
        Ok(())
    };
    checked.await.map_err(|stop| match stop {
        Stop::Mistake(sentence) => WrongSetup::error(format!("--transactions: {sentence}")),
        Stop::Server(error) => io::Error::other(error),
    })
}

pub async fn try_all(database: &Database, application: &Application) {
    let tried = async {
        let mut bench = Workbench::open(database, application).await?;
        let lines = application.scripts.iter().map(|script| (script.name.clone(), script.lines()));
        database.journal().cases.untried_lines.extend(lines);
        database.journal().cases.has_invariant = !application.invariant.is_empty();
        for (position, first) in application.scripts.iter().enumerate() {
            for second in &application.scripts[position..] {
                let pair = Pair { scripts: [first, second], swaps_draws: false };
                if try_pair(database, &mut bench, pair).await? == Tried::NeedsOtherDraws {
                    try_pair(database, &mut bench, Pair { swaps_draws: true, ..pair }).await?;
                }
            }
        }
        Ok::<_, Stop>(())
    };
    if let Err(stop) = tried.await {
        database.journal().cases.abandon(&stop);
    }
}

#[derive(PartialEq, Eq)]
enum Tried {
    Enough,
    NeedsOtherDraws,
}

async fn try_pair(database: &Database, bench: &mut Workbench<'_>, pair: Pair<'_>) -> Result<Tried, Stop> {
    bench.level = database.settings.isolation;
    let mut comparer = Comparer { database, pair, serial: BTreeMap::new(), mask: Mask::default() };
    for sessions in SERIAL_ORDERS {
        comparer.serial.insert(sessions, bench.serial(pair, sessions, false).await?);
    }
    let Some((failure, run)) = comparer.worst_failure(bench, None).await? else {
        let has_drawn = comparer.serial[&[1][..]].clients[1].has_drawn;
        return Ok(if has_drawn { Tried::NeedsOtherDraws } else { Tried::Enough });
    };
    let mut safe_level = None;
    for level in LEVELS.into_iter().skip_while(|level| *level != database.settings.isolation).skip(1) {
        bench.level = level;
        if comparer.worst_failure(bench, Some(failure)).await?.is_none() {
            safe_level = Some(level);
            break;
        }
    }
    // The runs at the other levels may have revealed a column that differs by chance.
    if failure == Failure::NoSerialOrder && comparer.fits(&run) {
        database.journal().cases.unrepeated += 1;
        return Ok(Tried::Enough);
    }
    let serial = Vec::from_iter(comparer.candidates(&run).map(|(sessions, serial)| (*sessions, serial)));
    Finding { database, pair, failure, run: &run, serial, mask: &comparer.mask, safe_level }.report();
    Ok(Tried::Enough)
}

struct Comparer<'a> {
    database: &'a Database,
    pair: Pair<'a>,
    /// They have run before all interleavings.
    serial: BTreeMap<&'static [usize], Run>,
    mask: Mask,
}

impl Comparer<'_> {
    /// Returns the first run that breaks the invariant, or else the first one without a serial order. With `only`, it seeks
    /// that failure at another level than that of the test, and counts nothing.
    async fn worst_failure(
        &mut self,
        bench: &mut Workbench<'_>,
        only: Option<Failure>,
    ) -> Result<Option<(Failure, Run)>, Stop> {
        let seeks_invariant = !bench.application.invariant.is_empty() && only != Some(Failure::NoSerialOrder);
        let (mut orders, mut unexplained) = (Orders::new(), None);
        while let Some(choices) = orders.next() {
            let (run, made) = bench.interleaved(self.pair, &choices).await?;
            orders.note(&choices, &made);
            self.check_syntax(&run)?;
            let seeks_order = unexplained.is_none() && only != Some(Failure::Invariant);
            let failure = if run.has_half_script() {
                None
            } else if seeks_invariant && run.broken.is_some() {
                Some(Failure::Invariant)
            } else if seeks_order && !self.is_explained(bench, &run).await? {
                if !self.is_repeated(bench, &made, &run).await? {
                    self.database.journal().cases.unrepeated += u64::from(only.is_none());
                    continue;
                }
                Some(Failure::NoSerialOrder)
            } else {
                None
            };
            if only.is_none() {
                self.count(&run, failure);
            }
            match failure {
                Some(Failure::NoSerialOrder) if seeks_invariant => unexplained = Some((Failure::NoSerialOrder, run)),
                Some(failure) => return Ok(Some((failure, run))),
                None => {}
            }
        }
        Ok(unexplained)
    }

    /// A branch may be reached only beside another script.
    fn check_syntax(&self, run: &Run) -> Result<(), Stop> {
        for (script, client) in self.pair.scripts.iter().zip(&run.clients) {
            if let Some((mistake, Some(ErrorKind::Refusal))) = &client.failure {
                return Err(Stop::Mistake(in_file(&script.name, mistake.clone())));
            }
        }
        Ok(())
    }

    fn count(&self, run: &Run, failure: Option<Failure>) {
        let tally = &mut self.database.journal().cases;
        for (script, client) in self.pair.scripts.iter().zip(&run.clients) {
            if let Some(untried) = tally.untried_lines.get_mut(&script.name) {
                untried.retain(|line| !client.lines.contains(line));
            }
            if let Some((mistake, _)) = &client.failure {
                *tally.script_errors.entry((script.name.clone(), mistake.0)).or_default() = mistake.1.clone();
            }
        }
        match failure {
            _ if run.has_half_script() => tally.skip(Skip::HalfScript, None),
            Some(_) => tally.failed += 1,
            None => tally.passed += 1,
        }
    }

    fn candidates<'b>(&'b self, run: &Run) -> impl Iterator<Item = (&'b &'static [usize], &'b Run)> + use<'b> {
        let left = run.sessions();
        self.serial
            .iter()
            .filter(move |(order, _)| order.len() == left.len() && order.iter().all(|it| left.contains(it)))
    }

    fn fits(&self, run: &Run) -> bool {
        self.candidates(run).any(|(_, serial)| self.mask.differences(run, serial).is_empty())
    }

    /// A clock that shows the same time before a run and after it has shown that time during the run, too. So a serial order
    /// that runs again afterwards reveals each value from a clock that could differ.
    async fn is_explained(&mut self, bench: &mut Workbench<'_>, run: &Run) -> Result<bool, Stop> {
        let orders = Vec::from_iter(self.candidates(run).map(|(sessions, _)| *sessions));
        let mut is_explained = self.fits(run);
        for sessions in orders.iter().cycle().take(SERIAL_REPEATS * orders.len()) {
            if is_explained {
                break;
            }
            let again = bench.serial(self.pair, sessions, true).await?;
            self.mask.learn(&self.serial[sessions], &again);
            is_explained = self.fits(run) || self.mask.differences(run, &again).is_empty();
        }
        for (place, column) in &self.mask.0 {
            if let Place::Table(table) = place {
                self.database.journal().cases.masked_columns.insert(format!("{table}.{column}"));
            }
        }
        Ok(is_explained)
    }

    async fn is_repeated(&self, bench: &mut Workbench<'_>, choices: &[usize], run: &Run) -> Result<bool, Stop> {
        for _ in 0..FAILURE_REPEATS {
            let (again, _) = bench.interleaved(self.pair, choices).await?;
            if !self.mask.differences(run, &again).is_empty() {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
