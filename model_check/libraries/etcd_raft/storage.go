// This file simulates the disk for the adapter, the program through which the checker raft-ref
// drives etcd's Raft library one event at a time.
//
// The node reads from the library's MemoryStorage, which a crash loses. Each write also goes to a
// diskImage, from which a restart fills a new MemoryStorage. A storedState is the same content in
// the form that is reported to raft-ref.

package main

import (
	"errors"
	"math"
	"slices"
	"sort"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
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

// A storedState is a server's persistent state in raft-ref's form. That form is compressed, so it
// stays small for a long log.
type storedState struct {
	term, vote, commit uint64
	// base is the last discarded entry.
	base        Position
	baseMembers Members
	log         Log
}

// with returns the state after a write.
func (s storedState) with(u update) storedState {
	if !raft.IsEmptyHardState(u.hard) {
		s.term, s.vote, s.commit = get(u.hard.Term), get(u.hard.Vote), get(u.hard.Commit)
	}
	if !raft.IsEmptySnap(u.snapshot) {
		s.base, s.baseMembers, s.log = lastIncluded(u.snapshot), machineIn(u.snapshot).members, nil
	}
	if len(u.entries) > 0 {
		_, added := split(u.entries, s.base.Index)
		s.replaceAfter(u.lastKept(), added)
	}
	return s
}

// replaceAfter replaces the part of the log after index with entries.
func (s *storedState) replaceAfter(index uint64, entries []pbEntry) {
	s.log = s.upTo(index)
	for i, entry := range entries {
		if !isChange(entry) && len(entry.Data) > 0 {
			s.log.AddCommand(get(entry.Term), entry.Data)
		} else {
			described, _ := describeEntries(entries[i:i+1], s.membersAt(math.MaxUint64))
			s.log.Add(described[0])
		}
	}
}

func (s storedState) upTo(index uint64) Log { return s.log.Prefix(index - min(index, s.base.Index)) }

// membersAt returns the last configuration up to index.
func (s storedState) membersAt(index uint64) Members {
	members, last := s.baseMembers, s.base.Index
	for _, entries := range s.log {
		if last += entries.Count; entries.Members != nil && last <= index {
			members = *entries.Members
		}
	}
	return members
}

// A diskImage is the content of a disk. Copies share their entries, which must not be changed in
// place.
type diskImage struct {
	storedState
	// snapshot is the stored state machine. It may be ahead of the base.
	snapshot stateMachine
	entries  []pbEntry
}

// initialImage returns the disk of a new server, whose log begins after base.
func initialImage(voters []uint64, base Position) diskImage {
	members, term := Members{Voters: voters}, base.Term
	if base.Index == 0 {
		base.Term = 0
	}
	return diskImage{
		storedState: storedState{term: term, commit: base.Index, base: base, baseMembers: members},
		snapshot:    stateMachine{base.Index, &pb.ConfState{Voters: voters}, members},
	}
}

// with returns the image after a write.
func (i diskImage) with(u update) diskImage {
	i.storedState = i.storedState.with(u)
	if !raft.IsEmptySnap(u.snapshot) {
		i.snapshot, i.entries = machineIn(u.snapshot), nil
	}
	if len(u.entries) > 0 {
		kept, _ := split(i.entries, u.lastKept())
		_, added := split(u.entries, i.base.Index)
		i.entries = slices.Concat(kept, added)
	}
	return i
}

// compacted returns the image without the entries up to index.
func (i diskImage) compacted(index uint64) diskImage {
	if discarded, kept := split(i.entries, index); len(discarded) > 0 {
		i.baseMembers = i.membersAt(index)
		i.base, i.entries = Position{index, get(discarded[len(discarded)-1].Term)}, kept
		i.replaceAfter(index, kept)
	}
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
	base := &pb.SnapshotMetadata{Index: set(i.base.Index), Term: set(i.base.Term), ConfState: pass(i.snapshot.conf)}
	hard := &pb.HardState{Term: set(i.term), Vote: set(i.vote), Commit: set(i.commit)}
	s.save(update{pass(hard), pass(&pb.Snapshot{Metadata: pass(base)}), i.entries})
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

func (s storage) isCompacted() bool { return must(s.FirstIndex()) > 1 }

func (s storage) save(u update) {
	if !raft.IsEmptySnap(u.snapshot) {
		check(s.ApplySnapshot(u.snapshot))
	}
	check(s.Append(u.entries))
	if !raft.IsEmptyHardState(u.hard) {
		check(s.SetHardState(u.hard))
	}
}

// createSnapshot stores a state machine as the snapshot for followers, unless the stored snapshot
// is at least as recent.
func (s storage) createSnapshot(machine stateMachine) {
	if _, err := s.CreateSnapshot(machine.applied, machine.conf, nil); !errors.Is(err, raft.ErrSnapOutOfDate) {
		check(err)
	}
}

// readBack copies the entries after index from the MemoryStorage to s.stable, so that raft-ref sees
// the log that the library has really stored.
func (s *server) readBack(index uint64) {
	base, last := must(s.storage.FirstIndex())-1, must(s.storage.LastIndex())
	if index < base || base != s.stable.base.Index {
		index = base
	}
	var entries []pbEntry
	if index < last {
		entries = must(s.storage.Entries(index+1, last+1, math.MaxUint64))
	}
	s.stable.base, s.stable.baseMembers = Position{base, must(s.storage.Term(base))}, s.written.baseMembers
	s.stable.replaceAfter(min(index, last), entries)
}
