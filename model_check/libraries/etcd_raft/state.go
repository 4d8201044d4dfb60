// This file describes a server's state, which is checked against the rules of Raft after each
// event. It is part of the adapter, the program through which the checker raft-ref drives etcd's
// Raft library one event at a time.

package main

import (
	"reflect"
	"slices"

	"go.etcd.io/raft/v3"
)

var roles = map[raft.StateType]string{
	raft.StateFollower:     "follower",
	raft.StatePreCandidate: "pre_candidate",
	raft.StateCandidate:    "candidate",
	raft.StateLeader:       "leader",
}

// State returns the server's term, vote, log, role and commit index, and the state of each optional
// feature that is on.
func (s *server) State() State {
	status := &s.current
	state := State{
		Stored:       s.stored(s.inMemory()),
		Role:         roles[status.RaftState],
		CommitIndex:  status.commit,
		Backlog:      reportedIf(s.hasSlowDisk, len(s.applyQueue)),
		InContact:    reportedIf(s.config.CheckQuorum, s.inContact()),
		SkipsPreVote: !s.config.PreVote,
		Transferee:   reportedIf(s.hasTransfer, OptionalID(status.transferee)),
		Offered:      s.offered(),
		Members:      reportedIf(s.hasMembership, s.members()),
	}
	if s.hasReads {
		state.Reads = s.reads.describe()
	}
	if s.hasSlowDisk {
		state.Disk = s.describeDisk(state.Stored)
	}
	return state
}

// inMemory returns the term, the vote and the log as the node sees them.
func (s *server) inMemory() storedState {
	state := s.stable.with(s.unstable())
	state.term, state.vote, state.commit = s.current.term, s.current.vote, s.current.commit
	return state
}

// stored converts a term, a vote and a log to raft-ref's form.
func (s *server) stored(state storedState) Stored {
	return Stored{state.term, OptionalID(state.vote), orEmpty(state.log), state.base.Index, state.base.Term, reportedIf(s.hasMembership, state.baseMembers)}
}

// describeDisk returns the state that would survive a crash now. For each outstanding write, it
// adds the state after that write, and the messages that wait for it.
func (s *server) describeDisk(inMemory Stored) *Disk {
	disk, future := &Disk{s.stored(s.durable.storedState), []Write{}}, s.written.storedState
	for _, w := range s.writes {
		future = future.with(w.update)
		disk.Writes = append(disk.Writes, Write{s.stored(future), w.messages})
	}
	if s.isBusy() { // all that the node does until then becomes one more write
		messages := s.nextMessages()
		if len(messages) > 0 || !reflect.DeepEqual(inMemory, disk.Writes[len(disk.Writes)-1].Durable) {
			disk.Writes = append(disk.Writes, Write{inMemory, messages})
		}
	}
	return disk
}

// nextMessages returns the messages of the next Ready.
func (s *server) nextMessages() []Message {
	return s.encodeAll(slices.Concat(s.unsent(), s.unsentResponses()), s.annotations)
}

// reportedIf returns a pointer to value, or nil to omit a field that the adapter has not declared.
func reportedIf[T any](isDeclared bool, value T) *T {
	if !isDeclared {
		return nil
	}
	return &value
}
