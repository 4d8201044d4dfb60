// Findings in hashicorp/raft that need a store which fails. The tests play the other servers.

package native

import (
	"bytes"
	"io"
	"slices"
	"testing"
	"testing/iotest"
	"time"

	"github.com/hashicorp/raft"
)

// follower returns server a of three, and the transport through which the test speaks for the others.
func follower(t *testing.T) (*server, *raft.InmemTransport) {
	s := newServer(t, "a")
	must(t, s.bootstrap("a", "b", "c"))
	_, link := raft.NewInmemTransport("b")
	link.Connect("a", s.link)
	return s, link
}

func from(name string) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(name), Addr: []byte(name)}
}

// sendEntries sends the commands of a term that follow an entry, and reports whether they are accepted.
func sendEntries(t *testing.T, link raft.Transport, term uint64, after raft.Log, count, commit uint64) bool {
	request := raft.AppendEntriesRequest{RPCHeader: from("b"), Term: term, PrevLogEntry: after.Index, PrevLogTerm: after.Term, LeaderCommitIndex: commit}
	for index := range count {
		request.Entries = append(request.Entries, &raft.Log{Index: after.Index + 1 + index, Term: term})
	}
	var response raft.AppendEntriesResponse
	must(t, link.AppendEntries("a", "a", &request, &response))
	time.Sleep(time.Millisecond)
	return response.Success
}

var firstEntry = raft.Log{Index: 1, Term: 1}

func TestFailedWriteTakesEffect(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s, link := follower(t)
		s.start()
		s.store.failsAfterWrite = true
		check(t, !sendEntries(t, link, 2, firstEntry, 2, 0), "indexes 2 and 3 of term 2 are refused")
		check(t, sendEntries(t, link, 3, firstEntry, 1, 2), "index 2 of term 3 is accepted")
		check(t, slices.Equal(s.applied(), []uint64{2}), "it is applied")
		s.stop()
		s.start()
		var vote raft.RequestVoteResponse
		must(t, link.RequestVote("a", "a", &raft.RequestVoteRequest{RPCHeader: from("c"), Term: 4, LastLogIndex: 3, LastLogTerm: 2}, &vote))
		check(t, vote.Granted, "it votes for the leader of term 2, which lacks that entry")
	})
}

func TestStoreErrorInATruncation(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s, link := follower(t)
		s.start()
		check(t, sendEntries(t, link, 2, firstEntry, 2, 0), "indexes 2 and 3 of term 2 are accepted")
		s.store.failsAfterWrite = true
		for range 3 {
			check(t, !sendEntries(t, link, 3, firstEntry, 1, 0), "their replacement is refused, also without a further error")
		}
		check(t, sendEntries(t, link, 4, raft.Log{Index: 3, Term: 2}, 1, 0), "index 4 is accepted")
		check(t, s.store.GetLog(3, &raft.Log{}) == raft.ErrLogNotFound, "the log has a gap")
	})
}

// brokenReads has snapshots whose data ends halfway, with an error.
type brokenReads struct{ raft.SnapshotStore }

func (s brokenReads) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, data, err := s.SnapshotStore.Open(id)
	return meta, io.NopCloser(io.MultiReader(io.LimitReader(data, meta.Size/2), iotest.ErrReader(errDisk))), err
}

func TestHalfRestored(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s, link := follower(t)
		s.snapshots = brokenReads{s.snapshots}
		s.start()
		check(t, sendEntries(t, link, 2, firstEntry, 2, 3), "indexes 2 and 3 are accepted")
		data := []byte("[2,3,4]")
		request := raft.InstallSnapshotRequest{RPCHeader: from("b"), SnapshotVersion: 1, Term: 2, LastLogIndex: 4, LastLogTerm: 2,
			Configuration: raft.EncodeConfiguration(voters([]string{"a", "b", "c"})), ConfigurationIndex: 1, Size: int64(len(data))}
		err := link.InstallSnapshot("a", "a", &request, &raft.InstallSnapshotResponse{}, bytes.NewReader(data))
		check(t, err != nil, "the snapshot fails")
		check(t, sendEntries(t, link, 2, raft.Log{Index: 3, Term: 2}, 1, 4), "index 4 is accepted")
		check(t, slices.Equal(s.applied(), []uint64{4}), "the state machine goes on without indexes 2 and 3")
	})
}
