//! Checks what raft-rs promises about replication: the limits of flow control, a leader's
//! `Progress` for each follower, the commit index, and a follower's answers.
//!
//! The checks run after every call of a `Peer`, a `RawNode` with its application, which the checker
//! raft-ref drives. `Completed` has that call, the state before it and the messages that it has
//! made. `require!(PROMISE, condition, ...)` reports a broken promise of the library's
//! documentation.

use crate::calls::{Call, Completed, Replication};
use crate::model_members::quorum_index;
use crate::{Peer, check_ready::excessive_size, protocol::Id};
use raft::ProgressState::{self, Probe, Replicate, Snapshot};
use raft::eraftpb::MessageType::*;
use raft::{StateRole, prelude::*};

impl Peer {
    /// Checks a call, before which the messages `waiting` were made.
    pub fn check_replication(&mut self, done: &Completed, waiting: &[Message]) {
        if !self.leads() {
            self.in_flight.clear();
            self.probed.clear();
            self.check_answer(done);
            self.check_request_kept(done);
            return self.check_restore(done);
        }
        self.check_batches(done, waiting);
        if done.before.role != StateRole::Leader {
            return self.check_new_leader(done);
        }
        let mut in_flight = std::mem::take(&mut self.in_flight);
        let mut probed = std::mem::take(&mut self.probed);
        let raft = &self.node.raft;
        probed.retain(|&id, _| raft.prs().get(id).is_some());
        in_flight.retain(|&id, _| raft.prs().get(id).is_some_and(|it| it.state == Replicate));
        for (&id, now) in raft.prs().iter().filter(|&(&id, _)| id != raft.id) {
            let Some(old) = done.earlier(id) else {
                require!(RECENT_ACTIVE, now.recent_active, "the new member {id} is not active");
                require_eq!(ACKNOWLEDGEMENT, now.matched, 0, "the matched index of server {id}");
                continue;
            };
            let answer = done.received(&[MsgAppendResponse, MsgHeartbeatResponse]);
            let answer = answer.filter(|message| message.from == id);
            let follower = Follower { peer: self, done, id, old, now, answer };
            follower.check_bookkeeping();
            follower.check_rejection();
            follower.check_pauses();
            follower.check_reports();
            if let Some(stage) = follower.check_probing(probed.remove(&id), waiting) {
                probed.insert(id, stage);
            }
            if now.state == Replicate {
                follower.check_window(in_flight.entry(id).or_default());
            }
        }
        (self.in_flight, self.probed) = (in_flight, probed);
        self.check_commit(done);
    }

    fn check_new_leader(&self, done: &Completed) {
        let (raft, last) = (&self.node.raft, done.before.last_index);
        for (&id, now) in raft.prs().iter() {
            let (state, matched) =
                if id == raft.id { (Replicate, done.before.persisted) } else { (Probe, 0) };
            let found =
                (now.state, now.matched, now.pending_snapshot + now.pending_request_snapshot);
            require_eq!(
                NEW_PROGRESS,
                found,
                (state, matched, 0),
                "(state, matched, snapshot) of server {id}"
            );
            let is_noted = id != raft.id || now.committed_index >= done.before.committed;
            require!(FOLLOWER_COMMIT, is_noted, "the new leader's own Progress lacks its commit");
            let is_fresh = id == raft.id || !now.recent_active && now.ins.count() == 0;
            require!(NEW_PROGRESS, is_fresh, "server {id} is active, or has appends in flight");
        }
        if let Some(index) = self.unapplied_change(last) {
            require!(
                ONE_CHANGE,
                raft.pending_conf_index >= index,
                "the old change {index} is not pending"
            );
        }
    }

    /// Checks that new appends join waiting ones with `batch_append`, and else keep to their size.
    fn check_batches(&self, done: &Completed, waiting: &[Message]) {
        let limit = self.config().max_size_per_msg;
        for new in done.made.iter().filter(|it| it.msg_type == MsgAppend) {
            let to = new.to;
            if self.config().batch_append {
                let first = waiting.iter().find(|it| it.msg_type == MsgAppend && it.to == to);
                let last = first.filter(|it| it.term == new.term).and_then(|it| it.entries.last());
                // A later part of the call may have extended the waiting append up to the new one.
                let is_only =
                    done.made.len() == 1 || matches!(done.call, Call::Propose | Call::Other);
                let continues = is_only && last.is_some_and(|entry| entry.index == new.index);
                let fits = |old: &Message| {
                    excessive_size(&[old.get_entries(), new.get_entries()].concat(), limit)
                        .is_none()
                };
                let must_join = continues && !new.entries.is_empty() && first.is_some_and(fits);
                require!(BATCH_APPEND, !must_join, "a second append waits for server {to}");
            } else if let Some(size) = excessive_size(&new.entries, limit) {
                require!(
                    MESSAGE_SIZE,
                    false,
                    "server {to} gets {size} bytes; the limit is {limit}"
                );
            }
        }
    }

