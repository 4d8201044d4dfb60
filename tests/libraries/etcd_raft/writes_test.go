// The findings of etcd raft after a crash that keeps a part of what was written, without raft-ref.
// Each test passes if the library has the finding.

package main

import (
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

func TestEntriesWithoutCommit(t *testing.T) {
	n := newNetwork(3, raft.Config{})
	s1, s2, s3 := n.peers[0], n.peers[1], n.peers[2]
	n.elect(s1, s2, s3)
	for _, id := range []uint64{2, 3} {
		ok(s1.ProposeConfChange(changeV1(pb.ConfChangeAddLearnerNode, id, nil)))
		n.run(s1, s3)
	}
	for _, m := range n.inFlight {
		ok(s2.Step(m))
	}
	ok(s2.disk.Append(s2.Ready().Entries))
	s2.restart()

	n.propose("first", s1)
	n.elect(s2, s3)
	wantCommands(t, s1, "first")
	if s2.Status().Applied < s1.Status().Applied {
		t.Fatal("S2 has not applied that index")
	}
	wantCommands(t, s2)
}

func TestEntriesWithoutTerm(t *testing.T) {
	n := newNetwork(3, raft.Config{PreVote: true})
	s1, s2, s3 := n.peers[0], n.peers[1], n.peers[2]
	ok(s3.disk.SetHardState(pass(&pb.HardState{}))) // it has never run
	s3.restart()
	ok(s1.Campaign())
	ok(s3.Step(n.runUntil(sent(pb.MsgApp, 3), s1, s2)))
	ok(s3.disk.Append(s3.Ready().Entries))
	s3.restart()
	late := n.take(sent(pb.MsgPreVote, 3))
	ok(s3.Campaign())
	if request := s3.Ready().Messages[0]; get(request.LogTerm) <= get(request.Term) {
		t.Fatal("the request's term is not below its last entry's")
	}
	s3.restart()
	defer wantPanic(t, "term should be set")
	ok(s3.Step(late))
}

func TestHardStateWithoutSnapshot(t *testing.T) {
	n := newNetwork(3, raft.Config{})
	s1, s2, s3 := n.peers[0], n.peers[1], n.peers[2]
	n.elect(s1, s2, s3)
	n.propose("uncommitted", s1)
	n.elect(s2, s3)
	n.compact(s2)
	s2.Tick()
	ok(s1.Step(n.runUntil(sent(pb.MsgSnap, 1), s1, s2)))
	ok(s1.disk.SetHardState(s1.Ready().HardState))
	s1.restart()
	n.run(s1)
	wantCommands(t, s1, "uncommitted")
	wantCommands(t, s2)
}

func TestAppliedAheadOfCommit(t *testing.T) {
	n := newNetwork(2, raft.Config{})
	s1 := n.peers[0]
	ok(s1.Campaign())
	ok(s1.Step(n.runUntil(sent(pb.MsgAppResp, 1), n.peers...)))
	ready := s1.Ready()
	if ready.MustSync {
		t.Fatal("the commit index must be durable")
	}
	s1.config.Applied = get(ready.CommittedEntries[0].Index)
	defer wantPanic(t, "applied(2) is out of range")
	s1.restart()
}

func TestUnsyncedTerm(t *testing.T) {
	n := newNetwork(5, raft.Config{AsyncStorageWrites: true})
	s1, s2, s3, s4, s5 := n.peers[0], n.peers[1], n.peers[2], n.peers[3], n.peers[4]
	n.elect(n.peers...)
	ok(s3.Campaign())
	n.runUntil(sent(pb.MsgApp, 5), s3, s4, s5)
	n.propose("first", s3, s4)
	n.inFlight, s2.diskStalls = nil, true
	s3.Tick()
	n.run(s3, s2)
	if len(s2.toAppend[0].Responses) > 0 {
		t.Fatal("the term must be durable")
	}
	s2.toAppend = s2.toAppend[1:]
	n.route(s2, s2.write())
	n.run(s3, s2)
	wantCommands(t, s3, "first")

	s2.restart()
	n.propose("second", s1, s2)
	n.elect(s5, s1, s2) // in vain, but S1 steps down
	n.elect(s1, s2, s5)
	wantCommands(t, s1, "second")
}
