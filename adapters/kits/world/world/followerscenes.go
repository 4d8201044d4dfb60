// This file has the scenes in which servers catch up, from the leader or from their own files. That is
// where batches, pages, segments and queues fill up, so these runs are the large ones.

package main

import (
	"slices"
	"time"

	"raftref/goroutines/protocol"
)

// catchUp lets a follower miss some work of the clients, and may disturb it while it catches up. It
// returns that follower once it has the latest entry.
func (p *planner) catchUp(work func()) *server {
	w, s := p.w, p.anyOf(p.followers())
	apart := p.separate(s)
	work()
	hasMissed := s.missed > 0
	if p.Chance(0.4) {
		p.restart(p.anyCrash(), s)
	}
	p.dropQueued(p.leader, s)
	p.end(apart)
	since, stores := p.tick, 1+p.Intn(int(p.Pick(2, 6, 20)))
	if choice := p.Intn(6); choice < 3 {
		for ; stores > 0 && p.until(ifElse(since == p.tick, w.unit, w.unit/5), func() bool { return p.of(s).stored.tick > since }); stores-- {
			since = p.of(s).stored.tick
		}
		switch choice {
		case 0:
			p.restart(p.anyCrash(), s)
		case 1:
			p.dropQueued(p.leader, s)
		default:
			p.stage(item{Kind: partition, Servers: ids(p.leader), Lasts: 3 * w.unit / 2})
			w.runFor(w.unit)
		}
	}
	if p.awaitUpToDate(s) && p.needs(hasMissed, "no write was accepted during the outage") {
		w.reach(catchUpScene)
	}
	return s
}

// missSnapshot deletes a key that the follower has, if keys can be deleted, among enough entries for a
// snapshot. That must replace its state, and must not bring back the key at a restart.
func (p *planner) missSnapshot() {
	w, write := p.w, p.commit()
	if write == nil {
		return
	}
	p.runLoad(loadClients, w.unit) // which puts the key into a snapshot
	p.settle()
	s := p.catchUp(func() {
		if w.mayUse(protocol.Delete) {
			p.call(p.leader, atOnce, item{Kind: protocol.Delete, Key: write.key})
			p.awaitAnswers(p.leader)
		}
		p.runLoad(int(p.Pick(30, 30, 130)), 2*w.unit)
		// One of the adapter's further calls may take a snapshot.
		if p.leader.offers(protocol.Call) {
			p.callAny(p.leader)
		}
	})
	if p.audit(s, write.key); w.mayRestart() && p.Chance(0.5) {
		p.restart(p.anyCrash(), s)
		p.audit(s, write.key)
	}
}

// breakTransfers resets the connections of a follower that needs a snapshot, each time one reply later. No
// newer snapshot or term follows, which could hide that the transfer never resumes.
func (p *planner) breakTransfers() {
	w, leader, s := p.w, p.leader, p.anyOf(p.followers())
	// It would otherwise raise its term.
	away := p.begin(ifElse(freezes(w), freeze, partition), s)
	unheard := p.holdUp(leader, s)
	p.runLoad(w.settings.SnapshotThreshold+5, 3*w.unit)
	p.dropQueued(leader, s)
	p.end(away, unheard)
	for replies := range 5 {
		for range replies + 1 {
			since := p.tick
			p.until(w.unit/3, func() bool { return p.link(s, leader).sent > since })
		}
		p.dropQueued(leader, s)
		w.runFor(2 * justAfter)
	}
	if p.awaitUpToDate(s) {
		w.reach(catchUpScene)
	}
}

// interruptTransfer lets a follower need a snapshot that is larger than the usual chunks, and disturbs its
// transfer twice: after a third, and after a further half.
func (p *planner) interruptTransfer(disturb func(*planner, *server)) {
	const values, size = 3, 400 << 10
	w, s := p.w, p.anyOf(p.followers())
	apart := p.separate(s)
	for range values {
		p.writeLarge(p.leader, size)
		p.awaitAnswers(p.leader)
	}
	p.runLoad(3*w.settings.SnapshotThreshold, w.unit)
	w.runFor(w.unit / 5)
	p.dropQueued(p.leader, s)
	p.end(apart)
	for _, part := range []int{values * size / 3, values * size / 2} {
		link := p.link(p.leader, s)
		due := link.bytes + part
		if !p.until(3*w.unit, func() bool { return link.bytes >= due }) {
			break
		}
		since := p.tick
		p.until(w.unit/50, func() bool { return p.link(s, p.leader).sent > since })
		disturb(p, s)
	}
	if p.awaitUpToDate(s) {
		w.reach(catchUpScene)
	}
	p.audit(s)
}

// renewSnapshot lets the leader take a newer snapshot while it waits for a follower's reply.
func (p *planner) renewSnapshot(s *server) {
	held := p.holdUp(s, p.leader)
	p.runLoad(2*p.w.settings.SnapshotThreshold, p.w.unit/4)
	p.end(held)
}

// replaceSender separates the leader until a successor has to go on with the transfer to a follower.
func (p *planner) replaceSender(s *server) {
	old := p.leader
	apart := p.separate(old)
	if winner := p.awaitWinner(3*p.w.unit, without(p.members(), old, s)...); winner != nil {
		p.awaitVotes(winner)
		p.setLeader(winner)
	}
	p.end(apart)
}

