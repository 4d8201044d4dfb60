// This file checks what the documentation of etcd's Raft library promises about a leader's
// replication: the Progress of each follower, and flow control.
//
// The checks run after every call of a node that the checker raft-ref drives. An observation is
// that call, with the node's state before and after it and the messages that it has sent. The
// monitor keeps its own count of the appends in flight. require reports a broken promise to
// raft-ref. isBefore36 marks the library's versions before 3.6, which promise less.

package main

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

var (
	maxSizePerMsg = promise("max-size-per-msg", "raft.go, Config.MaxSizePerMsg",
		"An append has one entry, or entries of at most MaxSizePerMsg bytes.")
	maxInflightMsgs = promise("max-inflight-msgs", "raft.go, Config.MaxInflightMsgs",
		"In StateReplicate, at most MaxInflightMsgs appends with entries are unacknowledged.")
	maxInflightBytes = promise("max-inflight-bytes", "raft.go, Config.MaxInflightBytes; tracker/inflights.go, NewInflights",
		"In StateReplicate, no entries are sent while MaxInflightBytes are unacknowledged.")
	oneProbe = promise("one-probe", "design.md, Progress",
		"In StateProbe, entries are sent again only after a heartbeat interval, a reply of the follower, or a report on it.")
	snapshotPauses = promise("snapshot-pauses", "tracker/progress.go, Progress.State",
		"In StateSnapshot, a follower gets no entries and no further snapshot.")
	snapshotNeeded = promise("snapshot-needed", "tracker/state.go, StateSnapshot; raft.go, maybeSendSnapshot",
		"A snapshot goes only to a recently active follower that may need compacted entries.")
	emptyAck = promise("empty-acknowledgement", "design.md, Progress; tracker/state.go, StateSnapshot",
		"A reply that acknowledges no entry does not make a leader replace its probe with a snapshot.")
	resumesReplication = promise("resumes-replication", "tracker/progress.go, Progress.MsgAppFlowPaused; tracker/state.go, StateProbe",
		"The answer to a heartbeat ends a pause in the appends, and a follower that keeps answering in StateProbe gets one.")
	sendsEntries = promise("sends-entries", "doc.go, MsgProp and MsgVoteResp; tracker/state.go, StateReplicate",
		"Entries leave after an election; in StateReplicate also after a proposal or a new acknowledgement, unless some are in flight.")
	progressIndexes = promise("progress-indexes", "tracker/progress.go, Progress.Match and Next",
		"Match is the highest index that the follower has acknowledged to this leader, and Next is above it.")
	progressStates = promise("progress-states", "design.md, Progress; tracker/progress.go, Progress.PendingSnapshot",
		"A Progress changes its State and Next as described for each reply and report.")
	recentActive = promise("recent-active", "tracker/progress.go, Progress.RecentActive",
		"RecentActive holds for the leader, and for the members that were added or have replied since the last quorum check.")
	rejectionHint = promise("rejection-hint", "raftpb/raft.proto, Message.logTerm",
		"If a rejection has a LogTerm, the follower's entry at RejectHint has that term.")
	commitsOnQuorum = promise("commits-on-quorum", "tracker/tracker.go, Committed; raft.go, switchToConfig",
		"A leader commits an entry of its term by the first heartbeat after the Match of a quorum has reached it.")
)

// A flow has the appends with entries that a follower has not answered, since its State last changed.
type flow struct {
	appends []sentAppend
	bytes   uint64
	// isDue is whether the follower must get entries before the node is idle.
	isDue bool
}

type sentAppend struct{ last, bytes uint64 }

func (f *flow) freeUpTo(index uint64) {
	for len(f.appends) > 0 && f.appends[0].last <= index {
		f.appends, f.bytes = f.appends[1:], f.bytes-f.appends[0].bytes
	}
}

// A followerStep is a call at a leader, as it concerns one follower.
type followerStep struct {
	*observation
	id       uint64
	old, new tracker.Progress
	// input is the kind of the call if it is a current reply of this follower, or a report on it.
	input pb.MessageType
}

func (f followerStep) isAck() bool { return f.input == pb.MsgAppResp && !f.isRejection }

func (f followerStep) isReply() bool {
	return f.input == pb.MsgAppResp || f.input == pb.MsgHeartbeatResp
}

