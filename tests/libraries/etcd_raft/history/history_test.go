// Confirms the real bugs that no test of the release shows directly. The file is added to the
// library's package. Each test passes on the release, and fails with its bug.

package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

func twoVoters() *MemoryStorage { return newTestMemoryStorage(withPeers(1, 2)) }

// leaderOn returns server 1, which has just won an election.
func leaderOn(storage Storage) *raft {
	leader := newTestRaft(1, 10, 1, storage)
	leader.becomeCandidate()
	leader.becomeLeader()
	return leader
}

func acknowledge(t *testing.T, leader *raft, index uint64) {
	reply := pb.Message{Type: pb.MsgAppResp, From: 2, Term: leader.Term, Index: index}
	require.NoError(t, leader.Step(reply))
}

// racingStorage is compacted just before each read of entries.
type racingStorage struct{ *MemoryStorage }

func (s racingStorage) Entries(low, high, limit uint64) ([]pb.Entry, error) {
	_ = s.Compact(low)
	return s.MemoryStorage.Entries(low, high, limit)
}

func TestCompactionDuringASend(t *testing.T) {
	storage := twoVoters()
	require.NoError(t, storage.Append([]pb.Entry{{Index: 1, Term: 1}}))
	leader := leaderOn(racingStorage{storage})
	leader.trk.Progress[2].Next = 1
	require.NotPanics(t, func() { leader.sendAppend(2) })
}

func TestTickAtABusyNode(t *testing.T) {
	busy := newNode(newTestRawNode(1, 10, 1, twoVoters())) // its loop does not run
	require.Eventually(t, func() bool { busy.Tick(); return true }, 5*time.Second, time.Millisecond)
}

func TestANewLeaderDoesNotProbeItself(t *testing.T) {
	require.Equal(t, tracker.StateReplicate, getStatus(leaderOn(twoVoters())).Progress[1].State)
}

func TestAReplyCountsForTheQuorumCheck(t *testing.T) {
	leader := leaderOn(twoVoters())
	acknowledge(t, leader, 1)
	require.NoError(t, leader.Step(pb.Message{Type: pb.MsgCheckQuorum}))
	require.Equal(t, StateLeader, leader.state)
}

func TestALateReplyKeepsTheMatchIndex(t *testing.T) {
	leader := leaderOn(twoVoters())
	leader.appendEntry(pb.Entry{})
	acknowledge(t, leader, 2)
	acknowledge(t, leader, 1)
	require.EqualValues(t, 2, leader.trk.Progress[2].Match)
}

func TestTheStatusCanBePrinted(t *testing.T) {
	follower := getStatus(leaderOn(twoVoters())).Progress[2]
	require.NotPanics(t, func() { _ = follower.String() })
}

func TestAProposalWithoutALeaderIsDropped(t *testing.T) {
	require.ErrorIs(t, newTestRawNode(1, 10, 1, twoVoters()).Propose(nil), ErrProposalDropped)
}

// Server 3 missed its promotion, so it never campaigns, and no refusal tells it the current term.
func TestAPreVoteFromAnOlderTermCounts(t *testing.T) {
	candidate := newTestRaft(1, 10, 1, newTestMemoryStorage(withPeers(1, 2, 3)))
	behind := newTestRaft(3, 10, 1, newTestMemoryStorage(withPeers(1, 2), withLearners(3)))
	candidate.preVote, behind.preVote = true, true
	candidate.becomeFollower(2, None)
	behind.becomeFollower(1, None)
	cluster := &network{peers: map[uint64]stateMachine{1: candidate, 2: nopStepper, 3: behind}}
	for range 200 {
		for _, server := range []*raft{candidate, behind} {
			server.tick()
			cluster.send(server.readMessages()...)
		}
	}
	require.Equal(t, StateLeader, candidate.state)
}

func TestAJointConfigurationIsLeftOnce(t *testing.T) {
	storage := newTestMemoryStorage(withPeers(1))
	config := newTestConfig(1, 10, 1, storage)
	config.MaxCommittedSizePerReady = 1
	server, err := NewRawNode(config)
	require.NoError(t, err)
	settle := func() {
		for server.HasReady() {
			ready := server.Ready()
			require.NoError(t, storage.Append(ready.Entries))
			for _, entry := range ready.CommittedEntries {
				if entry.Type == pb.EntryConfChangeV2 {
					var change pb.ConfChangeV2
					require.NoError(t, change.Unmarshal(entry.Data))
					server.ApplyConfChange(change)
				}
			}
			server.Advance(ready)
		}
	}
	require.NoError(t, server.Campaign())
	settle()
	require.NoError(t, server.ProposeConfChange(pb.ConfChangeV2{
		Transition: pb.ConfChangeTransitionJointImplicit,
		Changes:    []pb.ConfChangeSingle{{Type: pb.ConfChangeAddLearnerNode, NodeID: 2}},
	}))
	require.NoError(t, server.Propose([]byte("behind the change")))
	require.NotPanics(t, settle)
	require.Empty(t, server.Status().Config.Voters[1])
}

func TestProbingFreesTheBytesInFlight(t *testing.T) {
	config := newTestConfig(1, 10, 1, twoVoters())
	config.MaxSizePerMsg, config.MaxInflightBytes = 8, 8
	leader := newRaft(config)
	leader.becomeCandidate()
	leader.becomeLeader()
	propose := func() {
		entries := []pb.Entry{{Data: make([]byte, 8)}}
		require.NoError(t, leader.Step(pb.Message{Type: pb.MsgProp, Entries: entries}))
	}
	acknowledge(t, leader, 1)
	propose()
	require.NoError(t, leader.Step(pb.Message{Type: pb.MsgUnreachable, From: 2}))
	acknowledge(t, leader, 2)
	propose()
	require.NoError(t, leader.Step(pb.Message{Type: pb.MsgHeartbeatResp, From: 2, Term: leader.Term}))
	require.EqualValues(t, 4, leader.trk.Progress[2].Next, "entry 3 was not sent")
}

func TestATermFarBeyondTheLogIsUnavailable(t *testing.T) {
	_, err := NewMemoryStorage().Term(5)
	require.ErrorIs(t, err, ErrUnavailable)
}

func TestAReceivedSnapshotIsNotYetApplied(t *testing.T) {
	follower := newTestRawNode(1, 10, 1, twoVoters())
	members := pb.ConfState{Voters: []uint64{1, 2}}
	snapshot := &pb.Snapshot{Metadata: pb.SnapshotMetadata{Index: 5, Term: 1, ConfState: members}}
	require.NoError(t, follower.Step(pb.Message{Type: pb.MsgSnap, From: 2, Term: 1, Snapshot: snapshot}))
	require.EqualValues(t, 5, follower.Status().Commit)
	require.Zero(t, follower.Status().Applied)
}
