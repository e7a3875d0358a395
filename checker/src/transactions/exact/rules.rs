//! The rules that an order of transactions must keep on each key.

use super::{Reads, rows::RowRules};
use crate::history::Outcome;
use crate::ordering::{self, CHOICES_MAX, Choice, Rules, Steps, Way};
use crate::transactions::history::{History, INITIAL, NEVER, NONE, Op, by_key};
use crate::transactions::list_append::Doubt;
use crate::transactions::{KeyType, Versions};
use rustc_hash::FxHashMap;

/// A read, without what its own transaction wrote.
#[derive(Clone, Copy, Debug)]
pub struct Read<'a> {
    pub reader: u32,
    pub op: Op,
    /// The elements of a list that other transactions appended.
    foreign: &'a [u32],
    /// Whether the transaction appended to the list before it read it.
    follows_own: bool,
}

/// The reason for a choice. It names transactions, not nodes.
#[derive(Debug)]
pub enum Fact<'a> {
    /// The read did not return the version of this writer. `None` stands for the initial value.
    Misread(Read<'a>, Option<u32>),
    /// The read does not begin with the appends of these transactions, in this order.
    OtherBeginning(Read<'a>, Vec<u32>),
    /// The read has more elements than these transactions appended.
    Longer(Read<'a>, Vec<u32>),
    /// Two transactions wrote this key.
    Conflict(u32, [u32; 2]),
    /// The read missed the write of the first transaction of a path of dependencies that leads to its reader.
    Missed(Read<'a>, Vec<Dependency>),
    /// The step found a row.
    Found(Doubt),
    /// These steps did not find a row, which one of the `deleters` may have deleted after the `holders` had used it.
    NotFound { doubts: Vec<Doubt>, deleters: Vec<u32>, holders: Vec<u32> },
}

/// The second transaction read what the first wrote to a key, or else wrote to that key after it.
#[derive(Clone, Copy, Debug)]
pub struct Dependency {
    pub from: u32,
    pub to: u32,
    pub key: u32,
    pub is_read: bool,
}

#[derive(Clone, Default)]
struct Key<'a> {
    /// The transactions that wrote the key, each with its versions.
    writers: Vec<(u32, Vec<u32>)>,
    reads: Vec<Read<'a>>,
}

/// The reads and writes of the transactions that may have committed.
pub struct Keys<'a> {
    pub history: &'a History,
    pub reads: Reads,
    pub rows: Option<RowRules<'a>>,
    keys: Vec<Key<'a>>,
    /// Whether the given links already make each read of a list right.
    has_dependencies: bool,
}

impl<'a> Keys<'a> {
    /// # Errors
    /// Returns a transaction and a key if a read contradicts the writes of its own transaction.
    pub fn new(history: &'a History, versions: Option<&Versions<'_>>, reads: Reads) -> Result<Keys<'a>, (u32, u32)> {
        let (mut keys, mut scratch, mut wrong) = (vec![Key::default(); history.keys()], Vec::new(), None);
        if let (Some(Versions::Lists(_)), Reads::Serial | Reads::Committed) = (versions, reads) {
            // The given links decide all about these lists, so only the rules of rows are left.
            return Ok(Keys { history, reads, rows: None, keys, has_dependencies: true });
        }
        let may_count = |id| history.transaction(id).outcome != Outcome::Fail;
        for id in history.ids().filter(|&id| versions.map_or_else(|| may_count(id), |it| it.is_there(id))) {
            by_key(history.ops(id), &mut scratch, |number, ops| {
                let (key, mut own) = (&mut keys[number as usize], Vec::new());
                for &op in ops {
                    let read = Read { reader: id, op, foreign: &[], follows_own: !own.is_empty() };
                    match op {
                        Op::Write { version, .. } => own.push(version),
                        Op::Value { .. } if own.is_empty() => key.reads.push(read),
                        Op::Value { version, .. } if own.last() == Some(&version) => {}
                        Op::List { start, len, .. } if history.elements(start, len).ends_with(&own) => {
                            key.reads.push(Read { foreign: history.elements(start, len - own.len() as u32), ..read });
                        }
                        _ => wrong = wrong.or(Some((id, number))),
                    }
                }
                key.writers.extend((!own.is_empty()).then_some((id, own)));
            });
        }
        wrong.map_or(Ok(Keys { history, reads, rows: None, keys, has_dependencies: versions.is_some() }), Err)
    }

    pub fn start(&self, id: u32) -> u32 {
        id << u32::from(self.reads == Reads::Snapshot)
    }

    pub fn commit(&self, id: u32) -> u32 {
        self.start(id) | u32::from(self.reads == Reads::Snapshot)
    }

    /// Returns the transaction, or the hub, of a node.
    pub fn id(&self, node: u32) -> u32 {
        node >> u32::from(self.reads == Reads::Snapshot)
    }

    /// Returns the writers of a key in the order of their commits.
    fn in_order<'k>(&self, key: &'k Key<'a>, place: &[u32], steps: &mut Steps) -> Vec<&'k (u32, Vec<u32>)> {
        steps.spend(2 * key.writers.len());
        let mut writers: Vec<_> = key.writers.iter().collect();
        crate::sort::by_number(&mut writers, |writer| u64::from(place[self.commit(writer.0) as usize]));
        writers
    }

    /// Finds writers of a key that overlap.
    fn conflicts(&self, number: usize, place: &[u32], steps: &mut Steps) -> Vec<Choice<Fact<'a>>> {
        let writers = self.in_order(&self.keys[number], place, steps);
        let pairs = writers.windows(2).map(|pair| [pair[0].0, pair[1].0]);
        let pairs = pairs.filter(|&[one, two]| place[self.start(two) as usize] < place[self.commit(one) as usize]);
        let way = |one, two| Way::Before(self.commit(one), self.start(two));
        let choice = |[one, two]: [u32; 2]| Choice {
            fact: Fact::Conflict(number as u32, [one, two]),
            ways: vec![way(one, two), way(two, one)],
        };
        pairs.map(choice).collect()
    }

    /// Finds reads of a register that the order does not explain.
    fn misreads(&self, key: &Key<'a>, place: &[u32], steps: &mut Steps) -> Vec<Choice<Fact<'a>>> {
        let fits = |read: usize, write: Option<usize>| {
            let Read { reader, op, .. } = key.reads[read];
            let Some((writer, versions)) = write.map(|at| &key.writers[at]) else {
                return op.version() == Some(INITIAL);
            };
            *writer != reader && versions.last().copied() == op.version()
        };
        let writes: Vec<u32> = key.writers.iter().map(|writer| self.commit(writer.0)).collect();
        let reads: Vec<u32> = key.reads.iter().map(|read| self.start(read.reader)).collect();
        if self.reads != Reads::Committed {
            let choices = ordering::misreads((&writes, &reads), &fits, place, steps).into_iter();
            let fact =
                |(read, last): (usize, Option<usize>)| Fact::Misread(key.reads[read], last.map(|at| key.writers[at].0));
            return choices.map(|choice| Choice { fact: fact(choice.fact), ways: choice.ways }).collect();
        }
        let choices = (0..reads.len()).filter(|&read| !fits(read, None)).map_while(|read| {
            steps.spend(writes.len());
            let sources = || (0..writes.len()).filter(|&at| fits(read, Some(at))).map(|at| writes[at]);
            let is_explained = sources().any(|source| place[source as usize] < place[reads[read] as usize]);
            let ways = || sources().map(|source| Way::Before(source, reads[read])).collect();
            let choice = (!is_explained).then(|| Choice { fact: Fact::Misread(key.reads[read], None), ways: ways() });
            (!steps.are_spent()).then_some(choice)
        });
        choices.flatten().take(CHOICES_MAX).collect()
    }

    /// Finds the first read of a list that the order does not explain.
    fn wrong_list(&self, key: &Key<'a>, place: &[u32], steps: &mut Steps) -> Option<Choice<Fact<'a>>> {
        let writers = self.in_order(key, place, steps);
        for &read in &key.reads {
            steps.spend(1 + writers.len());
            let (start, may_be_old) = (self.start(read.reader), self.reads == Reads::Committed && !read.follows_own);
            let earlier =
                writers.partition_point(|writer| place[self.commit(writer.0) as usize] < place[start as usize]);
            let (mut rest, mut count) = (read.foreign, 0);
            while let Some(after) = writers[..earlier].get(count).and_then(|writer| rest.strip_prefix(&writer.1[..])) {
                (rest, count) = (after, count + 1);
            }
            if steps.are_spent() || rest.is_empty() && (count == earlier || may_be_old) {
                continue;
            }
            let (first, others) = writers.split_at(earlier.min(count + 1));
            let first: Vec<u32> = first.iter().map(|writer| writer.0).collect();
            let others = others.iter().filter(|writer| writer.0 != read.reader).map(|writer| self.commit(writer.0));
            if count == earlier {
                let ways = others.map(|other| Way::Before(other, start)).collect();
                return Some(Choice { fact: Fact::Longer(read, first), ways });
            }
            let last = self.commit(first[count]);
            let swaps = first.windows(2).map(|pair| Way::Before(self.commit(pair[1]), self.commit(pair[0])));
            let ways = swaps.chain(others.map(|other| Way::Before(other, last))).chain([Way::Before(start, last)]);
            return Some(Choice { ways: ways.collect(), fact: Fact::OtherBeginning(read, first) });
        }
        None
    }

    /// Returns the transaction whose version a read returned, or [`NONE`]. Each value must be written once.
    pub fn source(&self, read: &Read<'_>) -> u32 {
        let version = read.op.version().or(read.foreign.last().copied()).filter(|&version| version != INITIAL);
        version.map_or(NONE, |version| self.history.version_of(version).writer)
    }

    /// Finds cycles with one rw edge, if the versions of each key are in this order.
    fn missed(&self, place: &[u32], steps: &mut Steps) -> Vec<Choice<Fact<'a>>> {
        let (mut into, mut old) = (vec![Vec::new(); self.history.len()], Vec::new());
        steps.spend(into.len());
        for (number, key) in (0..).zip(&self.keys) {
            let writers = self.in_order(key, place, steps);
            steps.spend(2 * key.reads.len());
            for read in &key.reads {
                let (from, to) = (self.source(read), read.reader);
                into[to as usize].extend((from != NONE).then_some(Dependency { from, to, key: number, is_read: true }));
                let next = writers.partition_point(|it| from != NONE && place[it.0 as usize] <= place[from as usize]);
                let next = writers.get(next).filter(|next| place[next.0 as usize] < place[to as usize]);
                old.extend(next.map(|next| (*read, next.0)));
            }
            for pair in writers.windows(2) {
                let (from, to) = (pair[0].0, pair[1].0);
                into[to as usize].push(Dependency { from, to, key: number, is_read: false });
            }
        }
        let choices = old.into_iter().filter_map(|(read, next)| {
            let path = path(&into, (next, read.reader), place, steps)?;
            let swaps = path.iter().filter(|step| !step.is_read).map(|step| Way::Before(step.to, step.from));
            let older = Some(self.source(&read)).filter(|&it| it != NONE).map(|source| Way::Before(next, source));
            Some(Choice { ways: swaps.chain(older).collect(), fact: Fact::Missed(read, path) })
        });
        choices.collect()
    }
}

