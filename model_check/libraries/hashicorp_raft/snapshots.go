// This file implements raft.SnapshotStore on a simulated disk, for the harness, the program that
// runs a cluster of hashicorp/raft under random faults in virtual time.
//
// Calls go through enter or write, which may pause or crash the server. Each snapshot is checked
// against the committed log when it is stored. A life is one server from a start to its next crash.

package main

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/hashicorp/raft"
)

// A snapshotStore behaves as FileSnapshotStore does: a snapshot exists once its sink is closed, and
// the list is ordered by term, index and age.
type snapshotStore struct{ node *life }

// A snapshot is a stored snapshot, and also the raft.SnapshotSink through which it is written.
type snapshot struct {
	node     *life
	meta     raft.SnapshotMeta
	data     []byte
	isClosed bool
	isLocal  bool // taken from the server's own state machine, and not received from a leader
}

func (s snapshotStore) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	sink := &snapshot{node: s.node, meta: raft.SnapshotMeta{
		Version: version, Index: index, Term: term, Configuration: members.Clone(), ConfigurationIndex: membersIndex,
	}}
	s.node.write(func() {
		lastItem++
		sink.meta.ID = fmt.Sprint(lastItem)
	})
	return sink, nil
}

func (s snapshotStore) List() (list []*raft.SnapshotMeta, _ error) {
	s.node.enter(0, func() {
		for _, stored := range s.node.disk.snapshots {
			list = append(list, stored.metadata())
		}
	})
	return list, nil
}

func (s snapshotStore) Open(id string) (meta *raft.SnapshotMeta, data io.ReadCloser, err error) {
	s.node.enter(0, func() {
		for _, stored := range s.node.disk.snapshots {
			if stored.meta.ID == id {
				meta, data = stored.metadata(), io.NopCloser(bytes.NewReader(stored.data))
			}
		}
	})
	if meta == nil {
		return nil, nil, fmt.Errorf("there is no snapshot %q", id)
	}
	return meta, data, nil
}

// metadata returns a copy of the snapshot's metadata, with its size.
func (s *snapshot) metadata() *raft.SnapshotMeta {
	meta := s.meta
	meta.Configuration, meta.Size = meta.Configuration.Clone(), int64(len(s.data))
	return &meta
}

func (s *snapshot) ID() string { return s.meta.ID }

func (s *snapshot) Write(data []byte) (int, error) {
	s.data = append(s.data, data...)
	return len(data), nil
}

func (s *snapshot) Cancel() error {
	s.isClosed = true
	return nil
}

// Close checks the snapshot and makes it durable, unless an injected error strikes.
func (s *snapshot) Close() (err error) {
	if s.isClosed {
		return nil
	}
	s.isClosed = true
	node, d := s.node, s.node.disk
	node.write(func() {
		if node.fails("a snapshot", false) {
			err = errDiskFull
			return
		}
		noteCondition("snapshot")
		node.remember("snapshot", "stores a snapshot up to %v", position{s.meta.Index, s.meta.Term})
		node.checkSnapshot(s)
		d.snapshots = slices.Insert(d.snapshots, 0, s)
		slices.SortStableFunc(d.snapshots, func(a, b *snapshot) int {
			return cmp.Or(cmp.Compare(b.meta.Term, a.meta.Term), cmp.Compare(b.meta.Index, a.meta.Index))
		})
	})
	return err
}
