// This file has the scenes: short, scripted runs that test what Raft promises above all. A check
// makes each once, before its random runs. A scene only chooses items, so its schedule repeats it.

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
	sceneCount            = 9
)

// A scene is a script for the planner.
type scene struct {
	// servers is the size of the cluster, unless the user has fixed that.
	servers int
	// threshold is the result of Server.SnapshotThreshold.
	threshold int
	play      func(*planner)
}

// Restarts come first: a server that forgets its state also stalls in the later scenes, which says less.
// The three minorities together have every server, so each server is needed in some scene.
var scenes = [sceneCount]scene{
	{servers: 3, threshold: neverCompacts, play: (*planner).blackOut},
	{servers: 3, threshold: 5, play: (*planner).restartVoters},
	{servers: 3, threshold: 5, play: func(p *planner) { p.loseMinority(0, kill) }},
	{servers: 3, threshold: neverCompacts, play: func(p *planner) { p.loseMinority(1, kill) }},
	{servers: 3, threshold: 5, play: func(p *planner) { p.loseMinority(2, partition) }},
	{servers: 3, threshold: 5, play: func(p *planner) { p.loseMinority(0, partition) }},
	{servers: 5, threshold: 20, play: func(p *planner) { p.loseMinority(0, partition) }},
	{servers: 3, threshold: 5, play: (*planner).readAtNewLeader},
	{servers: 3, threshold: 20, play: (*planner).delaySnapshot},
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
	it.At = now() + 1
	p.w.schedule(&it)
	return &it
}

// settle waits until the cluster has formed, as far as that is known.
func (p *planner) settle() {
	if p.w.seed&isPatient != 0 {
		p.w.await(p.w.patience(), func() bool { return false })
	}
	p.write(p.leader, 0)
	p.w.runFor(p.w.unit)
}

// loseMinority takes the largest minority away, by kills or by a partition, until the others have
// committed without it; see majority.go. Minority 0 has the leader.
func (p *planner) loseMinority(number int, kind string) {
	w, members := p.w, append([]*server{p.leader}, p.followers()...)
	size := (len(members) - 1) / 2
	if size == 0 {
		return
	}
	lost := slices.Concat(members, members)[number*size:][:size]
	if kind == kill && w.mayRestart() {
		for _, s := range lost {
			p.stage(item{Kind: kill, Servers: ids(s), IsLasting: true})
		}
	} else {
		p.stage(item{Kind: partition, Servers: ids(lost...), IsLasting: true})
	}
	p.write(p.leader, 1)
	if number > 0 { // the leader's queues and windows for the lost servers fill up
		p.runLoad(firstLoaded, 3*loadClients, 3*w.unit)
	}
	w.runFor(w.unit / 10)
}

// atAcknowledgement writes, and acts at the first sign of the commit, before the followers hear of it.
func (p *planner) atAcknowledgement(act func()) {
	p.onCommit = act
	p.write(p.leader, 0)
	p.w.await(callTimeout*p.w.unit, func() bool { return p.onCommit == nil })
	p.cue()
}

// blackOut cuts the power of all servers at once. The leader returns last, so the followers' disks must
// have the write.
func (p *planner) blackOut() {
	w, kind := p.w, power
	if w.Without&protocol.PowerLosses != 0 {
		kind = kill
	}
	if !w.mayRestart() {
		return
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
		p.call(s, 0, read)
		w.reach(readAtNewLeader)
	}
	// The election may not show, and a leader may serve reads only a little later.
	for end := now() + 3*w.unit; now() < end; w.runFor(w.unit / 5) {
		for _, s := range followers {
			p.call(s, 0, read)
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
	// Otherwise TCP delivers the missed entries.
	if w.mayRestart() {
		p.stage(item{Kind: kill, Servers: ids(s), Lasts: absence})
	} else if w.Without&protocol.Resets == 0 {
		p.stage(item{Kind: partition, Servers: ids(s), Lasts: absence})
		w.after(absence*9/10, func() { p.stage(item{Kind: reset, Servers: ids(p.leader, s)}) })
	}
	p.stage(item{Kind: lateSnapshot, Servers: ids(s), Latency: 4 * w.unit})
	p.runLoad(firstLoaded, 30, absence)
	for range 5 {
		w.runFor(w.unit)
		p.write(p.leader, 0)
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
		p.write(p.leader, 0)
		w.runFor(w.unit / 2)
	}
}

// lateSnapshots has the state of the fault that delays a snapshot.
type lateSnapshots struct {
	// awaitedSnapshot is the item that waits for a snapshot, and snapshotDelay is for the packet that
	// is about to leave with that snapshot.
	awaitedSnapshot *item
	snapshotDelay   time.Duration
}

// seeSnapshot takes a snapshot that leaves for a server.
func (w *world) seeSnapshot(to *server) {
	it := w.awaitedSnapshot
	if it == nil || it.Servers[0] != to.id || !to.isReady() {
		return
	}
	w.awaitedSnapshot, w.snapshotDelay = nil, it.Latency
	life, commit, applied := to.life, to.life.commit, to.life.applications
	w.after(it.Latency-1, func() {
		if to.life == life && (life.commit > commit || life.applications > applied) {
			w.reach(outdatedSnapshot)
		}
	})
}
