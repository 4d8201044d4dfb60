package main

import (
	"slices"

	"github.com/hashicorp/raft"
)

// An agenda has the operator's rates during one phase.
type agenda struct {
	transfer, change, snapshot float64
	// An operator who wants a certain leader tries again.
	favourite int
}

func (c *cluster) drawAgenda() agenda {
	plan := agenda{favourite: random.Intn(len(c.lives))}
	if c.hasTransfers {
		plan.transfer = pick(0, 0.03, 0.3)
		if chance(0.3) && c.canSpare() { // the operator does not know of the fault
			c.isolate(plan.favourite)
		}
	}
	if c.hasChanges {
		plan.change = pick(0, 0.1, 0.4)
	}
	if c.hasSnapshots {
		plan.snapshot = pick(0, 0.05)
	}
	return plan
}

// operate may ask for transfers, changes and snapshots. The caller holds mu.
func (c *cluster) operate(plan agenda) {
	for _, own := range c.leaders() {
		if chance(plan.transfer) {
			meet("transfer")
			if chance(0.8) && slices.Contains(votersOf(own.members()), plan.favourite) {
				own.transferTo(plan.favourite)
			} else {
				own.begin("LeadershipTransfer", func() error { return own.raft.LeadershipTransfer().Error() })
			}
			if chance(0.05) { // it is deposed by other means meanwhile
				c.isolate(own.server)
			}
		}
		if chance(plan.change) {
			if chance(0.5) { // a read races with the change
				own.begin("VerifyLeader", own.getAsLeader)
			}
			own.changeMembers(random.Intn(len(c.lives)))
		}
	}
	if server := random.Intn(len(c.lives)); c.isUp(server) && chance(plan.snapshot) {
		own := c.lives[server]
		own.begin("Snapshot", func() error { return own.raft.Snapshot().Error() })
	}
}

func (own *life) transferTo(server int) <-chan error {
	return own.begin("LeadershipTransfer", func() error {
		return own.raft.LeadershipTransferToServer(idOf(server), addressOf(server)).Error()
	})
}

// A standing is the part of a server in a configuration.
type standing string

const absent, learner, voter standing = "no member", "a non-voter", "a voter"

func standingOf(server int, members raft.Configuration) standing {
	switch {
	case slices.Contains(votersOf(members), server):
		return voter
	case slices.Contains(learnersOf(members), server):
		return learner
	}
	return absent
}

// A change is a call of the API, with the standing that it leads to from each other.
type change struct {
	name    string
	call    func() raft.IndexFuture
	outcome map[standing]standing
}

func (own *life) changeMembers(server int) {
	r, id, address := own.raft, idOf(server), addressOf(server)
	var after uint64 // unless it is zero, the change requires the configuration of this index
	if chance(0.2) {
		_, after = own.disk.members()
		after -= uint64(pick(0, 0, 1))
	}
	add := change{"AddVoter", func() raft.IndexFuture { return r.AddVoter(id, address, after, unit) },
		map[standing]standing{absent: voter, learner: voter, voter: voter}}
	changes := []change{
		add, add, add,
		{"AddNonvoter", func() raft.IndexFuture { return r.AddNonvoter(id, address, after, unit) },
			map[standing]standing{absent: learner, learner: learner, voter: voter}},
		{"DemoteVoter", func() raft.IndexFuture { return r.DemoteVoter(id, after, unit) },
			map[standing]standing{absent: absent, learner: learner, voter: learner}},
		{"RemoveServer", func() raft.IndexFuture { return r.RemoveServer(id, after, unit) },
			map[standing]standing{absent: absent, learner: absent, voter: absent}},
	}
	chosen := changes[random.Intn(len(changes))]
	own.begin(chosen.name, func() error {
		future, term := chosen.call(), r.CurrentTerm()
		err := future.Error()
		locked(func() {
			if err == nil && !own.isDown && r.CurrentTerm() == term {
				own.checkChange(chosen, server, after, position{future.Index(), term})
			}
		})
		return err
	})
}

func (own *life) checkChange(made change, server int, after uint64, at position) {
	added := own.created[at]
	if added == nil || added.membersIndex != at.index || own.raft.CommitIndex() < at.index {
		own.report("ClientAnswers", "change-not-committed/"+made.name, "answers "+made.name+" with index %d, where it has committed no change", at.index)
		return
	}
	if found := added.previous.membersIndex; after != 0 && after != found {
		own.report("ClientAnswers", "previous-index-ignored", "changes the configuration of index %d, but was asked to change that of index %d", found, after)
	}
	for each := range own.lives {
		expected := standingOf(each, added.previous.members)
		if each == server {
			expected = made.outcome[expected]
		}
		if found := standingOf(each, added.members); found != expected {
			own.report("ClientAnswers", "change-without-effect/"+made.name, "completes "+made.name+" of server %d, after which server %d is %v", server, each, found)
		}
	}
}
