package main

import (
	"container/heap"
	"hash/fnv"
	"math/rand/v2"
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
	// number counts the actions that were added before it.
	number int
	do     func()
}

// actions is a heap, since each connection leaves a timeout in it for minutes.
type actions []*action

func (a actions) Len() int      { return len(a) }
func (a actions) Swap(i, j int) { a[i], a[j] = a[j], a[i] }
func (a actions) Less(i, j int) bool {
	if a[i].at == a[j].at && a[i].isItem != a[j].isItem {
		return a[i].isItem
	}
	return a[i].at < a[j].at || a[i].at == a[j].at && a[i].number < a[j].number
}
func (a *actions) Push(next any) { *a = append(*a, next.(*action)) }
func (a *actions) Pop() (last any) {
	*a, last = (*a)[:len(*a)-1], (*a)[len(*a)-1]
	return last
}

// A clock runs actions in the order of their times, and else in the order in which they were added.
type clock struct {
	actions actions
	added   int
	timer   *time.Timer
	wakeAt  time.Duration
}

func newClock() clock { return clock{timer: time.NewTimer(time.Hour)} }

func (c *clock) after(delay time.Duration, do func()) { c.add(action{at: now() + delay, do: do}) }

func (c *clock) add(next action) {
	next.number, c.added = c.added, c.added+1
	heap.Push(&c.actions, &next)
	if next.at < c.wakeAt {
		c.setTimer(next.at)
	}
}

func (c *clock) setTimer(at time.Duration) {
	c.wakeAt = at
	c.timer.Reset(at - now())
}

// runFor lets time pass. It runs no action that is due at the end.
func (w *world) runFor(duration time.Duration) {
	c := &w.clock
	for end := now() + duration; now() < end; {
		wakeAt := end
		if len(c.actions) > 0 {
			if c.actions[0].at <= now() {
				heap.Pop(&c.actions).(*action).do()
				continue
			}
			wakeAt = min(end, c.actions[0].at)
		}
		c.setTimer(wakeAt)
		<-c.timer.C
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
		steering.Flush() // raft-ref kills a run whose files do not grow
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
