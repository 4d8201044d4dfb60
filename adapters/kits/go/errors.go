// This file injects errors into the writes, syncs and reads of a server's simulated disk.
//
// An adapter whose Raft library can handle them uses the Try methods of its Host, the server's
// simulated environment. The checker raft-ref chooses which call fails: one of its events arms a
// fault, which lets some calls succeed and then strikes once, or makes every call fail for a while.
// After a failed sync, a store is stale if it will never hold what was saved, and the log has a
// hole from the first entry that was dropped.

package kit

import (
	"errors"

	"raftref/kit/protocol"
)

// DiskFaults is a set of faults. A pass names those that an adapter leaves out.
type DiskFaults uint8

// The faults of a disk.
const (
	WriteErrors          DiskFaults = 1 << iota // Host.TryWrite may fail
	SyncErrors                                  // Host.TrySync may fail
	ReadErrors                                  // Host.TryRead may fail
	ReorderedWrites                             // unsynced writes to different stores become durable in any order
	ReorderedCompletions                        // Host.AfterSave calls back in any order
	TornRecords                                 // a crash may leave a part of a record; see Damage
	BadRecords                                  // a synced record or snapshot may go bad; see Damage
)

// ErrDisk is the error of a disk that fails.
var ErrDisk = errors.New("input/output error")

// effect is how much of a failed write or sync is done, in the protocol's numbering.
type effect uint8

const (
	noEffect effect = iota
	fullEffect
	partialEffect
	effects
)

// fault is the state of one kind of call.
type fault struct {
	// countdown is 1 if the next call fails, 2 if the call after it does, and 0 if none is armed.
	countdown uint8
	effect    effect
	isLong    bool
}

func (f fault) isSet() bool { return f.countdown > 0 || f.isLong }

// faults is the health of a disk. It survives a crash.
type faults struct {
	write, sync, read fault
	// hasFailed is whether no write will ever succeed again.
	hasFailed bool
	// damagedFrom is the lowest index whose record was ever damaged, or 0.
	damagedFrom uint64
}

func (f *faults) isArmed() bool { return f.write.countdown|f.sync.countdown|f.read.countdown > 0 }
func (f *faults) isLong() bool  { return f.write.isLong || f.sync.isLong || f.read.isLong }

// attempt is a running call of TryWrite.
type attempt struct {
	effect effect
	saves  int
}

// maxErrors is the number of errors in one event after which the calls of that event succeed. A
// library that retries in a loop would otherwise never return.
const maxErrors = 64

// TryWrite runs the saves in the function as one call of the storage, which may fail. It has then
// done none, some or all of them. The function must do nothing but save.
func (h *Host[M, E]) TryWrite(saves func()) error {
	f := &h.faults.write
	if !h.mayFail(f) || h.attempt != nil {
		saves()
		return nil
	}
	call := attempt{effect: f.nextEffect()}
	h.attempt = &call
	saves()
	h.attempt = nil
	if call.saves == 0 {
		return nil
	}
	return h.strike(f)
}

// TrySync is a [Host.Sync] that may fail. The disk has then dropped none, some or all of the
// unsynced writes. As in a page cache, [Host.Disk] still shows them, and a second sync succeeds
// without them: only saving them again makes them durable.
//
// With [ReorderedWrites], it syncs only the stores that it names, or all if it names none.
func (h *Host[M, E]) TrySync(stores ...Store) error {
	h.closeWrite()
	count := h.moveForward(stores)
	f := &h.faults.sync
	if h.mayFail(f) && (count > h.blocking || h.stale != 0) {
		effect := f.nextEffect()
		if err := h.strike(f); err != nil {
			h.dropUnsynced(count, effect)
			return err
		}
	}
	h.block(count)
	return nil
}

// TryRead is a [Host.Disk] that may fail. It then returns an empty disk with the error.
func (h *Host[M, E]) TryRead() (*Disk[E], error) {
	if f := &h.faults.read; h.mayFail(f) {
		if err := h.strike(f); err != nil {
			empty := h.emptyDisk()
			return &empty, err
		}
	}
	return &h.saved, nil
}

// DiskError returns the error for a fault that you write by hand. As after the kit's own errors,
// a panic then counts as a stop, and the server owes no progress until it is restarted.
func (h *Host[M, E]) DiskError() error {
	h.requireRestarts("DiskError")
	h.hasError = true
	return ErrDisk
}

func (h *Host[M, E]) emptyDisk() Disk[E] {
	return NewDisk(Snapshot{Members: Members{Voters: h.cluster.Voters}}, h.describeEntry)
}

