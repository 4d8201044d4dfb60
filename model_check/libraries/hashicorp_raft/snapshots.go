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
type snapshotStore struct{ own *life }

// A snapshot is also its own sink.
type snapshot struct {
	own      *life
	meta     raft.SnapshotMeta
	data     []byte
	isClosed bool
	isLocal  bool // taken from its own state machine
}

func (s snapshotStore) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	sink := &snapshot{own: s.own, meta: raft.SnapshotMeta{
		Version: version, Index: index, Term: term, Configuration: members.Clone(), ConfigurationIndex: membersIndex,
	}}
	s.own.write(func() {
		lastItem++
		sink.meta.ID = fmt.Sprint(lastItem)
	})
	return sink, nil
}

func (s snapshotStore) List() (list []*raft.SnapshotMeta, _ error) {
	s.own.enter(0, func() {
		for _, each := range s.own.disk.snapshots {
			list = append(list, each.described())
		}
	})
	return list, nil
}

func (s snapshotStore) Open(id string) (meta *raft.SnapshotMeta, data io.ReadCloser, err error) {
	s.own.enter(0, func() {
		for _, each := range s.own.disk.snapshots {
			if each.meta.ID == id {
				meta, data = each.described(), io.NopCloser(bytes.NewReader(each.data))
			}
		}
	})
	if meta == nil {
		return nil, nil, fmt.Errorf("there is no snapshot %q", id)
	}
	return meta, data, nil
}

func (s *snapshot) described() *raft.SnapshotMeta {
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

func (s *snapshot) Close() (err error) {
	if s.isClosed {
		return nil
	}
	s.isClosed = true
	own, d := s.own, s.own.disk
	own.write(func() {
		if own.fails("a snapshot", false) {
			err = errDiskFull
			return
		}
		meet("snapshot")
		own.remember("snapshot", "stores a snapshot up to %v", position{s.meta.Index, s.meta.Term})
		own.checkSnapshot(s)
		d.snapshots = slices.Insert(d.snapshots, 0, s)
		slices.SortStableFunc(d.snapshots, func(a, b *snapshot) int {
			return cmp.Or(cmp.Compare(b.meta.Term, a.meta.Term), cmp.Compare(b.meta.Index, a.meta.Index))
		})
	})
	return err
}
