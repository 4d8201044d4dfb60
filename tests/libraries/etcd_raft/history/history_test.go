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
