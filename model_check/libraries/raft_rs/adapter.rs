//! The adapter for raft-rs, the crate `raft`: an application around the library's `RawNode`,
//! through which the checker raft-ref drives the library and compares it with the rules of Raft.
//!
//! raft-ref sends one event at a time to one server, such as a timeout, a message or a restart. The
//! adapter turns the event into calls of the public API, and answers with the server's effects and
//! its new state. There is no real clock, network or disk. The module `protocol`, which the build
//! adds, implements this exchange.

mod fingerprint;
mod members;
mod messages;
mod protocol;
mod reads;
mod ready;
mod settings;
mod storage;

use protocol::*;
use raft::eraftpb::{self, MessageType::*};
use raft::{Progress, RawNode, SnapshotStatus, StateRole, INVALID_ID};
use reads::PendingReads;
use settings::{Settings, CAMPAIGN_TICKS, ELECTION_TICKS, HEARTBEAT_TICKS};
use std::collections::{BTreeSet, VecDeque};
use storage::{Image, LogView, Store};

fn main() -> std::io::Result<()> {
    serve::<Peer>()
}

/// One server: a `RawNode`, and the application around it.
struct Peer {
    node: RawNode<Store>,
    settings: Settings,
    /// The content of the disk, which survives a crash.
    durable: Image,
    /// The writes that wait for the disk, the oldest first.
    writes: VecDeque<ready::Write>,
    /// The committed entries that wait for the apply thread.
    backlog: VecDeque<eraftpb::Entry>,
    reads: PendingReads,
    /// The current round: a counter that rises with each read at this leader in its term.
    /// Heartbeats carry it and replies echo it, which shows that a reply was sent after a read
    /// began.
    round: u64,
    /// The round of the message that is being handled, for its answer.
    received_round: u64,
    /// The last round whose lease has expired. Only lease reads use it.
    expired_round: u64,
    /// The last round before the latest quorum check. Only lease reads use it.
    checked_round: u64,
    /// The messages of the next `Ready`, each with its description from when it was made.
    unsent: Vec<(eraftpb::Message, Message)>,
    /// The outputs of the current event.
    effects: Effects,
}

impl Server for Peer {
    type Settings = Settings;

    fn configure(init: &mut Init) -> Result<(About, Settings), String> {
        Settings::read(init).map(|settings| (settings.about(), settings))
    }

    fn new(id: Id, settings: &Settings, snapshot: Position) -> Self {
        let members = Members { voters: settings.voters.clone(), ..Members::default() };
        let base = if snapshot.index > 0 { snapshot } else { Position::default() };
        let log_view = LogView::after(base, members).into();
        let mut disk = Image { log_view, ..Image::default() };
        (disk.hard_state.term, disk.hard_state.commit) = (snapshot.term, snapshot.index);
        Self::start(id, settings, disk, snapshot.index)
    }

    fn handle(&mut self, event: Event) -> Effects {
        let (term, leads) = (self.node.raft.term, self.leads());
        match event {
            Event::ElectionTimeout if !leads => self.tick_at(CAMPAIGN_TICKS),
            Event::ContactLost if !leads => self.node.raft.election_elapsed = ELECTION_TICKS,
            Event::HeartbeatTimeout if leads => self.heartbeat(),
            Event::QuorumCheck | Event::TransferTimeout if leads => self.leader_timeout(),
            Event::LeaseExpired { round } if leads => self.expire_lease(round),
            Event::Transfer { target } => self.node.transfer_leader(target),
            Event::Change { members } if leads => self.change(&members),
            Event::Propose { command } => self.propose(command),
            Event::Read { read } => self.read(read),
            Event::Deliver { payload, .. } => self.deliver(&payload),
            Event::Compact { index } => self.compact(index),
            Event::Persist if self.writes.is_empty() => self.process_ready(),
            Event::Persist => self.complete_write(),
            Event::ApplyTurn => self.apply_next(),
            Event::Restart => self.restart(),
            _ => {}
        }
        if self.node.raft.term != term {
            (self.round, self.expired_round, self.checked_round) = (0, 0, 0);
        }
        self.process_readies();
        self.effects.read_ready = self.reads.answer(self.node.store().applied, &self.node.raft);
        std::mem::take(&mut self.effects)
    }

