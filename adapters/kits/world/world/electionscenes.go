// This file has the scenes in which two servers may win one term (§5.2 of the paper). Each hides the
// first winner from the others. Otherwise its entries would reach the voters, who would then refuse its
// rival for its log, whatever they know of their votes.

package main

import (
	"slices"

	"raftref/goroutines/protocol"
)

// depose leaves the cluster without a leader, and with equal logs. It returns the servers that may stand.
// If the old leader is only muted, it also returns that fault.
func (p *planner) depose() (candidates []*server, muted *item) {
	if !p.w.mayRestart() || p.Chance(0.15) {
		return p.followers(), p.holdUp(p.leader, p.followers()...)
	}
	// After a restart of all, none is loyal to the leader, or has a connection that a voter's crash breaks.
	p.restart(kill, ifElse(p.Chance(0.7), p.members(), []*server{p.leader})...)
	return p.members(), nil
}

// awaitCandidate returns the next of some servers that stands for election, or nil. It returns when that
// server stores its term, or with hasCalled, once its requests are on their way.
func (p *planner) awaitCandidate(servers []*server, hasCalled bool) *server {
	since := p.tick
	return p.untilOne(3*p.w.unit, servers, func(s *server) bool {
		own := p.of(s)
		return own.initiative.tick > since && (!hasCalled || own.called > own.initiative.tick)
	})
}

// collectVotes lets the held requests of a candidate reach the voters, and holds all that it sends after
// their replies. It returns that fault, and the voters that have stored their votes.
func (p *planner) collectVotes(s *server, voters []*server, held *item) (*item, []*server) {
	since := p.tick
	hasVoted := func(voter *server) bool {
		return p.link(s, voter).arrived.tick > since && p.of(voter).stored.tick > since && p.link(voter, s).sent > p.of(voter).stored.tick
	}
	p.end(held)
	p.until(p.w.unit/3, func() bool { return 2*(1+count(voters, hasVoted)) > len(p.members()) })
	held = p.holdUp(s, voters...)
	voted := slices.DeleteFunc(slices.Clone(voters), func(voter *server) bool { return !hasVoted(voter) })
	p.untilAll(p.w.unit/5, voted, func(voter *server) bool { return p.link(voter, s).heard > p.of(voter).stored.tick })
	p.w.runFor(p.electionTime() / 10)
	return held, voted
}

// A rivalry says when the second candidate stands.
type rivalry int

const (
	// atOnceToo is before any vote, so that it also passes a pre-vote. Its requests are held.
	atOnceToo rivalry = iota
	// halted is the same, but it stands still before it sends, so that its requests survive a crash.
	halted
	// afterwards is when the first candidate has won.
	afterwards
)

// contest lets two candidates ask the same voters in one term, which may crash in between.
func (p *planner) contest(way rivalry, crash string) {
	candidates, muted := p.depose()
	p.contestAmong(candidates, muted, way, crash, false)
}

// contestAfterHeartbeat lets the second candidate ask when the voter has heard from the first as its
// leader. The voter lags, so it rejects that request, and gets no entry by which to refuse the second.
func (p *planner) contestAfterHeartbeat() {
	q := p.leaveOut(0)
	if p.commitAmong(q.holders) == nil || !p.restart(kill, p.members()...) {
		return
	}
	p.dropQueued(p.leader, q.rest...)
	p.end(q.apart...)
	p.contestAmong(q.holders, nil, halted, noCrash, true)
}

// sendHeartbeat lets the held requests of a winner reach its voters, and holds all that follows. It
// returns that fault.
func (p *planner) sendHeartbeat(winner *server, voters []*server, held *item) *item {
	replies := p.holdAll(voters, winner)
	if voted := p.tick; p.of(winner).askedFirst && p.Chance(0.5) { // a voter may then ask for pre-votes
		p.untilAll(3*p.w.unit/2, voters, func(voter *server) bool { return p.of(voter).called > voted })
	}
	since := p.tick
	p.end(held)
	p.untilAll(p.w.unit/3, voters, func(voter *server) bool { return p.link(voter, winner).sent > since })
	held = p.holdUp(winner, voters...)
	p.end(replies...)
	return held
}

