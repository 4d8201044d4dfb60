// This file checks what the documentation of etcd's Raft library promises about the application's
// requests: proposals, changes, transfers, Status and invalid messages.
//
// A server is a node with its application, as the checker raft-ref drives it. An observation is one
// call of the node, with its state before and after it and the messages that it has sent. require
// reports a broken promise to raft-ref.

package main

import (
	"encoding/json"
	"errors"
	"maps"
	"reflect"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

var (
	proposalDropped = promise("proposal-dropped", "raft.go, ErrProposalDropped",
		"A proposal returns ErrProposalDropped exactly if the server neither appends nor forwards it.")
	forwarding = promise("forwarding", "README.md, Features; raft.go, Config.DisableProposalForwarding",
		"A follower passes reads and transfers to its leader, and proposals unless DisableProposalForwarding is set.")
	maxUncommitted = promise("max-uncommitted-entries-size", "raft.go, Config.MaxUncommittedEntriesSize and increaseUncommittedSize",
		"A leader drops a proposal for its size exactly if it would take a non-empty tail of the log over the limit.")
	refusingLeader = promise("refusing-leader", "raft.go, stepLeader and raft.leadTransferee",
		"A leader drops proposals after its removal, and during a transfer.")
	oneChange = promise("one-change", "node.go, Node.ProposeConfChange",
		"A leader appends no change while its log has an unapplied change.")
	acceptsChange = promise("accepts-change", "raft.go, raft.pendingConfIndex and Config.DisableConfChangeValidation",
		"A leader replaces a change with an empty entry only if it validates changes, and this one is invalid or another may be pending.")
	autoLeave = promise("auto-leave", "raftpb/raft.proto, ConfChangeTransition; tracker/tracker.go, Config.AutoLeave",
		"AutoLeave is set for the transitions that ask for it, and the leader then appends one entry to leave; it adds no others unasked.")
	leavesJoint = promise("leaves-joint", "raftpb/raft.proto, ConfChangeTransitionJointImplicit",
		"With AutoLeave, a leader that has applied its log and has no transfer proposes to leave by its next heartbeat.")
	jointOfOne = promise("joint-of-one", "raft.go, ReadOnlySafe",
		"A leader that is a quorum of both halves by itself confirms its reads by its next heartbeat.")
	transfers = promise("transfers", "raft.go, raft.leadTransferee; node.go, Node.TransferLeadership",
		"A transfer to the voter that was last asked for runs until a timeout.")
	statusIsCurrent = promise("status", "status.go, Status and getStatus",
		"Status is a copy of the node's current state, with Progress only at a leader.")
	statusAutoLeave = promise("status-auto-leave", "tracker/tracker.go, Config.AutoLeave and Config.Clone",
		"Status.Config.AutoLeave tells whether the joint configuration is left automatically.")
	invalidMessages = promise("invalid-messages", "rawnode.go, ErrStepLocalMsg and ErrStepPeerNotFound",
		"Step refuses exactly the local messages from the network and the replies of non-members, without any effect.")
)

func (s *server) checkRequests(o *observation) {
	if isMember := o.before.member(o.from).exists; errors.Is(o.err, raft.ErrStepPeerNotFound) {
		isRequest := o.isFromLeader() || slices.Contains([]pb.MessageType{pb.MsgVote, pb.MsgPreVote, pb.MsgProp}, o.kind)
		s.require(invalidMessages, !isMember && !isRequest, "%v of server %d is refused", o.kind, o.from)
	}
	isForwarded := o.lastSent(o.kind, o.before.Lead) != nil
	// Proposals and reads belong to no term, so a former leader passes them on, too.
	if (o.kind == pb.MsgProp || o.kind == pb.MsgReadIndex || o.kind == pb.MsgTransferLeader && o.term == 0) && !o.before.leads() {
		expected := o.before.Lead != raft.None && !(o.kind == pb.MsgProp && s.config.DisableProposalForwarding)
		s.require(forwarding, isForwarded == expected, "%v is %s while Lead is %d", o.kind,
			choose(isForwarded, "forwarded", "not forwarded"), o.before.Lead)
	}
	if o.kind == pb.MsgProp && o.tellsDrops {
		isTaken := isForwarded || o.after.last > o.before.last
		s.require(proposalDropped, isTaken == (o.err == nil), "a proposal that is %s returns %v",
			choose(isTaken, "taken", "dropped"), o.err)
	}
	if !o.keepsLeading() {
		s.monitor.proposed, s.monitor.dropped = 0, 0
		s.require(transfers, o.after.transferee == raft.None, "a transfer outlasts the leadership")
		return
	}
	s.checkAppended(o, s.entriesAfter(o.before.last))
	s.checkTransfer(o)
	// Voters[1] has the outgoing voters of a joint configuration.
	if o.kind == pb.MsgBeat && len(s.tracker().Voters[1]) > 0 {
		s.checkJoint(&o.after)
	}
}

// checkJoint checks that the leader of a joint configuration waits for nothing that may never come.
func (s *server) checkJoint(now *view) {
	if now.applied < max(now.last, s.monitor.dropped) || !now.member(s.config.ID).exists { // a removed leader proposes nothing
		return
	}
	s.require(leavesJoint, !s.tracker().AutoLeave || now.transferee != raft.None, "the configuration stays joint")
	_, waits := s.reads.Retryable()
	s.require(jointOfOne, !waits || len(s.unreturnedReads()) > 0 || !s.members().IsSoleVoter(s.config.ID), "a read waits for a server without a vote")
}

// checkAppended checks the entries that a leader has appended in a call.
func (s *server) checkAppended(o *observation, appended []pbEntry) {
	if slices.ContainsFunc(appended, isChange) {
		changes := s.countChangesAfter(o.after.applied)
		s.require(oneChange, changes <= 1, "%d changes are unapplied", changes)
	}
	isMember := o.before.member(s.config.ID).exists
	// A leader takes proposals unless it is removed, or transfers its leadership.
	isOpen := isMember && o.before.transferee == raft.None
	limit, size := s.config.MaxUncommittedEntriesSize, dataSize(appended)
	exceeds := func(tail, size uint64) bool { return limit > 0 && tail > 0 && size > 0 && tail+size > limit }
	switch {
	case o.kind != pb.MsgProp:
		leaves := len(appended) == 1 && isChange(appended[0]) && s.tracker().AutoLeave
		s.require(autoLeave, len(appended) == 0 || leaves, "%d entries are appended unasked", len(appended))
	case len(appended) > 0:
		s.require(refusingLeader, isOpen, "a proposal is appended")
		s.require(proposalDropped, uint64(len(appended)) == max(o.count, 1), "%d of %d entries are appended", len(appended), max(o.count, 1))
		// The library may underestimate the tail, and may count an entry until it is applied.
		if exceeds(s.monitor.proposed, size) {
			tail := dataSize(s.entriesIn(o.before.commit, o.before.last))
			s.require(maxUncommitted, !exceeds(tail, size), "%d bytes are added to %d, and the limit is %d", size, tail, limit)
		}
	case isOpen && o.before.isVoter(s.config.ID):
		tail := dataSize(s.entriesAfter(o.before.applied))
		s.require(maxUncommitted, exceeds(tail, o.size), "%d bytes are dropped after %d, and the limit is %d", o.size, tail, limit)
	}
	// The library may count a dropped change as pending until the index that it would have had is
	// applied. Only after that must it accept a valid one.
	if isOpen && o.hasChange && len(appended) == 0 {
		s.monitor.dropped = max(s.monitor.dropped, o.before.last+max(o.count, 1))
	} else if o.isValidChange && len(appended) > 0 && o.before.applied >= s.monitor.dropped {
		s.require(acceptsChange, isChange(appended[0]), "entry %d is empty", o.after.last)
	}
	s.monitor.proposed += size
}

func (s *server) countChangesAfter(index uint64) int {
	return len(slices.DeleteFunc(s.entriesAfter(index), func(entry pbEntry) bool { return !isChange(entry) }))
}

func (s *server) checkTransfer(o *observation) {
	target := o.before.transferee
	actual := o.after.transferee
	if o.kind == pb.MsgTransferLeader && (o.term == 0 || o.term == o.before.term) && o.before.isVoter(o.from) {
		target = o.from
	}
	if !o.after.isVoter(target) && !o.after.isVoter(s.config.ID) {
		return // a leader without a vote may keep such a transfer until its timeout
	}
	if target == s.config.ID || !o.after.isVoter(target) || o.kind == pb.MsgCheckQuorum {
		target = raft.None
	}
	s.require(transfers, actual == target, "LeadTransferee is %d, not %d", actual, target)
	isNew := target != raft.None && target != o.before.transferee
	s.require(transfers, !isNew || o.resetsTimer, "the transfer gets less than an election timeout")
}

// checkStatus compares Status with the node's fields, and then overwrites the result.
func (s *server) checkStatus() {
	defer s.refreshView()
	status := s.node.Status()
	actual := s.tracker()
	before := encoding(s.raw)
	config := status.Config
	s.require(statusAutoLeave, config.AutoLeave == actual.AutoLeave, "Status.Config.AutoLeave is %t, but the node has %t", config.AutoLeave, actual.AutoLeave)
	config.AutoLeave = actual.AutoLeave
	s.require(statusIsCurrent, config.String() == actual.Config.String(), "Config is %v, not %v", config, actual.Config)
	basic := s.raw.BasicStatus()
	s.require(statusIsCurrent, status.ID == s.config.ID && reflect.DeepEqual(status.BasicStatus, basic), "Status differs from BasicStatus")
	s.require(statusIsCurrent, json.Valid([]byte(status.String())), "the text of Status is not JSON")
	visits := 0
	s.raw.WithProgress(func(id uint64, kind raft.ProgressType, visited tracker.Progress) {
		visits++
		visited.Inflights = actual.Progress[id].Inflights // which it documents to omit
		s.require(statusIsCurrent, reflect.DeepEqual(&visited, actual.Progress[id]), "WithProgress is wrong for server %d", id)
		progress, exists := status.Progress[id]
		_, isLearner := config.Learners[id]
		isEqual := exists && progress.String() == actual.Progress[id].String()
		s.require(statusIsCurrent, exists == s.leads() && isEqual == exists && isLearner == (kind == raft.ProgressTypeLearner),
			"the Progress of server %d is wrong", id)
		if isEqual {
			progress.Inflights.FreeLE(progress.Next)
		}
	})
	s.require(statusIsCurrent, visits == len(actual.Progress), "WithProgress visits %d of %d members", visits, len(actual.Progress))
	// If Status shared these maps with the node, this would change the node.
	clear(config.Voters[0])
	clear(config.Voters[1])
	clear(config.Learners)
	clear(config.LearnersNext)
	s.require(statusIsCurrent, encoding(s.raw) == before, "Status shares memory with the node")
}

// invalidKinds has the errors for messages of a non-member, by the name of their type.
var invalidKinds = map[string]error{
	"MsgHup": raft.ErrStepLocalMsg, "MsgBeat": raft.ErrStepLocalMsg, "MsgCheckQuorum": raft.ErrStepLocalMsg,
	"MsgUnreachable": raft.ErrStepLocalMsg, "MsgSnapStatus": raft.ErrStepLocalMsg,
	"MsgStorageAppend": raft.ErrStepLocalMsg, "MsgStorageAppendResp": raft.ErrStepLocalMsg,
	"MsgStorageApply": raft.ErrStepLocalMsg, "MsgStorageApplyResp": raft.ErrStepLocalMsg,
	"MsgAppResp": raft.ErrStepPeerNotFound, "MsgHeartbeatResp": raft.ErrStepPeerNotFound,
	"MsgVoteResp": raft.ErrStepPeerNotFound, "MsgPreVoteResp": raft.ErrStepPeerNotFound,
	"MsgReadIndexResp": raft.ErrStepPeerNotFound,
}

// stepInvalid passes messages that the node must refuse. Their later term shows if it does not.
func (s *server) stepInvalid() {
	defer s.refreshView()
	term := get(s.raw.BasicStatus().Term)
	nonMember := uint64(len(s.nodes) + 1)
	before := encoding(s.raw)
	_ = s.node.Step(pass[pb.Message](nil))
	s.require(invalidMessages, encoding(s.raw) == before, "an empty message has an effect")
	for _, name := range slices.Sorted(maps.Keys(invalidKinds)) {
		if kind, exists := pb.MessageType_value[name]; exists && !(isBefore36 && name == "MsgReadIndexResp") {
			err := s.node.Step(newMessage(pb.MessageType(kind), nonMember, term+1))
			s.require(invalidMessages, (s.usesNode || errors.Is(err, invalidKinds[name])) && get(s.raw.BasicStatus().Term) == term,
				"%s is not refused", name)
		}
	}
}