    /// Returns the last index that a quorum has, and whether two commit groups have it.
    pub fn quorum_index(&self) -> (u64, bool) {
        let matched = |id| self.node.raft.prs().get(id).map_or(0, |progress| progress.matched);
        quorum_index(&self.members(), &matched, self.groups.as_deref())
    }

    fn check_commit(&self, done: &Completed) {
        let (raft, log) = (&self.node.raft, &self.node.raft.raft_log);
        let (committed, has_risen) = (log.committed, log.committed > done.before.committed);
        let is_ahead = |(&id, now): (&Id, &Progress)| {
            done.earlier(id).is_some_and(|old| now.matched > old.matched)
        };
        let has_new_quorum = matches!(done.call, Call::ApplyChange | Call::Regroup);
        if has_risen || has_new_quorum || raft.prs().iter().any(is_ahead) {
            let (index, _) = self.quorum_index();
            // A new member gets its group after this call.
            let is_known = self.groups.is_none() || done.call != Call::ApplyChange;
            let is_due = is_known && raft.promotable() && log.match_term(index, raft.term);
            require!(
                COMMITS,
                !is_due || committed >= index,
                "a quorum has uncommitted entry {index}"
            );
            let is_early = self.groups.is_some() && is_known && has_risen && committed > index;
            require!(GROUP_COMMIT, !is_early, "entry {committed} is committed; they have {index}");
        }
        if let Some(own) = raft.prs().get(raft.id).filter(|_| done.earlier(raft.id).is_some()) {
            let is_noted = !has_risen || own.committed_index == committed;
            require!(FOLLOWER_COMMIT, is_noted, "the leader's own Progress lacks {committed}");
            let is_durable = own.matched <= log.persisted;
            require!(
                PERSISTED,
                is_durable,
                "the leader counts its unwritten entry {}",
                own.matched
            );
        }
        // An empty append to another server than the one that has answered only announces the
        // commit.
        if has_risen && self.config().skip_bcast_commit && !has_new_quorum {
            let sender = done.received(&[MsgAppendResponse]).map(|answer| answer.from);
            let is_notice = |it: &Message| {
                it.msg_type == MsgAppend && it.entries.is_empty() && Some(it.to) != sender
            };
            let was_due = done.before.pending_change > done.before.applied;
            let is_sent = done.made.iter().any(is_notice);
            require!(SKIP_COMMIT, was_due || !is_sent, "commit index {committed} is broadcast");
        }
    }

    /// Returns the last index up to `index` whose term is at most `term`.
    fn last_possible_match(&self, index: u64, term: u64) -> u64 {
        let log = &self.node.raft.raft_log;
        (0..=index).rev().find(|&index| log.term(index).unwrap_or(0) <= term).unwrap_or(0)
    }

    /// Checks a follower's answer to an append or a heartbeat.
    fn check_answer(&self, done: &Completed) {
        let Some(request) = done.received(&[MsgAppend, MsgHeartbeat]) else { return };
        let Some(answer) = done.made.first() else { return };
        let (log, requested) = (&self.node.raft.raft_log, done.before.requested_snapshot);
        if answer.request_snapshot != 0 {
            let (index, expected) =
                (answer.request_snapshot, (requested > 0).then(|| log.last_index()));
            return require_eq!(SNAPSHOT_REQUEST, Some(index), expected, "the requested index");
        }
        // The request may wait until this leader can serve it.
        let can_be_served = done.before.committed == done.before.last_index
            && log.match_term(done.before.committed, request.term);
        let waits = !can_be_served && self.node.raft.pending_request_snapshot != 0;
        require!(
            SNAPSHOT_REQUEST,
            requested == 0 || waits,
            "index {requested} is not asked for again"
        );
        require_eq!(FOLLOWER_COMMIT, answer.commit, log.committed, "the answer's commit index");
        if answer.reject {
            let last = request.index.min(log.last_index());
            let index = self.last_possible_match(last, request.log_term);
            let expected = (index, log.term(index).unwrap_or(0));
            let hint = (answer.reject_hint, answer.log_term);
            require_eq!(REJECT_HINT, hint, expected, "the hint's (index, term)");
        }
    }

