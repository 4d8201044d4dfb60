// This file implements raft.LogStore and raft.StableStore for a simulated cluster of hashicorp/raft
// (main.go).
//
// A life is one server from a start to its next crash. Calls go through its enter, read or write,
// which may pause or crash it, and its failure draws an error. A failed write may leave entries on
// the disk, called leftovers. Stored terms and entries are checked against the rules of Raft.

package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/hashicorp/raft"
)

// errNotFound has the text that the library expects of a StableStore.
var errNotFound = errors.New("not found")

// lastWrites describes a server's latest writes, so that a fault can be aimed between two that
// belong together. Such writes follow each other at the same virtual time.
type lastWrites struct {
	wrote           string // the site of its last write
	wroteAt         time.Time
	deletedAt       time.Time // its last DeleteRange
	storedAt        time.Time // its last write of a part of a vote
	storedKey       string    // the key of that write
	isBetweenWrites bool      // it has stored one part of a vote, and is about to store the other
	// tearsVote: a crash now would leave the term of a new vote with the candidate of the last.
	tearsVote bool
	// The last terms in which it has stored its vote for itself, and has failed to store a vote.
	ownVote, lostVote uint64
	staged            *uint64 // the commit index that the next StoreLogs stores
}

// A logStore implements raft.LogStore. Depending on the run, it allows gaps, as raft-boltdb does,
// or is monotonic, as raft-wal is.
type logStore struct{ node *life }

func newLogStore(node *life) raft.LogStore {
	if node.cachedEntries == 0 {
		return logStore{node}
	}
	cache, err := raft.NewLogCache(node.cachedEntries, logStore{node})
	must("NewLogCache", err)
	return cache
}

func (s logStore) IsMonotonic() bool { return s.node.isMonotonic }

func (s logStore) FirstIndex() (index uint64, err error) {
	err = s.node.read("FirstIndex", func() { index, _ = s.node.shownRange() })
	return index, err
}

func (s logStore) LastIndex() (index uint64, err error) {
	node := s.node
	err = node.read("LastIndex", func() {
		_, index = node.shownRange()
		node.hadShortLog = node.hadShortLog || index < node.disk.base().index
	})
	return index, err
}

func (s logStore) GetLog(index uint64, log *raft.Log) (err error) {
	node := s.node
	node.enter("GetLog", 0, func() {
		// The library panics on purpose if it cannot read an entry at its start, or one to apply.
		isSurvived := node.raft != nil && (index <= node.raft.AppliedIndex() || index > node.commitIndex)
		if (isSurvived || node.scenario == diskFaults && !node.isRecovering) && chance(0.2) {
			err = node.failure("GetLog", false)
			if err != nil {
				return
			}
		}
		if found := cmp.Or(node.disk.log[index], node.readLeftover(index)); found == nil {
			err = raft.ErrLogNotFound
			if node.role == raft.Leader { // it leaves its pipeline for a snapshot
				node.disturb(0)
			}
		} else {
			*log = *found
		}
	})
	return err
}

func (s logStore) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

func (s logStore) StoreLogs(logs []*raft.Log) (err error) {
	node, d, began := s.node, s.node.disk, time.Now()
	node.write("StoreLogs", func() {
		node.checkRunning("StoreLogs")
		if len(logs) == 0 {
			return
		}
		// A write at the instant of a DeleteRange replaces the deleted entries. It and a leader's
		// own change of members are the writes at which an error is likeliest to do harm.
		replaces := node.deletedAt.Equal(began)
		_, isChange := membersIn(logs[0])
		isChange = isChange && !node.received[positionOf(logs[0])] && logs[0].Index > 1
		err = node.failure("StoreLogs", replaces || isChange)
		if err == nil && !replaces && !isChange && len(logs) > 1 && node.strikes() {
			err = node.fail("StoreLogs")
		}
		if err != nil {
			node.leaveEntries(logs)
			if replaces {
				noteCondition(afterTruncation)
			} else if isChange {
				noteCondition("store error in a change")
			}
			return
		}
		if node.isMonotonic && d.last > 0 && logs[0].Index != d.last+1 {
			err = fmt.Errorf("index %d does not follow index %d", logs[0].Index, d.last)
			return
		}
		node.overwriteLeftovers(logs)
		// The server has crashed within this write (splits.go).
		if node.splitsAppend(logs) {
			return
		}
		node.remember("StoreLogs", "stores the entries from index %d up to %v", logs[0].Index, positionOf(logs[len(logs)-1]))
		for _, log := range logs {
			node.checkStored(log)
			d.store(log)
			if _, isChange := membersIn(log); isChange {
				node.disturb(0)
			}
		}
		node.highestIndex = max(node.highestIndex, d.last)
		if node.staged != nil {
			d.commit = *node.staged
		}
		node.observe()
	})
	return err
}