func (s *server) checkReplication(o *observation) {
	if !o.after.leads() {
		s.monitor.flows = nil
		s.checkHint(o)
		return
	}
	if s.monitor.flows == nil {
		s.monitor.flows = map[uint64]flow{}
	}
	for _, id := range s.nodes {
		progress := o.after.member(id).Progress
		if !o.after.member(id).exists {
			delete(s.monitor.flows, id)
			continue
		}
		s.require(progressIndexes, progress.Match < progress.Next || isBefore36,
			"server %d has Match %d and Next %d", id, progress.Match, progress.Next)
		s.require(progressIndexes, progress.Next <= o.after.last+1, "server %d has Next %d, beyond the log", id, progress.Next)
		s.require(progressStates, progress.PendingSnapshot == 0 || progress.State == tracker.StateSnapshot,
			"server %d keeps PendingSnapshot in %v", id, progress.State)
		if id == s.config.ID {
			s.require(recentActive, progress.RecentActive || isBefore36, "the leader is not active")
			s.require(progressStates, progress.State == tracker.StateReplicate, "the leader is in %v", progress.State)
			continue
		}
		old, wasMember := o.before.member(id).Progress, o.before.member(id).exists
		// A new leader or a new member has no earlier Progress, so the step begins from a fresh
		// one.
		if !wasMember || !o.keepsLeading() {
			s.require(progressStates, !wasMember || progress.Next >= o.before.last, "a new leader begins with Next %d for server %d", progress.Next, id)
			old = tracker.Progress{Next: progress.Next, RecentActive: !wasMember}
		}
		step := followerStep{observation: o, id: id, old: old, new: progress}
		// A report of the application, such as MsgUnreachable, has no term.
		if o.from == id && (o.term == 0 || o.term == o.after.term) {
			step.input = o.kind
		}
		s.noteMergedEntries(step)
		s.checkProgress(step)
		open := s.checkFlow(step, s.monitor.flows[id])
		open.isDue = s.owesEntries(step, open)
		s.monitor.flows[id] = open
	}
	s.checkCommit(o)
}

// noteMergedEntries counts as sent the entries that a call has added to an append that waits for a Ready.
func (s *server) noteMergedEntries(f followerStep) {
	previous := f.old.Next - 1
	isOwnAppend := func(m pbMessage) bool { return carriesEntries(m, f.id) && get(m.Index) == previous }
	// That is so if Next has grown, and neither an acknowledgement nor a new append explains it.
	if f.old.State != tracker.StateReplicate || f.new.Next <= f.old.Next || f.new.Match > previous || slices.ContainsFunc(f.sent, isOwnAppend) {
		return
	}
	for i, m := range slices.Backward(s.unsent()) {
		if f.new.State == tracker.StateReplicate && carriesEntries(m, f.id) && get(m.Index) <= previous && previous < lastIndex(m.Entries) {
			earlier, added := split(m.Entries, previous)
			f.sent = slices.Insert(f.sent, 0, pass(&pb.Message{Type: m.Type, To: m.To, Index: set(previous), Entries: added}))
			if i < len(s.annotations) && !slices.ContainsFunc(earlier, isChange) {
				s.annotations[i] = s.annotationOf(f.sent[0], 0)
			}
			return
		}
	}
}

func carriesEntries(m pbMessage, to uint64) bool {
	return get(m.To) == to && get(m.Type) == pb.MsgApp && len(m.Entries) > 0
}

