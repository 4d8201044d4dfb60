// This file has the scenes in which two servers may win one term (§5.2 of the paper). Each hides the
// first winner from the others. Otherwise its entries would reach the voters, who would then refuse its
// rival for its log, whatever they know of their votes.

package main

import (
	"slices"
	"time"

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
	candidate := p.untilOne(3*p.w.unit, servers, func(s *server) bool {
		own := p.of(s)
		return own.initiative.tick > since && (!hasCalled || own.called > own.initiative.tick)
	})
	p.needs(candidate != nil, "no server was seen to stand for election within three election timeouts")
	return candidate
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
	// reconnected is the same, but it has restarted too. A transport that dials before it has a request learns
	// of a voter's crash only by losing one, unless it dials after that crash.
	reconnected
)

// A heartbeat says whether the voters hear from the first candidate as their leader, and when.
type heartbeat int

const (
	noHeartbeat heartbeat = iota
	// earlyHeartbeat is just after the votes.
	earlyHeartbeat
	// lateHeartbeat is when the voters of a Raft with pre-votes have begun to ask for these.
	lateHeartbeat
)

// contest lets two candidates ask the same voters in one term, which may crash in between.
func (p *planner) contest(way rivalry, crash string) {
	candidates, muted := p.depose()
	p.contestAmong(candidates, muted, way, crash, noHeartbeat)
}

// contestAfterHeartbeat lets the second candidate ask when the voter has heard from the first as its
// leader. The voter lags, so it rejects that request, and gets no entry by which to refuse the second.
func (p *planner) contestAfterHeartbeat(when heartbeat) {
	q := p.leaveOut(0)
	if p.commitAmong(q.holders) == nil || !p.restart(kill, p.members()...) {
		return
	}
	// The voter's timer starts later, or it might stand before both candidates do.
	if p.w.runFor(p.w.unit / 3); !p.restart(kill, q.rest...) {
		return
	}
	p.dropQueued(p.leader, q.rest...)
	p.end(q.apart...)
	p.contestAmong(q.holders, nil, halted, noCrash, when)
}

// sendHeartbeat lets the held requests of a winner reach its voters, and holds all that follows. It
// returns that fault.
func (p *planner) sendHeartbeat(winner *server, voters []*server, held *item, when heartbeat) *item {
	replies := p.holdAll(voters, winner)
	if voted := p.tick; p.of(winner).askedFirst && when == lateHeartbeat {
		p.untilAll(3*p.w.unit/2, voters, func(voter *server) bool { return p.of(voter).called > voted })
	}
	since := p.tick
	p.end(held)
	p.untilAll(p.w.unit/3, voters, func(voter *server) bool { return p.link(voter, winner).sent > since })
	held = p.holdUp(winner, voters...)
	p.end(replies...)
	return held
}

func (p *planner) contestAmong(candidates []*server, muted *item, way rivalry, crash string, when heartbeat) {
	w, began := p.w, p.tick
	first := p.awaitCandidate(candidates, true)
	if first == nil {
		return
	}
	others := without(p.members(), first)
	held, rival := p.holdUp(first, others...), p.anyOf(without(candidates, first))
	mayHalt := w.allows(protocol.LongPauses) && (way == halted || way == afterwards)
	stood := p.of(rival).initiatives
	if way == atOnceToo || way == halted {
		if rival = p.awaitCandidate(without(candidates, first), !mayHalt); rival == nil {
			return
		}
		stood = p.of(rival).initiatives - 1
	} else if p.hasStood(rival, began) { // at nearly the same time as the first
		stood--
	}
	voters := without(others, rival)
	p.holdUp(first, rival)
	rivalHeld := []*item{p.holdUp(rival, voters...)}
	if p.holdUp(rival, first); mayHalt {
		rivalHeld = append(rivalHeld, p.begin(freeze, rival))
	}
	p.end(muted)
	held, voted := p.collectVotes(first, voters, held)
	if when != noHeartbeat {
		held = p.sendHeartbeat(first, voted, held, when)
	}
	own := p.offer(first)
	if !p.needs(len(voted) > 0, "no voter was seen to store and send its vote") {
		return
	}
	c := challenge{rival: rival, stood: stood, voted: p.tick, hasCrash: crash != noCrash, hasPreVotes: p.of(first).askedFirst}
	if way == reconnected {
		if !p.restartBefore(&c, crash, voted) {
			return
		}
	} else if !p.restart(crash, voted...) {
		return
	} else if crash != noCrash && p.Chance(0.5) { // a transport may need a while to connect again
		w.runFor(p.timeoutsBetween(0, 0.3))
	}
	c.released = p.next()
	p.end(rivalHeld...)
	asked := p.untilOne(3*w.unit/2, voted, func(voter *server) bool { return p.mayHaveAsked(c, voter) })
	const whyNot = "no request of the second candidate was seen to reach a voter in the term of its vote"
	if !p.needs(asked != nil, whyNot) {
		return
	}
	if p.needs(p.hasAsked(c, asked), whyNot) {
		w.reach(rivalsScene)
		// A vote that is written but not synced survives a kill.
		if crash != noCrash && p.needs(crash == p.hardCrash(), "the voter was only killed, and has not lost power") {
			w.reach(restartedVoterScene)
		}
	}
	w.runFor(w.unit / 8)
	p.serveBoth(first, rival, held, own)
}

