// This file simulates a torn or corrupt record in a server's log or snapshot, which the library
// finds when it restarts. It applies only to a library that claims to survive that; see DiskFaults.
// A Host is one server's simulated environment, and the checker raft-ref causes the damage there by
// an event.

package kit

import "raftref/kit/protocol"

// Damage is a record that cannot be read. The disk's log ends before it, and Truncate(Index-1)
// deletes it with all that follows. It comes only to a minority of the servers.
//
// A server may stop, or abstain until a leader has repaired its log. It may also cut a torn record
// and go on; entries that it appends behind that record never become durable. After a bad record, it
// must not vote as if it had never acknowledged the lost entries.
type Damage struct {
	// Index is the first entry that cannot be read; 1 if IsSnapshot.
	Index uint64
	// IsTorn is whether the record was being written at the crash, and so was never synced.
	IsTorn bool
	// IsSnapshot is whether the snapshot is bad. The disk then has neither it nor any entry.
	IsSnapshot bool
	// Last is the last entry that was durable, for a storage that keeps such ids apart.
	Last Position
}

// MarkDamaged says, in a fault that you write by hand, that the record of an entry has gone bad. The
// server may then lose the entries from index on, stop or abstain. Damage only a minority.
func (h *Host[M, E]) MarkDamaged(index uint64) {
	h.requireRestarts("MarkDamaged")
	if from := &h.faults.damagedFrom; index > 0 && (*from == 0 || index < *from) {
		*from = index
	}
}

// damage makes a durable record unreadable, unless the server belongs to the healthy majority.
func (h *Host[M, E]) damage(damage Damage) {
	disk := h.durable
	// Only ids below half the number of voters are damaged, such as 1 and 2 of five.
	if 2*h.ID >= uint64(len(h.cluster.Voters)) {
		return
	}
	damage.Last.Index = disk.LastIndex()
	damage.Last.Term, _ = disk.TermAt(disk.LastIndex())
	if earlier := disk.Damage; earlier != nil {
		// The readable log ends at the first damage, which so hides any later one.
		if earlier.Index <= damage.Index {
			return
		}
		damage.Last = earlier.Last
	}
	disk = disk.Truncated(damage.Index - 1)
	if damage.IsSnapshot {
		empty := h.emptyDisk()
		disk = disk.with(LogStore|SnapshotStore, &empty)
	}
	disk.Damage = &damage
	h.durable = disk
	h.MarkDamaged(damage.Index)
}

// spoil damages the record that lies this far before the last, or else the snapshot.
func (h *Host[M, E]) spoil(distance uint64) {
	last := h.durable.LastIndex()
	covered := max(h.durable.Snapshot.Index, h.durable.Base().Index)
	switch {
	case last > covered && last-covered > distance:
		h.damage(Damage{Index: last - distance})
	case covered > 0:
		h.damage(Damage{Index: 1, IsSnapshot: true})
	case last > 0:
		h.damage(Damage{Index: 1})
	}
}

// damageEvents returns the crashes that leave damage. Where members change, no server is sure to
// stay in a minority.
func (s *setup[M, E]) damageEvents() (events []customEvent[M, E]) {
	if s.diskFaults&TornRecords != 0 && !s.hasMembership {
		events = append(events, customEvent[M, E]{
			Name: "raft.torn_record", Like: "restart", Description: "a crash tears the last record",
			run: func(h *Host[M, E], _ protocol.Event) {
				h.damage(Damage{Index: h.durable.LastIndex() + 1, IsTorn: true})
			}})
	}
	if s.diskFaults&BadRecords != 0 && !s.hasMembership {
		events = append(events, customEvent[M, E]{
			Name: "raft.bad_record", Like: "restart", Argument: "number", Max: 2,
			Description: "a record goes bad while the server is down",
			run:         func(h *Host[M, E], e protocol.Event) { h.spoil(e.Argument) }})
	}
	return events
}
