// This file gives access, by reflection, to unexported fields of the RawNode of etcd's Raft
// library. The adapter, through which the checker raft-ref drives that library, needs them to
// report the node's log and queued messages, and to fire a chosen timer. It writes only the timers'
// counters, and the channel that marks a Node as stopped.

package main

import (
	"fmt"
	"reflect"
	"strings"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

func (s *server) electionElapsed() *int { return private[int](s.raw, "raft.electionElapsed") }

func (s *server) heartbeatElapsed() *int { return private[int](s.raw, "raft.heartbeatElapsed") }

// unsent returns the messages that the node has queued for its next Ready, apart from
// unsentResponses.
func (s *server) unsent() []pbMessage { return *private[[]pbMessage](s.raw, "raft.msgs") }

// unsentResponses returns the queued votes and acknowledgements, which must wait for a write.
func (s *server) unsentResponses() []pbMessage {
	if isBefore36 {
		return nil
	}
	return *private[[]pbMessage](s.raw, "raft.msgsAfterAppend")
}

// unstable returns the part of the log that the node does not know to be written.
func (s *server) unstable() update {
	return update{
		snapshot: pass(*private[*pb.Snapshot](s.raw, "raft.raftLog.unstable.snapshot")),
		entries:  *private[[]pbEntry](s.raw, "raft.raftLog.unstable.entries"),
	}
}

// confState returns the configuration that the node uses for its quorums.
func (s *server) confState() *pb.ConfState { return pointer(s.tracker().ConfState()) }

func (s *server) tracker() *tracker.ProgressTracker {
	if isBefore36 {
		return private[tracker.ProgressTracker](s.raw, "raft.prs")
	}
	return private[tracker.ProgressTracker](s.raw, "raft.trk")
}

// unreturnedReads returns the read indexes that the node has queued for its next Ready.
func (s *server) unreturnedReads() []raft.ReadState {
	return *private[[]raft.ReadState](s.raw, "raft.readStates")
}

// fieldIndexes caches the result of findField for each path.
var fieldIndexes = map[string][]int{}

// private returns the address of a RawNode's or Node's field at a path such as "raft.msgs".
func private[T any](owner any, path string) *T {
	node := reflect.ValueOf(owner).Elem()
	indexes, isKnown := fieldIndexes[path]
	if !isKnown {
		indexes = findField(node.Type(), path, reflect.TypeFor[T]())
		fieldIndexes[path] = indexes
	}
	return (*T)(node.FieldByIndex(indexes).Addr().UnsafePointer())
}

// findField resolves a dotted path to the indexes that FieldByIndex takes. It panics with an
// AdapterError if the field is missing or has another type.
func findField(within reflect.Type, path string, wanted reflect.Type) (indexes []int) {
	missing := AdapterError(fmt.Sprintf(
		"this version of the library has no field %s.%s of type %v: adapt private.go", within.Name(), path, wanted))
	for _, name := range strings.Split(path, ".") {
		if within.Kind() == reflect.Pointer {
			within = within.Elem()
		}
		if within.Kind() != reflect.Struct {
			panic(missing)
		}
		field, exists := within.FieldByName(name)
		if !exists {
			panic(missing)
		}
		indexes, within = append(indexes, field.Index...), field.Type
	}
	if within != wanted {
		panic(missing)
	}
	return indexes
}