    /// Checks that a follower's request for a snapshot outlasts its leader and its term.
    fn check_request_kept(&self, done: &Completed) {
        let (raft, index) = (&self.node.raft, done.before.requested_snapshot);
        if index > 0 && raft.state == StateRole::Follower && raft.snap().is_none() {
            let is_kept = raft.pending_request_snapshot != 0;
            require!(SNAPSHOT_REQUEST, is_kept, "the request for index {index} is forgotten");
        } else if raft.state == StateRole::Candidate {
            require_eq!(
                SNAPSHOT_REQUEST,
                raft.pending_request_snapshot,
                0,
                "a candidate's request"
            );
        }
    }

    /// Checks what a follower does with a snapshot.
    fn check_restore(&self, done: &Completed) {
        let Some(message) = done.received(&[MsgSnapshot]) else { return };
        let (raft, snapshot) = (&self.node.raft, message.get_snapshot().get_metadata());
        let (index, requested) = (snapshot.index, done.before.requested_snapshot);
        let members = crate::members::of(snapshot.get_conf_state());
        if members.all().contains(&raft.id) && index >= requested.max(done.before.committed) {
            require_eq!(RESTORE, raft.raft_log.committed, index, "the commit index");
            let is_met = raft.snap().is_some() && raft.pending_request_snapshot == 0;
            let is_due = requested > 0 && index >= done.before.last_index;
            require!(SNAPSHOT_REQUEST, !is_due || is_met, "snapshot {index} is not taken");
        }
    }
}

/// What has happened since a follower in `Probe`, which has the whole log, answered a heartbeat.
#[derive(Clone, Copy, Hash)]
pub enum Probing {
    Answered,
    /// The heartbeat timer has fired, and the follower has got no append.
    Overdue,
    /// The follower was sent an append.
    Sent,
    /// The breach is reported.
    Stuck,
}

/// A leader's view of one follower, before and after a call.
struct Follower<'a> {
    peer: &'a Peer,
    done: &'a Completed<'a>,
    id: Id,
    old: Replication,
    now: &'a Progress,
    /// The follower's answer, if the call has stepped one.
    answer: Option<&'a Message>,
}

