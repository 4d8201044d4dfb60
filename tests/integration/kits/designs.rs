//! The example Raft with the designs of other libraries. The arguments name designs and mistakes.

use super::example::{Append, Body, Config, Entry, Message, Position, Raft, Role};
use super::variants::has;
use super::{Features, Host, Id, Kind, Library, Settings, Timer, kit};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

/// The command that adds server 3.
const ADDITION: &[u8] = b"addition";
/// Counts the nodes that were started and not stopped.
static RUNNING: AtomicU64 = AtomicU64::new(0);
/// Outlives a reset, like a pool of messages.
static HAS_ASKED_FOR_VOTES: AtomicBool = AtomicBool::new(false);

#[derive(Serialize, Deserialize)]
pub enum Wire {
    Plain { message: Message, entries: Option<Vec<Entry>> },
    Beat { to: Id },
    BeatReply { to: Id },
    LastEntry { to: Id, term: u64, last: Position, rejected: bool },
}

pub struct Node {
    host: Host<Self>,
    raft: Raft,
    queue: VecDeque<Entry>,
    waits: bool,
}

impl Node {
    fn position(&self, index: u64) -> Position {
        let entry = index.checked_sub(1).and_then(|i| self.raft.log.get(i as usize));
        Position { term: entry.map_or(0, |entry| entry.term), index }
    }

    fn last(&self) -> Position {
        self.position(self.raft.log.len() as u64)
    }

    fn flush(&mut self) -> bool {
        let Some(ready) = self.raft.take_ready() else { return false };
        self.host.save_state(ready.term, ready.vote, 0);
        self.host.save_entries(ready.entries);
        if !has("no-sync") {
            self.host.sync();
        }
        self.host.send(ready.messages.into_iter().map(|message| self.on_wire(message)));
        self.commit(ready.committed);
        true
    }

    fn on_wire(&self, message: Message) -> Wire {
        let Message { to, term, .. } = message;
        if has("no-flag") && matches!(message.body, Body::AppendReply { .. }) {
            let last = self.last();
            let last = if has("claims-the-term") { Position { term, ..last } } else { last };
            let rejected = matches!(message.body, Body::AppendReply { rejected: true, .. });
            let rejected = rejected && has("flag-by-request");
            return Wire::LastEntry { to, term, last, rejected };
        }
        let is_pooled = has("pooled") && HAS_ASKED_FOR_VOTES.swap(true, Relaxed);
        Wire::Plain { message, entries: is_pooled.then(Vec::new) }
    }

    fn commit(&mut self, entries: Vec<Entry>) {
        match entries[..] {
            // A snapshot stands in for entry 2.
            [Entry { index: 2, term, .. }] if has("snapshots") => {
                let snapshot = kit::Snapshot::new(2, term, self.host.machine().members);
                self.host.save_compaction(snapshot.clone(), 2);
                self.host.restore(snapshot);
            }
            _ if has("queue") => self.queue.extend(entries),
            _ => self.host.apply(entries),
        }
        if self.waits {
            self.host.clone().wait_for_apply(self);
        }
    }

    fn apply_next(&mut self) {
        let entry = self.queue.pop_front().unwrap();
        if entry.index > self.host.machine().index || has("cancels-nothing") {
            self.host.apply([entry]);
        }
    }

    fn take(&mut self, from: Id, message: Message) {
        let (term, body) = (message.term, message.body.clone());
        self.raft.step(from, message);
        let Body::Append(Append { previous, .. }) = body else { return };
        let held = self.position(previous.index);
        if has("truncates") && term == self.raft.term && held.term != 0 && held != previous {
            self.raft.log.truncate(previous.index as usize - 1 - usize::from(has("one-more")));
        }
    }

    fn stop(&mut self) {
        RUNNING.fetch_sub(1, Relaxed);
        self.host.save_state(99, None, 0);
        self.host.clone().wait_for_apply(self);
        panic!("the node is broken");
    }
}

impl kit::Node for Node {
    type Message = Wire;
    type Entry = Entry;
    type Config = (Config, bool);

    fn library() -> Library<Self> {
        let mut library = Library::<Self>::new("design")
            .flush(Self::flush)
            .fingerprint(|node| format!("{:?} {:?}", node.raft, node.queue))
            .campaign(|node| node.timeout(Timer::Election))
            .propose_batch(|node, batch| {
                for proposal in batch {
                    if let kit::Proposal::Command(command) = proposal {
                        node.raft.propose(command);
                    }
                }
            });
        let add_learner = |node: &mut Self, _| _ = node.raft.propose(ADDITION.into());
        for word in std::env::args() {
            library = match word.as_str() {
                "stop" => library.stop(Self::stop),
                "last-index" => library.last_index(|node| node.last().index),
                "only-backlog" => library.backlog(|node| node.queue.len()),
                "queue" => library.backlog(|node| node.queue.len()).apply_next(Self::apply_next),
                "force" => library.force_election(|node| node.raft.campaign()),
                "learners" => library.joint(|_, _| {}, |_| {}).change_learner(add_learner),
                "only-learners" => library.change_learner(add_learner),
                "declines-voters" => library.joint(|_, _| {}, |_| {}).change(|_, _| {}),
                "snapshots" => library.compact(|_, _, _| {}),
                "empty-commands" => library.empty_commands(),
                _ => library,
            };
        }
        library
    }

