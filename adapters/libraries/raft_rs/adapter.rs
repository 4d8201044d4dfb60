//! The adapter for raft-rs, the crate `raft`: an application around the library's `RawNode`,
//! through which the checker raft-ref drives the library and compares it with the rules of Raft.
//!
//! raft-ref sends one event at a time to one server, such as a timeout, a message or a restart. The
//! adapter turns the event into calls of the public API, and answers with the server's effects and
//! its new state. There is no real clock, network or disk. The kit, which the build adds,
//! implements this exchange.
//!
//! The adapter also checks *promises*: what the library's documentation guarantees beyond the rules
//! of Raft. `promises.rs` declares them, and `require!` records a broken one for the answer.

#[macro_use]
mod promises;

mod calls;
mod check_elections;
mod check_messages;
mod check_ready;
mod check_replication;
mod check_requests;
mod disable_proposal_forwarding;
mod events;
mod faults;
mod fingerprint;
mod max_apply_unpersisted_log_limit;
mod members;
mod messages;
mod model_log;
mod model_members;
mod model_node;
mod model_replication;
mod models;
mod odd_requests;
mod read_errors;
mod reads;
mod ready;
mod settings;
mod split_writes;
mod storage;
mod timers;

use calls::Call;
use protobuf::Message as _;
use raft::eraftpb::{self, MessageType::*};
use raft::{Config, INVALID_ID, Progress, RawNode, StateRole};
use raft_ref_kit::parts::LogView;
use raft_ref_kit::protocol::{self, *};
use read_errors::{Armed, ReadErrors};
use reads::PendingReads;
use settings::{ELECTION_TICKS, Settings};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;
use storage::{Image, Store};

fn main() -> std::io::Result<()> {
    serve::<Peer>()
}

/// One server: a `RawNode`, and the application around it.
struct Peer {
    node: RawNode<Store>,
    settings: Rc<Settings>,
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
    /// The size of all windows, if the application has adjusted it. A follower's *window* is the
    /// number of appends that may be in flight to it, the library's `max_inflight_msgs`.
    window: Option<usize>,
    /// Each server with its commit group, while group commit is on.
    groups: Option<Vec<(Id, u64)>>,
    /// What the `Ready`s so far have handed to the application. The next is checked against it.
    handed: check_ready::Handed,
    /// For each follower, the last index of each append that it has not acknowledged.
    in_flight: BTreeMap<Id, VecDeque<u64>>,
    /// The followers in `Probe` that have the whole log, and have answered a heartbeat.
    probed: BTreeMap<Id, check_replication::Probing>,
    /// The bytes of this leader's own entries that no `Ready` has handed out as committed.
    uncommitted_bytes: usize,
    /// Whether time passes tick by tick, so that the counters of the timers must stay exact.
    has_real_ticks: bool,
    /// Whether the node has panicked, or has failed to start, after an error of its storage.
    is_stopped: bool,
    /// The index that the state machine held at the last restart, until it moves on.
    resumed_at: Option<u64>,
    /// The outputs of the current event.
    effects: Effects,
    notes: Vec<String>,
}

impl Server for Peer {
    type Settings = Rc<Settings>;

    /// About how many steps the servers take in a second. It scales the random runs that the
    /// adapter takes by itself.
    const SIMULATION_SPEED: u32 = 130_000;

    fn configure(init: &mut Init) -> Result<(About, Rc<Settings>), String> {
        Settings::read(init).map(|settings| (settings.about(), settings.into()))
    }

    fn new(id: Id, settings: &Rc<Settings>, snapshot: Position) -> Self {
        let members = Members { voters: settings.voters.clone(), ..Members::default() };
        let disk = Image::initial(snapshot, members);
        Self::start(id, settings, disk, snapshot.index, ReadErrors::default())
    }

