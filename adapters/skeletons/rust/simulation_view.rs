//! Compact, immutable copies of the servers' states and messages, by which a simulated run compares
//! a server before and after a step. They have the same form for every Raft.

use super::kinds::{bits, hash, text};
use super::protocol::{self, Body, Entry, Id, ListedEvent, Position, Reads, Role, Stored};
use super::{Simulator, history::Clock};
use serde::Deserialize;
use std::collections::BTreeSet;
use std::ops::{BitAnd, BitOr, BitXor, Not, Sub};

/// A set of servers, with one bit for each. Numbers above 63 are in no set.
#[derive(Clone, Copy, Default, PartialEq)]
pub struct Set(pub u64);

impl Set {
    pub const EMPTY: Self = Self(0);

    pub fn of(id: Id) -> Self {
        Self(if id < 64 { 1 << id } else { 0 })
    }

    pub fn has(self, id: Id) -> bool {
        self.meets(Self::of(id))
    }

    pub fn meets(self, other: Self) -> bool {
        self.0 & other.0 != 0
    }

    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    pub fn size(self) -> usize {
        self.0.count_ones() as usize
    }

    pub fn list(mut self) -> impl Iterator<Item = Id> {
        std::iter::from_fn(move || {
            let id = self.0.trailing_zeros();
            self.0 &= self.0.checked_sub(1)?;
            Some(id.into())
        })
    }

    pub fn nth(self, index: usize) -> Id {
        self.list().nth(index).expect("an index below the size")
    }

    pub fn filter(self, condition: impl Fn(Id) -> bool) -> Self {
        self.list().filter(|&id| condition(id)).collect()
    }
}

impl FromIterator<Id> for Set {
    fn from_iter<I: IntoIterator<Item = Id>>(ids: I) -> Self {
        ids.into_iter().fold(Self::EMPTY, |set, id| set | Self::of(id))
    }
}

macro_rules! set_operator {
    ($operator:ident, $method:ident, $($on_bits:tt)+) => {
        impl $operator for Set {
            type Output = Self;
            fn $method(self, other: Self) -> Self {
                Self(self.0 $($on_bits)+ other.0)
            }
        }
    };
}

set_operator!(BitAnd, bitand, &);
set_operator!(BitOr, bitor, |);
set_operator!(BitXor, bitxor, ^);
set_operator!(Sub, sub, &!);

impl Not for Set {
    type Output = Self;
    fn not(self) -> Self {
        Self(!self.0)
    }
}

/// A configuration.
#[derive(Clone, Copy, Default, PartialEq)]
pub struct Members {
    pub voters: Set,
    pub outgoing: Set,
    pub learners: Set,
}

impl Members {
    pub fn of(it: &protocol::Members) -> Self {
        let set = |ids: &BTreeSet<Id>| ids.iter().copied().collect();
        Self { voters: set(&it.voters), outgoing: set(&it.outgoing), learners: set(&it.learners) }
    }

    pub fn listed(self) -> protocol::Members {
        let [voters, outgoing, learners] =
            [self.voters, self.outgoing, self.learners].map(|set| set.list().collect());
        protocol::Members { voters, outgoing, learners }
    }

    pub fn voting(self) -> Set {
        self.voters | self.outgoing
    }

    pub fn staying(self) -> Set {
        self.voters | self.learners
    }

    pub fn is_joint(self) -> bool {
        !self.outgoing.is_empty()
    }

    pub fn is_quorum(self, set: Set) -> bool {
        let is_majority = |of: Set| of.is_empty() || 2 * (of & set).size() > of.size();
        is_majority(self.voters) && is_majority(self.outgoing)
    }
}

/// A persistent state.
pub struct Log {
    pub term: u64,
    pub vote: Option<Id>,
    pub snapshot: Position,
    pub last: Position,
    pub first_members: Members,
    runs: protocol::Log,
}

impl Log {
    fn of(stored: Stored, everyone: Set) -> Self {
        let snapshot = Position { index: stored.snapshot_index, term: stored.snapshot_term };
        let last = stored.log.0.iter().fold(snapshot, |last, run| Position {
            index: last.index.saturating_add(run.count),
            term: run.first.term,
        });
        let all = Members { voters: everyone, ..Members::default() };
        let first_members = stored.snapshot_members.as_ref().map_or(all, Members::of);
        let (term, vote) = (stored.current_term, stored.voted_for);
        Self { term, vote, snapshot, last, first_members, runs: stored.log }
    }