    fn configure(settings: &mut Settings) -> (Self::Config, Features) {
        let (config, features) = super::Node::configure(settings);
        let lags = settings.declare("lags", false, [true]).get();
        let (pre_vote, applies_at_once) = (has("pre-vote"), has("at-once"));
        let waits = has("waits") || has("waits-by-default") && !lags;
        let Features { no_op, new_clusters_only, .. } = features;
        let plain = Features::default();
        ((config, waits), Features { no_op, new_clusters_only, pre_vote, applies_at_once, ..plain })
    }

    fn start(host: Host<Self>, &(config, waits): &Self::Config) -> Self {
        assert!(RUNNING.fetch_add(1, Relaxed) < 12 || !has("goroutine"), "too many goroutines");
        let disk = host.disk();
        let (voters, log) = (disk.snapshot.members.voters.clone(), disk.entries(..).to_vec());
        let raft = Raft::new(config, voters, disk.term, disk.vote, log);
        Self { host, raft, queue: VecDeque::new(), waits }
    }

    fn step(&mut self, from: Id, message: Wire) {
        match message {
            Wire::Plain { message, .. } => self.take(from, message),
            Wire::Beat { to } => {
                if self.raft.role == Role::Follower {
                    let named = if has("names-another") { 6 - from - to } else { from };
                    self.raft.leader = Some(named);
                }
                self.host.send([Wire::BeatReply { to: from }]);
            }
            Wire::BeatReply { .. } if self.raft.role == Role::Leader => self.raft.replicate(),
            Wire::BeatReply { .. } => {}
            Wire::LastEntry { to, term, last, .. } => {
                let rejected = self.position(last.index) != last && !has("trusts-replies");
                let body = Body::AppendReply { rejected, index: last.index };
                self.raft.step(from, Message { to, term, body });
            }
        }
    }

    fn timeout(&mut self, timer: Timer) {
        let is_heartbeat = timer == Timer::Heartbeat;
        if timer == Timer::Election && self.raft.role != Role::Leader {
            self.raft.campaign();
        }
        let peers = self.raft.voters.iter().copied().filter(|&id| id != self.host.id());
        let peers = Vec::from_iter(peers).into_iter();
        if has("termless") && (is_heartbeat || has("candidate-beats")) {
            self.host.send(peers.map(|to| Wire::Beat { to }));
        } else if has("probes") && is_heartbeat {
            let (term, commit) = (self.raft.term, self.raft.commit);
            let body = Body::Append(Append { previous: self.last(), entries: Vec::new(), commit });
            self.host.send(peers.map(|to| self.on_wire(Message { to, term, body: body.clone() })));
            self.raft.replicate();
        } else if is_heartbeat {
            self.raft.replicate();
        }
    }

    fn propose(&mut self, command: Vec<u8>) -> bool {
        self.raft.propose(command)
    }

    fn status(&self) -> kit::Status {
        let Raft { role, term, vote, commit, leader, .. } = self.raft;
        let role = match role {
            Role::Follower => kit::Role::Follower,
            Role::Candidate => kit::Role::Candidate,
            Role::Leader => kit::Role::Leader,
        };
        kit::Status { role, term, vote, commit, leader }
    }

    fn describe_message(message: &Wire) -> kit::Message<Entry> {
        match *message {
            Wire::Beat { to } if has("as-heartbeat") => {
                kit::Message::new(to, 0, Kind::Heartbeat { commit: 0 })
            }
            Wire::Beat { to } => kit::Message::termless_heartbeat(to),
            Wire::BeatReply { to } => kit::Message::new(to, 0, Kind::Forwarded),
            Wire::LastEntry { to, term, .. } if has("as-rejection") => {
                kit::Message::new(to, term, Kind::AppendEntriesReply { rejected: true, index: 0 })
            }
            Wire::LastEntry { to, term, last: Position { index, .. }, rejected }
                if has("as-success") || has("flag-by-request") =>
            {
                kit::Message::new(to, term, Kind::AppendEntriesReply { rejected, index })
            }
            Wire::LastEntry { to, term, last, .. } => {
                kit::Message::last_entry_reply(to, term, last.index, last.term)
            }
            Wire::Plain { ref message, .. } => {
                super::Node::describe_message(&mistranslated(message.clone()))
            }
        }
    }

    fn describe_entry(entry: &Entry, before: &kit::Members) -> kit::Entry {
        if has("no-op-with-command") && entry.command.is_empty() {
            return kit::Entry::command(entry.index, entry.term, "internal");
        }
        if entry.command != ADDITION {
            return super::Node::describe_entry(entry, before);
        }
        let mut members = before.clone().with(3, kit::Suffrage::Learner);
        if has("swaps-voters") {
            members = kit::Members { voters: [1, 3].into(), ..Default::default() };
        }
        kit::Entry::change(entry.index, entry.term, members)
    }

    fn encode(message: &Wire) -> Vec<u8> {
        kit::to_json(message)
    }

    fn decode(bytes: &[u8]) -> Wire {
        kit::from_json(bytes)
    }
}

fn mistranslated(mut message: Message) -> Message {
    match &mut message.body {
        Body::VoteReply { rejected } if has("inverted-vote") => *rejected = !*rejected,
        Body::Vote { last } if has("next-in-vote") => last.index += 1,
        Body::Append(append) if has("next-in-request") => append.previous.index += 1,
        Body::AppendReply { index, .. } if has("next-in-reply") => *index += 1,
        Body::Append(append) if has("no-commit") => append.commit = 0,
        _ => {}
    }
    message
}