    fn handle(&mut self, event: Event) -> Effects {
        promises::take_broken(); // left by an event that has panicked
        self.notes.clear();
        // The index at which the state machine has resumed is reported only until that moves on.
        self.resumed_at = self.resumed_at.filter(|&index| index == self.node.store().applied);
        match event {
            Event::Custom { name, argument, .. } if self.read_errors().arm(&name, argument) => {}
            Event::Custom { name, .. } if name == read_errors::START => self.restart(),
            Event::Restart => self.restart(),
            Event::Persist if self.is_stopped => _ = self.store_oldest_write(),
            _ if self.is_stopped => {}
            _ => self.until_stop(|peer| peer.dispatch(event)),
        }
        // The library promises nothing once its storage has failed.
        self.effects.broken = promises::take_broken();
        if self.read_errors().has_error() {
            self.effects.broken.clear();
        }
        std::mem::take(&mut self.effects)
    }

    fn state(&self) -> State {
        let raft = &self.node.raft;
        let with_members = self.settings.has("members");
        let report = |log: &LogView, state: &eraftpb::HardState| {
            log.report(state.term, optional_id(state.vote), with_members)
        };
        let describe = |image: &Image| report(&image.log_view, &image.hard_state);
        let writes = self.writes.iter().map(|write| PendingWrite {
            durable: describe(&write.image),
            messages: write.messages.clone(),
        });
        let stored = report(&self.in_memory(), &raft.hard_state());
        // Changes that wait in the node for the disk's turn count as one more pending write.
        let batch = (!self.is_stopped && self.is_batching()).then(|| PendingWrite {
            durable: stored.clone(),
            messages: messages::by_receiver(self.unsent.iter().map(|(_, m)| m.clone())),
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
            members: self.members(),
            backlog: self.backlog.len(),
            shut_down: self.is_stopped,
            skips_pre_vote: self.settings.has("pre_vote") && !raft.pre_vote,
            due: self.due_events(),
            offered: self.offered_events(),
            ..State::default()
        }
    }

    fn disk_health(&self) -> DiskHealth {
        self.health()
    }

    fn event_notes(&self) -> Vec<String> {
        self.notes.clone()
    }

    fn fingerprint(&self) -> String {
        self.digest().to_string()
    }
}

impl Peer {
    /// Handles an event at a running server.
    fn dispatch(&mut self, event: Event) {
        let (term, leads) = (self.node.raft.term, self.leads());
        match event {
            Event::ElectionTimeout if !leads => self.election_timeout(),
            Event::ContactLost if !leads => self.node.raft.election_elapsed = ELECTION_TICKS,
            Event::HeartbeatTimeout if leads => self.heartbeat(),
            Event::QuorumCheck | Event::TransferTimeout if leads => self.leader_timeout(),
            Event::LeaseExpired { round } if leads => self.expire_lease(round),
            Event::Transfer { target } => {
                self.call(Call::Transfer(target), |node| node.transfer_leader(target))
            }
            Event::Change { members } if leads => self.change(&members),
            Event::Propose { command } => self.propose(command),
            Event::Read { read } => self.read(read),
            Event::Deliver { payload, .. } => self.deliver(&payload),
            Event::Compact { index } => self.compact(index),
            // Without a queued write, the disk's turn is for the work that waits in the node.
            Event::Persist if self.writes.is_empty() => _ = self.process_ready(),
            Event::Persist => self.complete_write(),
            Event::ApplyTurn => self.apply_next(),
            Event::Custom { name, argument, .. } => self.handle_custom(&name, argument),
            _ => {}
        }
        if self.node.raft.term != term {
            (self.round, self.expired_round, self.checked_round) = (0, 0, 0);
        }
        self.finish_event();
    }

    /// Does the work that the node has for the application, and checks the node.
    fn finish_event(&mut self) {
        self.process_readies();
        self.check_indexes();
        self.check_status();
        self.effects.read_ready = self.reads.answer(self.node.store().applied, &self.node.raft);
    }

