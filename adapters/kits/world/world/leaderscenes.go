// This file has the scenes around a leader that is replaced without its knowledge. It must answer no read
// from then on (§8 of the paper), and its entries must give way to those of its successor (§5.3).

package main

import "time"

// outliveLeader separates the leader with a minority, lets the others commit, and reads at that minority
// at once. disturb comes with the partition, and returns a fault that ends with the reads, if any.
func (p *planner) outliveLeader(disturb func(old *server, others []*server) []*item) {
	w, old := p.w, p.leader
	others, side := p.split(old, p.anyOf(p.followers()))
	hasSuccessor := p.deposing()
	p.holdAll(side, others...)
	unheard := p.holdAll(others, side...)
	disturbances := disturb(old, others)
	write := p.commitAmong(others)
	if write == nil {
		return
	}
	p.readEach(side, write)
	if p.end(disturbances...); hasSuccessor() {
		w.reach(deposedLeaderScene)
	}
	w.runFor(p.electionTime())
	// Replies from before the partition may still be on their way. The successor would tell of its term.
	p.holdUp(p.leader, side...)
	p.end(unheard...)
	p.awaitAnswers(old)
}

// awaitReplies holds back the replies to a leader's requests, which will seem to confirm a later read.
func (p *planner) awaitReplies() {
	leader, since := p.leader, p.tick
	held := p.holdAll(p.followers(), leader)
	p.untilAll(p.w.unit/2, p.followers(), func(s *server) bool { return p.link(s, leader).sent > since })
	p.outliveLeader(func(*server, []*server) []*item {
		// outliveLeader holds the replies from now on.
		p.end(held...)
		return nil
	})
}

// outliveLease is outliveLeader with a leader whose clock is behind the others'. Either its clock steps
// back, or those of the others step ahead, or it stands still, and so misses the ticks that it may count.
func (p *planner) outliveLease(way direction) {
	w := p.w
	disturb := func(old *server, others []*server) []*item {
		if way == standstill {
			return []*item{p.begin(freeze, old)}
		}
		if stepped := ifElse(way == back, []*server{old}, others); w.mayJump() {
			p.stage(item{Kind: clockJump, Servers: ids(stepped...), Step: time.Duration(way) * min(6*w.unit, longestStep)})
		}
		return nil
	}
	// A lease that is a little too long outlasts only an early election, which about one in six is.
	for range ifElse(w.ClockDrift > 0 && way != standstill, 12, 1) {
		if w.ClockDrift > 0 {
			p.stage(item{Kind: clockDrift, Servers: ids(p.leader), Drift: -w.ClockDrift})
			p.stage(item{Kind: clockDrift, Servers: ids(p.followers()...), Drift: w.ClockDrift})
		}
		p.read(p.leader, atOnce) // some leases are renewed only by reads
		p.awaitAnswers(p.leader)
		p.outliveLeader(disturb)
		if p.end(p.staged...); !p.settle() {
			return
		}
	}
}

// bypassLeader lets a follower win an election while the others still hear their leader, which may rely
// on its lease.
func (p *planner) bypassLeader() {
	old, s := p.leader, p.anyOf(p.followers())
	p.stage(item{Kind: cut, Servers: ids(old, s), IsMutual: true, Lasts: 2 * p.w.unit})
	if p.awaitWinner(3*p.w.unit/2, s) == nil {
		return
	}
	p.awaitVotes(s)
	if write := p.offer(s); p.awaitCommit(write, p.w.unit/3) {
		p.readEach([]*server{old}, write)
		p.awaitAnswers(old)
	}
}

// overwrite separates the leader, and lets first it and then its successor append entries. It returns the
// first leader once that has replaced its entries. With a further election, the leader begins its search
// for the conflict behind that, and so relies on the consistency check.
func (p *planner) overwrite(lost, kept func(), electsAgain bool) *server {
	w, old := p.w, p.leader
	q := p.replaceLeader(lost, kept)
	if q.holders == nil {
		return old
	}
	if electsAgain {
		if deposed := p.leader; w.mayRestart() {
			p.restart(kill, deposed)
		} else {
			apart := p.separate(deposed)
			p.awaitCandidate(without(q.holders, deposed), true)
			p.end(apart)
		}
		p.commitAmong(q.holders)
	}
	if p.Chance(0.7) { // or TCP delivers the entries one by one
		p.dropQueued(old, q.holders...)
	}
	p.end(q.apart...)
	if p.awaitUpToDate(old) && q.hasLostEntries {
		w.reach(overwriteScene)
	}
	return old
}

