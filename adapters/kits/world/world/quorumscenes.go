// This file has the scenes in which a committed entry hangs by one server. Any two majorities share a
// server (§5.4 of the paper), and here they share no other: the witness. So the entry is lost if that has
// not synced it, drops it again, or votes for an outdated log.

package main

import (
	"slices"
	"time"
)

// blackOut cuts the power of all servers at the acknowledgement of a write. The leader returns last, so
// the followers' disks must have the write. Without a writeback before, a Raft that never syncs would
// also lose its configuration, and stall instead of showing the loss.
func (p *planner) blackOut(writesBack bool) {
	if writesBack && p.hardCrash() == power {
		p.stage(item{Kind: writeback})
	}
	if p.commit() == nil {
		return
	}
	p.stage(item{Kind: p.hardCrash(), Servers: ids(p.leader), Lasts: 3 * p.w.unit})
	for _, s := range p.followers() {
		p.stage(item{Kind: p.hardCrash(), Servers: ids(s), Lasts: p.w.unit / 5})
	}
	p.w.reach(blackoutScene)
	p.w.runFor(3 * p.w.unit)
}

// blackOutSegments cuts the power of all servers after each of several large writes, one of which may have
// begun a new file.
func (p *planner) blackOutSegments() {
	for range 6 {
		p.writeLarge(p.leader, 450<<10)
		p.awaitAnswers(p.leader)
		if !p.restart(p.hardCrash(), p.members()...) || p.commit() == nil {
			return
		}
		p.w.reach(blackoutScene)
	}
}

// A bareQuorum is a majority with no server to spare, and the rest of the cluster.
type bareQuorum struct {
	holders, rest []*server
	// witness is the holder that will meet the rest.
	witness *server
	// apart has the faults that keep the rest away.
	apart []*item
	// hasLostEntries tells that the rest has a deposed leader with entries that no holder has.
	hasLostEntries bool
}

// leaveOut separates the rest from a bare quorum around the leader, which commits some entries without it.
func (p *planner) leaveOut(entries int) (q bareQuorum) {
	q.holders, q.rest = p.split(nil, p.leader)
	q.witness, q.apart = q.holders[1], []*item{p.separate(q.rest...)}
	if entries > 0 {
		p.runLoad(entries, 2*p.w.unit)
	}
	return q
}

// replaceLeader gives the leader a minority and entries that are never committed, and lets the others
// elect a successor, whose first entries are the kept ones. The result has no holders if they do not.
func (p *planner) replaceLeader(lost, kept func()) (q bareQuorum) {
	holders, rest := p.split(p.leader, p.anyOf(p.followers()))
	old, hasSuccessor, before := p.leader, p.deposing(), p.tick
	q.rest, q.apart = rest, []*item{p.separate(rest...)}
	lost()
	// A leader may refuse a write at once, and later store only its next term.
	hasTaken := slices.ContainsFunc(p.tracked, func(write *trackedWrite) bool { return write.since >= before && !hasFailed(write) })
	if winner := p.awaitWinner(3*p.w.unit/2, holders...); winner != nil && p.awaitVotes(winner) {
		p.setLeader(winner)
	} else if p.commitAmong(holders) == nil {
		return q
	}
	if kept(); p.commitAmong(holders) != nil {
		q.holders, q.witness = holders, p.anyOf(without(holders, p.leader))
		q.hasLostEntries = hasSuccessor() && p.needs(hasTaken && p.of(old).stored.tick > before, "the leader was not seen to append a write while it was cut off")
	}
	return q
}

func nothing() {}

// pileUp gives the leader writes that all wait at once, and returns the first. The longer backlogs are
// beyond the usual sizes of batches.
func (p *planner) pileUp(count int) *trackedWrite {
	first := p.offer(p.leader)
	if first == nil {
		return nil
	}
	p.until(p.w.unit/10, func() bool { return p.holds(p.leader, first) })
	if count > 1 {
		p.beginLoad(item{Count: count - 1, Clients: count - 1, Lasts: p.w.unit})
		p.w.runFor(p.electionTime())
	}
	return first
}

