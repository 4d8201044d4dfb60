// This file makes long logs, which reach a Raft's thresholds for snapshots and its limits on batches.
// In a load, several clients write many values at one server as fast as it answers. It is a single
// item of the run's schedule (schedule.go), so that a failing run stays easy to shorten and to
// describe.

package main

import (
	"cmp"
	"fmt"
	"time"

	"raftref/goroutines/protocol"
	"raftref/goroutines/steering"
)

const (
	// load is the kind of an item by which clients write Count values at a server, from the number
	// First on. They stop once it Lasts no longer.
	load = "load"
	// Each client has a key of its own and one open call, so the history stays easy to check.
	loadClients = 16
	// The first values of a load are never overwritten, or the later ones would repair a state
	// machine that a snapshot has left wrong.
	uniqueValues = 4
	// firstLoaded is the number of the first such value. Single calls stay below it.
	firstLoaded = 1000
	// longestLoad is in election timeouts.
	longestLoad = 30
)

// A loading is a load under way.
type loading struct {
	*item
	life *life
	kind string
	// sent counts the calls, and clients those that have not stopped.
	sent, clients int
}

// prepareLoad is prepareFault for a load.
// It returns the load in words, and the function that begins it, or nil if it cannot run.
func (w *world) prepareLoad(it *item) (text string, begin func()) {
	s := w.server(it.Servers[0])
	kind := ifElse(s.offers(protocol.Write), protocol.Write, protocol.Propose)
	text = fmt.Sprintf("clients %s up to %d %s at %s, from %s on", kind, it.Count, ifElse(it.Count == 1, "value", "values"), serverNames(it.Servers), protocol.Value(it.First))
	// The values from firstProbe on are reserved for the fault-free phase at the end of the run.
	if !s.offers(kind) || it.First < firstLoaded || it.First+it.Count > firstProbe {
		return text, nil
	}
	return text, func() {
		clients := cmp.Or(min(it.Clients, it.Count), loadClients)
		w.loading = &loading{item: it, life: s.life, kind: kind, clients: clients}
		for client := range clients {
			w.loadNext(w.loading, fmt.Sprint("k", client))
		}
	}
}

// loadNext makes the next call of the client that has a key.
func (w *world) loadNext(l *loading, key string) {
	if l.sent == l.Count || now() > l.At+l.Lasts || w.haveEnded || w.server(l.Servers[0]).life != l.life {
		l.clients--
		return
	}
	it := &item{At: now(), Kind: l.kind, Servers: l.Servers, Key: key, Value: protocol.Value(l.First + l.sent)}
	if l.sent < l.Unique {
		it.Key = fmt.Sprint("u", l.First+l.sent)
	}
	noteEvent(meaningOf(it), object{"server": l.Servers[0], "value": it.Value}, "%s", callText(it))
	l.sent++
	w.loaded++
	op := w.call(it)
	op.loading, op.nextKey = l, key
}

// continueLoad takes the answer to a call of a load. A client stops at an error.
func (w *world) continueLoad(op *operation) {
	if op.answer.HasFailed {
		op.loading.clients--
		return
	}
	pause := time.Microsecond
	if op.Kind == protocol.Propose { // which does not wait for the commit
		pause = 2 * w.scaled(usualRoundTrip)
	}
	w.after(pause, func() { w.loadNext(op.loading, op.nextKey) })
}

// drawLoad returns the length of the run's long log; mostly 0. The lengths pass the usual thresholds.
// Such runs are costly, so they are rare unless the Raft may take snapshots.
func (w *world) drawLoad() int {
	d, share, shareOfLongest := w.kindDice(load), 0.02, 0.0
	if w.mayTakeSnapshots() {
		share, shareOfLongest = 0.1, 0.15
	}
	if steering.Number("CALM") != 0 || !d.Chance(share) {
		return 0
	}
	if d.Chance(shareOfLongest) {
		return int(d.Pick(1100, 1100, 1100, 2200))
	}
	return int(d.Pick(130, 130, 280, 550))
}

// lengthenLog writes a long log, which a follower mostly misses. The faults of the next phase meet
// that follower as it catches up.
func (p *planner) lengthenLog(count int) {
	const sample = 2 * loadClients
	w, began := p.w, now()
	// The sample shows how long the rest takes.
	if !p.runLoad(sample, callTimeout*w.unit) {
		return
	}
	// Allow a quarter more than the sample suggests. w.unit is the election timeout.
	lasts := min((now()-began)*time.Duration(count)/sample*5/4, longestLoad*w.unit)
	absence := max(lasts, w.unit/2) + w.unit/2
	end := now() + absence
	if s := p.anyOf(p.followers()); s != nil && p.Chance(0.8) {
		if p.Chance(0.5) || !p.crash(s, atOnce, absence) {
			p.inject(atOnce, item{Kind: partition, Servers: ids(s), Lasts: absence})
			if w.allows(protocol.Resets) { // or TCP delivers the missed entries
				p.inject(absence-w.unit/10, item{Kind: reset, Servers: ids(p.leader, s)})
			}
		}
	}
	p.runLoad(count, absence)
	w.runFor(end - w.unit/20 - now())
}

// beginLoad injects a load at the leader.
func (p *planner) beginLoad(it item) *item {
	it.Kind, it.Servers, it.First, it.Unique = load, ids(p.leader), firstLoaded+p.loaded, uniqueValues
	p.loaded += it.Count
	return p.inject(atOnce, it)
}

// runLoad is beginLoad, but waits for the end. It reports whether the load has made all its calls.
func (p *planner) runLoad(count int, lasts time.Duration) bool {
	return p.awaitLoad(p.beginLoad(item{Count: count, Lasts: lasts}))
}

// awaitLoad waits for the end of a load that has just been injected, and reports as runLoad does.
func (p *planner) awaitLoad(it *item) bool {
	w := p.w
	// The item is due in a nanosecond, so it has begun after two.
	for w.runFor(2); now() < it.At+it.Lasts && !it.IsSkipped && w.loading.clients > 0; steering.Flush() {
		w.runFor(w.scaled(time.Millisecond))
	}
	return !it.IsSkipped && w.loading.sent == it.Count
}
