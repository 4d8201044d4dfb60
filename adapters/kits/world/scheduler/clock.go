// This file is the virtual clock. Time stands still while any goroutine can run. One goroutine, the
// driver, waits until all others are blocked (Settle), and then moves the clock to the next timer
// (NextTimer, Advance). So an election timeout takes no real time, and fires at the same point in each
// repetition of a run.

package scheduler

import (
	"math"
	"runtime/debug"
	"time"
)

// Never is the time of the next timer if there is none.
const Never = time.Duration(math.MaxInt64)

const (
	// A loop that sleeps for at most shortStep is all but busy. After shortSteps such steps in a
	// row, timers fire up to longStep late, as they may on any machine.
	shortSteps = 100
	longStep   = time.Millisecond
)

var (
	shortStep time.Duration
	// instant counts the moves of the clock.
	instant uint32
	// hurried counts the latest timers in a row that were due within shortStep of the one before.
	hurried int
	// fired is the time at which a timer has last fired.
	fired time.Duration
)

// Now returns the virtual time since the start of the run.
func Now() time.Duration { return time.Duration(now()) }

// Drive starts the driver, which runs f and is never paused.
func Drive(f func()) {
	debug.SetGCPercent(-1)
	go func() {
		self().Quiet = true
		f()
	}()
}

// KeepTime is the driver of a program that is alone. It panics at a deadlock.
func KeepTime() {
	for Settle(); NextTimer() != Never; Settle() {
		Advance(NextTimer())
	}
	debug.SetTraceback("all")
	panic("all goroutines are asleep - deadlock!")
}

// Settle returns when all goroutines but the driver are blocked.
func Settle() {
	endStartUp()
	waitIdle()
	runWaiters()
	if collect() {
		waitIdle()
	}
}

// polled is the number of switches when the waiters had last seen all changes.
var polled uint64

// runWaiters runs the goroutines that wait for a variable in a loop, if others have run meanwhile.
// The runtime parks each again once it is back in such a loop.
func runWaiters() {
	if *switches == polled || waiters() == 0 {
		return
	}
	if polled == 0 {
		onBusy(usersFrame(firstWait[:]))
	}
	// One waiter may set the variable of another, which then needs a second round. The rest of a
	// longer chain goes on after the next switch.
	for rounds := 0; rounds < min(waiters(), 2); rounds++ {
		// A waiter that only spins once more costs one switch. Any further one means progress,
		// after which the rounds begin again.
		expected := *switches + uint64(waiters())
		wakeWaiters()
		if waitIdle(); *switches != expected {
			rounds = -1
		}
	}
	polled = *switches
}

// NextTimer returns the time at which a goroutine next wakes by itself, or Never.
func NextTimer() time.Duration {
	next, exists := nextTimer()
	if !exists {
		return Never
	}
	if hurried >= shortSteps {
		return max(time.Duration(next), Now().Truncate(longStep)+longStep)
	}
	return time.Duration(next)
}

// Advance moves the clock, unless it is already past that time.
func Advance(to time.Duration) {
	if to <= Now() {
		return
	}
	if next, exists := nextTimer(); exists && shortStep != 0 && time.Duration(next) <= to {
		if hurried++; time.Duration(next)-fired > shortStep {
			hurried = 0
		}
		fired = to
	}
	instant++
	*steps += stepsOfInstant
	advance(int64(to))
}

// stepsOfInstant is the cost of moving the clock, after which the server's state is read.
const stepsOfInstant = 16

// AddSteps counts work that passes no point.
func AddSteps(count uint64) { *steps += count }

// TakeSteps returns the work of the process since the last call. Each point is a step.
func TakeSteps() (count uint64) {
	count, *steps = *steps, 0
	return count
}
