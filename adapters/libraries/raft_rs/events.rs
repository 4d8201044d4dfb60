//! Declares and handles the calls and storage faults of raft-rs that the checker raft-ref may
//! cause, besides its standard events such as timeouts and messages. Saved runs contain their
//! names.
//!
//! An event that is `like` a standard event is checked as that event. One that `arms` prepares a
//! later fault. A `listed_only` event comes only when the server, a `Peer`, lists it as due or
//! offered. `require!` reports a broken promise of the library's documentation.

use crate::calls::Call;
use crate::members::single_change;
use crate::odd_requests::{self, REDUNDANT_CHANGES, TRANSITIONS};
use crate::protocol::{CustomEvent, Id, ListedEvent, Role};
use crate::read_errors::{DISK_RECOVERS, READ_ERROR, READS_FAIL, START, TERM_UNAVAILABLE};
use crate::{Peer, models, settings::Settings};
use raft::eraftpb::MessageType::*;
use raft::{Error, GetEntriesContext, INVALID_ID, ProgressState, prelude::*};

/// An id that no server has.
pub const NON_MEMBER: Id = 99;
const COMPLETE_WRITE: &str = "raft.complete_write";
const LEADER: &[Role] = &[Role::Leader];

/// Returns the events for a cluster with these settings.
pub fn declared(settings: &Settings) -> Vec<CustomEvent> {
    let event = CustomEvent::new;
    let with_server = |event| CustomEvent { argument: Some("server"), ..event };
    let up_to = |max, event| CustomEvent { argument: Some("number"), max, ..event };
    let at_leader = |event| CustomEvent { roles: LEADER, ..event };
    let listed = |event| CustomEvent { listed_only: true, ..event };
    let seldom = |event| CustomEvent { weight: 0.25, ..event }; // it meets a known bug
    let campaign = event("campaign", "the application starts an election");
    let mut events = vec![
        CustomEvent { like: Some("election_timeout"), ..campaign },
        event("ping", "the application asks for heartbeats"),
        with_server(event("report_unreachable", "a message to that server has failed")),
        listed(event("on_entries_fetched", "the oldest asynchronous fetch returns")),
        at_leader(up_to(5, event("adjust_max_inflight_msgs", "all windows get that size"))),
        listed(event("reopen_windows", "closed windows get their configured size again")),
        at_leader(event("maybe_free_inflight_buffers", "the application frees memory")),
        up_to(3, event("enable_group_commit", "the servers up to that number form one group")),
        listed(event("disable_group_commit", "a majority is enough again")),
        event("invalid_requests", "the application makes requests that must be refused"),
        event("compare_with_models", "parts of the library run alone, beside simple models"),
        CustomEvent::TICK,
        seldom(event("read_without_context", "a separate leader gets such a read")),
        seldom(event("fill_batch", "a separate leader batches more than max_size_per_msg")),
    ];
    if settings.has("members") {
        let empty = event("empty_change", "it has the transition Auto, Implicit or Explicit");
        let redundant = event("redundant_change", "it leaves each server its role");
        events.extend([
            at_leader(up_to(TRANSITIONS.len() as u64 - 1, empty)),
            at_leader(up_to(REDUNDANT_CHANGES - 1, redundant)),
        ]);
    }
    if settings.has("snapshots") {
        let race = event("compaction_race", "the next read of applied entries gets Compacted");
        events.extend([
            CustomEvent { weight: 2.0, ..event("request_snapshot", "it asks its leader for one") },
            with_server(event("report_snapshot_finish", "a snapshot for that server has left")),
            with_server(event("report_snapshot_failure", "a snapshot for that server has failed")),
            CustomEvent { arms: true, ..at_leader(race) },
        ]);
    }
    let arming = |event| CustomEvent { arms: true, ..event };
    let unavailable = "Storage::term returns Unavailable after that number of calls";
    events.extend([
        arming(up_to(8, event(READ_ERROR, "a later read fails"))),
        arming(event(READS_FAIL, "every read fails")),
        arming(seldom(up_to(2, event(TERM_UNAVAILABLE, unavailable)))),
        listed(event(DISK_RECOVERS, "the disk works again")),
        listed(CustomEvent {
            like: Some("restart"),
            ..event(START, "the server is started again")
        }),
        listed(up_to(0, event(COMPLETE_WRITE, "a Ready is reported before older ones"))),
    ]);
    events
}

