//! The network of one server of a Raft library under test.
//!
//! Nothing is really sent. The checker raft-ref gets each message twice: as a description in the
//! paper's terms, which it checks, and as an opaque payload, which it hands back if it decides to
//! deliver the message. A message that must follow a write waits with that write until it is
//! durable.
//!
//! A payload is `round:learners:bytes`, such as `2:0:7b7d`. It has the round (see [`Rounds`]), a
//! bit for each server that is known to have joined as a learner, and the library's encoding in
//! hex.

use crate::clients::READ_ID_STEP;
use crate::description::Variant;
use crate::parts::{LogView, from_hex, push_hex};
use crate::protocol::{self, Body, adapter_error};
use crate::server::Server;
use crate::world::{Callback, World};
use crate::{Id, Kind, Message, Node, Position};
use serde_json::json;
use std::{collections::BTreeSet, mem};

/// The protocol's name for `Kind::Forwarded`.
pub const FORWARDED: &str = "Forwarded";
/// The protocol's name for `Message::termless_heartbeat`.
pub const TERMLESS_HEARTBEAT: &str = "raft.TermlessHeartbeat";

/// A message that has not left the server.
pub struct Outgoing<E> {
    description: Message<E>,
    bytes: Vec<u8>,
    /// It is set at the end of the event that has made the message, when the entries before its
    /// own are in the log.
    reported: Option<protocol::Message>,
}

impl<E> Outgoing<E> {
    /// Returns whether an earlier event has made the message.
    pub fn is_reported(&self) -> bool {
        self.reported.is_some()
    }
}

/// Numbers a leader's requests. A reply names the last round that its sender has received, which
/// shows whether it was sent after a read began.
#[derive(Default, Hash)]
pub struct Rounds {
    term: u64,
    pub begun: u64,
    received: u64,
}

impl Rounds {
    /// Starts anew in a new term: at 1 if the library may have kept a read.
    pub fn track(&mut self, term: u64) {
        if term != self.term {
            *self = Self { term, begun: self.begun.min(1), received: 0 };
        }
    }

    /// Returns the round that a message carries, or 0.
    fn of<E>(&self, message: &Message<E>) -> u64 {
        match &message.kind {
            _ if message.term != self.term => 0,
            Kind::AppendEntriesReply { .. } | Kind::HeartbeatReply => self.received,
            kind => kind.leader_commit().map_or(0, |_| self.begun),
        }
    }
}

/// Returns waiting messages in the protocol's form.
pub fn report_all<E>(messages: &[Outgoing<E>]) -> Vec<protocol::Message> {
    in_order(messages.iter().filter_map(|each| each.reported.clone()).collect())
}

/// Returns messages without duplicates, and by receiver, since a library may send in the random
/// order of a `HashMap`.
fn in_order(mut messages: Vec<protocol::Message>) -> Vec<protocol::Message> {
    messages.sort_by_key(|message| message.to);
    if messages.windows(2).any(|pair| pair[0].to == pair[1].to) {
        let mut seen = BTreeSet::new();
        messages.retain(|message| seen.insert((message.to, message.payload.clone())));
    }
    messages
}

impl<N: Node> World<N> {
    /// Queues a message behind this number of writes.
    pub fn send_after(&mut self, writes: usize, message: &N::Message) {
        self.actions += 1;
        let outgoing = self.outgoing_for(message);
        let Message { to, term, kind, .. } = &outgoing.description;
        if *to == self.setup.id {
            return self.call_after(writes, Callback::Message(outgoing.bytes));
        }
        // A leader's request makes its term and commit index known to others. If it waits for no
        // more than the last sync, it may do so before they are durable, which `reveal` notes.
        match kind.leader_commit() {
            Some(commit) if writes == self.blocking => self.reveal(*term, commit),
            Some(commit) => {
                self.recovery.revealed_commit = self.recovery.revealed_commit.max(commit)
            }
            None => {}
        }
        match writes.checked_sub(1) {
            Some(last) => self.writes[last].messages.push(outgoing),
            None => self.leaving.push(outgoing),
        }
    }

