// This file checks liveness at the end of a run of a simulated cluster of hashicorp/raft (main.go).
//
// Once the faults have ended, the cluster must reach a series of goals: a majority works while the
// others stay down, all members catch up, a leader stays in office, all calls return, each voter
// can lead, an isolated leader is replaced, and the cluster survives membership changes and a
// restart. The first goals find the logs, terms and timers as the faults have left them. A missed
// goal is reported as a finding. A life is one server from a start to its next crash, and unit is
// the heartbeat timeout.

package main

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// progressTimeout returns the time without progress after which a goal counts as missed. It is long,
// since the library waits up to ten seconds before it tries a follower again.
func progressTimeout() time.Duration { return 60 * max(unit, time.Second) }

// progress is the id of the rule that a missed goal violates.
const progress = "Progress"

// recover checks one goal after the other, and reports whether all are reached.
func (c *cluster) recover() bool {
	return c.surviveOutage() && c.awaitShutdowns() && c.catchUp() && c.keepLeader() && c.awaitOpenCalls() &&
		c.leadInTurn() && c.serveOtherCalls() && c.replaceLeader() &&
		c.changeMember() && c.changeMember() && c.awaitOpenCalls() && c.restartAll()
}

// await polls isReached under the global lock mu, and reports whether it became true. It calls
// explain and gives up if no server applies a new command for progressTimeout.
func (c *cluster) await(isReached func() bool, explain func()) (isDone bool) {
	furthest := make([]uint64, len(c.lives))
	since := time.Now()
	for rest, isLate := unit, false; !isDone && !isLate && !isClosed(); time.Sleep(rest) {
		locked(func() {
			for server, node := range c.lives {
				if rest == unit { // the first poll
					clear(node.sent)
				}
				// Only applied commands count, since endless elections also make logs grow.
				if index := node.machine.Index; index > furthest[server] {
					furthest[server] = index
					since = time.Now()
				}
			}
			if slices.ContainsFunc(c.lives, isStopping) { // that has its own deadline
				since = time.Now()
			}
			if len(c.away) > 0 && !c.hasMajority() { // a change has made them needed
				c.reconnect()
				since = time.Now()
			}
			isDone = isReached()
			rest = c.units(0.05, 0.15)
			isLate = !isDone && time.Since(since) > progressTimeout()
			if isLate && !c.explainBlocked() {
				explain()
			}
		})
	}
	return isDone
}

func isStopping(node *life) bool { return node.isAskedToStop && !node.isDown }

func (c *cluster) awaitShutdowns() bool {
	return c.await(func() bool { return !slices.ContainsFunc(c.lives, isStopping) }, nil)
}

// keepAway cuts servers off from the others until reconnect. To those, they are down.
func (c *cluster) keepAway(servers ...int) {
	c.isolate(servers...)
	for _, server := range servers {
		c.away[server] = true
		c.until[server] = time.Now().Add(never)
	}
}

func (c *cluster) reconnect() {
	clear(c.away)
	c.heal()
}

// hasMajority reports whether the servers that are not kept away are a majority of each
// configuration that one of them uses, or that is not known to be outdated.
func (c *cluster) hasMajority() bool {
	isPresent := func(server int) bool { return !c.away[server] }
	last := c.committed[len(c.committed)-1]
	if c.isRewritten {
		return true
	}
	for server, stored := range c.disks {
		members, index := stored.members()
		// A server's configuration counts if it is newer than the committed one, or a present voter
		// uses it.
		counts := index > last.membersIndex || isPresent(server) && statusOf(server, last.members) == voter
		if index > 0 && counts && !isMajority(members, isPresent) {
			return false
		}
	}
	return isMajority(last.members, isPresent)
}

// keepMinorityAway keeps as many servers away as the cluster can do without, trying them in order.
func (c *cluster) keepMinorityAway(order []int) {
	for _, server := range order {
		if c.away[server] {
			continue
		}
		c.away[server] = true
		if c.hasMajority() {
			noteCondition("minority down")
			c.keepAway(server)
		} else {
			delete(c.away, server)
		}
	}
}

// surviveOutage awaits a write while a minority stays down, often with the last leader in it.
func (c *cluster) surviveOutage() bool {
	if !c.hasOutage {
		return true
	}
	var rest time.Duration
	locked(func() {
		order := random.Perm(len(c.lives))
		if chance(0.5) {
			order = slices.Insert(order, 0, c.leader)
		}
		c.keepMinorityAway(order)
		if chance(0.1) { // long enough for any back-off to reach its limit
			rest = 20 * unit
		}
	})
	defer locked(c.reconnect)
	if !c.catchUp() || !c.writeAtLeader() {
		return false
	}
	time.Sleep(rest)
	return true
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
		if behind == nil || leader.isDown || leader.role != raft.Leader {
			c.explainNoLeader()
		} else {
			behind.explainLag(leader)
		}
	})
}

