//! Lets raft-ref drive a `RawNode` in each way that the documentation of raft-rs allows.

use protobuf::Message as _;
use raft::{CAMPAIGN_TRANSFER, GetEntriesContext, NO_LIMIT, StateRole, StorageError, prelude::*};
use raft_proto::ConfChangeI;
use raft_ref_kit::{self as kit, Call, Change, Host, Id, Kind, Members, Proposal, Suffrage, Timer};

// The timeouts are far apart, so that each can expire alone.
const HEARTBEAT_TICKS: usize = 100;
const ELECTION_TICKS: usize = 1000;

fn main() -> std::io::Result<()> {
    kit::run::<Node>()
}

/// The choices that the library leaves to the application.
#[derive(Clone, Copy)]
struct App {
    async_writes: bool,
    async_apply: bool,
    auto_leave: bool,
}

struct Node {
    host: Host<Self>,
    raw: RawNode<Store>,
    app: App,
}

impl kit::Node for Node {
    type Message = Message;
    type Entry = Entry;
    type Config = (Config, App);

    fn library() -> kit::Library<Self> {
        let call = Call::<Self>::new;
        let request = call("RequestSnapshot", "a follower asks for a snapshot", |node, _| {
            let _ = node.raw.request_snapshot();
        });
        let resize = call("ResizeInflights", "the windows get a new size", |node, size| {
            for peer in node.host.machine().members.all() {
                node.raw.raft.adjust_max_inflight_msgs(peer, size as usize + 1);
            }
            node.raw.raft.maybe_free_inflight_buffers();
        });
        let busy = call("BusyStorage", "a read of entries or a snapshot must wait", |node, _| {
            node.raw.store().is_busy.set(true);
        });
        kit::Library::new("raft-rs")
            .flush(Self::flush)
            .unflushed(|Self { raw, .. }| {
                let entries = raw.raft.raft_log.unstable_entries();
                (raw.snap().map(describe_snapshot), entries, &raw.raft.msgs)
            })
            .applied(|node, entry| {
                if let Some(change) = change_in(entry) {
                    node.raw.apply_conf_change(&change).unwrap();
                }
            })
            .compact(|node, snapshot, index| {
                if snapshot.index <= node.raw.raft.raft_log.applied {
                    node.host.save_compaction(snapshot, index); // the library reads later entries
                }
            })
            .snapshot_sent(|node, peer, sent| {
                let status = if sent { SnapshotStatus::Finish } else { SnapshotStatus::Failure };
                node.raw.report_snapshot(peer, status);
            })
            .unreachable(|node, peer| node.raw.report_unreachable(peer))
            .read(|node, id| node.raw.read_index(kit::to_json(&id)))
            .change(|node, change| node.propose_change(conf_change(change)))
            .joint(Self::enter_joint, |node| node.propose_change(ConfChangeV2::default()))
            .members(|node| describe_members(&node.raw.raft.prs().conf().to_conf_state()))
            .propose_batch(Self::propose_batch)
            .empty_commands()
            .transfer(|node, to| node.raw.transfer_leader(to), |node| node.raw.raft.lead_transferee)
            .campaign(|node| node.raw.campaign().unwrap())
            .call(request)
            .call(resize.max(3))
            .call(busy.arms())
            .left_out("lease-based reads and group commit")
    }

