// This file checks what the documentation of etcd's Raft library promises about timers, elections
// and the leader that it names.
//
// The checks run after every call of a node that the checker raft-ref drives. An observation is
// that call, with the node's state before and after it and the messages that it has sent. require
// reports a broken promise to raft-ref. get reads a protobuf field in any version of the library.

package main

import (
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

var (
	namedLeader = promise("named-leader", "doc.go, MsgApp and MsgHeartbeat; node.go, Node.ForgetLeader",
		"Lead is the leader that a follower has heard from in its term and not forgotten, the server itself if it leads, or None.")
	electionTimer = promise("election-timer", "raft.go, Config.ElectionTick and raft.electionElapsed",
		"A leader's timer starts with its term, and only a transfer or its expiry resets it. Ready, Advance, ApplyConfChange, ForgetLeader and reports reset no timer.")
	campaigns = promise("campaigns", "doc.go, MsgHup; node.go, Node.Campaign",
		"A voter campaigns on a timeout, Campaign or MsgTimeoutNow, unless it must first apply a snapshot or a change, or has two uncommitted changes.")
	requestsVotes = promise("requests-votes", "doc.go, MsgVote and MsgPreVote; raft.go, campaignTransfer",
		"An election forgets earlier votes and asks each other voter: for a pre-vote with PreVote, but in a transfer for a marked vote.")
	answersVotes = promise("answers-votes", "doc.go, MsgVote; raft.go, raft.Step",
		"A request for a vote is answered unless it is stale or the server has a recent leader; one for a pre-vote even if it is stale. Term 0 has no refusals.")
	restoresSnapshot = promise("restores-snapshot", "doc.go, MsgSnap; raft.go, raft.restore",
		"A follower that has applied its changes commits a snapshot that names it, and hands its content on unchanged. It ignores other snapshots, and may decline to replace its log during a MsgStorageApply.")
	countsVotes = promise("counts-votes", "doc.go, MsgVoteResp",
		"A candidacy ends when a quorum has granted its vote or no longer can, and not on other replies of its term.")
	grantsVotes = promise("grants-votes", "doc.go, MsgVote and MsgPreVote",
		"A server without another vote grants its vote or pre-vote to a log as up-to-date as its own, if it has no leader or in a transfer.")
	answersLeader = promise("answers-leader", "doc.go, MsgAppResp and MsgHeartbeat",
		"A server answers the requests of the leader, and acknowledges the entries and adopts the commit index of those that it accepts.")
	leaderStays = promise("leader-stays", "raft.go, Config.CheckQuorum and StepDownOnRemoval",
		"A leader steps down only for a later term, an inactive quorum or its removal.")
	stepDownOnRemoval = promise("step-down-on-removal", "raft.go, Config.StepDownOnRemoval",
		"With StepDownOnRemoval, a leader steps down when it loses its vote.")
	heartbeats = promise("heartbeats", "raft.go, Config.HeartbeatTick",
		"A leader sends each member a heartbeat every HeartbeatTick ticks. It may send more for other reasons.")
)

// isFromLeader reports whether the call has delivered a request of a leader that is not outdated.
func (o *observation) isFromLeader() bool {
	isRequest := o.kind == pb.MsgApp || o.kind == pb.MsgHeartbeat || o.kind == pb.MsgSnap
	return isRequest && (o.term > o.before.term || o.term == o.before.term && !o.before.leads())
}

func (o *observation) keepsRole() bool {
	return o.before.RaftState == o.after.RaftState && o.before.term == o.after.term
}

func (o *observation) grants(kind pb.MessageType) bool {
	m := o.lastSent(kind, o.from)
	return m != nil && !get(m.Reject)
}

func (s *server) checkElections(o *observation) {
	s.checkNamedLeader(o)
	s.checkTimer(o)
	if o.kind == pb.MsgVote || o.kind == pb.MsgPreVote {
		s.checkVote(o)
	}
	s.checkVoteRequests(o)
	isFollower := o.before.RaftState == raft.StateFollower
	switch {
	case o.isFromLeader():
		s.checkAnswer(o)
	case o.before.leads():
		s.checkLeader(o)
	case o.kind == pb.MsgHup, o.kind == pb.MsgTimeoutNow && o.term >= o.before.term && isFollower:
		s.checkCampaign(o)
	case o.kind == pb.MsgVoteResp && o.before.RaftState == raft.StateCandidate,
		o.kind == pb.MsgPreVoteResp && o.before.RaftState == raft.StatePreCandidate:
		s.checkCount(o)
	}
}

func (s *server) checkNamedLeader(o *observation) {
	expected := o.before.Lead
	switch {
	case o.after.leads():
		expected = s.config.ID
	case o.isFromLeader():
		expected = o.from
	case !o.keepsRole(), o.kind == callForget && !s.hasLeases:
		expected = raft.None
	}
	s.require(namedLeader, o.after.Lead == expected, "Lead is %d, not %d", o.after.Lead, expected)
	s.require(namedLeader, o.kind != callForget || o.keepsRole(), "ForgetLeader changes the role or the term")
}

// checkTimer reports a reset to raft-ref's rules. Those know neither the library's own calls, nor that
// a leader times its quorum check and its transfer with the same counter.
func (s *server) checkTimer(o *observation) {
	if o.resetsTimer {
		s.out.ElectionTimer = "reset"
	}
	switch {
	// The timer must restart when a tick deposes a leader, and when a server becomes the leader.
	case o.isTick && o.before.leads() && !o.after.leads(), o.after.leads() && !o.keepsRole():
		s.require(electionTimer, o.resetsTimer, "the timer keeps running")
	// These may reset it or not.
	case o.isTick, !o.keepsRole(), o.kind == pb.MsgHup, o.before.transferee != o.after.transferee:
	// A negative kind is a call without a message, such as Advance.
	case o.before.leads(), o.kind < 0, raft.IsLocalMsg(o.kind):
		s.require(electionTimer, !o.resetsTimer, "the timer is reset without a cause")
	}
}

func (s *server) checkAnswer(o *observation) {
	kind := choose(o.kind == pb.MsgHeartbeat, pb.MsgHeartbeatResp, pb.MsgAppResp)
	commit := uint64(0)
	// An earlier answer that still waits for a Ready may stand for a new one.
	if m := s.pending(o, kind, o.from); m != nil && o.lastSent(kind, o.from) == nil {
		o.sent = append(o.sent, pass(m))
	}
	if o.kind == pb.MsgHeartbeat {
		commit = o.commit
	} else if o.kind == pb.MsgApp && o.grants(kind) && o.index >= o.before.commit {
		commit = min(o.commit, o.index+o.count)
	}
	s.require(answersLeader, o.lastSent(kind, o.from) != nil, "%v gets no answer", o.kind)
	s.require(answersLeader, o.after.commit >= commit, "the commit index is %d, not %d", o.after.commit, commit)
	// Entries up to the commit index match without a comparison of terms.
	matches := o.kind == pb.MsgApp && (o.index <= o.before.commit || o.logTerm > 0 && s.termAt(o.index) == o.logTerm)
	s.require(answersLeader, !matches || o.grants(kind), "an append after the matching entry %d is rejected", o.index)
	if o.kind == pb.MsgApp && o.grants(kind) {
		index, lowest := get(o.lastSent(kind, o.from).Index), choose(o.index < o.before.commit, min(o.before.commit, o.index+o.count), o.index+o.count)
		s.require(answersLeader, index >= lowest, "entry %d is acknowledged, not %d", index, lowest)
	} else if o.kind == pb.MsgSnap {
		s.checkSnapshot(o)
	}
}

func (s *server) checkSnapshot(o *observation) {
	offered := machineIn(o.snapshot)
	index, members := offered.applied, offered.members
	if !slices.Contains(slices.Concat(members.Voters, members.Outgoing, members.Learners), s.config.ID) {
		s.require(restoresSnapshot, o.after.first <= max(o.before.first, o.before.applied+1), "snapshot %d does not name the server, and is restored", index)
	} else if !s.declinesForApply(o) && !slices.ContainsFunc(s.entriesIn(o.after.applied, o.after.commit), isChange) {
		isAcknowledged := o.grants(pb.MsgAppResp) && get(o.lastSent(pb.MsgAppResp, o.from).Index) >= index
		s.require(restoresSnapshot, o.after.commit >= index && isAcknowledged, "snapshot %d is not committed and acknowledged", index)
	}
}

// declinesForApply tells whether a follower has left its log alone, and claimed nothing new, for a
// snapshot that would have overtaken the entries at its apply thread.
func (s *server) declinesForApply(o *observation) bool {
	last := lastIncluded(o.snapshot)
	wouldReplace := last.Index > o.before.commit && s.termAt(last.Index) != last.Term
	claims := o.grants(pb.MsgAppResp) && get(o.lastSent(pb.MsgAppResp, o.from).Index) > o.before.commit
	return s.isAsync && len(s.applyQueue) > 0 && wouldReplace && !claims &&
		o.after.commit == o.before.commit && o.after.last == o.before.last
}

func (s *server) checkLeader(o *observation) {
	id := s.config.ID
	if o.keepsLeading() {
		s.require(stepDownOnRemoval, !s.stepsDown || o.after.isVoter(id), "the leader stays without a vote")
		for _, other := range s.nodes {
			if o.after.member(other).exists && other != id && o.kind == pb.MsgBeat {
				s.require(heartbeats, s.pending(o, pb.MsgHeartbeat, other) != nil, "server %d gets no heartbeat", other)
			}
		}
	} else if o.term <= o.before.term && o.after.isVoter(id) {
		isActive := func(other uint64) bool { return other == id || o.before.member(other).RecentActive }
		fails := o.kind == pb.MsgCheckQuorum && s.config.CheckQuorum && !hasQuorum(s.members(), isActive)
		s.require(leaderStays, fails, "the leader steps down in term %d without a cause", o.before.term)
	}
}

func (s *server) checkCampaign(o *observation) {
	isAble := o.before.isVoter(s.config.ID) && raft.IsEmptySnap(s.unstable().snapshot) &&
		!slices.ContainsFunc(s.entriesIn(o.before.applied, o.before.commit), isChange)
	hasBegun := len(o.sent) > 0 || o.after.leads()
	// With two uncommitted changes, the rule MEMBERS-KNOWN-COMMITTED forbids an election.
	s.require(campaigns, hasBegun || !isAble || s.countChangesAfter(o.before.commit) > 1, "no election begins")
	s.require(campaigns, !hasBegun || isAble, "an election begins at a server that must not campaign")
}

// checkVoteRequests checks a call that has begun a round of votes or pre-votes.
func (s *server) checkVoteRequests(o *observation) {
	isPreVote := o.after.RaftState == raft.StatePreCandidate
	isTransfer := o.kind == pb.MsgTimeoutNow
	// A pre-candidate that campaigns again keeps its role and term, so only its messages show that.
	if !isPreVote && o.after.RaftState != raft.StateCandidate || o.keepsRole() && (o.kind != pb.MsgHup || len(o.sent) == 0) {
		return
	}
	s.require(requestsVotes, isPreVote == (s.config.PreVote && o.kind == pb.MsgHup) || hasQuorum(s.members(), s.isSelf),
		"the election begins in %v", o.after.RaftState)
	for _, id := range s.nodes {
		if o.after.isVoter(id) && !s.isSelf(id) {
			m := o.lastSent(choose(isPreVote, pb.MsgPreVote, pb.MsgVote), id)
			_, hasVoted := s.tracker().Votes[id]
			s.require(requestsVotes, m != nil && isByTransfer(pass(m)) == isTransfer, "server %d gets no request, or a wrongly marked one", id)
			s.require(requestsVotes, !hasVoted, "an earlier reply of server %d still counts", id)
		}
	}
}

func (s *server) isSelf(id uint64) bool { return id == s.config.ID }

func (s *server) checkVote(o *observation) {
	reply, lastTerm := pb.MsgVoteResp, s.termAt(o.after.last)
	if o.kind == pb.MsgPreVote {
		reply = pb.MsgPreVoteResp
	}
	// The log is empty, or all in a snapshot.
	if lastTerm == 0 {
		lastTerm = s.inMemory().Base().Term
	}
	// With CheckQuorum, a server that has a recent leader ignores candidates, except in a transfer.
	mayIgnore := s.config.CheckQuorum && (s.inContact() || o.after.leads()) && !o.isTransfer
	isUpToDate := o.logTerm > lastTerm || o.logTerm == lastTerm && o.index >= o.after.last
	canAnswer := isUpToDate || o.after.term > 0 // a refusal has the server's term, and 0 marks a local message
	isDue := choose(o.term < o.before.term, o.kind == pb.MsgPreVote, !mayIgnore && canAnswer)
	s.require(answersVotes, !isDue || o.lastSent(reply, o.from) != nil, "%v of server %d gets no answer", o.kind, o.from)
	// It is free to vote in a later term, or in its own if it has neither a leader nor another
	// vote.
	isFree := o.term > o.before.term && !mayIgnore ||
		o.term == o.before.term && o.kind == pb.MsgVote && o.before.Lead == raft.None && (o.before.vote == raft.None || o.before.vote == o.from)
	s.require(grantsVotes, !isFree || !isUpToDate || o.grants(reply), "%v of server %d is not granted", o.kind, o.from)
}

// checkCount checks a candidate or a pre-candidate that gets a reply to its current request.
func (s *server) checkCount(o *observation) {
	term := o.before.term
	// A granted pre-vote has the term that the election would get.
	if o.kind == pb.MsgPreVoteResp && !o.isRejection {
		term++
	}
	if o.term != term || !o.before.isVoter(o.from) {
		return
	}
	if _, hasReplied := o.votes[o.from]; !hasReplied {
		o.votes[o.from] = !o.isRejection
	}
	members := s.members()
	canWin := hasQuorum(members, func(id uint64) bool { isGranted, hasReplied := o.votes[id]; return isGranted || !hasReplied })
	hasWon := hasQuorum(members, func(id uint64) bool { return o.votes[id] })
	s.require(countsVotes, hasWon || !canWin || o.keepsRole(), "the candidacy ends with the votes %v", o.votes)
	// It becomes a follower exactly if it cannot win. Having won, it may only wait for its own
	// vote, which counts once it is stored.
	s.require(countsVotes, canWin == (o.after.RaftState != raft.StateFollower) && !(hasWon && o.votes[s.config.ID] && o.keepsRole()),
		"the server is in %v with the votes %v", o.after.RaftState, o.votes)
}
