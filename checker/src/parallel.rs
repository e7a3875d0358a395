//! Data parallelism on all processors.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::{num::NonZero, panic, thread};

/// Returns the number of threads that [`map`] uses.
pub fn threads() -> usize {
    thread::available_parallelism().map_or(1, NonZero::get)
}

/// Applies `work` to each item on several threads, and returns the results in the order of the items.
pub fn map<T: Sync, R: Send>(items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    // Querying the number of processors takes longer than most short histories.
    let threads = if items.len() < 2 { 1 } else { threads() };
    if threads < 2 {
        return items.iter().map(work).collect();
    }
    let threads = threads.min(items.len());
    let next = AtomicUsize::new(0);
    let share = || {
        let mut done = Vec::new();
        while let Some((at, item)) =
            Some(next.fetch_add(1, Ordering::Relaxed)).and_then(|at| Some((at, items.get(at)?)))
        {
            done.push((at, work(item)));
        }
        done
    };
    let mut all: Vec<(usize, R)> = thread::scope(|scope| {
        // If the system refuses more threads, this one does the remaining work.
        let others = (1..threads).map_while(|_| thread::Builder::new().spawn_scoped(scope, share).ok());
        let others: Vec<_> = others.collect();
        let mut all = share();
        for thread in others {
            // Propagate a panic, as if the work had been done on this thread.
            all.extend(thread.join().unwrap_or_else(|panic| panic::resume_unwind(panic)));
        }
        all
    });
    crate::sort::by_number(&mut all, |(at, _)| *at as u64);
    all.into_iter().map(|(_, result)| result).collect()
}

#[cfg(test)]
mod tests {
    use super::map;

    #[test]
    fn results_are_in_the_order_of_the_items() {
        let items: Vec<u64> = (0..1_000).collect();
        assert_eq!(map(&items, |n| n * n), items.iter().map(|n| n * n).collect::<Vec<_>>());
        assert_eq!(map(&[], |n: &u64| *n), Vec::<u64>::new());
    }

    #[test]
    #[should_panic(expected = "seven")]
    fn a_panic_is_not_lost() {
        map(&[1, 7, 3], |n| assert!(*n != 7, "seven"));
    }
}