func (p *planner) contestAmong(candidates []*server, muted *item, way rivalry, crash string, hasHeartbeat bool) {
	w := p.w
	first := p.awaitCandidate(candidates, true)
	if first == nil {
		return
	}
	others := without(p.members(), first)
	held, rival := p.holdUp(first, others...), p.anyOf(without(candidates, first))
	mayHalt := w.allows(protocol.LongPauses) && way != atOnceToo
	stood := p.of(rival).initiatives
	if way != afterwards {
		if rival = p.awaitCandidate(without(candidates, first), !mayHalt); rival == nil {
			return
		}
		stood = p.of(rival).initiatives - 1
	}
	voters := without(others, rival)
	p.holdUp(first, rival)
	rivalHeld := []*item{p.holdUp(rival, voters...)}
	if p.holdUp(rival, first); mayHalt {
		rivalHeld = append(rivalHeld, p.begin(freeze, rival))
	}
	p.end(muted)
	held, voted := p.collectVotes(first, voters, held)
	if hasHeartbeat {
		held = p.sendHeartbeat(first, voted, held)
	}
	own := p.offer(first)
	if len(voted) == 0 || !p.restart(crash, voted...) {
		return
	}
	if crash != noCrash && p.Chance(0.5) { // a transport may need a while to connect again
		w.runFor(p.timeoutsBetween(0, 0.3))
	}
	released := p.tick
	p.end(rivalHeld...)
	hasAsked := func(voter *server) bool {
		link, signs := p.link(rival, voter), p.of(rival)
		isInTerm := signs.initiatives == stood+1 && link.heard > signs.initiative.tick
		isPreVote := signs.initiatives == stood && p.of(first).askedFirst && link.heard > released
		return link.arrived.tick > released && (isInTerm || isPreVote)
	}
	if p.untilOne(3*w.unit/2, voted, hasAsked) == nil {
		return
	}
	if w.reach(rivalsScene); crash != noCrash {
		w.reach(restartedVoterScene)
	}
	w.runFor(w.unit / 8)
	p.serveBoth(first, rival, held, own)
}

// serveBoth lets two servers that may both lead reach the voters, writes at each, and reads at the other.
func (p *planner) serveBoth(first, rival *server, held *item, earlier *trackedWrite) {
	both := []*server{first, rival}
	p.end(held)
	writes := []*trackedWrite{earlier, p.offer(first), p.offer(rival)}
	p.awaitAnswers(first)
	p.awaitAnswers(rival)
	p.readEach(both, writes...)
	p.awaitAnswers(first)
	p.awaitAnswers(rival)
	// The voters have the entries of only one of them, and the other may have applied its own.
	if p.isCommitted(writes[2]) && earlier != nil && p.holds(first, earlier) {
		p.audit(first)
	}
}

// delayVotes lets votes arrive when their candidate stands for the next term, which another then wins.
// That candidacy begins within one election timeout, and ends only after it.
func (p *planner) delayVotes() {
	w := p.w
	candidates, muted := p.depose()
	first := p.awaitCandidate(candidates, true)
	if first == nil {
		return
	}
	others, stood := without(p.members(), first), p.of(first).initiative
	p.end(muted)
	hasVoted := func(s *server) bool { return p.link(first, s).followed > stood.tick }
	if !p.forEachWhen(w.unit/4, others, hasVoted, func(s *server) {
		p.stage(item{Kind: latePacket, Servers: ids(s, first), Latency: w.unit})
	}) {
		return
	}
	// A restart resets the voters' timers, so that none of them begins the next term.
	w.runFor(w.unit * 2 / 5)
	p.restart(ifElse(w.mayRestart(), kill, noCrash), others...)
	if p.awaitCandidate(p.members(), false) != first {
		return
	}
	held := p.holdUp(first, others...)
	w.runFor(stood.at + w.unit + p.electionTime() - now())
	own := p.offer(first)
	apart := p.separate(first)
	if p.commitAmong(others) == nil {
		return
	}
	// The followers of the winner may now accept both as their leader.
	p.holdUp(first, p.leader)
	p.holdUp(p.leader, first)
	p.end(apart)
	p.serveBoth(first, p.leader, held, own)
}

// splitEvenly writes in both halves of a cluster. If its size is even, neither is a majority.
func (p *planner) splitEvenly() {
	members := p.members()
	p.separate(members[:len(members)/2]...)
	for range 4 {
		for _, s := range members {
			p.write(s, atOnce)
		}
		p.w.runFor(p.w.unit * 4 / 5)
	}
	p.w.reach(evenSplitScene)
}
