// This file chooses the calls of clients and operators during a random run: which kind, which key, and
// at which server. The methods belong to the planner (planner.go), which adds each call to the run's
// schedule; clients.go carries it out.

package main

import (
	"fmt"
	"slices"
	"time"

	"raftref/goroutines/protocol"
	"raftref/goroutines/steering"
)

// Propose makes count calls at each server that clients would turn to.
func (p *planner) Propose(count int) {
	for _, s := range p.clientTargets(1) {
		spread := p.timeoutsBetween(0, p.Pick(0, 0.02))
		for range count {
			if delay := p.Between(0, spread); s.offers(protocol.Read) && p.Chance(p.reads) {
				p.read(s, delay)
			} else if p.hasDeletes && p.w.mayUse(protocol.Delete) && p.Chance(0.2) {
				p.call(s, delay, item{Kind: protocol.Delete, Key: p.usedKey()})
			} else if p.hasComparisons && p.w.mayUse(protocol.CompareAndSet) && p.Chance(0.3) {
				p.compareAndSet(s, delay)
			} else if p.largest > 0 && p.padded < 2*p.largest && p.Chance(0.15) {
				// The size is a little below the largest, or below a half, a quarter or an eighth
				// of it.
				p.writeLarge(s, p.largest>>p.Intn(4)-p.Intn(p.largest/16))
			} else {
				p.write(s, delay)
			}
		}
	}
}

// clientTargets returns up to two servers that seem to lead, which includes deposed leaders, and now
// and then another. If none seems to, it returns some that are tried at random.
func (p *planner) clientTargets(tries int) []*server {
	isLeader := func(s *server) bool {
		return s.isReady() && (s.life.seemsLeader || s == p.leader && s.life.role == "" && p.w.hasCommitted)
	}
	targets, others := p.w.those(isLeader), p.w.those(func(s *server) bool { return s.isReady() && !isLeader(s) })
	// Drop random ones until two are left.
	_, targets = p.drawFrom(targets, len(targets)-2)
	// Without a known leader or any roles, at least half of the servers are tried.
	if knowsRoles := len(others) > 0 && others[0].life.role != ""; len(targets) > 0 || knowsRoles {
		if tries = 0; p.Chance(0.15) {
			tries = 1
		}
	} else {
		tries = max(tries, (len(others)+1)/2)
	}
	tried, _ := p.drawFrom(others, tries)
	return append(targets, tried...)
}

func (p *planner) call(s *server, delay time.Duration, it item) {
	if s.offers(it.Kind) && (p.isScripted || p.w.openCalls(s) < mostOpenCalls) && p.calls < mostCalls {
		p.calls++
		// A deadline within one round trip makes the client give up while its command is in flight.
		if it.Servers = ids(s); p.hasDeadlines && !p.isScripted && slices.Contains(commands, it.Kind) && p.Chance(0.3) {
			it.Lasts = p.Between(time.Microsecond, p.w.scaled(usualRoundTrip))
		}
		p.inject(delay, it)
	}
}

// everyKey is a number of keys that gives each write its own, so that no later write hides its loss.
const everyKey = firstLoaded

func (p *planner) key(number int) string {
	if p.keys == everyKey {
		return fmt.Sprint("a", number+1)
	}
	return string(rune('a' + number%p.keys))
}

// usedKey mostly returns the key that was written last, since only a changed key can be stale.
func (p *planner) usedKey() string {
	if last := len(p.acknowledged) - 1; last >= 0 && p.Chance(0.7) {
		return p.acknowledged[last]
	}
	return p.key(p.Intn(min(p.keys, p.written+1)))
}

// mayUse reports whether clients make deletes or comparisons. If those may be repeated, any answer is right.
func (w *world) mayUse(kind string) bool { return w.has[kind] && !w.AtLeastOnce }

// write takes the keys in turn, so that a lost write is overwritten late.
func (p *planner) write(s *server, delay time.Duration) { p.writeAt(s, delay, p.key(p.written)) }

func (p *planner) writeAt(s *server, delay time.Duration, key string) {
	kind := protocol.Write
	if !s.offers(kind) || s.offers(protocol.Propose) && !p.isScripted && p.Chance(0.2) {
		kind = protocol.Propose
	}
	p.submit(s, delay, item{Kind: kind, Key: key})
}