func (s *server) checkProgress(f followerStep) {
	match := f.old.Match
	if f.isAck() {
		match = max(match, f.index)
	}
	s.require(progressIndexes, f.new.Match == match, "server %d has Match %d, not %d", f.id, f.new.Match, match)
	isActive := f.isReply() || f.old.RecentActive && !(f.kind == pb.MsgCheckQuorum && s.config.CheckQuorum)
	s.require(recentActive, f.new.RecentActive == isActive || f.new.RecentActive && f.from == f.id,
		"RecentActive of server %d is %t, not %t", f.id, f.new.RecentActive, isActive)

	if f.old.State == tracker.StateSnapshot && f.before.first != f.after.first {
		return // during a compaction, the library may have seen either first index
	}
	state, lowest, highest := f.transition()
	if m := f.lastSent(pb.MsgSnap, f.id); m != nil {
		index := lastIncluded(snapshotIn(pass(m))).Index
		s.require(snapshotPauses, state != tracker.StateSnapshot, "server %d gets a second snapshot", f.id)
		s.require(emptyAck, !f.isAck() || f.index > 0 || f.old.Next < f.after.first,
			"server %d gets a snapshot, although the log has its next entry %d", f.id, f.old.Next)
		s.require(snapshotNeeded, isActive && (lowest < f.after.first || isBefore36),
			"server %d (%t for RecentActive) needs entry %d, and the log begins at %d", f.id, isActive, lowest, f.after.first)
		s.require(progressStates, f.new.State == tracker.StateSnapshot && f.new.PendingSnapshot == index &&
			(f.new.Next == index+1 || isBefore36), "after snapshot %d, server %d is in %v with PendingSnapshot %d and Next %d",
			index, f.id, f.new.State, f.new.PendingSnapshot, f.new.Next)
		return
	}
	for _, m := range f.sent {
		if state == tracker.StateReplicate && carriesEntries(m, f.id) {
			lowest, highest = lastIndex(m.Entries)+1, lastIndex(m.Entries)+1
		}
	}
	s.require(progressStates, f.new.State == state, "server %d was in %v, and is in %v, not %v", f.id, f.old.State, f.new.State, state)
	s.require(progressStates, state == tracker.StateSnapshot || lowest <= f.new.Next && f.new.Next <= highest,
		"server %d has Next %d, not %d", f.id, f.new.Next, highest)
}

func (f followerStep) rejectsProbe() bool {
	return f.input == pb.MsgAppResp && f.isRejection && f.old.State == tracker.StateProbe && f.index == f.old.Next-1
}

// transition returns the documented State after the input, and the range of Next, before anything is sent.
func (f followerStep) transition() (state tracker.StateType, lowest, highest uint64) {
	old, next := f.old, f.old.Next
	state = old.State
	isNew := f.isAck() && f.index > old.Match
	// After a snapshot, replication resumes if the log has the entry after the acknowledged one.
	reconnects := f.index+1 >= f.after.first
	if isBefore36 {
		reconnects = f.index >= old.PendingSnapshot
	}
	switch {
	case f.rejectsProbe(): // checkReplication compares Next with Match
		return state, 1, max(min(f.index, f.hint+1), old.Match+1)
	case state == tracker.StateProbe && f.isAck() && f.index == 0 && f.new.State == state:
		// The reply to a request of an earlier term looks the same, so the probe may go on unchanged.
	case state == tracker.StateProbe && (isNew || f.isAck() && f.index == old.Match && !isBefore36),
		state == tracker.StateSnapshot && isNew && reconnects:
		state = tracker.StateReplicate
		next = f.index + 1
	case f.isAck():
		next = max(next, f.index+1)
	// A MsgAppResp is a rejection here, since the case above has taken the acknowledgements.
	case state == tracker.StateReplicate && (f.input == pb.MsgUnreachable || f.input == pb.MsgAppResp && f.index > old.Match),
		state == tracker.StateSnapshot && f.input == pb.MsgSnapStatus && f.isRejection:
		state = tracker.StateProbe
		next = old.Match + 1
	case state == tracker.StateSnapshot && f.input == pb.MsgSnapStatus:
		state = tracker.StateProbe
		next = max(old.Match, old.PendingSnapshot) + 1
	}
	return state, next, next
}

