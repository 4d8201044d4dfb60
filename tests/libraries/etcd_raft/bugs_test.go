// The grave bugs of etcd raft, without raft-ref. Each test passes if the library has the bug.

package main

import (
	"slices"
	"strings"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

func TestLeadsATermTwice(t *testing.T) {
	n := newNetwork(3, raft.Config{AsyncStorageWrites: true})
	s1, s2, s3 := n.peers[0], n.peers[1], n.peers[2]
	s1.diskStalls = true
	n.elect(s1, s3)
	n.run(s1, s2)
	n.propose("first", s1, s2)

	s1.restart()
	n.inFlight = nil
	n.elect(s1, s3)
	n.propose("second", s1, s3)
	n.run(s1, s2, s3)
	wantCommands(t, s1, "second")
	wantCommands(t, s2, "first")
}

func TestChangeAfterSnapshot(t *testing.T) {
	n := newNetwork(3, raft.Config{AsyncStorageWrites: true, MaxCommittedSizePerReady: 1})
	s1, s2, s3 := n.peers[0], n.peers[1], n.peers[2]
	n.elect(s1, s2, s3)
	s3.applyStalls = true
	ok(s1.ProposeConfChange(changeV1(pb.ConfChangeAddLearnerNode, 2, nil)))
	n.run(s1, s2, s3)
	ok(s1.ProposeConfChange(changeV1(pb.ConfChangeAddNode, 2, nil)))
	n.run(s1, s2, s3)
	ok(s1.ProposeConfChange(changeV1(pb.ConfChangeAddLearnerNode, 1, nil)))
	n.run(s1, s2)

	n.inFlight = nil
	_, err := s1.disk.CreateSnapshot(s1.Status().Applied, s1.conf, nil)
	ok(err)
	ok(s1.disk.Compact(s1.Status().Applied))
	s1.Tick()
	n.run(s1, s3)
	s3.applyStalls = false
	n.run(s3)

	n.elect(s3)
	n.propose("alone", s3)
	wantCommands(t, s3, "alone")
	if voters := s2.conf.Voters; !slices.Equal(voters, []uint64{2, 3}) {
		t.Fatalf("the voters are %v, so S3 may commit alone", voters)
	}
}

func TestRemovedLeaderReads(t *testing.T) {
	n := newNetwork(2, raft.Config{})
	s1, s2 := n.peers[0], n.peers[1]
	n.elect(s1, s2)
	ok(s1.ProposeConfChange(changeV1(pb.ConfChangeRemoveNode, 1, nil)))
	n.run(s1, s2)
	n.elect(s2)
	n.propose("new", s2)
	wantCommands(t, s2, "new")
	s1.ReadIndex([]byte("read"))
	n.wantStaleRead(t, s1)
}

func TestSoleVoterReads(t *testing.T) {
	n := newNetwork(1, raft.Config{AsyncStorageWrites: true})
	s1 := n.peers[0]
	n.elect(s1)
	s1.diskStalls = true
	n.propose("new", s1)
	n.route(s1, s1.write()) // the entry, but not the commit index that follows
	n.run(s1)
	wantCommands(t, s1, "new")

	s1.restart()
	s1.diskStalls = true
	n.elect(s1)
	n.route(s1, s1.write()) // the vote, but not the empty entry that follows
	s1.ReadIndex([]byte("read"))
	n.wantStaleRead(t, s1)
}

func TestLeaseRead(t *testing.T) {
	n := newNetwork(3, raft.Config{CheckQuorum: true, ReadOnlyOption: raft.ReadOnlyLeaseBased})
	s1, s2, s3 := n.peers[0], n.peers[1], n.peers[2]
	n.elect(s1, s2, s3)
	for range electionTick { // S1 is cut off, and no clock drifts
		s1.Tick()
		s2.Tick()
		s3.Tick()
	}
	n.elect(s2) // twice, since the random timeout of S3 may have begun a term
	n.elect(s2, s3)
	n.propose("new", s2, s3)
	wantCommands(t, s2, "new")
	s1.ReadIndex([]byte("read"))
	n.wantStaleRead(t, s1)
}

func TestRepeatedRead(t *testing.T) {
	n := newNetwork(3, raft.Config{})
	s1, s2, s3 := n.peers[0], n.peers[1], n.peers[2]
	n.elect(s1, s2, s3)
	s2.ReadIndex([]byte("earlier"))
	s2.ReadIndex([]byte("earlier"))
	n.run(s2)
	retry := n.take(sent(pb.MsgReadIndex, 1))
	n.run(s1, s2)
	ok(s3.Step(n.take(sent(pb.MsgHeartbeat, 3))))

	n.elect(s2, s3)
	n.propose("new", s2, s3)
	wantCommands(t, s2, "new")
	s1.ReadIndex([]byte("read"))
	ok(s1.Step(retry))
	ok(s1.Step(n.take(sent(pb.MsgHeartbeatResp, 1))))
	n.wantStaleRead(t, s1)
}

func TestZeroMessageSize(t *testing.T) {
	n := newNetwork(1, raft.Config{})
	s1 := n.peers[0]
	s1.config.MaxSizePerMsg = 0
	s1.restart()
	defer func() {
		if cause, _ := recover().(string); !strings.Contains(cause, "not positive") {
			t.Fatalf("the first commit ends with %q", cause)
		}
	}()
	n.elect(s1)
}

func TestMemberInALaterTerm(t *testing.T) {
	n := newNetwork(3, raft.Config{})
	s1, s2, s3 := n.peers[0], n.peers[1], n.peers[2]
	n.elect(s1, s2, s3)
	ok(s1.ProposeConfChange(changeV1(pb.ConfChangeRemoveNode, 2, nil)))
	n.run(s1, s3)
	ok(s1.ProposeConfChange(changeV1(pb.ConfChangeAddLearnerNode, 3, nil)))
	n.run(s1, s3)
	n.elect(s2, s3) // in vain, and then the removed server is shut down
	n.propose("new", s1, s3)
	for range 10 * electionTick {
		s1.Tick()
		s3.Tick()
		n.run(s1, s3)
	}
	wantCommands(t, s1, "new")
	wantCommands(t, s3)
}

// elect lets the first of these peers campaign among them.
func (n *network) elect(peers ...*peer) {
	ok(peers[0].Campaign())
	n.run(peers...)
}

// propose lets the first of these peers replicate a command among them.
func (n *network) propose(command string, peers ...*peer) {
	ok(peers[0].Propose([]byte(command)))
	n.run(peers...)
}

func sent(kind pb.MessageType, to uint64) func(pbMessage) bool {
	return func(m pbMessage) bool { return get(m.Type) == kind && get(m.To) == to }
}

func wantCommands(t *testing.T, p *peer, commands ...string) {
	t.Helper()
	if !slices.Equal(p.commands, commands) {
		t.Fatalf("S%d has applied %q, not %q", p.config.ID, p.commands, commands)
	}
}

// wantStaleRead requires that a peer may answer its read from a state machine without any command.
func (n *network) wantStaleRead(t *testing.T, p *peer) {
	t.Helper()
	n.run(p)
	if index, has := p.readIndex["read"]; !has || index > p.Status().Applied {
		t.Fatal("the read must still wait")
	}
	wantCommands(t, p)
}
