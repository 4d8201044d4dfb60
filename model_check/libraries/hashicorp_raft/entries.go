package main

import (
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
)

// A position names an entry.
type position struct{ index, term uint64 }

func positionOf(log *raft.Log) position { return position{log.Index, log.Term} }

func (p position) String() string { return fmt.Sprintf("index %d (term %d)", p.index, p.term) }

func (p position) isAhead(of position) bool {
	return p.term > of.term || p.term == of.term && p.index > of.index
}

// An entry is one that some leader has stored, with the log that it had then.
type entry struct {
	position
	previous *entry
	command  string
	// These are as of this entry:
	members                             raft.Configuration
	membersIndex, lastCommand, termFrom uint64
	// committedBy is the highest term at the time when it was seen to be committed.
	committedBy uint64
}

// follows says whether its log has the other entry.
func (e *entry) follows(other position) bool {
	for e.index > other.index && e.previous != nil {
		e = e.previous
	}
	return e.position == other
}

// A grant is a vote for another server.
type grant struct {
	term             uint64
	voter, candidate int
}

type entries struct {
	grants      map[grant]bool
	tips        map[uint64]*entry // by term: the last that its leader has created
	creators    map[uint64]int    // by term
	created     map[position]*entry
	committed   []*entry // by index, as far as state machines and snapshots show
	highestTerm uint64
}

// create adds an entry that no server has stored before.
func (own *life) create(log *raft.Log) *entry {
	previous := own.created[own.disk.end()]
	if previous == nil {
		previous = own.committed[0]
	}
	added := *previous
	added.position, added.previous, added.command = positionOf(log), previous, commandOf(log)
	if log.Term != previous.term {
		added.termFrom = log.Index
	}
	switch log.Type {
	case raft.LogCommand:
		added.lastCommand = log.Index
	case raft.LogConfiguration:
		added.members, added.membersIndex = raft.DecodeConfiguration(log.Data), log.Index
	}
	own.created[added.position], own.tips[added.term] = &added, &added
	return &added
}

// commit notes that the server takes an entry for committed, and so all before it. It returns the
// entry, or nil after a finding.
func (own *life) commit(at position) *entry {
	last := own.created[at]
	if last == nil {
		own.report("StateMachineSafety", "commits-invented-entry", "takes %v for committed, which no leader has stored", at)
		return nil
	}
	var added []*entry
	known := last
	for ; known.index >= uint64(len(own.committed)); known = known.previous {
		if known.previous.index+1 != known.index {
			return nil // checkStored has reported it
		}
		added = append(added, known)
	}
	if other := own.committed[known.index]; other != known {
		own.report("StateMachineSafety", "commits-different-entry", "takes %v for committed, and another server %v", known.position, other.position)
		return nil
	}
	for _, each := range slices.Backward(added) {
		each.committedBy, own.committed = own.highestTerm, append(own.committed, each)
	}
	return last
}

// committedAt returns the entry if it is known to be committed.
func (e *entries) committedAt(at position) *entry {
	if at.index < uint64(len(e.committed)) && e.committed[at.index].position == at {
		return e.committed[at.index]
	}
	return nil
}

func votersOf(members raft.Configuration) []int { return withSuffrage(members, true) }

func isMajority(members raft.Configuration, counts func(server int) bool) bool {
	others := slices.DeleteFunc(votersOf(members), counts)
	return 2*len(others) < len(votersOf(members))
}

func learnersOf(members raft.Configuration) []int { return withSuffrage(members, false) }

func withSuffrage(members raft.Configuration, isVoter bool) []int {
	found := []int{}
	for _, each := range members.Servers {
		if (each.Suffrage == raft.Voter) == isVoter {
			found = append(found, serverOf(each.ID))
		}
	}
	slices.Sort(found)
	return found
}

func describe(members raft.Configuration) string {
	return fmt.Sprintf("voters %v and non-voters %v", votersOf(members), learnersOf(members))
}

// members are those that the server reports.
func (own *life) members() raft.Configuration { return own.raft.GetConfiguration().Configuration() }

func (own *life) isVoter() bool { return slices.Contains(votersOf(own.members()), own.server) }
