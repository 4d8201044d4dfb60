package main

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// patience is the time for each step towards a goal on a calm network. The library waits up to ten
// seconds before it tries a follower again.
const patience = 60 * unit

const progress = "Progress"

// recover checks one goal after the other, until one is not reached.
func (c *cluster) recover() {
	if c.catchUp() && c.keepLeader() && c.leadInTurn() && c.replaceLeader() && c.returnAll() && c.restartAll() {
		locked(func() { note("recovered", "") })
	}
}

// await polls under mu until the goal is reached. Its patience begins anew when a server has come
// further than before.
func (c *cluster) await(isReached func() bool, explain func()) (isDone bool) {
	furthest, since := make([]uint64, len(c.lives)), time.Now()
	for rest, isLate := unit, false; !isDone && !isLate && !isClosed(); time.Sleep(rest) {
		locked(func() {
			for server, own := range c.lives {
				if rest == unit {
					clear(own.sent)
				}
				// The entries of ever new leaders are no progress.
				if index := own.machine.Index; index > furthest[server] {
					furthest[server], since = index, time.Now()
				}
			}
			if !c.hasPreVote {
				c.cutOffRemoved()
			}
			isDone, rest = isReached(), c.units(0.05, 0.15)
			if isLate = !isDone && time.Since(since) > patience; isLate {
				explain()
			}
		})
	}
	return isDone
}

// cutOffRemoved stands for an operator who stops removed servers. Without pre-votes, Raft lets them
// disrupt the others for ever (dissertation §4.2.3).
func (c *cluster) cutOffRemoved() {
	last := c.committed[len(c.committed)-1]
	for server := range c.lives {
		isNeeded := last.index == 0 || standingOf(server, last.members) != absent
		for _, each := range c.disks {
			members, index := each.members()
			isNeeded = isNeeded || index > last.membersIndex && standingOf(server, members) != absent
		}
		if !isNeeded {
			c.isolate(server)
		}
	}
}

// soleLeader is the only leader, if it has committed its whole log.
func (c *cluster) soleLeader() *life {
	if found := c.leaders(); len(found) == 1 {
		if own := found[0]; own.raft.CommitIndex() >= own.disk.end().index && own.disk.end().term == own.raft.CurrentTerm() {
			return own
		}
	}
	return nil
}

// catchUp awaits a leader whose state all its members have, without further writes.
func (c *cluster) catchUp() bool {
	var leader, behind *life
	return c.await(func() bool {
		found := c.soleLeader()
		if found == nil {
			return false
		}
		leader, behind = found, found.straggler()
		return behind == nil
	}, func() {
		if behind == nil {
			c.explainNoLeader()
		} else {
			behind.explainLag(leader)
		}
	})
}

func (own *life) straggler() *life {
	last := own.created[own.disk.end()]
	for _, member := range own.members().Servers {
		each := own.lives[serverOf(member.ID)]
		if !own.isUp(each.server) || last == nil || each.raft.AppliedIndex() < last.index || each.machine.Index < last.lastCommand {
			return each
		}
	}
	return nil
}

// keepLeader awaits a term that outlasts every election timeout, on an idle cluster.
func (c *cluster) keepLeader() bool {
	var leader *life
	var term uint64
	var since time.Time
	wait := 2 * unit
	if c.hasUnequalTimeouts {
		wait = 2 * longestTimeout
	}
	return c.await(func() bool {
		found := c.soleLeader()
		if found != nil && found.raft.CurrentTerm() != term {
			leader, term, since = found, found.raft.CurrentTerm(), time.Now()
		}
		return found != nil && time.Since(since) > wait
	}, func() {
		if leader == nil {
			c.explainNoLeader()
		} else {
			leader.report(progress, "unstable-leader", "is the last of many leaders: none stays in office")
		}
	})
}