// passOn takes the other holders away, lets the witness crash, and leaves the election to it and the rest.
func (p *planner) passOn(q bareQuorum, write *trackedWrite, crash string) {
	if write == nil {
		return
	}
	p.separate(without(q.holders, q.witness)...)
	needsElection := q.witness != p.leader || crash != noCrash
	if q.witness == p.leader {
		p.dropQueued(p.leader, q.rest...)
	}
	p.readEach(q.rest, write)
	if !p.restart(crash, q.witness) {
		return
	}
	p.end(q.apart...)
	if p.commitAmong(append(q.rest, q.witness)) != nil {
		if p.needs(needsElection, "the server with the entry has led already") {
			p.w.reach(bareQuorumScene)
		}
		p.readEach([]*server{p.leader}, write)
		p.awaitAnswers(p.leader)
	}
}

// crashWitness is passOn at the acknowledgement. The witness is a follower, or the leader itself.
func (p *planner) crashWitness(isLeader bool) {
	q := p.leaveOut(p.drawLag())
	if isLeader && p.w.storesState() { // it may write in parallel with its followers, and finish last
		p.stage(item{Kind: slowDisk, Servers: ids(p.leader), Lasts: p.w.unit, Latency: p.w.unit / 8})
	}
	write := p.commitAmong(q.holders)
	if q.witness = p.anyOf(without(q.holders, p.leader)); isLeader {
		q.witness = p.leader
	}
	p.passOn(q, write, ifElse(p.Chance(0.8), p.hardCrash(), p.anyCrash()))
}

// drawLag returns the number of further entries by which a follower lags.
func (p *planner) drawLag() int { return int(p.Pick(0, 0, 0, 2, 20, 70)) }

// askWitness lets an outdated server stand first. Meanwhile the witness still hears its leader, so its own
// timer does not run out.
func (p *planner) askWitness(q bareQuorum) {
	write := p.commitAmong(q.holders)
	if write == nil {
		return
	}
	q.witness = p.anyOf(without(q.holders, p.leader))
	others := without(q.holders, q.witness)
	p.holdAll(others, q.rest...)
	p.holdAll(q.rest, others...)
	p.end(q.apart...)
	// A deposed leader first hears of the next term, and stores that.
	p.w.runFor(p.w.unit / 4)
	since := p.tick
	p.untilOne(2*p.w.unit, q.rest, func(s *server) bool { return p.link(s, q.witness).sent > since && p.of(s).called > since })
	p.passOn(q, write, noCrash)
}

// meetDeposedLeader lets the requests of a deposed leader reach the witness, which may have restarted.
func (p *planner) meetDeposedLeader() {
	old := p.leader
	q := p.replaceLeader(func() { p.pileUp(int(p.Pick(1, 3, 6))) }, nothing)
	if q.holders == nil {
		return
	}
	p.passOn(q, p.commitAmong(q.holders), ifElse(p.Chance(0.5), p.anyCrash(), noCrash))
	p.audit(old)
}

// missElection is meetDeposedLeader with a witness that has not voted, so only the successor's entries
// have told it of the new term. That takes five servers.
func (p *planner) missElection() {
	w, old, witness := p.w, p.leader, p.anyOf(p.followers())
	voters := without(p.followers(), witness)
	if 2*len(voters) <= len(p.members()) {
		return
	}
	p.stage(item{Kind: kill, Servers: ids(witness), Lasts: 3 * w.unit})
	apart := p.separate(old)
	p.pileUp(3)
	if p.commitAmong(voters) == nil || !p.until(4*w.unit, witness.isReady) {
		return
	}
	spare := p.anyOf(without(voters, p.leader))
	away, holders := p.separate(spare), append(without(voters, spare), witness)
	write := p.commitAmong(holders)
	if write == nil {
		return
	}
	p.separate(without(holders, witness)...)
	p.restart(p.anyCrash(), witness)
	// The spare voter would tell the deposed leader of the new term, so it comes later.
	since := p.tick
	p.end(apart)
	p.until(w.unit/2, func() bool { return p.link(witness, old).heard > since })
	w.runFor(p.electionTime())
	p.passOn(bareQuorum{holders: holders, rest: []*server{old, spare}, witness: witness, apart: []*item{away}}, write, noCrash)
}