    /// Starts a server from the content of a disk, with its state machine at the index `applied`.
    fn start(
        id: Id,
        settings: &Rc<Settings>,
        durable: Image,
        applied: u64,
        errors: ReadErrors,
    ) -> Self {
        let (application, wanted) = (&settings.application, settings.config(id));
        let mut config = wanted.clone();
        if application.state_machine != "volatile" {
            config.applied = applied;
        }
        // With this setting, the node starts with the defaults, and gets its values by setters
        // below.
        if application.setters {
            Config {
                priority: config.priority,
                batch_append: config.batch_append,
                skip_bcast_commit: config.skip_bcast_commit,
                max_committed_size_per_ready: config.max_committed_size_per_ready,
                ..
            } = Config::default();
            config.check_quorum = settings.has("lease_reads");
        }
        let node = Store::load(durable.clone(), applied, settings.has("auto_leave")).and_then(
            |mut store| {
                store.read_errors = errors.clone();
                errors.during(|| new_node(&config, store))
            },
        );
        let mut node = node.expect("a server that starts from its disk");
        if application.setters {
            node.set_priority(wanted.priority);
            node.set_batch_append(wanted.batch_append);
            node.skip_bcast_commit(wanted.skip_bcast_commit);
            node.raft.set_max_committed_size_per_ready(wanted.max_committed_size_per_ready);
            node.raft.set_check_quorum(wanted.check_quorum);
        }
        let faults = node.mut_store().faults.get_mut();
        faults.fetches_later = application.async_fetch.at(id);
        faults.snapshot_source = application.snapshot_source;
        Self {
            handed: check_ready::Handed::at_start(&node),
            node,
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
            window: None,
            groups: None,
            in_flight: BTreeMap::new(),
            probed: BTreeMap::new(),
            uncommitted_bytes: 0,
            has_real_ticks: false,
            is_stopped: false,
            resumed_at: None,
            effects: Effects::default(),
            notes: Vec::new(),
        }
    }

    /// Crashes the server, and starts it from its disk. The state machine is never ahead of the
    /// durable commit index, as the library demands.
    fn restart(&mut self) {
        let snapshot = self.durable.log_view.base().index;
        let kept = self.node.store().applied.min(self.durable.hard_state.commit).max(snapshot);
        let resumed_at = (self.settings.application.state_machine != "volatile").then_some(kept);
        let start = |peer: &mut Self, errors: ReadErrors| {
            let (id, disk) = (peer.node.raft.id, peer.durable.clone());
            let started =
                Self::start(id, &peer.settings, disk, resumed_at.unwrap_or(snapshot), errors);
            *peer = Self { reads: peer.reads.after_restart(), resumed_at, ..started };
        };
        // `Armed` has the read errors that raft-ref has ordered and that are still to come. They
        // survive the crash, and may make the start panic, which leaves no node to report on. So
        // the server first starts without them. If any are armed, it starts again with them; should
        // that fail, the first node stays, stopped, and shows the content of the disk.
        let armed = self.read_errors().armed();
        start(self, ReadErrors::default());
        self.node.mut_store().read_errors = ReadErrors::new(armed);
        self.until_stop(|peer| {
            if armed != Armed::default() {
                start(peer, peer.read_errors().clone());
            }
            peer.finish_event();
        });
    }

    fn config(&self) -> &Config {
        self.settings.config(self.node.raft.id)
    }

    /// Returns the members that the node uses.
    fn members(&self) -> Members {
        members::of(&self.node.raft.prs().conf().to_conf_state())
    }

    fn leads(&self) -> bool {
        self.node.raft.state == StateRole::Leader
    }

    /// Returns the log as the node sees it: the stored log, with the changes that no `Ready` has
    /// handed out yet.
    fn in_memory(&self) -> LogView {
        let unstable = &self.node.raft.raft_log.unstable;
        let received = unstable.snapshot.as_ref().and_then(storage::log_after);
        let mut log = received.unwrap_or_else(|| self.node.store().log_view.clone());
        if !unstable.entries.is_empty() {
            storage::write(&mut log, unstable.offset, &unstable.entries);
        }
        log
    }

    /// Returns the other servers whose replication progress matches.
    fn followers(&self, matches: fn(&Progress) -> bool) -> BTreeSet<Id> {
        let raft = &self.node.raft;
        let found = raft.prs().iter().filter(|&(&id, progress)| id != raft.id && matches(progress));
        found.map(|(&id, _)| id).collect()
    }

