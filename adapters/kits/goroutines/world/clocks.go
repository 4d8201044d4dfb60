// This file steps the servers' time of day, and lets their clocks drift. A lease is safe only if it is
// measured on a monotonic clock, with a margin for the drift (§6.4.1 of the dissertation).

package main

import (
	"fmt"
	"math"
	"time"

	"raftref/goroutines/protocol"
)

// longestStep bounds a step. A correct Raft may wait for a time of day, and so is held up that long.
const longestStep = 30 * time.Second

// prepareClockFault is prepareFault for a jump or a drift.
func (w *world) prepareClockFault(it *item) (text string, inject func()) {
	names := serverNames(it.Servers)
	text = fmt.Sprintf("the wall clock of %s jumps %s by %v", names, map[bool]string{true: "back", false: "ahead"}[it.Step < 0], rounded(it.Step.Abs()))
	if it.Kind == clockDrift {
		text = fmt.Sprintf("the clock of %s runs %.3g%% %s", names, 100*math.Abs(it.Drift), map[bool]string{true: "slow", false: "fast"}[it.Drift < 0])
	}
	if math.Abs(it.Drift) > w.ClockDrift {
		return text, nil
	}
	return text, func() {
		w.noteCondition(map[string]string{clockJump: "clock jump", clockDrift: "clock drift"}[it.Kind])
		w.aftermath += it.Step.Abs()
		for _, id := range it.Servers {
			s := w.server(id)
			if s.clockOffset += it.Step; it.Kind == clockDrift {
				s.drift = it.Drift
			}
			if s.isUp() {
				s.life.process.SetDrift(s.drift)
				send(s.life.process, protocol.Request{Kind: protocol.StepClock, Timeout: it.Step})
			}
		}
	}
}

func (w *world) mayJump() bool { return w.Without&protocol.ClockJumps == 0 }

// skewClocks gives each server another time of day, and a drift at either bound.
func (p *planner) skewClocks() {
	for _, s := range p.w.servers {
		if p.hasJumps && p.Chance(0.4) {
			p.jump(s, 0, p.Pick(-1, 1))
		}
		if p.hasDrift {
			p.inject(0, item{Kind: clockDrift, Servers: ids(s), Drift: p.Pick(-1, 1) * p.w.ClockDrift})
		}
	}
}

// jump steps the time of day of a server back for the direction -1, and ahead for 1.
func (p *planner) jump(s *server, delay time.Duration, direction float64) {
	step := min(p.units(0.5, p.Pick(2, 10, 40)), longestStep)
	p.inject(delay, item{Kind: clockJump, Servers: ids(s), Step: time.Duration(direction) * step})
}

// outliveLease cuts off a leader whose clock is behind the others', lets them elect a leader and commit,
// and reads at the first leader. The direction -1 steps its clock back, and 1 steps the others ahead.
// With 0 it stands still instead, and so misses the ticks by which it may count its lease.
func (p *planner) outliveLease(direction time.Duration) {
	w := p.w
	// A lease that is a little too long outlasts only an early election.
	attempts := map[bool]int{true: 4, false: 1}[w.ClockDrift > 0 && direction != 0]
	isPossible := map[bool]bool{true: w.Without&protocol.LongPauses == 0, false: w.mayJump() || w.ClockDrift > 0}[direction == 0]
	for ; attempts > 0 && len(p.followers()) > 1 && isPossible; attempts-- {
		old, others := p.leader, p.followers()
		if w.ClockDrift > 0 {
			p.stage(item{Kind: clockDrift, Servers: ids(old), Drift: -w.ClockDrift})
			p.stage(item{Kind: clockDrift, Servers: ids(others...), Drift: w.ClockDrift})
		}
		p.write(old, 0)
		p.read(old, p.electionTime()/2) // some leases are renewed only by reads
		w.runFor(p.electionTime())
		holdNotes()
		apart := p.stage(item{Kind: partition, Servers: ids(old), Lasts: 5 * w.unit})
		resumesAt := now()
		if direction == 0 {
			resumesAt += p.stage(item{Kind: freeze, Servers: ids(old), Lasts: 3 * w.unit}).Lasts
		} else if stepped := map[time.Duration][]*server{-1: {old}, 1: others}[direction]; w.mayJump() {
			p.stage(item{Kind: clockJump, Servers: ids(stepped...), Step: direction * min(6*w.unit, longestStep)})
		}
		p.onElection = func(*server) {}
		if p.awaitElection(3*w.unit, others...) {
			read := item{Kind: protocol.Read, Key: p.key(p.written)}
			p.atAcknowledgement(func() { p.call(old, 0, read) })
			w.runFor(max(0, resumesAt-now()) + p.electionTime())
		}
		p.onElection = nil
		w.shorten(apart)
		releaseNotes()
		w.runFor(w.unit)
	}
}