    fn configure(s: &mut kit::Settings) -> (Self::Config, kit::Features) {
        let message = s.declare("max_size_per_msg", 0, [NO_LIMIT, 24]).wide(NO_LIMIT).get();
        let tail = s.declare("max_uncommitted_size", NO_LIMIT, [NO_LIMIT, 4]).wide(NO_LIMIT).get();
        let per_ready = s.declare("max_committed_size_per_ready", NO_LIMIT, [0, 24]);
        let config = Config {
            max_committed_size_per_ready: per_ready.wide(NO_LIMIT).get(),
            max_uncommitted_size: tail.max(message), // as `validate` demands
            max_size_per_msg: message,
            max_inflight_msgs: s.declare("max_inflight_msgs", 256, [1, 2, 3]).wide(8192).get(),
            check_quorum: s.declare("check_quorum", false, [true]).shared().get(),
            pre_vote: s.declare("pre_vote", false, [true]).get(),
            skip_bcast_commit: s.declare("skip_bcast_commit", false, [false, true]).get(),
            batch_append: s.declare("batch_append", false, [false, true]).get(),
            priority: s.declare("priority", 0, [0, 0, 0, 0, 1, -1]).fixed(0).get(),
            heartbeat_tick: HEARTBEAT_TICKS,
            election_tick: ELECTION_TICKS,
            max_election_tick: ELECTION_TICKS + 1, // leaves no room for randomness
            ..Config::new(s.id())
        };
        let app = App {
            async_writes: s.declare("async_writes", false, [true]).get(),
            async_apply: s.declare("async_apply", false, [true, true]).get(),
            auto_leave: s.declare("auto_leave", false, [true]).shared().get(),
        };
        let features = kit::Features {
            no_op: true,
            pre_vote: config.pre_vote,
            sticky: config.check_quorum,
            check_quorum: config.check_quorum,
            follower_reads: true,
            read_retries: true,
            members_on_apply: true,
            auto_leave: app.auto_leave,
            stops_when_removed: s.declare("stops_when_removed", true, [true, false]).shared().get(),
            ..Default::default()
        };
        ((config, app), features)
    }

    fn start(host: Host<Self>, (config, app): &Self::Config) -> Self {
        let config = Config { applied: host.machine().index, ..config.clone() };
        let store = Store { host: host.clone(), auto_leave: app.auto_leave, is_busy: false.into() };
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        Self { host, raw: RawNode::new(&config, store, &logger).unwrap(), app: *app }
    }

    fn step(&mut self, _from: Id, message: Message) {
        let _ = self.raw.step(message); // it may refuse proposals and unknown peers
    }

    fn timeout(&mut self, timer: Timer) {
        let (elapsed, ticks) = match timer {
            Timer::Election | Timer::Leader => (ELECTION_TICKS - 1, 1),
            Timer::Contact => (ELECTION_TICKS, 0),
            Timer::Heartbeat => (0, HEARTBEAT_TICKS - self.raw.raft.heartbeat_elapsed()),
        };
        self.raw.raft.election_elapsed = elapsed;
        for _ in 0..ticks {
            self.raw.tick();
        }
    }

    fn propose(&mut self, command: Vec<u8>) -> bool {
        self.raw.propose(Vec::new(), command).is_ok()
    }

    fn status(&self) -> kit::Status {
        let raft = &self.raw.raft;
        let role = match raft.state {
            StateRole::Follower => kit::Role::Follower,
            StateRole::PreCandidate => kit::Role::PreCandidate,
            StateRole::Candidate => kit::Role::Candidate,
            StateRole::Leader => kit::Role::Leader,
        };
        let (vote, leader) = (Some(raft.vote), Some(raft.leader_id));
        kit::Status { role, term: raft.term, vote, commit: raft.raft_log.committed, leader }
    }

    fn describe_message(message: &Message) -> kit::Message<Entry> {
        use MessageType::*;
        let Message { to, term, index, log_term, commit, reject: rejected, .. } = *message;
        let (entries, by_transfer) = (&message.entries, message.context == CAMPAIGN_TRANSFER);
        let read = || kit::from_json(&entries[0].data);
        let kind = match message.msg_type {
            MsgRequestVote => Kind::RequestVote { index, log_term, by_transfer },
            MsgRequestVoteResponse => Kind::RequestVoteReply { rejected },
            MsgRequestPreVote => Kind::PreVote { index, log_term },
            MsgRequestPreVoteResponse => Kind::PreVoteReply { rejected },
            MsgAppend => Kind::AppendEntries { index, log_term, entries: entries.to_vec(), commit },
            MsgAppendResponse => Kind::AppendEntriesReply { rejected, index },
            MsgHeartbeat => Kind::Heartbeat { commit },
            MsgHeartbeatResponse => Kind::HeartbeatReply,
            MsgSnapshot => Kind::InstallSnapshot(describe_snapshot(message.get_snapshot())),
            MsgTimeoutNow => Kind::TimeoutNow,
            MsgReadIndex => Kind::ReadIndex { read: read() },
            MsgReadIndexResp => Kind::ReadIndexReply { read: read(), index },
            MsgPropose | MsgTransferLeader => Kind::Forwarded,
            _ => Kind::Other,
        };
        let name = format!("{:?}", message.msg_type);
        kit::Message::new(to, term, kind).name(name).commit(commit, message.commit_term)
    }

