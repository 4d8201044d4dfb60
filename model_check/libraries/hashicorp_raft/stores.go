// This file implements raft.LogStore and raft.StableStore on a simulated disk, for the harness, the
// program that runs a cluster of hashicorp/raft under random faults in virtual time.
//
// Calls go through enter or write, which may pause or crash the server, and a write may return an
// injected error. Stored terms and entries are checked against the rules of Raft. A life is one
// server from a start to its next crash.

package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// The keys of the current term, and of the last vote's candidate, in the StableStore.
const termKey, candidateKey = "CurrentTerm", "LastVoteCand"

// cachedEntries is the capacity of the library's LogCache, in the runs that use it.
const cachedEntries = 16

// errNotFound has the text that the library expects of a StableStore.
var errNotFound = errors.New("not found")

var errDiskFull = errors.New("no space left on device")

// A disk is the state of a server that survives crashes. Each write is atomic, and durable when it
// returns.
type disk struct {
	log         map[uint64]raft.Log
	first, last uint64
	commit      uint64 // for a CommitTrackingLogStore
	values      map[string][]byte
	numbers     map[string]uint64
	snapshots   []*snapshot      // the newest first
	staged      map[int64]uint64 // by life: the commit index that the next StoreLogs stores
}

// lastWrites describes a server's latest writes, so that a fault can be aimed between two that
// belong together. Such writes follow each other at the same virtual time.
type lastWrites struct {
	deletedAt       time.Time // its last DeleteRange
	storedAt        time.Time // its last write of a part of a vote
	storedKey       string    // the key of that write
	isBetweenWrites bool      // it has stored one part of a vote, and is about to store the other
	// tearsVote: a crash now would leave the term of a new vote with the candidate of the last.
	tearsVote bool
	// The last terms in which it has stored its vote for itself, and has failed to store a vote.
	ownVote, lostVote uint64
}

func newDisk() *disk {
	return &disk{
		log: map[uint64]raft.Log{}, values: map[string][]byte{}, numbers: map[string]uint64{},
		staged: map[int64]uint64{},
	}
}

// base returns the last entry that the newest snapshot covers.
func (d *disk) base() position {
	if len(d.snapshots) == 0 {
		return position{}
	}
	return position{d.snapshots[0].meta.Index, d.snapshots[0].meta.Term}
}

// end returns the last entry of the log, or of the snapshot if that reaches as far.
func (d *disk) end() position {
	if base := d.base(); base.index >= d.last {
		return base
	}
	return position{d.last, d.log[d.last].Term}
}

// holds reports whether an entry is in the log, or its index is covered by the snapshot.
func (d *disk) holds(pos position) bool {
	return pos.index <= d.base().index || d.log[pos.index].Term == pos.term
}

func (d *disk) hasCompacted(index uint64) bool {
	_, isHeld := d.log[index]
	return !isHeld && index <= d.base().index
}

// members returns the latest stored configuration and its index.
func (d *disk) members() (raft.Configuration, uint64) {
	for index := d.last; index > d.base().index; index-- {
		if log := d.log[index]; log.Type == raft.LogConfiguration {
			return raft.DecodeConfiguration(log.Data), index
		}
	}
	if len(d.snapshots) == 0 {
		return raft.Configuration{}, 0
	}
	return d.snapshots[0].meta.Configuration, d.snapshots[0].meta.ConfigurationIndex
}

// A logStore implements raft.LogStore. Depending on the run, it allows gaps, as raft-boltdb does,
// or is monotonic, as raft-wal is.
type logStore struct{ node *life }

func newLogStore(node *life) raft.LogStore {
	if !node.hasLogCache {
		return logStore{node}
	}
	cache, err := raft.NewLogCache(cachedEntries, logStore{node})
	if err != nil {
		panic(fmt.Sprintf("NewLogCache fails: %v", err))
	}
	return cache
}

func (s logStore) IsMonotonic() bool { return s.node.isMonotonic }

func (s logStore) FirstIndex() (index uint64, _ error) {
	s.node.enter(0, func() { index = s.node.disk.first })
	return index, nil
}

func (s logStore) LastIndex() (index uint64, _ error) {
	s.node.enter(0, func() { index = s.node.disk.last })
	return index, nil
}

func (s logStore) GetLog(index uint64, log *raft.Log) error {
	err := raft.ErrLogNotFound
	s.node.enter(0, func() {
		if found, isFound := s.node.disk.log[index]; isFound {
			*log, err = found, nil
		}
	})
	return err
}

