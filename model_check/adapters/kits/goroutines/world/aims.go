// This file aims faults and calls at the moments that expose bugs. The planner learns of those from
// the best source that the adapter has: decoded messages, states, or else applied commands, answers
// and bare packets. Its guesses only aim; no check uses them. Each method after... may be called on a
// nil planner.

package main

import (
	"time"

	"raftref/goroutines/disk"
	"raftref/goroutines/messages"
	"raftref/goroutines/network"
	"raftref/goroutines/protocol"
	"raftref/goroutines/steering"
)

// aims has the probabilities of aimed faults in a phase, and what is needed to find their moments.
type aims struct {
	atElection, atCommit, atReturn, atFile, loss float64
	// isNewLeader is set from an election to the first commit after it.
	isNewLeader bool
	// fileChanges has, for a server that is to crash amid its file writes, the number until then.
	fileChanges map[*server]int
	wasApplied  map[string]bool

	hasTraffic bool
	// traffic has each server's recent share of the packets. A leader has the highest.
	traffic []float64
	// lastPeer is the sender of the last packet to each server.
	lastPeer []*server
}

func newAims(servers int) aims {
	return aims{
		fileChanges: map[*server]int{}, wasApplied: map[string]bool{},
		traffic: make([]float64, servers), lastPeer: make([]*server, servers),
	}
}

func (p *planner) drawAims() {
	p.atElection, p.atCommit = p.Pick(0, 0, 0.5, 0.9), p.Pick(0, 0, 0.05, 0.2)
	p.atReturn, p.atFile = p.Pick(0, 0, 0.5), p.Pick(0, 0, 0.3)
	if p.Chance(2 * p.atFile) {
		p.crashAmidWrites(p.anyServer())
	}
}

func (p *planner) isolate(s *server, delay, lasts time.Duration) {
	if len(p.w.servers) > 1 {
		p.inject(delay, item{Kind: partition, Servers: ids(s), Lasts: lasts})
	}
}

// afterElection aims at a new leader. It may lack the commit index, and its first entries may
// overwrite those of other leaders (Figure 8 of the paper).
func (p *planner) afterElection(s *server) {
	if p == nil {
		return
	}
	p.leader, p.isNewLeader = s, true
	if p.lastKey != "" && p.Chance(0.5) {
		p.read(s, 0)
	}
	if !p.Chance(p.atElection) {
		return
	}
	switch p.Intn(4) {
	case 0, 1: // it gets an entry that nobody else has
		delay := time.Duration(p.Pick(0, 1)) * p.units(0, 0.03)
		p.isolate(s, delay, p.units(1, 2.5))
		p.write(s, delay)
	case 2: // it may pass older entries on, but none of its own
		p.isolate(s, p.units(0.02, 0.3), p.units(1, 2.5))
	case 3:
		p.write(s, 0)
		if !p.crash(s, p.units(0, 0.02), p.units(0, 2)) {
			p.isolate(s, p.units(0, 0.02), p.units(1, 2.5))
		}
	}
}

// afterCommit aims at a leader that alone knows of a commit.
func (p *planner) afterCommit(s *server) {
	p.leader = s
	chance := p.atCommit
	if p.isNewLeader {
		chance = max(chance, p.atElection/2)
	}
	if p.isNewLeader = false; !p.Chance(chance) {
		return
	}
	switch p.Intn(4) {
	case 0: // the entry must be on the disks of a majority
		if p.crashes >= mostCrashes {
			break
		}
		p.crashes -= len(p.w.servers) - 2
		for _, other := range p.w.servers {
			p.crash(other, 0, p.units(0, 0.5))
		}
	case 1:
		if p.crash(s, 0, p.units(0, 3)) {
			break
		}
		fallthrough
	default:
		p.isolate(s, 0, p.units(1.5, 4))
	}
}

func (p *planner) afterChange(s *server, change *protocol.Change, isNewCommit bool) {
	if p == nil {
		return
	}
	if change.Role == protocol.Leader {
		p.afterElection(s)
	}
	if isNewCommit {
		p.afterCommit(s)
	}
	if p.w.hasDecoded {
		return
	}
	if id, isID := change.Vote.(float64); isID && int(id) != s.id {
		p.AfterReply(steering.Reply{Sender: p.index(p.w.server(int(id))), Receiver: p.index(s), IsVote: true, IsAccepted: true})
	}
	if change.Log != nil && len(change.Log.Add) > 0 && s != p.leader && change.Role == "" {
		p.afterAcceptance(s)
	}
}

