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
		Stored:       s.describeImage(s.inMemory()),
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
func (s *server) inMemory() image {
	stable, unstable := image{baseMembers: s.written.baseMembers}, s.unstable()
	stable.base, stable.entries = s.storage.log()
	unstable.hard = s.node.BasicStatus().HardState
	return stable.with(unstable)
}

func (s *server) describeImage(i image) Stored {
	log, _ := describeEntries(i.entries, i.baseMembers)
	return Stored{i.term, OptionalID(i.vote), log, i.base.Index, i.base.Term, reportedIf(s.hasMembership, i.baseMembers)}
}

func (s *server) describeDisk(inMemory Stored) *Disk {
	disk, future := &Disk{s.describeImage(s.durable), []Write{}}, s.written
	for _, w := range s.writes {
		future = future.with(w.update)
		disk.Writes = append(disk.Writes, Write{s.describeImage(future), w.messages})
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
