// This file tests the MemoryStorage of etcd's Raft library against a plain list of entries, under
// random calls that include invalid ones.
//
// A server that the checker raft-ref drives runs the test as an event, on a storage apart from its
// own. Its require reports a broken promise of the library's documentation to raft-ref.

package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"raftref/kit"
)

var (
	memoryStorage = promise("memory-storage", "storage.go, Storage and MemoryStorage",
		"MemoryStorage returns what was stored, and the documented errors for all else.")
	ownedEntries = promise("owned-entries", "storage.go, Storage.Entries; log.go, raftLog.slice",
		"Entries read from a log belong to the caller: later writes do not change them, and appending to them changes no log.")
)

// errAny stands for any error or panic.
var errAny = errors.New("a refusal")

// A storageModel is a MemoryStorage with the content that it should have.
type storageModel struct {
	*server
	actual *raft.MemoryStorage
	// log has the entry of each index from 0, also below base.
	log            []pbEntry
	base, snapshot uint64
}

func (s *server) checkMemoryStorage(random *rand.Rand) {
	m := storageModel{server: s, actual: raft.NewMemoryStorage(), log: []pbEntry{commandEntry("")}}
	// anyIndex draws from two below the base to two beyond the last entry, but at least 1.
	anyIndex := func() uint64 { return max(m.base+random.Uint64N(m.last()-m.base+5), 3) - 2 }
	for term := uint64(1); term < 40 && len(s.out.Broken) == 0; term++ {
		held := m.read(anyIndex(), random.Uint64N(4), random.Uint64N(50))
		sum := checksum(held)
		switch random.IntN(8) {
		case 0:
			m.applySnapshot(anyIndex(), term)
		case 1:
			m.createSnapshot(anyIndex())
		case 2:
			m.compact(anyIndex())
		default:
			m.append(anyIndex(), random.Uint64N(5), term)
		}
		s.require(ownedEntries, checksum(held) == sum, "a write changes an earlier result")
		m.compare()
	}
}

func (m *storageModel) last() uint64 { return uint64(len(m.log) - 1) }

// expect makes a call that must return tooLow if isLow, and be refused if isHigh. It reports whether
// the call was valid and has succeeded.
func (m *storageModel) expect(name string, index uint64, isLow bool, tooLow error, isHigh bool, call func() error) bool {
	var expected error
	if isLow {
		expected = tooLow
	} else if isHigh {
		expected = errAny
	}
	err := errAny
	if expected == errAny {
		panics(func() { err = call() })
	} else {
		err = call()
	}
	m.require(memoryStorage, errors.Is(err, expected) || expected == errAny && err != nil,
		"%s at %d gives %v, not %v, with the entries after %d up to %d and snapshot %d", name, index, err, expected, m.base, m.last(), m.snapshot)
	return err == nil && expected == nil
}

func (m *storageModel) read(low, count, maxSize uint64) (entries []pbEntry) {
	call := func() (err error) { entries, err = m.actual.Entries(low, low+count, maxSize); return err }
	if !m.expect("Entries", low, low <= m.base, raft.ErrCompacted, low+count > m.last()+1 || m.base == m.last(), call) {
		return nil
	}
	expected := m.log[low : low+count]
	for len(expected) > 1 && encodedSize(expected) > maxSize {
		expected = expected[:len(expected)-1]
	}
	m.require(memoryStorage, checksum(entries) == checksum(expected),
		"Entries(%d, %d, %d) does not return the %d expected entries", low, low+count, maxSize, len(expected))
	if next := low + uint64(len(entries)); count > 0 && next <= m.last() && !isBefore36 {
		_ = append(entries, commandEntry(""))
		m.require(ownedEntries, kit.Must(m.actual.Term(next)) == get(m.log[next].Term), "an append to the result overwrites entry %d", next)
	}
	return entries
}

func (m *storageModel) append(first, count, term uint64) {
	var entries []pbEntry
	for index := first; index < first+count; index++ {
		entries = append(entries, pass(&pb.Entry{Index: set(index), Term: set(term), Data: make([]byte, index%3*5)}))
	}
	if _, added := split(entries, m.base); len(added) == 0 || get(added[0].Index) > m.snapshot { // a snapshot is committed
		call := func() error { return m.actual.Append(slices.Clone(entries)) }
		if m.expect("Append", first, false, nil, count > 0 && first > m.last()+1, call) && len(added) > 0 {
			m.log = slices.Concat(m.log[:get(added[0].Index)], added)
		}
	}
}

func (m *storageModel) applySnapshot(index, term uint64) {
	metadata := &pb.SnapshotMetadata{Index: set(index), Term: set(term), ConfState: pass(&pb.ConfState{Voters: []uint64{index}})}
	call := func() error {
		return m.actual.ApplySnapshot(pass(&pb.Snapshot{Metadata: pass(metadata), Data: []byte{byte(index)}}))
	}
	if m.expect("ApplySnapshot", index, index <= m.snapshot, raft.ErrSnapOutOfDate, false, call) {
		m.log = append(make([]pbEntry, index), pass(&pb.Entry{Term: set(term)}))
		m.base = index
		m.snapshot = index
	}
}

func (m *storageModel) createSnapshot(index uint64) {
	earlier := kit.Must(m.actual.Snapshot())
	call := func() error {
		_, err := m.actual.CreateSnapshot(index, &pb.ConfState{Voters: []uint64{index}}, []byte{byte(index)})
		return err
	}
	if m.expect("CreateSnapshot", index, index <= m.snapshot, raft.ErrSnapOutOfDate, index > m.last(), call) {
		m.require(memoryStorage, m.snapshot == 0 || lastIncluded(earlier).Index == m.snapshot, "CreateSnapshot changes an earlier snapshot")
		m.snapshot = index
	}
}

func (m *storageModel) compact(index uint64) {
	m.createSnapshot(index)
	if m.expect("Compact", index, index <= m.base, raft.ErrCompacted, index > m.last(), func() error { return m.actual.Compact(index) }) {
		m.base = index
	}
}

// compare checks the bounds, the terms and the snapshot.
func (m *storageModel) compare() {
	first, last := kit.Must(m.actual.FirstIndex()), kit.Must(m.actual.LastIndex())
	m.require(memoryStorage, first == m.base+1 && last == m.last(), "the storage has the entries %d to %d, not %d to %d", first, last, m.base+1, m.last())
	for index := max(m.base, 1) - 1; index <= m.last()+1; index++ {
		term := uint64(0)
		outside := raft.ErrCompacted
		if index > m.last() {
			outside = raft.ErrUnavailable
		}
		call := func() (err error) { term, err = m.actual.Term(index); return err }
		if m.expect("Term", index, index < m.base || index > m.last(), outside, false, call) {
			m.require(memoryStorage, term == get(m.log[index].Term), "Term(%d) is %d, not %d", index, term, get(m.log[index].Term))
		}
	}
	if snapshot := kit.Must(m.actual.Snapshot()); m.snapshot > 0 {
		actual := []any{lastIncluded(snapshot), machineIn(snapshot).members.Voters, snapshot.Data}
		expected := []any{Position{Index: m.snapshot, Term: get(m.log[m.snapshot].Term)}, []uint64{m.snapshot}, []byte{byte(m.snapshot)}}
		m.require(memoryStorage, isSame(actual, expected), "the snapshot is %v, not %v", actual, expected)
	}
}

// isSame reports whether two values print alike, so that a nil slice equals an empty one.
func isSame[T any](one, other T) bool { return fmt.Sprint(one) == fmt.Sprint(other) }