    fn describe_entry(entry: &Entry, before: &Members) -> kit::Entry {
        let Some(change) = change_in(entry) else {
            return kit::Entry::command(entry.index, entry.term, entry.get_data());
        };
        let start = match (change.transition, change.changes.len()) {
            (ConfChangeTransition::Auto, 0) => before.leave_joint(),
            (ConfChangeTransition::Auto, 1) => before.clone(),
            _ => before.enter_joint(),
        };
        let after = change.changes.iter().fold(start, |members, step| match step.change_type {
            ConfChangeType::AddNode => members.with(step.node_id, Suffrage::Voter),
            ConfChangeType::AddLearnerNode => members.with(step.node_id, Suffrage::Learner),
            ConfChangeType::RemoveNode => members.with(step.node_id, Suffrage::NonMember),
        });
        kit::Entry::change(entry.index, entry.term, after)
    }

    fn encode(message: &Message) -> Vec<u8> {
        message.write_to_bytes().unwrap()
    }

    fn decode(bytes: &[u8]) -> Message {
        Message::parse_from_bytes(bytes).unwrap()
    }
}

impl Node {
    /// Handles one `Ready`, in the order of the crate's documentation.
    fn flush(&mut self) -> bool {
        if !self.raw.has_ready() {
            return false;
        }
        let (host, mut ready) = (self.host.clone(), self.raw.ready());
        let (number, restored) = (ready.number(), ready.snapshot().get_metadata().index);
        host.send(ready.take_messages());
        for read in ready.read_states() {
            host.read_ready(kit::from_json(&read.request_ctx), read.index);
        }
        if restored > 0 {
            // As in `MemStorage`, a snapshot raises the stored term and commit index with it.
            host.atomically(|| {
                host.save_snapshot(describe_snapshot(ready.snapshot()));
                host.save_state(self.raw.raft.term, self.raw.raft.vote, restored);
            });
            host.restore(describe_snapshot(ready.snapshot()));
            host.wait_for_apply(self); // only entries may be applied late
        }
        self.apply(ready.take_committed_entries());
        host.save_entries(ready.take_entries());
        if let Some(state) = ready.hs() {
            host.save_state(state.term, state.vote, state.commit);
        }
        if self.app.async_writes {
            host.send_after_save(ready.take_persisted_messages());
            self.raw.advance_append_async(ready);
            host.after_save(move |node| node.raw.on_persist_ready(number));
        } else {
            self.sync_and_advance(ready);
        }
        if restored > self.raw.raft.raft_log.applied {
            host.after_save(move |node| node.raw.advance_apply_to(restored));
        }
        true
    }

    fn sync_and_advance(&mut self, mut ready: Ready) {
        if ready.must_sync() {
            self.host.sync();
        }
        self.host.send(ready.take_persisted_messages());
        let advance = if self.app.async_apply { RawNode::advance_append } else { RawNode::advance };
        let mut light = advance(&mut self.raw, ready);
        if let Some(commit) = light.commit_index() {
            self.host.save_state(self.host.disk().term, self.host.disk().vote, commit);
        }
        self.host.send(light.take_messages());
        self.apply(light.take_committed_entries());
        if !self.app.async_apply {
            self.raw.advance_apply();
        }
    }

    fn apply(&mut self, entries: Vec<Entry>) {
        let Some(&Entry { index, .. }) = entries.last() else { return };
        self.host.apply(entries);
        if self.app.async_apply || self.app.async_writes {
            self.host.after_apply(move |node| node.raw.advance_apply_to(index));
        } else {
            self.host.clone().wait_for_apply(self); // `advance` takes them as applied
        }
    }

    fn propose_change(&mut self, change: impl ConfChangeI) {
        let _ = self.raw.propose_conf_change(Vec::new(), change);
    }

    fn enter_joint(&mut self, changes: &[Change]) {
        use ConfChangeTransition::{Explicit, Implicit};
        let transition = if self.app.auto_leave { Implicit } else { Explicit };
        let changes = changes.iter().flat_map(|&it| conf_change(it).into_v2().changes).collect();
        self.propose_change(ConfChangeV2 { transition, changes, ..Default::default() });
    }