    fn state(&self) -> State {
        let raft = &self.node.raft;
        let with_members = self.settings.has("members");
        let describe = |image: &Image| {
            LogView::clone(&image.log_view).describe(&image.hard_state, with_members)
        };
        let writes = self.writes.iter().map(|write| PendingWrite {
            durable: describe(&write.image),
            messages: write.messages.clone(),
        });
        let stored = self.in_memory().describe(&raft.hard_state(), with_members);
        let batch = self.is_batching().then(|| PendingWrite {
            durable: stored.clone(),
            messages: messages::for_others(self.unsent.iter().map(|(_, m)| m.clone())),
        });
        let role = match raft.state {
            StateRole::Follower => Role::Follower,
            StateRole::PreCandidate => Role::PreCandidate,
            StateRole::Candidate => Role::Candidate,
            StateRole::Leader => Role::Leader,
        };
        let follows = role == Role::Follower && raft.leader_id != INVALID_ID;
        State {
            stored,
            role,
            commit_index: raft.raft_log.committed,
            disk: Disk { durable: describe(&self.durable), writes: writes.chain(batch).collect() },
            in_contact: follows && raft.election_elapsed < ELECTION_TICKS,
            transferee: raft.lead_transferee,
            reads: Reads {
                pending: self.reads.numbers(),
                round: self.round,
                expired: self.expired_round,
            },
            members: Members::of(&raft.prs().conf().to_conf_state()),
            backlog: self.backlog.len(),
            skips_pre_vote: self.settings.has("pre_vote") && !raft.pre_vote,
            ..State::default()
        }
    }

    fn fingerprint(&self) -> String {
        self.digest().to_string()
    }
}

// An error of `propose_conf_change` or `step` is a refusal, which Raft always allows.
impl Peer {
    /// Starts a server from the content of a disk, with its state machine at the index `applied`.
    fn start(id: Id, settings: &Settings, durable: Image, applied: u64) -> Self {
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let node = Store::load(durable.clone(), applied, settings.has("auto_leave"))
            .and_then(|store| RawNode::new(&settings.config(id, applied), store, &logger));
        Self {
            node: node.expect("a server that starts from its disk"),
            settings: settings.clone(),
            durable,
            writes: VecDeque::new(),
            backlog: VecDeque::new(),
            reads: PendingReads::default(),
            round: 0,
            received_round: 0,
            expired_round: 0,
            checked_round: 0,
            unsent: Vec::new(),
            effects: Effects::default(),
        }
    }

    /// Crashes the server, and starts it from its disk. The state machine is durable, but never
    /// ahead of the durable commit index, as the library demands.
    fn restart(&mut self) {
        let applied = self.node.store().applied.min(self.durable.hard_state.commit);
        let started = Self::start(self.node.raft.id, &self.settings, self.durable.clone(), applied);
        *self = Self { reads: self.reads.after_restart(), ..started };
    }

    fn leads(&self) -> bool {
        self.node.raft.state == StateRole::Leader
    }

    /// Returns the log as the node sees it: the stored log, with the changes that no `Ready` has
    /// handed out yet.
    fn in_memory(&self) -> LogView {
        let unstable = &self.node.raft.raft_log.unstable;
        let received = unstable.snapshot.as_ref().and_then(LogView::of);
        let mut log = received.unwrap_or_else(|| LogView::clone(&self.node.store().log_view));
        if !unstable.entries.is_empty() {
            log.write(unstable.offset, &unstable.entries);
        }
        log
    }

    /// Sets the election timer to `elapsed` ticks, and ticks once.
    fn tick_at(&mut self, elapsed: usize) {
        self.node.raft.election_elapsed = elapsed;
        self.node.tick();
    }

