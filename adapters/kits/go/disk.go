// This file is the content of the simulated disk of a Raft library under test, at one moment: term,
// vote, log and snapshot.
//
// The adapter reads it through its Host when the library starts. Since it is an immutable value,
// the kit can keep one version for each outstanding write, and return to any of them at a crash. E
// is the library's type for an entry. LogView has the same log in the form that the checker
// raft-ref reads.

package kit

import (
	"fmt"
	"slices"

	"raftref/kit/protocol"
)

// Disk is the persistent state of a server. It is a value: each change returns a new Disk.
type Disk[E any] struct {
	Term, Vote, Commit uint64
	// Snapshot is the latest snapshot, which may be ahead of Base. On a new disk, it has index 0 and
	// the first members, also at a server that joins later.
	Snapshot Snapshot
	// Data is the value of the last Host.SaveData, or nil.
	Data any
	// Damage is the record that cannot be read, or nil. It needs TornRecords or BadRecords.
	Damage *Damage

	// machine is the durable state machine, or nil.
	machine *Snapshot
	entries []E
	// used counts the places of the array behind entries that any copy of the Disk has filled. The
	// longest copy appends in place, so that a long log is not copied for each entry.
	used *int
	view LogView[E]
}

// NewDisk returns a disk with a snapshot and no entries.
func NewDisk[E any](snapshot Snapshot, describe func(E, Members) Entry) Disk[E] {
	return Disk[E]{Term: snapshot.Term, Commit: snapshot.Index, view: LogView[E]{describe: describe}}.WithSnapshot(snapshot)
}

// Base returns the last discarded entry, or zeros.
func (d *Disk[E]) Base() Position { return d.view.base }

// LastIndex returns the index of the last entry, or of Base if there are no entries.
func (d *Disk[E]) LastIndex() uint64 { return d.view.last }

// Applied returns the last entry that the state machine holds at a start.
func (d *Disk[E]) Applied() uint64 { return d.machineAtStart().Index }

func (d *Disk[E]) machineAtStart() Snapshot {
	if d.machine != nil {
		return *d.machine
	}
	return d.Snapshot
}

// TermAt returns the term of an entry, and whether the index is between Base and LastIndex.
func (d *Disk[E]) TermAt(index uint64) (term uint64, isKnown bool) { return d.view.termAt(index) }

// Holds reports whether the log has an entry, or has discarded its index.
func (d *Disk[E]) Holds(entry Position) bool {
	term, isKnown := d.TermAt(entry.Index)
	return entry.Index < d.Base().Index || isKnown && term == entry.Term
}

// Log returns a copy of all entries.
func (d *Disk[E]) Log() []E { return slices.Clone(d.entries) }

// Entries returns a copy of the entries from low to high-1, as far as the log has them.
func (d *Disk[E]) Entries(low, high uint64) []E {
	return slices.Clone(d.entries[d.countBelow(min(low, high)):d.countBelow(high)])
}

// View returns the log as raft-ref sees it.
func (d *Disk[E]) View() LogView[E] { return d.view }

// countBelow returns the number of entries with a lower index.
func (d *Disk[E]) countBelow(index uint64) int {
	first := d.Base().Index + 1
	return int(min(max(index, first)-first, uint64(len(d.entries))))
}

// WithEntries returns the disk with these entries in place of all entries from the first of them.
// It panics at a gap, as a real storage would.
func (d Disk[E]) WithEntries(entries []E) Disk[E] {
	previous := d.LastIndex()
	for i, entry := range entries {
		index := d.view.describe(entry, Members{}).Index
		if index == 0 {
			panic(protocol.AdapterError("DescribeEntry has returned the index 0: number the entries from 1"))
		}
		if index > previous+1 || i > 0 && index <= previous {
			panic(fmt.Sprintf("entry %d is stored directly after entry %d", index, previous))
		}
		previous = index
	}
	first, added := d.view.undiscarded(entries)
	if len(added) == 0 {
		return d
	}
	kept := d.entries[:d.countBelow(first)]
	// If another copy of the Disk uses the places after kept, clipping makes append copy the array.
	if d.used == nil || *d.used != len(kept) {
		kept, d.used = slices.Clip(kept), new(int)
	}
	d.view = d.view.WithEntries(added)
	d.entries = append(kept, added...)
	*d.used = len(d.entries)
	return d
}

// Truncated returns the disk without the entries after index.
func (d Disk[E]) Truncated(index uint64) Disk[E] {
	d.entries, d.view = d.entries[:d.countBelow(index+1)], d.view.Truncated(index)
	return d
}

// WithSnapshot returns the disk with a snapshot in place of the whole log.
func (d Disk[E]) WithSnapshot(snapshot Snapshot) Disk[E] {
	snapshot.Members = snapshot.Members.Sorted()
	d.Snapshot = snapshot
	d.entries, d.used = nil, nil
	d.view = d.view.WithSnapshot(snapshot)
	return d
}