    fn propose_batch(&mut self, batch: Vec<Proposal>) {
        use EntryType::{EntryConfChange, EntryNormal};
        let mut message = Message { msg_type: MessageType::MsgPropose, ..Default::default() };
        for proposal in batch {
            let (entry_type, data) = match proposal {
                Proposal::Command(command) => (EntryNormal, Ok(command)),
                Proposal::Change(change) => (EntryConfChange, conf_change(change).write_to_bytes()),
            };
            message.entries.push(Entry { entry_type, data: data.unwrap().into(), ..Entry::new() });
        }
        let _ = self.raw.step(message);
    }
}

/// Reads the host's disk. `MemStorage` will not do: its snapshots assume that apply never lags.
struct Store {
    host: Host<Node>,
    auto_leave: bool,
    is_busy: std::cell::Cell<bool>,
}

impl Store {
    fn conf_state(&self, Members { voters, outgoing, learners }: &Members) -> ConfState {
        ConfState {
            voters_outgoing: outgoing.iter().copied().collect(),
            learners_next: learners.intersection(outgoing).copied().collect(),
            auto_leave: self.auto_leave && !outgoing.is_empty(),
            ..ConfState::from((voters.clone(), learners - outgoing))
        }
    }
}

impl Storage for Store {
    fn initial_state(&self) -> raft::Result<RaftState> {
        let kit::Disk { term, vote, commit, .. } = *self.host.disk();
        let state = HardState { term, vote: vote.unwrap_or(0), commit, ..Default::default() };
        Ok(RaftState::new(state, self.conf_state(&self.host.machine().members)))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        context: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        assert!(high <= self.last_index()? + 1, "the library reads beyond the log");
        if low < self.first_index()? {
            return Err(StorageError::Compacted.into());
        }
        if context.can_async() && self.is_busy.take() {
            self.host.after_save(|node| node.raw.on_entries_fetched(context));
            return Err(StorageError::LogTemporarilyUnavailable.into());
        }
        let mut entries = self.host.disk().entries(low..high).to_vec();
        raft::util::limit_size(&mut entries, max_size.into());
        Ok(entries)
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        let is_old = index < self.first_index()?;
        let error = if is_old { StorageError::Compacted } else { StorageError::Unavailable };
        Ok(self.host.disk().term_at(index).ok_or(error)?)
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.host.disk().base().index + 1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.host.disk().last_index())
    }

    fn snapshot(&self, request_index: u64, _to: Id) -> raft::Result<Snapshot> {
        // A follower may ask for a newer snapshot than the stored one.
        let stored = Some(self.host.disk().snapshot.clone()).filter(|it| it.index >= request_index);
        let kit::Snapshot { index, term, members, .. } = stored.unwrap_or(self.host.machine());
        if self.is_busy.take() || index < request_index {
            return Err(StorageError::SnapshotTemporarilyUnavailable.into());
        }
        let conf_state = Some(self.conf_state(&members)).into();
        let metadata = SnapshotMetadata { index, term, conf_state, ..Default::default() };
        Ok(Snapshot { metadata: Some(metadata).into(), ..Default::default() })
    }
}

fn conf_change(change: Change) -> ConfChange {
    let change_type = match change.to {
        Suffrage::Voter => ConfChangeType::AddNode,
        Suffrage::Learner => ConfChangeType::AddLearnerNode,
        Suffrage::NonMember => ConfChangeType::RemoveNode,
    };
    ConfChange { change_type, node_id: change.id, ..Default::default() }
}

fn change_in(Entry { entry_type, data, .. }: &Entry) -> Option<ConfChangeV2> {
    match entry_type {
        EntryType::EntryNormal => None,
        EntryType::EntryConfChange => Some(ConfChange::parse_from_bytes(data).unwrap().into_v2()),
        EntryType::EntryConfChangeV2 => Some(ConfChangeV2::parse_from_bytes(data).unwrap()),
    }
}

fn describe_members(state: &ConfState) -> Members {
    let learners = state.learners.iter().chain(&state.learners_next);
    Members::new(&state.voters, &state.voters_outgoing, learners)
}

fn describe_snapshot(snapshot: &Snapshot) -> kit::Snapshot {
    let metadata = snapshot.get_metadata();
    kit::Snapshot::new(metadata.index, metadata.term, describe_members(metadata.get_conf_state()))
}
