// The observable state of a server.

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

func (s *server) State() State {
	status := s.node.BasicStatus()
	state := State{
		Stored:       s.stored(s.inMemory()),
		Role:         roles[status.RaftState],
		CommitIndex:  get(status.Commit),
		Backlog:      reportedIf(s.hasSlowDisk, len(s.applyQueue)),
		InContact:    reportedIf(s.config.CheckQuorum, s.inContact()),
		SkipsPreVote: !s.config.PreVote,
		Transferee:   reportedIf(s.hasTransfer, OptionalID(status.LeadTransferee)),
		Members:      reportedIf(s.hasMembership, membersOf(s.confState())),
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
func (s *server) inMemory() outline {
	unstable := s.unstable()
	unstable.hard = s.node.BasicStatus().HardState
	return s.stable.with(unstable)
}

func (s *server) stored(o outline) Stored {
	return Stored{o.term, OptionalID(o.vote), orEmpty(o.log), o.base.Index, o.base.Term, reportedIf(s.hasMembership, o.baseMembers)}
}

func (s *server) describeDisk(inMemory Stored) *Disk {
	disk, future := &Disk{s.stored(s.durable.outline), []Write{}}, s.written.outline
	for _, w := range s.writes {
		future = future.with(w.update)
		disk.Writes = append(disk.Writes, Write{s.stored(future), w.messages})
	}
	if s.awaitsAdvance() { // all that the node does until then becomes one more write
		messages := s.nextMessages()
		if len(messages) > 0 || !reflect.DeepEqual(inMemory, disk.Writes[0].Durable) {
			disk.Writes = append(disk.Writes, Write{inMemory, messages})
		}
	}
	return disk
}

// nextMessages returns the messages of the next Ready.
func (s *server) nextMessages() []Message {
	return s.encodeAll(slices.Concat(s.unsent(), s.unsentResponses()), s.stamps)
}

func reportedIf[T any](isDeclared bool, value T) *T {
	if !isDeclared {
		return nil
	}
	return &value
}
