// The bugs of etcd raft, without raft-ref. Each test passes if the library has the bug.

package main

import (
	"fmt"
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

	n.compact(s1)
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
	defer wantPanic(t, "not positive")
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

// The clock of server 3 runs three times as fast, and its log is outdated. Server 1 is down.
func TestRefusedCandidateResetsTimer(t *testing.T) {
	for _, hasPreVote := range []bool{false, true} {
		n := newNetwork(3, raft.Config{PreVote: hasPreVote})
		s1, s2, s3 := n.peers[0], n.peers[1], n.peers[2]
		n.elect(s1, s2, s3)
		n.propose("new", s1, s2)
		hasCampaigned := false
		for range 100 * electionTick {
			for _, p := range []*peer{s3, s3, s3, s2} {
				p.Tick()
				hasCampaigned = hasCampaigned || s2.Status().RaftState != raft.StateFollower
				n.run(s2, s3)
			}
		}
		if hasLeader := s3.Status().Lead != raft.None; hasCampaigned != hasPreVote || hasLeader && !hasPreVote {
			t.Errorf("PreVote is %t: server 2 campaigns: %t; a server leads: %t", hasPreVote, hasCampaigned, hasLeader)
		}
	}
}

func TestApplyAfterSnapshot(t *testing.T) {
	n := newNetwork(3, raft.Config{AsyncStorageWrites: true})
	s1, s2, s3 := n.peers[0], n.peers[1], n.peers[2]
	n.elect(s1, s2, s3)
	s3.applyStalls = true
	n.propose("old", s1, s2, s3)
	n.propose("new", s1, s2)
	n.compact(s1)
	s1.Tick()
	n.run(s1, s3)
	s3.applyStalls = false
	n.run(s3)
	wantCommands(t, s3, "old", "new", "old")
}

func TestEmptyChangeEntersJoint(t *testing.T) {
	n := newNetwork(2, raft.Config{})
	n.elect(n.peers...)
	ok(n.peers[0].ProposeConfChange(jointDemotion(2, pb.ConfChangeTransitionJointExplicit)))
	n.run(n.peers...)
	ok(n.peers[0].ProposeConfChange(&pb.ConfChangeV2{Transition: set(pb.ConfChangeTransitionJointExplicit)}))
	defer wantPanic(t, "already joint")
	n.run(n.peers...)
}

func TestUnknownField(t *testing.T) {
	s1, conf := newNetwork(1, raft.Config{}).peers[0], &pb.ConfState{}
	ok(unmarshal([]byte{0x08, 1, 0xc0, 0x3e, 1}, conf)) // voter 1, and field 1000
	stored := &pb.SnapshotMetadata{Index: set[uint64](2), Term: set[uint64](1), ConfState: pass(conf)}
	s1.save(pass(&pb.HardState{Term: stored.Term, Commit: stored.Index}), pass(&pb.Snapshot{Metadata: pass(stored)}), nil)
	defer wantPanic(t, "not equivalent")
	s1.restart()
}

func TestAcknowledgesIndex0(t *testing.T) {
	n := newNetwork(2, raft.Config{PreVote: true})
	s1, s2 := n.peers[0], n.peers[1]
	n.elect(s1, s2)
	s1.Tick()
	n.run(s1)
	old := n.take(sent(pb.MsgHeartbeat, 2))
	s1.restart()
	ok(s1.Campaign())
	n.runUntil(sent(pb.MsgApp, 2), s1, s2)
	ok(s2.Step(old))
	n.runUntil(sent(pb.MsgSnap, 2), s1, s2)
}

// flakyTerms cannot read the term of one entry, once.
type flakyTerms struct {
	*raft.MemoryStorage
	index uint64
}

func (f *flakyTerms) Term(index uint64) (uint64, error) {
	if index == f.index {
		f.index = 0
		return 0, raft.ErrUnavailable
	}
	return f.MemoryStorage.Term(index)
}

func TestUnavailableTerm(t *testing.T) {
	n := newNetwork(3, raft.Config{})
	s1, s2, s3 := n.peers[0], n.peers[1], n.peers[2]
	flaky := &flakyTerms{MemoryStorage: s2.disk}
	s2.config.Storage = flaky
	s2.restart()
	n.elect(s1, s2, s3)
	ok(s1.Propose([]byte("first")))
	n.run(s1)
	ok(s1.Propose([]byte("second")))
	n.run(s1)
	first, second := n.take(sent(pb.MsgApp, 2)), n.take(sent(pb.MsgApp, 2))
	ok(s2.Step(first))
	ok(s2.Step(second))
	n.runUntil(sent(pb.MsgApp, 2), s1, s2)
	wantCommands(t, s1, "first", "second")

	n.inFlight, flaky.index = nil, get(first.Entries[0].Index)
	ok(s2.Step(first)) // a duplicate
	n.elect(s2, s3)
	n.propose("third", s2, s3)
	wantCommands(t, s2, "first", "third")
}

func TestReadInAJointOfOne(t *testing.T) {
	n := newNetwork(2, raft.Config{})
	s1 := n.peers[0]
	n.elect(n.peers...)
	ok(s1.ProposeConfChange(changeV1(pb.ConfChangeAddLearnerNode, 2, nil)))
	n.run(n.peers...)
	ok(s1.ProposeConfChange(jointDemotion(2, pb.ConfChangeTransitionJointExplicit)))
	n.propose("alone", s1)
	wantCommands(t, s1, "alone")
	for range 10 * electionTick {
		s1.ReadIndex([]byte("read"))
		s1.Tick()
		n.run(s1)
	}
	if len(s1.readIndex) > 0 {
		t.Fatal("the read is answered")
	}
}

func TestJointAfterAFailedTransfer(t *testing.T) {
	n := newNetwork(3, raft.Config{})
	s1, s2 := n.peers[0], n.peers[1]
	n.elect(n.peers...)
	ok(s1.ProposeConfChange(jointDemotion(3, pb.ConfChangeTransitionJointImplicit)))
	s1.TransferLeader(3)
	for range 10 * electionTick {
		s1.Tick()
		n.run(s1, s2)
	}
	if len(s1.conf.VotersOutgoing) == 0 || s1.Status().LeadTransferee != raft.None {
		t.Fatal("the joint configuration is left, or the transfer still runs")
	}
}

func jointDemotion(id uint64, transition pb.ConfChangeTransition) *pb.ConfChangeV2 {
	return &pb.ConfChangeV2{Transition: set(transition), Changes: changeV1(pb.ConfChangeAddLearnerNode, id, nil).AsV2().Changes}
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

// compact discards the applied entries of a peer, and the messages in flight.
func (n *network) compact(p *peer) {
	n.inFlight = nil
	_, err := p.disk.CreateSnapshot(p.Status().Applied, p.conf, []byte(strings.Join(p.commands, " ")))
	ok(err)
	ok(p.disk.Compact(p.Status().Applied))
}

// wantPanic must be deferred.
func wantPanic(t *testing.T, text string) {
	if cause := fmt.Sprint(recover()); !strings.Contains(cause, text) {
		t.Fatalf("the test ends with %q", cause)
	}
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
