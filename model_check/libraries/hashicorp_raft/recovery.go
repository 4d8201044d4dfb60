// This file checks liveness at the end of a run of the harness, the program that runs a cluster of
// hashicorp/raft under random faults in virtual time.
//
// Once the faults have ended, the cluster must reach a series of goals: all members catch up, a
// leader stays in office, each voter can lead, an isolated leader is replaced, all calls return,
// and the cluster survives a restart. A missed goal is reported as a finding. A life is one server
// from a start to its next crash.

package main

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// progressTimeout is the time without progress after which a goal counts as missed. It is long,
// since the library waits up to ten seconds before it tries a follower again.
const progressTimeout = 60 * unit

// progress is the id of the rule that a missed goal violates.
const progress = "Progress"

// recover checks one goal after the other, until one is not reached.
func (c *cluster) recover() {
	if c.catchUp() && c.keepLeader() && c.leadInTurn() && c.replaceLeader() && c.awaitOpenCalls() && c.restartAll() {
		locked(func() { note("recovered", "") })
	}
}

// await polls isReached under the global lock mu, and reports whether it became true. It calls
// explain and gives up if no server applies a new command for progressTimeout.
func (c *cluster) await(isReached func() bool, explain func()) (isDone bool) {
	furthest, since := make([]uint64, len(c.lives)), time.Now()
	for rest, isLate := unit, false; !isDone && !isLate && !isClosed(); time.Sleep(rest) {
		locked(func() {
			for server, node := range c.lives {
				if rest == unit { // the first poll
					clear(node.sent)
				}
				// Only applied commands count, since endless elections also make logs grow.
				if index := node.machine.Index; index > furthest[server] {
					furthest[server], since = index, time.Now()
				}
			}
			if !c.hasPreVote {
				c.cutOffRemoved()
			}
			isDone, rest = isReached(), c.units(0.05, 0.15)
			if isLate = !isDone && time.Since(since) > progressTimeout; isLate {
				explain()
			}
		})
	}
	return isDone
}

// cutOffRemoved isolates the removed servers, as an operator would stop them. Without pre-votes,
// Raft lets them disrupt the others for ever (dissertation §4.2.3).
func (c *cluster) cutOffRemoved() {
	last := c.committed[len(c.committed)-1]
	for server := range c.lives {
		isNeeded := last.index == 0 || statusOf(server, last.members) != absent
		for _, stored := range c.disks {
			members, index := stored.members()
			isNeeded = isNeeded || index > last.membersIndex && statusOf(server, members) != absent
		}
		if !isNeeded {
			c.isolate(server)
		}
	}
}

// soleLeader returns the only leader if it has committed its whole log, including an entry of its
// term, and otherwise nil.
func (c *cluster) soleLeader() *life {
	if found := c.leaders(); len(found) == 1 {
		if node := found[0]; node.raft.CommitIndex() >= node.disk.end().index && node.disk.end().term == node.raft.CurrentTerm() {
			return node
		}
	}
	return nil
}

// catchUp waits until all members have applied a leader's whole log, without further writes.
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

// straggler returns a member that is down or has not applied this leader's whole log, or nil.
func (node *life) straggler() *life {
	last := node.created[node.disk.end()]
	for _, member := range node.members().Servers {
		peer := node.lives[serverOf(member.ID)]
		if !node.isUp(peer.server) || last == nil || peer.raft.AppliedIndex() < last.index || peer.machine.Index < last.lastCommand {
			return peer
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
		for _, node := range c.leaders() {
			order = append(append([]int{node.server}, order...), votersOf(node.members())...)
		}
	})
	for _, server := range order {
		if !c.writeAt(func(*life) int { return server }) {
			return false
		}
	}
	return true
}

// writeAt awaits a successful write at the server that choose names, given the present leader. It
// first transfers the leadership there if necessary, and retries after errors.
func (c *cluster) writeAt(choose func(leader *life) int) bool {
	var leader *life
	var done <-chan error
	var isWrite bool
	var next time.Time
	key, problem := "no-answer", "no answer"
	return c.await(func() bool {
		select {
		case err := <-done:
			if err == nil && isWrite {
				return true
			}
			if done, key, problem = nil, "no-error", "no error"; err != nil {
				key, problem, next = err.Error(), err.Error(), time.Now().Add(unit)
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
			leader.reportSymptom(progress, "stuck-transfer", "stuck transfer", "leads, but answers every call with: leadership transfer in progress")
		case isWrite:
			leader.report(progress, "write-fails/"+key, "leads term %d, but takes no write: "+named, leader.raft.CurrentTerm())
		default:
			leader.report(progress, "transfer-fails/"+key, "cannot transfer its leadership to server %d: "+named, choose(leader))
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
		for _, server := range cut {
			c.until[server] = time.Now().Add(24 * time.Hour)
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

// awaitOpenCalls waits until all calls of the library's API have returned.
func (c *cluster) awaitOpenCalls() bool {
	var busy *life
	return c.await(func() bool {
		server := slices.IndexFunc(c.lives, func(node *life) bool { return !node.isDown && len(node.calls) > 0 })
		if server >= 0 {
			busy = c.lives[server]
		}
		return server < 0
	}, func() {
		name := slices.MinFunc(slices.Collect(maps.Keys(busy.calls)), func(a, b *string) int { return strings.Compare(*a, *b) })
		if _, index := busy.disk.members(); index != busy.calls[name] && *name == "VerifyLeader" {
			busy.reportSymptom(progress, "verify-during-change", "call during a change", "never answers a call of VerifyLeader that precedes a membership change")
		} else {
			busy.report(progress, "call-pending/"+*name, "is %v, and never answers a call of "+*name, busy.raft.State())
		}
	})
}

// restartAll restarts all servers at once, and awaits their recovery from their disks.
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
