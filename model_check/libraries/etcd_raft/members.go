// This file translates membership changes for the adapter, the program through which the checker
// raft-ref drives etcd's Raft library one event at a time.
//
// raft-ref names whole configurations (Members), such as voters {1, 2, 3}, while the library's
// entries hold differences, such as "add voter 3". The adapter converts in both directions without
// the library's help, so that raft-ref can check the library's result.

package main

import (
	"math"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
)

// change proposes a configuration, if one entry can express it. The library decides whether a change
// may begin now, and appends an empty entry if not.
func (s *server) change(wanted Members) {
	if !s.leads() { // the differences depend on the leader's log
		return
	}
	old, change := s.inMemory().membersAt(math.MaxUint64), &pb.ConfChangeV2{}
	var single pb.ConfChangeI
	for _, id := range s.nodes {
		if kind := wanted.changeTypeFor(id); kind != old.changeTypeFor(id) {
			single = changeV1(kind, id)
			change.Changes = append(change.Changes, single.AsV2().Changes...)
		}
	}
	switch count, isJoint := len(change.Changes), len(wanted.Outgoing) > 0; {
	case isJoint && count > 0 && slices.Equal(sorted(wanted.Outgoing), old.Voters):
		change.Transition = set(s.jointTransition(count))
	case isJoint || count > 1:
		return
	case count == 1 && s.usesChangeV1:
		checkStep(s.node.ProposeConfChange(single))
		return
	}
	checkStep(s.node.ProposeConfChange(change))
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
	conf, last := s.machine.conf, s.inMemory().membersAt(math.MaxUint64)
	if len(conf.VotersOutgoing) > 0 && !get(conf.AutoLeave) && len(last.Outgoing) > 0 {
		checkStep(s.node.ProposeConfChange(&pb.ConfChangeV2{}))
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
	v2, next := change.AsV2(), Members{Voters: m.Voters, Learners: m.Learners}
	if get(v2.Transition) != pb.ConfChangeTransitionAuto || len(v2.Changes) > 1 {
		next.Outgoing = m.Voters
	}
	for _, single := range v2.Changes {
		id, kind := changedServer(single), get(single.Type)
		next.Voters = withMembership(next.Voters, id, kind == pb.ConfChangeAddNode)
		next.Learners = withMembership(next.Learners, id, kind == pb.ConfChangeAddLearnerNode)
	}
	return next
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
