//! Makes reads of the `Storage` of raft-rs fail, and handles the stop of the node that follows.
//!
//! An event of the checker raft-ref *arms* an error, which strikes at a later read. raft-rs
//! documents that a node is then inoperable, so its panic counts as a deliberate stop of the
//! server, a `Peer`, and not as a bug. The library never writes, so no other call of the disk can
//! return an error to it.

use crate::protocol::{DiskHealth, ListedEvent, expected_panic};
use crate::{Peer, storage::Store};
use raft::{RawNode, Result, StorageError};
use std::cell::RefCell;
use std::mem;
use std::rc::Rc;

pub const READ_ERROR: &str = "raft.read_error";
pub const READS_FAIL: &str = "raft.reads_fail";
pub const TERM_UNAVAILABLE: &str = "term_unavailable";
pub const DISK_RECOVERS: &str = "raft.disk_recovers";
pub const START: &str = "raft.start";

/// The method of a `Storage`, as far as its errors differ.
#[derive(Clone, Copy, PartialEq)]
pub enum Read {
    FirstIndex,
    LastIndex,
    Term,
    Other,
}

/// The errors that are to come. They survive a crash.
#[derive(Clone, Copy, Default, Hash, PartialEq)]
pub struct Armed {
    /// The number of reads that succeed before one fails.
    any: Option<u64>,
    /// The number of calls of `term` that succeed before one returns `Unavailable`.
    term: Option<u64>,
    is_long: bool,
}

/// The state of a server's read errors. The server shares it with its storage.
#[derive(Clone, Default)]
pub struct ReadErrors(Rc<RefCell<State>>);

#[derive(Default)]
struct State {
    armed: Armed,
    has_error: bool,
    /// Whether the library reads on its own behalf, and not for a check of the adapter.
    is_in_call: bool,
    /// Whether the first and the last index have been read in this call.
    has_bounds: [bool; 2],
}

/// Counts a call, and returns whether it is the one that fails.
fn strikes(successes: &mut Option<u64>) -> bool {
    let is_next = *successes == Some(0);
    *successes = successes.and_then(|count| count.checked_sub(1));
    is_next
}

impl ReadErrors {
    /// Returns the state of a server that has just started.
    pub fn new(armed: Armed) -> Self {
        Self(Rc::new(State { armed, ..State::default() }.into()))
    }

    pub fn armed(&self) -> Armed {
        self.0.borrow().armed
    }

    /// Returns whether a read has failed since the start.
    pub fn has_error(&self) -> bool {
        self.0.borrow().has_error
    }

    /// Runs a call of the library, in which reads may fail.
    pub fn during<T>(&self, call: impl FnOnce() -> T) -> T {
        let set_in_call = |is_in_call| {
            let mut state = self.0.borrow_mut();
            (state.is_in_call, state.has_bounds) = (is_in_call, [false; 2]);
        };
        set_in_call(true);
        let result = call();
        set_in_call(false);
        result
    }

    /// Counts a read, and returns its error. A call reads each bound of the log dozens of times, so
    /// only the first time counts.
    pub fn check(&self, read: Read) -> Result<()> {
        let state = &mut *self.0.borrow_mut();
        // Only `FirstIndex` (0) and `LastIndex` (1) have a place in `has_bounds`.
        let is_repeated =
            state.has_bounds.get_mut(read as usize).is_some_and(|it| mem::replace(it, true));
        let error = if !state.is_in_call || is_repeated {
            return Ok(());
        } else if state.armed.is_long || strikes(&mut state.armed.any) {
            StorageError::Other("input/output error".into())
        } else if read == Read::Term && strikes(&mut state.armed.term) {
            StorageError::Unavailable
        } else {
            return Ok(());
        };
        state.has_error = true;
        Err(error.into())
    }

    /// Handles an event that arms or ends errors, and returns whether it is one.
    pub fn arm(&self, event: &str, argument: u64) -> bool {
        let armed = &mut self.0.borrow_mut().armed;
        match event {
            READ_ERROR => armed.any = Some(argument),
            TERM_UNAVAILABLE => armed.term = Some(argument),
            READS_FAIL => armed.is_long = true,
            DISK_RECOVERS => *armed = Armed::default(),
            _ => return false,
        }
        true
    }
}

impl Peer {
    pub fn read_errors(&self) -> &ReadErrors {
        &self.node.store().read_errors
    }

    /// Calls the node, whose reads may fail meanwhile.
    pub fn with_read_errors<T>(&mut self, call: impl FnOnce(&mut RawNode<Store>) -> T) -> T {
        self.read_errors().clone().during(|| call(&mut self.node))
    }

    /// Runs the work of an event. A panic after an error stops the server, whose writes may still
    /// complete.
    pub fn until_stop(&mut self, work: impl FnOnce(&mut Self)) {
        let errors = self.read_errors().clone();
        let Some(reason) = expected_panic(|| work(self), |_| errors.has_error()) else { return };
        errors.0.borrow_mut().is_in_call = false;
        (self.is_stopped, self.notes) = (true, vec![format!("stops: {reason}")]);
        self.writes.iter_mut().for_each(|write| write.messages.clear());
        self.backlog.clear();
        self.reads = self.reads.after_restart();
        self.node.raft.lead_transferee = None;
        self.effects.election_timer = "unknown";
    }

    /// Returns the event that a faulty disk or a stopped server waits for.
    pub fn due_after_error(&self) -> Option<ListedEvent> {
        let recovers = self.read_errors().armed().is_long.then_some(DISK_RECOVERS);
        let name = recovers.or(self.is_stopped.then_some(START))?;
        Some(ListedEvent { name, argument: 0 })
    }

    pub fn health(&self) -> DiskHealth {
        let Armed { any, term, .. } = self.read_errors().armed();
        DiskHealth {
            disk_error: self.read_errors().has_error(),
            fault_armed: any.or(term).is_some(),
            resumed_at: self.resumed_at,
            ..DiskHealth::default()
        }
    }
}
