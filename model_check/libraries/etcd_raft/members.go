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
	known := sorted(old.Voters, old.Learners)
	if len(sorted(known, wanted.Voters, wanted.Learners)) == len(known) {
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

// proposeChange proposes a change, if there is one. The library decides whether it may begin now,
// and appends an empty entry if not. With DisableConfChangeValidation, the application decides.
func (s *server) proposeChange(change pb.ConfChangeI) {
	if change != nil && (!s.disablesValidation || s.isValid(change)) {
		proposal := call{kind: pb.MsgProp, size: uint64(len(changeEntry(change).Data)), tellsDrops: !s.usesNode,
			hasChange: true, isValidChange: s.isValid(change) && s.members().equals(s.lastMembers())}
		s.observe(proposal, func() error { return s.node.ProposeConfChange(change) })
	}
}

func (s *server) isValid(change pb.ConfChangeI) bool {
	isPending := func(entry pbEntry) bool { return isChange(entry) || get(entry.Term) < s.current.term }
	isJoint, leaves := len(s.lastMembers().Outgoing) > 0, len(change.AsV2().Changes) == 0
	return s.leads() && isJoint == leaves && !slices.ContainsFunc(s.entriesAfter(s.current.applied), isPending)
}

// lastMembers returns the last configuration in the log.
func (s *server) lastMembers() Members { return s.inMemory().membersAt(math.MaxUint64) }

// changeTo returns the change from the last configuration to another, or nil if one entry cannot
// express it.
func (s *server) changeTo(wanted Members, context []byte) pb.ConfChangeI {
	old, change := s.lastMembers(), &pb.ConfChangeV2{Context: context}
	var single pb.ConfChangeI
	for _, id := range s.nodes {
		if kind := wanted.changeTypeFor(id); kind != old.changeTypeFor(id) {
			single = changeV1(kind, id, context)
			change.Changes = append(change.Changes, single.AsV2().Changes...)
		}
	}
	switch count, isJoint := len(change.Changes), len(wanted.Outgoing) > 0; {
	case isJoint && count > 0 && slices.Equal(sorted(wanted.Outgoing), old.Voters):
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
	check(err)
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

// changeTypeFor returns the type of change that makes a server what it is in m: a voter, a learner
// or a non-member.
func (m Members) changeTypeFor(id uint64) pb.ConfChangeType {
	switch {
	case slices.Contains(m.Voters, id):
		return pb.ConfChangeAddNode
	case slices.Contains(m.Learners, id):
		return pb.ConfChangeAddLearnerNode
	}
	return pb.ConfChangeRemoveNode
}

// after returns the members after a change. An empty change ends a joint configuration.
func (m Members) after(change pb.ConfChangeI) Members {
	if m.cancels(change) {
		return m
	}
	v2, next := change.AsV2(), Members{Voters: m.Voters, Learners: m.Learners}
	if entersJoint(change) {
		next.Outgoing = m.Voters
	}
	for _, single := range v2.Changes {
		id, kind := changedServer(single), get(single.Type)
		if id == 0 || kind == pb.ConfChangeUpdateNode {
			continue
		}
		next.Voters = withMembership(next.Voters, id, kind == pb.ConfChangeAddNode)
		next.Learners = withMembership(next.Learners, id, kind == pb.ConfChangeAddLearnerNode)
	}
	return next
}

// cancels reports whether the application cancels a change, since its context names other members.
func (m Members) cancels(change pb.ConfChangeI) bool {
	context := change.AsV2().Context
	return len(context) > 0 && string(context) != fmt.Sprint(m)
}

func (m Members) equals(other Members) bool {
	return slices.Equal(m.Voters, other.Voters) && slices.Equal(m.Outgoing, other.Outgoing) && slices.Equal(m.Learners, other.Learners)
}

// hasQuorum reports whether a majority of each set of voters agrees.
func (m Members) hasQuorum(agrees func(id uint64) bool) bool {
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
func (m Members) quorumIndex(indexOf func(id uint64) uint64) (highest uint64) {
	for _, voter := range slices.Concat(m.Voters, m.Outgoing) {
		if index := indexOf(voter); index > highest && m.hasQuorum(func(id uint64) bool { return indexOf(id) >= index }) {
			highest = index
		}
	}
	return highest
}

func entersJoint(change pb.ConfChangeI) bool {
	return get(change.AsV2().Transition) != pb.ConfChangeTransitionAuto || len(change.AsV2().Changes) > 1
}

func isChange(entry pbEntry) bool { return get(entry.Type) != pb.EntryNormal }

// changeIn returns the change in an entry, or nil.
func changeIn(entry pbEntry) pb.ConfChangeI {
	switch get(entry.Type) {
	case pb.EntryConfChange:
		change := &pb.ConfChange{}
		check(unmarshal(entry.Data, change))
		return change
	case pb.EntryConfChangeV2:
		change := &pb.ConfChangeV2{}
		check(unmarshal(entry.Data, change))
		return change
	}
	return nil
}

func membersOf(conf *pb.ConfState) Members {
	return Members{sorted(conf.Voters), sorted(conf.VotersOutgoing), sorted(conf.Learners, conf.LearnersNext)}
}

// withMembership returns a sorted copy of ids that contains id if and only if isIncluded.
func withMembership(ids []uint64, id uint64, isIncluded bool) []uint64 {
	if isIncluded {
		return sorted(ids, []uint64{id})
	}
	return slices.DeleteFunc(sorted(ids), func(other uint64) bool { return other == id })
}

// sorted returns the union of the lists as a new sorted list.
func sorted(lists ...[]uint64) []uint64 {
	ids := slices.Concat(lists...)
	slices.Sort(ids)
	return orEmpty(slices.Compact(ids))
}

// idsIn returns the union of the sets as a sorted list.
func idsIn(sets ...map[uint64]struct{}) []uint64 {
	ids := make([]uint64, 0, len(sets[0]))
	for _, set := range sets {
		for id := range set {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
