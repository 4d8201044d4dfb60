// The simulated disk, and the library's MemoryStorage, which is filled from it at each start.

package main

import (
	"errors"
	"math"
	"slices"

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

// image is the content of a disk. Copies share their entries, so none changes them in place.
type image struct {
	term, vote, commit uint64
	snapshot           stateMachine
	// base is the last discarded entry. The snapshot may be ahead of it.
	base        Position
	baseMembers Members
	entries     []pbEntry
}

func emptyImage(voters []uint64) image {
	members := Members{Voters: voters}
	return image{snapshot: stateMachine{conf: &pb.ConfState{Voters: voters}, members: members}, baseMembers: members}
}

// with returns the image after a write.
func (i image) with(u update) image {
	if !raft.IsEmptyHardState(u.hard) {
		i.term, i.vote, i.commit = get(u.hard.Term), get(u.hard.Vote), get(u.hard.Commit)
	}
	if !raft.IsEmptySnap(u.snapshot) {
		i.snapshot = machineIn(u.snapshot)
		i.base, i.baseMembers, i.entries = lastIncluded(u.snapshot), i.snapshot.members, nil
	}
	if len(u.entries) > 0 {
		kept, _ := split(i.entries, get(u.entries[0].Index)-1)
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
	}
	return i
}

// membersAt returns the last configuration up to index.
func (i image) membersAt(index uint64) Members {
	entries, _ := split(i.entries, index)
	_, members := describeEntries(entries, i.baseMembers)
	return members
}

// split returns the entries up to index, and those after it.
func split(entries []pbEntry, index uint64) (upTo, after []pbEntry) {
	count := 0
	for count < len(entries) && get(entries[count].Index) <= index {
		count++
	}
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

// log returns the last discarded entry, and all later ones.
func (s storage) log() (base Position, entries []pbEntry) {
	first, last := must(s.FirstIndex()), must(s.LastIndex())
	if first <= last {
		entries = must(s.Entries(first, last+1, math.MaxUint64))
	}
	return Position{first - 1, must(s.Term(first - 1))}, entries
}
