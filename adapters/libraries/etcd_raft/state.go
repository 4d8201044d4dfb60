// This file describes a server's state, which is checked against the rules of Raft after each
// event. It is part of the adapter, the program through which the checker raft-ref drives etcd's
// Raft library one event at a time.

package main

import (
	"reflect"
	"slices"

	"go.etcd.io/raft/v3"
	"raftref/kit/protocol"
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
		Stored:       s.inMemory().Report(status.term, status.vote, s.hasMembership),
		Role:         roles[status.RaftState],
		CommitIndex:  status.commit,
		Backlog:      reportedIf(s.hasSlowDisk, len(s.applyQueue)),
		InContact:    reportedIf(s.config.CheckQuorum, s.inContact()),
		SkipsPreVote: !s.config.PreVote,
		Transferee:   reportedIf(s.hasTransfer, OptionalID(status.transferee)),
		Offered:      s.offered(),
		ResumedAt:    s.resumedAt,
		Members:      reportedIf(s.hasMembership, protocol.Members(s.members())),
	}
	if s.hasReads {
		state.Reads = &protocol.Reads{Pending: s.reads.Numbers(), Round: s.reads.round, Expired: s.reads.expired}
	}
	if s.hasSlowDisk {
		state.Disk = s.describeDisk(state.Stored)
	}
	s.describeFailure(&state)
	return state
}

// inMemory returns the log as the node sees it.
func (s *server) inMemory() logView { return s.unstable().logAfter(s.stable) }

// describeDisk returns the state that would survive a crash now. For each outstanding write, it
// adds the state after that write, and the messages that wait for it.
func (s *server) describeDisk(inMemory Stored) *Disk {
	disk := &Disk{Durable: s.durable.View().Report(s.durable.Term, s.durable.Vote, s.hasMembership), Writes: []Write{}}
	log := s.written.View()
	term := s.written.Term
	vote := s.written.Vote
	add := func(after logView, hard pbHardState, messages []Message) {
		if !raft.IsEmptyHardState(hard) {
			term, vote = get(hard.Term), get(hard.Vote)
		}
		disk.Writes = append(disk.Writes, Write{Durable: after.Report(term, vote, s.hasMembership), Messages: messages})
	}
	for _, w := range s.writes {
		for _, part := range w.parts[w.done:] {
			add(part.logAfter(log.Truncated(part.kept)), part.hard, []Message{})
		}
		log = w.logAfter(log)
		add(log, w.hard, w.messages)
	}
	if s.isBusy() && !s.failure.isStopped { // all that the node does until then becomes one more write
		messages := s.nextMessages()
		if len(messages) > 0 || !reflect.DeepEqual(inMemory, disk.Writes[len(disk.Writes)-1].Durable) {
			disk.Writes = append(disk.Writes, Write{Durable: inMemory, Messages: messages})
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
