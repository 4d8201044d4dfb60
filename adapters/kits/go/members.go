// This file has cluster configurations and their changes, for the adapter of a Raft library under
// test.
//
// The checker raft-ref names whole configurations (Members), such as voters {1, 2, 3}, while most
// libraries take differences (Change), such as "add voter 3". The kit converts between the two
// without the library, so that raft-ref can check the library's result.

package kit

import (
	"slices"

	"raftref/kit/protocol"
)

// Members is a configuration: Voters, the Outgoing voters of a joint configuration, and Learners.
// An outgoing voter that will become a learner is among the Learners, too.
type Members protocol.Members

// Suffrage is what a server is in a configuration.
type Suffrage uint8

// The suffrages.
const (
	Voter Suffrage = iota
	Learner
	NonMember
)

// Change adds, promotes, demotes or removes a server.
type Change struct {
	ID       uint64
	From, To Suffrage
}

// With returns the members after a server has got this suffrage.
func (m Members) With(id uint64, suffrage Suffrage) Members {
	update := func(ids []uint64, isIncluded bool) []uint64 {
		if isIncluded {
			return Union(ids, []uint64{id})
		}
		return slices.DeleteFunc(Union(ids), func(other uint64) bool { return other == id })
	}
	m.Voters, m.Learners = update(m.Voters, suffrage == Voter), update(m.Learners, suffrage == Learner)
	return m
}

// EnterJoint returns the joint configuration that leaves these voters. Change the result by With.
func (m Members) EnterJoint() Members {
	m.Outgoing = m.Voters
	return m
}

// LeaveJoint returns the members without the outgoing voters.
func (m Members) LeaveJoint() Members {
	m.Outgoing = nil
	return m
}

// Suffrage returns what a server is once a joint configuration is left.
func (m Members) Suffrage(id uint64) Suffrage {
	switch {
	case slices.Contains(m.Voters, id):
		return Voter
	case slices.Contains(m.Learners, id):
		return Learner
	}
	return NonMember
}

// Has reports whether a server is a voter, an outgoing voter or a learner.
func (m Members) Has(id uint64) bool {
	return m.Suffrage(id) != NonMember || slices.Contains(m.Outgoing, id)
}

// IsSoleVoter reports whether a server is a quorum by itself.
func (m Members) IsSoleVoter(id uint64) bool {
	alone := []uint64{id}
	return slices.Equal(m.Voters, alone) && (len(m.Outgoing) == 0 || slices.Equal(m.Outgoing, alone))
}

// ChangesTo returns the changes that lead to other members, by rising id.
func (m Members) ChangesTo(wanted Members) (changes []Change) {
	for _, id := range Union(m.Voters, m.Learners, wanted.Voters, wanted.Learners) {
		if change := (Change{id, m.Suffrage(id), wanted.Suffrage(id)}); change.From != change.To {
			changes = append(changes, change)
		}
	}
	return changes
}

// Sorted returns a copy with sorted lists.
func (m Members) Sorted() Members {
	return Members{Voters: Union(m.Voters), Outgoing: Union(m.Outgoing), Learners: Union(m.Learners)}
}

// Equal reports whether two sorted configurations are the same.
func (m Members) Equal(other Members) bool {
	return slices.Equal(m.Voters, other.Voters) && slices.Equal(m.Outgoing, other.Outgoing) && slices.Equal(m.Learners, other.Learners)
}

func (m Members) isZero() bool { return m.Voters == nil && m.Outgoing == nil && m.Learners == nil }

func (m Members) reported() *protocol.Members { return (*protocol.Members)(&m) }

// Union returns the servers of the lists as a new sorted list, which is not nil.
func Union(lists ...[]uint64) []uint64 {
	ids := []uint64{}
	for _, list := range lists {
		ids = append(ids, list...)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// IDs returns the keys of the maps as a sorted list, which is not nil.
func IDs[Map ~map[uint64]V, V any](maps ...Map) []uint64 {
	ids := make([]uint64, 0, len(maps[0]))
	for _, each := range maps {
		for id := range each {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