impl Peer {
    pub fn handle_custom(&mut self, name: &str, argument: u64) {
        let is_other = argument != self.node.raft.id;
        match name {
            "campaign" => {
                let result = self.call(Call::Campaign, |node| node.campaign());
                require_eq!(CAMPAIGN, result, Ok(()), "the result");
            }
            "ping" => self.expect_heartbeats(|peer| peer.call(Call::Other, |node| node.ping())),
            "report_unreachable" if is_other => self.report_unreachable(argument),
            "on_entries_fetched" => self.complete_fetch(),
            "adjust_max_inflight_msgs" => self.resize_windows(Some(argument as usize)),
            "reopen_windows" => self.resize_windows(None),
            "maybe_free_inflight_buffers" => self.free_buffers(),
            "enable_group_commit" => self.enable_group_commit(argument),
            "disable_group_commit" => self.disable_group_commit(),
            "invalid_requests" => self.make_invalid_requests(),
            "compare_with_models" => models::compare(),
            "read_without_context" => odd_requests::read_without_context(),
            "raft.tick" => self.real_tick(argument as usize),
            "fill_batch" => odd_requests::fill_batch(),
            "empty_change" if self.leads() => self.propose_empty_change(argument),
            "redundant_change" if self.leads() => self.propose_redundant_change(argument),
            "request_snapshot" => self.request_snapshot(),
            "report_snapshot_finish" => self.report_snapshot(argument, SnapshotStatus::Finish),
            "report_snapshot_failure" => self.report_snapshot(argument, SnapshotStatus::Failure),
            "compaction_race" => self.node.store().faults.borrow_mut().is_racing = true,
            COMPLETE_WRITE => self.complete_out_of_order(argument as usize),
            _ => {}
        }
    }

    /// Returns the events that the application owes. Closed windows and group commit may stop a
    /// cluster by design, so it must end them.
    pub fn due_events(&self) -> Vec<ListedEvent> {
        let events = [
            ("on_entries_fetched", !self.node.store().faults.borrow().fetches.is_empty()),
            ("reopen_windows", self.window == Some(0)),
            ("disable_group_commit", self.groups.is_some()),
        ];
        let due = events.into_iter().filter(|&(_, is_due)| is_due && !self.is_stopped);
        let due = due.map(|(name, _)| ListedEvent { name, argument: 0 });
        self.due_after_error().into_iter().chain(due).collect()
    }

    /// Returns the reports about the snapshots that are in flight, and about writes out of order.
    pub fn offered_events(&self) -> Vec<ListedEvent> {
        if self.is_stopped {
            return Vec::new();
        }
        let names = ["report_snapshot_finish", "report_snapshot_failure"];
        let receivers = self.followers(|progress| progress.state == ProgressState::Snapshot);
        let receivers = receivers.into_iter().filter(|_| self.settings.has("snapshots"));
        let reports =
            receivers.flat_map(|argument| names.map(|name| ListedEvent { name, argument }));
        let early =
            self.early_completions().map(|argument| ListedEvent { name: COMPLETE_WRITE, argument });
        reports.chain(early).collect()
    }

    pub fn report_unreachable(&mut self, id: Id) {
        self.call(Call::ReportUnreachable(id), |node| node.report_unreachable(id));
    }

    pub fn report_snapshot(&mut self, id: Id, status: SnapshotStatus) {
        self.call(Call::ReportSnapshot(id, status), |node| node.report_snapshot(id, status));
    }

    fn complete_fetch(&mut self) {
        let fetch = self.node.store().faults.borrow_mut().fetches.pop_front();
        let Some(fetch) = fetch else { return };
        let waiting = self.node.raft.msgs.len();
        self.call(Call::Other, |node| fetch.complete(node));
        let is_silent = self.node.raft.msgs.len() == waiting;
        require!(STALE_FETCH, self.leads() || is_silent, "a non-leader sends entries");
    }

    fn request_snapshot(&mut self) {
        let (raft, log) = (&self.node.raft, &self.node.raft.raft_log);
        let may_ask = ![INVALID_ID, raft.id].contains(&raft.leader_id)
            && raft.snap().is_none()
            && raft.pending_request_snapshot == 0
            && log.last_term() == raft.term;
        // With uncommitted entries, the library may ask or refuse.
        let must_ask = may_ask && log.committed == log.last_index();
        let (request, waiting) = ((raft.leader_id, log.last_index()), raft.msgs.len());
        let result = self.call(Call::Other, |node| node.request_snapshot());
        let asks = must_ask || may_ask && result.is_ok();
        let expected = if asks { Ok(()) } else { Err(Error::RequestSnapshotDropped) };
        require_eq!(SNAPSHOT_REQUEST, result, expected, "the result");
        let sent = self.node.raft.msgs.get(waiting).map(|it| (it.to, it.request_snapshot));
        require_eq!(SNAPSHOT_REQUEST, sent, asks.then_some(request), "(receiver, index)");
    }

