// The snapshots of a server. The library's own store in memory lists a snapshot before it is written.
package main

import (
	"bytes"
	"fmt"
	"io"
	"sync"

	"github.com/hashicorp/raft"
)

// snapshots is the part of a disk that keeps them.
type snapshots struct {
	sync.Mutex
	latest raft.SnapshotMeta // its index is 0 if there is none
	byID   map[string]*snapshotSink
}

// snapshotStore shows the latest snapshot.
type snapshotStore struct {
	*snapshots
	observer *observer
}

// Create begins a snapshot: one of the server itself, or one that a leader sends.
func (s snapshotStore) Create(version raft.SnapshotVersion, index, term uint64,
	members raft.Configuration, membersIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	return &snapshotSink{store: s, meta: raft.SnapshotMeta{
		Version: version, ID: fmt.Sprint(index), Index: index, Term: term,
		Configuration: members, ConfigurationIndex: membersIndex,
	}}, nil
}

// List returns the latest snapshot, if there is one.
func (s *snapshots) List() ([]*raft.SnapshotMeta, error) {
	s.Lock()
	defer s.Unlock()
	if latest := s.latest; latest.Index > 0 {
		return []*raft.SnapshotMeta{&latest}, nil
	}
	return nil, nil
}

// Open returns a snapshot that was written.
func (s *snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.Lock()
	defer s.Unlock()
	stored := s.byID[id]
	return &stored.meta, io.NopCloser(bytes.NewReader(stored.Bytes())), nil
}

type snapshotSink struct {
	bytes.Buffer
	meta  raft.SnapshotMeta
	store snapshotStore
}

func (s *snapshotSink) ID() string    { return s.meta.ID }
func (s *snapshotSink) Cancel() error { return nil }

// Close stores the snapshot.
func (s *snapshotSink) Close() error {
	s.store.Lock()
	defer s.store.Unlock()
	s.meta.Size = int64(s.Len())
	s.store.byID[s.meta.ID] = s
	if s.meta.Index > s.store.latest.Index {
		s.store.latest = s.meta
		s.store.observer.storesSnapshot(s.meta)
	}
	return nil
}
