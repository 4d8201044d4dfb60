// This file translates membership changes for the adapter, the program through which the checker
// raft-ref drives etcd's Raft library one event at a time.
//
// raft-ref names whole configurations (Members), such as voters {1, 2, 3}, while the library's
// entries hold differences, such as "add voter 3". The adapter converts in both directions without
// the library's help, so that raft-ref can check the library's result.

package main

import (
	"fmt"
	"math"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"raftref/kit"
)

// change proposes a configuration at a leader, on whose log the differences depend.
func (s *server) change(wanted Members) {
	if s.leads() {
		s.proposeChange(s.changeTo(wanted, nil))
	}
}

// changeAnywhere proposes a configuration at any server. The proposal may arrive late or twice, so
// its context names the members that it is meant for, and it never adds a server.
func (s *server) changeAnywhere(wanted Members) {
	old := s.lastMembers()
	known := kit.Union(old.Voters, old.Learners)
	if len(kit.Union(known, wanted.Voters, wanted.Learners)) == len(known) {
		s.proposeChange(s.changeTo(wanted, fmt.Append(nil, old)))
	}
}

// changeInBatch proposes a configuration between an empty entry and a change that must be dropped.
func (s *server) changeInBatch(wanted Members) {
	if change := s.changeTo(wanted, nil); change != nil && s.leads() && !s.disablesValidation {
		s.proposeBatch(commandEntry(""), changeEntry(change), changeEntry(changeV1(pb.ConfChangeUpdateNode, s.config.ID, nil)))
	}
}

// changeNothing proposes a change of one server that leaves the members as they are.
func (s *server) changeNothing(kind pb.ConfChangeType, id uint64, context []byte) {
	if change := changeV1(kind, id, context); s.leads() && s.usesChangeV1 {
		s.proposeChange(change)
	} else if s.leads() {
		s.proposeChange(change.AsV2())
	}
}

// changePadded enters a joint configuration, even of equal halves. Each change comes twice, and two
// more have no effect.
func (s *server) changePadded(wanted Members, transition uint64) {
	old := s.lastMembers()
	if !s.leads() || !slices.Equal(kit.Union(wanted.Outgoing), old.Voters) {
		s.change(wanted)
		return
	}
	change := &pb.ConfChangeV2{Transition: set(s.allowedTransition(transition))}
	add := func(kind pb.ConfChangeType, id uint64) {
		change.Changes = append(change.Changes, changeV1(kind, id, nil).AsV2().Changes...)
	}
	add(pb.ConfChangeRemoveNode, 0)
	add(pb.ConfChangeUpdateNode, s.config.ID)
	for _, each := range slices.Repeat(old.ChangesTo(wanted), 2) {
		add(changeTypes[each.To], each.ID)
	}
	s.proposeChange(change)
}

// changeEmpty proposes a change without parts.
func (s *server) changeEmpty(transition uint64) {
	if s.leads() {
		s.proposeChange(&pb.ConfChangeV2{Transition: set(s.allowedTransition(transition))})
	}
}

// allowedTransition returns the transition of this number; without auto_leave, the explicit one.
func (s *server) allowedTransition(number uint64) pb.ConfChangeTransition {
	return choose(s.autoLeaves, pb.ConfChangeTransition(number), pb.ConfChangeTransitionJointExplicit)
}

// proposeChange proposes a change, if there is one. The library decides whether it may begin now,
// and appends an empty entry if not. With DisableConfChangeValidation, the application decides.
func (s *server) proposeChange(change pb.ConfChangeI) {
	if change != nil && (!s.disablesValidation || s.isValid(change)) {
		proposal := call{kind: pb.MsgProp, size: uint64(len(changeEntry(change).Data)), tellsDrops: !s.usesNode,
			hasChange: true, isValidChange: s.isValid(change) && s.members().Equal(s.lastMembers())}
		s.observe(proposal, func() error { return s.node.ProposeConfChange(change) })
	}
}

// isValid reports whether a leader must accept a change: it leaves a joint configuration exactly if
// there is one, and neither a change nor an entry of an earlier term waits to be applied.
func (s *server) isValid(change pb.ConfChangeI) bool {
	isPending := func(entry pbEntry) bool { return isChange(entry) || get(entry.Term) < s.current.term }
	isJoint, leaves := len(s.lastMembers().Outgoing) > 0, len(change.AsV2().Changes) == 0
	return s.leads() && isJoint == leaves && !entersEmpty(change) && !slices.ContainsFunc(s.entriesAfter(s.current.applied), isPending)
}

// lastMembers returns the last configuration in the log.
func (s *server) lastMembers() Members { return s.inMemory().MembersAt(math.MaxUint64) }

