//! The simulated disk of the adapter, the program through which the checker raft-ref drives
//! openraft one event at a time. It records the order of writes and messages, so that raft-ref can
//! check that a server stores its state before it reveals it.
//!
//! openraft's main task waits for most writes, and cannot be observed meanwhile. So the server runs
//! ahead: it is told that a write is complete once no task can run without it. Its later messages
//! are held back until raft-ref completes that write, and a crash discards them. To its peers, this
//! is a server whose inputs queue up behind a slow disk. Since 0.10, the main task does not wait
//! for appends. Those hold back no message, and their callbacks run when they are complete.

use crate::api::{self, Entry, LogId, SnapshotMeta, StoredMembership, Vote};
use crate::fingerprint::digest;
use crate::protocol::{Body, Id, Members, Message, Position};
use crate::storage_errors::Outcome;
use crate::types::{Membership, Terms, members};
use openraft::{EntryPayload, LogIdOptionExt};
use std::collections::{BTreeMap, VecDeque};
use std::{io, mem, rc::Rc};

/// The persistent state of a server at one moment.
#[derive(Clone)]
pub struct Contents {
    pub vote: Vote,
    pub log: BTreeMap<u64, Rc<Entry>>,
    pub purged: Option<LogId>,
    pub committed: Option<LogId>,
    pub snapshot: Option<SnapshotMeta>,
    /// The state machine, if it is durable.
    pub machine: Option<SnapshotMeta>,
    /// The members as of `purged`. Only raft-ref reads them.
    pub base_members: Members,
}

impl Contents {
    /// Returns the contents of a server that has only a term. Node 0 is not a member.
    pub fn empty(membership: &Membership, term: u64) -> Self {
        Self {
            vote: Vote::new(term, 0),
            log: BTreeMap::new(),
            purged: None,
            committed: None,
            snapshot: None,
            machine: None,
            base_members: members(membership),
        }
    }

    /// Returns the contents after the first write of `Raft::initialize`.
    pub fn initialized(membership: &Membership, term: u64) -> Self {
        let payload = EntryPayload::Membership(membership.clone());
        let log_id = LogId::new(Vote::new(0, api::DESIGN.first_entry_node).leader_id, 0);
        Self {
            log: [(0, Entry { log_id, payload }.into())].into(),
            ..Self::empty(membership, term)
        }
    }

    /// Returns a snapshot up to `last`, as in a cluster that has run for a long time.
    pub fn compacted(membership: &Membership, last: Position) -> Self {
        let empty = Self::empty(membership, last.term);
        let purged = Some(LogId::new(empty.vote.leader_id, last.index));
        let meta = api::snapshot_meta(0, purged, StoredMembership::new(purged, membership.clone()));
        Self { purged, snapshot: Some(meta), ..empty }
    }

    /// Returns whether `Raft::initialize` is allowed.
    pub fn is_pristine(&self) -> bool {
        self.last_log_id().is_none() && self.vote.leader_id.term == 0
    }

    pub fn is_of_leader(&self, id: Id) -> bool {
        self.vote.committed && self.vote.leader_id.node_id == id
    }

    /// Returns the state with which the state machine would restart.
    pub fn recovered(&self) -> Option<&SnapshotMeta> {
        self.machine.as_ref().or(self.snapshot.as_ref())
    }

    pub fn snapshot_end(&self) -> Option<LogId> {
        self.snapshot.as_ref()?.last_log_id
    }

    pub fn last_log_id(&self) -> Option<LogId> {
        self.log.values().next_back().map(|entry| entry.log_id).or(self.purged)
    }

    /// Appends an entry, and panics unless it is the next. `RaftLogStorage` demands consecutive
    /// entries, and no other log can be reported.
    pub fn append(&mut self, entry: Entry) {
        let (index, next) = (entry.log_id.index, self.last_log_id().next_index());
        assert!(index == next, "openraft appends entry {index} where entry {next} is due");
        self.log.insert(index, entry.into());
    }

    /// Returns these contents after a flush of appends that should have led to `wanted`, and that
    /// ends with `outcome`.
    fn after_flush(&self, wanted: Self, outcome: Outcome) -> Self {
        if matches!(outcome, Outcome::Succeeds | Outcome::FailsAtTheEnd) {
            return wanted;
        }
        let (mut stored, next) = (self.clone(), self.last_log_id().next_index());
        let new = wanted.log.into_iter().filter(|(index, _)| *index >= next);
        stored.log.extend(new.take(outcome.entries()));
        stored
    }

    /// Returns a hash of the contents without the entries, which raft-ref sees anyway.
    fn digest(&self) -> u64 {
        let Vote { leader_id, committed } = self.vote;
        let applied = self.machine.as_ref().and_then(|meta| meta.last_log_id);
        let ends = [self.purged, self.committed, applied].map(|id| id.next_index());
        let snapshot = self.snapshot.as_ref().map(api::snapshot_id);
        digest((leader_id.term, leader_id.node_id, committed, ends, snapshot, self.log.len()))
    }
}

