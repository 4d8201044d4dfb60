// This file applies committed entries, and takes and restores snapshots. It is the state machine of
// the adapter, the program through which the checker raft-ref drives etcd's Raft library one event
// at a time.

package main

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"raftref/kit"
)

// A stateMachine is the last applied index, and the configuration as of that index. It keeps no
// commands, since raft-ref checks them as they are applied.
type stateMachine struct {
	applied uint64
	// conf is the configuration as the library has computed it. members is the adapter's own
	// result.
	conf    *pb.ConfState
	members Members
}

// machineIn returns the state machine that a snapshot holds.
func machineIn(snapshot pbSnapshot) stateMachine {
	conf := pointer(snapshot.Metadata.ConfState)
	return stateMachine{lastIncluded(snapshot).Index, conf, membersOf(conf)}
}

// lastIncluded returns the index and term of the last entry that a snapshot covers.
func lastIncluded(snapshot pbSnapshot) Position {
	return Position{Index: get(snapshot.Metadata.Index), Term: get(snapshot.Metadata.Term)}
}

// apply applies committed entries, and reports them to raft-ref.
func (s *server) apply(committed []pbEntry) {
	described := describeEntries(committed, s.machine.members)
	for i, entry := range committed {
		s.machine.applied = get(entry.Index)
		s.out.Applied = append(s.out.Applied, Applied{Index: s.machine.applied, Entry: described[i]})
		if change := changeIn(entry); change != nil {
			s.applyChange(change)
		}
	}
}

// applyChange passes a committed membership change to the node.
func (s *server) applyChange(change pb.ConfChangeI) {
	if cancels(s.machine.members, change) { // the documentation has two ways to do so
		old, isV1 := change.AsV1()
		if !isV1 {
			return
		}
		change = changeV1(get(old.Type), raft.None, nil)
	}
	s.machine.members = membersAfter(s.machine.members, change)
	if s.hasWorkarounds && !raft.IsEmptySnap(s.unstable().snapshot) {
		return // the node has the members of a later snapshot already, and would change those
	}
	wasMember := s.tracker().Progress[s.config.ID] != nil
	s.do(call{kind: callApplyChange}, func() { s.machine.conf = s.node.ApplyConfChange(change) })
	if wasMember && s.tracker().Progress[s.config.ID] == nil {
		s.wasRemoved = true
		s.awaitsNewLeader = s.usesNode
	}
	if s.leads() && membersOf(s.machine.conf).IsSoleVoter(s.config.ID) {
		// They would wait for a heartbeat's reply. The documentation of ReadIndex allows such a loss.
		s.reads.DropUnconfirmed()
	}
	s.require(changer, membersOf(s.machine.conf).Equal(s.members()), "ApplyConfChange returns other members than the node uses")
	leaves := entersJoint(change) && get(change.AsV2().Transition) != pb.ConfChangeTransitionJointExplicit
	s.require(autoLeave, get(s.machine.conf.AutoLeave) == leaves, "ConfState.AutoLeave is %t", !leaves)
	if !s.snapshotsLate {
		s.refreshSnapshot()
	}
}

// refreshSnapshot replaces the snapshot for followers, since a new member refuses one that does not
// name it.
func (s *server) refreshSnapshot() {
	if s.storage.isCompacted() {
		s.storage.createSnapshot(s.machine)
	}
}

// restore loads a leader's snapshot. The apply thread finishes its entries first, or skips them
// later, or knows nothing of the snapshot.
func (s *server) restore(snapshot pbSnapshot) {
	if !s.snapshotOvertakes && !s.hasUnorderedThreads {
		s.applyAll()
	}
	// Keep the queued entries that the snapshot overtakes. Only an unordered thread applies them.
	members := s.machine.members
	for _, m := range s.applyQueue[len(s.overtaken):] {
		var late []Applied
		for _, entry := range choose(s.hasUnorderedThreads, m.Entries, nil) {
			late = append(late, Applied{Index: get(entry.Index), Entry: describeEntry(entry, members).Report(&members)})
		}
		s.overtaken = append(s.overtaken, late)
	}
	last := lastIncluded(snapshot)
	s.machine = machineIn(snapshot)
	s.out.Restored = &last
}

// compact takes a snapshot of all applied entries, and discards those up to index.
func (s *server) compact(index uint64) {
	// MemoryStorage.Compact leaves the first check to its caller. For the second, see
	// findings/applied-ahead-of-commit.txt.
	if index > s.machine.applied || s.machine.applied > s.written.Commit {
		return
	}
	s.storage.createSnapshot(s.machine)
	kit.Check(s.storage.Compact(index))
	s.written = diskImage{s.written.Compacted(kit.Snapshot{}, index), s.machine}
	s.sync()
	s.readBack(0)
}
