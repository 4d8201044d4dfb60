//! The types in which an adapter describes its Raft library to the checker raft-ref.
//!
//! raft-ref knows no library's own types. It checks states, messages and log entries in the terms
//! of the Raft paper. So the adapter translates: `Node::status` returns a [`Status`],
//! `Node::describe_message` a [`Message`], and `Node::describe_entry` an [`Entry`].

use crate::{Id, Members, Position, Role, protocol};

/// The state of a server in memory. A learner is a follower. `Some(0)` counts as `None`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Status {
    pub role: Role,
    pub term: u64,
    pub vote: Option<Id>,
    pub commit: u64,
    /// The server to which a client is redirected; `None` if the library does not tell.
    pub leader: Option<Id>,
}

/// The description of a message whose entries have the type `E`.
#[derive(Clone, Debug)]
pub struct Message<E> {
    pub(crate) to: Id,
    pub(crate) term: u64,
    pub(crate) kind: Kind<E>,
    pub(crate) name: Option<String>,
    pub(crate) committed: Option<Position>,
    pub(crate) variant: Option<Variant>,
}

/// A meaning that refines a `Kind`. A new `Kind` would break the matches of existing adapters.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Variant {
    TermlessHeartbeat,
    LastEntryReply(Position),
}

impl<E> Message<E> {
    /// Returns a description. The term is 0 if the message has none.
    pub fn new(to: Id, term: u64, kind: Kind<E>) -> Self {
        Self { to, term, kind, name: None, committed: None, variant: None }
    }

    /// Describes a heartbeat that carries no term and no commit index. Its receiver may take the
    /// sender for the leader. A reply without a term is [`Kind::Forwarded`].
    pub fn termless_heartbeat(to: Id) -> Self {
        Self { variant: Some(Variant::TermlessHeartbeat), ..Self::new(to, 0, Kind::Forwarded) }
    }

    /// Describes a reply to an `AppendEntries` that neither accepts nor rejects. It names its
    /// sender's last entry, which the leader compares with its own log.
    pub fn last_entry_reply(to: Id, term: u64, index: u64, log_term: u64) -> Self {
        let variant = Some(Variant::LastEntryReply(Position { index, term: log_term }));
        Self { variant, ..Self::new(to, term, Kind::AppendEntriesReply { rejected: false, index }) }
    }

    /// Adds the library's name for the message, which reports show.
    pub fn name(self, name: impl Into<String>) -> Self {
        Self { name: Some(name.into()), ..self }
    }

    /// Adds the entry that a message about votes lets its receiver commit. It is ignored in other
    /// messages, and if a number is 0.
    pub fn commit(self, index: u64, term: u64) -> Self {
        Self { committed: (index > 0 && term > 0).then_some(Position { index, term }), ..self }
    }
}

/// The meaning of a message.
#[derive(Clone, Debug)]
pub enum Kind<E> {
    /// Names the candidate's last entry. `by_transfer` overrides stickiness.
    RequestVote { index: u64, log_term: u64, by_transfer: bool },
    /// Grants or refuses a vote.
    RequestVoteReply { rejected: bool },
    /// Names the last entry. The message's term is the proposed term.
    PreVote { index: u64, log_term: u64 },
    /// In a grant, the message's term is the proposed term.
    PreVoteReply { rejected: bool },
    /// Names the entry before `entries`.
    AppendEntries { index: u64, log_term: u64, entries: Vec<E>, commit: u64 },
    /// Names the last matching entry, unless it rejects. It also answers a snapshot. For a reply
    /// without a flag, see [`Message::last_entry_reply`].
    AppendEntriesReply { rejected: bool, index: u64 },
    /// Compares no logs. A heartbeat that does is an `AppendEntries`. For a heartbeat without a
    /// term, see [`Message::termless_heartbeat`].
    Heartbeat { commit: u64 },
    /// Also any other reply that says nothing about the log.
    HeartbeatReply,
    /// Carries a whole snapshot.
    InstallSnapshot(Snapshot),
    /// Asks for an election, in a transfer.
    TimeoutNow,
    /// Asks the leader for a read index. `read` is the id from [`crate::Library::read`].
    ReadIndex { read: u64 },
    /// Gives a follower the index of a read.
    ReadIndexReply { read: u64, index: u64 },
    /// A command, a transfer, or anything else that no rule needs.
    Forwarded,
    /// May concern votes, logs or reads, so some rules cannot be checked.
    Other,
}

impl<E> Kind<E> {
    /// Returns the commit index in a request that only a leader sends, and else `None`.
    pub(crate) fn leader_commit(&self) -> Option<u64> {
        match self {
            Self::AppendEntries { commit, .. } | Self::Heartbeat { commit } => Some(*commit),
            Self::InstallSnapshot(_) => Some(0),
            _ => None,
        }
    }
}

/// The description of a log entry.
#[derive(Clone, Debug, Hash)]
pub struct Entry {
    pub(crate) at: Position,
    pub(crate) command: Vec<u8>,
    pub(crate) members: Option<Members>,
}

impl Entry {
    /// Returns an entry with the bytes that were proposed. Without bytes, it is a no-op.
    pub fn command(index: u64, term: u64, command: impl Into<Vec<u8>>) -> Self {
        Self { at: Position { index, term }, command: command.into(), members: None }
    }

    /// Returns an entry that has neither a command nor a change.
    pub fn no_op(index: u64, term: u64) -> Self {
        Self::command(index, term, [])
    }

    /// Returns a change, with the whole configuration after it. See [`Members::with`].
    pub fn change(index: u64, term: u64, members: Members) -> Self {
        Self { members: Some(members), ..Self::no_op(index, term) }
    }

    /// Returns the protocol's form, and moves `members` past the entry. A change that keeps the
    /// members is a no-op.
    pub(crate) fn report(self, members: &mut Members) -> protocol::Entry {
        let changed = self.members.filter(|next| next != members);
        if let Some(next) = &changed {
            members.clone_from(next);
        }
        let text = (!self.command.is_empty()).then(|| String::from_utf8_lossy(&self.command));
        protocol::Entry { term: self.at.term, command: text.map(String::from), members: changed }
    }
}

/// A state machine that has applied the entries up to `index`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Snapshot {
    pub index: u64,
    pub term: u64,
    pub members: Members,
    /// What else the library keeps in a snapshot. It is empty in a snapshot that the kit has made.
    pub data: Vec<u8>,
}

impl Snapshot {
    /// Returns a snapshot without data.
    pub fn new(index: u64, term: u64, members: Members) -> Self {
        Self { index, term, members, data: Vec::new() }
    }

    /// Returns the last entry that the snapshot covers.
    pub fn last(&self) -> Position {
        Position { index: self.index, term: self.term }
    }
}
