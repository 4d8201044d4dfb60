// This file has the evidence on which scenes reach their goals, where a single sign (signs.go) is not
// enough: a packet may be a handshake or a reply, and a server may store something for many reasons. It
// also keeps the reason why a scene has missed its goal.
//
// If the messages are decoded, the checker takes the evidence of the scenes on votes from those instead; see
// model_check/world/judges/votes.py.

package main

import (
	"cmp"
	"time"

	"raftref/goroutines/protocol"
)

// miss keeps the reason why a step of a script has failed. The last one tells why the scene has.
func (p *planner) miss(why string) { p.w.setback = why }

// needs returns whether a condition of a script holds, and otherwise keeps why not.
func (p *planner) needs(holds bool, whyNot string) bool {
	if !holds {
		p.miss(whyNot)
	}
	return holds
}

// whyMissed returns why this run has not shown the goal of its scene, or "" if it has, or has no scene.
func (w *world) whyMissed() string {
	switch {
	case w.scene == nil || w.reached[w.scene.name]:
		return ""
	case w.wasTooSlow:
		return "the cluster has not begun to commit"
	case overrun > 0:
		return "the faults have ended early, at the limit on work"
	case w.setback != "":
		return w.setback
	}
	return cmp.Or(w.scene.usualMiss, "its script has not brought that about")
}

// promptly returns the time within which a step of a server follows its cause, even if it needs a sync and
// a new connection. No election timeout is that short.
func (p *planner) promptly() time.Duration { return p.w.unit / 5 }

// A challenge is the moment from which a rival may ask the voters of another candidate.
type challenge struct {
	rival *server
	// stood is the number of the rival's initiatives before it stands in the contested term.
	stood int
	// voted is when the voters had voted, and released is when the rival's packets were let through.
	voted    tick
	released stamp
	// hasCrash tells that the voters have restarted in between, and hasPreVotes that candidates ask for those.
	hasCrash, hasPreVotes bool
}

// mayHaveAsked reports whether a packet of the rival has reached a voter since it has stood, or has asked
// for a pre-vote. The script then goes on, since that may be a request that is sent again.
func (p *planner) mayHaveAsked(c challenge, voter *server) bool {
	link, own := p.link(c.rival, voter), p.of(c.rival)
	isInTerm := own.initiatives == c.stood+1 && link.heard > own.initiative.tick
	return link.arrived.tick > c.released.tick && isInTerm || p.hasAskedForPreVote(c, voter)
}

// hasAsked reports whether the rival's request itself has reached a voter that is still in the contested term.
// That request is in the first bytes that it sends after it has stored its candidacy.
func (p *planner) hasAsked(c challenge, voter *server) bool {
	request, own := p.link(c.rival, voter).announcement, p.of(c.rival)
	stood := own.initiative
	isRequest := own.initiatives == c.stood+1 && request.sent.tick > stood.tick && request.sent.at < max(stood.at, c.released.at)+p.promptly()
	// A transport may drop a request that is older than its connection, and then send only a handshake.
	isOnNewConnection := !c.hasCrash || stood.tick > c.released.tick
	hasArrived := isRequest && isOnNewConnection && request.arrived > c.released.tick
	return (hasArrived || p.hasAskedForPreVote(c, voter)) && !p.hasStood(voter, c.voted)
}

// hasAskedForPreVote reports whether the rival has turned to a voter by itself, without storing anything.
func (p *planner) hasAskedForPreVote(c challenge, voter *server) bool {
	request := p.link(c.rival, voter).unprompted
	return c.hasPreVotes && p.of(c.rival).initiatives == c.stood && request.sent.tick > c.released.tick && request.arrived > 0
}

// hasStood reports whether a server has stored something by itself since some time, but for the work of its start.
func (p *planner) hasStood(s *server, since tick) bool {
	initiative := p.of(s).initiative
	return p.seesStores() && s.isUp() && initiative.tick > since && initiative.at-s.life.began > p.promptly()
}

// deposing is called as the leader is cut off. The function that it returns reports whether a commit of the
// others shows a successor. p.leader may be a wrong guess, and the others then need no election for that.
func (p *planner) deposing() (hasSuccessor func() bool) {
	old, began := p.leader, now()
	isKnown := old.isUp() && (p.w.hasDecoded || old.life.role != "")
	hasLed := isKnown && old.life.seemsLeader
	return func() bool {
		return p.needs(ifElse(isKnown, hasLed, now()-began > p.promptly()), "the server that was cut off has not been the leader")
	}
}

// isUpToDate reports whether a server that seems to hold the latest write does have the whole log. If the
// adapter shows how far each server is, the end of the run checks that. Otherwise a commit must need its copy.
func (p *planner) isUpToDate(s *server) bool {
	w := p.w
	if s == p.leader || w.showsCommit || w.showsApplied || w.has[protocol.Local] {
		return true
	}
	_, rest := p.split(nil, p.leader, s)
	held := p.holdUp(p.leader, rest...)
	defer p.end(held)
	return p.awaitCommit(p.offer(p.leader), w.unit/3)
}

// wasCommitted reports whether the run shows the commit of a write whose client has had no answer. A read of
// its key has just been made. hasSpread says that another server has seemed to store it.
func (p *planner) wasCommitted(write *trackedWrite, hasSpread bool) bool {
	w := p.w
	switch last := w.operations[len(w.operations)-1]; {
	case w.showsApplied:
		return p.wasApplied[write.value]
	case w.has[protocol.Read]:
		return last.Kind == protocol.Read && last.hasSucceeded() && last.answer.Value == write.value
	}
	return hasSpread && p.showsValues
}
