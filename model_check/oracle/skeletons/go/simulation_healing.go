// The fault-free end of a simulated run. It only guesses whether the cluster has stalled: raft-ref
// then heals the run itself, with more time and with the exemptions that a correct Raft needs.

package main

// simHealing says how raft-ref is to heal a returned run.
type simHealing struct {
	Without  []uint64 `json:"without"`
	Workload string   `json:"workload"`
}

func (r *simRun) heal() {
	length, down := len(r.moves), r.drawDown()
	r.isHealing, r.slowDisks, r.slowAppliers = true, down, down
	for id := range r.cut {
		if r.cut[id] = down; down.has(uint64(id)) {
			r.cut[id] = r.everyone()
		}
	}
	for r.Network != "fifo" && len(r.pending) > 0 {
		r.delay(r.pending[0])
	}
	workload, symptom := "none", r.recover(r.everyone()&^down)
	if symptom == 0 && r.leader() != 0 && r.mix.Workload != "none" {
		workload, symptom = r.mix.Workload, r.serve(r.everyone()&^down)
	}
	if symptom == 0 || r.hasEnded {
		return
	}
	if surprise := r.counts.ofSuspect(simHash(simText(workload), symptom)) / 2; surprise > r.best.Surprise {
		r.best = simResult{Reason: "stall", Surprise: surprise, Heal: &simHealing{down.list(), workload}}
		r.bestLength = length
	}
}

// drawDown returns no server, or servers without which every configuration still has a quorum.
func (r *simRun) drawDown() (down simSet) {
	for tries := r.Intn(2) * len(r.servers); tries > 0; tries-- {
		if more := down | simSetOf(r.oneOf(0)); r.hasQuorums(^more) {
			down = more
		}
	}
	return down
}

func (r *simRun) hasQuorums(up simSet) bool {
	return r.everyone() == r.where(func(id uint64) bool {
		view := r.views[id]
		return view.latest.isQuorum(up) && view.committed.isQuorum(up) && view.inForce.isQuorum(up)
	})
}

// settle causes an event at some servers, each time with all that follows from it.
func (r *simRun) settle(servers simSet, name string) {
	for _, id := range servers.list() {
		r.request(id, name)
		r.exchange(1, false)
	}
}

// recover fires timers until the servers that are up have caught up with a leader. It returns the
// symptom if they do not, and otherwise 0.
func (r *simRun) recover(up simSet) (symptom uint64) {
	r.exchange(1, false)
	progress := uint64(0)
	for period, idle := 0, 0; period < 30 && !r.hasEnded; period++ {
		if symptom = r.symptom(up); symptom == 0 {
			break
		}
		leader, start, earlier := r.leader(), len(r.moves), progress
		if leader != 0 {
			r.heartbeats(leader, up, idle)
		} else if winners := r.where(r.canWin) & up; winners != 0 {
			r.settle(r.leaders()&up, [...]string{"heartbeat_timeout", "quorum_check", "quorum_check"}[idle%3])
			r.settle(up&^r.leaders(), "contact_lost")
			r.settle(simSetOf(winners.list()[idle/3%winners.size()]), "election_timeout")
		} else {
			return 0
		}
		progress = leader
		for _, id := range up.list() {
			progress = simHash(progress, r.views[id].commit, r.views[id].last.Index)
		}
		if idle++; progress != earlier {
			idle = 0
		} else if idle > 8 && r.hasQuorums(up) {
			return simHash(symptom, r.lastArrival(start))
		}
	}
	return 0
}

// heartbeats lets time pass at a leader. The longer the cluster is idle, the more timers fire.
func (r *simRun) heartbeats(leader uint64, up simSet, idle int) {
	view := r.views[leader]
	r.settle(simSetOf(leader), "heartbeat_timeout")
	if view.transferee != 0 {
		r.settle(simSetOf(leader), "transfer_timeout")
	}
	if view.last.Term != view.term && !r.declares["feature noop"] {
		r.settle(simSetOf(leader), "propose")
	}
	if idle == 3 && view.snapshot.Index > 0 && view.firstMembers != view.inForce {
		r.settle(simSetOf(leader), "compact") // a new member may refuse a snapshot that lacks it
	}
	if idle > 0 {
		r.settle(up&view.inForce.voting()&r.where(func(id uint64) bool { return r.views[id].term > view.term }), "election_timeout")
	}
}

// lastArrival returns the kind of the last message that has arrived since the run had this length.
func (r *simRun) lastArrival(length int) (kind uint64) {
	for _, move := range r.moves[length:] {
		if move.message != nil && !move.isLoss {
			kind = move.message.kind
		}
	}
	return kind
}

// symptom returns a hash of how the servers that are up fall short of an idle cluster, or 0.
func (r *simRun) symptom(up simSet) uint64 {
	leader := r.leader()
	if leader == 0 {
		return simHash(simText("no leader"), simBits(r.leaders()&up != 0, up == r.everyone()))
	}
	view := r.views[leader]
	members := view.inForce
	for _, id := range ((members.voting() | members.learners) & up).list() {
		if other := r.views[id]; !other.isShutDown && (other.last != view.last || other.commit < view.commit) {
			return simHash(simText("lagging"), simText(other.role), simOrder(other.term, view.term),
				simBits(members.voting().has(id), other.last == view.last, other.last.Index < view.snapshot.Index))
		}
	}
	waits := simBits(view.commit < view.last.Index, view.transferee != 0, r.owesRead(leader),
		members.outgoing != 0 && r.declares["feature auto_leave"],
		up&r.where(func(id uint64) bool { return r.views[id].openCalls > 0 }) != 0)
	if waits == 0 {
		return 0
	}
	return simHash(waits, simBits(members.outgoing != 0, members.voting().size() == 1))
}

// serve gives a recovered cluster the request of the run's workload, and returns a symptom or 0.
func (r *simRun) serve(up simSet) uint64 {
	leader := r.leader()
	before, node, answered := r.views[leader], leader, r.answeredReads
	name := map[string]string{"command": "propose", "all": "read", "change": "change", "transfer": "transfer"}[r.mix.Workload]
	others := before.inForce.voters & up &^ simSetOf(leader)
	if r.chosen = r.oneOf(others); name == "transfer" && others == 0 {
		return 0
	}
	if name == "read" && r.declares["feature follower_reads"] {
		node = r.oneOf(before.inForce.staying() & up)
	}
	length := len(r.moves)
	if r.settle(simSetOf(node), name); len(r.moves) == length {
		return 0
	}
	if symptom := r.recover(up); symptom != 0 {
		return symptom
	}
	members := before.inForce
	if name == "propose" && members.staying()&up&r.where(func(id uint64) bool { return r.missesCommand(id, before.last.Index) }) != 0 {
		return simText("not applied")
	}
	if r.answeredReads > answered || r.views[leader].last != before.last || name == "transfer" && r.leader() == r.chosen {
		return 0
	}
	return simHash(r.lastArrival(length), simMembership(members, node), simBits(node == leader, members.voting().size() == 1))
}