// overtakeRequest lets a request of the leader reach the witness after those with later entries.
func (p *planner) overtakeRequest() {
	w, leader := p.w, p.leader
	q := p.leaveOut(0)
	latency := time.Duration(p.Pick(0.2, 0.45, 0.45, 0.45) * float64(w.unit))
	p.stage(item{Kind: latePacket, Servers: ids(leader, q.witness), Latency: latency})
	since, end := p.tick, now()+latency+w.unit/20
	isOvertaken := func() bool { return p.link(leader, q.witness).overtaken > since }
	var last *trackedWrite
	for range 3 {
		write := p.offer(leader)
		if p.until(latency/4, func() bool { return p.isCommitted(write) }) || last == nil {
			last = write
		}
	}
	if p.until(end-now(), isOvertaken); !p.isCommitted(last) {
		last = p.commitAmong(q.holders)
	}
	if q.witness != p.leader {
		p.letArrive()
		p.passOn(q, last, noCrash)
	}
}

// readEarly lets the witness store a write, and never hear of its commit. It then wins an election, and
// gets reads until it has committed in its own term (§8 of the paper). Its voters lag, so they confirm its
// term before they store an entry of that term.
func (p *planner) readEarly(holdsAtOnce bool, lag int) {
	w, leader := p.w, p.leader
	q := p.leaveOut(lag)
	s, voters := q.witness, q.rest
	write := p.offer(leader)
	if write == nil || !p.needs(p.until(w.unit/2, func() bool { return p.holds(s, write) }), "the follower was not seen to store a write") {
		return
	}
	// A transport that needs more of the leader's packets for the reply is stopped only at the answer.
	if holdsAtOnce {
		p.holdUp(leader, s)
	}
	stored := p.tick
	p.until(w.unit/2, func() bool { return p.link(s, leader).heard > stored })
	replied := p.tick
	if !p.awaitCommit(write, w.unit/2) {
		return
	}
	p.separate(without(q.holders, s)...)
	lacksCommit := p.link(leader, s).heard < replied
	if p.Chance(0.25) {
		p.restart(p.anyCrash(), s)
	}
	if w.storesState() && p.Chance(0.4) {
		p.stage(item{Kind: slowDisk, Servers: ids(ifElse(p.Chance(0.7), voters, []*server{s})...), Lasts: 3 * w.unit, Latency: w.unit / 15})
	}
	p.end(q.apart...)
	if p.awaitWinner(6*w.unit, s) == nil || !p.awaitVotes(s) {
		return
	}
	// A leader may take reads only after some step, so one follows each reply.
	for range 5 {
		p.readEach([]*server{s}, write)
		since := p.tick
		if p.untilOne(w.unit/3, voters, func(voter *server) bool { return p.link(voter, s).arrived.tick > since }) == nil {
			break
		}
		p.letArrive()
	}
	p.readEach(voters, write)
	p.awaitAnswers(s)
	p.leader = s
	if p.commitAmong(append(voters, s)) != nil && p.needs(p.leader == s, "another server has become the leader") &&
		p.needs(lacksCommit, "the follower may have heard of the commit before its election") {
		w.reach(earlyReadScene)
	}
}

// passOnOldEntries is Figure 8 of the paper. A leader appends entries alone, and so does its successor. The
// first returns, and gets its oldest entries to a majority, but none of its new term. The second then
// returns too, and overwrites them. A Raft with a no-op sends that along, unless the batch is full.
func (p *planner) passOnOldEntries(backlog int) {
	w, first, others := p.w, p.leader, p.followers()
	apart, hasSuccessor := p.separate(first), p.deposing()
	old := p.pileUp(backlog)
	hasTaken := !hasFailed(old)
	if p.w.mayPad() && backlog < 10 && p.Chance(0.3) { // a batch may be limited by its bytes
		for range 3 {
			p.writeLarge(first, int(p.Pick(40<<10, 600<<10)))
		}
	}
	second := p.awaitWinner(4*w.unit, others...)
	if old == nil || second == nil {
		return
	}
	hasOldEntries := hasSuccessor() && hasTaken
	voters := p.votersOf(second, p.of(second).initiative.tick)
	p.untilAll(w.unit/5, voters, func(voter *server) bool { return p.link(voter, second).sent > p.link(second, voter).followed })
	hidden := []*item{p.holdUp(second, without(p.members(), second)...)}
	p.awaitVotes(second)
	for range 3 {
		p.write(second, atOnce)
	}
	w.runFor(p.electionTime())
	helpers, _ := p.drawFrom(without(others, second), len(p.members())/2)
	hidden = append(hidden, p.separate(append(slices.Clone(helpers), first)...))
	p.dropQueued(first, helpers...)
	p.end(apart)
	if p.awaitWinner(5*w.unit, first) == nil {
		return
	}
	p.awaitVotes(first)
	old = p.track(first, old.key, old.value) // only its arrivals from now on count
	if !p.forEachWhen(w.unit, helpers, func(s *server) bool { return p.holds(s, old) }, func(s *server) { p.holdUp(first, s) }) {
		p.miss("the returned leader was not seen to pass on its old entries")
		return
	}
	p.readEach([]*server{first}, old)
	w.runFor(w.unit / 5)
	p.separate(first)
	p.end(hidden...)
	if write := p.commitAmong(others); write != nil {
		if p.needs(hasOldEntries, "the leader has not appended a write while it was cut off") &&
			p.needs(p.seesStores() || p.showsValues, "neither files, states nor packets show which entries a server has") {
			w.reach(figure8Scene)
		}
		p.audit(first, old.key)
	}
}

