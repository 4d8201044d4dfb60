//! Checks what raft-rs promises about elections: who campaigns and votes, the election timer, the
//! leader that a server names, and transfers of leadership.
//!
//! The checker raft-ref drives each `Peer`, a `RawNode` with its application. After every call of
//! the node, these checks compare its state with that before the call, which `Completed` holds.
//! `require!(PROMISE, condition, ...)` reports a broken promise of the library's documentation.

use crate::calls::{Call, Completed};
use crate::model_members::election_result;
use crate::settings::{CAMPAIGN_TICKS, ELECTION_TICKS};
use crate::{Peer, storage::is_change};
use raft::eraftpb::MessageType::{self, *};
use raft::{CAMPAIGN_TRANSFER, INVALID_ID, StateRole::*, eraftpb::Message};
use std::collections::BTreeSet;

const FROM_LEADER: &[MessageType] = &[MsgAppend, MsgHeartbeat, MsgSnapshot];

impl Peer {
    pub fn check_elections(&self, done: &Completed) {
        self.check_leader_id(done);
        self.check_timer(done);
        self.check_campaign(done);
        self.check_vote_requests(done);
        self.check_vote(done);
        self.check_quorum(done);
        self.check_result(done);
        self.check_commit_by_vote(done);
        self.check_transfer(done);
    }

    fn check_leader_id(&self, done: &Completed) {
        let (raft, before) = (&self.node.raft, &done.before);
        let expected = match (raft.state, done.received(FROM_LEADER)) {
            (Leader, _) => raft.id,
            (Follower, Some(message)) => message.from,
            (Follower, _) if (before.role, before.term) == (Follower, raft.term) => before.leader,
            _ => INVALID_ID,
        };
        require_eq!(LEADER_ID, raft.leader_id, expected, "leader_id of the {:?}", raft.state);
    }

    /// Checks what raft-ref's timer rules do not know: the library's own calls, and that a leader
    /// times its quorum check and its transfer with the same counter.
    fn check_timer(&self, done: &Completed) {
        let (raft, before) = (&self.node.raft, &done.before);
        // raft-ref's own rules judge a non-leader's timer after these calls, and at a new role.
        let is_ruled =
            matches!(done.call, Call::Step(_) | Call::Propose | Call::Read | Call::Transfer(_));
        if !self.leads() && (is_ruled || raft.state != before.role) {
            return;
        }
        let has_restarted = raft.election_elapsed < before.elapsed;
        let must_restart = raft.state != before.role
            || done.call == Call::Tick && self.leads() && before.elapsed + 1 >= ELECTION_TICKS
            || raft.lead_transferee.is_some_and(|id| before.transferee != Some(id));
        let may_restart =
            raft.term != before.term || matches!(done.call, Call::Tick | Call::Campaign);
        require!(TIMER_RESET, has_restarted || !must_restart, "the timer keeps running");
        require!(TIMER_RESET, !has_restarted || must_restart || may_restart, "the timer restarts");
    }

    fn check_campaign(&self, done: &Completed) {
        let (raft, log, before) = (&self.node.raft, &self.node.raft.raft_log, &done.before);
        let is_voter = raft.prs().conf().voters().contains(raft.id);
        require_eq!(PROMOTABLE, raft.promotable(), is_voter, "promotable()");
        let is_told = matches!(done.call, Call::Step(message)
            if message.msg_type == MsgTimeoutNow
                && message.term == before.term
                && before.role == Follower);
        if !is_told && !matches!(done.call, Call::Tick | Call::Campaign) {
            return;
        }
        let campaigns = raft.term > before.term || done.sent(MsgRequestPreVote).is_some();
        let has_old_votes = campaigns && raft.prs().votes().keys().any(|&id| id != raft.id);
        require!(ELECTION_RESULT, !has_old_votes, "a new election counts earlier answers");
        let (is_tick, ticks) = (done.call == Call::Tick, before.elapsed + 1);
        if before.role == Leader {
            require!(CAMPAIGN, !campaigns, "the leader campaigns");
        } else if is_tick && ticks < CAMPAIGN_TICKS {
            require!(
                ELECTION_TIMER,
                !campaigns,
                "it campaigns after {ticks} of {CAMPAIGN_TICKS} ticks"
            );
        } else if !is_voter {
            require!(
                PROMOTABLE,
                !campaigns || done.call == Call::Campaign,
                "a non-voter campaigns"
            );
        } else if let Some(index) = self.unapplied_change(log.committed) {
            require!(CAMPAIGN, !campaigns, "it campaigns before it applies change {index}");
        } else if before.persisted == before.last_index && log.applied + 1 >= log.first_index() {
            // It may wait while it writes entries or a snapshot.
            require!(ELECTION_TIMER, campaigns || !is_tick, "it waits after {ticks} ticks");
            require!(CAMPAIGN, campaigns || is_tick, "it does not campaign");
        }
    }

