// The library's two ways to hand out work: Ready with Advance, and AsyncStorageWrites.
// In both, the node goes on taking events while a write is outstanding.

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
	// messages leave after the write.
	messages []Message
	// After it, the node gets either Advance for ready, or the responses.
	ready     *raft.Ready
	responses []pbMessage
}

// settle does all work that need not wait for "persist" or "apply_turn".
func (s *server) settle() {
	for {
		s.stampNewMessages(0)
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

func (s *server) awaitsAdvance() bool { return !s.config.AsyncStorageWrites && len(s.writes) > 0 }

func (s *server) takeReady() {
	ready := s.node.Ready()
	s.noteReadIndexes(ready.ReadStates)
	if s.config.AsyncStorageWrites {
		s.routeAsync(ready.Messages)
	} else {
		s.writes = append(s.writes, write{
			update:   update{ready.HardState, ready.Snapshot, ready.Entries},
			mustSync: ready.MustSync || !raft.IsEmptySnap(ready.Snapshot),
			messages: s.encodeAll(ready.Messages, s.stamps),
			ready:    &ready,
		})
	}
	s.stamps = nil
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
	for _, m := range s.encodeAll(messages, s.stamps) {
		queue := &s.out.Messages
		if s.hasWorkarounds && m.Kind == "RequestVote" && len(s.writes) > 0 {
			// Otherwise the server may lead a term that a crash makes it forget, and lead it again.
			queue = &s.writes[len(s.writes)-1].messages
		}
		*queue = append(*queue, m)
	}
}

// writeFor reads a MsgStorageAppend.
func (s *server) writeFor(m pbMessage) write {
	hard := pass(&pb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit})
	u := update{hard, pass(m.Snapshot), slices.Clip(m.Entries)}
	return write{update: u, mustSync: !u.isEmpty(), messages: s.encodeAll(m.Responses, nil), responses: slices.Clip(m.Responses)}
}

// enqueue passes a write to the append thread. If that is far behind, it syncs once for several
// writes: a group commit.
func (s *server) enqueue(w write) {
	if len(s.writes) < s.mostWrites || !s.writes[len(s.writes)-1].absorb(w) {
		s.writes = append(s.writes, w)
	}
}

// absorb adds the next write, unless that replaces entries of this one.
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

// completeWrite stores the oldest write, and does what has waited for it.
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
