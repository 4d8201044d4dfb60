// This file has scripted runs (scenes, listed in scenes.go) for bugs that need a certain kind of
// client command: a write that is retried after a lost reply, a deletion that a follower learns of
// only by a snapshot, and very large values. stage adds a fault to the run, shorten ends it early,
// and w.unit is the election timeout.

package main

import (
	"slices"
	"time"

	"raftref/goroutines/protocol"
)

// loseReplies commits a write whose server does not learn of that, overwrites its key, and then lets that
// server go on. If it retries without a session, the first value comes back (§8 of the paper). The server
// is first a follower, which may forward the write, and then the leader.
func (p *planner) loseReplies() {
	w := p.w
	for _, isLeader := range []bool{false, true} {
		if len(p.followers()) < 2 || !w.has[protocol.Write] {
			return
		}
		s, key, others := p.followers()[0], p.key(p.written+1), ids(p.leader)
		if isLeader {
			s, others = p.leader, ids(p.followers()...)
		}
		p.write(s, atOnce) // which opens its connections
		w.runFor(p.electionTime())
		holdNotes()
		// Packets still leave s, but none reaches it.
		var cuts []*item
		for _, id := range others {
			cuts = append(cuts, p.stage(item{Kind: cut, Servers: []int{id, s.id}, Lasts: 4 * w.unit}))
		}
		p.writeAt(s, justAfter, key)
		w.runFor(p.electionTime())
		cuts = append(cuts, p.stage(item{Kind: partition, Servers: ids(s), Lasts: 4 * w.unit}))
		if isLeader {
			p.awaitElection(3*w.unit, p.followers()...)
			p.write(p.leader, atOnce) // which commits the entry of the last term
			w.runFor(p.electionTime())
		}
		read := item{Kind: protocol.Read, Key: key}
		p.call(p.leader, atOnce, read) // or the first write could count as the later one
		w.runFor(p.electionTime())
		p.writeAt(p.leader, atOnce, key)
		w.runFor(p.electionTime())
		for _, id := range others {
			if w.allows(protocol.Resets) { // the replies are lost with their connections
				p.stage(item{Kind: reset, Servers: []int{id, s.id}})
			}
		}
		w.runFor(w.unit / 50)
		for _, it := range cuts {
			w.shorten(it)
		}
		releaseNotes()
		w.runFor(3 * w.unit)
		p.call(p.leader, atOnce, read)
		p.settle()
	}
}

// deleteUnseen deletes a key that a follower has, while that follower misses enough entries to need a
// snapshot. The snapshot must replace its state, and must not bring back the key at a restart.
func (p *planner) deleteUnseen() {
	w, key := p.w, p.key(p.written)
	if len(p.followers()) < 2 || !w.mayUse(protocol.Delete) {
		return
	}
	s := p.followers()[0]
	p.writeAt(p.leader, atOnce, key)
	p.runLoad(loadClients, w.unit) // which puts the key into a snapshot
	p.settle()
	p.withhold(s, 2*w.unit/5)
	p.call(p.leader, justAfter, item{Kind: protocol.Delete, Key: key})
	w.runFor(p.electionTime())
	p.runLoad(30, w.unit/4)
	// One of the adapter's further calls may take a snapshot.
	if p.leader.offers(protocol.Call) {
		p.callAny(p.leader)
	}
	p.settle()
	p.settle()
	p.readAtLeaders(key, s)
}

// readAtLeaders deposes leader after leader until one server leads, and reads a key at each.
func (p *planner) readAtLeaders(key string, kept *server) {
	w := p.w
	for attempt := 0; attempt < 4 && p.leader != kept; attempt++ {
		it := item{Kind: partition, Servers: ids(p.leader), Lasts: 3 * w.unit / 2}
		if w.mayRestart() {
			it.Kind = kill
		}
		p.stage(it)
		w.runFor(2 * w.unit)
		p.settle()
		p.call(p.leader, atOnce, item{Kind: protocol.Read, Key: key})
		w.runFor(p.electionTime())
	}
}

// growState makes a snapshot above gRPC's limit of 4 MiB for a message, by commands that few Rafts refuse.
func (p *planner) growState() {
	if p.w.mayTakeSnapshots() {
		p.growCommands(slices.Repeat([]int{450 << 10}, p.w.snapshotThreshold())...)
	}
}

// growCommands writes commands of these sizes in bytes, while a follower is away. It then needs them all
// at once, as entries or in a snapshot. At last all servers load them from their disks.
func (p *planner) growCommands(sizes ...int) {
	w := p.w
	if !w.mayPad() {
		return
	}
	absence := time.Duration(len(sizes)) * p.electionTime()
	if followers := p.followers(); len(followers) > 1 {
		p.withhold(followers[0], absence+p.electionTime())
	}
	for _, size := range sizes {
		p.writeLarge(p.leader, size)
		w.runFor(p.electionTime())
	}
	// A new leader could drop an entry that has stopped the cluster.
	w.runFor(w.unit)
	before := p.commits
	p.settle()
	// All restart, but only if the cluster still commits.
	for _, s := range w.those(func(*server) bool { return w.mayRestart() && p.commits > before }) {
		p.stage(item{Kind: kill, Servers: ids(s), Lasts: w.unit / 10})
	}
	w.runFor(w.unit / 5)
}