    /// Fires the heartbeat timer, after ending the leader's wait for unanswered snapshots.
    fn heartbeat(&mut self) {
        self.round += u64::from(self.settings.has("lease_reads"));
        // A snapshot that was sent in full may still be lost, so either report is true.
        let is_sent = self.settings.uses_alternative_api(self.node.raft.id);
        let status = if is_sent { SnapshotStatus::Finish } else { SnapshotStatus::Failure };
        for peer in self.followers(|_| true) {
            self.node.report_snapshot(peer, status);
        }
        for _ in self.node.raft.heartbeat_elapsed()..HEARTBEAT_TICKS {
            self.tick_at(0);
        }
    }

    /// Fires a leader's election timer, which checks the quorum and ends a transfer. Silent
    /// followers are first reported as unreachable, as a transport would have done by then.
    fn leader_timeout(&mut self) {
        for peer in self.followers(|progress| !progress.recent_active) {
            self.node.report_unreachable(peer);
        }
        if self.settings.has("lease_reads") {
            self.checked_round = self.round;
        }
        self.tick_at(ELECTION_TICKS);
    }

    /// Lets the read lease from `round` run out. The library has no timer for a lease, but one
    /// quorum check falls into that time.
    fn expire_lease(&mut self, round: u64) {
        self.expired_round = round;
        if self.checked_round < round {
            self.leader_timeout();
        }
    }

    /// Returns the other servers whose replication progress matches.
    fn followers(&self, matches: fn(&Progress) -> bool) -> BTreeSet<Id> {
        let raft = &self.node.raft;
        let found = raft.prs().iter().filter(|(&id, progress)| id != raft.id && matches(progress));
        found.map(|(&id, _)| id).collect()
    }

    /// Submits a client's command, and reports whether it was accepted or refused. The library
    /// returns no index. As in its example five_mem_node, a command is at the next index if the log
    /// has grown.
    fn propose(&mut self, command: String) {
        let (index, term) = (self.node.raft.raft_log.last_index() + 1, self.node.raft.term);
        let result = self.node.propose(Vec::new(), command.clone().into());
        if result == Err(raft::Error::ProposalDropped) {
            self.effects.answers.push(Answer::Refused { command });
        } else if result.is_ok() && self.node.raft.raft_log.last_index() >= index {
            self.effects.answers.push(Answer::Accepted { command, index, term });
        }
        self.effects.redirect = optional_id(self.node.raft.leader_id).filter(|_| !self.leads());
    }

    /// Proposes the configuration `new`, if one entry can express the change.
    fn change(&mut self, new: &Members) {
        let latest = self.in_memory().members_at(u64::MAX);
        let Some(mut change) = latest.change_to(new, self.settings.has("auto_leave")) else {
            return;
        };
        if self.settings.uses_alternative_api(self.node.raft.id) {
            if let Some(single) = members::as_v1(&change) {
                let _ = self.node.propose_conf_change(new.context(), single);
                return;
            }
            if change.changes.len() > 1 && self.settings.has("auto_leave") {
                change.transition = eraftpb::ConfChangeTransition::Auto;
            }
        }
        let _ = self.node.propose_conf_change(new.context(), change);
    }

    /// Begins a linearizable read, which raft-ref knows by `number`.
    fn read(&mut self, number: u64) {
        let (raft, leads) = (&self.node.raft, self.leads());
        if leads || self.settings.has("follower_reads") {
            self.round += u64::from(leads);
            let context = self.reads.begin(raft.id, number, !leads && raft.leader_id != INVALID_ID);
            self.node.read_index(context);
        }
    }

    /// Decodes a message, and passes it to the node.
    fn deliver(&mut self, payload: &str) {
        let (round, mut message) = messages::decode(payload).expect("a payload of this adapter");
        self.received_round = round;
        match message.msg_type {
            MsgReadIndex if self.leads() => self.round += 1,
            MsgRequestPreVote | MsgRequestPreVoteResponse if self.settings.has("strip") => {
                message.commit = 0;
            }
            _ => {}
        }
        let _ = self.node.step(message);
    }
}

/// Returns `id`, or `None` for the library's placeholder for no server.
fn optional_id(id: Id) -> Option<Id> {
    (id != INVALID_ID).then_some(id)
}