func (h *Host[M, E]) mayFail(f *fault) bool { return f.isSet() && h.isRunning && h.errors < maxErrors }

// nextEffect returns how much of the next call is done, which is all of it if the call succeeds.
func (f fault) nextEffect() effect {
	switch {
	case f.isLong:
		return noEffect
	case f.countdown == 1:
		return f.effect
	}
	return fullEffect
}

// strike counts a call, and returns its error.
func (h *Host[M, E]) strike(f *fault) error {
	if !f.isLong {
		f.countdown--
		if f.countdown > 0 {
			return nil
		}
		f.effect = noEffect
	}
	h.errors++
	return h.DiskError()
}

// admitsSave counts a save that would change the disk, and reports whether it takes effect.
func (h *Host[M, E]) admitsSave() bool {
	call := h.attempt
	if call == nil {
		return true
	}
	call.saves++
	return call.effect == fullEffect || call.effect == partialEffect && call.saves == 1 && !h.isAtomic
}

// dropUnsynced undoes what a failed sync of the oldest writes has not done. A write for which
// other work waits has its own sync, and stays.
func (h *Host[M, E]) dropUnsynced(count int, effect effect) {
	// The failed sync covers the oldest count writes. Those from first on will be dropped.
	first := h.blocking
	for i, w := range h.writes {
		// A write to the log that changes no entry is a compaction. It stays, as no retry repeats
		// it.
		if w.isAwaited() || w.stores&LogStore != 0 && w.from == noEntry {
			first = max(first, i+1)
		}
	}
	if first >= count || effect == fullEffect {
		return
	}
	if effect == partialEffect {
		first += (count - first) / 2
	}
	kept := h.diskAfter(first)
	dropped := Store(0)
	for i, w := range h.writes[first:] {
		if first+i < count {
			dropped |= w.stores
		}
		if w.stores&dropped&LogStore != 0 && (h.hole == 0 || w.from < h.hole) {
			h.hole = w.from
		}
		w.disk = w.disk.with(dropped, &kept)
		w.stores = w.stores &^ dropped
	}
	h.stale |= dropped
}

// errorEvents returns the events that make calls fail, and the event that ends them.
func (s *setup[M, E]) errorEvents() (events []customEvent[M, E]) {
	add := func(event protocol.CustomEvent, run func(*faults, uint64)) {
		events = append(events, customEvent[M, E]{CustomEvent: event, isOutside: true,
			run: func(h *Host[M, E], e protocol.Event) { run(&h.faults, e.Argument) }})
	}
	for _, kind := range []struct {
		DiskFaults
		call    string
		effects uint64
		of      func(*faults) *fault
	}{
		{WriteErrors, "write", uint64(effects), func(f *faults) *fault { return &f.write }},
		{SyncErrors, "sync", uint64(effects), func(f *faults) *fault { return &f.sync }},
		{ReadErrors, "read", 1, func(f *faults) *fault { return &f.read }},
	} {
		if s.diskFaults&kind.DiskFaults == 0 {
			continue
		}
		// The event's argument n is effects*successes + effect, where successes calls work before
		// one fails. The countdown is capped to fit its byte.
		of, effects := kind.of, kind.effects
		add(protocol.CustomEvent{Name: "raft." + kind.call + "_error", Argument: "number", Max: max(3*effects-1, 3), Arms: true,
			Weight: 2, Description: "a later " + kind.call + " fails"},
			func(f *faults, n uint64) {
				of(f).countdown, of(f).effect = uint8(min(n/effects, 254)+1), effect(n%effects)
			})
		add(protocol.CustomEvent{Name: "raft." + kind.call + "s_fail", Arms: true, Description: "every " + kind.call + " fails"},
			func(f *faults, _ uint64) { of(f).isLong = true })
	}
	if len(events) > 0 {
		add(protocol.CustomEvent{Name: diskRecovers, ListedOnly: true, Description: "the disk works again"},
			func(f *faults, _ uint64) { f.write, f.sync, f.read = fault{isLong: f.hasFailed}, fault{}, fault{} })
	}
	if s.diskFaults&WriteErrors != 0 {
		add(protocol.CustomEvent{Name: "raft.disk_fails", ListedOnly: true, Description: "every write fails from now on"},
			func(f *faults, _ uint64) { f.write.isLong, f.hasFailed = true, true })
	}
	return events
}

const diskRecovers = "raft.disk_recovers"
