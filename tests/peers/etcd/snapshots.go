// Snapshots. The library sends and restores them; when to take one is left to its users.
package main

import (
	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

func (s *server) applied() uint64 {
	return s.node.BasicStatus().Applied
}

// unwrittenSnapshot returns a leader's snapshot that is not on the disk yet, or an empty one.
func (s *server) unwrittenSnapshot() raftpb.Snapshot {
	if snapshot := s.private("raftLog", "unstable", "snapshot").(*raftpb.Snapshot); snapshot != nil {
		return *snapshot
	}
	return raftpb.Snapshot{}
}

// compact discards the entries up to index, if they are applied. As in etcd's server, the snapshot
// covers all applied entries, so it may be ahead of the log's base.
func (s *server) compact(index uint64) error {
	if index > s.applied() {
		return nil
	}
	conf, log := s.confState(), s.log()
	_, err := s.disk.CreateSnapshot(s.applied(), &conf, nil)
	if err != nil && err != raft.ErrSnapOutOfDate {
		return err
	}
	s.disk.base = lastMembers(log[:index-log[0].Index+1]...)
	return s.disk.Compact(index)
}

// abandonSnapshots reports that all unanswered snapshots were lost, so that they are sent again.
func (s *server) abandonSnapshots() {
	for peer := range s.node.Status().Progress {
		s.node.ReportSnapshot(peer, raft.SnapshotFailure)
	}
}
