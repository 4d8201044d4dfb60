// This file does the work that a node hands out: it stores entries, sends messages and applies
// entries. It is part of the adapter, the program through which the checker raft-ref drives etcd's
// Raft library one event at a time.
//
// The library has two interfaces for this work: Ready with Advance, and AsyncStorageWrites, which
// sends messages to an append thread and an apply thread. Here those threads are queues. With a
// slow disk, a write waits for raft-ref's event "persist", and the apply thread for "apply_turn".
// The node goes on taking events meanwhile, so a crash can come before a write is complete.

package main

import (
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// write is a Ready or a MsgStorageAppend that waits for the disk.
type write struct {
	update
	mustSync bool
	// messages are sent to other servers after the write.
	messages []Message
	// ready is passed to Advance after the write. If it is nil, the node gets the responses
	// instead.
	ready     *raft.Ready
	responses []pbMessage
}

// settle does all work that need not wait for "persist" or "apply_turn".
func (s *server) settle() {
	for {
		s.annotateNewMessages(0)
		switch {
		case len(s.writes) > 0 && !(s.hasSlowDisk && s.writes[0].mustSync):
			s.completeWrite()
		case len(s.applyQueue) > 0 && !s.hasSlowDisk:
			s.applyNext()
		case !s.awaitsAdvance() && s.node.HasReady():
			s.takeReady()
		default:
			return
		}
	}
}

// awaitsAdvance reports whether a Ready is still being written, so that the next must not be taken.
func (s *server) awaitsAdvance() bool { return !s.config.AsyncStorageWrites && len(s.writes) > 0 }

// takeReady takes the node's next Ready, and queues its work.
func (s *server) takeReady() {
	ready := s.node.Ready()
	s.noteReadIndexes(ready.ReadStates)
	if s.config.AsyncStorageWrites {
		s.routeAsync(ready.Messages)
	} else {
		s.writes = append(s.writes, write{
			update:   update{ready.HardState, ready.Snapshot, ready.Entries},
			mustSync: ready.MustSync || !raft.IsEmptySnap(ready.Snapshot),
			messages: s.encodeAll(ready.Messages, s.annotations),
			ready:    &ready,
		})
	}
	s.annotations = nil
}

// routeAsync passes messages to the append thread, the apply thread and the network.
func (s *server) routeAsync(messages []pbMessage) {
	for _, m := range messages {
		switch get(m.To) {
		case raft.LocalAppendThread:
			s.enqueue(s.writeFor(m))
		case raft.LocalApplyThread:
			s.applyQueue = append(s.applyQueue, m)
		}
	}
	for _, m := range s.encodeAll(messages, s.annotations) {
		queue := &s.out.Messages
		if s.hasWorkarounds && m.Kind == "RequestVote" && len(s.writes) > 0 {
			// Otherwise the server may lead a term that a crash makes it forget, and lead it again.
			queue = &s.writes[len(s.writes)-1].messages
		}
		*queue = append(*queue, m)
	}
}

// writeFor returns the write that a MsgStorageAppend asks for.
func (s *server) writeFor(m pbMessage) write {
	hard := pass(&pb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit})
	u := update{hard, pass(m.Snapshot), slices.Clip(m.Entries)}
	return write{update: u, mustSync: !u.isEmpty(), messages: s.encodeAll(m.Responses, nil), responses: slices.Clip(m.Responses)}
}

// enqueue passes a write to the append thread. If that is far behind, it syncs once for several
// writes: a group commit.
func (s *server) enqueue(w write) {
	if len(s.writes) < s.maxWrites || !s.writes[len(s.writes)-1].absorb(w) {
		s.writes = append(s.writes, w)
	}
}

// absorb merges the next write into w, and reports whether it could. A write that has a snapshot,
// or replaces entries of w, is not merged.
func (w *write) absorb(next write) bool {
	follows := len(w.entries) == 0 || len(next.entries) == 0 || next.lastKept() == get(w.entries[len(w.entries)-1].Index)
	if !follows || !raft.IsEmptySnap(next.snapshot) {
		return false
	}
	if !raft.IsEmptyHardState(next.hard) {
		w.hard = next.hard
	}
	w.mustSync = w.mustSync || next.mustSync
	w.entries, w.responses = append(w.entries, next.entries...), append(w.responses, next.responses...)
	for _, m := range next.messages {
		if !slices.ContainsFunc(w.messages, func(other Message) bool { return other.Payload == m.Payload }) {
			w.messages = append(w.messages, m)
		}
	}
	return true
}

// completeWrite stores the oldest write, sends the messages that waited for it, and tells the node.
func (s *server) completeWrite() {
	w := s.writes[0]
	s.writes = s.writes[1:]
	if !raft.IsEmptySnap(w.snapshot) {
		s.restore(w.snapshot)
	}
	s.storage.save(w.update)
	s.written = s.written.with(w.update)
	s.readBack(w.lastKept())
	if w.mustSync {
		s.durable = s.written
	}
	s.out.Messages = append(s.out.Messages, w.messages...)
	if w.ready != nil {
		s.apply(w.ready.CommittedEntries)
		s.node.Advance(*w.ready)
	} else {
		s.stepOwn(w.responses)
	}
}

// applyNext lets the apply thread take one MsgStorageApply.
func (s *server) applyNext() {
	m := s.applyQueue[0]
	s.applyQueue = s.applyQueue[1:]
	s.apply(m.Entries)
	s.out.Messages = append(s.out.Messages, s.encodeAll(m.Responses, nil)...)
	s.stepOwn(m.Responses)
}

// stepOwn delivers those responses of a thread that are for this server.
func (s *server) stepOwn(responses []pbMessage) {
	for _, m := range responses {
		if get(m.To) == s.config.ID {
			checkStep(s.node.Step(m))
		}
	}
}