    /// Returns the term of an entry and the number in its command; zeros outside the log.
    pub fn entry_at(&self, index: u64) -> (u64, u64) {
        if index <= self.snapshot.index {
            return (if index == self.snapshot.index { self.snapshot.term } else { 0 }, 0);
        }
        let mut offset = index - self.snapshot.index - 1;
        for run in self.runs.0.iter() {
            if offset < run.count {
                return (run.first.term, run.number.unwrap_or(0) + offset);
            }
            offset -= run.count;
        }
        (0, 0)
    }

    pub fn position_at(&self, index: u64) -> Position {
        Position { index, term: self.entry_at(index).0 }
    }

    /// Returns whether the log has an entry, or has compacted beyond it.
    pub fn holds(&self, entry: Position) -> bool {
        entry == self.last
            || entry.index < self.snapshot.index
            || entry.index < self.last.index && self.position_at(entry.index) == entry
    }

    /// Returns whether the log is as up-to-date as another (§5.4.1).
    pub fn is_at_least(&self, other: &Self) -> bool {
        (self.last.term, self.last.index) >= (other.last.term, other.last.index)
    }

    /// Returns the last configuration up to an index.
    pub fn members_at(&self, index: u64) -> Members {
        let length = index.saturating_sub(self.snapshot.index);
        self.runs.members_within(length).map_or(self.first_members, Members::of)
    }
}

/// The state of a server. It dereferences to its persistent state in memory.
pub struct View {
    log: Log,
    disk: Option<Log>,
    pub role: Role,
    pub commit: u64,
    pub transferee: Option<Id>,
    // The numbers of outstanding writes, of items for the apply thread, and of unfinished calls.
    pub writes: usize,
    pub backlog: usize,
    pub open_calls: usize,
    /// The number of messages that wait for the last write, and the kind of the last of them.
    pub waiting: usize,
    pub last_waiting: Option<u64>,
    pub reads: Reads,
    // The last configuration in the log, the last committed one, and the one that counts quorums.
    pub latest: Members,
    pub committed: Members,
    pub in_force: Members,
    // The adapter's own events that must come eventually, and those that may come now.
    pub due: Vec<ListedEvent>,
    pub offered: Vec<ListedEvent>,
    pub leads: bool,
    pub has_contact: bool,
    pub is_shut_down: bool,
}

impl std::ops::Deref for View {
    type Target = Log;
    fn deref(&self) -> &Log {
        &self.log
    }
}

impl View {
    pub fn durable(&self) -> &Log {
        self.disk.as_ref().unwrap_or(&self.log)
    }

    pub fn has_read(&self, number: u64) -> bool {
        self.reads.pending.contains(&number)
    }

    /// Returns whether the log has a third configuration between the committed and the latest.
    pub fn is_two_changes_behind(&self) -> bool {
        let mut later = (self.commit + 1..self.last.index).map(|index| self.members_at(index));
        later.any(|members| members != self.committed && members != self.latest)
    }

    /// Returns whether the server has committed an entry of its term.
    pub fn is_settled(&self) -> bool {
        self.position_at(self.commit).term == self.term
    }
}

impl Simulator<'_> {
    pub fn view(&self, id: Id) -> View {
        let (state, reports) = (self.servers.state(id), &self.reports);
        let log = Log::of(state.stored, self.everyone);
        let (latest, committed) = (log.members_at(u64::MAX), log.members_at(state.commit_index));
        let implied = if reports.members_on_apply { committed } else { latest };
        let mut writes = if reports.disk { state.disk.writes } else { Vec::new() };
        let waiting = writes.last().map_or(0, |write| write.messages.len());
        let last_waiting = writes.last_mut().and_then(|write| write.messages.pop());
        View {
            log,
            disk: reports.disk.then(|| Log::of(state.disk.durable, self.everyone)),
            role: state.role,
            commit: state.commit_index,
            transferee: state.transferee.filter(|_| reports.transferee),
            writes: writes.len(),
            backlog: if reports.backlog { state.backlog } else { 0 },
            open_calls: state.open_calls.len(),
            waiting,
            last_waiting: last_waiting.map(|message| Message::of(message).kind),
            reads: state.reads,
            latest,
            committed,
            in_force: if reports.members { Members::of(&state.members) } else { implied },
            due: state.due,
            offered: state.offered,
            leads: state.role == Role::Leader && !state.shut_down,
            has_contact: state.in_contact || !reports.in_contact,
            is_shut_down: state.shut_down,
        }
    }
}

/// A message, with the fields of all kinds under common names.
#[derive(Default)]
pub struct Message {
    pub from: Id,
    pub to: Id,
    pub payload: String,
    /// All of it, on a network that merges equal messages.
    pub content: Option<String>,
    /// Among the messages that its run has put in flight.
    pub number: usize,
    /// A hash of its kind, of whether it says yes, and of whether it has entries.
    pub kind: u64,
    pub asks_for_vote: bool,
    /// Whether it is a fetch, or an answer without entries. These may never come to rest.
    pub is_poll: bool,
    pub term: u64,
    pub commit: u64,
    /// The round that it announces. A reply announces none.
    pub round: u64,
    /// The round that a reply acknowledges.
    pub acknowledged_round: u64,
    /// The entry that it names.
    pub entry: Position,
    pub entries: Vec<Entry>,
    pub past: Option<Clock>,
}