/// Returns a shortest path of dependencies between two transactions. `into` has those that lead to each transaction.
fn path(into: &[Vec<Dependency>], (from, to): (u32, u32), place: &[u32], steps: &mut Steps) -> Option<Vec<Dependency>> {
    let (mut onwards, mut open) = (FxHashMap::default(), std::collections::VecDeque::from([to]));
    while !onwards.contains_key(&from) {
        let earlier = &into[open.pop_front().filter(|_| !steps.are_spent())? as usize];
        steps.spend(1 + earlier.len());
        for &step in earlier.iter().filter(|step| place[step.from as usize] >= place[from as usize]) {
            onwards.entry(step.from).or_insert_with(|| {
                open.push_back(step.from);
                step
            });
        }
    }
    Some(std::iter::successors(onwards.get(&from), |step| onwards.get(&step.to)).copied().collect())
}

impl<'a> Rules for Keys<'a> {
    type Fact = Fact<'a>;

    fn groups(&self) -> usize {
        if self.reads == Reads::Consistent { 1 } else { self.keys.len() }
    }

    fn broken(&self, group: usize, place: &[u32], steps: &mut Steps) -> Vec<Choice<Fact<'a>>> {
        if self.reads == Reads::Consistent {
            return self.missed(place, steps);
        }
        let mut choices = match self.history.kind() {
            KeyType::RwRegister => self.misreads(&self.keys[group], place, steps),
            KeyType::ListAppend if self.has_dependencies => Vec::new(),
            KeyType::ListAppend => Vec::from_iter(self.wrong_list(&self.keys[group], place, steps)),
        };
        if self.reads == Reads::Snapshot {
            choices.extend(self.conflicts(group, place, steps));
        }
        if let Some(rows) = &self.rows {
            choices.extend(rows.broken(self, group, place, steps));
        }
        choices
    }

    fn span(&self, node: u32) -> (u64, u64) {
        let transaction = self.history.transaction(self.id(node));
        (transaction.call, if transaction.ret == NEVER { transaction.call } else { transaction.ret })
    }
}