// submit makes a call with the next value.
func (p *planner) submit(s *server, delay time.Duration, it item) {
	if before := p.calls; p.written+1 < firstLoaded {
		it.Value = protocol.Value(p.written + 1)
		p.call(s, delay, it)
		// The value is used up only if the call was made.
		if p.calls > before {
			p.written++
			p.track(s, it.Key, it.Value)
		}
	}
}

func (p *planner) read(s *server, delay time.Duration) {
	p.call(s, delay, item{Kind: protocol.Read, Key: p.usedKey()})
}

// compareAndSet mostly expects the last acknowledged value of a key. A rival may expect the same, so
// that only one of the two can succeed.
func (p *planner) compareAndSet(s *server, delay time.Duration) {
	it := item{Kind: protocol.CompareAndSet, Key: p.usedKey()}
	for _, op := range p.w.operations {
		if op.Key == it.Key && op.isAcknowledged() && p.Chance(0.9) {
			it.Expected = op.Value
		}
	}
	if p.submit(s, delay, it); p.Chance(0.5) {
		p.submit(p.mostlyLeader(), delay, it)
	}
}

func (w *world) mayPad() bool {
	return w.allows(protocol.LargeCommands) && steering.Number("SHORT_VALUES") == 0
}

// drawLargest returns the size of the run's largest command; mostly 0. The sizes pass the usual limits of
// buffers and batches. Large commands are costly, so they are rare, and only scenes have larger ones.
func (w *world) drawLargest() int {
	d := w.kindDice(largeCommand)
	if !w.mayPad() || !d.Chance(0.2) {
		return 0
	}
	return int(d.Pick(600, 5<<10, 5<<10, 20<<10, 80<<10))
}

// writeLarge writes a value of a size in bytes.
func (p *planner) writeLarge(s *server, size int) {
	kind := ifElse(s.offers(protocol.Write), protocol.Write, protocol.Propose)
	p.padded += size
	p.submit(s, atOnce, item{Kind: kind, Key: p.key(p.written), Size: size})
}

func (p *planner) mostlyLeader() *server {
	if leader := p.anyOf(p.w.those(func(s *server) bool { return s.isReady() && s.life.seemsLeader })); leader != nil && p.Chance(0.75) {
		return leader
	}
	return p.anyServer()
}

func (p *planner) callOperator() {
	if s := p.mostlyLeader(); s.offers(protocol.Call) {
		p.callAt(s)
	}
}

// callAny makes one of a server's further calls, and gives it some time.
func (p *planner) callAny(s *server) {
	p.callAt(s)
	p.w.runFor(p.w.unit / 5)
}

// callAt makes a random one of the further calls that the adapter offers, such as one for a
// snapshot.
func (p *planner) callAt(s *server) {
	p.call(s, atOnce, item{Kind: protocol.Call, Key: s.life.calls[p.Intn(len(s.life.calls))]})
}

func (p *planner) changeRate() float64 {
	if p.w.pendingChange != nil {
		return 1
	}
	return 0.2
}

// changeMembers repeats the pending change, or begins another. Writes follow at once, so that the
// change and further entries are committed together.
func (p *planner) changeMembers() {
	w, s := p.w, p.mostlyLeader()
	members, spares := w.those((*server).isMember), w.those(func(s *server) bool { return s.status == spare })
	var change item
	switch {
	case w.pendingChange != nil:
		change = item{Kind: w.pendingChange.Kind, Member: w.pendingChange.Member}
	case len(spares) > 0 && w.has[protocol.Add] && (len(members) < 3 || p.Chance(0.5)):
		change = item{Kind: protocol.Add, Member: spares[0].id}
	case len(members) > 2 || len(members) == 2 && p.Chance(0.3):
		change = item{Kind: protocol.Remove, Member: p.anyOf(members).id}
	}
	if s.offers(change.Kind) {
		p.call(s, atOnce, change)
		for range int(p.Pick(0, 1, 3)) {
			p.write(s, p.Between(0, time.Duration(p.Pick(0, 5))*time.Millisecond))
		}
	}
}
