// Relates a simulated step to the other servers, and to the earlier steps of its run.

package main

// simServerHistory is what a run remembers of one server.
type simServerHistory struct {
	// past is a vector clock: for each server, the last of its moves that can have influenced this one.
	past       []int
	applied    uint64
	lastCustom uint64 // a hash of its last custom event that has sent a message
}

// simRead is a read, with the length of the run and the highest applied index at its start.
type simRead struct {
	node, number, applied uint64
	length                int
	members               simMembers
	term                  uint64 // if it was sent to a leader that had committed in its term
}

type simHistory struct {
	histories     []simServerHistory
	reads         []simRead
	answeredReads int
	lastCommitted Position
	lastApplied   uint64      // the highest index of a command that any server has applied
	applied       [][2]uint64 // indexes, with a hash of their entries
	elections     [][2]uint64 // terms, with their leaders
}

func newSimHistory(size int) (h simHistory) {
	for len(h.histories) < size {
		h.histories = append(h.histories, simServerHistory{past: make([]int, size)})
	}
	return h
}

func (h simHistory) clone() simHistory {
	h.histories, h.reads, h.applied, h.elections = simCopy(h.histories), simCopy(h.reads), simCopy(h.applied), simCopy(h.elections)
	return h
}

// simAgrees records the value of a key, and returns whether it had no other before.
func simAgrees(pairs *[][2]uint64, key, value uint64) bool {
	for _, pair := range *pairs {
		if pair[0] == key {
			return pair[1] == value
		}
	}
	*pairs = append(*pairs, [2]uint64{key, value})
	return true
}

// contradiction ends a run in which servers disagree. All its later steps would seem surprising.
func (r *simRun) contradiction(reason string, step *simStep) {
	r.suspect(reason, 0, step)
	r.hasEnded = true
}

func (r *simRun) classifyInCluster(step *simStep) {
	before, now := step.before, step.now
	r.advanceClock(step)
	if now.leads && (!before.leads || before.term != now.term) {
		voters := r.where(func(id uint64) bool {
			return r.views[id].term > now.term || r.views[id].term == now.term && r.views[id].vote == step.node
		})
		r.observe(step, "election", 0, simBits(now.inForce.isQuorum(voters), now.inForce.voting().has(step.node),
			now.holds(r.lastCommitted), now.durable.term == now.term))
		if !simAgrees(&r.elections, now.term, step.node) {
			r.contradiction("two leaders", step)
		}
	}
	if now.commit > before.commit {
		entry := now.positionAt(now.commit)
		storing := r.where(func(id uint64) bool { return r.views[id].durable.holds(entry) })
		if entry.Index > r.lastCommitted.Index {
			r.observe(step, "commit", 0, simBits(now.leads, entry.Term == now.term, before.inForce.isQuorum(storing), now.inForce.isQuorum(storing)))
			r.lastCommitted = entry
		}
	}
	for i, circumstance := range now.circumstances(step.node) {
		r.observe(step, "state", uint64(i), simHash(simBits(now.leads), circumstance))
	}
	for id, other := range r.views {
		if id == 0 || uint64(id) == step.node {
			continue
		} else if now.leads {
			r.classifyPair(step, step.node, uint64(id))
		} else if other.leads {
			r.classifyPair(step, uint64(id), step.node)
		}
	}
	r.classifyApplied(step)
	r.classifyReads(step)
}

// classifyPair observes how far a server has drifted from a leader, in its members and in its log.
func (r *simRun) classifyPair(step *simStep, leader, id uint64) {
	ahead, behind := r.views[leader], r.views[id]
	terms := simOrder(behind.term, ahead.term)
	r.observe(step, "state", 3, simHash(terms, simBits(r.declares["feature pre_vote"] || r.declares["feature sticky"]), simBits(ahead.inForce.voting().has(id), behind.inForce.voting().has(id),
		behind.inForce.voting().has(leader), behind.inForce.voting()&ahead.inForce.voting()&^simSetOf(id) == 0)))
	r.observe(step, "state", 4, simHash(terms, simBits(behind.leads, ahead.holds(behind.last), behind.last.Index > ahead.last.Index,
		behind.last.Index < ahead.snapshot.Index, behind.latest != behind.inForce)))
}

func (r *simRun) advanceClock(step *simStep) {
	past := simCopy(r.histories[step.node].past)
	if step.message != nil {
		for id, length := range step.message.past {
			if length > past[id] {
				past[id] = length
			}
		}
	}
	past[step.node], r.histories[step.node].past = len(r.moves), past
	for _, message := range step.messages {
		message.past = past
	}
}

func (r *simRun) classifyApplied(step *simStep) {
	server := &r.histories[step.node]
	if simStandard(&step.event).Type == "restart" {
		server.applied = step.now.snapshot.Index
	}
	if restored := step.out.Restored; restored != nil {
		r.observe(step, "restore", 0, simOrder(restored.Index, server.applied))
		server.applied = restored.Index
	}
	for _, entry := range step.out.Applied {
		r.observe(step, "apply", 0, simHash(simOrder(entry.Index, server.applied+1),
			simBits(entry.Index > step.now.commit, server.applied <= step.now.snapshot.Index)))
		if server.applied = entry.Index; entry.Command != nil && entry.Index > r.lastApplied {
			r.lastApplied = entry.Index
		}
		if !simAgrees(&r.applied, entry.Index, simHash(entry.Term, simCommandNumber(entry.Entry))) {
			r.contradiction("different entries", step)
		}
	}
}

func (r *simRun) classifyReads(step *simStep) {
	now := step.now
	isSettled := now.positionAt(now.commit).Term == now.term
	if event := simStandard(&step.event); event.Type == "read" {
		r.reads = append(r.reads, simRead{step.node, event.Read, r.lastApplied, len(r.moves), step.before.inForce, now.term * simBits(now.leads && isSettled)})
	}
	for _, answer := range step.out.ReadReady {
		for _, read := range r.reads {
			if read.node != step.node || read.number != answer.Read {
				continue
			}
			heard := r.where(func(id uint64) bool { return r.histories[step.node].past[id] >= read.length })
			r.observe(step, "read", simBits(r.declares["lease_expired"]), simBits(now.leads, isSettled, now.inForce.isQuorum(heard) || read.members.isQuorum(heard),
				now.inForce.voting().has(step.node), read.length == len(r.moves)))
			if r.answeredReads++; answer.Index < read.applied {
				r.suspect("stale read", 0, step)
			}
		}
	}
	r.reads = simFilter(r.reads, func(read simRead) bool { return read.node != step.node || now.hasRead(read.number) })
}

// owesRead returns whether a leader still has a read that it has accepted in its term.
func (r *simRun) owesRead(leader uint64) bool {
	for _, read := range r.reads {
		if read.node == leader && read.term == r.views[leader].term {
			return true
		}
	}
	return false
}
