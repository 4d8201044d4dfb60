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
	// parts are the states of the disk within the write, of which it has passed the first `done`.
	parts    []partialWrite
	done     int
	mustSync bool
	// isPause marks an empty write, before whose end the application takes no Ready.
	isPause bool
	// checksum is that of the entries and the Ready when they were handed out.
	checksum uint64
	// messages are sent to other servers after the write.
	messages []Message
	// ready is passed to Advance after the write. If it is nil, the node gets the responses
	// instead.
	ready     *raft.Ready
	responses []pbMessage
}

// maxIdleReadys is the number of Readys in a row, without a newly applied entry, that count as a
// livelock. A correct node has at most four: those of a sole voter's election.
const maxIdleReadys = 50

// settle does all work that need not wait for "persist" or "apply_turn".
func (s *server) settle() {
	// idle counts the Readys since the last one with a new committed entry, whose index is
	// handedOut.
	for idle, handedOut := 0, uint64(0); idle < maxIdleReadys; {
		s.annotateNewMessages(0)
		switch {
		case len(s.writes) > 0 && !(s.hasSlowDisk && s.writes[0].mustSync):
			s.completeWrite()
		case len(s.applyQueue) > 0 && !s.hasSlowDisk:
			s.applyNext()
		case s.isBusy():
			return
		default:
			before := s.current
			queued := len(s.unsent())
			hadResponses := len(s.unsentResponses()) > 0
			ready, exists := s.node.nextReady()
			if !exists {
				s.checkIdle()
				s.checkNothingIsDue()
				return
			}
			s.checkReady(ready, hadResponses)
			s.checkAppends(before, ready.Messages, queued)
			s.queue(ready)
			idle++
			if len(ready.CommittedEntries) > 0 && lastIndex(ready.CommittedEntries) > handedOut {
				idle, handedOut = 0, lastIndex(ready.CommittedEntries)
			}
		}
	}
	s.require(readyEnds, false, "the node offers %d Readys in a row without progress", maxIdleReadys)
}

// isBusy reports whether the application takes no Ready now: it still writes the last, or pauses.
func (s *server) isBusy() bool {
	return len(s.writes) > 0 && (!s.isAsync || s.writes[len(s.writes)-1].isPause)
}

// pause lets the work of the next events gather in one Ready.
func (s *server) pause() {
	if !s.isBusy() {
		s.writes = append(s.writes, write{mustSync: true, isPause: true, messages: []Message{}})
	}
}

// queue passes the work of a Ready on.
func (s *server) queue(ready raft.Ready) {
	defer func() { s.annotations = nil }()
	s.annotate(ready.Messages, 0)
	s.noteReadIndexes(ready.ReadStates)
	if s.isAsync {
		s.routeAsync(ready.Messages)
		return
	}
	w := write{
		update:   update{ready.HardState, ready.Snapshot, ready.Entries},
		mustSync: ready.MustSync || !raft.IsEmptySnap(ready.Snapshot),
		checksum: checksum(ready.Entries) + readyChecksum(&ready),
		messages: s.encodeAll(ready.Messages, s.annotations),
		ready:    &ready,
	}
	if s.sendsEarly && s.monitor.soft.RaftState == raft.StateLeader {
		s.out.Messages = append(s.out.Messages, w.messages...)
		w.messages = []Message{}
	}
	w.parts = s.partsOf(w.update)
	s.writes = append(s.writes, w)
}

// routeAsync passes messages to the append thread, the apply thread and the network.
func (s *server) routeAsync(messages []pbMessage) {
	for _, m := range messages {
		switch get(m.To) {
		case appendThread:
			s.enqueue(s.writeFor(m))
		case applyThread:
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
	hard := pass(&pb.HardState{Term: m.Term, Vote: set(voteIn(m)), Commit: m.Commit})
	u := update{hard, snapshotIn(m), slices.Clip(m.Entries)}
	responses := slices.Clip(responsesIn(m))
	isCommitAlone := len(responses) == 0 && get(m.Term) == s.durable.Term && voteIn(m) == s.durable.Vote
	// Nothing waits for such a HardState, so with this setting the application never stores it.
	if s.losesUnsynced && len(responses) == 0 {
		u.hard = pass[pb.HardState](nil)
	}
	return write{update: u, parts: s.partsOf(u), mustSync: !u.isEmpty() && !(s.skipsSyncs && isCommitAlone), checksum: checksum(m.Entries),
		messages: s.encodeAll(responses, nil), responses: responses}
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
	follows := len(w.entries) == 0 || len(next.entries) == 0 || next.lastKept() == lastIndex(w.entries)
	if !follows || !raft.IsEmptySnap(next.snapshot) {
		return false
	}
	if !raft.IsEmptyHardState(next.hard) {
		w.hard = next.hard
	}
	w.mustSync = w.mustSync || next.mustSync
	w.checksum = w.checksum + next.checksum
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
	s.require(readyIsStable, checksum(w.entries)+readyChecksum(w.ready) == w.checksum, "entries, messages or read states were replaced")
	if !raft.IsEmptySnap(w.snapshot) {
		s.restore(w.snapshot)
		s.monitor.applied = s.machine.applied
	}
	s.storage.save(w.update)
	s.written = s.written.with(w.update)
	s.readBack(w.lastKept())
	if w.mustSync || len(w.responses) > 0 {
		s.sync()
	}
	s.out.Messages = append(s.out.Messages, w.messages...)
	if w.ready != nil {
		s.advance(*w.ready)
	} else {
		s.stepOwn(w.responses)
	}
}

// advance calls Advance, after it has applied the committed entries or passed them to the apply thread.
func (s *server) advance(ready raft.Ready) {
	if committed := ready.CommittedEntries; len(committed) > 0 {
		s.applyQueue = append(s.applyQueue, pass(&pb.Message{Entries: committed}))
		// By the settings, commands or even changes may be applied only after Advance.
		if !s.defersChanges && (!s.advancesEarly || slices.ContainsFunc(committed, isChange)) {
			s.applyAll()
		}
		s.monitor.noteApplied(committed)
	}
	s.do(call{kind: callAcknowledge}, func() { s.node.Advance(ready) })
}

func (s *server) applyAll() {
	for len(s.applyQueue) > 0 {
		s.applyNext()
	}
}

// applyNext lets the apply thread take one message.
func (s *server) applyNext() {
	m := s.applyQueue[0]
	s.applyQueue = s.applyQueue[1:]
	// A snapshot has replaced these entries meanwhile. They are only reported, if at all.
	if len(s.overtaken) > 0 {
		s.out.Applied = append(s.out.Applied, s.overtaken[0]...)
		s.overtaken = s.overtaken[1:]
	} else {
		s.apply(m.Entries)
	}
	if s.isAsync {
		s.monitor.noteApplied(m.Entries)
	}
	s.out.Messages = append(s.out.Messages, s.encodeAll(responsesIn(m), nil)...)
	s.stepOwn(responsesIn(m))
}

// stepOwn delivers those responses of a thread that are for this server.
func (s *server) stepOwn(responses []pbMessage) {
	for _, m := range responses {
		if get(m.To) == s.config.ID {
			s.observe(call{kind: callAcknowledge}, func() error { return s.node.Step(m) })
		}
	}
}