// Compacted returns the disk with a snapshot, and without the entries up to index.
func (d Disk[E]) Compacted(snapshot Snapshot, index uint64) Disk[E] {
	if index > d.LastIndex() {
		panic(fmt.Sprintf("the log is compacted up to entry %d, but ends at %d", index, d.LastIndex()))
	}
	if term, _ := d.TermAt(index); index > d.Base().Index {
		if index == snapshot.Index { // a leader's snapshot may contradict the log
			term = snapshot.Term
		}
		kept := d.entries[d.countBelow(index+1):]
		d = d.WithSnapshot(Snapshot{Index: index, Term: term, Members: d.view.MembersAt(index)}).WithEntries(kept)
	}
	snapshot.Members = snapshot.Members.Sorted()
	d.Snapshot = snapshot
	d.Commit = max(d.Commit, snapshot.Index)
	return d
}

// LogView is a log in raft-ref's form, which stays small for a long log. It is a value.
type LogView[E any] struct {
	base        Position
	baseMembers *protocol.Members
	last        uint64
	// runs has the entries after base. Similar consecutive entries are one run with a Count.
	runs     protocol.Log
	describe func(E, Members) Entry
}

// Base returns the last discarded entry, or zeros.
func (v LogView[E]) Base() Position { return v.base }

// WithSnapshot returns an empty log that begins after a snapshot.
func (v LogView[E]) WithSnapshot(snapshot Snapshot) LogView[E] {
	base := Position{Index: snapshot.Index, Term: snapshot.Term}
	return LogView[E]{base, snapshot.Members.Sorted().reported(), base.Index, protocol.Log{}, v.describe}
}

// Truncated returns the log without the entries after index.
func (v LogView[E]) Truncated(index uint64) LogView[E] {
	v.last = min(max(index, v.base.Index), v.last)
	v.runs = v.runs.Prefix(v.last - v.base.Index)
	return v
}

// WithEntries returns the log with these entries in place of all entries from the first of them.
func (v LogView[E]) WithEntries(entries []E) LogView[E] {
	first, added := v.undiscarded(entries)
	if len(added) == 0 {
		return v
	}
	v = v.Truncated(first - 1)
	members := v.MembersAt(v.last)
	for _, each := range added {
		entry := v.describe(each, members)
		v.last++
		if len(entry.Command) > 0 && entry.Members.isZero() {
			v.runs.AddCommand(entry.Term, entry.Command)
		} else {
			v.runs.Add(entry.Report(&members))
		}
	}
	return v
}

// undiscarded returns the entries after the base, and the index of the first.
func (v LogView[E]) undiscarded(entries []E) (uint64, []E) {
	for i, entry := range entries {
		if index := v.describe(entry, Members{}).Index; index > v.base.Index {
			return index, entries[i:]
		}
	}
	return 0, nil
}

// MembersAt returns the last configuration up to index.
func (v LogView[E]) MembersAt(index uint64) Members {
	members := v.baseMembers
	last := v.base.Index
	for i := range v.runs {
		last += v.runs[i].Count
		if v.runs[i].Members != nil && last <= index {
			members = v.runs[i].Members
		}
	}
	return Members(*members)
}

func (v LogView[E]) termAt(index uint64) (uint64, bool) {
	if index < v.base.Index || index > v.last {
		return 0, false
	}
	term, last := v.base.Term, v.base.Index
	for i := 0; last < index; i++ {
		term = v.runs[i].Term
		last = last + v.runs[i].Count
	}
	return term, true
}

// endsLike reports whether two logs have the same base and last entry, and so are equal (§5.3).
func (v LogView[E]) endsLike(other LogView[E]) bool {
	term, _ := v.termAt(v.last)
	otherTerm, _ := other.termAt(other.last)
	return v.base == other.base && v.last == other.last && term == otherTerm
}

// Report returns the log with a term and a vote, in the protocol's form.
func (v LogView[E]) Report(term, vote uint64, hasMembers bool) protocol.Stored {
	stored := protocol.Stored{CurrentTerm: term, VotedFor: protocol.OptionalID(vote), Log: v.runs,
		SnapshotIndex: v.base.Index, SnapshotTerm: v.base.Term}
	if hasMembers {
		stored.SnapshotMembers = v.baseMembers
	}
	return stored
}

// Report returns the entry in the protocol's form, and moves members past it. A change that keeps
// the members is a no-op.
func (e Entry) Report(members *Members) protocol.Entry {
	reported := protocol.Entry{Term: e.Term}
	if !e.Members.isZero() {
		if next := e.Members.Sorted(); !next.Equal(*members) {
			*members, reported.Members = next, next.reported()
		}
	} else if len(e.Command) > 0 {
		command := string(e.Command)
		reported.Command = &command
	}
	return reported
}