    /// Submits a client's command, and reports whether it was accepted or refused. The library
    /// returns no index. As in its example five_mem_node, a command is at the next index if the log
    /// has grown.
    fn propose(&mut self, command: String) {
        let (index, term) = (self.node.raft.raft_log.last_index() + 1, self.node.raft.term);
        let data = command.as_bytes();
        let result = self
            .submit(Call::Propose, data.len(), &mut |node| node.propose(Vec::new(), data.to_vec()));
        if result == Err(raft::Error::ProposalDropped) {
            self.effects.answers.push(Answer::Refused { command });
        } else if result.is_ok() && self.node.raft.raft_log.last_index() >= index {
            self.effects.answers.push(Answer::Accepted { command, index, term });
        }
        self.effects.redirect = optional_id(self.node.raft.leader_id).filter(|_| !self.leads());
    }

    /// Proposes the configuration `new`, if one entry can express the change.
    fn change(&mut self, new: &Members) {
        let (log, auto_leave) = (self.in_memory(), self.settings.has("auto_leave"));
        if let Some(change) = members::proposal(log.last_members(), new, auto_leave) {
            self.propose_change(new, change);
        }
    }

    /// Proposes a change that leads to the configuration `new`, and checks whether it is appended.
    fn propose_change(&mut self, new: &Members, mut change: eraftpb::ConfChangeV2) {
        let is_v1 = self.settings.application.conf_change_v1.at(self.node.raft.id);
        let single = members::as_v1(&change).filter(|_| is_v1);
        if is_v1 && change.changes.len() > 1 && self.settings.has("auto_leave") {
            change.transition = eraftpb::ConfChangeTransition::Auto;
        }
        let size = single.as_ref().map_or(change.compute_size(), |single| single.compute_size());
        let (is_free, is_joint) =
            (!self.node.raft.has_pending_conf(), !self.members().outgoing.is_empty());
        // The library must accept it if no change is pending, and it is empty exactly if it leaves
        // a joint configuration. Otherwise it appends an empty entry instead.
        let fits = is_free && is_joint == change.changes.is_empty();
        let enters_empty = change.changes.is_empty() && change.enter_joint().is_some();
        let result = self.submit(Call::Propose, size as usize, &mut |node| match &single {
            Some(single) => node.propose_conf_change(members::context(new), single.clone()),
            None => node.propose_conf_change(members::context(new), change.clone()),
        });
        if let (Ok(()), Some(entry)) = (result, self.node.raft.raft_log.unstable_entries().last()) {
            let (index, is_change) = (entry.index, storage::is_change(entry));
            if enters_empty && is_free {
                let is_unfit = is_change && is_joint;
                return require!(EMPTY_CHANGE, !is_unfit, "change {index} enters a second one");
            }
            require!(ONE_CHANGE, is_change || !fits, "change {index} becomes an empty entry");
            require!(ONE_CHANGE, !is_change || fits, "change {index} is appended");
        }
    }

    /// Begins a linearizable read, which raft-ref knows by `number`.
    fn read(&mut self, number: u64) {
        let (raft, leads) = (&self.node.raft, self.leads());
        if leads || self.settings.has("follower_reads") {
            self.round += u64::from(leads);
            let context = self.reads.begin(raft.id, number, !leads && raft.leader_id != INVALID_ID);
            self.call(Call::Read, |node| node.read_index(context));
        }
    }

    /// Decodes a message, and passes it to the node.
    fn deliver(&mut self, payload: &str) {
        let (round, mut message) = messages::decode(payload).expect("a payload of this adapter");
        self.received_round = round;
        match message.msg_type {
            MsgReadIndex if self.leads() => self.round += 1,
            // The switch `strip` removes the commit index that these messages carry.
            MsgRequestPreVote | MsgRequestPreVoteResponse if self.settings.has("strip") => {
                message.commit = 0;
            }
            _ => {}
        }
        let is_snapshot = message.msg_type == MsgSnapshot;
        self.step(message);
        if is_snapshot {
            self.configure_members();
        }
    }
}

/// Returns a node that logs nothing.
fn new_node(config: &Config, store: Store) -> raft::Result<RawNode<Store>> {
    RawNode::new(config, store, &slog::Logger::root(slog::Discard, slog::o!()))
}

/// Returns `id`, or `None` for the library's placeholder for no server.
fn optional_id(id: Id) -> Option<Id> {
    (id != INVALID_ID).then_some(id)
}
