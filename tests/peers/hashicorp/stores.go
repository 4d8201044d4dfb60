// The stores of a server, wrapped. Raft's main goroutine writes to them. It often needs several
// writes for one step of the paper, such as one for a new term and one for the vote.
package main

import (
	"time"

	"github.com/hashicorp/raft"
)

// The keys under which Raft stores its term and its last vote.
const (
	currentTerm       = "CurrentTerm"
	lastVoteTerm      = "LastVoteTerm"
	lastVoteCandidate = "LastVoteCand"
)

// stableStore shows the term and the vote.
type stableStore struct {
	raft.StableStore
	observer *observer
}

// SetUint64 stores a term. That of a vote shows nothing yet: its candidate is stored next.
func (s stableStore) SetUint64(key []byte, value uint64) error {
	before, _ := termAndVote(s)
	if err := s.StableStore.SetUint64(key, value); err != nil {
		return err
	}
	if string(key) == currentTerm && value != before {
		s.observer.storesTerm(termAndVote(s))
	}
	return nil
}

// Set stores the candidate of a vote.
func (s stableStore) Set(key []byte, value []byte) error {
	if err := s.StableStore.Set(key, value); err != nil {
		return err
	}
	if string(key) == lastVoteCandidate {
		_, vote := termAndVote(s)
		s.observer.storesVote(vote)
	}
	return nil
}

// termAndVote reads the term, and the vote in this term, if any.
func termAndVote(store raft.StableStore) (uint64, *string) {
	term, _ := store.GetUint64([]byte(currentTerm))
	voted, _ := store.GetUint64([]byte(lastVoteTerm))
	candidate, err := store.Get([]byte(lastVoteCandidate))
	if err != nil || voted != term {
		return term, nil
	}
	vote := string(candidate)
	return term, &vote
}

// logStore shows the log.
type logStore struct {
	raft.LogStore
	observer *observer
}

// StoreLog is StoreLogs for one entry.
func (s logStore) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

// StoreLogs appends entries.
func (s logStore) StoreLogs(logs []*raft.Log) error {
	if slowDisks && s.observer.leads() && logs[0].Type == raft.LogNoop {
		pause(200*time.Millisecond, 400*time.Millisecond)
	}
	if err := s.LogStore.StoreLogs(logs); err != nil {
		return err
	}
	s.observer.storesLog(logs[0].Index, logs...)
	return nil
}

// DeleteRange removes the end of the log, or entries that the snapshot covers, which shows nothing new.
func (s logStore) DeleteRange(min, max uint64) error {
	if err := s.LogStore.DeleteRange(min, max); err != nil {
		return err
	}
	if max > s.observer.now().SnapshotIndex {
		s.observer.storesLog(min)
	}
	return nil
}

func entryAt(store raft.LogStore, index uint64) *raft.Log {
	log := new(raft.Log)
	if err := store.GetLog(index, log); err != nil {
		fail(err)
	}
	return log
}