impl Message {
    pub fn of(protocol::Message { from, to, term, body, payload }: protocol::Message) -> Self {
        let mut it = Self { from, to, term, payload, ..Self::default() };
        let (name, is_yes, index, term) = match body {
            Body::RequestVote { last_log_index, last_log_term, by_transfer, .. } => {
                ("RequestVote", by_transfer, last_log_index, last_log_term)
            }
            Body::RequestVoteReply { vote_granted, .. } => ("RequestVoteReply", vote_granted, 0, 0),
            Body::AppendEntries {
                prev_log_index,
                prev_log_term,
                entries,
                leader_commit,
                round,
            } => {
                (it.entries, it.commit, it.round) = (entries, leader_commit, round);
                ("AppendEntries", false, prev_log_index, prev_log_term)
            }
            Body::AppendEntriesReply { success, match_index, round } => {
                it.acknowledged_round = round;
                ("AppendEntriesReply", success, match_index, 0)
            }
            Body::PreVote { last_log_index, last_log_term, .. } => {
                ("PreVote", false, last_log_index, last_log_term)
            }
            Body::PreVoteReply { vote_granted, .. } => ("PreVoteReply", vote_granted, 0, 0),
            Body::TimeoutNow => ("TimeoutNow", false, 0, 0),
            Body::InstallSnapshot { last_included_index, last_included_term, round, .. } => {
                it.round = round;
                ("InstallSnapshot", false, last_included_index, last_included_term)
            }
            Body::ReadIndex { .. } => ("ReadIndex", false, 0, 0),
            Body::ReadIndexReply { index, .. } => ("ReadIndexReply", false, index, 0),
            Body::Named { body, .. } => {
                let (body, payload) = (*body, it.payload);
                return Self::of(protocol::Message { from, to, term, body, payload });
            }
            Body::Other { ref kind, ref fields } => {
                let is_yes = it.read_fields(kind, fields);
                (kind.as_str(), is_yes, it.entry.index, it.entry.term)
            }
        };
        it.entry = Position { index, term };
        it.asks_for_vote = matches!(name, "RequestVote" | "PreVote");
        it.is_poll = matches!(name, "raft.Fetch" | "raft.FetchRefused" | "raft.FetchReply")
            && it.entries.is_empty();
        it.kind = hash([text(name), bits([is_yes, !it.entries.is_empty()])]);
        it
    }

    /// Returns whether it names this sender, and has numbers within the protocol's limits.
    pub fn is_possible_from(&self, sender: Id) -> bool {
        let rounds = self.round | self.acknowledged_round;
        let numbers = self.term | self.commit | rounds | self.entry.index | self.entry.term;
        self.from == sender && self.to > 0 && (self.to | numbers) >> 53 == 0
    }

    /// Takes the fields with standard names from another kind, and returns whether it says yes.
    fn read_fields(&mut self, kind: &str, fields: &serde_json::Value) -> bool {
        let mut is_yes = false;
        let acknowledges =
            matches!(kind, "AppendEntriesReply" | "raft.Fetch" | "raft.FetchSnapshot");
        for (name, value) in fields.as_object().into_iter().flatten() {
            let number = value.as_u64().unwrap_or(0);
            match name.as_str() {
                "leader_commit" => self.commit = number,
                "round" if !acknowledges => self.round = number,
                "round" => self.acknowledged_round = number,
                "prev_log_index"
                | "last_log_index"
                | "last_included_index"
                | "match_index"
                | "index" => self.entry.index = number,
                "prev_log_term" | "last_log_term" | "last_included_term" => {
                    self.entry.term = number
                }
                "success" | "vote_granted" | "by_transfer" => is_yes |= *value == true,
                "entries" => self.entries = Vec::deserialize(value).unwrap_or_default(),
                _ => {}
            }
        }
        if kind == "raft.FetchDiverged" {
            // Its other entry is not its sender's.
            let number = |name: &str| fields[name].as_u64().unwrap_or(0);
            self.entry = Position { index: number("end_index"), term: number("end_term") };
        }
        is_yes
    }
}

/// Returns the number in an entry's command, as `Log::entry_at` does.
pub fn command_number(entry: &Entry) -> u64 {
    let command = entry.command.as_ref().filter(|_| entry.members.is_none());
    command.and_then(|command| protocol::number_in(command.as_bytes())).unwrap_or(0)
}
