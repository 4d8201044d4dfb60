// This file is the event loop of the simulation: a queue of actions in virtual time, such as the
// arrival of a packet or the end of a partition. Code that plans a run reads like a script, and lets
// time pass by runFor and await. The file also derives the streams of random numbers from the run's
// seed.

package main

import (
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"sort"
	"time"

	"raftref/goroutines/scheduler"
	"raftref/goroutines/steering"
)

func now() time.Duration { return scheduler.Now() }

// An action is a function that is due at some time.
type action struct {
	at time.Duration
	// isItem puts it before the other actions of its time. A replay adds its items at the start, and
	// the planner as it goes, so the order of adding must not decide that.
	isItem bool
	do     func()
}

// A clock runs actions in the order of their times, and else in the order in which they were added.
type clock struct {
	actions []action // the next one is last
	timer   *time.Timer
	wakeAt  time.Duration
	// isInterrupted ends the current runFor.
	isInterrupted bool
}

func newClock() clock { return clock{timer: time.NewTimer(time.Hour)} }

func (c *clock) after(delay time.Duration, do func()) { c.add(action{at: now() + delay, do: do}) }

func (c *clock) add(next action) {
	// Each connection leaves a timeout for minutes, so there may be many actions.
	place := sort.Search(len(c.actions), func(index int) bool {
		other := c.actions[index]
		return other.at < next.at || other.at == next.at && (other.isItem || !next.isItem)
	})
	c.actions = slices.Insert(c.actions, place, next)
	if next.at < c.wakeAt {
		c.setTimer(next.at)
	}
}

func (c *clock) setTimer(at time.Duration) {
	c.wakeAt = at
	c.timer.Reset(at - now())
}

// interrupt makes runFor return at this instant.
func (c *clock) interrupt() {
	if c.isInterrupted = true; c.wakeAt > now() {
		c.setTimer(now())
	}
}

// runFor lets time pass. It runs no action that is due at the end.
func (w *world) runFor(duration time.Duration) {
	c := &w.clock
	c.isInterrupted = false
	for end := now() + duration; now() < end && !c.isInterrupted; {
		wakeAt := end
		if last := len(c.actions) - 1; last >= 0 {
			next := c.actions[last]
			if next.at <= now() {
				c.actions = c.actions[:last]
				next.do()
				continue
			}
			wakeAt = min(end, next.at)
		}
		c.setTimer(wakeAt)
		<-c.timer.C
		// No timer runs now, so add need not move it.
		c.wakeAt = 0
		w.checkWork()
	}
}

// await lets time pass until a condition holds, and reports whether it did so within patience.
func (w *world) await(patience time.Duration, holds func() bool) bool {
	for end := now() + patience; !holds(); w.runFor(w.unit / 10) {
		if now() >= end {
			return false
		}
	}
	return true
}

// stream returns the seed of a stream of random numbers for one purpose. Separate streams keep the
// removal of an item from disturbing the rest of a run.
func stream(seed uint64, purpose string, numbers ...int) uint64 {
	hash := fnv.New64a()
	hash.Write([]byte(purpose))
	for _, number := range numbers {
		hash.Write([]byte{byte(number), byte(number >> 8)})
	}
	return rand.NewPCG(seed, hash.Sum64()).Uint64()
}

// kindDice returns a stream that the high bits of the seed do not affect. Those vary only the timing.
func (w *world) kindDice(purpose string) steering.Dice {
	return diceOf(rand.New(rand.NewPCG(stream(w.seed%(1<<40), purpose), 0)))
}

type source struct{ *rand.Rand }

func (s source) Int63n(n int64) int64 { return s.Int64N(n) }
func (s source) Intn(n int) int       { return s.IntN(n) }

func diceOf(random *rand.Rand) steering.Dice { return steering.Dice{Source: source{random}} }