    /// Returns the number of appends that may be in flight to a follower.
    pub fn window_size(&self) -> usize {
        self.window.unwrap_or(self.config().max_inflight_msgs)
    }

    fn resize_windows(&mut self, window: Option<usize>) {
        self.window = window;
        let size = self.window_size();
        self.settings.servers().for_each(|id| self.node.raft.adjust_max_inflight_msgs(id, size));
    }

    fn free_buffers(&mut self) {
        self.call(Call::Other, |node| node.raft.maybe_free_inflight_buffers());
        let is_used = self.node.raft.prs().iter().any(|(_, progress)| progress.ins.count() > 0);
        let bytes = self.node.raft.inflight_buffers_size();
        require_eq!(BUFFERS, bytes > 0, is_used, "inflight_buffers_size() > 0");
    }

    fn enable_group_commit(&mut self, last_of_first_group: Id) {
        // The servers up to that id are in group 1, and the others in group 2.
        let group = |id| (id, 1 + u64::from(id > last_of_first_group));
        self.groups = Some(self.settings.servers().map(group).collect());
        self.node.raft.enable_group_commit(true);
        self.configure_members();
    }

    fn disable_group_commit(&mut self) {
        if self.groups.take().is_some() {
            self.call(Call::Regroup, |node| node.raft.enable_group_commit(false));
            self.node.raft.clear_commit_group();
            let is_clear = self.node.raft.prs().iter().all(|(_, it)| it.commit_group_id == 0);
            require!(GROUP_COMMIT, is_clear, "clear_commit_group leaves a group");
        }
    }

    /// Sets the windows and groups, which the library does not know for new or restored members.
    pub fn configure_members(&mut self) {
        if self.window.is_some() {
            self.resize_windows(self.window);
        }
        if let Some(groups) = self.groups.clone() {
            self.call(Call::Regroup, |node| node.raft.assign_commit_groups(&groups));
        }
    }

    fn make_invalid_requests(&mut self) {
        let summary = |peer: &Self| {
            let raft = &peer.node.raft;
            (peer.digest(), raft.hard_state(), raft.raft_log.last_index(), peer.members())
        };
        let (before, id, term) = (summary(self), self.node.raft.id, self.node.raft.term + 1);
        for msg_type in [MsgHup, MsgBeat, MsgUnreachable, MsgSnapStatus, MsgCheckQuorum] {
            self.step(Message { msg_type, from: id, ..Message::default() });
        }
        let votes = [MsgRequestVoteResponse, MsgRequestPreVoteResponse];
        for msg_type in [[MsgAppendResponse, MsgHeartbeatResponse], votes].concat() {
            self.step(Message { msg_type, from: NON_MEMBER, term, ..Message::default() });
        }
        self.report_unreachable(NON_MEMBER);
        self.report_snapshot(NON_MEMBER, SnapshotStatus::Failure);
        self.node.on_entries_fetched(GetEntriesContext::empty(true));
        let without_context = models::message(MsgReadIndexResp, NON_MEMBER, 0);
        let _ = self.node.step(without_context);
        if self.leads() {
            // Leaving is unfit outside a joint configuration, and any other change within one.
            let mut unfit = ConfChangeV2::default();
            if !self.members().outgoing.is_empty() {
                unfit.changes.push(single_change(NON_MEMBER, ConfChangeType::AddNode));
            }
            let is_refused = self.node.apply_conf_change(&unfit).is_err();
            require!(REFUSAL, is_refused, "an unfit change is applied");
            self.call(Call::Transfer(NON_MEMBER), |node| node.transfer_leader(NON_MEMBER));
            for entry_type in [EntryType::EntryConfChange, EntryType::EntryConfChangeV2] {
                let malformed = Entry { entry_type, data: vec![0xff].into(), ..Entry::default() };
                let result = self.node.step(models::proposal(vec![malformed]));
                require!(REFUSAL, result.is_err(), "a malformed {entry_type:?} is accepted");
            }
        }
        require!(REFUSAL, summary(self) == before, "the node's state changes");
    }
}