// leadInTurn hands the leadership to each voter, and awaits a write there.
func (c *cluster) leadInTurn() bool {
	var order []int
	locked(func() {
		for _, own := range c.leaders() {
			order = append(append([]int{own.server}, order...), votersOf(own.members())...)
		}
	})
	for _, server := range order {
		if !c.writeAt(func(*life) int { return server }) {
			return false
		}
	}
	return true
}

// writeAt awaits a write at the server that choose names, given the present leader.
func (c *cluster) writeAt(choose func(leader *life) int) bool {
	var leader *life
	var done <-chan error
	var isWrite bool
	var next time.Time
	problem := "no answer" // or the library's last error; a part of the finding's key
	return c.await(func() bool {
		select {
		case err := <-done:
			if err == nil && isWrite {
				return true
			}
			if done, problem = nil, "no error"; err != nil {
				problem, next = err.Error(), time.Now().Add(unit)
			}
		default:
		}
		if found := c.soleLeader(); found != nil && (done == nil || leader.isDown) && time.Now().After(next) {
			if leader, isWrite = found, choose(found) == found.server; isWrite {
				done = leader.begin("Apply", leader.put)
			} else {
				done = leader.transferTo(choose(leader))
			}
		}
		return false
	}, func() {
		named := strings.ReplaceAll(problem, "%", "%%")
		switch {
		case leader == nil:
			c.explainNoLeader()
		case problem == raft.ErrLeadershipTransferInProgress.Error():
			leader.diagnose(progress, "stuck-transfer", "stuck transfer", "leads, but answers every call with: leadership transfer in progress")
		case isWrite:
			leader.report(progress, "write-fails/"+problem, "leads term %d, but takes no write: "+named, leader.raft.CurrentTerm())
		default:
			leader.report(progress, "transfer-fails/"+problem, "cannot transfer its leadership to server %d: "+named, choose(leader))
		}
	})
}

// replaceLeader cuts off the leader with its non-voters. It must step down, and the others go on.
func (c *cluster) replaceLeader() bool {
	var old *life
	locked(func() {
		if old = c.soleLeader(); old == nil || len(votersOf(old.members())) < 3 {
			old = nil
		}
	})
	if old == nil {
		return true
	}
	if !c.catchUp() {
		return false
	}
	locked(func() {
		cut := append(learnersOf(old.members()), old.server)
		c.isolate(cut...)
		for _, each := range cut {
			c.until[each] = time.Now().Add(24 * time.Hour)
		}
	})
	isReplaced := c.await(
		func() bool { return old.raft.State() != raft.Leader },
		func() {
			old.report("QUORUM-CHECK", "isolated-leader-stays", "still leads, although no voter has answered it for a minute")
		},
	) && c.writeAt(func(leader *life) int { return leader.server })
	locked(c.heal)
	return isReplaced && c.catchUp()
}

// returnAll awaits the end of all calls.
func (c *cluster) returnAll() bool {
	var busy *life
	return c.await(func() bool {
		at := slices.IndexFunc(c.lives, func(own *life) bool { return !own.isDown && len(own.calls) > 0 })
		if at >= 0 {
			busy = c.lives[at]
		}
		return at < 0
	}, func() {
		name := slices.MinFunc(slices.Collect(maps.Keys(busy.calls)), func(a, b *string) int { return strings.Compare(*a, *b) })
		if _, index := busy.disk.members(); index != busy.calls[name] && *name == "VerifyLeader" {
			busy.diagnose(progress, "verify-during-change", "call during a change", "never answers a call of VerifyLeader that precedes a membership change")
		} else {
			busy.report(progress, "call-pending/"+*name, "is %v, and never answers a call of "+*name, busy.raft.State())
		}
	})
}

// restartAll shows what the disks have kept.
func (c *cluster) restartAll() bool {
	if !c.hasRestarts {
		return true
	}
	locked(func() {
		for server := range c.lives {
			c.restart(server, c.units(0, 0.2))
		}
	})
	return c.catchUp()
}