// changeTo returns the change from the last configuration to another, or nil if one entry cannot
// express it.
func (s *server) changeTo(wanted Members, context []byte) pb.ConfChangeI {
	old := s.lastMembers()
	change := &pb.ConfChangeV2{Context: context}
	var single pb.ConfChangeI
	for _, each := range old.ChangesTo(wanted) {
		single = changeV1(changeTypes[each.To], each.ID, context)
		change.Changes = append(change.Changes, single.AsV2().Changes...)
	}
	// A joint change must begin from the old voters, and a simple one may concern only one server.
	// Without any difference, the change is the empty one, which leaves a joint configuration.
	switch count, isJoint := len(change.Changes), len(wanted.Outgoing) > 0; {
	case isJoint && count > 0 && slices.Equal(kit.Union(wanted.Outgoing), old.Voters):
		change.Transition = set(s.jointTransition(count))
	case isJoint || count > 1:
		return nil
	case count == 1 && s.usesChangeV1:
		return single
	}
	return change
}

func changeEntry(change pb.ConfChangeI) pbEntry {
	kind, data, err := pb.MarshalConfChange(change)
	kit.Check(err)
	return pass(&pb.Entry{Type: set(kind), Data: data})
}

// jointTransition returns the way to enter and leave a joint configuration that changes this number
// of servers. The choice varies with that number and the server's id, so that all three ways are
// tested.
func (s *server) jointTransition(changes int) pb.ConfChangeTransition {
	switch {
	case !s.autoLeaves || (int(s.config.ID)+changes)%2 == 1:
		return pb.ConfChangeTransitionJointExplicit
	case changes == 1:
		return pb.ConfChangeTransitionJointImplicit
	}
	return pb.ConfChangeTransitionAuto
}

// leaveExplicitJoint proposes the end of a joint configuration that the library does not end by
// itself.
func (s *server) leaveExplicitJoint() {
	conf, last := s.machine.conf, s.lastMembers()
	if len(conf.VotersOutgoing) > 0 && !get(conf.AutoLeave) && len(last.Outgoing) > 0 {
		s.proposeChange(&pb.ConfChangeV2{})
	}
}

// changeTypes has the type of change that gives a server each suffrage.
var changeTypes = []pb.ConfChangeType{
	kit.Voter: pb.ConfChangeAddNode, kit.Learner: pb.ConfChangeAddLearnerNode, kit.NonMember: pb.ConfChangeRemoveNode,
}

// membersAfter returns the members after a change. An empty change ends a joint configuration.
func membersAfter(m Members, change pb.ConfChangeI) Members {
	if cancels(m, change) || entersEmpty(change) && len(m.Outgoing) > 0 { // the second has no valid result
		return m
	}
	next := choose(entersJoint(change), m.EnterJoint(), m.LeaveJoint())
	for _, single := range change.AsV2().Changes {
		if id, suffrage := changedServer(single), slices.Index(changeTypes, get(single.Type)); id != 0 && suffrage >= 0 {
			next = next.With(id, kit.Suffrage(suffrage))
		}
	}
	return next
}

// cancels reports whether the application cancels a change, since its context names other members.
func cancels(m Members, change pb.ConfChangeI) bool {
	context := change.AsV2().Context
	return len(context) > 0 && string(context) != fmt.Sprint(m)
}

// hasQuorum reports whether a majority of each set of voters agrees.
func hasQuorum(m Members, agrees func(id uint64) bool) bool {
	isMajority := func(ids []uint64) bool {
		count := 0
		for _, id := range ids {
			if agrees(id) {
				count++
			}
		}
		return 2*count > len(ids)
	}
	return isMajority(m.Voters) && (len(m.Outgoing) == 0 || isMajority(m.Outgoing))
}

// quorumIndex returns the highest index that a quorum has reached.
func quorumIndex(m Members, indexOf func(id uint64) uint64) (highest uint64) {
	for _, voter := range slices.Concat(m.Voters, m.Outgoing) {
		if index := indexOf(voter); index > highest && hasQuorum(m, func(id uint64) bool { return indexOf(id) >= index }) {
			highest = index
		}
	}
	return highest
}

func entersJoint(change pb.ConfChangeI) bool {
	return get(change.AsV2().Transition) != pb.ConfChangeTransitionAuto || len(change.AsV2().Changes) > 1
}

func entersEmpty(change pb.ConfChangeI) bool {
	return entersJoint(change) && len(change.AsV2().Changes) == 0
}

func isChange(entry pbEntry) bool { return get(entry.Type) != pb.EntryNormal }

// changeIn returns the change in an entry, or nil.
func changeIn(entry pbEntry) pb.ConfChangeI {
	switch get(entry.Type) {
	case pb.EntryConfChange:
		change := &pb.ConfChange{}
		kit.Check(unmarshal(entry.Data, change))
		return change
	case pb.EntryConfChangeV2:
		change := &pb.ConfChangeV2{}
		kit.Check(unmarshal(entry.Data, change))
		return change
	}
	return nil
}

func membersOf(conf *pb.ConfState) Members {
	return Members{Voters: kit.Union(conf.Voters), Outgoing: kit.Union(conf.VotersOutgoing), Learners: kit.Union(conf.Learners, conf.LearnersNext)}
}
