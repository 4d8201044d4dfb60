// A server: the application around etcd's Raft.
package main

import (
	"io"
	"log"
	"math"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// cancelled is the ID of the changes that the application refuses when they are committed.
const cancelled = 1

type server struct {
	id      uint64
	cluster *cluster
	disk    *raft.MemoryStorage
	node    *raft.RawNode
	stored  *raft.Ready // on the disk, and not yet applied
	applied uint64
	members pb.ConfState
}

// start starts the server from its disk. It applies the entries after its snapshot again.
func (s *server) start() {
	snapshot, err := s.disk.Snapshot()
	must(err)
	s.stored, s.applied, s.members = nil, snapshot.Metadata.Index, snapshot.Metadata.ConfState
	s.node, err = raft.NewRawNode(&raft.Config{
		ID: s.id, Storage: s.disk, ElectionTick: math.MaxInt32, HeartbeatTick: 1,
		MaxSizePerMsg: 100, MaxInflightMsgs: 8,
		PreVote: s.cluster.preVote, StepDownOnRemoval: s.cluster.stepDown,
		Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}, TraceLogger: s.cluster,
	})
	must(err)
}

// work stores a Ready, or applies the one that is stored. It tells whether there was any.
func (s *server) work() bool {
	if s.stored != nil {
		for _, entry := range s.stored.CommittedEntries {
			s.apply(entry)
		}
		s.node.Advance(*s.stored)
		s.stored = nil
		return true
	}
	if !s.node.HasReady() {
		return false
	}
	ready := s.node.Ready()
	if !raft.IsEmptySnap(ready.Snapshot) {
		must(s.disk.ApplySnapshot(ready.Snapshot))
		s.applied, s.members = ready.Snapshot.Metadata.Index, ready.Snapshot.Metadata.ConfState
	}
	if !raft.IsEmptyHardState(ready.HardState) {
		must(s.disk.SetHardState(ready.HardState))
	}
	must(s.disk.Append(ready.Entries))
	s.cluster.inFlight = append(s.cluster.inFlight, ready.Messages...)
	s.stored = &ready
	return true
}

func (s *server) apply(entry pb.Entry) {
	s.applied = entry.Index
	switch entry.Type {
	case pb.EntryConfChange:
		var change pb.ConfChange
		must(change.Unmarshal(entry.Data))
		if change.ID == cancelled {
			change.NodeID = raft.None
		}
		s.members = *s.node.ApplyConfChange(change)
	case pb.EntryConfChangeV2:
		var change pb.ConfChangeV2
		must(change.Unmarshal(entry.Data))
		s.members = *s.node.ApplyConfChange(change)
	}
}

func (s *server) compact() {
	if _, err := s.disk.CreateSnapshot(s.applied, &s.members, nil); err == nil {
		must(s.disk.Compact(s.applied))
	}
}