    fn check_vote_requests(&self, done: &Completed) {
        let Some(first) = done.sent(MsgRequestVote).or(done.sent(MsgRequestPreVote)) else {
            return;
        };
        let raft = &self.node.raft;
        let requests = done.made.iter().filter(|it| it.msg_type == first.msg_type);
        let asked = BTreeSet::from_iter(requests.map(|it| it.to));
        let voters = raft.prs().conf().voters().ids();
        let others = BTreeSet::from_iter(voters.iter().filter(|&id| id != raft.id));
        require_eq!(VOTE_REQUESTS, asked, others, "the set of receivers");
        let is_told = matches!(done.call, Call::Step(message) if message.msg_type == MsgTimeoutNow);
        let is_forced = first.msg_type == MsgRequestVote && first.context == CAMPAIGN_TRANSFER;
        require_eq!(VOTE_REQUESTS, is_forced, is_told, "whether the request is a transfer's");
    }

    /// Checks that a leader outlasts its election timeout exactly if a quorum was active.
    fn check_quorum(&self, done: &Completed) {
        let (raft, before) = (&self.node.raft, &done.before);
        let is_due = done.call == Call::Tick && before.elapsed + 1 >= ELECTION_TICKS;
        if before.role == Leader && raft.term == before.term && raft.promotable() {
            let is_checked = done.call == Call::Tick && self.config().check_quorum;
            require!(LEADER_STAYS, self.leads() || is_checked, "it steps down in its term");
        }
        if is_due && before.role == Leader && self.config().check_quorum && raft.promotable() {
            let was_active = |id| done.earlier(id).map(|old| old.is_active || id == raft.id);
            let has_quorum = election_result(&self.members(), &was_active) == Some(true);
            require_eq!(LEADER_TIMER, self.leads(), has_quorum, "whether it still leads");
            let active = self.followers(|progress| progress.recent_active);
            require!(RECENT_ACTIVE, active.is_empty(), "{active:?} stay active after the check");
        }
    }

    /// Returns the index of the last change of members up to `last`, if it is not applied.
    pub fn unapplied_change(&self, last: u64) -> Option<u64> {
        let log = &self.node.raft.raft_log;
        let unapplied = (log.applied + 1).max(log.first_index())..=last;
        let stored = log.store.entries.read();
        let stored = stored.iter().filter(|it| it.index < log.unstable.offset);
        let mut entries = stored.chain(log.unstable_entries());
        entries.rfind(|it| is_change(it) && unapplied.contains(&it.index)).map(|it| it.index)
    }

    fn check_vote(&self, done: &Completed) {
        let (log, before) = (&self.node.raft.raft_log, &done.before);
        let Call::Step(request) = done.call else { return };
        let answer = match request.msg_type {
            MsgRequestVote => done.sent(MsgRequestVoteResponse),
            MsgRequestPreVote => done.sent(MsgRequestPreVoteResponse),
            _ => return,
        };
        let (from, grants) = (request.from, answer.is_some_and(|answer| !answer.reject));
        let has_leader = before.leader != INVALID_ID;
        // It may vote in a later term, unless it is loyal to a recent leader and this is no
        // transfer. In its own term, it must have no leader and no vote, or have voted for this
        // candidate.
        let is_free = if request.term > before.term {
            let is_loyal = self.config().check_quorum && before.elapsed < ELECTION_TICKS;
            !(is_loyal && has_leader) || request.context == CAMPAIGN_TRANSFER
        } else {
            let is_undecided = before.vote == INVALID_ID && !has_leader;
            request.term == before.term && (is_undecided || before.vote == from)
        };
        require!(VOTES, is_free || !grants, "server {from} gets a vote that is not free");
        let is_heard = is_free || request.term == before.term;
        require!(VOTES, !is_heard || answer.is_some(), "server {from} gets no answer");
        let (own, other) = ((log.last_term(), log.last_index()), (request.log_term, request.index));
        let outranks = self.config().priority > self.settings.config(from).priority;
        let is_transferee = request.context == CAMPAIGN_TRANSFER && before.transferee == Some(from);
        // Priority decides between equal logs, but must not defeat a transfer.
        if is_transferee && is_free && outranks && other == own {
            require!(TRANSFER_VOTE, grants, "server {from} of lower priority is refused");
        } else if outranks && other == own && self.node.raft.promotable() {
            let may_grant = request.context == CAMPAIGN_TRANSFER;
            require!(
                PRIORITY,
                !grants || may_grant,
                "server {from} of lower priority gets the vote"
            );
        } else if is_free && other >= own && (!outranks || request.index > log.last_index()) {
            require!(VOTES, grants, "server {from} gets no vote for term {}", request.term);
        }
    }

