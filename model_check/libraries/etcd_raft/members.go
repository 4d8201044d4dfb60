// Membership changes. The library's entries hold differences, and the protocol has whole
// configurations. The adapter converts them by itself, so that the rules can check the library's result.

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
		if kind := wanted.placeOf(id); kind != old.placeOf(id) {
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

// jointTransition varies with the server and the change, so that each kind occurs.
func (s *server) jointTransition(changes int) pb.ConfChangeTransition {
	switch {
	case !s.autoLeaves || (int(s.config.ID)+changes)%2 == 1:
		return pb.ConfChangeTransitionJointExplicit
	case changes == 1:
		return pb.ConfChangeTransitionJointImplicit
	}
	return pb.ConfChangeTransitionAuto
}

// leaveExplicitJoint ends a joint configuration that the library leaves to the application.
func (s *server) leaveExplicitJoint() {
	conf, last := s.machine.conf, s.inMemory().membersAt(math.MaxUint64)
	if len(conf.VotersOutgoing) > 0 && !get(conf.AutoLeave) && len(last.Outgoing) > 0 {
		checkStep(s.node.ProposeConfChange(&pb.ConfChangeV2{}))
	}
}

// placeOf returns the kind of change that gives a server its place among these members.
func (m Members) placeOf(id uint64) pb.ConfChangeType {
	switch {
	case slices.Contains(m.Voters, id):
		return pb.ConfChangeAddNode
	case slices.Contains(m.Learners, id):
		return pb.ConfChangeAddLearnerNode
	}
	return pb.ConfChangeRemoveNode
}

// after returns the members after a change. An empty change leaves a joint configuration.
func (m Members) after(change pb.ConfChangeI) Members {
	v2, next := change.AsV2(), Members{Voters: m.Voters, Learners: m.Learners}
	if get(v2.Transition) != pb.ConfChangeTransitionAuto || len(v2.Changes) > 1 {
		next.Outgoing = m.Voters
	}
	for _, each := range v2.Changes {
		id, kind := changedServer(each), get(each.Type)
		next.Voters = including(next.Voters, id, kind == pb.ConfChangeAddNode)
		next.Learners = including(next.Learners, id, kind == pb.ConfChangeAddLearnerNode)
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

// including returns a copy of ids with or without id.
func including(ids []uint64, id uint64, isIncluded bool) []uint64 {
	if isIncluded {
		return sorted(ids, []uint64{id})
	}
	return slices.DeleteFunc(sorted(ids), func(each uint64) bool { return each == id })
}

// sorted returns the union of some lists as a new one.
func sorted(lists ...[]uint64) []uint64 {
	ids := slices.Concat(lists...)
	slices.Sort(ids)
	return orEmpty(slices.Compact(ids))
}
