// This file has the scenes: short, scripted runs that test what Raft promises above all. A check
// makes each once, before its random runs. A scene only chooses items, the faults and clients' calls
// that make up a run's schedule, so that schedule repeats it. w.unit is the election timeout.

package main

import (
	"slices"
	"time"

	"raftref/goroutines/protocol"
)

// Bits 56 to 60 of a seed have the number of its scene, counted from 1. With the bit isPatient, the
// scene first gives a cluster all the time that it may need to form.
const (
	sceneShift, sceneMask = 56, 31
	isPatient             = 1 << 55
)

// A scene is a script for the planner.
type scene struct {
	// servers is the size of the cluster, unless the user has fixed that.
	servers int
	// threshold is the result of Server.SnapshotThreshold.
	threshold int
	play      func(*planner)
	// seeksLeaks lets the run go on for minutes if a server has many sockets; see leaks.go.
	seeksLeaks bool
	// hasHardDisks makes a sync outlast a round trip, so that an acknowledgement can overtake it. A power
	// loss then takes the whole cache.
	hasHardDisks bool
	// hasAllChoices takes the harsh side of all that Linux leaves open; see choices.go.
	hasAllChoices bool
}

const (
	leadersMinority, secondMinority, thirdMinority = 0, 1, 2
	afterWriteback, withoutWriteback               = true, false
)

// Restarts come first: a server that forgets its state also stalls in the later scenes, which says less.
// The three minorities together have every server, so each server is needed in some scene.
var scenes = []scene{
	{servers: 3, threshold: neverCompacts, play: func(p *planner) { p.blackOut(afterWriteback) }, hasHardDisks: true},
	{servers: 3, threshold: 5, play: (*planner).restartVoters},
	{servers: 3, threshold: 5, play: func(p *planner) { p.loseMinority(leadersMinority, kill) }},
	{servers: 3, threshold: neverCompacts, play: func(p *planner) { p.loseMinority(secondMinority, kill) }},
	{servers: 3, threshold: 5, play: func(p *planner) { p.loseMinority(thirdMinority, partition) }},
	{servers: 3, threshold: 5, play: func(p *planner) { p.loseMinority(leadersMinority, partition) }},
	{servers: 5, threshold: 20, play: func(p *planner) { p.loseMinority(leadersMinority, partition) }},
	{servers: 3, threshold: 5, play: (*planner).readAtNewLeader},
	{servers: 3, threshold: 20, play: (*planner).delaySnapshot},
	{servers: 3, threshold: neverCompacts, play: (*planner).loseReplies},
	{servers: 3, threshold: 5, play: (*planner).deleteUnseen},
	// The arguments are the sizes of the commands in bytes.
	{servers: 3, threshold: neverCompacts, play: func(p *planner) { p.growCommands(longValueSize, 3<<10, 40<<10, 70<<10, 1100<<10) }},
	{servers: 3, threshold: 2, play: func(p *planner) { p.growCommands(20<<10, 20<<10, 70<<10, 200<<10) }},
	{servers: 3, threshold: 20, play: func(p *planner) { p.outliveLease(back) }},
	{servers: 3, threshold: 20, play: func(p *planner) { p.outliveLease(ahead); p.outliveLease(standstill) }},
	{servers: 3, threshold: 20, play: func(p *planner) { p.loseMinority(secondMinority, freeze) }},
	{servers: 3, threshold: 20, play: func(p *planner) { p.loseMinority(leadersMinority, freeze) }},
	{servers: 3, threshold: 20, play: func(p *planner) { p.loseMinority(secondMinority, slowDisk) }},
	{servers: 3, threshold: 20, play: func(p *planner) { p.loseConnections(p.followers()[:min(1, len(p.followers()))]) }},
	{servers: 3, threshold: 20, play: func(p *planner) { p.loseConnections(p.w.servers) }},
	{servers: 3, threshold: 20, play: (*planner).removeLeader},
	{servers: 3, threshold: 5, play: (*planner).interruptSnapshots},
	{servers: 3, threshold: 5, play: (*planner).failEachRead},
	{servers: 3, threshold: 20, play: func(p *planner) { p.serve(10*p.w.unit, workload{clientGap: 1}) }, seeksLeaks: true},
	{servers: 4, threshold: neverCompacts, play: func(p *planner) { p.splitEvenly(); p.overwriteChange() }},
	{servers: 3, threshold: neverCompacts, play: (*planner).overwriteLarge},
	{servers: 3, threshold: 5, play: (*planner).overwriteAndRestart},
	{servers: 3, threshold: 14, play: (*planner).growState},
	{servers: 3, threshold: neverCompacts, play: func(p *planner) { p.blackOut(withoutWriteback) }},
	{servers: 3, threshold: neverCompacts, play: (*planner).blackOutLongLog, hasHardDisks: true},
	{servers: 3, threshold: 5, play: (*planner).meetChoices, hasAllChoices: true},
}

