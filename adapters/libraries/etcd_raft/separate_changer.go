// This file tests the packages confchange and quorum of etcd's Raft library against plain
// arithmetic on sets of members, under random changes that include invalid ones.
//
// The servers that the checker raft-ref drives would panic on those, so the test has a
// configuration of its own. A server runs it as an event, and its require reports a broken promise
// of the library's documentation to raft-ref.

package main

import (
	"maps"
	"math/rand/v2"
	"slices"

	"go.etcd.io/raft/v3/confchange"
	"go.etcd.io/raft/v3/quorum"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"raftref/kit"
)

var (
	changer = promise("changer", "confchange/confchange.go, Changer; confchange/restore.go, Restore",
		"A Changer refuses exactly the invalid changes and configurations, leaves its input alone, and gives members that Restore reproduces.")
	quorums = promise("quorums", "quorum/joint.go, JointConfig",
		"A vote and a commit need a majority of each set of voters, and no learner.")
)

func (s *server) checkChanger(random *rand.Rand) {
	current := emptyTracker()
	servers := 2 + random.Uint64N(12)
	kinds := []pb.ConfChangeType{pb.ConfChangeRemoveNode, pb.ConfChangeAddLearnerNode, pb.ConfChangeUpdateNode, unknownChange}
	// Additions are the likeliest, so that the configuration grows.
	kinds = append(kinds, slices.Repeat([]pb.ConfChangeType{pb.ConfChangeAddNode}, int(servers))...)
	for range 30 {
		change := &pb.ConfChangeV2{}
		for range random.IntN(4) {
			single := changeV1(kinds[random.IntN(len(kinds))], random.Uint64N(servers+1), nil)
			change.Changes = append(change.Changes, single.AsV2().Changes...)
		}
		current = s.checkChange(current, change, random.IntN(3) == 0)
	}
	if len(current.Voters[0]) > 0 {
		s.checkQuorums(current, random)
		s.checkRestore(current)
	}
	s.checkInconsistent()
}

const unknownChange pb.ConfChangeType = 99

func emptyTracker() tracker.ProgressTracker {
	return tracker.ProgressTracker{Config: tracker.Config{Voters: quorum.JointConfig{{}}}, Progress: tracker.ProgressMap{}, MaxInflight: 1}
}

// checkChange makes a change, and returns the resulting configuration, or the old one if it is refused.
func (s *server) checkChange(old tracker.ProgressTracker, change *pb.ConfChangeV2, entersJoint bool) tracker.ProgressTracker {
	members := membersOf(pointer(old.ConfState()))
	before := encoding(old)
	expected := membersAfter(members, change)
	isJoint := len(members.Outgoing) > 0
	isValid := !isJoint && len(expected.Voters) > 0
	for _, single := range change.Changes {
		isValid = isValid && (get(single.Type) != unknownChange || changedServer(single) == 0)
	}
	next := old
	c := confchange.Changer{Tracker: old, LastIndex: 1}
	var err error
	expected.Outgoing = nil
	switch {
	case entersJoint:
		expected.Outgoing = members.Voters
		isValid = isValid && len(members.Voters) > 0
		next.Config, next.Progress, err = c.EnterJoint(len(change.Changes) > 1, change.Changes...)
	case len(change.Changes) == 0:
		isValid = isJoint
		next.Config, next.Progress, err = c.LeaveJoint()
	default:
		// This is the number of voters that only one of the two sets has.
		differing := 2*len(kit.Union(members.Voters, expected.Voters)) - len(members.Voters) - len(expected.Voters)
		isValid = isValid && differing <= 1
		next.Config, next.Progress, err = c.Simple(change.Changes...)
	}
	text := pb.ConfChangesToString(change.Changes)
	s.require(changer, isValid == (err == nil), "[%s] on %v: accepted is %t", text, old.Config, err == nil)
	s.require(changer, encoding(old) == before, "[%s] alters its input", text)
	if err != nil {
		return old
	}
	tracked := slices.Sorted(maps.Keys(next.Progress))
	s.require(changer, membersOf(pointer(next.ConfState())).Equal(expected) &&
		slices.Equal(tracked, kit.Union(expected.Voters, expected.Outgoing, expected.Learners)) &&
		slices.Equal(tracked, kit.Union(next.VoterNodes(), next.LearnerNodes())),
		"[%s] on %v gives %v, with a Progress for %v", text, old.Config, next.Config, tracked)
	return next
}

func (s *server) checkRestore(original tracker.ProgressTracker) {
	restored := emptyTracker()
	conf := original.ConfState()
	slices.Reverse(conf.Voters)
	var err error
	restored.Config, restored.Progress, err = confchange.Restore(confchange.Changer{Tracker: restored, LastIndex: 1}, conf)
	s.require(changer, err == nil && isSame(restored.Config, original.Config) && conf.Equivalent(restored.ConfState()) == nil,
		"%v is restored as %v", original.Config, restored.Config)
	restored.AutoLeave = !restored.AutoLeave
	s.require(changer, conf.Equivalent(restored.ConfState()) != nil, "Equivalent ignores AutoLeave")
}

func (s *server) checkQuorums(t tracker.ProgressTracker, random *rand.Rand) {
	members := membersOf(pointer(t.ConfState()))
	for range 8 {
		t.ResetVotes()
		t.Visit(func(id uint64, progress *tracker.Progress) {
			progress.Match, progress.RecentActive = random.Uint64N(9), random.IntN(2) == 0
			t.RecordVote(id, progress.RecentActive)
		})
		index := quorumIndex(members, func(id uint64) uint64 { return t.Progress[id].Match })
		isQuorum := hasQuorum(members, func(id uint64) bool { return t.Progress[id].RecentActive })
		_, _, result := t.TallyVotes()
		s.require(quorums, t.Committed() == index, "%v commits %d, not %d", t.Config, t.Committed(), index)
		s.require(quorums, t.QuorumActive() == isQuorum && (result == quorum.VoteWon) == isQuorum && result != quorum.VotePending,
			"%v miscounts %v", t.Config, t.Votes)
	}
}

// checkInconsistent passes configurations that break the invariants of tracker.Config.
func (s *server) checkInconsistent() {
	type ids = map[uint64]struct{}
	voter := ids{1: {}}
	other := ids{2: {}}
	learner := ids{3: {}}
	untracked := ids{4: {}}
	for _, config := range []tracker.Config{
		{Voters: quorum.JointConfig{untracked}},
		{Voters: quorum.JointConfig{voter, {}}},
		{Voters: quorum.JointConfig{voter}, LearnersNext: ids{}},
		{Voters: quorum.JointConfig{learner}, Learners: learner},
		{Voters: quorum.JointConfig{voter}, Learners: other},
		{Voters: quorum.JointConfig{voter}, LearnersNext: other},
		{Voters: quorum.JointConfig{voter, learner}, Learners: learner},
		{Voters: quorum.JointConfig{voter, learner}, LearnersNext: learner},
	} {
		c := confchange.Changer{Tracker: tracker.ProgressTracker{Config: config, Progress: tracker.ProgressMap{1: {}, 2: {}, 3: {IsLearner: true}}}}
		_, _, simple := c.Simple()
		_, _, enter := c.EnterJoint(false)
		_, _, leave := c.LeaveJoint()
		s.require(changer, simple != nil && enter != nil && leave != nil, "the inconsistent %v is accepted", config)
	}
}