// loseMinority takes the largest minority away by a lasting fault, until the others have committed
// without it; see majority.go. With the leader first, number selects consecutive members.
func (p *planner) loseMinority(number int, kind string) {
	w, members := p.w, append([]*server{p.leader}, p.followers()...)
	size := (len(members) - 1) / 2
	lost := slices.Concat(members, members)[number*size:][:size]
	switch {
	case kind == slowDisk: // a call that waits for this disk times out
		p.stage(item{Kind: kind, Servers: ids(lost...), IsLasting: true, Latency: 2 * callTimeout * w.unit})
	case kind == freeze || kind == kill && w.mayRestart():
		for _, s := range lost {
			p.stage(item{Kind: kind, Servers: ids(s), IsLasting: true})
		}
	default:
		p.stage(item{Kind: partition, Servers: ids(lost...), IsLasting: true})
	}
	p.write(p.leader, justAfter)
	if number != leadersMinority { // the leader's queues and windows for the lost servers fill up
		p.runLoad(3*loadClients, 3*w.unit)
	}
	if kind == freeze {
		p.awaitNoAnswer(lost)
	}
	w.runFor(w.unit / 10)
}

// outlastFollower kills a follower for good, and lets one client write on. Unlike a partition, after which
// TCP's buffers take what is sent, that leaves each message for the follower with the leader. One write at a
// time makes one message each, and so more than a queue usually holds.
func (p *planner) outlastFollower() {
	const writes, mostLoads = 1100, 4
	w, before := p.w, p.w.loaded
	p.stage(item{Kind: kill, Servers: ids(p.anyOf(p.followers())), IsLasting: true})
	w.runFor(2 * justAfter)
	// The client stops at an error, as after a change of the leader.
	for loads := 0; loads < mostLoads && w.loaded-before < writes; loads++ {
		if p.commitAmong(without(p.members(), w.lost()...)) == nil {
			return
		}
		p.awaitLoad(p.beginLoad(item{Count: writes - (w.loaded - before), Clients: 1, Lasts: 4 * longestLoad * w.unit}))
	}
}

// leaveRivals takes the leader away for good, and leaves one server with the higher term, and one with the
// longer log. Only the second can win, once it has learned that term. With pre-votes, the first gets its
// term only if both miss their leader for a while.
func (p *planner) leaveRivals() {
	w, leader := p.w, p.leader
	for range 3 {
		unheard := p.holdUp(leader, p.followers()...)
		s := p.awaitCandidate(p.followers(), false)
		if s == nil {
			return
		}
		apart := p.separate(s)
		p.dropQueued(s, without(p.members(), s)...)
		p.end(unheard)
		if write := p.offer(leader); p.awaitCommit(write, w.unit/3) {
			p.stage(item{Kind: partition, Servers: ids(leader), IsLasting: true})
			p.dropQueued(s, without(p.members(), s)...)
			return
		}
		if p.end(apart); !p.settle() {
			return
		}
		leader = p.leader
	}
}

// awaitNoAnswer lets the others call servers that stand still for a long time, on old connections and
// then on new ones. Their hosts accept those, so only a deadline ends a call.
func (p *planner) awaitNoAnswer(frozen []*server) {
	for round := range 8 {
		if round == 2 {
			p.dropQueued(frozen[0], p.w.those(func(s *server) bool { return s.loss == "" })...)
		}
		p.serve(p.w.unit, workload{clientGap: 0.3})
	}
}
