// This file finds the moments at which aims.go aims: a candidacy, an election, a reply, a commit. It
// uses the best source that the adapter has: decoded messages, states, or else applied commands,
// answers and bare packets. Its guesses only aim; no check uses them. The world may call each method
// see... on a nil planner.

package main

import (
	"strings"
	"time"

	"raftref/goroutines/messages"
	"raftref/goroutines/network"
	"raftref/goroutines/protocol"
	"raftref/goroutines/steering"
)

// sightings is what the planner remembers of the cluster.
type sightings struct {
	leader, deposed *server
	// elected is the winner of the last election. A deposed leader may still count as leader.
	elected    *server
	wasApplied map[string]bool
	// lastPacket has the time at which each server has last sent a packet, or was sent one.
	lastPacket map[*server]time.Duration
	// stoodAt has the time of each server's last candidacy.
	stoodAt map[*server]time.Duration
}

func newSightings(first *server) sightings {
	return sightings{
		leader: first, wasApplied: map[string]bool{},
		lastPacket: map[*server]time.Duration{}, stoodAt: map[*server]time.Duration{},
	}
}

// findLeader takes the leader that was elected while the cluster was set up, if there is one.
func (p *planner) findLeader() {
	for _, s := range p.w.those(func(s *server) bool { return s.isUp() && s.life.seemsLeader }) {
		p.leader = s
	}
}

func (p *planner) setLeader(s *server) {
	if s != p.leader {
		p.leader, p.deposed = s, p.leader
	}
}

// electionTime returns the time in which a candidate usually gets its votes.
func (p *planner) electionTime() time.Duration { return min(p.w.unit/6, 30*time.Millisecond) }

// stands takes a sign of a candidacy, and reports whether that is new and can succeed.
func (p *planner) stands(s *server) bool {
	if last, hasStood := p.stoodAt[s]; hasStood && now()-last < p.w.unit/4 {
		return false
	}
	p.stoodAt[s] = now()
	reached := p.w.those(func(other *server) bool {
		return other.isUp() && !p.w.isBlocked(s.id, other.id) && !p.w.isBlocked(other.id, s.id)
	})
	if 2*len(reached) <= len(p.w.those((*server).isMember)) {
		return false
	}
	p.afterCandidacy(s)
	return true
}

func (p *planner) seeChange(s *server, change *protocol.Change, isNewCommit bool) {
	if p == nil {
		return
	}
	defer p.wake()
	p.showsLogs = p.showsLogs || change.Log != nil
	if isStep := change.Term != nil || change.Vote != nil || change.Log != nil; isStep && p.seesStores() && !p.w.hasFiles() {
		p.seeStore(s)
	}
	if change.Role == protocol.Leader {
		p.afterElection(s)
	} else if change.Term != nil && s.life.role == protocol.Candidate {
		p.stands(s)
	}
	if isNewCommit {
		p.afterCommit(s)
	}
	if p.w.hasDecoded {
		return
	}
	// Without decoded messages, a vote for another server or a follower's new entries stand for a
	// reply. The vote is a JSON number, and an empty Role means that the role has not changed.
	if id, isID := change.Vote.(float64); isID && int(id) != s.id && change.Role == "" {
		p.AfterReply(steering.Reply{Sender: p.index(p.w.server(int(id))), Receiver: p.index(s), IsVote: true, IsAccepted: true})
	}
	if change.Log != nil && len(change.Log.Add) > 0 && s != p.leader && change.Role == "" {
		p.seeAcceptance(s)
	}
}

func (p *planner) seeAcceptance(s *server) {
	p.AfterReply(steering.Reply{Sender: p.index(p.leader), Receiver: p.index(s), HasEntries: true, IsAccepted: true})
}

// seeApplication takes the first application of a value for its commit, if no commit index is
// shown.
func (p *planner) seeApplication(s *server, values string) {
	if p == nil {
		return
	}
	isFirst := false
	for value := range strings.SplitSeq(values, ",") {
		isFirst, p.wasApplied[value] = isFirst || !p.wasApplied[value], true
	}
	if isFirst && !p.w.showsCommit {
		p.afterCommit(s)
	}
	p.wake()
}

func (p *planner) seeAnswer(s *server, op *operation) {
	if p == nil {
		return
	}
	defer p.wake()
	leader := s
	if write := p.trackedAs(op.Value); write != nil {
		write.answer, leader = op.answer, p.leaderOf(write)
	}
	if op.Kind != protocol.Write || !op.hasSucceeded() {
		return
	}
	if !p.w.showsCommit && !p.w.showsApplied {
		p.afterCommit(leader)
	}
	p.afterAcknowledgement(s, op)
}

func (p *planner) seeMessage(m messages.Message, isNewLeader bool) {
	if p == nil || m.Kind == messages.Other {
		return
	}
	sender := p.w.server(m.From)
	switch {
	case isNewLeader:
		p.afterElection(sender)
	case !m.IsReply && m.Kind == messages.Vote:
		p.stands(sender)
	case m.IsReply:
		if m.IsAccepted && m.Kind != messages.Vote {
			p.setLeader(sender)
		}
		p.AfterReply(steering.Reply{
			Sender: p.index(sender), Receiver: p.index(p.w.server(m.To)), IsVote: m.Kind == messages.Vote, IsSnapshot: m.Kind == messages.Snapshot,
			HasEntries: m.HasEntries, IsAccepted: m.IsAccepted, IsOvertaken: m.IsOvertaken,
		})
	}
}

// seePacket may lose a packet, which TCP does only with its connection. Without messages and roles, it
// takes a server that ends a long silence for a candidate, and soon after for the leader.
func (p *planner) seePacket(packet network.Packet) {
	if p == nil || packet.From == packet.To {
		return
	}
	from, to := p.w.server(packet.From), p.w.server(packet.To)
	if !packet.IsReply {
		p.of(from).called = p.next().tick
		p.wake()
	}
	if p.Chance(p.loss / 10) {
		p.reset(from, to, p.Between(0, 5*time.Millisecond))
	}
	endsSilence := now()-p.lastPacket[from] > p.w.unit/3
	if p.lastPacket[from] = now(); !p.w.isBlocked(from.id, to.id) {
		p.lastPacket[to] = now()
	}
	switch {
	case p.w.hasDecoded || !from.isUp() || from.life.role != "":
	case endsSilence && p.stands(from):
		p.w.after(p.electionTime(), func() { p.afterElection(from) })
	// A packet to a leader at which clients wait may acknowledge their entries.
	case to == p.leader && to.isUp() && p.w.openCalls(to) > 0 && p.Chance(0.3):
		p.seeAcceptance(from)
	}
}