    /// Takes a message out of the unflushed messages of earlier events, or describes it as new.
    fn outgoing_for(&mut self, message: &N::Message) -> Outgoing<N::Entry> {
        let bytes = N::encode(message);
        match self.unflushed.iter().position(|earlier| earlier.bytes == bytes) {
            Some(slot) => self.unflushed.remove(slot),
            None => Outgoing { description: N::describe_message(message), bytes, reported: None },
        }
    }

    /// Translates the messages that the event has made, and sends those that may leave.
    pub fn finish_messages(&mut self, unflushed: &[N::Message], log: &LogView) {
        let mut unflushed = Vec::from_iter(unflushed.iter().map(|it| self.outgoing_for(it)));
        unflushed.retain(|each| each.description.to != self.setup.id);
        let (mut writes, mut leaving) = (mem::take(&mut self.writes), mem::take(&mut self.leaving));
        let waiting = writes.iter_mut().flat_map(|write| &mut write.messages);
        for each in waiting.chain(&mut unflushed).chain(&mut leaving) {
            each.reported
                .get_or_insert_with(|| self.translate(&each.description, &each.bytes, log));
        }
        let mut sent = Vec::with_capacity(leaving.len());
        for Outgoing { description: Message { to, kind, .. }, bytes, reported } in leaving.drain(..)
        {
            if matches!(kind, Kind::InstallSnapshot(_))
                && self.setup.library.snapshot_sent.is_some()
            {
                self.snapshots_to.insert(to);
            }
            self.last_sent.insert(to, bytes);
            sent.extend(reported);
        }
        self.out.messages.extend(in_order(sent));
        (self.writes, self.leaving, self.unflushed) = (writes, leaving, unflushed);
        self.before_compaction = None;
    }

    fn translate(
        &self,
        message: &Message<N::Entry>,
        bytes: &[u8],
        log: &LogView,
    ) -> protocol::Message {
        let (round, mut learners) = (self.rounds.of(message), self.lasting.learners);
        if !self.setup.features.members_on_apply {
            learners |= self.added_learners(log.last_members());
        }
        let mut payload = format!("{round}:{learners}:");
        push_hex(&mut payload, bytes);
        let mut body = self.body_of(message, round, log);
        if let Some(name) = message.name.clone() {
            body = Body::Named { name, body: body.into() };
        }
        // The term 0 means that the message has none. Those about reads then get the sender's term.
        let is_read = matches!(message.kind, Kind::ReadIndex { .. } | Kind::ReadIndexReply { .. });
        let term = if is_read && message.term == 0 { self.rounds.term } else { message.term };
        protocol::Message { from: self.setup.id, to: message.to, term, body, payload }
    }

    fn body_of(&self, message: &Message<N::Entry>, round: u64, log: &LogView) -> Body {
        let committed = message.committed;
        let append = |previous: Position, entries, leader_commit| Body::AppendEntries {
            prev_log_index: previous.index,
            prev_log_term: previous.term,
            entries,
            leader_commit,
            round,
        };
        let accept = |match_index| Body::AppendEntriesReply { success: true, match_index, round };
        let other = |kind: &str, fields| Body::Other { kind: kind.into(), fields };
        match message.variant {
            Some(Variant::TermlessHeartbeat) => return other(TERMLESS_HEARTBEAT, json!({})),
            Some(Variant::LastEntryReply(Position { index, term })) => {
                let fields = json!({"success": true, "match_index": index, "last_log_term": term, "round": round});
                return other("AppendEntriesReply", fields);
            }
            None => {}
        }
        match message.kind {
            Kind::RequestVote { index: last_log_index, log_term: last_log_term, by_transfer } => {
                Body::RequestVote { last_log_index, last_log_term, by_transfer, committed }
            }
            Kind::RequestVoteReply { rejected } => {
                Body::RequestVoteReply { vote_granted: !rejected, committed }
            }
            Kind::PreVote { index, log_term } => {
                Body::PreVote { last_log_index: index, last_log_term: log_term, committed }
            }
            Kind::PreVoteReply { rejected } => {
                Body::PreVoteReply { vote_granted: !rejected, committed }
            }
            Kind::AppendEntries { index, log_term, ref entries, commit } => {
                let previous = Position { index, term: log_term };
                append(previous, self.report_entries(index, entries, log), commit)
            }
            Kind::Heartbeat { commit } => append(Position::default(), Vec::new(), commit),
            Kind::AppendEntriesReply { rejected: true, .. } => {
                Body::AppendEntriesReply { success: false, match_index: 0, round }
            }
            Kind::AppendEntriesReply { index, .. } => accept(index),
            Kind::HeartbeatReply => accept(0),
            Kind::InstallSnapshot(ref snapshot) => Body::InstallSnapshot {
                last_included_index: snapshot.index,
                last_included_term: snapshot.term,
                members: self.setup.library.has_membership().then(|| snapshot.members.clone()),
                round,
            },
            Kind::TimeoutNow => Body::TimeoutNow,
            Kind::ReadIndex { read: id } => match id % READ_ID_STEP {
                origin if origin == self.setup.id => Body::ReadIndex { id },
                origin => other("raft.RelayedReadIndex", json!({"id": id, "origin": origin})),
            },
            Kind::ReadIndexReply { read: id, index } => Body::ReadIndexReply { id, index },
            Kind::Forwarded => other(FORWARDED, json!({})),
            Kind::Other => other("Other", json!({})),
        }
    }