    /// Checks that a candidate counts an answer, and goes on only while the result is open.
    fn check_result(&self, done: &Completed) {
        let raft = &self.node.raft;
        let Call::Step(answer) = done.call else { return };
        // A granted pre-vote has the term that the election would get.
        let term = match (raft.state, answer.msg_type) {
            (Candidate, MsgRequestVoteResponse) => raft.term,
            (PreCandidate, MsgRequestPreVoteResponse) => raft.term + u64::from(!answer.reject),
            _ => return,
        };
        if answer.term == term && raft.prs().conf().voters().contains(answer.from) {
            let received = |id| (id == answer.from).then_some(!answer.reject);
            let vote = |id| raft.prs().votes().get(&id).copied().or(received(id));
            let result = election_result(&self.members(), &vote);
            require!(ELECTION_RESULT, result != Some(true), "it has won, but goes on");
            require!(ELECTION_RESULT, result != Some(false), "it has lost, but goes on");
        }
    }

    /// Checks the commit index that raft-rs puts into vote requests and refusals, and its adoption.
    fn check_commit_by_vote(&self, done: &Completed) {
        let (log, before) = (&self.node.raft.raft_log, &done.before);
        let is_request = |it: &Message| matches!(it.msg_type, MsgRequestVote | MsgRequestPreVote);
        let is_refusal = |it: &Message| {
            it.reject && matches!(it.msg_type, MsgRequestVoteResponse | MsgRequestPreVoteResponse)
        };
        if matches!(done.call, Call::Step(message) if message.term < before.term) {
            return;
        }
        for sent in done.made.iter().filter(|it| is_request(it) || is_refusal(it)) {
            let is_named =
                sent.commit >= before.committed && log.match_term(sent.commit, sent.commit_term);
            require!(
                COMMIT_BY_VOTE,
                is_named,
                "{:?} lacks commit {}",
                sent.msg_type,
                before.committed
            );
        }
        let Call::Step(message) = done.call else { return };
        let is_awaited = message.term == before.term
            && matches!(
                (before.role, message.msg_type),
                (Candidate, MsgRequestVoteResponse) | (PreCandidate, MsgRequestPreVoteResponse)
            );
        let (index, term) = (message.commit, message.commit_term);
        if !self.leads() && (is_awaited || done.made.iter().any(is_refusal)) && term > 0 {
            let is_adopted = log.committed >= index || !log.match_term(index, term);
            require!(COMMIT_BY_VOTE, is_adopted, "entry {index} is not committed");
            let may_go_on =
                self.node.raft.state == Follower || self.unapplied_change(log.committed).is_none();
            require!(CAMPAIGN, may_go_on, "it campaigns on with a committed change to apply");
        }
    }

    fn check_transfer(&self, done: &Completed) {
        let (raft, before) = (&self.node.raft, &done.before);
        let asked = match done.call {
            Call::Transfer(target) => Some(target),
            _ => done.received(&[MsgTransferLeader]).map(|request| request.from),
        };
        if !self.leads() {
            let is_due = asked.is_some() && raft.leader_id != INVALID_ID;
            let is_forwarded = done.sent(MsgTransferLeader).map(|request| request.from) == asked;
            require!(
                TRANSFER,
                !is_due || is_forwarded,
                "the follower does not pass the request on"
            );
            return require!(TRANSFER, raft.lead_transferee.is_none(), "a non-leader transfers");
        }
        if !raft.promotable() {
            return; // the library does not say what a leader without a vote does
        }
        let is_voter = |id: &u64| raft.prs().conf().voters().contains(*id);
        let is_over = done.call == Call::Tick && before.elapsed + 1 >= ELECTION_TICKS;
        let target = asked.filter(is_voter).or(before.transferee);
        let target = target.filter(|id| is_voter(id) && *id != raft.id && !is_over);
        require_eq!(TRANSFER, raft.lead_transferee, target, "the transferee");
        if let Some((id, now)) = target.and_then(|id| Some((id, raft.prs().get(id)?))) {
            let is_news = target != before.transferee
                || done.earlier(id).is_some_and(|old| old.matched < now.matched);
            let is_due = is_news && now.matched == raft.raft_log.last_index();
            let is_told = done.sent(MsgTimeoutNow).is_some();
            require!(TRANSFER, !is_due || is_told, "server {id} gets no MsgTimeoutNow");
        }
    }
}