func (p *planner) afterAcceptance(s *server) {
	p.AfterReply(steering.Reply{Sender: p.index(p.leader), Receiver: p.index(s), HasEntries: true, IsAccepted: true})
}

func (p *planner) afterApply(s *server, values string) {
	if p != nil && !p.w.showsCommit && !p.wasApplied[values] {
		p.wasApplied[values] = true
		p.afterCommit(s)
	}
}

// afterAnswer follows an acknowledged write by reads at the servers that may not know of it.
func (p *planner) afterAnswer(s *server, op *operation) {
	if p == nil || op.Kind != protocol.Write || !op.hasSucceeded() {
		return
	}
	p.lastKey = op.Key
	for _, other := range p.w.those(func(other *server) bool { return other != s && other.isReady() }) {
		if other.life.seemsLeader && p.w.isBlocked(s.id, other.id) && p.Chance(0.5) || p.Chance(0.03) {
			p.read(other, 0)
		}
	}
	if !p.w.showsCommit && !p.w.showsApplied {
		p.afterCommit(s)
	}
}

func (p *planner) afterMessage(m messages.Message) {
	if p == nil || !m.IsReply || m.Kind == messages.Other {
		return
	}
	sender := p.w.server(m.From)
	if m.IsAccepted && m.Kind != messages.Vote {
		p.leader = sender
	}
	p.AfterReply(steering.Reply{
		Sender: p.index(sender), Receiver: p.index(p.w.server(m.To)), IsVote: m.Kind == messages.Vote, IsSnapshot: m.Kind == messages.Snapshot,
		HasEntries: m.HasEntries, IsAccepted: m.IsAccepted, IsOvertaken: m.IsOvertaken,
	})
}

// afterPacket may lose a packet, which TCP does only with its connection. Without messages and
// states, it also guesses the leader and the votes.
func (p *planner) afterPacket(packet network.Packet) {
	if p == nil || packet.From == packet.To {
		return
	}
	from, to := p.w.server(packet.From), p.w.server(packet.To)
	if p.hasTraffic = true; p.hasResets && p.Chance(p.loss/10) {
		p.reset(from, to, p.Between(0, 5*time.Millisecond))
	}
	if p.w.hasDecoded || from.isUp() && from.life.role != "" {
		return
	}
	isAnswer := p.lastPeer[p.index(from)] == to
	p.lastPeer[p.index(from)], p.lastPeer[p.index(to)] = nil, from
	for i := range p.traffic {
		p.traffic[i] *= 1 - 0.25/float64(len(p.traffic))
	}
	for _, s := range []*server{from, to} {
		if p.traffic[p.index(s)]++; p.traffic[p.index(s)] > 1.3*p.traffic[p.index(p.leader)] {
			p.afterElection(s)
		}
	}
	switch {
	case !isAnswer || from == p.leader:
	case to != p.leader && p.Chance(0.3): // followers talk to each other only in an election
		p.AfterReply(steering.Reply{Sender: p.index(to), Receiver: p.index(from), IsVote: true, IsAccepted: true})
	case to == p.leader && to.isUp() && p.w.openCalls(to) > 0 && p.Chance(0.3):
		p.afterAcceptance(from)
	}
}

func (p *planner) afterStart(s *server) {
	if p != nil {
		delete(p.fileChanges, s)
		p.afterReturn(ids(s))
	}
}

// afterReturn aims at servers that catch up after an outage, perhaps by a snapshot.
func (p *planner) afterReturn(returned []int) {
	if p == nil {
		return
	}
	s := p.w.server(returned[p.Intn(len(returned))])
	if p.Chance(p.atFile) {
		p.crashAmidWrites(s)
	} else if p.Chance(p.atReturn) {
		delay := p.units(0, p.Pick(0.03, 0.3))
		if p.hasResets && s != p.leader && p.Chance(0.6) {
			p.reset(s, p.leader, delay)
		} else {
			p.crash(s, delay, p.units(0, 1))
		}
	}
}

// crashAmidWrites makes a server crash at one of the next changes of its files.
func (p *planner) crashAmidWrites(s *server) {
	if s.isUp() && (p.hasKills || p.hasPowerLosses) {
		p.fileChanges[s] = 1 + p.Intn(int(p.Pick(3, 12)))
		s.disk.Watch(s.life.process, true)
	}
}

func (p *planner) afterFileChange(s *server, change disk.Change) {
	if p == nil || p.fileChanges[s] == 0 {
		return
	}
	if p.fileChanges[s]--; p.fileChanges[s] == 0 || change.IsTearable && p.Chance(0.5) {
		delete(p.fileChanges, s)
		p.crash(s, 0, p.units(0, 1))
	}
}