// straggler returns a member that is down or has not applied this leader's whole log, or nil. Those
// that are kept away do not count.
func (node *life) straggler() *life {
	end := node.disk.end()
	lastCommand := uint64(0)
	if last := node.created[end]; last != nil && !node.isRewritten {
		lastCommand = last.lastCommand
	}
	for _, member := range node.members().Servers {
		peer := node.lives[serverOf(member.ID)]
		if node.away[peer.server] {
			continue
		}
		if !node.isUp(peer.server) || peer.raft.AppliedIndex() < end.index || peer.machine.Index < lastCommand {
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
	if c.hasSlowServers || c.hasReloads {
		wait = 2 * slowness * unit
	}
	return c.await(func() bool {
		found := c.soleLeader()
		if found != nil && found.raft.CurrentTerm() != term {
			leader = found
			term = found.raft.CurrentTerm()
			since = time.Now()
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

// replaceLeader cuts off the leader with its non-voters. It must step down, and a bare majority must
// go on. Often one voter of that majority has just missed a write, and may have timed out.
func (c *cluster) replaceLeader() bool {
	if !c.catchUp() {
		return false
	}
	var old *life
	var rest time.Duration
	locked(func() {
		old = c.soleLeader()
		if old == nil || len(votersOf(old.members())) < 3 {
			old = nil
		} else if server := random.Intn(len(c.lives)); server != old.server {
			c.keepAway(server)
			rest = c.units(0, pick(0, 5))
		}
	})
	if old == nil {
		return true
	}
	if !c.writeAtLeader() {
		return false
	}
	time.Sleep(rest)
	c.restartFromSnapshots(old)
	locked(func() {
		c.reconnect()
		noteCondition("minority down")
		c.keepAway(append(learnersOf(old.members()), old.server)...)
		c.keepMinorityAway(random.Perm(len(c.lives)))
		if learners := learnersOf(old.members()); len(learners) > 0 { // they get a change that is then undone
			old.changeMembers(learners[0])
		}
	})
	isReplaced := c.await(
		func() bool { return old.raft.State() != raft.Leader || old.isDown || !c.away[old.server] },
		func() {
			old.report("QUORUM-CHECK", "isolated-leader-stays", "still leads, although no voter has answered it for %v", progressTimeout())
		},
	) && c.writeAtLeader() && c.verifyLeader()
	locked(c.reconnect)
	return isReplaced && c.catchUp()
}

// restartFromSnapshots makes the present followers take a snapshot and restart, in runs in which that
// leaves their logs empty. They must then vote by their snapshots.
func (c *cluster) restartFromSnapshots(leader *life) {
	if !c.hasRestarts || c.template.TrailingLogs > 0 {
		return
	}
	forFollowers := func(do func(*life)) {
		locked(func() {
			for server, node := range c.lives {
				if node != leader && c.isUp(server) && !c.away[server] {
					do(node)
				}
			}
		})
		time.Sleep(unit / 20)
	}
	time.Sleep(2 * c.template.CommitTimeout) // for them to apply all entries
	forFollowers(func(node *life) { node.begin(node.takeSnapshot) })
	forFollowers(func(node *life) { c.restart(node.server, 0) })
}

// changeMember asks for a change, and awaits a stable cluster after it. The server that it concerns
// is often cut off meanwhile, and returns without knowing of it.
func (c *cluster) changeMember() bool {
	if !c.hasChanges {
		return true
	}
	rest := unit / 10
	locked(func() {
		if leader, server := c.soleLeader(), random.Intn(len(c.lives)); leader != nil {
			if server != leader.server && chance(0.6) {
				c.keepMinorityAway([]int{server})
				rest = c.units(2, 6)
			}
			leader.changeMembers(server)
		}
	})
	time.Sleep(rest)
	locked(c.reconnect)
	return c.awaitOpenCalls() && c.catchUp()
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
		call := busy.calls[0]
		if _, index := busy.disk.members(); index != call.membersIndex && call.name == "VerifyLeader" {
			busy.reportSymptom(progress, "verify-during-change", "call during a change", "never answers a call of VerifyLeader that precedes a membership change")
		} else {
			busy.report(progress, "call-pending/"+call.name, "is %v, and never answers a call of "+call.name, busy.raft.State())
		}
	})
}

// restartAll restarts all servers at once, and awaits their recovery from their disks.
func (c *cluster) restartAll() bool {
	if !c.hasRestarts {
		return c.catchUp()
	}
	locked(func() {
		for server := range c.lives {
			c.restart(server, c.units(0, 0.2))
		}
	})
	return c.catchUp()
}
