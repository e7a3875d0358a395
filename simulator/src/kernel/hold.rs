//! Holds one thread before a call, or the packets that one end of a connection sends. On Linux, a busy processor, a slow disk
//! or a congested path can do the same.

use super::{Descriptor, Kernel, Kind, Scope};
use crate::{
    calls::{self, argument::Argument},
    cpu::libc::*,
    guest::Sort,
    linux::Tid,
};
use std::{fs, net::SocketAddr};

pub struct Hold {
    scope: Scope,
    sort: Sort,
    /// The number of fitting calls that still pass.
    passing: u64,
    catch: Option<Catch>,
}

struct Catch {
    held: Held,
    /// The true time at which the hold began, in ns.
    since: i64,
    /// The description for the report.
    words: String,
}

#[derive(Clone, PartialEq)]
enum Held {
    Thread(Tid),
    Packets([SocketAddr; 2]),
}

impl Kernel {
    /// Returns the number of a new hold.
    pub fn add_hold(&mut self, scope: Scope, sort: Sort, passing: u64) -> u64 {
        let number = self.holds.last_key_value().map_or(0, |(last, _)| last + 1);
        self.holds.insert(number, Hold { scope, sort, passing, catch: None });
        number
    }

    /// Returns for how many ns something was held, and the words for it.
    pub fn end_hold(&mut self, number: u64) -> Option<(i64, String)> {
        let Catch { held, since, words } = self.holds.remove(&number)?.catch?;
        match held {
            Held::Thread(tid) => self.wake(tid),
            Held::Packets(ends) => self.network().release(ends),
        }
        Some((self.now - since, words))
    }

    /// Returns whether the current thread has to wait before its new call.
    pub(super) fn is_held(&mut self) -> bool {
        let own = Held::Thread(self.current);
        if self.holds.values().any(|hold| hold.catch.as_ref().is_some_and(|catch| catch.held == own)) {
            return true;
        }
        let mut holds = std::mem::take(&mut self.holds);
        let is_held = holds.values_mut().filter(|hold| hold.catch.is_none()).any(|hold| {
            let Some(catch) = self.candidate(hold) else { return false };
            if hold.passing > 0 {
                hold.passing -= 1;
                return false;
            }
            if let Held::Packets(ends) = catch.held {
                self.network().hold(ends);
            }
            hold.catch.insert(catch).held == own
        });
        self.holds = holds;
        is_held
    }

    /// Returns what a hold would take at the current call, if that fits.
    #[allow(non_upper_case_globals)]
    fn candidate(&mut self, hold: &Hold) -> Option<Catch> {
        let number = self.call.number;
        let descriptor = Descriptor::from_register(self.call.arguments[0]);
        self.is_in(hold.scope).then_some(())?;
        let sort = match number {
            SYS_fsync | SYS_fdatasync | SYS_msync | SYS_sync_file_range => Sort::Sync,
            SYS_open | SYS_openat | SYS_creat | SYS_mkdir | SYS_mkdirat => Sort::Open,
            SYS_rename | SYS_renameat | SYS_renameat2 => Sort::Rename,
            SYS_write | SYS_writev | SYS_pwrite64 | SYS_pwritev | SYS_pwritev2 | SYS_sendto | SYS_sendmsg => {
                match self.find(descriptor).ok()?.1 {
                    Kind::Socket(socket) if hold.sort == Sort::Connection => {
                        let ends @ [from, to] =
                            self.network.way_to_peer(socket, self.threads.get(&self.first)?.host)?;
                        let words = format!("the packets from {from} to {to}");
                        return Some(Catch { held: Held::Packets(ends), since: self.now, words });
                    }
                    Kind::Socket(_) | Kind::Stream => Sort::Send,
                    Kind::Private(_) => Sort::Write,
                    _ => Sort::Any,
                }
            }
            SYS_read | SYS_readv | SYS_recvfrom | SYS_recvmsg
                if matches!(self.find(descriptor), Ok((_, Kind::Socket(_) | Kind::Stream))) =>
            {
                Sort::Receive
            }
            // A thread that only sleeps longer is seldom missed.
            SYS_nanosleep | SYS_clock_nanosleep | SYS_sched_yield => return None,
            _ => Sort::Any,
        };
        [Sort::Any, sort].contains(&hold.sort).then_some(())?;
        let path =
            [Sort::Sync, Sort::Write].contains(&sort).then(|| format!("/proc/{}/fd/{}", self.current, descriptor.0));
        let file = path.and_then(|path| Some(format!(" of {}", fs::read_link(path).ok()?.file_name()?.display())));
        let words = format!("thread {} before {}{}", self.current, calls::name(number), file.unwrap_or_default());
        Some(Catch { held: Held::Thread(self.current), since: self.now, words })
    }
}