/// Tells openraft whether an append is durable.
type Callback = Box<dyn FnOnce(io::Result<()>)>;

/// The two parts of the storage. Nothing orders the writes of one against those of the other.
#[derive(Clone, Copy, PartialEq, Hash)]
pub enum Store {
    Log,
    /// The state machine and its snapshot.
    Machine,
}

/// A write that is not durable yet: the contents after it, and the messages that wait for it.
pub struct Write {
    pub contents: Contents,
    pub messages: Vec<Message>,
    /// Whether a message has left ahead of this write, with a term or an entry that it stores.
    pub is_overtaken: bool,
    store: Store,
    /// The reports of the appends that this write stores, oldest first.
    callbacks: Vec<Callback>,
    /// Whether openraft learns nothing of its result, so that it cannot fail.
    is_unreported: bool,
}

impl Write {
    fn new(store: Store, contents: Contents) -> Self {
        Self {
            contents,
            messages: Vec::new(),
            is_overtaken: false,
            store,
            callbacks: Vec::new(),
            is_unreported: false,
        }
    }

    /// Returns a write of entries that runs in the background, and reports to nobody.
    fn unreported(contents: Contents) -> Self {
        let callbacks: Vec<Callback> = vec![Box::new(drop)];
        Self { callbacks, is_unreported: true, ..Self::new(Store::Log, contents) }
    }

    /// Returns whether the server was already told that this write is complete.
    pub fn is_awaited(&self) -> bool {
        self.callbacks.is_empty()
    }
}

/// The number of outstanding writes from which appends join the last one, as in a group commit.
const LONGEST_QUEUE: usize = 4;

/// The durable contents, and the queue of writes that lead from them to the cached contents.
pub struct Disk {
    /// The contents that the server reads.
    pub cached: Contents,
    pub durable: Contents,
    pub writes: VecDeque<Write>,
    /// The reports of the last durable write, if they wait for those of the next.
    late_callbacks: Vec<(Callback, Outcome)>,
    /// Whether a flush has failed. Its entries stay readable, and the next write stores them, since
    /// the log may have no hole.
    has_failed_flush: bool,
    /// The messages that leave in this event.
    pub released: Vec<Message>,
}

impl Disk {
    /// Returns a disk with these contents and no outstanding write.
    pub fn holding(durable: Contents) -> Self {
        Self {
            cached: durable.clone(),
            durable,
            writes: VecDeque::new(),
            late_callbacks: Vec::new(),
            has_failed_flush: false,
            released: Vec::new(),
        }
    }

    pub fn digest(&self) -> u64 {
        let writes = self.writes.iter().map(|it| {
            (it.contents.digest(), it.is_overtaken, it.store, it.callbacks.len(), it.is_unreported)
        });
        let late = Vec::from_iter(self.late_callbacks.iter().map(|(_, outcome)| outcome));
        digest((self.cached.digest(), self.durable.digest(), Vec::from_iter(writes), late))
    }

    /// Queues a write of the cached contents, and notes whether a message has overtaken it.
    pub fn flush(&mut self, store: Store, terms: Terms) {
        let (stored, sent) = match self.writes.back() {
            Some(write) => (&write.contents, &write.messages),
            None => (&self.durable, &self.released),
        };
        let is_new =
            |index| self.cached.log.contains_key(&index) && !stored.log.contains_key(&index);
        // The write is overtaken if a message already shows a term or an entry that it stores.
        let is_overtaken = sent.iter().any(|message| match &message.body {
            _ if message.term > terms.of(stored.vote.leader_id) => true,
            Body::AppendEntries { prev_log_index, entries, .. } => {
                !entries.is_empty() && is_new(prev_log_index + entries.len() as u64)
            }
            _ => false,
        });
        self.writes.push_back(Write { is_overtaken, ..Write::new(store, self.cached.clone()) });
    }

    /// Lets the last write, an awaited flush, fail with `outcome`. The entries that it loses leave
    /// the cache, unless a message has shown them: a leader that restarts without them may go on.
    pub fn fail_last_write(&mut self, outcome: Outcome) {
        let Some(mut write) = self.writes.pop_back() else { return };
        let previous = self.writes.back().map_or(&self.durable, |it| &it.contents);
        write.contents = previous.after_flush(write.contents, outcome);
        if !write.is_overtaken {
            self.cached.log = write.contents.log.clone();
        }
        self.writes.push_back(write);
        self.has_failed_flush = true;
    }

    /// Queues a write of the entries that a failed append has left, for which nobody waits.
    pub fn flush_unreported(&mut self) {
        self.writes.push_back(Write::unreported(self.cached.clone()));
    }