// overwriteBacklog draws the lengths on both sides of the conflict, and then asks the deposed leader.
func (p *planner) overwriteBacklog(electsAgain bool) {
	var first *trackedWrite
	old := p.overwrite(
		func() { first = p.pileUp(int(p.Pick(2, 6, 6, 40))) },
		func() { p.runLoad(int(p.Pick(2, 4, 20, 70)), p.w.unit) },
		electsAgain,
	)
	if first != nil {
		p.audit(old, first.key)
	}
}

// overwriteLongTerm lets the search for the conflict go back by more than a batch, to the term's beginning.
func (p *planner) overwriteLongTerm() {
	p.runLoad(int(p.Pick(70, 140)), 3*p.w.unit)
	if p.settle() {
		p.overwriteBacklog(true)
	}
}

// overwriteAcrossSegments lets the conflict span a round number of entries, at which a segment may end. The
// deposed leader then loads what it has left.
func (p *planner) overwriteAcrossSegments() {
	const backlog = 60
	p.runLoad(int(p.Pick(256, 512, 1024, 1024))-backlog*2/3, longestLoad*p.w.unit)
	if !p.settle() {
		return
	}
	old := p.overwrite(func() { p.pileUp(backlog) }, func() { p.runLoad(int(p.Pick(2, 2*backlog)), p.w.unit) }, false)
	p.restart(p.anyCrash(), old)
	p.audit(old)
}

// overwriteAndCrash crashes the deposed leader as it acknowledges the entries that replace its own. Its log
// was synced up to a higher index before.
func (p *planner) overwriteAndCrash() {
	old := p.leader
	p.crashAtOverwrite(old, p.replaceLeader(func() { p.pileUp(int(p.Pick(6, 12))) }, nothing), atAcknowledgement)
}

// overwriteBehindSnapshot slows the leader's state machine, so that it takes a snapshot only when its log
// ends in entries that no other server gets. A store may then begin a new file, or copy those entries.
func (p *planner) overwriteBehindSnapshot(isAmid bool) {
	w, old := p.w, p.leader
	entries := w.settings.SnapshotThreshold + 1
	p.stage(item{Kind: slowApply, Servers: ids(old), Lasts: w.unit, Latency: 4 * w.unit / time.Duration(entries)})
	before := w.highestCommit
	p.pileUp(entries)
	// The followers must hear of the commit, and so take their snapshots before the conflict.
	p.untilAll(w.unit/2, p.followers(), func(s *server) bool { return s.isUp() && s.life.commit >= before+int64(entries) })
	p.crashAtOverwrite(old, p.replaceLeader(func() { p.pileUp(int(p.Pick(6, 12))); w.runFor(w.unit / 2) }, nothing), isAmid)
}

// crashAtOverwrite lets a deposed leader return, and crashes it amid the deletion of its entries, or else
// once it has acknowledged a new write.
func (p *planner) crashAtOverwrite(old *server, q bareQuorum, isAmid bool) {
	if q.holders == nil {
		return
	}
	write := p.commitAmong(q.holders)
	p.dropQueued(old, q.holders...)
	p.end(q.apart...)
	if isAmid {
		p.interruptDeletions(old, func() {
			if p.awaitUpToDate(old) && q.hasLostEntries {
				p.w.reach(overwriteScene)
			}
		})
	} else if write != nil && p.until(3*p.w.unit, func() bool { return p.holds(old, write) }) {
		p.awaitReply(old, p.leader, write.since)
		// So far, it may have rejected the write, and stored only the new term.
		if p.restart(p.hardCrash(), old) && q.hasLostEntries && p.awaitUpToDate(old) {
			p.w.reach(overwriteScene)
		}
	}
	p.audit(old)
}

// overwriteLarge has more bytes on both sides of the conflict than a small cache or batch holds.
func (p *planner) overwriteLarge() {
	write := func() {
		for range 3 {
			p.writeLarge(p.leader, 40<<10)
		}
		p.w.runFor(p.electionTime())
	}
	p.audit(p.overwrite(write, write, p.Chance(0.3)))
}