// missThousands lets the follower miss more entries than a batch, a queue or a segment usually has.
func (p *planner) missThousands() {
	s := p.catchUp(func() { p.runLoad(int(p.Pick(1100, 1100, 2200)), longestLoad*p.w.unit) })
	if p.Chance(0.5) {
		p.restart(p.anyCrash(), s)
	}
	p.audit(s)
}

// crashBehind lets a slow state machine fall far behind the commits, and crashes its server on the way.
func (p *planner) crashBehind(crash string) {
	const entries = 1600
	w, s := p.w, p.anyOf(p.followers())
	life, before := s.life, s.life.applications
	p.stage(item{Kind: slowApply, Servers: ids(s), Lasts: longestLoad * w.unit, Latency: 3 * w.scaled(usualRoundTrip)})
	p.runLoad(entries, longestLoad*w.unit)
	p.stage(item{Kind: slowApply, Servers: ids(s), Lasts: longestLoad * w.unit, Latency: w.scaled(usualRoundTrip) / 10})
	// In the middle of the backlog, its pages and queues are full.
	applied := before + entries/4 + p.Intn(entries/2)
	p.until(longestLoad*w.unit, func() bool { return s.life != life || life.applications >= applied })
	p.restart(crash, s)
	p.stage(item{Kind: slowApply, Servers: ids(s)})
	if p.awaitUpToDate(s) {
		w.reach(catchUpScene)
	}
}

// missCommands lets the follower miss commands of these sizes in bytes. It then needs them all at once,
// as entries or in a snapshot. At last all servers load them from their disks.
func (p *planner) missCommands(sizes ...int) {
	p.catchUp(func() {
		for _, size := range sizes {
			p.writeLarge(p.leader, size)
			p.awaitAnswers(p.leader)
		}
	})
	// A restart could drop an entry that has stopped the cluster.
	if p.awaitCommit(p.offer(p.leader), p.w.unit) && p.w.mayRestart() {
		p.restart(kill, p.w.servers...)
	}
}

// largeCommands is the number of commands of missMebibytes, and the threshold that puts them into a snapshot.
const largeCommands = 14

// missMebibytes exceeds gRPC's limit of 4 MiB for a message, by commands that few Rafts refuse.
func (p *planner) missMebibytes() {
	p.missCommands(slices.Repeat([]int{450 << 10}, largeCommands)...)
}

// delaySnapshot lets a follower need a snapshot, and holds the first snapshot back. The leader may send
// another, and further entries, before the first arrives; see seeSnapshot.
func (p *planner) delaySnapshot() {
	w, s := p.w, p.anyOf(p.followers())
	apart := p.separate(s)
	p.runLoad(30, 2*w.unit/5)
	p.dropQueued(p.leader, s)
	p.stage(item{Kind: lateSnapshot, Servers: ids(s), Latency: 4 * w.unit})
	p.end(apart)
	for range 5 {
		w.runFor(w.unit)
		p.write(p.leader, atOnce)
	}
}

// restartAll lets the servers gather files over several lives, such as segments and snapshots.
func (p *planner) restartAll() {
	for range 2 {
		p.runLoad(int(p.Pick(3, 10, 10, 40)), p.w.unit)
		if !p.restart(ifElse(p.Chance(0.7), kill, p.hardCrash()), p.w.servers...) || !p.settle() {
			return
		}
	}
	p.w.reach(manyLivesScene)
}

// meetChoices has all the choices that Linux leaves open. A command that no send can carry may just be
// dropped. So the first ones overfill a buffer only together.
func (p *planner) meetChoices() {
	if p.w.mayRestart() {
		p.restartAll()
	}
	if p.w.mayPad() && len(p.followers()) > 1 {
		p.missCommands(append(slices.Repeat([]int{5 << 10}, 8), 200<<10)...)
	}
}

// loseConnections makes the open connections of some servers dead. Each must be replaced by a new one.
// It does so several times, since a new leader opens connections that the cluster has not had before.
func (p *planner) loseConnections(servers []*server) {
	w := p.w
	for range len(w.servers) + 1 {
		p.stage(item{Kind: deadConnections, Servers: ids(servers...)})
		p.serve(2*w.unit, workload{clientGap: 0.5})
		// A server that dials for each request has a connection only while that is under way.
		if since := p.tick; !w.network.HasSwallowed {
			p.untilOne(w.unit, servers, func(s *server) bool {
				return slices.ContainsFunc(w.servers, func(peer *server) bool { return p.link(s, peer).sent > since })
			})
		}
	}
	if w.network.HasSwallowed {
		w.reach(deadConnectionsScene)
	}
}

// keepBusy has no fault. The fault-free phase then counts the servers' connections; see leaks.go.
func (p *planner) keepBusy() {
	const timeouts time.Duration = 10
	before := p.commits
	if p.serve(timeouts*p.w.unit, workload{clientGap: 1}); p.commits > before {
		p.w.reach(steadyLoadScene)
	}
}
