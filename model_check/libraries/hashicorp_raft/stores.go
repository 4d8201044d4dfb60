package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// The keys of the current term, and of the last vote's candidate, in the StableStore.
const termKey, candidateKey = "CurrentTerm", "LastVoteCand"

const cachedEntries = 16

// errNotFound has the text that the library expects of a StableStore.
var errNotFound = errors.New("not found")

var errDiskFull = errors.New("no space left on device")

// A disk outlasts crashes. Each write is atomic, and durable when it returns.
type disk struct {
	log         map[uint64]raft.Log
	first, last uint64
	commit      uint64 // for a CommitTrackingLogStore
	values      map[string][]byte
	numbers     map[string]uint64
	snapshots   []*snapshot // the newest first
	staged      map[int64]uint64
}

// lastWrites are those of a life.
type lastWrites struct {
	deletedAt       time.Time // its last DeleteRange
	storedAt        time.Time // its last write of a part of a vote
	storedKey       string    // that part
	isBetweenWrites bool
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

// base is the last entry of its newest snapshot.
func (d *disk) base() position {
	if len(d.snapshots) == 0 {
		return position{}
	}
	return position{d.snapshots[0].meta.Index, d.snapshots[0].meta.Term}
}

func (d *disk) end() position {
	if base := d.base(); base.index >= d.last {
		return base
	}
	return position{d.last, d.log[d.last].Term}
}

func (d *disk) holds(at position) bool {
	return at.index <= d.base().index || d.log[at.index].Term == at.term
}

func (d *disk) hasCompacted(index uint64) bool {
	_, isHeld := d.log[index]
	return !isHeld && index <= d.base().index
}

// members are those of its last configuration, which has this index.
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

// A logStore allows gaps, as raft-boltdb does, or is monotonic, as raft-wal is.
type logStore struct{ own *life }

func newLogStore(own *life) raft.LogStore {
	if !own.hasLogCache {
		return logStore{own}
	}
	cache, err := raft.NewLogCache(cachedEntries, logStore{own})
	if err != nil {
		panic(fmt.Sprintf("NewLogCache fails: %v", err))
	}
	return cache
}

func (s logStore) IsMonotonic() bool { return s.own.isMonotonic }

func (s logStore) FirstIndex() (index uint64, _ error) {
	s.own.enter(0, func() { index = s.own.disk.first })
	return index, nil
}

func (s logStore) LastIndex() (index uint64, _ error) {
	s.own.enter(0, func() { index = s.own.disk.last })
	return index, nil
}

func (s logStore) GetLog(index uint64, log *raft.Log) error {
	err := raft.ErrLogNotFound
	s.own.enter(0, func() {
		if found, isFound := s.own.disk.log[index]; isFound {
			*log, err = found, nil
		}
	})
	return err
}

func (s logStore) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

func (s logStore) StoreLogs(logs []*raft.Log) (err error) {
	own, d, began := s.own, s.own.disk, time.Now()
	own.write(func() {
		if len(logs) == 0 {
			return
		}
		replaces := own.deletedAt.Equal(began)
		isChange := logs[0].Type == raft.LogConfiguration && !own.received[positionOf(logs[0])]
		if own.fails("entries", replaces || isChange) {
			if replaces {
				meet("store error after truncation")
			} else if isChange {
				meet("store error in a change")
			}
			err = errDiskFull
			return
		}
		if own.isMonotonic && d.last > 0 && logs[0].Index != d.last+1 {
			err = fmt.Errorf("index %d does not follow index %d", logs[0].Index, d.last)
			return
		}
		own.remember("StoreLogs", "stores the entries from index %d up to %v", logs[0].Index, positionOf(logs[len(logs)-1]))
		for _, log := range logs {
			own.checkStored(log)
			if d.log[log.Index] = *log; d.first == 0 || log.Index < d.first {
				d.first = log.Index
			}
			d.last = max(d.last, log.Index)
		}
		if commit, isStaged := d.staged[own.number]; isStaged {
			d.commit = commit
		}
	})
	return err
}

func (s logStore) DeleteRange(first, last uint64) error {
	own, d := s.own, s.own.disk
	own.write(func() {
		own.remember("DeleteRange", "deletes the entries from index %d to %d", first, last)
		for index := max(first, d.first); index <= min(last, d.last); index++ {
			own.checkDeleted(position{index, d.log[index].Term})
			delete(d.log, index)
		}
		d.first, d.last, own.deletedAt = 0, 0, time.Now()
		for index := range d.log {
			if d.last = max(d.last, index); d.first == 0 || index < d.first {
				d.first = index
			}
		}
	})
	return nil
}

func (s logStore) StageCommitIndex(index uint64) error {
	s.own.enter(0, func() { s.own.disk.staged[s.own.number] = index })
	return nil
}

func (s logStore) GetCommitIndex() (index uint64, _ error) {
	s.own.enter(0, func() { index = min(s.own.disk.commit, s.own.disk.last) })
	return index, nil
}

type stableStore struct{ own *life }

func (s stableStore) Set(key, value []byte) error {
	return s.set(string(key), string(value), func() { s.own.disk.values[string(key)] = value })
}

func (s stableStore) SetUint64(key []byte, value uint64) error {
	return s.set(string(key), value, func() {
		if string(key) == termKey {
			s.own.checkTerm(value)
		}
		s.own.disk.numbers[string(key)] = value
	})
}

func (s stableStore) set(key string, value any, act func()) (err error) {
	own := s.own
	locked(func() {
		own.isBetweenWrites = own.storedAt.Equal(time.Now())
		old := own.disk.values[key]
		own.tearsVote = own.isBetweenWrites && key == candidateKey && own.storedKey != key && old != nil && string(old) != value
		if own.isBetweenWrites && !own.isDown && chance(own.local.tear) {
			own.restart(own.server, 0)
		}
	})
	own.write(func() {
		// The library panics on purpose if it cannot store a term.
		if key != termKey && !own.isBetweenWrites && own.fails(key, false) {
			err, own.lostVote = errDiskFull, own.raft.CurrentTerm()
			return
		}
		own.remember(key, "stores %s = %v", key, value)
		act()
		if own.isBetweenWrites, own.tearsVote = false, false; key != termKey {
			own.storedAt, own.storedKey = time.Now(), key
		}
		if key == candidateKey && value == string(addressOf(own.server)) {
			own.ownVote = own.disk.numbers[termKey]
		}
	})
	return err
}

func (s stableStore) Get(key []byte) (value []byte, err error) {
	s.own.enter(0, func() { value = s.own.disk.values[string(key)] })
	if value == nil {
		return nil, errNotFound
	}
	return value, nil
}

func (s stableStore) GetUint64(key []byte) (value uint64, _ error) {
	s.own.enter(0, func() { value = s.own.disk.numbers[string(key)] })
	return value, nil
}
