// This file has the scenes in which the members change. A server learns of a change from its log or from a
// snapshot, and may forget it again at a restart. Its state does not show that, so it has to lead, or to
// stand with a majority of the earlier members. The ways with overlapping removals never count as the goal,
// since a correct Raft may refuse both.

package main

import (
	"slices"

	"raftref/goroutines/protocol"
)

func (p *planner) spares() []*server {
	return p.w.those(func(s *server) bool { return s.status == spare })
}

// change adds or removes a server, and reports whether that is confirmed. meanwhile follows the first call.
func (p *planner) change(kind string, s *server, meanwhile func()) bool {
	isDone := func() bool { return s.status == ifElse(kind == protocol.Add, member, removed) }
	for range 3 {
		if isDone() || p.commitAmong(slices.DeleteFunc(p.members(), p.isApart)) == nil {
			break
		}
		p.w.runFor(p.w.unit / 3) // so that the next steps of the servers are those of the change
		p.call(p.leader, atOnce, item{Kind: kind, Member: s.id})
		p.w.runFor(2 * justAfter)
		meanwhile()
		meanwhile = nothing
		p.until(3*p.w.unit, func() bool { return isDone() || !p.leader.isUp() || p.w.openCalls(p.leader) == 0 })
	}
	return isDone()
}

// isApart reports whether a fault keeps a server from the leader.
func (p *planner) isApart(s *server) bool { return p.w.isBlocked(p.leader.id, s.id) }

// replaceMembers adds up to two spares. Without enough of them, it removes followers other than witness. It
// reports whether it has made a change, and all that it began.
func (p *planner) replaceMembers(witness *server, meanwhile func()) bool {
	changes := 0
	for _, newcomer := range p.spares()[:min(2, len(p.spares()))] {
		if !p.change(protocol.Add, newcomer, meanwhile) {
			return false
		}
		changes++
	}
	for ; changes < 2 && len(p.members()) > 3 && p.leader.offers(protocol.Remove); changes++ {
		if !p.change(protocol.Remove, p.anyOf(without(p.followers(), witness)), meanwhile) {
			return false
		}
	}
	return changes > 0
}

// auditMembers tests whether a server knows the present members. First it is left with a majority of the
// earlier ones, if the present ones can do without that. Then it leads, and so has to serve all.
func (p *planner) auditMembers(s *server, earlier []*server) {
	if p.end(p.staged...); !p.settle() {
		return
	}
	p.w.reach(changedMembersScene)
	gone := without(earlier, p.members()...)
	minority := slices.Concat([]*server{s}, gone, without(earlier, append(gone, s, p.leader)...))
	minority = minority[:min(len(minority), len(earlier)/2+1)]
	if majority := without(p.members(), minority...); 2*len(majority) > len(p.members()) {
		apart := p.separate(minority...)
		p.readEach(minority, p.commitAmong(majority))
		p.commitAmong(minority)
		p.end(apart)
	}
	if p.settle() && !p.elect(s) {
		p.elect(s)
	}
}

// missChanges lets a follower learn of the changes only from a snapshot.
func (p *planner) missChanges() {
	earlier, s := p.members(), p.anyOf(p.followers())
	p.separate(s)
	if p.replaceMembers(s, nothing) {
		p.runLoad(30, 2*p.w.unit)
		p.dropQueued(p.leader, s)
		p.auditMembers(s, earlier)
	}
}

// crashAmidChanges restarts a follower whenever it has acknowledged an entry of a change, and so before it
// hears of the commit. A change may take several entries.
func (p *planner) crashAmidChanges() {
	earlier, s := p.members(), p.anyOf(p.followers())
	crash := func() {
		for entries := 0; entries < 3 && p.w.pendingChange != nil && p.awaitReply(s, p.leader, p.tick); entries++ {
			p.restart(kill, s)
		}
	}
	if p.replaceMembers(s, crash) {
		p.auditMembers(s, earlier)
	}
}

// deposeAmidChanges separates the leader as soon as some follower has stored a change. The operator then
// repeats the change at the successor.
func (p *planner) deposeAmidChanges() {
	earlier, s := p.members(), p.anyOf(p.followers())
	depose := func() {
		old, since := p.leader, p.tick
		if p.untilOne(p.w.unit, p.followers(), func(s *server) bool { return p.of(s).stored.tick > since }) != nil {
			apart := p.separate(old)
			p.commitAmong(p.followers())
			p.end(apart)
			p.awaitUpToDate(old)
		}
	}
	if p.replaceMembers(s, depose) {
		p.auditMembers(s, earlier)
	}
}

// compactChanges lets snapshots replace the entries of the changes, and restarts one server or all. The
// new members may need a snapshot, too.
func (p *planner) compactChanges() {
	earlier, s := p.members(), p.anyOf(p.followers())
	if p.Chance(0.5) {
		p.runLoad(30, 2*p.w.unit)
	}
	if !p.replaceMembers(s, nothing) {
		return
	}
	for range 3 { // a snapshot may take the members from the one before
		p.runLoad(p.w.settings.SnapshotThreshold+1, p.w.unit)
		p.settle()
	}
	if p.restart(p.anyCrash(), ifElse(p.Chance(0.5), p.members(), []*server{s})...) {
		p.auditMembers(s, earlier)
	}
}

