// This file splits a write into the storage operations between which a crash can fall. It is part
// of the adapter, the program through which the checker raft-ref drives etcd's Raft library one
// event at a time.
//
// The library's README asks for the entries first, then the HardState and the snapshot, and makes
// an atomic write optional. The parts reach only the disk: the MemoryStorage gets the whole write.

package main

import (
	"math"

	"go.etcd.io/raft/v3"
)

// A partialWrite is what the disk has of a write after some of its operations.
type partialWrite struct {
	update
	// kept is the index after which the old entries are discarded.
	kept uint64
}

// partsOf returns the states before the end of a write that is about to be queued.
func (s *server) partsOf(u update) (parts []partialWrite) {
	hasHard := !raft.IsEmptyHardState(u.hard)
	switch hasSnapshot := !raft.IsEmptySnap(u.snapshot); {
	case hasSnapshot && s.splitsSnapshot && !s.isAsync:
		return []partialWrite{{update{snapshot: u.snapshot}, math.MaxUint64}}
	case !s.splitsWrites:
		return nil
	case hasSnapshot && hasHard && s.storesSnapshotLast: // its entries would leave a gap, so they wait for it
		return []partialWrite{{update{hard: u.hard}, math.MaxUint64}}
	case hasSnapshot || len(u.entries) == 0:
		return nil
	}
	add := func(isPart bool, count int) {
		if isPart {
			parts = append(parts, partialWrite{update{entries: u.entries[:count]}, u.lastKept()})
		}
	}
	// A crash may follow the removal of conflicting entries, half of the new entries, or all of
	// them without the HardState.
	count := len(u.entries)
	add(s.splitsAppends && u.lastKept() < s.lastQueued(), 0)
	add(s.splitsAppends && count > 1, count/2)
	add(hasHard, count)
	return parts
}

// lastQueued returns the last index that the disk will have after the queued writes.
func (s *server) lastQueued() uint64 {
	last := s.written.LastIndex()
	for _, w := range s.writes {
		if len(w.entries) > 0 {
			last = lastIndex(w.entries)
		} else if !raft.IsEmptySnap(w.snapshot) {
			last = lastIncluded(w.snapshot).Index
		}
	}
	return last
}

// persist completes the next storage operation.
func (s *server) persist() {
	if w := &s.writes[0]; w.done < len(w.parts) {
		w.done++
		s.sync()
	} else if s.failure.isStopped {
		s.written = s.written.with(w.update)
		s.writes = s.writes[1:]
		s.sync()
	} else {
		s.completeWrite()
	}
}

// sync makes the completed writes durable, and the completed part of the next.
func (s *server) sync() {
	s.durable = s.written
	if len(s.writes) > 0 && s.writes[0].done > 0 {
		part := s.writes[0].parts[s.writes[0].done-1]
		s.durable.Disk = s.durable.Truncated(min(part.kept, s.durable.LastIndex()))
		s.durable = s.durable.with(part.update)
	}
}
