// This file lets the writes of a simulated disk become durable out of order. A library that keeps its
// term in one file and its log in another cannot rely on their order at a crash, unless it syncs in
// between. So each write belongs to a Store, and only those of one store keep their order.

package kit

import (
	"math"
	"slices"

	"raftref/kit/protocol"
)

// Store is a file or a table, or a set of them. Writes to one store become durable in order.
type Store uint8

// The stores.
const (
	StateStore    Store = 1 << iota // the term, the vote and the commit index
	LogStore                        // the entries
	SnapshotStore                   // Disk.Snapshot
	MachineStore                    // the state machine, with Features.DurableMachine
	DataStore                       // Disk.Data
)

// noEntry stands for the first changed index in a write that changes no entry.
const noEntry = math.MaxUint64

// Barrier lets later writes become durable only after the writes so far. The server does not wait.
// With [ReorderedWrites], call it where the storage promises that order, as within one file.
func (h *Host[M, E]) Barrier() { h.ordered = len(h.writes) }

// with returns the disk with some stores of another.
func (d Disk[E]) with(stores Store, other *Disk[E]) Disk[E] {
	if stores&StateStore != 0 {
		d.Term, d.Vote, d.Commit = other.Term, other.Vote, other.Commit
	}
	if stores&LogStore != 0 {
		d.entries, d.used, d.view, d.Damage = other.entries, other.used, other.view, other.Damage
	}
	if stores&SnapshotStore != 0 {
		d.Snapshot = other.Snapshot
	}
	if stores&MachineStore != 0 {
		d.machine = other.machine
	}
	if stores&DataStore != 0 {
		d.Data = other.Data
	}
	return d
}

// diskAfter returns the durable state after this number of writes.
func (h *Host[M, E]) diskAfter(writes int) Disk[E] {
	if writes == 0 {
		return h.durable
	}
	return h.writes[writes-1].disk
}

// stored returns the durable state once all that is saved has been written.
func (h *Host[M, E]) stored() Disk[E] {
	if h.stale == 0 {
		return h.saved
	}
	last := h.diskAfter(len(h.writes))
	return h.saved.with(h.stale, &last)
}

// mustFollow reports whether a write can become durable only after an earlier write.
func (h *Host[M, E]) mustFollow(later, earlier int) bool {
	return earlier < h.writes[later].after || h.writes[later].stores&h.writes[earlier].stores != 0
}

// moveForward moves the writes that a sync of these stores needs to the front of the queue, and
// returns their number.
func (h *Host[M, E]) moveForward(stores []Store) (count int) {
	if len(stores) == 0 || h.diskFaults&ReorderedWrites == 0 {
		return len(h.writes)
	}
	// The sync needs the writes of an earlier sync and those to its stores. It also needs all that
	// a needed write must follow, and all before a needed write for which other work waits.
	isNeeded := make([]bool, len(h.writes))
	for i := len(h.writes) - 1; i >= 0; i-- {
		isNeeded[i] = i < h.blocking || slices.ContainsFunc(stores, func(s Store) bool { return s&h.writes[i].stores != 0 })
		for later := i + 1; later < len(h.writes); later++ {
			isNeeded[i] = isNeeded[i] || isNeeded[later] && (h.mustFollow(later, i) || h.writes[later].isAwaited())
		}
	}
	var needed, others []*write[M, E]
	for i, w := range h.writes {
		if isNeeded[i] {
			needed = append(needed, w)
		} else {
			others = append(others, w)
		}
	}
	old := h.writes
	moved := append(needed, others...)
	// The fields ordered and after count the oldest writes, and must cover the same writes after
	// the move. prefixWith returns how many of the new order include the first oldPrefix of the
	// old.
	prefixWith := func(oldPrefix int) (length int) {
		for _, w := range old[:oldPrefix] {
			length = max(length, slices.Index(moved, w)+1)
		}
		return length
	}
	h.writes, h.ordered = moved, prefixWith(h.ordered)
	for i, w := range h.writes {
		w.disk, w.after = h.diskAfter(i).with(w.stores, &w.disk), prefixWith(w.after)
	}
	return len(needed)
}

// keepLaterWrites makes each write durable that need not follow one of the oldest, which are lost.
func (h *Host[M, E]) keepLaterWrites(oldest uint64) {
	var lost []int
	for i, w := range h.writes {
		if uint64(i) < oldest || slices.ContainsFunc(lost, func(earlier int) bool { return h.mustFollow(i, earlier) }) {
			lost = append(lost, i)
		} else {
			h.durable = h.durable.with(w.stores, &w.disk)
		}
	}
}

const completeWriteEvent = "raft.complete_write"

// earlyCompletions returns an event for each callback that can overtake an older one.
func (h *Host[M, E]) earlyCompletions() (events []protocol.ListedEvent) {
	if h.diskFaults&ReorderedCompletions == 0 {
		return nil
	}
	hasOlder := false
	for i, w := range h.writes[h.blocking:] {
		if len(w.callbacks) > 0 && hasOlder {
			events = append(events, protocol.ListedEvent{Name: completeWriteEvent, Argument: uint64(i)})
		}
		hasOlder = hasOlder || len(w.callbacks) > 0
	}
	return events
}

// completeOutOfOrder makes the writes up to one durable, but reports only that one. The older
// writes stay in the queue for their reports.
func (h *Host[M, E]) completeOutOfOrder(position uint64) {
	if position >= uint64(len(h.writes)) {
		return
	}
	chosen := h.writes[position]
	for _, w := range h.writes[:position] {
		w.disk = chosen.disk
		w.stores = 0
		w.lent = nil
	}
	copy(h.writes[1:], h.writes[:position])
	h.writes[0] = chosen
	h.completeWrite()
}

// orderEvents returns the events that complete writes out of order.
func (s *setup[M, E]) orderEvents() (events []customEvent[M, E]) {
	if s.diskFaults&ReorderedWrites != 0 {
		events = append(events, customEvent[M, E]{
			Name: "raft.reorder_writes", Like: "restart", Argument: "number", Max: 1, Weight: 2,
			Description: "a crash keeps later writes, but not the oldest",
			run:         func(h *Host[M, E], e protocol.Event) { h.keepLaterWrites(e.Argument + 1) }})
	}
	if s.diskFaults&ReorderedCompletions != 0 {
		events = append(events, customEvent[M, E]{
			Name: completeWriteEvent, Argument: "number", ListedOnly: true, Weight: 2,
			Description: "a write is reported before older writes",
			run:         func(h *Host[M, E], e protocol.Event) { h.completeOutOfOrder(e.Argument) }})
	}
	return events
}
