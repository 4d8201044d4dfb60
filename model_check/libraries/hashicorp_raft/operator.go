// This file simulates an operator who asks for leadership transfers, membership changes and
// snapshots at random, and checks the effect of each completed change. It is part of the harness,
// the program that runs a cluster of hashicorp/raft under random faults in virtual time. A life is
// one server from a start to its next crash.

package main

import (
	"slices"

	"github.com/hashicorp/raft"
)

// operatorRates holds the probability of each request per call of operate, for one phase of a run.
type operatorRates struct {
	transfer, change, snapshot float64
	// favourite is the target of most transfers, since an operator who wants a certain leader tries
	// again.
	favourite int
}

func (c *cluster) drawOperatorRates() operatorRates {
	rates := operatorRates{favourite: random.Intn(len(c.lives))}
	if c.hasTransfers {
		rates.transfer = pick(0, 0.03, 0.3)
		if chance(0.3) && c.canSpare() { // the operator does not know of the fault
			c.isolate(rates.favourite)
		}
	}
	if c.hasChanges {
		rates.change = pick(0, 0.1, 0.4)
	}
	if c.hasSnapshots {
		rates.snapshot = pick(0, 0.05)
	}
	return rates
}

// operate may ask for transfers, changes and snapshots. The caller holds mu.
func (c *cluster) operate(rates operatorRates) {
	for _, node := range c.leaders() {
		if chance(rates.transfer) {
			noteCondition("transfer")
			if chance(0.8) && slices.Contains(votersOf(node.members()), rates.favourite) {
				node.transferTo(rates.favourite)
			} else {
				node.begin("LeadershipTransfer", func() error { return node.raft.LeadershipTransfer().Error() })
			}
			if chance(0.05) { // it is deposed by other means meanwhile
				c.isolate(node.server)
			}
		}
		if chance(rates.change) {
			if chance(0.5) { // a read races with the change
				node.begin("VerifyLeader", node.getAsLeader)
			}
			node.changeMembers(random.Intn(len(c.lives)))
		}
	}
	if server := random.Intn(len(c.lives)); c.isUp(server) && chance(rates.snapshot) {
		node := c.lives[server]
		node.begin("Snapshot", func() error { return node.raft.Snapshot().Error() })
	}
}

// transferTo begins a leadership transfer, and returns the channel of its result.
func (node *life) transferTo(server int) <-chan error {
	return node.begin("LeadershipTransfer", func() error {
		return node.raft.LeadershipTransferToServer(idOf(server), addressOf(server)).Error()
	})
}

// A memberStatus says whether a server is a voter, a non-voter or absent in a configuration.
type memberStatus string

const absent, learner, voter memberStatus = "no member", "a non-voter", "a voter"

func statusOf(server int, members raft.Configuration) memberStatus {
	switch {
	case slices.Contains(votersOf(members), server):
		return voter
	case slices.Contains(learnersOf(members), server):
		return learner
	}
	return absent
}

// A change is a call of the membership API. outcome maps the server's status before the call to the
// expected status after it.
type change struct {
	name    string
	call    func() raft.IndexFuture
	outcome map[memberStatus]memberStatus
}

// changeMembers asks this leader to add, demote or remove a server.
func (node *life) changeMembers(server int) {
	r, id, address := node.raft, idOf(server), addressOf(server)
	var after uint64 // unless it is zero, the change requires the configuration of this index
	if chance(0.2) {
		_, after = node.disk.members()
		after -= uint64(pick(0, 0, 1))
	}
	add := change{"AddVoter", func() raft.IndexFuture { return r.AddVoter(id, address, after, unit) },
		map[memberStatus]memberStatus{absent: voter, learner: voter, voter: voter}}
	changes := []change{
		add, add, add,
		{"AddNonvoter", func() raft.IndexFuture { return r.AddNonvoter(id, address, after, unit) },
			map[memberStatus]memberStatus{absent: learner, learner: learner, voter: voter}},
		{"DemoteVoter", func() raft.IndexFuture { return r.DemoteVoter(id, after, unit) },
			map[memberStatus]memberStatus{absent: absent, learner: learner, voter: learner}},
		{"RemoveServer", func() raft.IndexFuture { return r.RemoveServer(id, after, unit) },
			map[memberStatus]memberStatus{absent: absent, learner: absent, voter: absent}},
	}
	chosen := changes[random.Intn(len(changes))]
	node.begin(chosen.name, func() error {
		future, term := chosen.call(), r.CurrentTerm()
		err := future.Error()
		locked(func() {
			if err == nil && !node.isDown && r.CurrentTerm() == term {
				node.checkChange(chosen, server, after, position{future.Index(), term})
			}
		})
		return err
	})
}

// checkChange checks a change that has succeeded. It must be committed at pos, follow the
// configuration at the index after (if that is not 0), and have exactly the expected effect.
func (node *life) checkChange(made change, server int, after uint64, pos position) {
	added := node.created[pos]
	if added == nil || added.membersIndex != pos.index || node.raft.CommitIndex() < pos.index {
		node.report("ClientAnswers", "change-not-committed/"+made.name, "answers "+made.name+" with index %d, where it has committed no change", pos.index)
		return
	}
	if found := added.previous.membersIndex; after != 0 && after != found {
		node.report("ClientAnswers", "previous-index-ignored", "changes the configuration of index %d, but was asked to change that of index %d", found, after)
	}
	for member := range node.lives {
		expected := statusOf(member, added.previous.members)
		if member == server {
			expected = made.outcome[expected]
		}
		if found := statusOf(member, added.members); found != expected {
			node.report("ClientAnswers", "change-without-effect/"+made.name, "completes "+made.name+" of server %d, after which server %d is %v", server, member, found)
		}
	}
}
