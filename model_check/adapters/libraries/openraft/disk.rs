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
use crate::types::{members, Membership, Terms};
use openraft::{EntryPayload, LogIdOptionExt};
use std::collections::{BTreeMap, VecDeque};
use std::{mem, rc::Rc};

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

    /// Returns a hash of the contents without the entries, which raft-ref sees anyway.
    fn digest(&self) -> u64 {
        let Vote { leader_id, committed } = self.vote;
        let applied = self.machine.as_ref().and_then(|meta| meta.last_log_id);
        let ends = [self.purged, self.committed, applied].map(|id| id.next_index());
        let snapshot = self.snapshot.as_ref().map(api::snapshot_id);
        digest((leader_id.term, leader_id.node_id, committed, ends, snapshot, self.log.len()))
    }
}

/// Tells openraft that an append is durable.
type Callback = Box<dyn FnOnce()>;

/// A write that is not durable yet: the contents after it, and the messages that wait for it.
pub struct Write {
    pub contents: Contents,
    pub messages: Vec<Message>,
    /// Whether a message has left ahead of this write, with a term or an entry that it stores.
    pub is_overtaken: bool,
    /// The reports of the appends that this write stores, oldest first.
    callbacks: Vec<Callback>,
}

impl Write {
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
    late_callbacks: Vec<Callback>,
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
            released: Vec::new(),
        }
    }

    pub fn digest(&self) -> u64 {
        let writes = self
            .writes
            .iter()
            .map(|write| (write.contents.digest(), write.is_overtaken, write.callbacks.len()));
        let late = self.late_callbacks.len();
        digest((self.cached.digest(), self.durable.digest(), Vec::from_iter(writes), late))
    }

    /// Queues a write of the cached contents, and notes whether a message has overtaken it.
    pub fn flush(&mut self, terms: Terms) {
        let (stored, sent) = match self.writes.back() {
            Some(write) => (&write.contents, &write.messages),
            None => (&self.durable, &self.released),
        };
        let is_new =
            |index| self.cached.log.contains_key(&index) && !stored.log.contains_key(&index);
        let is_overtaken = sent.iter().any(|message| match &message.body {
            _ if message.term > terms.of(stored.vote.leader_id) => true,
            Body::AppendEntries { prev_log_index, entries, .. } => {
                !entries.is_empty() && is_new(prev_log_index + entries.len() as u64)
            }
            _ => false,
        });
        let contents = self.cached.clone();
        self.writes.push_back(Write {
            contents,
            messages: Vec::new(),
            is_overtaken,
            callbacks: Vec::new(),
        });
    }

    /// Queues a write of the cached contents for which the server does not wait.
    pub fn flush_in_background(&mut self, callback: Callback) {
        let (contents, is_behind) = (self.cached.clone(), self.writes.len() >= LONGEST_QUEUE);
        match self.writes.back_mut() {
            Some(last) if is_behind && !last.is_awaited() => {
                last.contents = contents;
                last.callbacks.push(callback);
            }
            _ => self.writes.push_back(Write {
                contents,
                messages: Vec::new(),
                is_overtaken: false,
                callbacks: vec![callback],
            }),
        }
    }

    /// Lets the last write store its entries up to `last` first.
    pub fn split_last_write(&mut self, last: LogId) {
        let Some(whole) = self.writes.pop_back() else { return };
        let mut contents = whole.contents.clone();
        contents.log.retain(|&index, _| index <= last.index);
        let mut part = Write { contents, messages: Vec::new(), callbacks: Vec::new(), ..whole };
        if !whole.is_awaited() {
            part.callbacks.push(Box::new(|| ()));
        }
        self.writes.extend([part, whole]);
    }

    /// Stores a fact about `entry` without a write of its own, which keeps runs short. It becomes
    /// durable with that entry, or with the last awaited write if that is later.
    pub fn amend(&mut self, entry: Option<LogId>, change: impl Fn(&mut Contents)) {
        change(&mut self.cached);
        let writes = self.writes.iter_mut().rev().map(|it| (it.is_awaited(), &mut it.contents));
        for (age, (is_awaited, stored)) in writes.chain([(true, &mut self.durable)]).enumerate() {
            if age > 0 && stored.last_log_id() < entry {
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
        self.released.retain(|it| {
            it.term != term
                || !matches!(it.body, Body::AppendEntries { .. } | Body::InstallSnapshot { .. })
        });
    }

    /// Makes the oldest write durable, releases its messages, and reports its appends.
    ///
    /// `RaftLogStorage` orders the writes, but not their callbacks. If those are `reordered`, two
    /// successive writes of appends report together, the newest append first.
    pub fn complete_write(&mut self, reordered: bool) {
        let Some(write) = self.writes.pop_front() else { return };
        self.durable = write.contents;
        self.released.extend(write.messages);
        let mut callbacks = mem::take(&mut self.late_callbacks);
        let may_wait =
            callbacks.is_empty() && self.writes.front().is_some_and(|it| !it.is_awaited());
        callbacks.extend(write.callbacks);
        if !reordered {
            callbacks.into_iter().for_each(|callback| callback());
        } else if may_wait {
            self.late_callbacks = callbacks;
        } else {
            callbacks.into_iter().rev().for_each(|callback| callback());
        }
    }
}
