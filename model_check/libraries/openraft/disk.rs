//! The simulated disk of the adapter, the program through which the checker raft-ref drives
//! openraft one event at a time. It records the order of writes and messages, so that raft-ref can
//! check that a server stores its state before it reveals it.
//!
//! openraft's main task waits for each write, and cannot be observed meanwhile. So the server runs
//! ahead: it is told that a write is complete once no task can run without it. Its later messages
//! are held back until raft-ref completes that write, and a crash discards them. To its peers, this
//! is a server whose inputs queue up behind a slow disk.

use crate::fingerprint::digest;
use crate::protocol::{Body, Members, Message, Position};
use crate::types::{members, Entry, LogId, Membership, SnapshotMeta, Terms, Vote};
use openraft::{EntryPayload, LogIdOptionExt, StoredMembership};
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

/// The persistent state of a server at one moment.
#[derive(Clone, Default)]
pub struct Contents {
    pub vote: Vote,
    pub log: BTreeMap<u64, Rc<Entry>>,
    pub purged: Option<LogId>,
    pub committed: Option<LogId>,
    pub snapshot: Option<SnapshotMeta>,
    /// The members as of `purged`. Only raft-ref reads them.
    pub base_members: Members,
}

impl Contents {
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
        let ends = [self.purged, self.committed].map(|id| id.map(|id| id.index));
        let snapshot = self.snapshot.as_ref().map(|meta| &meta.snapshot_id);
        digest((leader_id.term, leader_id.node_id, committed, ends, snapshot, self.log.len()))
    }
}

/// A write that is not durable yet: the contents after it, and the messages that wait for it.
pub struct Write {
    pub contents: Contents,
    pub messages: Vec<Message>,
    /// Whether a message has left ahead of this write, with a term or an entry that it stores.
    pub is_overtaken: bool,
}

/// The durable contents, and the queue of writes that lead from them to the cached contents.
pub struct Disk {
    /// The contents that the server reads.
    pub cached: Contents,
    pub durable: Contents,
    pub writes: VecDeque<Write>,
    /// The messages that leave in this event.
    pub released: Vec<Message>,
}

impl Disk {
    /// Returns the disk of a new cluster, as after the first write of `Raft::initialize`. Calling
    /// that function would also start an election.
    pub fn initialized(membership: &Membership, term: u64) -> Self {
        let payload = EntryPayload::Membership(membership.clone());
        let log = BTreeMap::from([(0, Entry { log_id: LogId::default(), payload }.into())]);
        let (vote, base_members) = (Vote::new(term, 0), members(membership));
        Self::holding(Contents { vote, log, base_members, ..Contents::default() })
    }

    /// Returns a disk with a snapshot up to `last`, as in a cluster that has run for a long time.
    /// Its last leader, node 0, is not a member.
    pub fn compacted(membership: &Membership, last: Position) -> Self {
        let vote = Vote::new(last.term, 0);
        let purged = Some(LogId::new(vote.leader_id, last.index));
        let snapshot = Some(SnapshotMeta {
            last_log_id: purged,
            last_membership: StoredMembership::new(purged, membership.clone()),
            snapshot_id: format!("0-{}", last.index),
        });
        let base_members = members(membership);
        Self::holding(Contents { vote, purged, snapshot, base_members, ..Contents::default() })
    }

    /// Returns a disk with these contents and no outstanding write.
    pub fn holding(durable: Contents) -> Self {
        Self { cached: durable.clone(), durable, writes: VecDeque::new(), released: Vec::new() }
    }

    pub fn digest(&self) -> u64 {
        let writes = self.writes.iter().map(|write| (write.contents.digest(), write.is_overtaken));
        digest((self.cached.digest(), self.durable.digest(), Vec::from_iter(writes)))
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
        self.writes.push_back(Write { contents, messages: Vec::new(), is_overtaken });
    }

    /// Stores the commit index along with the latest write, which keeps runs short.
    pub fn save_committed(&mut self, committed: Option<LogId>) {
        let latest = self.writes.back_mut().map_or(&mut self.durable, |write| &mut write.contents);
        latest.committed = committed;
        self.cached.committed = committed;
    }

    /// Holds a message until the outstanding writes are complete, or releases it if there are none.
    pub fn send(&mut self, message: Message) {
        let queue = self.writes.back_mut().map_or(&mut self.released, |write| &mut write.messages);
        if !queue.iter().any(|held| held.to == message.to && held.payload == message.payload) {
            queue.push(message);
        }
    }

    /// Makes the oldest write durable, and releases its messages.
    pub fn complete_write(&mut self) {
        if let Some(write) = self.writes.pop_front() {
            self.durable = write.contents;
            self.released.extend(write.messages);
        }
    }
}