// overwriteSegments replaces enough bytes to fill several files of a log by a few small entries.
func (p *planner) overwriteSegments(isAmid bool) {
	old := p.leader
	p.crashAtOverwrite(old, p.replaceLeader(func() {
		for range 6 {
			p.writeLarge(old, 450<<10)
			p.w.runFor(p.electionTime() / 3)
		}
	}, nothing), isAmid)
}

// overwriteAndRestart restarts the deposed leader after each entry, until a snapshot ends its log. All
// that it then loads beyond the snapshot is an entry that it had dropped.
func (p *planner) overwriteAndRestart() {
	old := p.overwrite(func() { p.pileUp(loadClients) }, nothing, false)
	for range min(p.w.settings.SnapshotThreshold, 6) {
		p.restart(kill, old)
		p.w.runFor(p.w.unit / 2)
		p.settle()
	}
}

// leadAgain overwrites entries that a follower has acknowledged, and elects their leader again. That
// acknowledgement, which may arrive only now, must not count for a new write. That takes five servers.
func (p *planner) leadAgain(isReplyLate bool) {
	w, old := p.w, p.leader
	replies := p.holdAll(ifElse(isReplyLate, p.followers(), nil), old)
	q := p.replaceLeader(func() { p.pileUp(loadClients) }, nothing)
	if q.holders == nil || len(q.rest) < 2 {
		return
	}
	side := without(q.rest, old)
	unheard := p.holdAll(side, old)
	// Only the deposed leader and its side get the next entry, so the voters can elect no other.
	successor, voters := p.leader, without(q.holders, p.leader)
	behind := p.separate(voters...)
	p.end(append(replies, q.apart...)...)
	if p.commitAmong(append(q.rest, successor)) == nil {
		return
	}
	gone := p.separate(append(side, successor)...)
	p.dropQueued(successor, voters...)
	if p.end(behind); p.commitAmong(append(voters, old)) == nil || p.leader != old {
		return
	}
	minority := []*server{old, voters[0]}
	majority := without(p.members(), minority...)
	p.holdAll(minority, majority...)
	p.holdAll(without(majority, side...), minority...)
	write := p.offer(old)
	if w.runFor(p.electionTime()); isReplyLate {
		p.end(append(unheard, gone)...)
	}
	if p.awaitCommit(write, w.unit/3) {
		p.end(gone)
		p.commitAmong(majority)
		p.readEach([]*server{p.leader}, write)
		p.awaitAnswers(p.leader)
	}
}

// loseReplies commits a write whose server does not learn of that, overwrites its key, and then lets that
// server go on. If it retries without a session, the first value comes back (§8 of the paper). The server
// is a follower, which may forward the write, or the leader. It may catch up by a snapshot.
func (p *planner) loseReplies(isLeader bool) {
	w, s := p.w, ifElse(isLeader, p.leader, p.anyOf(p.followers()))
	others := without(p.members(), s)
	p.write(s, atOnce) // which opens its connections
	p.awaitAnswers(s)
	// Packets still leave s, but none reaches it.
	for _, other := range others {
		p.begin(cut, other, s)
	}
	lost := p.offer(s)
	if lost == nil {
		return
	}
	hasSpread := p.untilOne(w.unit/5, others, func(other *server) bool { return p.holds(other, lost) }) != nil
	w.runFor(p.electionTime())
	p.separate(s)
	if p.commitAmong(others) == nil { // which commits the entry of the last term
		return
	}
	p.readEach([]*server{p.leader}, lost) // or the first write could count as the later one
	p.awaitAnswers(p.leader)
	isCommitted := p.wasCommitted(lost, hasSpread)
	if p.awaitCommit(p.offerAt(p.leader, lost.key), w.unit/2) && p.needs(isCommitted, "the write whose reply was to be lost was not seen to be committed") {
		w.reach(lostReplyScene)
	}
	if threshold := w.settings.SnapshotThreshold; w.mayTakeSnapshots() && threshold < loadClients {
		p.runLoad(2*threshold+2, w.unit/2)
	}
	p.dropQueued(s, others...) // the replies are lost with their connections
	p.end(p.staged...)
	p.until(3*w.unit, func() bool { return !s.isUp() || w.openCalls(s) == 0 })
	p.settle()
	p.readEach([]*server{p.leader}, lost)
	p.awaitAnswers(p.leader)
}