    /// Queues a write of the cached contents for which the server does not wait.
    pub fn flush_in_background(&mut self, callback: Callback) {
        let (contents, is_behind) = (self.cached.clone(), self.writes.len() >= LONGEST_QUEUE);
        match self.writes.back_mut() {
            Some(last) if is_behind && !last.is_awaited() => {
                last.contents = contents;
                last.callbacks.push(callback);
                last.is_unreported = false;
            }
            _ => self
                .writes
                .push_back(Write { callbacks: vec![callback], ..Write::new(Store::Log, contents) }),
        }
    }

    /// Lets the last write store its entries up to `last` first.
    pub fn split_last_write(&mut self, last: LogId) {
        let Some(whole) = self.writes.pop_back() else { return };
        let mut contents = whole.contents.clone();
        contents.log.retain(|&index, _| index <= last.index);
        let part = if whole.is_awaited() {
            Write { is_overtaken: whole.is_overtaken, ..Write::new(whole.store, contents) }
        } else {
            Write::unreported(contents)
        };
        self.writes.extend([part, whole]);
    }

    /// Stores a fact about `entry` without a write of its own, which keeps runs short. It becomes
    /// durable with that entry, or with the last awaited write if that is later.
    pub fn amend(&mut self, entry: Option<LogId>, change: impl Fn(&mut Contents)) {
        change(&mut self.cached);
        let writes = self.writes.iter_mut().rev().map(|it| (it.is_awaited(), &mut it.contents));
        // Go from the newest pending write back to the durable contents.
        for (age, (is_awaited, stored)) in writes.chain([(true, &mut self.durable)]).enumerate() {
            if (age > 0 || self.has_failed_flush) && stored.last_log_id() < entry {
                return;
            }
            change(stored);
            if is_awaited {
                return;
            }
        }
    }

    /// Holds a message until the awaited writes are complete, or releases it if there are none.
    pub fn send(&mut self, message: Message) {
        let awaited = self.writes.iter_mut().rfind(|write| write.is_awaited());
        let queue = awaited.map_or(&mut self.released, |write| &mut write.messages);
        if !queue.iter().any(|held| held.to == message.to && held.payload == message.payload) {
            queue.push(message);
        }
    }

    /// Loses the entries, heartbeats and snapshots of `term` that would leave in this event.
    pub fn lose_requests(&mut self, term: u64) {
        self.released.retain(|it| it.term != term || !is_replication(it));
    }

    /// Makes the state machine and its snapshot durable ahead of the appends in the background, as
    /// `docs::data::log_pointers` allows. The last `lost` of their changes are left out. They do not
    /// pass an awaited write of the log store, since they may depend on it.
    pub fn let_machine_overtake(&mut self, lost: usize) {
        let passed = self.writes.iter().take_while(|it| it.store != Store::Log || !it.is_awaited());
        let contents = [&self.durable].into_iter().chain(passed.map(|it| &it.contents));
        let mut states =
            Vec::from_iter(contents.map(|it| (it.machine.clone(), it.snapshot.clone())));
        states.dedup();
        (self.durable.machine, self.durable.snapshot) =
            states.swap_remove(states.len().saturating_sub(lost + 1));
    }

    /// Returns whether the oldest write can still fail. The server was told that it is complete if
    /// it, or a later write, is awaited.
    pub fn may_fail_next(&self) -> bool {
        self.writes.front().is_some_and(|it| !it.is_unreported)
            && !self.writes.iter().any(Write::is_awaited)
    }

    /// Ends the oldest write with `outcome`, releases its messages, and reports its appends.
    ///
    /// `RaftLogStorage` orders the writes, but not their callbacks. If those are `reordered`, two
    /// successive writes of appends report together, the newest append first.
    pub fn complete_write(&mut self, outcome: Outcome, reordered: bool) {
        let Some(write) = self.writes.pop_front() else { return };
        self.durable = self.durable.after_flush(write.contents, outcome);
        self.has_failed_flush |= outcome != Outcome::Succeeds;
        self.released.extend(write.messages);
        let mut callbacks = mem::take(&mut self.late_callbacks);
        let may_wait =
            callbacks.is_empty() && self.writes.front().is_some_and(|it| !it.is_awaited());
        callbacks.extend(write.callbacks.into_iter().map(|callback| (callback, outcome)));
        let report = |(callback, outcome): (Callback, Outcome)| callback(outcome.result());
        if !reordered {
            callbacks.into_iter().for_each(report);
        } else if may_wait {
            self.late_callbacks = callbacks;
        } else {
            callbacks.into_iter().rev().for_each(report);
        }
    }
}

/// Returns whether a message has a leader's entries, heartbeat or snapshot.
pub fn is_replication(message: &Message) -> bool {
    matches!(message.body, Body::AppendEntries { .. } | Body::InstallSnapshot { .. })
}
