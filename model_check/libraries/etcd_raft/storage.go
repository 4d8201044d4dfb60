// The simulated disk, and the library's MemoryStorage, which is filled from it at each start.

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

// lastKept returns the index before its entries.
func (u update) lastKept() uint64 {
	if len(u.entries) == 0 {
		return math.MaxUint64
	}
	return get(u.entries[0].Index) - 1
}

// outline is a persistent state in the terms of the protocol. It stays small in a long log.
type outline struct {
	term, vote, commit uint64
	// base is the last discarded entry.
	base        Position
	baseMembers Members
	log         Log
}

// with returns the outline after a write.
func (o outline) with(u update) outline {
	if !raft.IsEmptyHardState(u.hard) {
		o.term, o.vote, o.commit = get(u.hard.Term), get(u.hard.Vote), get(u.hard.Commit)
	}
	if !raft.IsEmptySnap(u.snapshot) {
		o.base, o.baseMembers, o.log = lastIncluded(u.snapshot), machineIn(u.snapshot).members, nil
	}
	if len(u.entries) > 0 {
		_, added := split(u.entries, o.base.Index)
		o.replaceAfter(u.lastKept(), added)
	}
	return o
}

func (o *outline) replaceAfter(index uint64, entries []pbEntry) {
	o.log = o.upTo(index)
	for i, entry := range entries {
		if !isChange(entry) && len(entry.Data) > 0 {
			o.log.AddCommand(get(entry.Term), entry.Data)
		} else {
			described, _ := describeEntries(entries[i:i+1], o.membersAt(math.MaxUint64))
			o.log.Add(described[0])
		}
	}
}

func (o outline) upTo(index uint64) Log { return o.log.Prefix(index - min(index, o.base.Index)) }

// membersAt returns the last configuration up to index.
func (o outline) membersAt(index uint64) Members {
	for _, each := range slices.Backward(o.upTo(index)) {
		if each.Members != nil {
			return *each.Members
		}
	}
	return o.baseMembers
}

// image is the content of a disk. Copies share their entries, so none changes them in place.
type image struct {
	outline
	// snapshot may be ahead of the base.
	snapshot stateMachine
	entries  []pbEntry
}

func firstImage(voters []uint64, base Position) image {
	members, term := Members{Voters: voters}, base.Term
	if base.Index == 0 {
		base.Term = 0
	}
	return image{
		outline:  outline{term: term, commit: base.Index, base: base, baseMembers: members},
		snapshot: stateMachine{base.Index, &pb.ConfState{Voters: voters}, members},
	}
}

// with returns the image after a write.
func (i image) with(u update) image {
	i.outline = i.outline.with(u)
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
func (i image) compacted(index uint64) image {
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
func (i image) load() storage {
	s := storage{raft.NewMemoryStorage(), i.snapshot.conf}
	base := &pb.SnapshotMetadata{Index: set(i.base.Index), Term: set(i.base.Term), ConfState: pass(i.snapshot.conf)}
	hard := &pb.HardState{Term: set(i.term), Vote: set(i.vote), Commit: set(i.commit)}
	s.save(update{pass(hard), pass(&pb.Snapshot{Metadata: pass(base)}), i.entries})
	s.offer(i.snapshot)
	return s
}

// storage knows the first members without a snapshot, so that a log starts empty, as in the paper.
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

// offer makes a state machine the snapshot for followers, unless it is that already.
func (s storage) offer(machine stateMachine) {
	if _, err := s.CreateSnapshot(machine.applied, machine.conf, nil); !errors.Is(err, raft.ErrSnapOutOfDate) {
		check(err)
	}
}

// readBack updates the stable log after a write that has kept the entries up to index.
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