func (s logStore) DeleteRange(first, last uint64) (err error) {
	node, d := s.node, s.node.disk
	node.write("DeleteRange", func() {
		node.checkRunning("DeleteRange")
		if first > last {
			node.breaks(validRanges, "", "calls DeleteRange(%d, %d)", first, last)
		}
		err = node.failure("DeleteRange", false)
		if err == nil && node.handling != nil && node.strikes() {
			err = node.fail("DeleteRange")
		}
		if err != nil {
			var hasEffect bool
			first, last, hasEffect = node.failedDeletion(first, last)
			if !hasEffect {
				return
			}
		}
		node.deleteLeftovers(first, last)
		if first > d.last && node.failures > 0 {
			return // it only undoes a failed write
		}
		node.remember("DeleteRange", "deletes the entries from index %d to %d", first, last)
		for index := max(first, d.first); index <= min(last, d.last); index++ {
			node.checkDeleted(position{index, d.termAt(index)})
		}
		node.checkTrailing(last)
		if node.splitsDeletion(first, last) {
			return
		}
		if last > d.base().index {
			node.deletedAt = time.Now()
		}
		if err != nil && node.exposes == failedTruncation && last >= d.last {
			node.recordFailedWrite(func() { d.delete(first, last) })
		} else {
			d.delete(first, last)
		}
		node.observe()
	})
	return err
}

func (s logStore) StageCommitIndex(index uint64) error {
	node := s.node
	began := time.Now()
	err := node.read("StageCommitIndex", func() { node.staged = &index })
	locked(func() {
		if node.deletedAt.Equal(began) { // the next write still belongs to that truncation
			node.deletedAt = time.Now()
		}
	})
	return err
}

func (s logStore) GetCommitIndex() (index uint64, err error) {
	err = s.node.read("GetCommitIndex", func() { index = min(s.node.disk.commit, s.node.disk.last) })
	return index, err
}

// A stableStore implements raft.StableStore, which holds the term and the vote.
type stableStore struct{ node *life }

func (s stableStore) Set(key, value []byte) error {
	return s.set(string(key), string(value), func() { s.node.disk.values[string(key)] = value })
}

func (s stableStore) SetUint64(key []byte, value uint64) error {
	return s.set(string(key), value, func() {
		if string(key) == termKey {
			s.node.storeTerm(value)
		} else {
			s.node.disk.numbers[string(key)] = value
		}
	})
}

// storeTerm checks and stores a term. If a fast heartbeat brings it, that is a step of its own.
func (node *life) storeTerm(term uint64) {
	node.checkTerm(term)
	if node.hasFastPath && node.raft != nil && term > node.term && node.raft.Leader() != "" {
		noteCondition("concurrent heartbeat") // it has named the old term's leader during this write
	}
	overtakes := node.handling != nil && node.termRaisers > 0
	if overtakes {
		node.recordSoFar()
		node.handling.isOvertaken = true
	} else if node.role == raft.Candidate {
		node.checkStands()
	}
	node.disk.numbers[termKey] = term
	if overtakes && node.termSources[term] != "" {
		node.recordChange()
	}
	node.observe()
}

// set performs a write by calling act, unless a fault strikes. The library stores a vote in two
// writes, its term and then its candidate, and a crash may be injected between them.
func (s stableStore) set(key string, value any, act func()) (err error) {
	node := s.node
	locked(func() {
		if key != termKey && key != voteTermKey && key != candidateKey {
			endWire(fmt.Sprintf("the library stores the unknown key %q, so its term and vote cannot be read", key))
			note("done", "")
			os.Exit(0)
		}
		// The second write of a vote comes at the same virtual instant as the first.
		node.isBetweenWrites = node.storedAt.Equal(time.Now())
		old := node.disk.values[key]
		node.tearsVote = node.isBetweenWrites && key == candidateKey && node.storedKey != key && old != nil && string(old) != value
		if node.isBetweenWrites && !node.isDown && chance(node.local.tear) {
			node.restart(node.server, 0)
		}
	})
	node.write(key, func() {
		if key == termKey && node.scenario == diskFaults { // the library panics on purpose
			err = node.failure(key, false)
			if err != nil {
				node.failedTerm = max(node.failedTerm, value.(uint64))
				node.isBetweenWrites = false
				return
			}
		}
		// If the second write of a vote fails, it mostly takes effect, since it otherwise tears the
		// vote as a crash does.
		if key != termKey {
			mayTear := node.hasTornWrites && node.scenario != undirected
			err = node.failure(key, false)
			if err != nil && (!node.isBetweenWrites || mayTear) {
				if node.isBetweenWrites {
					noteCondition("torn write")
				}
				node.lostVote = node.term
				return
			} else if err != nil && key == voteTermKey { // the library gives up before the candidate
				noteCondition("torn write")
			}
		}
		node.remember(key, "stores %s = %v", key, value)
		act()
		node.isBetweenWrites, node.tearsVote = false, false
		if key != termKey {
			node.storedAt = time.Now()
			node.storedKey = key
		}
		if string(node.disk.values[candidateKey]) == string(addressOf(node.server)) { // in either order of the writes
			node.ownVote = node.disk.numbers[voteTermKey]
		}
	})
	return err
}

func (s stableStore) Get(key []byte) (value []byte, err error) {
	err = s.node.read("Get", func() { value = s.node.disk.values[string(key)] })
	return value, s.missing(err, value == nil)
}

func (s stableStore) GetUint64(key []byte) (value uint64, err error) {
	var isStored bool
	err = s.node.read("GetUint64", func() { value, isStored = s.node.disk.numbers[string(key)] })
	return value, s.missing(err, !isStored)
}

// missing returns the error of a read. For a missing key, the interface asks for none, but stores
// such as InmemStore return one, so the servers differ.
func (s stableStore) missing(err error, isMissing bool) error {
	if err == nil && isMissing && s.node.server%2 == 0 {
		return errNotFound
	}
	return err
}
