// This file simulates the disk for the adapter, the program through which the checker raft-ref
// drives etcd's Raft library one event at a time.
//
// The node reads from the library's MemoryStorage, which a crash loses. Each write also goes to a
// diskImage, from which a restart fills a new MemoryStorage.

package main

import (
	"errors"
	"math"
	"sort"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"raftref/kit"
)

// update is the content of one write. Each part may be empty.
type update struct {
	hard     pbHardState
	snapshot pbSnapshot
	entries  []pbEntry
}

func (u update) isEmpty() bool {
	return raft.IsEmptyHardState(u.hard) && raft.IsEmptySnap(u.snapshot) && len(u.entries) == 0
}

// lastKept returns the last index that the update leaves unchanged: the index before its first
// entry, or the largest index if it has no entries.
func (u update) lastKept() uint64 {
	if len(u.entries) == 0 {
		return math.MaxUint64
	}
	return get(u.entries[0].Index) - 1
}

// logAfter returns a log after the update.
func (u update) logAfter(log logView) logView {
	if !raft.IsEmptySnap(u.snapshot) {
		log = log.WithSnapshot(u.base())
	}
	return log.WithEntries(u.entries)
}

// base returns the update's snapshot in the kit's form.
func (u update) base() kit.Snapshot {
	last := lastIncluded(u.snapshot)
	return kit.Snapshot{Index: last.Index, Term: last.Term, Members: machineIn(u.snapshot).members}
}

// A diskImage is the content of a disk.
type diskImage struct {
	kit.Disk[pbEntry]
	// snapshot is the stored state machine. It may be ahead of the base.
	snapshot stateMachine
}

// initialImage returns the disk of a new server, whose log begins after base.
func initialImage(voters []uint64, base Position) diskImage {
	members := Members{Voters: voters}
	disk := kit.NewDisk(kit.Snapshot{Index: base.Index, Term: choose(base.Index > 0, base.Term, 0), Members: members}, describeEntry)
	disk.Term = base.Term
	return diskImage{disk, stateMachine{base.Index, &pb.ConfState{Voters: voters}, members}}
}

// with returns the image after a write.
func (i diskImage) with(u update) diskImage {
	if !raft.IsEmptyHardState(u.hard) {
		i.Term, i.Vote, i.Commit = get(u.hard.Term), get(u.hard.Vote), get(u.hard.Commit)
	}
	if !raft.IsEmptySnap(u.snapshot) {
		i.Disk, i.snapshot = i.WithSnapshot(u.base()), machineIn(u.snapshot)
	}
	i.Disk = i.WithEntries(u.entries)
	return i
}

// split returns the entries up to index, and those after it.
func split(entries []pbEntry, index uint64) (upTo, after []pbEntry) {
	count := sort.Search(len(entries), func(i int) bool { return get(entries[i].Index) > index })
	return entries[:count], entries[count:]
}

// load returns a new storage with the content of the image.
func (i diskImage) load() storage {
	s := storage{raft.NewMemoryStorage(), i.snapshot.conf}
	base := &pb.SnapshotMetadata{Index: set(i.Base().Index), Term: set(i.Base().Term), ConfState: pass(i.snapshot.conf)}
	hard := &pb.HardState{Term: set(i.Term), Vote: set(i.Vote), Commit: set(i.Commit)}
	s.save(update{pass(hard), pass(&pb.Snapshot{Metadata: pass(base)}), i.Log()})
	s.createSnapshot(i.snapshot)
	return s
}

// storage is a MemoryStorage that knows the initial members without a snapshot, so that a log
// starts empty, as in the paper.
type storage struct {
	*raft.MemoryStorage
	initial *pb.ConfState
}

func (s storage) InitialState() (pbHardState, pbConfState, error) {
	hard, conf, err := s.MemoryStorage.InitialState()
	if !s.isCompacted() {
		conf = pass(s.initial)
	}
	return hard, conf, err
}

func (s storage) isCompacted() bool { return kit.Must(s.FirstIndex()) > 1 }

func (s storage) save(u update) {
	if !raft.IsEmptySnap(u.snapshot) {
		kit.Check(s.ApplySnapshot(u.snapshot))
	}
	kit.Check(s.Append(u.entries))
	if !raft.IsEmptyHardState(u.hard) {
		kit.Check(s.SetHardState(u.hard))
	}
}

// createSnapshot stores a state machine as the snapshot for followers, unless the stored snapshot
// is at least as recent.
func (s storage) createSnapshot(machine stateMachine) {
	if _, err := s.CreateSnapshot(machine.applied, machine.conf, nil); !errors.Is(err, raft.ErrSnapOutOfDate) {
		kit.Check(err)
	}
}

// readBack copies the entries after index from the MemoryStorage to s.stable, so that raft-ref sees
// the log that the library has really stored.
func (s *server) readBack(index uint64) {
	base, last := kit.Must(s.storage.FirstIndex())-1, kit.Must(s.storage.LastIndex())
	first := Position{Index: base, Term: kit.Must(s.storage.Term(base))}
	// The start of the log has moved, so all of it is read again.
	if index <= base || first != s.stable.Base() {
		written := s.written.View()
		index, s.stable = base, written.WithSnapshot(kit.Snapshot{Index: base, Term: first.Term, Members: written.MembersAt(0)})
	}
	var entries []pbEntry
	if index < last {
		entries = kit.Must(s.storage.Entries(index+1, last+1, math.MaxUint64))
	}
	s.stable = s.stable.Truncated(min(index, last)).WithEntries(entries)
}