// checkFlow checks the new appends for a follower, and returns its flow after them.
func (s *server) checkFlow(f followerStep, open flow) flow {
	state := f.new.State
	window := s.config.MaxInflightMsgs
	switch {
	// A new State begins a new count. In StateProbe, so does whatever allows another probe.
	case state != f.old.State, state == tracker.StateProbe && (f.isReply() || f.kind == pb.MsgBeat || f.input == pb.MsgUnreachable):
		open = flow{}
	case f.isAck():
		open.freeUpTo(f.index)
	case isBefore36 && f.input == pb.MsgHeartbeatResp && len(open.appends) == window: // it is taken for lost
		open.freeUpTo(open.appends[0].last)
	}
	for _, m := range f.sent {
		if !carriesEntries(m, f.id) {
			continue
		}
		switch state {
		case tracker.StateSnapshot:
			s.require(snapshotPauses, f.lastSent(pb.MsgSnap, f.id) != nil, "server %d gets entries", f.id)
		case tracker.StateProbe:
			s.require(oneProbe, len(open.appends) == 0, "server %d gets a second probe", f.id)
			open.appends = []sentAppend{{}}
		case tracker.StateReplicate:
			s.require(maxInflightMsgs, len(open.appends) < window,
				"%d appends are in flight to server %d, and the limit is %d", len(open.appends)+1, f.id, window)
			s.require(maxInflightBytes, s.maxInflightBytes == 0 || open.bytes < s.maxInflightBytes,
				"%d bytes were in flight to server %d, and the limit is %d", open.bytes, f.id, s.maxInflightBytes)
			bytes := dataSize(m.Entries)
			open = flow{appends: append(open.appends, sentAppend{lastIndex(m.Entries), bytes}), bytes: open.bytes + bytes}
		}
	}
	if state == tracker.StateReplicate {
		count := s.tracker().Progress[f.id].Inflights.Count()
		// An append that was merged from several may count once for each of its entries.
		s.require(maxInflightMsgs, len(open.appends) <= count && f.new.Match+uint64(count) < max(f.new.Next, f.new.Match+1),
			"Inflights counts %d appends to server %d, but %d are unacknowledged", count, f.id, len(open.appends))
	}
	if f.input == pb.MsgHeartbeatResp && state != tracker.StateSnapshot && !isBefore36 && f.new.IsPaused() {
		s.require(resumesReplication, s.pending(f.observation, pb.MsgApp, f.id) != nil, "server %d stays paused in %v", f.id, state)
	}
	return open
}

// owesEntries reports whether a follower must get entries without waiting for a reply or a heartbeat.
func (s *server) owesEntries(f followerStep, open flow) bool {
	// Not while appends are in flight, if it needs a snapshot or has all entries, or if the leader
	// has no vote.
	if len(open.appends) > 0 || f.new.Next < f.after.first || f.new.Next > f.after.last || !f.after.isVoter(s.config.ID) {
		return false
	}
	hasNews := f.new.Match > f.old.Match || f.kind == pb.MsgProp && f.after.last > f.before.last
	return open.isDue || !f.keepsLeading() && !isBefore36 || f.new.State == tracker.StateReplicate && hasNews
}

// checkAppends checks the messages of a Ready. Those after the first `queued` were made by Ready itself.
func (s *server) checkAppends(before view, messages []pbMessage, queued int) {
	isForFollower := func(m pbMessage) bool { return get(m.Type) == pb.MsgApp || get(m.Type) == pb.MsgSnap }
	if sent := from(messages, queued); slices.ContainsFunc(sent, isForFollower) {
		s.checkReplication(&observation{kind: callReady, before: before, after: s.current, sent: sent})
	}
	for _, m := range messages {
		if get(m.Type) == pb.MsgApp && len(m.Entries) > 1 {
			size := encodedSize(m.Entries)
			s.require(maxSizePerMsg, size <= s.config.MaxSizePerMsg,
				"%d entries have %d bytes, and the limit is %d", len(m.Entries), size, s.config.MaxSizePerMsg)
		}
	}
}

// checkNothingIsDue checks a node that offers no Ready.
func (s *server) checkNothingIsDue() {
	for _, id := range s.nodes {
		if s.monitor.flows[id].isDue {
			first, _ := s.logBounds()
			progress := s.current.member(id)
			s.require(sendsEntries, progress.Next < first, "server %d in %v does not get entry %d", id, progress.State, progress.Next)
			s.monitor.flows[id] = flow{}
		}
	}
}

// checkHint checks a follower's rejection of an append.
func (s *server) checkHint(o *observation) {
	m := o.lastSent(pb.MsgAppResp, o.from)
	if o.kind != pb.MsgApp || m == nil || !get(m.Reject) || get(m.RejectHint) < o.after.first {
		return
	}
	hint, term := get(m.RejectHint), get(m.LogTerm)
	s.require(rejectionHint, term == 0 || term == s.termAt(hint), "the hint gives entry %d the term %d, not %d", hint, term, s.termAt(hint))
}

func (s *server) checkCommit(o *observation) {
	if o.kind != pb.MsgBeat || o.after.commit == o.after.last || !o.after.isVoter(s.config.ID) {
		return
	}
	index := quorumIndex(s.members(), func(id uint64) uint64 { return o.after.member(id).Match })
	s.require(commitsOnQuorum, index <= o.after.commit || s.termAt(index) != o.after.term,
		"a quorum has entry %d, and the commit index is %d", index, o.after.commit)
}