func (s logStore) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

func (s logStore) StoreLogs(logs []*raft.Log) (err error) {
	node, d, began := s.node, s.node.disk, time.Now()
	node.write(func() {
		if len(logs) == 0 {
			return
		}
		replaces := node.deletedAt.Equal(began)
		isChange := logs[0].Type == raft.LogConfiguration && !node.received[positionOf(logs[0])]
		if node.fails("entries", replaces || isChange) {
			if replaces {
				noteCondition("store error after truncation")
			} else if isChange {
				noteCondition("store error in a change")
			}
			err = errDiskFull
			return
		}
		if node.isMonotonic && d.last > 0 && logs[0].Index != d.last+1 {
			err = fmt.Errorf("index %d does not follow index %d", logs[0].Index, d.last)
			return
		}
		node.remember("StoreLogs", "stores the entries from index %d up to %v", logs[0].Index, positionOf(logs[len(logs)-1]))
		for _, log := range logs {
			node.checkStored(log)
			if d.log[log.Index] = *log; d.first == 0 || log.Index < d.first {
				d.first = log.Index
			}
			d.last = max(d.last, log.Index)
		}
		if commit, isStaged := d.staged[node.number]; isStaged {
			d.commit = commit
		}
	})
	return err
}

func (s logStore) DeleteRange(first, last uint64) error {
	node, d := s.node, s.node.disk
	node.write(func() {
		node.remember("DeleteRange", "deletes the entries from index %d to %d", first, last)
		for index := max(first, d.first); index <= min(last, d.last); index++ {
			node.checkDeleted(position{index, d.log[index].Term})
			delete(d.log, index)
		}
		d.first, d.last, node.deletedAt = 0, 0, time.Now()
		for index := range d.log {
			if d.last = max(d.last, index); d.first == 0 || index < d.first {
				d.first = index
			}
		}
	})
	return nil
}

func (s logStore) StageCommitIndex(index uint64) error {
	s.node.enter(0, func() { s.node.disk.staged[s.node.number] = index })
	return nil
}

func (s logStore) GetCommitIndex() (index uint64, _ error) {
	s.node.enter(0, func() { index = min(s.node.disk.commit, s.node.disk.last) })
	return index, nil
}

// A stableStore implements raft.StableStore, which holds the term and the vote.
type stableStore struct{ node *life }

func (s stableStore) Set(key, value []byte) error {
	return s.set(string(key), string(value), func() { s.node.disk.values[string(key)] = value })
}

func (s stableStore) SetUint64(key []byte, value uint64) error {
	return s.set(string(key), value, func() {
		if string(key) == termKey {
			s.node.checkTerm(value)
		}
		s.node.disk.numbers[string(key)] = value
	})
}

// set performs a write by calling act, unless a fault strikes. The library stores a vote in two
// writes, its term and then its candidate, and a crash may be injected between them.
func (s stableStore) set(key string, value any, act func()) (err error) {
	node := s.node
	locked(func() {
		node.isBetweenWrites = node.storedAt.Equal(time.Now())
		old := node.disk.values[key]
		node.tearsVote = node.isBetweenWrites && key == candidateKey && node.storedKey != key && old != nil && string(old) != value
		if node.isBetweenWrites && !node.isDown && chance(node.local.tear) {
			node.restart(node.server, 0)
		}
	})
	node.write(func() {
		// The library panics on purpose if it cannot store a term.
		if key != termKey && !node.isBetweenWrites && node.fails(key, false) {
			err, node.lostVote = errDiskFull, node.raft.CurrentTerm()
			return
		}
		node.remember(key, "stores %s = %v", key, value)
		act()
		if node.isBetweenWrites, node.tearsVote = false, false; key != termKey {
			node.storedAt, node.storedKey = time.Now(), key
		}
		if key == candidateKey && value == string(addressOf(node.server)) {
			node.ownVote = node.disk.numbers[termKey]
		}
	})
	return err
}

func (s stableStore) Get(key []byte) (value []byte, err error) {
	s.node.enter(0, func() { value = s.node.disk.values[string(key)] })
	if value == nil {
		return nil, errNotFound
	}
	return value, nil
}

func (s stableStore) GetUint64(key []byte) (value uint64, _ error) {
	s.node.enter(0, func() { value = s.node.disk.numbers[string(key)] })
	return value, nil
}