// overwriteChange overwrites a removal at a high index. The successor repeats it, and adds a server, at
// lower indexes. Then the deposed leader alone reaches a majority, and must lead the right members.
func (p *planner) overwriteChange() {
	w, newcomer := p.w, p.anyOf(p.spares())
	change := func(kind string, s *server) {
		p.commit()
		p.call(p.leader, atOnce, item{Kind: kind, Member: s.id})
		w.runFor(w.unit)
	}
	old, leaver := p.leader, p.followers()[0]
	behind := p.separate(leaver) // it misses an entry, and so cannot be the successor
	p.commit()
	p.dropQueued(old, leaver)
	apart := p.separate(old)
	p.end(behind)
	p.pileUp(loadClients)
	p.stage(item{Kind: protocol.Remove, Servers: ids(old), Member: leaver.id})
	if p.commitAmong(p.followers()) == nil {
		return
	}
	p.dropQueued(old, p.leader)
	p.end(apart)
	w.runFor(3 * w.unit / 2)
	if change(protocol.Remove, leaver); newcomer != nil {
		change(protocol.Add, newcomer)
	}
	others := without(w.those(func(s *server) bool { return s.status != spare }), old)
	// Cut each link between two of the others.
	for i := range len(others) - 1 {
		p.stage(item{Kind: cut, Servers: ids(others[i:]...), IsMutual: true, Lasts: 4 * w.unit})
	}
	p.stage(item{Kind: partition, Servers: ids(p.leader), Lasts: 3 * w.unit / 2})
	w.runFor(4 * w.unit)
}

// removeLeader asks the leader to remove itself, without any fault; see awaitChange.
func (p *planner) removeLeader() {
	leaver := p.leader
	p.call(leaver, atOnce, item{Kind: protocol.Remove, Member: leaver.id})
	p.serve((callTimeout+1)*p.w.unit, workload{clientGap: 1})
	if leaver.status >= removed {
		p.w.reach(changedMembersScene)
	}
}

// shrinkTo removes followers until so many members are left, and reports whether they are.
func (p *planner) shrinkTo(size int) bool {
	for len(p.members()) > size {
		if !p.change(protocol.Remove, p.anyOf(p.followers()), nothing) {
			return false
		}
	}
	return p.settle()
}

// removeUnheardLeader lets the leader of two members remove itself, and lose its office before the other
// has heard of that. It has the longer log, so it must stand again (§4.2.2 of the dissertation).
func (p *planner) removeUnheardLeader() {
	if !p.shrinkTo(2) {
		return
	}
	w, leader, others := p.w, p.leader, p.followers()
	p.separate(leader)
	p.call(leader, atOnce, item{Kind: protocol.Remove, Member: leader.id})
	w.runFor(2 * w.unit)
	p.restart(p.anyCrash(), leader)
	p.dropQueued(leader, others...)
	w.reach(changedMembersScene)
}

// removeBothFollowers separates the leader of three, and asks it to remove one follower after the other. If it
// takes the second change before the first is committed, it commits alone, while the followers do so, too.
func (p *planner) removeBothFollowers() {
	w, leader, others := p.w, p.leader, p.followers()
	p.separate(leader)
	for _, s := range others {
		p.call(leader, atOnce, item{Kind: protocol.Remove, Member: s.id, Overlaps: true})
		w.runFor(p.electionTime())
	}
	p.awaitCommit(p.offer(leader), w.unit/3)
	if write := p.commitAmong(others); write != nil {
		p.readEach([]*server{leader}, write)
		p.awaitAnswers(leader)
	}
}

// changeInTwoTerms is the bug of 2015 in single-server changes. Of four servers, a leader removes one while
// it is alone. Its successor reaches only one follower, and must not remove another before it has committed
// in its own term. Each of the two would then be a majority with one follower.
func (p *planner) changeInTwoTerms() {
	w, old, others := p.w, p.leader, p.followers()
	apart, leaver := p.separate(old), p.anyOf(others)
	p.call(old, atOnce, item{Kind: protocol.Remove, Member: leaver.id})
	successor := p.awaitCandidate(others, false)
	if successor == nil {
		return
	}
	stood, voters := p.of(successor).initiative.tick, without(others, successor)
	unreached := p.anyOf(without(voters, leaver))
	if !p.awaitReply(unreached, successor, stood) {
		return
	}
	p.holdUp(successor, unreached)
	w.runFor(p.electionTime())
	p.call(successor, atOnce, item{Kind: protocol.Remove, Member: unreached.id, Overlaps: true})
	w.runFor(p.electionTime())
	write := p.offer(successor)
	p.awaitCommit(write, w.unit/3)
	p.separate(without(others, unreached)...)
	if p.end(apart); p.commitAmong([]*server{old, unreached}) != nil {
		p.readEach([]*server{p.leader}, write)
		p.awaitAnswers(p.leader)
	}
}

// leaveOneMember shrinks the cluster to its leader, which needs no reply for a commit. That crashes at an
// acknowledgement, and then gets company again.
func (p *planner) leaveOneMember() {
	if !p.shrinkTo(1) || p.commit() == nil || !p.restart(p.hardCrash(), p.leader) || p.commit() == nil {
		return
	}
	p.w.reach(changedMembersScene)
	if newcomer := p.anyOf(p.spares()); newcomer != nil {
		p.change(protocol.Add, newcomer, nothing)
	}
}