// restartBefore crashes the voters, and restarts the rival while they are down. So its timer runs out before
// theirs, and its held attempts to connect reach their next lives.
func (p *planner) restartBefore(c *challenge, crash string, voters []*server) bool {
	if !p.needs(p.of(c.rival).initiatives == c.stood, "the second candidate has stood too early") {
		return false
	}
	for _, s := range voters {
		p.stage(item{Kind: crash, Servers: ids(s), Lasts: p.w.unit / 3})
	}
	if !p.restart(kill, c.rival) {
		return false
	}
	p.w.runFor(c.rival.life.began + p.promptly() - now())
	c.stood = p.of(c.rival).initiatives // a server may store something as it starts
	return p.awaitStarts(voters)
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

// askEachOther lets two candidates ask each other first. Each has voted for itself, and must refuse.
func (p *planner) askEachOther() {
	candidates, muted := p.depose()
	first := p.awaitCandidate(candidates, true)
	if first == nil {
		return
	}
	unheard := p.holdUp(first, without(p.members(), first)...)
	rival := p.awaitCandidate(without(candidates, first), true)
	if rival == nil {
		return
	}
	both, voters, since := []*server{first, rival}, without(p.members(), first, rival), p.tick
	held := p.holdAll(both, voters...)
	p.end(unheard, muted)
	giver := p.untilOne(p.w.unit/5, both, func(s *server) bool {
		other, stored := without(both, s)[0], p.of(s).stored.tick
		return stored > since && p.link(other, s).arrived.tick > since && p.link(s, other).sent > stored
	})
	if giver == nil {
		return
	}
	// One has stored something for the other, which may thus have won. It now asks the voters for itself.
	index := slices.Index(both, giver)
	taker := both[1-index]
	p.holdUp(taker, giver)
	p.until(p.w.unit/5, func() bool { return p.link(giver, taker).heard > p.of(giver).stored.tick })
	p.letArrive()
	p.holdUp(giver, taker)
	hidden, _ := p.collectVotes(giver, voters, held[index])
	own := p.offer(giver)
	p.end(held[1-index])
	p.serveBoth(giver, taker, hidden, own)
}

// delayVotes returns a candidate whose votes arrive only at the returned time, or nil.
func (p *planner) delayVotes(latency time.Duration) (*server, time.Duration) {
	candidates, muted := p.depose()
	first := p.awaitCandidate(candidates, true)
	if first == nil {
		return nil, 0
	}
	stood := p.of(first).initiative
	p.end(muted)
	hasVoted := func(s *server) bool { return p.link(first, s).followed > stood.tick }
	haveVoted := p.forEachWhen(p.w.unit/4, without(p.members(), first), hasVoted, func(s *server) {
		p.stage(item{Kind: latePacket, Servers: ids(s, first), Latency: latency})
	})
	return ifElse(haveVoted, first, nil), now() + latency + p.electionTime()
}

// standAgain lets votes arrive when their candidate stands for the next term, which another then wins.
// That candidacy begins within one election timeout, and ends only after it.
func (p *planner) standAgain() {
	w := p.w
	first, arrival := p.delayVotes(w.unit)
	if first == nil {
		return
	}
	others := without(p.members(), first)
	// A restart resets the voters' timers, so that none of them begins the next term.
	w.runFor(w.unit * 2 / 5)
	p.restart(ifElse(w.mayRestart(), kill, noCrash), others...)
	if p.awaitCandidate(p.members(), false) != first {
		return
	}
	held := p.holdUp(first, others...)
	w.runFor(arrival - now())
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

// stepDown lets votes arrive when their candidate has heard from the winner of the next term.
func (p *planner) stepDown() {
	w := p.w
	first, arrival := p.delayVotes(w.unit * 9 / 10)
	if first == nil {
		return
	}
	others := without(p.members(), first)
	// It would otherwise stand again, and compete with the others.
	halt := p.begin(freeze, first)
	winner := p.awaitWinner(w.unit*4/5, others...)
	if winner == nil || !p.awaitVotes(winner) {
		return
	}
	w.runFor(p.electionTime() / 2)
	p.end(halt)
	w.runFor(p.electionTime() / 2)
	p.holdUp(winner, first)
	p.holdUp(first, winner)
	held := p.holdUp(first, others...)
	own := p.offer(winner)
	w.runFor(arrival - now())
	p.serveBoth(first, winner, held, own)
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
	if p.needs(len(members)%2 == 0, "the cluster has an odd number of servers") {
		p.w.reach(evenSplitScene)
	}
}
