// Draws the membership changes of a simulated run.

package main

// change leaves a joint configuration, or adds, removes, promotes or demotes the chosen server and
// perhaps others. One change in ten need not be valid.
func (r *simRun) change(old simMembers) simMembers {
	isCareless, next := !r.isHealing && r.chance(0.1), simMembers{old.voters, 0, old.learners &^ old.voters}
	if old.outgoing != 0 && !isCareless {
		return next
	}
	isJoint := r.drawsJoint()
	moved := simSetOf(r.chosen)
	if (isJoint || isCareless) && r.chance(0.6) {
		moved = r.everyone() & simSet(r.Uint64()|r.Uint64())
	}
	toLearners := moved & simSet(r.Uint64()) & (old.voters | simSet(r.Uint64())) &^ old.learners
	dropped := moved & old.learners & simSet(r.Uint64()&r.Uint64())
	next.voters, next.learners = (old.voters^moved)&^toLearners&^dropped, next.learners&^moved|toLearners
	if next.voters == 0 {
		next.voters, next.learners = simSetOf(r.chosen), next.learners&^simSetOf(r.chosen)
	}
	if isJoint && (next.voters != old.voters || r.declares["feature single_server_changes"]) {
		next.outgoing = old.voters
	}
	return next
}

func (r *simRun) drawsJoint() bool {
	return r.declares["feature joint_consensus"] && (!r.declares["feature single_server_changes"] || r.chance(0.4))
}

// reconfigure changes the members, as an operator does, until one server is the only voter or, if
// it adds servers, the only voter that remains. The messages of the last change are left in flight.
func (r *simRun) reconfigure(kept uint64, addsServers bool) {
	leader, goal := r.leader(), simSetOf(kept)
	if leader == 0 {
		return
	}
	if addsServers {
		goal |= r.everyone() &^ r.views[leader].latest.voters
	}
	for left := len(r.servers); left > 0 && r.views[leader].leads; left-- {
		old := r.views[leader].latest
		next := r.changeTowards(goal, old, leader)
		if next == old {
			return
		}
		r.cause(leader, Event{Type: "change", Members: next.listed()})
		isLast := next.voters == goal && (next.outgoing == 0 || r.declares["feature auto_leave"])
		if isLast || r.views[leader].latest == old {
			return
		}
		r.exchange(1, false)
	}
}

// changeTowards returns the next configuration on the way to these voters. The leader leaves last.
func (r *simRun) changeTowards(goal simSet, old simMembers, leader uint64) simMembers {
	next := simMembers{old.voters, 0, old.learners &^ old.voters}
	joining, leaving := goal&^old.voters, old.voters&^goal&^simSetOf(leader)
	switch {
	case old.outgoing != 0 || old.voters == goal:
		return next
	case r.drawsJoint():
		next.voters, next.outgoing = goal, old.voters
	case joining != 0:
		next.voters |= simSetOf(r.oneOf(joining))
	case leaving != 0:
		next.voters &^= simSetOf(r.oneOf(leaving))
	default:
		next.voters = goal
	}
	next.learners = (next.learners | old.voters&simSet(r.Uint64())) &^ next.voters
	return next
}

func (m simMembers) listed() Members {
	return Members{m.voters.list(), m.outgoing.list(), m.learners.list()}
}
