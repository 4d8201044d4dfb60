//! Snapshots for the Raft of disks.rs. The snapshot and the log are separate files.

use super::disks::Node;
use super::example::{Append, Body, Entry, Message, Position};
use super::kit::{self, Host, Snapshot, Store};
use super::variants::has;
use std::io;

/// The commit index that marks an `Append` as a snapshot, whose last entry is `previous`.
const INSTALL: u64 = u64::MAX;

/// Returns stand-ins for the discarded entries, since the example's log begins at 1.
pub fn placeholders(base: kit::Position) -> Vec<Entry> {
    vec![Entry { index: 0, term: base.term, command: Vec::new() }; base.index as usize]
}

/// Returns the snapshot that a message carries.
pub fn snapshot_in(message: &Message) -> Option<Snapshot> {
    let Body::Append(Append { previous, commit: INSTALL, .. }) = message.body else { return None };
    Some(Snapshot::new(previous.index, previous.term, kit::Members::default()))
}

/// Finishes the work on a snapshot that a crash has interrupted.
pub fn recover_snapshot(host: &Host<Node>) {
    let disk = host.disk();
    let snapshot = &disk.snapshot;
    if !disk.holds(snapshot.last()) {
        host.save_snapshot(snapshot.clone());
    } else if snapshot.index > disk.base().index && has("cuts-at-start") {
        host.save_compaction(snapshot.clone(), snapshot.index);
    }
    host.sync();
    if disk.applied() < snapshot.index && !has("keeps-machine")
        || has("restores-at-start") && snapshot.index >= disk.applied().max(1)
    {
        host.restore(snapshot.clone());
    }
}

impl Node {
    /// Writes and syncs.
    fn store(&self, store: Store, saves: impl FnOnce(&Host<Self>)) -> io::Result<()> {
        self.host.try_write(|| saves(&self.host))?;
        if has("unsynced-snapshot") && store == Store::Snapshot {
            return Ok(());
        }
        self.host.try_sync_stores([store])
    }

    fn store_snapshot(&self, snapshot: &Snapshot) -> io::Result<()> {
        let base = self.host.disk().base().index;
        self.store(Store::Snapshot, |host| host.save_compaction(snapshot.clone(), base))
    }

    pub fn compact(&mut self, snapshot: Snapshot, index: u64) {
        let stores_first = !has("cuts-first");
        if self.work.is_silent
            || stores_first && self.store_snapshot(&snapshot).is_err() && !has("compacts-anyway")
        {
            return;
        }
        let stored = self.host.disk().snapshot.clone();
        self.store(Store::Log, |host| host.save_compaction(stored, index)).unwrap();
        self.work.base = self.host.disk().base();
        if !stores_first {
            self.store_snapshot(&snapshot).unwrap();
        }
    }

    /// Installs the snapshot in a message, and makes the message one that the example understands.
    pub fn take_snapshot(&mut self, message: &mut Message) {
        let snapshot = snapshot_in(message);
        let Body::Append(append) = &mut message.body else { return };
        let index = append.previous.index;
        if let Some(snapshot) = snapshot {
            let is_new = index > self.raft.commit && self.raft.position(index) != append.previous;
            if is_new && message.term >= self.raft.term {
                let members = self.host.machine().members;
                self.install(message.term, Snapshot { members, ..snapshot });
            }
            append.commit = index;
        }
        if index < self.work.base.index {
            // Committed entries match.
            append.previous = self.raft.position(index);
            for entry in append.entries.iter_mut().filter(|it| it.index <= self.work.base.index) {
                entry.term = self.raft.position(entry.index).term;
            }
        }
    }

    fn install(&mut self, term: u64, snapshot: Snapshot) {
        if term > self.raft.term {
            self.raft.enter_term(term);
        }
        let (vote, commit) = (self.raft.vote, self.host.disk().commit);
        self.store(Store::State, |host| host.save_state(term, vote, commit)).unwrap();
        match self.store_snapshot(&snapshot) {
            Ok(()) => self.store(Store::Log, |host| host.save_snapshot(snapshot.clone())).unwrap(),
            Err(error) => assert!(has("installs-anyway"), "{error}"),
        }
        (self.work.base, self.work.applied) = (snapshot.last(), snapshot.index);
        (self.raft.log, self.raft.commit) = (placeholders(snapshot.last()), snapshot.index);
        match self.host.try_read() {
            Ok(_) => self.host.restore(snapshot),
            Err(error) => assert!(has("ignores-failed-restore"), "{error}"),
        }
    }

    /// Puts the snapshot in place of entries that are discarded.
    pub fn put_snapshot(&self, message: &mut Message) {
        let kit::Position { index, term } = self.work.base;
        if matches!(&message.body, Body::Append(append) if append.previous.index < index) {
            let previous = Position { index, term };
            message.body = Body::Append(Append { previous, entries: Vec::new(), commit: INSTALL });
        }
    }
}
