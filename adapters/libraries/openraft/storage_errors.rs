//! Decides which calls of openraft's simulated log store and state machine return errors.
//!
//! The checker raft-ref causes them by events. One kind *arms* a single error: for a write or a
//! sync, its argument is three times the number of calls that succeed first, plus the way in which
//! the next fails. Another makes all such calls fail until the disk recovers. The storage asks
//! `StorageErrors::outcome` at each call. `raft-ref adapter protocol` describes these events under
//! "Disk faults".

use crate::events::{like, listed, numbered};
use crate::fingerprint::digest;
use crate::protocol::CustomEvent;
use crate::settings::Settings;
use std::{collections::BTreeSet, io};

pub const DISK_RECOVERS: &str = "raft.disk_recovers";
pub const START: &str = "raft.start";
const DISK_FAILS: &str = "raft.disk_fails";

/// An operation of the log store or the state machine that can fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Operation {
    SaveVote,
    Append,
    /// The part of an append that its callback reports.
    Flush,
    Read,
    /// A read of the vote, the ends of the log, or the committed or applied entry.
    ReadState,
    Truncate,
    Purge,
    SaveCommitted,
    Apply,
    BuildSnapshot,
    GetSnapshot,
    #[allow(dead_code, reason = "only 0.9 has begin_receiving_snapshot")]
    ReceiveSnapshot,
    InstallSnapshot,
}

/// A kind of calls. Its number is its place in `EVENTS`.
#[derive(Clone, Copy)]
enum Kind {
    Write,
    Sync,
    Read,
}

/// For each `Kind`, the event that lets one call fail, and the event that lets all fail.
const EVENTS: [(&str, &str); 3] = [
    ("raft.write_error", "raft.writes_fail"),
    ("raft.sync_error", "raft.syncs_fail"),
    ("raft.read_error", "raft.reads_fail"),
];

impl Operation {
    fn kinds(self) -> &'static [Kind] {
        match self {
            Self::Read | Self::ReadState | Self::GetSnapshot => &[Kind::Read],
            Self::Flush => &[Kind::Sync],
            Self::SaveVote => &[Kind::Write, Kind::Sync],
            _ => &[Kind::Write],
        }
    }

    pub fn is_read(self) -> bool {
        matches!(self.kinds(), [Kind::Read])
    }
}

/// How a call ends. No call must be atomic, and none must undo its work when it fails.
#[derive(Clone, Copy, PartialEq, Hash)]
pub enum Outcome {
    Succeeds,
    FailsAtOnce,
    /// It handles one entry. A call on a single value stores that value.
    FailsHalfway,
    FailsAtTheEnd,
}

impl Outcome {
    /// Returns how many entries the call handles at most.
    pub fn entries(self) -> usize {
        match self {
            Self::FailsAtOnce => 0,
            Self::FailsHalfway => 1,
            Self::Succeeds | Self::FailsAtTheEnd => usize::MAX,
        }
    }

    pub fn result(self) -> io::Result<()> {
        match self {
            Self::Succeeds => Ok(()),
            _ => Err(io::Error::other("an injected error")),
        }
    }
}

/// The faults of a server's storage. They outlast a restart.
#[derive(Clone, Default)]
pub struct StorageErrors {
    /// For each `Kind`: how many calls succeed first, and how the next ends.
    armed: [Option<(u64, Outcome)>; 3],
    /// For each `Kind`: whether all calls fail until the disk recovers.
    failing: [bool; 3],
    /// Whether all writes fail for ever.
    is_broken: bool,
    /// Whether calls neither fail nor count, until the end of this event.
    pub is_paused: bool,
    /// The operations that have failed since the last start.
    pub failed: BTreeSet<Operation>,
    /// Those that have failed in this event.
    pub just_failed: BTreeSet<Operation>,
    /// The operation that fails next in the prelude `storage_error`. It is not added to `failed`.
    pub in_prelude: Option<Operation>,
}

impl StorageErrors {
    /// Causes the event of this name, and returns whether it concerns errors.
    pub fn cause(&mut self, name: &str, number: u64) -> bool {
        use Outcome::*;
        if let Some(kind) = EVENTS.iter().position(|it| it.0 == name) {
            let outcome = [FailsAtOnce, FailsAtTheEnd, FailsHalfway][number as usize % 3];
            let is_read = kind == Kind::Read as usize;
            self.armed[kind] =
                Some(if is_read { (number, FailsAtOnce) } else { (number / 3, outcome) });
        } else if let Some(kind) = EVENTS.iter().position(|it| it.1 == name) {
            self.failing[kind] = true;
        } else if name == DISK_RECOVERS {
            (self.armed, self.failing) = Default::default();
        } else if name == DISK_FAILS {
            self.is_broken = true;
        } else {
            return false;
        }
        true
    }

    /// Counts a call, and returns how it ends.
    pub fn outcome(&mut self, operation: Operation) -> Outcome {
        if self.in_prelude.take_if(|it| *it == operation).is_some() {
            return Outcome::FailsAtOnce;
        }
        if self.is_paused {
            return Outcome::Succeeds;
        }
        let mut outcome = Outcome::Succeeds;
        let mut always_fails = self.is_broken && !operation.is_read();
        for &kind in operation.kinds() {
            always_fails |= self.failing[kind as usize];
            let armed = &mut self.armed[kind as usize];
            match armed.take() {
                Some((0, failure)) => outcome = failure,
                other => *armed = other.map(|(calls, failure)| (calls - 1, failure)),
            }
        }
        if always_fails {
            outcome = Outcome::FailsAtOnce;
        }
        if outcome != Outcome::Succeeds {
            self.failed.insert(operation);
            self.just_failed.insert(operation);
        }
        outcome
    }

    /// Forgets the errors of the server that has crashed.
    pub fn crash(&mut self) {
        (self.failed, self.in_prelude, self.is_paused) = Default::default();
    }

    pub fn digest(&self) -> u64 {
        digest((self.armed, self.failing, self.is_broken, &self.failed))
    }

    pub fn has_failed(&self) -> bool {
        !self.failed.is_empty()
    }

    pub fn is_armed(&self) -> bool {
        self.armed.iter().any(Option::is_some)
    }

    pub fn awaits_recovery(&self) -> bool {
        self.failing.contains(&true)
    }

    pub fn allows_start(&self) -> bool {
        !self.is_broken && !self.awaits_recovery()
    }
}

/// Returns the declarations of the events.
pub fn declared(settings: &Settings) -> Vec<CustomEvent> {
    // Each error stops a server, so frequent errors would cut most runs short.
    let arming =
        |name, text| CustomEvent { arms: true, weight: 0.2, ..CustomEvent::new(name, text) };
    let [write, sync, read] = EVENTS;
    let mut events = vec![
        numbered(14, arming(write.0, "a write of the log store or the state machine fails")),
        numbered(15, arming(read.0, "a read fails")), // a start has about that many
        arming(write.1, "all writes fail"),
        arming(read.1, "all reads fail"),
        listed(CustomEvent::new(DISK_RECOVERS, "the storage works again")),
        listed(like("restart", START, "the application starts the stopped server")),
    ];
    // Without a slow disk, raft-ref takes every readable entry for durable.
    if settings.slow_disk {
        events.extend([
            numbered(8, arming(sync.0, "a flush of entries or of a vote fails")),
            arming(sync.1, "all flushes fail"),
            listed(CustomEvent::new(DISK_FAILS, "all writes fail for ever")),
        ]);
    }
    events
}
