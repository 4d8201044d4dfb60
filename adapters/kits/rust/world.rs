//! The simulated environment of one server of a Raft library under test: its disk, its outgoing
//! messages, its state machine and its clients.
//!
//! The adapter reaches this state through a `Host`, and the checker raft-ref through `Server`. The
//! other modules of the kit add the methods, such as `writes` for the disk. Those run under the
//! host's lock, and so never call the *node*, the adapter's wrapper around the library.

use crate::apply::Task;
use crate::clients::Client;
use crate::disk::Save;
use crate::errors::Health;
use crate::messages::{Outgoing, Rounds};
use crate::parts::{LogView, Reads};
use crate::protocol::Effects;
use crate::setup::Setup;
use crate::stop::Recovery;
use crate::writes::Write;
use crate::{Disk, Id, Members, Node, Position, Snapshot};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

/// The state, besides the disk, that survives a crash.
#[derive(Clone, Copy, Default, Hash)]
pub struct Lasting {
    /// Counts the reads, so that their ids stay unique across restarts.
    pub reads_begun: u64,
    /// A bit for each server that is known to have joined as a learner. It travels with the
    /// messages, and stands for the operator's knowledge.
    pub learners: u64,
    pub joined_as_learner: bool,
    /// Whether the server has applied its own removal, after which the application stops it.
    pub is_removed: bool,
    pub health: Health,
}

/// Work for the node that has waited for the disk or the apply thread.
pub enum Callback<N> {
    /// An encoded message of the server to itself.
    Message(Vec<u8>),
    Closure(Box<dyn FnOnce(&mut N) + Send>),
}

/// The world of a server from one start to its crash.
pub struct World<N: Node> {
    pub setup: Arc<Setup<N>>,
    pub lasting: Lasting,
    /// Whether `Node::start` is running for the first time, on an empty disk.
    pub is_new: bool,
    /// Whether this event has started the server, and whether `Node::start` is still running.
    pub is_first_event: bool,
    pub is_starting: bool,
    /// Whether the node acts, and is not just observed, so that its calls may fail.
    pub is_acting: bool,
    pub is_shut_down: bool,
    /// The outputs of this event, for raft-ref.
    pub out: Effects,
    /// Counts the saves and the sends, to show whether a tick has done anything.
    pub actions: u64,

    /// What a crash would leave.
    pub durable: Disk<N::Entry>,
    /// What the node reads: `durable` with all later saves.
    pub saved: Arc<Disk<N::Entry>>,
    /// The saves at an idle disk that are in no write yet; see `save_quietly`.
    pub quiet: Vec<Save<N::Entry>>,
    /// The writes that are not durable yet, oldest first.
    pub writes: VecDeque<Write<N>>,
    /// The number of the oldest writes, for which a sync waits.
    pub blocking: usize,
    /// The number of the oldest writes, which a barrier puts before all later writes.
    pub ordered: usize,
    /// Whether the next save joins the last write.
    pub is_write_open: bool,
    /// Whether the node is inside `Host::atomically`.
    pub is_atomic: bool,
    /// Whether saves join the write of a durable state machine.
    pub is_applying: bool,
    /// Whether a term or a commit has got out before its write; see `runs_ahead`.
    pub has_revealed_term: bool,
    pub has_revealed_commit: bool,
    /// Whether the node has called `sync` in this event.
    pub has_synced: bool,
    /// The work for the node that waits no longer.
    pub callbacks: VecDeque<Callback<N>>,

    /// The messages that leave in this event.
    pub leaving: Vec<Outgoing<N::Entry>>,
    /// The messages that are still in the library.
    pub unflushed: Vec<Outgoing<N::Entry>>,
    /// The last message to each peer.
    pub last_sent: BTreeMap<Id, Vec<u8>>,
    /// The log before this event compacted it, since a message may still name its entries.
    pub before_compaction: Option<LogView>,
    /// The peers about whose snapshot the library awaits a report.
    pub snapshots_to: BTreeSet<Id>,

    /// The state machine: its last applied entry and its members.
    pub machine: Snapshot,
    /// The queue of the apply thread.
    pub tasks: VecDeque<Task<N>>,
    /// Counts down the calls of `race` until a compaction.
    pub race: u64,
    /// Whether such a compaction may come during the running call of the node.
    pub may_race: bool,

    pub clients: VecDeque<Client>,
    pub reads: Reads,
    pub rounds: Rounds,
    pub recovery: Recovery,
}

impl<N: Node> World<N> {
    pub fn new(setup: Arc<Setup<N>>, durable: Disk<N::Entry>, lasting: Lasting) -> Self {
        Self {
            setup,
            lasting,
            is_new: false,
            is_first_event: true,
            is_starting: false,
            is_acting: false,
            is_shut_down: false,
            out: Effects::default(),
            actions: 0,
            machine: durable.machine_at_start().clone(),
            recovery: Recovery { hole: durable.damage.map(|it| it.index), ..Recovery::default() },
            saved: durable.clone().into(),
            durable,
            quiet: Vec::new(),
            writes: VecDeque::new(),
            blocking: 0,
            ordered: 0,
            is_write_open: false,
            is_atomic: false,
            is_applying: false,
            has_revealed_term: false,
            has_revealed_commit: false,
            has_synced: false,
            callbacks: VecDeque::new(),
            leaving: Vec::new(),
            unflushed: Vec::new(),
            last_sent: BTreeMap::new(),
            before_compaction: None,
            snapshots_to: BTreeSet::new(),
            tasks: VecDeque::new(),
            race: 0,
            may_race: false,
            clients: VecDeque::new(),
            reads: Reads::default(),
            rounds: Rounds::default(),
        }
    }

    /// Returns a bit for each learner that the state machine does not know.
    pub fn added_learners(&self, members: &Members) -> u64 {
        let is_added =
            |&&id: &&Id| self.setup.features.starts_on_join && !self.machine.members.has(id);
        members.learners.iter().filter(is_added).map(|id| 1 << id).sum()
    }
}

/// Returns the index and the term of the last entry.
pub fn last_of<N: Node>(entries: &[N::Entry]) -> Option<Position> {
    entries.last().map(|entry| N::describe_entry(entry, &Members::default()).at)
}