    /// Returns the entries that follow the index `previous`, in the protocol's form.
    fn report_entries(
        &self,
        previous: u64,
        entries: &[N::Entry],
        log: &LogView,
    ) -> Vec<protocol::Entry> {
        let earlier = self.before_compaction.as_ref().filter(|_| previous < log.base().index);
        let mut members = earlier.unwrap_or(log).members_at(previous).clone();
        entries
            .iter()
            .map(|entry| N::describe_entry(entry, &members).report(&mut members))
            .collect()
    }
}

/// Returns the round, the known learners and the encoded message in a payload.
fn parse(payload: &str) -> Option<(u64, u64, Vec<u8>)> {
    let mut parts = payload.splitn(3, ':');
    Some((parts.next()?.parse().ok()?, parts.next()?.parse().ok()?, from_hex(parts.next()?)?))
}

/// Returns the message in a payload as JSON data: its fields if it is JSON, and else its bytes.
pub fn readable(payload: &str) -> serde_json::Value {
    let bytes = parse(payload).map(|(_, _, bytes)| bytes).unwrap_or_default();
    serde_json::from_slice(&bytes).unwrap_or_else(|_| bytes.into())
}

impl<N: Node> Server<N> {
    /// Passes the message in a payload to the node.
    pub fn deliver(&mut self, from: Id, payload: &str) {
        let Some((round, learners, bytes)) = parse(payload) else {
            adapter_error("the payload is not from this adapter")
        };
        let message = N::decode(&bytes);
        self.world().lasting.learners |= learners;
        if self.node.is_none() {
            self.join();
        }
        let Message { term, kind, .. } = N::describe_message(&message);
        if let Kind::ReadIndex { .. } = kind {
            self.begin_round();
        }
        self.act(|node| node.step(from, message));
        if round > 0 && kind.leader_commit().is_some() && term == self.status().term {
            let rounds = &mut self.world().rounds;
            rounds.track(term);
            rounds.received = rounds.received.max(round);
        }
    }

    /// Begins a round for a new read. A non-leader only notes that it has had a read.
    pub fn begin_round(&self) {
        let leads = self.leads();
        let begun = &mut self.world().rounds.begun;
        *begun += u64::from(leads || *begun == 0);
    }

    /// Tells the library how sending a snapshot to a peer has ended.
    pub fn report_snapshot(&mut self, peer: Id, succeeded: bool) {
        let is_awaited = self.world().snapshots_to.remove(&peer);
        let Some(report) = self.library().snapshot_sent.filter(|_| is_awaited) else { return };
        // The peer may refuse a snapshot that does not name it.
        if self.library().has_membership() && !self.host.disk().snapshot.members.has(peer) {
            let base = self.host.disk().base();
            self.compact(base.index);
        }
        self.act(|node| report(node, peer, succeeded));
    }
}
