// This file has scripted beginnings for random runs: sequences that random calls and faults rarely
// produce, such as a follower that needs a snapshot. The planner (planner.go) calls open,
// which draws some of them, and then goes on at random. A cut stops the packets from its first server
// to the others. w.unit is the election timeout, in which timeoutsBetween draws durations.

package main

import (
	"time"

	"raftref/goroutines/protocol"
)

func (p *planner) open() {
	// A store with several files is likelier to have a goroutine that syncs on its own.
	if p.mayCrash() && (p.Chance(0.15) || (p.w.DurableMachine || p.leader.disk.Files() > 1) && p.Chance(0.6)) {
		p.crashAmidPauses()
	}
	p.aimAtWindows()
	// The adapter's further calls, as of an operator, may take a snapshot after only a few entries.
	if p.leader.offers(protocol.Call) && p.hasCalls && p.Chance(0.4) {
		p.leaveBehind(8)
	} else if p.w.mayTakeSnapshots() && p.Chance(0.2) { // the Raft may take them by itself
		p.leaveBehind(int(p.Pick(16, 16, 40, 120)))
	}
	if p.w.hasCommitted && p.Chance(0.25) {
		p.playClassicScene()
	}
	if p.leader.offers(protocol.Remove) && p.hasChanges && p.Chance(0.5) {
		p.resize()
	}
	if p.hasPowerLosses && p.w.storesState() && p.Chance(0.3) {
		p.tearWrite()
	}
	if p.mayCrash() && p.Chance(0.15) {
		p.crashCandidate()
	}
}

// tearWrite cuts the power during writes that span sectors, until one is torn. See afterStart for the
// second crash, which shows how the server has repaired its files.
func (p *planner) tearWrite() {
	w := p.w
	for attempts, writes := 0, 0; attempts < 4 && writes < 16; attempts++ {
		p.watchDisks(true)
		for p.awaitsTear, p.tearing = true, nil; p.awaitsTear && writes < 16; writes++ {
			p.write(p.leader, atOnce)
			w.runFor(p.electionTime() / 2)
		}
		p.awaitsTear = false
		if s := p.tearing; s != nil && s.isTorn {
			p.wasTorn[s] = true
			p.serve(p.timeoutsBetween(3, 4), noClients)
			return
		}
		w.runFor(w.unit / 4)
	}
}

// crashCandidate lets a server stand in vain and then crash, so that it has stored nothing but terms.
func (p *planner) crashCandidate() {
	if s := p.anyOf(p.followers()); s != nil {
		lasts := p.timeoutsBetween(1.6, 2.2)
		p.inject(atOnce, item{Kind: cut, Servers: ids(p.leader, s), Lasts: lasts + p.w.unit})
		p.write(p.leader, atOnce) // without this entry it cannot win
		p.w.runFor(lasts)
		p.crashAndRestart(s)
		p.w.runFor(p.w.unit)
	}
}

// resize adds the spares and then shrinks the cluster to three, each time with further entries in
// flight. Every other removal lowers the quorum, and so may commit them.
func (p *planner) resize() {
	w := p.w
	for range len(w.servers) {
		followers := p.followers()
		spare := p.anyOf(p.spares())
		switch {
		case w.pendingChange != nil:
			return
		case spare != nil && p.leader.offers(protocol.Add):
			p.call(p.leader, atOnce, item{Kind: protocol.Add, Member: spare.id})
		case len(followers) > 2:
			p.call(p.leader, atOnce, item{Kind: protocol.Remove, Member: p.anyOf(followers).id})
		default:
			return
		}
		p.writeBurst(4, 2*time.Millisecond)
		w.runFor(p.timeoutsBetween(0.3, 0.6))
	}
}

// leaveBehind lets a follower miss entries that the others may then compact, so that it needs a
// snapshot. Its state machine may still be busy with older entries when that arrives.
func (p *planner) leaveBehind(entries int) {
	w, s := p.w, p.anyOf(p.followers())
	if s == nil {
		return
	}
	p.writeBurst(1, atOnce) // which shows whether the adapter reports applied commands
	w.runFor(w.unit / 10)
	if w.has[protocol.Applied] && p.Chance(0.6) {
		p.inject(atOnce, item{Kind: slowApply, Servers: ids(s), Lasts: p.timeoutsBetween(2, 4), Latency: p.timeoutsBetween(1, 3)})
	}
	p.writeBurst(6, w.unit/20)
	w.runFor(w.unit / 5)
	// The entries come in bursts, since only mostOpenCalls may wait at the leader.
	burst := min(entries/2, mostOpenCalls)
	gap := w.unit / 5
	if entries > 2*burst {
		gap /= 2
	}
	p.inject(atOnce, item{Kind: partition, Servers: ids(s), Lasts: w.unit*3/5 + time.Duration(entries/burst)*gap})
	for range entries / burst {
		p.writeBurst(burst, w.unit/20)
		w.runFor(gap)
	}
	for _, other := range w.those(func(other *server) bool { return other != s && other.offers(protocol.Call) }) {
		if other == p.leader || p.Chance(0.5) {
			p.callAt(other)
		}
	}
	// Otherwise TCP delivers the missed entries after the partition.
	if w.allows(protocol.Resets) {
		p.inject(w.unit/2, item{Kind: reset, Servers: ids(p.leader, s)})
	}
	w.runFor(w.unit / 2)
	p.serve(p.timeoutsBetween(1, 2), workload{clientGap: 0.4})
}

func (p *planner) writeBurst(count int, spread time.Duration) {
	for range count {
		p.write(p.leader, p.Between(0, spread))
	}
}
