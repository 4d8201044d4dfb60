// This file gives access, by reflection, to unexported fields of the RawNode of etcd's Raft
// library. The adapter, through which the checker raft-ref drives that library, needs them to
// report the node's log and queued messages, and to fire a chosen timer. It writes only the timers'
// counters, and the channel that marks a Node as stopped.

package main

import (
	"fmt"
	"reflect"
	"strings"
	"unsafe"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

var (
	electionField   = field[int]{path: "raft.electionElapsed"}
	heartbeatField  = field[int]{path: "raft.heartbeatElapsed"}
	messagesField   = field[[]pbMessage]{path: "raft.msgs"}
	responsesField  = field[[]pbMessage]{path: "raft.msgsAfterAppend"}
	snapshotField   = field[*pb.Snapshot]{path: "raft.raftLog.unstable.snapshot"}
	entriesField    = field[[]pbEntry]{path: "raft.raftLog.unstable.entries"}
	oldTrackerField = field[tracker.ProgressTracker]{path: "raft.prs"}
	trackerField    = field[tracker.ProgressTracker]{path: "raft.trk"}
	readsField      = field[[]raft.ReadState]{path: "raft.readStates"}

	rawNodeField = field[*raft.RawNode]{path: "rn"}
	doneField    = field[chan struct{}]{path: "done"}
)

func (s *server) electionElapsed() *int { return electionField.in(s.raw) }

func (s *server) heartbeatElapsed() *int { return heartbeatField.in(s.raw) }

// unsent returns the messages that the node has queued for its next Ready, apart from
// unsentResponses.
func (s *server) unsent() []pbMessage { return *messagesField.in(s.raw) }

// unsentResponses returns the queued votes and acknowledgements, which must wait for a write.
func (s *server) unsentResponses() []pbMessage {
	if isBefore36 {
		return nil
	}
	return *responsesField.in(s.raw)
}

// unstable returns the part of the log that the node does not know to be written.
func (s *server) unstable() update {
	return update{
		snapshot: pass(*snapshotField.in(s.raw)),
		entries:  *entriesField.in(s.raw),
	}
}

// members returns the configuration that the node uses for its quorums.
func (s *server) members() Members {
	t := s.tracker()
	return Members{idsIn(t.Voters[0]), idsIn(t.Voters[1]), idsIn(t.Learners, t.LearnersNext)}
}

func (s *server) tracker() *tracker.ProgressTracker {
	if isBefore36 {
		return oldTrackerField.in(s.raw)
	}
	return trackerField.in(s.raw)
}

// unreturnedReads returns the read indexes that the node has queued for its next Ready.
func (s *server) unreturnedReads() []raft.ReadState {
	return *readsField.in(s.raw)
}

// A field is a field of a RawNode or a Node, at a path such as "raft.msgs".
type field[T any] struct {
	path string
	// offsets lead to the field, with a pointer to follow between each two. The first use finds them.
	offsets []uintptr
}

// in returns the address of the field in a node.
func (f *field[T]) in(node any) *T {
	if f.offsets == nil {
		f.offsets = findField(reflect.TypeOf(node).Elem(), f.path, reflect.TypeFor[T]())
	}
	address := unsafe.Add(reflect.ValueOf(node).UnsafePointer(), f.offsets[0])
	for _, offset := range f.offsets[1:] {
		address = unsafe.Add(*(*unsafe.Pointer)(address), offset)
	}
	return (*T)(address)
}

// findField resolves a dotted path to offsets. It panics with an AdapterError if the field is missing
// or has another type.
func findField(within reflect.Type, path string, wanted reflect.Type) []uintptr {
	missing := AdapterError(fmt.Sprintf(
		"this version of the library has no field %s.%s of type %v: adapt private.go in your copy of "+
			"the adapter, which `raft-ref adapter new --library etcd-raft DIR` writes", within.Name(), path, wanted))
	offsets := []uintptr{0}
	followPointer := func() {
		if within.Kind() == reflect.Pointer {
			offsets, within = append(offsets, 0), within.Elem()
		}
	}
	for _, name := range strings.Split(path, ".") {
		if followPointer(); within.Kind() != reflect.Struct {
			panic(missing)
		}
		found, exists := within.FieldByName(name)
		if !exists {
			panic(missing)
		}
		for _, i := range found.Index { // several, if it belongs to an embedded struct
			followPointer()
			offsets[len(offsets)-1] += within.Field(i).Offset
			within = within.Field(i).Type
		}
	}
	if within != wanted {
		panic(missing)
	}
	return offsets
}