impl Follower<'_> {
    fn sent(&self, msg_type: MessageType) -> impl Iterator<Item = &Message> {
        self.done.made.iter().filter(move |it| it.to == self.id && it.msg_type == msg_type)
    }

    /// Returns whether the follower has this state and next index, but for what the call has sent.
    fn continues_from(&self, state: ProgressState, next: u64) -> bool {
        let has_grown = state == Replicate
            && self.now.next_idx > next
            && (self.peer.config().batch_append || self.sent(MsgAppend).next().is_some());
        (self.now.state == state || self.sent(MsgSnapshot).next().is_some())
            && (self.now.next_idx == next || has_grown)
    }

    /// Returns the index that the follower has acknowledged, if that is news.
    fn acknowledged(&self) -> Option<u64> {
        let success = self.answer.filter(|it| it.msg_type == MsgAppendResponse && !it.reject);
        success.map(|it| it.index).filter(|&index| index > self.old.matched)
    }

    fn check_bookkeeping(&self) {
        let Self { id, old, now, answer, .. } = *self;
        let matched = self.acknowledged().unwrap_or(old.matched);
        require_eq!(ACKNOWLEDGEMENT, now.matched, matched, "the matched index of server {id}");
        if self.acknowledged().is_some() {
            let goes_on = now.next_idx > matched && (old.state == Snapshot || now.state != Probe);
            require!(ACKNOWLEDGEMENT, goes_on, "server {id} is probed at {}", now.next_idx);
        }
        let (next, was_above) = (now.next_idx, old.next > old.matched);
        let is_above = next > now.matched;
        require!(NEXT_INDEX, is_above || !was_above, "server {id} has {matched}; next is {next}");
        // The answer to a request of an earlier term looks like an acknowledgement of index 0.
        let success = answer.filter(|it| it.msg_type == MsgAppendResponse && !it.reject);
        if success.is_some_and(|it| it.index <= old.matched && it.index + 1 < old.next) {
            let is_same = self.continues_from(old.state, old.next) || old.state == Snapshot;
            require!(ACKNOWLEDGEMENT, is_same, "an old one sets server {id} to {next}");
        }
        let committed = old.committed.max(answer.map_or(0, |it| it.commit));
        require_eq!(FOLLOWER_COMMIT, now.committed_index, committed, "that of server {id}");
        if self.done.call != Call::Tick && (old.is_active || answer.is_some()) {
            require!(RECENT_ACTIVE, now.recent_active, "server {id} is not active");
        }
    }

    fn check_rejection(&self) {
        let Self { id, old, now, .. } = *self;
        let Some(answer) = self.answer.filter(|it| it.reject) else { return };
        let (index, next) = (answer.index, now.next_idx);
        if answer.request_snapshot != 0 {
            let is_outdated = old.state == Replicate && index < old.matched;
            let is_noted = is_outdated || now.pending_request_snapshot != 0;
            return require!(SNAPSHOT_REQUEST, is_noted, "the request of server {id} is ignored");
        }
        // A rejection is outdated if it is of a matched entry, or of another than the probed one.
        let is_current = match old.state {
            Replicate => index > old.matched,
            _ => index + 1 == old.next,
        };
        if is_current {
            let hint = match answer.log_term {
                0 => answer.reject_hint,
                term => self.peer.last_possible_match(answer.reject_hint, term),
            };
            let limit = index.min(hint + 1).max(old.matched + 1);
            let is_back = now.state != Replicate && next <= limit;
            require!(REJECTION, is_back, "server {id} is not probed at {limit}; next is {next}");
        } else {
            let is_same = self.continues_from(old.state, old.next);
            require!(REJECTION, is_same, "an old rejection of {index} sets server {id} to {next}");
        }
    }

    /// Checks the pauses after a probe and after a snapshot.
    fn check_pauses(&self) {
        let Self { id, old, now, .. } = *self;
        let appends = self.sent(MsgAppend).filter(|it| !it.entries.is_empty()).count();
        let snapshot = self.sent(MsgSnapshot).next().map(|it| it.get_snapshot().get_metadata());
        if now.state == Probe {
            let may_resume = self.answer.is_some()
                || self.done.call == Call::Tick
                || self.sent(MsgHeartbeat).next().is_some();
            let waits = old.state == Probe && old.is_paused && !may_resume;
            let probes = appends + usize::from(waits);
            require!(PROBE, probes <= 1, "{probes} probes of server {id} are unanswered");
            require!(PROBE, probes == 0 || now.paused, "the probed server {id} is not paused");
        }
        if let Some(SnapshotMetadata { index, .. }) = snapshot {
            let state = (now.state, now.pending_snapshot);
            require_eq!(SNAPSHOT_STATE, state, (Snapshot, *index), "the state of server {id}");
            let first = self.peer.node.raft.raft_log.first_index();
            let is_needed = now.pending_request_snapshot != 0 || now.next_idx.min(old.next) < first;
            require!(SNAPSHOT_NEEDED, is_needed, "server {id} needs entry {}", now.next_idx);
            require!(SNAPSHOT_NEEDED, now.recent_active, "server {id} is not active");
            let covers = *index >= now.pending_request_snapshot;
            require!(SNAPSHOT_REQUEST, covers, "server {id} asked for more than snapshot {index}");
        }
        let is_left = now.state != Snapshot && now.pending_snapshot != 0;
        require!(SNAPSHOT_STATE, !is_left, "server {id} keeps its pending snapshot");
        let is_reported = matches!(self.done.call, Call::ReportSnapshot(to, _) if to == id);
        if old.state == Snapshot && !is_reported {
            let index = old.pending_snapshot;
            let waits = now.state == Snapshot && appends == 0 && snapshot.is_none();
            match self.acknowledged() {
                None => require!(SNAPSHOT_STATE, waits, "server {id} may still get {index}"),
                Some(last) => require_eq!(SNAPSHOT_STATE, waits, last < index, "{id}'s pause"),
            }
        }
    }

    /// Checks that a follower with the whole log leaves `Probe`, and returns the next `stage`.
    ///
    /// A leader may end probing at the answer to a heartbeat. Or it sends an append, at the latest
    /// when the next heartbeat is answered, and ends probing at the acknowledgement.
    fn check_probing(&self, stage: Option<Probing>, waiting: &[Message]) -> Option<Probing> {
        let Self { id, now, answer, .. } = *self;
        let last = self.peer.node.raft.raft_log.last_index();
        let has_log = now.matched == last && now.next_idx > last;
        let starts_anew = self.done.call == Call::ReportUnreachable(id);
        if now.state != Probe || !has_log || now.pending_request_snapshot != 0 || starts_anew {
            return None;
        }
        let is_heard = answer.is_some_and(|it| it.msg_type == MsgHeartbeatResponse);
        let is_acknowledged = answer
            .is_some_and(|it| it.msg_type == MsgAppendResponse && !it.reject && it.index == last);
        // With batch_append, a probe joins an append that waits.
        let is_sent =
            waiting.iter().chain(self.done.made).any(|it| it.to == id && it.msg_type == MsgAppend);
        let is_beat = self.done.call == Call::Tick && self.sent(MsgHeartbeat).next().is_some();
        Some(match stage.or(is_heard.then_some(Probing::Answered))? {
            Probing::Sent if is_acknowledged => {
                require!(
                    PROBING_ENDS,
                    false,
                    "server {id} acknowledges {last}, and stays in Probe"
                );
                Probing::Stuck
            }
            Probing::Answered | Probing::Overdue if is_sent => Probing::Sent,
            Probing::Sent if is_heard && !is_sent => Probing::Answered,
            Probing::Answered if is_beat => Probing::Overdue,
            Probing::Overdue if is_heard => {
                require!(PROBING_ENDS, false, "server {id} has all entries, and stays in Probe");
                Probing::Stuck
            }
            stage => stage,
        })
    }

    fn check_reports(&self) {
        let Self { id, old, now, .. } = *self;
        let expected = match self.done.call {
            Call::ReportSnapshot(to, status) if to == id && old.state == Snapshot => {
                let is_over = now.pending_request_snapshot == 0;
                require!(REPORTS, is_over, "the request of server {id} stays pending");
                let sent = if status == SnapshotStatus::Finish { old.pending_snapshot } else { 0 };
                (Probe, old.matched.max(sent) + 1)
            }
            Call::ReportUnreachable(to) if to == id && old.state == Replicate => {
                (Probe, old.matched + 1)
            }
            Call::ReportSnapshot(..) | Call::ReportUnreachable(_) => (old.state, old.next),
            _ => return,
        };
        let (found, is_kept) =
            ((now.state, now.next_idx), self.continues_from(expected.0, expected.1));
        require!(REPORTS, is_kept, "(state, next) of server {id} is {found:?}, not {expected:?}");
    }

    /// Updates and checks `in_flight`: the last index of each unacknowledged append.
    fn check_window(&self, in_flight: &mut std::collections::VecDeque<u64>) {
        let (id, limit) = (self.id, self.peer.window_size());
        while in_flight.front().is_some_and(|&last| last <= self.now.matched) {
            in_flight.pop_front();
        }
        let sent = || self.sent(MsgAppend).filter_map(|it| it.entries.last());
        // With batch_append, one message may take several slots.
        let slots = (!self.peer.config().batch_append).then(|| self.now.ins.count());
        // If the window is full, the answer to a heartbeat may free its oldest slot.
        let may_give_up =
            self.old.is_paused && self.answer.is_some_and(|it| it.msg_type == MsgHeartbeatResponse);
        if may_give_up && slots != Some(in_flight.len() + sent().count()) {
            in_flight.pop_front(); // the library takes it for lost
        }
        for last in sent() {
            in_flight.push_back(last.index);
            let count = in_flight.len();
            let next = self.now.next_idx;
            require!(PIPELINE, next > last.index, "server {id} will get entry {next} again");
            require!(WINDOW, count <= limit, "server {id} has {count}; the limit is {limit}");
        }
        if let Some(slots) = slots.filter(|_| self.now.is_paused()) {
            let count = in_flight.len();
            require!(WINDOW_FREED, slots <= count, "{count} appends to {id} take {slots} slots");
        }
    }
}
