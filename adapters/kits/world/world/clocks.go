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

// A direction is that in which a clock leaves the true time. It is the sign of a step.
type direction int

const back, standstill, ahead direction = -1, 0, 1

func (p *planner) anyDirection() direction { return direction(p.Pick(float64(back), float64(ahead))) }

// prepareClockFault is prepareFault for a jump or a drift.
func (w *world) prepareClockFault(it *item) (text string, inject func()) {
	names := serverNames(it.Servers)
	text = fmt.Sprintf("the wall clock of %s jumps %s by %v", names, ifElse(it.Step < 0, "back", "ahead"), rounded(it.Step.Abs()))
	if it.Kind == clockDrift {
		text = fmt.Sprintf("the clock of %s runs %.3g%% %s", names, 100*math.Abs(it.Drift), ifElse(it.Drift < 0, "slow", "fast"))
	}
	// ClockDrift is the most that the adapter says its Raft tolerates.
	if math.Abs(it.Drift) > w.ClockDrift {
		return text, nil
	}
	return text, func() {
		w.noteCondition(ifElse(it.Kind == clockDrift, "clock drift", "clock jump"))
		// The cluster gets that much more time to recover after the faults.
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

func (w *world) mayJump() bool { return w.allows(protocol.ClockJumps) }

// skewClocks gives each server another time of day, and a drift at either bound.
func (p *planner) skewClocks() {
	for _, s := range p.w.servers {
		if p.hasJumps && p.Chance(0.4) {
			p.jump(s, p.anyDirection())
		}
		if p.hasDrift {
			p.inject(atOnce, item{Kind: clockDrift, Servers: ids(s), Drift: p.Pick(-1, 1) * p.w.ClockDrift})
		}
	}
}

// jump steps the time of day of a server.
func (p *planner) jump(s *server, way direction) {
	step := min(p.timeoutsBetween(0.5, p.Pick(2, 10, 40)), longestStep)
	p.inject(atOnce, item{Kind: clockJump, Servers: ids(s), Step: time.Duration(way) * step})
}

// outliveLease cuts off a leader whose clock is behind the others', lets them elect a leader and commit,
// and reads at the first leader. Either its clock steps back, or those of the others step ahead, or it
// comes to a standstill, and so misses the ticks by which it may count its lease.
func (p *planner) outliveLease(way direction) {
	w := p.w
	// A lease that is a little too long outlasts only an early election, which about one in six is.
	attempts := ifElse(w.ClockDrift > 0 && way != standstill, 12, 1)
	isPossible := ifElse(way == standstill, w.allows(protocol.LongPauses), w.mayJump() || w.ClockDrift > 0)
	for ; attempts > 0 && len(p.followers()) > 1 && isPossible; attempts-- {
		old, others := p.leader, p.followers()
		if w.ClockDrift > 0 {
			p.stage(item{Kind: clockDrift, Servers: ids(old), Drift: -w.ClockDrift})
			p.stage(item{Kind: clockDrift, Servers: ids(others...), Drift: w.ClockDrift})
		}
		p.write(old, atOnce)
		p.read(old, p.electionTime()/2) // some leases are renewed only by reads
		w.runFor(p.electionTime())
		// The record of the partition waits, since shorten will change its length.
		holdNotes()
		apart := p.stage(item{Kind: partition, Servers: ids(old), Lasts: 5 * w.unit})
		resumesAt := now()
		if way == standstill {
			resumesAt += p.stage(item{Kind: freeze, Servers: ids(old), Lasts: 3 * w.unit}).Lasts
		} else if stepped := ifElse(way == back, []*server{old}, others); w.mayJump() {
			p.stage(item{Kind: clockJump, Servers: ids(stepped...), Step: time.Duration(way) * min(6*w.unit, longestStep)})
		}
		// An empty hook keeps the planner from aiming its usual faults at the election.
		p.onElection = func(*server) {}
		if p.awaitElection(3*w.unit, others...) {
			read := item{Kind: protocol.Read, Key: p.key(p.written)}
			p.atAcknowledgement(func() { p.call(old, atOnce, read) })
			w.runFor(max(0, resumesAt-now()) + p.electionTime())
		}
		p.onElection = nil
		w.shorten(apart)
		releaseNotes()
		w.runFor(w.unit)
	}
}
