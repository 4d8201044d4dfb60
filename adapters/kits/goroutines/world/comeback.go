// This file is the part of the planner that brings a deposed leader back to power, after its last
// entries were overwritten. What it remembers of its first term is then false, and so are the replies
// that are still on their way to it. Random faults rarely line up so many elections.

package main

import (
	"slices"
	"time"

	"raftref/goroutines/protocol"
)

// comeBack gives up at the first election that does not take place.
func (p *planner) comeBack() {
	holdNotes()
	defer releaseNotes()
	w, first := p.w, p.leader
	majority := w.those(func(s *server) bool { return s.isMember() && s != first })
	var followers []*server // they get the entries that are overwritten later
	for range len(majority)/2 - 1 {
		index := p.Intn(len(majority))
		followers, majority = append(followers, majority[index]), slices.Delete(majority, index, index+1)
	}
	split := p.inject(0, item{Kind: partition, Servers: append(ids(first), ids(followers...)...), Lasts: p.units(5, 6)})
	p.writeBurst(int(p.Pick(1, 2)), 0)
	if !p.awaitElection(4*w.unit, majority...) {
		return
	}
	second := p.elected
	held := p.holdReplies(first, followers, majority)
	w.shorten(split)
	w.runFor(p.electionTime() / 3)
	p.write(second, 0)
	w.runFor(p.electionTime())

	// With pre-votes, the others vote only once they miss their leader, too.
	loses := ids(first)
	if p.Chance(0.25) {
		loses = ids(w.those(func(s *server) bool { return s != second })...)
	}
	p.inject(0, item{Kind: cut, Servers: append(ids(second), loses...), Lasts: p.units(1.2, 1.5)})
	if p.awaitElection(2*w.unit, first) {
		p.useOldReplies(first, slices.DeleteFunc(majority, func(s *server) bool { return s == second }), len(followers))
	}
	for _, it := range held {
		w.shorten(it)
	}
	p.serve(p.units(1, 2.5), 0, 0, 0)
}

// holdReplies lets followers accept further entries, and holds their replies back. They learn nothing
// of the next term. It returns the cuts that hold the replies.
func (p *planner) holdReplies(leader *server, followers, others []*server) (held []*item) {
	for _, s := range followers {
		held = append(held, p.inject(0, item{Kind: cut, Servers: ids(s, leader), Lasts: p.units(3, 4)}))
		p.inject(0, item{Kind: cut, Servers: append(ids(s), ids(others...)...), IsMutual: true, Lasts: p.units(3, 4)})
		if p.w.Without&protocol.LongPauses == 0 { // its own elections would depose the leader
			p.inject(p.electionTime()/2, item{Kind: freeze, Servers: ids(s), Lasts: p.units(1.2, 1.5)})
		}
	}
	if len(followers) > 0 {
		p.write(leader, 0)
		p.write(leader, 0)
		p.w.runFor(p.electionTime() / 2)
	}
	return held
}

// useOldReplies gives a leader entries at the indexes of the overwritten ones. They may reach so few
// voters that only its former followers would complete a majority.
func (p *planner) useOldReplies(leader *server, voters []*server, followers int) {
	if reached := len(p.w.those((*server).isMember))/2 - followers; followers > 0 && p.Chance(0.5) {
		unreached := p.w.those(func(s *server) bool { return s.isMember() && s != leader && !slices.Contains(voters[:reached], s) })
		p.inject(0, item{Kind: cut, Servers: append(ids(leader), ids(unreached...)...), Lasts: p.units(1.5, 2.5)})
	}
	p.writeBurst(4, 0)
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
