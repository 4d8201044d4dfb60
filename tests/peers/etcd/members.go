// Membership changes.
//
// The library's entries hold differences, and the protocol wants whole configurations. So each entry
// carries the requested one as its Context, which the library never reads. The field "members" of a
// state is the library's own view, and MEMBERS-APPLIED compares the two.
package main

import (
	"encoding/json"
	"reflect"
	"sort"

	"go.etcd.io/etcd/raft/raftpb"
	"go.etcd.io/etcd/raft/tracker"
)

// members is a configuration. Its lists are sorted.
type members struct {
	Voters   []uint64 `json:"voters"`
	Outgoing []uint64 `json:"outgoing,omitempty"`
	Learners []uint64 `json:"learners,omitempty"`
}

func membersOf(conf raftpb.ConfState) *members {
	learners := append(append([]uint64{}, conf.Learners...), conf.LearnersNext...)
	sort.Slice(learners, func(i, j int) bool { return learners[i] < learners[j] })
	return &members{conf.Voters, conf.VotersOutgoing, learners}
}

func (m *members) context() []byte {
	text, _ := json.Marshal(m)
	return text
}

// stamped returns an entry as one that names these members, and holds no differences.
func (m *members) stamped(e raftpb.Entry) raftpb.Entry {
	e.Type, e.Data, _ = raftpb.MarshalConfChange(raftpb.ConfChangeV2{Context: m.context()})
	return e
}

// place returns the change that gives a server its place among these members.
func (m *members) place(id uint64) raftpb.ConfChangeType {
	for _, each := range m.Voters {
		if each == id {
			return raftpb.ConfChangeAddNode
		}
	}
	for _, each := range m.Learners {
		if each == id {
			return raftpb.ConfChangeAddLearnerNode
		}
	}
	return raftpb.ConfChangeRemoveNode
}

// changeIn returns the change in an entry, or nil.
func changeIn(e raftpb.Entry) raftpb.ConfChangeI {
	var v1 raftpb.ConfChange
	var v2 raftpb.ConfChangeV2
	switch {
	case e.Type == raftpb.EntryConfChange && v1.Unmarshal(e.Data) == nil:
		return v1
	case e.Type == raftpb.EntryConfChangeV2 && v2.Unmarshal(e.Data) == nil:
		return v2
	}
	return nil
}

// lastMembers returns the last configuration among some entries, or nil.
func lastMembers(entries ...raftpb.Entry) (found *members) {
	for i := len(entries) - 1; i >= 0 && found == nil; i-- {
		if change := changeIn(entries[i]); change != nil {
			if err := json.Unmarshal(change.AsV2().Context, &found); err != nil {
				panic(err)
			}
		}
	}
	return found
}

// confState returns the configuration by which the library counts.
func (s *server) confState() raftpb.ConfState {
	progress := s.private("prs").(tracker.ProgressTracker)
	return progress.ConfState()
}

// change proposes the wanted configuration if one entry can express it. The library decides whether
// a change may begin now, and appends an empty entry if not.
func (c *cluster) change(s *server, wanted *members) error {
	if !s.leads() { // the differences depend on the leader's log
		return nil
	}
	old, change := lastMembers(s.log()...), raftpb.ConfChangeV2{Context: wanted.context()}
	for _, id := range c.ids {
		if place := wanted.place(id); place != old.place(id) {
			change.Changes = append(change.Changes, raftpb.ConfChangeSingle{Type: place, NodeID: id})
		}
	}
	count, isJoint := len(change.Changes), len(wanted.Outgoing) > 0
	switch {
	case isJoint && count > 0 && reflect.DeepEqual(wanted.Outgoing, old.Voters):
		change.Transition = raftpb.ConfChangeTransitionJointExplicit
		if c.autoLeaves {
			change.Transition = raftpb.ConfChangeTransitionJointImplicit
		}
	case isJoint || count > 1 || count == 0 && len(old.Outgoing) == 0:
		return nil
	case count == 1 && c.usesV1:
		one := change.Changes[0]
		return s.node.ProposeConfChange(raftpb.ConfChange{Type: one.Type, NodeID: one.NodeID, Context: change.Context})
	}
	return s.node.ProposeConfChange(change)
}

// applyChanges puts committed changes into effect, but for those that a snapshot has overtaken.
func (s *server) applyChanges(committed []raftpb.Entry) {
	for _, e := range committed {
		if change := changeIn(e); change != nil && e.Index > s.unwrittenSnapshot().Metadata.Index {
			s.node.ApplyConfChange(change)
		}
	}
}

// stampAutoLeave gives a Context to the entry by which Advance has left a joint configuration.
func (s *server) stampAutoLeave() {
	entries := s.unstable()
	for i, e := range entries {
		if change := changeIn(e); change != nil && len(change.AsV2().Context) == 0 {
			left := membersOf(s.confState())
			left.Outgoing = nil
			entries[i] = left.stamped(e)
		}
	}
}

// mustNotCampaign tells whether a snapshot is unwritten, or a committed change is not applied.
func (s *server) mustNotCampaign() bool {
	for _, e := range s.log() { // its base counts as a change
		if changeIn(e) != nil && s.applied() < e.Index && e.Index <= s.node.BasicStatus().Commit {
			return true
		}
	}
	return false
}