// sceneOf returns the scene of a seed, or nil.
func sceneOf(seed uint64) *scene {
	if number := int(seed >> sceneShift & sceneMask); 0 < number && number <= len(scenes) {
		return &scenes[number-1]
	}
	return nil
}

// stage adds an item to the schedule of a scene. Unlike inject, it needs no phase with faults.
func (p *planner) stage(it item) *item {
	it.At = now() + justAfter
	p.w.schedule(&it)
	return &it
}

// settle waits until the cluster has formed, as far as that is known.
func (p *planner) settle() {
	if p.w.seed&isPatient != 0 {
		p.w.await(p.w.patience(), func() bool { return false })
	}
	p.write(p.leader, atOnce)
	p.w.runFor(p.w.unit)
}

// loseMinority takes the largest minority away by a lasting fault, until the others have committed
// without it; see majority.go.
func (p *planner) loseMinority(number int, kind string) {
	w, members := p.w, append([]*server{p.leader}, p.followers()...)
	size := (len(members) - 1) / 2
	if size == 0 {
		return
	}
	// With the leader first, number selects consecutive members, and wraps around.
	lost := slices.Concat(members, members)[number*size:][:size]
	switch {
	case kind == slowDisk && !w.storesState(), kind == freeze && !w.allows(protocol.LongPauses):
		return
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

// splitEvenly writes in both halves of a cluster. If its size is even, neither is a majority.
func (p *planner) splitEvenly() {
	if members := p.w.those((*server).isMember); len(members) > 1 {
		p.stage(item{Kind: partition, Servers: ids(members[:len(members)/2]...), Lasts: 3 * p.w.unit})
	}
	p.serve(4*p.w.unit, workload{clientGap: 1})
	p.awaitCalm()
}

// atAcknowledgement writes, and acts at the first sign of the commit, before the followers hear of it.
func (p *planner) atAcknowledgement(act func()) {
	p.onCommit = act
	p.write(p.leader, atOnce)
	p.w.await(callTimeout*p.w.unit, func() bool { return p.onCommit == nil })
	p.cue()
}

// blackOutLongLog is blackOut once the log has outgrown its first page, and perhaps its first file.
func (p *planner) blackOutLongLog() {
	const entries = 120
	if p.w.mayRestart() {
		p.runLoad(entries, 3*p.w.unit)
		p.blackOut(afterWriteback)
	}
}

// blackOut cuts the power of all servers at once. The leader returns last, so the followers' disks must
// have the write. Without a writeback before, a Raft that never syncs would also lose its configuration,
// and stall instead of showing the loss.
func (p *planner) blackOut(writesBack bool) {
	w, kind := p.w, ifElse(p.w.allows(protocol.PowerLosses), power, kill)
	if !w.mayRestart() {
		return
	}
	if writesBack && kind == power {
		p.stage(item{Kind: writeback})
	}
	p.atAcknowledgement(func() {
		p.stage(item{Kind: kind, Servers: ids(p.leader), Lasts: 3 * w.unit})
		for _, s := range p.followers() {
			p.stage(item{Kind: kind, Servers: ids(s), Lasts: w.unit / 5})
		}
		w.reach(blackout)
	})
	w.runFor(3 * w.unit)
}

// readAtNewLeader cuts off a leader that alone knows of a commit. Its successor has the entry, but must
// not answer a read before it has committed in its own term (§8 of the paper).
func (p *planner) readAtNewLeader() {
	w, followers := p.w, p.followers()
	if len(followers) < 2 || !w.has[protocol.Read] {
		return
	}
	read := item{Kind: protocol.Read, Key: p.key(p.written)}
	p.atAcknowledgement(func() { p.stage(item{Kind: partition, Servers: ids(p.leader), Lasts: 4 * w.unit}) })
	p.onElection = func(s *server) {
		p.call(s, atOnce, read)
		w.reach(readAtNewLeader)
	}
	// The election may not show, and a leader may serve reads only a little later.
	for end := now() + 3*w.unit; now() < end; w.runFor(w.unit / 5) {
		for _, s := range followers {
			p.call(s, atOnce, read)
		}
	}
}

// delaySnapshot lets a follower need a snapshot, and holds the first snapshot back. The leader may send
// another, and further entries, before the first arrives.
func (p *planner) delaySnapshot() {
	w, followers := p.w, p.followers()
	if len(followers) < 2 || !w.mayTakeSnapshots() {
		return
	}
	s, absence := followers[0], 2*w.unit/5
	if w.mayRestart() {
		p.stage(item{Kind: kill, Servers: ids(s), Lasts: absence})
	} else {
		p.withhold(s, absence)
	}
	p.stage(item{Kind: lateSnapshot, Servers: ids(s), Latency: 4 * w.unit})
	p.runLoad(30, absence)
	for range 5 {
		w.runFor(w.unit)
		p.write(p.leader, atOnce)
	}
}

// withhold makes a running follower miss the entries of some time.
func (p *planner) withhold(s *server, absence time.Duration) {
	p.stage(item{Kind: partition, Servers: ids(s), Lasts: absence})
	if p.w.allows(protocol.Resets) { // otherwise TCP delivers them later
		p.w.after(absence*9/10, func() { p.stage(item{Kind: reset, Servers: ids(p.leader, s)}) })
	}
}

// awaitNoAnswer lets the others call servers that stand still for a long time, on old connections and
// then on new ones. Their hosts accept those, so only a deadline ends a call.
func (p *planner) awaitNoAnswer(frozen []*server) {
	w := p.w
	for round := range 8 {
		// In the third round, the others lose their connections to a frozen server, and must dial
		// again.
		for _, s := range w.those(func(s *server) bool { return round == 2 && s.loss == "" && w.allows(protocol.Resets) }) {
			p.stage(item{Kind: reset, Servers: ids(s, frozen[0])})
		}
		p.serve(w.unit, workload{clientGap: 0.3})
	}
}

// loseConnections makes the open connections of some servers dead. Each must be replaced by a new one.
// It does so several times, since a new leader opens connections that the cluster has not had before.
func (p *planner) loseConnections(servers []*server) {
	for round := 0; round <= len(p.w.servers) && p.w.maySwallow() && len(servers) > 0; round++ {
		p.stage(item{Kind: deadConnections, Servers: ids(servers...)})
		p.serve(2*p.w.unit, workload{clientGap: 0.5})
	}
}

// removeLeader asks the leader to remove itself, without any fault; see awaitChange.
func (p *planner) removeLeader() {
	if p.leader.offers(protocol.Remove) && len(p.followers()) > 1 {
		p.call(p.leader, atOnce, item{Kind: protocol.Remove, Member: p.leader.id})
		p.serve((callTimeout+1)*p.w.unit, workload{clientGap: 1})
	}
}

// restartVoters holds an election while a minority is down, cuts off the winner, and restarts its voters.
// The minority returns a little earlier, so it stands first, and in the winner's term (§5.2 of the paper).
func (p *planner) restartVoters() {
	w := p.w
	for attempt := 0; attempt < 3 && w.mayRestart() && len(w.Members) >= 3; attempt++ {
		absent, returnAt := p.followers()[:(len(w.Members)-1)/2], now()+2*w.unit
		for _, s := range absent {
			p.stage(item{Kind: kill, Servers: ids(s), Lasts: returnAt - now()})
		}
		p.stage(item{Kind: kill, Servers: ids(p.leader), Lasts: w.unit / 10})
		p.onElection = func(winner *server) {
			p.onElection = nil
			p.stage(item{Kind: partition, Servers: ids(winner), Lasts: returnAt + 3*w.unit/2 - now()})
			for _, s := range slices.DeleteFunc(p.followers(), func(s *server) bool { return slices.Contains(absent, s) }) {
				p.stage(item{Kind: kill, Servers: ids(s), Lasts: returnAt + 2*w.unit/5 - now()})
			}
		}
		w.runFor(returnAt - now())
		p.onElection = nil
		w.runFor(3 * w.unit)
		p.write(p.leader, atOnce)
		w.runFor(w.unit / 2)
	}
}
