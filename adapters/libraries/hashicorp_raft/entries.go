// This file keeps the record of all log entries of a simulated cluster of hashicorp/raft (main.go),
// with which each server's log is compared. It also reads configurations from entries.
//
// Each entry links to its predecessor, so the logs of all leaders form a tree. The committed
// entries must form one path in that tree, and commit reports a server that departs from it. A life
// is one server from a start to its next crash.

package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/raft"
)

// A position is the index and term that identify an entry.
type position struct{ index, term uint64 }

func positionOf(log *raft.Log) position { return position{log.Index, log.Term} }

func (p position) String() string { return fmt.Sprintf("index %d (term %d)", p.index, p.term) }

// isAhead reports whether a log that ends at p is more up to date than a log that ends at other.
func (p position) isAhead(other position) bool {
	return p.term > other.term || p.term == other.term && p.index > other.index
}

// An entry is a log entry that some leader has created, linked to the log that the leader had then.
type entry struct {
	position
	previous *entry
	command  string
	// members is the latest configuration in the log up to this entry.
	members raft.Configuration
	// These are indexes in that log: of the configuration, and of the last command.
	membersIndex, lastCommand uint64
	// committedBy is the highest term in the cluster when the entry was first seen to be committed.
	committedBy uint64
}

// extends reports whether the log that ends with e contains other.
func (e *entry) extends(other position) bool {
	for e.index > other.index && e.previous != nil {
		e = e.previous
	}
	return e.position == other
}

// entries is the record of the entries and leaders of a run.
type entries struct {
	tips        map[uint64]*entry // by term: the last entry that its leader has created
	creators    map[uint64]int    // by term: its leader
	created     map[position]*entry
	committed   []*entry // by index, as far as state machines and snapshots show
	highestTerm uint64
}

// create adds an entry that no server has stored before.
func (node *life) create(log *raft.Log) *entry {
	previous := node.created[node.disk.end()]
	if previous == nil {
		previous = node.committed[0]
	}
	added := *previous
	added.position, added.previous, added.command = positionOf(log), previous, commandOf(log)
	if members, isChange := membersIn(log); isChange {
		added.members = members
		added.membersIndex = log.Index
	} else if log.Type == raft.LogCommand {
		added.lastCommand = log.Index
	}
	node.created[added.position], node.tips[added.term] = &added, &added
	return &added
}

// commit notes that the server considers an entry committed, and with it all earlier entries. It
// returns the entry, or nil after a violation.
func (node *life) commit(pos position) *entry {
	if node.isRewritten {
		return nil
	}
	last := node.created[pos]
	if last == nil {
		node.report("StateMachineSafety", "commits-invented-entry", "takes %v for committed, which no leader has stored", pos)
		return nil
	}
	// Walk back to the known committed log. The entry that is reached must be a part of it.
	var added []*entry
	known := last
	for ; known.index >= uint64(len(node.committed)); known = known.previous {
		if known.previous.index+1 != known.index {
			return nil // checkStored has reported it
		}
		added = append(added, known)
	}
	if other := node.committed[known.index]; other != known {
		node.report("StateMachineSafety", "commits-different-entry", "takes %v for committed, and another server %v", known.position, other.position)
		return nil
	}
	for _, next := range slices.Backward(added) {
		next.committedBy = node.highestTerm
		node.committed = append(node.committed, next)
	}
	return last
}

// committedAt returns the entry if it is known to be committed.
func (e *entries) committedAt(pos position) *entry {
	if pos.index < uint64(len(e.committed)) && e.committed[pos.index].position == pos {
		return e.committed[pos.index]
	}
	return nil
}

// decoded caches the results of membersIn, by the data of the entry.
var decoded = map[string]raft.Configuration{}

// membersIn returns the configuration in an entry, if it has one. The caller holds mu.
func membersIn(log *raft.Log) (members raft.Configuration, isChange bool) {
	if log.Type != raft.LogConfiguration && log.Type != raft.LogRemovePeerDeprecated {
		return members, false
	}
	if members, isKnown := decoded[string(log.Data)]; isKnown {
		return members, true
	}
	if log.Type == raft.LogConfiguration {
		members = raft.DecodeConfiguration(log.Data)
	} else { // a list of the voters' addresses, for which the library exports no decoder
		for _, rest := range strings.Split(string(log.Data), idPrefix)[1:] {
			server := int(rest[0] - '0')
			members.Servers = append(members.Servers, raft.Server{ID: idOf(server), Address: addressOf(server)})
		}
	}
	decoded[string(log.Data)] = members
	return members, true
}

func votersOf(members raft.Configuration) []int { return withSuffrage(members, true) }

// isMajority reports whether counts is true for a majority of the voters.
func isMajority(members raft.Configuration, counts func(server int) bool) bool {
	others := slices.DeleteFunc(votersOf(members), counts)
	return 2*len(others) < len(votersOf(members))
}

func learnersOf(members raft.Configuration) []int { return withSuffrage(members, false) }

// withSuffrage returns the voters or the non-voters of a configuration, sorted.
func withSuffrage(members raft.Configuration, isVoter bool) []int {
	found := []int{}
	for _, member := range members.Servers {
		if (member.Suffrage == raft.Voter) == isVoter {
			found = append(found, serverOf(member.ID))
		}
	}
	slices.Sort(found)
	return found
}

func describe(members raft.Configuration) string {
	return fmt.Sprintf("voters %v and non-voters %v", votersOf(members), learnersOf(members))
}

// members returns the configuration that the server reports.
func (node *life) members() raft.Configuration { return node.raft.GetConfiguration().Configuration() }

func (node *life) isVoter() bool { return slices.Contains(votersOf(node.members()), node.server) }
