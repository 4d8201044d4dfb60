// This file gives access, by reflection, to unexported fields of the RawNode of etcd's Raft
// library. The adapter, through which the checker raft-ref drives that library, needs them to
// report the node's log and queued messages, and to fire a chosen timer. It writes only the timers'
// counters, and the channel that marks a Node as stopped.

package main

import (
	"fmt"
	"reflect"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"raftref/kit"
)

var (
	electionField   = kit.Field[int]("raft.electionElapsed")
	heartbeatField  = kit.Field[int]("raft.heartbeatElapsed")
	timeoutField    = kit.Field[int]("raft.randomizedElectionTimeout")
	messagesField   = kit.Field[[]pbMessage]("raft.msgs")
	responsesField  = kit.Field[[]pbMessage]("raft.msgsAfterAppend")
	snapshotField   = kit.Field[*pb.Snapshot]("raft.raftLog.unstable.snapshot")
	entriesField    = kit.Field[[]pbEntry]("raft.raftLog.unstable.entries")
	oldTrackerField = kit.Field[tracker.ProgressTracker]("raft.prs")
	trackerField    = kit.Field[tracker.ProgressTracker]("raft.trk")
	readsField      = kit.Field[[]raft.ReadState]("raft.readStates")

	rawNodeField = kit.Field[*raft.RawNode]("rn")
	doneField    = kit.Field[chan struct{}]("done")
)

func (s *server) electionElapsed() *int { return electionField(s.raw) }

func (s *server) heartbeatElapsed() *int { return heartbeatField(s.raw) }

// unsent returns the messages that the node has queued for its next Ready, apart from
// unsentResponses.
func (s *server) unsent() []pbMessage { return *messagesField(s.raw) }

// unsentResponses returns the queued votes and acknowledgements, which must wait for a write.
func (s *server) unsentResponses() []pbMessage {
	if isBefore36 {
		return nil
	}
	return *responsesField(s.raw)
}

// unstable returns the part of the log that the node does not know to be written.
func (s *server) unstable() update {
	return update{
		snapshot: pass(*snapshotField(s.raw)),
		entries:  *entriesField(s.raw),
	}
}

// members returns the configuration that the node uses for its quorums.
func (s *server) members() Members {
	t := s.tracker()
	// Voters[1] is the outgoing half of a joint configuration.
	return Members{Voters: kit.IDs(t.Voters[0]), Outgoing: kit.IDs(t.Voters[1]), Learners: kit.IDs(t.Learners, t.LearnersNext)}
}

func (s *server) tracker() *tracker.ProgressTracker {
	if isBefore36 {
		return oldTrackerField(s.raw)
	}
	return trackerField(s.raw)
}

// unreturnedReads returns the read indexes that the node has queued for its next Ready.
func (s *server) unreturnedReads() []raft.ReadState {
	return *readsField(s.raw)
}

func init() {
	kit.MissingField = func(owner reflect.Type, path string, wanted reflect.Type) AdapterError {
		return AdapterError(fmt.Sprintf(
			"this version of the library has no field %s.%s of type %v: adapt private.go in your copy of "+
				"the adapter, which `raft-ref adapter new --library etcd-raft DIR` writes", owner.Elem().Name(), path, wanted))
	}
}
