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
