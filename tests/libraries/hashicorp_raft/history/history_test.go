// Confirms the real bugs that no test of the release shows reliably. The file is added to the
// library's package. Each test passes on the release, and fails with its bug.

package raft

import (
	"fmt"
	"io"
	"math/rand"
	"os"
	"os/exec"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var twoVotersAndANonvoter = Configuration{Servers: []Server{
	{Voter, "a", "a"}, {Voter, "b", "b"}, {Nonvoter, "c", "c"},
}}

// agreeingPeers acknowledge entries and TimeoutNow, but never campaign.
type agreeingPeers struct{ *InmemTransport }

func (agreeingPeers) AppendEntries(_ ServerID, _ ServerAddress, _ *AppendEntriesRequest, reply *AppendEntriesResponse) error {
	reply.Success = true
	return nil
}

func (agreeingPeers) TimeoutNow(ServerID, ServerAddress, *TimeoutNowRequest, *TimeoutNowResponse) error {
	return nil
}

// blankServer returns server "a" without members. None of its goroutines runs.
func blankServer(t *testing.T) *Raft {
	config, store := DefaultConfig(), NewInmemStore()
	config.LocalID, config.LogOutput, config.skipStartup = "a", io.Discard, true
	config.MaxAppendEntries, config.LeaderLeaseTimeout = 1, config.HeartbeatTimeout
	_, transport := NewInmemTransport("a")
	server, err := NewRaft(config, &MockFSM{}, store, store, NewInmemSnapshotStore(), agreeingPeers{transport})
	require.NoError(t, err)
	t.Cleanup(func() { server.Shutdown() })
	return server
}

// member returns a blankServer that has the members as entry 1, of term 1.
func member(t *testing.T) *Raft {
	server := blankServer(t)
	require.NoError(t, server.liveBootstrap(twoVotersAndANonvoter))
	return server
}

// followerOfB returns a member whose log ends at index 3, in term 2.
func followerOfB(t *testing.T) *Raft {
	server := member(t)
	replyTo(server, entriesUpTo(3, 2))
	return server
}

func sentBy(id string) RPCHeader {
	return RPCHeader{ProtocolVersion: ProtocolVersionMax, ID: []byte(id), Addr: []byte(id)}
}

func entriesUpTo(last, term uint64) *AppendEntriesRequest {
	request := &AppendEntriesRequest{RPCHeader: sentBy("b"), Term: term, PrevLogEntry: 1, PrevLogTerm: 1}
	for index := uint64(2); index <= last; index++ {
		request.Entries = append(request.Entries, &Log{Index: index, Term: term})
	}
	return request
}

func replyTo(server *Raft, request any) any {
	replies := make(chan RPCResponse, 1)
	server.processRPC(RPC{Command: request, RespChan: replies})
	return (<-replies).Response
}

func grantsVote(server *Raft, candidate string, lastIndex uint64) bool {
	request := &RequestVoteRequest{RPCHeader: sentBy(candidate), Term: 9, LastLogTerm: 8, LastLogIndex: lastIndex}
	return replyTo(server, request).(*RequestVoteResponse).Granted
}

func grantsPreVote(server *Raft) bool {
	request := &RequestPreVoteRequest{RPCHeader: sentBy("b"), Term: 9, LastLogTerm: 8, LastLogIndex: 9}
	return replyTo(server, request).(*RequestPreVoteResponse).Granted
}

func soon(t *testing.T, condition func() bool) {
	t.Helper()
	require.Eventually(t, condition, 10*time.Second, 10*time.Millisecond)
}

func TestAVoteRestartsTheTimer(t *testing.T) {
	server := member(t)
	require.True(t, grantsVote(server, "b", 9))
	require.NotZero(t, server.LastContact())
}

func TestAPreVoteLeavesTheTimer(t *testing.T) {
	server := member(t)
	require.True(t, grantsPreVote(server))
	require.Zero(t, server.LastContact())
}

func TestALaterTermBeatsALongerLog(t *testing.T) {
	require.True(t, grantsVote(followerOfB(t), "b", 2))
}

func TestTheLeaderGetsAVote(t *testing.T) {
	require.True(t, grantsVote(followerOfB(t), "b", 9))
}

func TestTheLeaderGetsAPreVote(t *testing.T) {
	require.True(t, grantsPreVote(followerOfB(t)))
}

func TestANonMemberGetsNoVote(t *testing.T) {
	require.False(t, grantsVote(member(t), "removed", 9))
}

func TestANonvoterSpreadsItsTerm(t *testing.T) {
	server := member(t)
	require.False(t, grantsVote(server, "c", 9))
	require.EqualValues(t, 9, server.CurrentTerm())
}

func TestTheTimerSurvivesATimeoutWithoutMembers(t *testing.T) {
	server := blankServer(t)
	server.setLeader("b", "b")
	go server.runFollower()
	soon(t, func() bool { return server.Leader() == "" })
	require.NoError(t, server.BootstrapCluster(twoVotersAndANonvoter).Error())
	soon(t, func() bool { return server.State() == Candidate })
}

func TestATruncationMovesTheEndOfTheLog(t *testing.T) {
	server := followerOfB(t)
	replyTo(server, entriesUpTo(2, 3))
	require.EqualValues(t, 2, server.LastIndex())
}

func TestARepeatedRequestDeletesNothing(t *testing.T) {
	server := followerOfB(t)
	replyTo(server, entriesUpTo(2, 2))
	require.NoError(t, server.logs.GetLog(3, &Log{}))
}

func TestAShortLogIsNotCompacted(t *testing.T) {
	server := followerOfB(t)
	require.NoError(t, server.compactLogs(2))
	require.NoError(t, server.logs.GetLog(1, &Log{}))
}

// rangeChecker fails the test at a deletion whose range is reversed.
type rangeChecker struct {
	LogStore
	t *testing.T
}

func (s rangeChecker) DeleteRange(first, last uint64) error {
	require.LessOrEqual(s.t, first, last)
	return s.LogStore.DeleteRange(first, last)
}

func TestNoReversedRangeIsDeleted(t *testing.T) {
	server := followerOfB(t)
	server.logs = rangeChecker{server.logs, t}
	require.NoError(t, server.compactLogsWithTrailing(2, 3, 1))
	require.NoError(t, server.compactLogsWithTrailing(3, 3, 1))
}

func TestShutdownEndsASnapshot(t *testing.T) {
	server := followerOfB(t)
	server.goFunc(server.runFSM)
	server.processLogs(3, nil)
	soon(t, func() bool { return len(getMockFSM(server.fsm).Logs()) == 2 })
	server.goFunc(func() { _, _ = server.takeSnapshot() })
	soon(t, func() bool { return len(server.configurationsCh) == 1 })
	soon(t, func() bool { return server.Shutdown().Error() == nil })
}

func TestAStoppedServerIgnoresHeartbeats(t *testing.T) {
	server := member(t)
	server.Shutdown()
	heartbeat := &AppendEntriesRequest{RPCHeader: sentBy("b"), Term: 2}
	server.processHeartbeat(RPC{Command: heartbeat, RespChan: make(chan RPCResponse, 1)})
	require.EqualValues(t, 1, server.CurrentTerm())
}

// idleLeader returns a member that leads, but does not run the leader's loop yet.
func idleLeader(t *testing.T) *Raft {
	server := member(t)
	server.setState(Leader)
	server.setupLeaderState()
	return server
}

func TestANonvoterExtendsNoLease(t *testing.T) {
	server := idleLeader(t)
	server.leaderState.replState = map[ServerID]*followerReplication{"b": {}, "c": {lastContact: time.Now()}}
	server.checkLeaderLease()
	require.Equal(t, Follower, server.State())
}

func TestALeaderIsInContact(t *testing.T) {
	require.Equal(t, "0", idleLeader(t).Stats()["last_contact"])
}

func TestSteppingDownCountsAsContact(t *testing.T) {
	server := idleLeader(t)
	server.setState(Follower)
	server.runLeader()
	require.NotZero(t, server.LastContact())
}

func TestATransferWaitsForTheElection(t *testing.T) {
	server := idleLeader(t)
	go server.runLeader()
	require.Error(t, server.LeadershipTransferToServer("b", "b").Error())
}

func TestStoppedReplicationSendsNoMore(t *testing.T) {
	server := followerOfB(t)
	server.setupLeaderState()
	peer := &followerReplication{nextIndex: 1, stopCh: make(chan uint64), commitment: server.leaderState.commitment}
	close(peer.stopCh)
	server.replicateTo(peer, 3)
	require.EqualValues(t, 2, peer.nextIndex)
}

func TestARivalOfTheLeaderGetsNoVote(t *testing.T) {
	server := member(t)
	server.setLeader("d", "d")
	require.False(t, grantsVote(server, "b", 9))
}

func TestLeaderChKeepsTheLatestChange(t *testing.T) {
	server := idleLeader(t)
	server.setState(Follower)
	server.runLeader()
	require.Len(t, server.LeaderCh(), 1)
	require.False(t, <-server.LeaderCh())
}

func TestATransferChoosesAVoter(t *testing.T) {
	server := idleLeader(t)
	server.leaderState.replState = map[ServerID]*followerReplication{"b": {nextIndex: 1}, "c": {nextIndex: 2}}
	require.EqualValues(t, "b", server.pickServer().ID)
}

// restarted returns a new server on the stores of an old one.
func restarted(t *testing.T, old *Raft, address ServerAddress) *Raft {
	require.NoError(t, old.Shutdown().Error())
	config := old.config()
	_, transport := NewInmemTransport(address)
	server, err := NewRaft(&config, &MockFSM{}, old.logs, old.stable, old.snapshots, transport)
	require.NoError(t, err)
	return server
}

func TestARestartKeepsTheLoggedAddress(t *testing.T) {
	server := restarted(t, member(t), "elsewhere")
	require.Equal(t, twoVotersAndANonvoter, server.GetConfiguration().Configuration())
}

// storeSnapshot stores a snapshot of a followerOfB that has applied its log up to the index.
func storeSnapshot(t *testing.T, server *Raft, index int) string {
	sink, err := server.snapshots.Create(1, uint64(index), 2, twoVotersAndANonvoter, 1, server.trans)
	require.NoError(t, err)
	commands := make([][]byte, index-1)
	require.NoError(t, (&MockSnapshot{commands, len(commands)}).Persist(sink))
	return sink.ID()
}

func TestARestartKeepsAMonotonicLog(t *testing.T) {
	server := followerOfB(t)
	server.logs = &MockMonotonicLogStore{server.logs}
	storeSnapshot(t, server, 2)
	require.NotPanics(t, func() { restarted(t, server, "a") })
	require.NoError(t, server.logs.GetLog(3, &Log{}))
}

// atEnd is an empty reader that calls a function when it is read.
type atEnd func()

func (call atEnd) Read([]byte) (int, error) {
	call()
	return 0, io.EOF
}

func TestAnInstallationRestoresNoOtherSnapshot(t *testing.T) {
	sender, server := followerOfB(t), followerOfB(t)
	meta, content, err := sender.snapshots.Open(storeSnapshot(t, sender, 9))
	require.NoError(t, err)
	request := &InstallSnapshotRequest{
		RPCHeader: sentBy("b"), SnapshotVersion: 1, Term: 2, LastLogIndex: 9, LastLogTerm: 2,
		Configuration: EncodeConfiguration(meta.Configuration), ConfigurationIndex: 1, Size: meta.Size,
	}
	// The follower stores a snapshot of its own while it receives the leader's.
	stream := io.MultiReader(content, atEnd(func() { storeSnapshot(t, server, 2) }))
	server.goFunc(server.runFSM)
	replies := make(chan RPCResponse, 1)
	server.processRPC(RPC{Command: request, Reader: stream, RespChan: replies})
	require.Empty(t, getMockFSM(server.fsm).Logs())
	require.Error(t, (<-replies).Error)
}

// Timeouts come from the global generator, so the test compares its first number in two processes.
func TestProcessesDrawDifferentTimeouts(t *testing.T) {
	if os.Getenv("PRINT_FIRST_NUMBER") != "" {
		fmt.Println(rand.Int63())
		return
	}
	firstNumber := func() string {
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), "PRINT_FIRST_NUMBER=1")
		output, err := child.Output()
		require.NoError(t, err)
		return string(output)
	}
	require.NotEqual(t, firstNumber(), firstNumber())
}

// sizeOn32Bits returns the size of a type on a 32-bit platform, if no padding is needed.
func sizeOn32Bits(of reflect.Type) (size uintptr) {
	switch of.Kind() {
	case reflect.Struct:
		for i := 0; i < of.NumField(); i++ {
			size += sizeOn32Bits(of.Field(i).Type)
		}
		return size
	case reflect.Int, reflect.Pointer, reflect.Chan, reflect.String:
		return of.Size() / reflect.TypeOf(0).Size() * 4
	default:
		return of.Size()
	}
}

// The offset is computed, since not every machine runs 32-bit programs.
func TestTheNextIndexIsAlignedOn32Bits(t *testing.T) {
	fields, offset := reflect.TypeOf(&followerReplication{}).Elem(), uintptr(0)
	for i := 0; fields.Field(i).Name != "nextIndex"; i++ {
		offset += sizeOn32Bits(fields.Field(i).Type)
	}
	require.Zero(t, offset%8, "offset %d", offset)
}
