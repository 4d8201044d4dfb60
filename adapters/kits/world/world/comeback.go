// This file is the part of the planner that overwrites a deposed leader's last entries, and may bring it
// back to power. What it remembers of its first term is then false, in its caches, in its configuration
// and on its disk, and so are the replies on their way to it. Random faults rarely line up so much.
//
// The planner adds faults and calls to a run by inject, and shorten ends a partition early.
// A cut stops the packets from its first server to the others. w.unit is the election timeout.

package main

import (
	"slices"
	"time"

	"raftref/goroutines/protocol"
)

// comeBack gives up at the first election that does not take place.
// It cuts the leader off with a minority, lets the majority elect a second leader that overwrites
// the first one's entries, and then helps the first to win again.
func (p *planner) comeBack() {
	holdNotes()
	defer releaseNotes()
	w, first, others := p.w, p.leader, p.followers()
	// The followers get the entries that are overwritten later.
	followers, majority := p.drawFrom(others, len(others)/2-1)
	split := p.inject(atOnce, item{Kind: partition, Servers: append(ids(first), ids(followers...)...), Lasts: p.timeoutsBetween(5, 6)})
	p.writeBurst(int(p.Pick(1, 2)), atOnce)
	if !p.awaitElection(4*w.unit, majority...) {
		return
	}
	second := p.elected
	held := p.holdReplies(first, followers, majority)
	w.shorten(split)
	w.runFor(p.electionTime() / 3)
	p.write(second, atOnce)
	w.runFor(p.electionTime())

	// With pre-votes, the others vote only once they miss their leader, too.
	loses := ids(first)
	if p.Chance(0.25) {
		loses = ids(w.those(func(s *server) bool { return s != second })...)
	}
	p.inject(atOnce, item{Kind: cut, Servers: append(ids(second), loses...), Lasts: p.timeoutsBetween(1.2, 1.5)})
	if p.awaitElection(2*w.unit, first) {
		p.useOldReplies(first, slices.DeleteFunc(majority, func(s *server) bool { return s == second }), len(followers))
	}
	for _, it := range held {
		w.shorten(it)
	}
	p.serve(p.timeoutsBetween(1, 2.5), noClients)
}

// holdReplies lets followers accept further entries, and holds their replies back. They learn nothing
// of the next term. It returns the cuts that hold the replies.
func (p *planner) holdReplies(leader *server, followers, others []*server) (held []*item) {
	for _, s := range followers {
		held = append(held, p.inject(atOnce, item{Kind: cut, Servers: ids(s, leader), Lasts: p.timeoutsBetween(3, 4)}))
		p.inject(atOnce, item{Kind: cut, Servers: append(ids(s), ids(others...)...), IsMutual: true, Lasts: p.timeoutsBetween(3, 4)})
		if p.w.allows(protocol.LongPauses) { // its own elections would depose the leader
			p.inject(p.electionTime()/2, item{Kind: freeze, Servers: ids(s), Lasts: p.timeoutsBetween(1.2, 1.5)})
		}
	}
	if len(followers) > 0 {
		p.write(leader, atOnce)
		p.write(leader, atOnce)
		p.w.runFor(p.electionTime() / 2)
	}
	return held
}

// useOldReplies gives a leader entries at the indexes of the overwritten ones. They may reach so few
// voters that only its former followers would complete a majority.
func (p *planner) useOldReplies(leader *server, voters []*server, followers int) {
	// reached is the number of voters that, with the leader and its former followers, make a
	// majority.
	if reached := len(p.w.those((*server).isMember))/2 - followers; followers > 0 && p.Chance(0.5) {
		unreached := p.w.those(func(s *server) bool { return s.isMember() && s != leader && !slices.Contains(voters[:reached], s) })
		p.inject(atOnce, item{Kind: cut, Servers: append(ids(leader), ids(unreached...)...), Lasts: p.timeoutsBetween(1.5, 2.5)})
	}
	p.writeBurst(4, atOnce)
	p.w.runFor(p.electionTime() / 30)
}

// awaitElection lets time pass until one of the candidates seems to have won an election.
func (p *planner) awaitElection(patience time.Duration, candidates ...*server) bool {
	p.elected = nil
	for end := now() + patience; now() < end && !slices.Contains(candidates, p.elected); {
		p.w.runFor(p.electionTime() / 10)
	}
	return slices.Contains(candidates, p.elected)
}
