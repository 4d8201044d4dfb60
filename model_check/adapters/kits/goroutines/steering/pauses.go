// This file delays the goroutines of a Raft implementation under test. Random pauses vary the order
// in which goroutines run. Forced sleeps keep a busy loop from stopping the virtual clock, which
// advances only while all goroutines sleep.

package steering

import "time"

const (
	// turnsUntilBusy is the number of iterations at one virtual instant after which a loop counts
	// as busy.
	turnsUntilBusy = 20000
	// turnsWhenBusy replaces that limit once a loop has been found busy.
	turnsWhenBusy = 10
	// busyRest is the time that a loop must sleep when it exceeds its limit.
	busyRest = 5 * time.Millisecond
)

// A loop counts the iterations of one loop at the latest virtual instant.
type loop struct {
	instant      time.Time
	turns, limit int
}

var loops = map[string]*loop{}

// Loop counts an iteration of the loop at place, such as "raft.go:80", and sleeps if that loop is
// busy. The first time, it also tells the checker raft-ref. It is called at the start of each
// iteration.
func Loop(place string) {
	mu.Lock()
	counter := loops[place]
	if counter == nil {
		counter = &loop{limit: turnsUntilBusy}
		loops[place] = counter
	}
	if now := time.Now(); !now.Equal(counter.instant) {
		counter.instant, counter.turns = now, 0
	}
	counter.turns++
	isBusy := counter.turns > counter.limit
	if isBusy && counter.limit != turnsWhenBusy {
		counter.limit = turnsWhenBusy
		note("busy", place)
	}
	mu.Unlock()
	if isBusy {
		time.Sleep(busyRest)
	}
}

// pauses says how often a goroutine is delayed, and for how long at most.
var pauses struct {
	chance  float64
	longest time.Duration
}

// drawPause returns the next delay of a goroutine, mostly zero. The caller holds the global lock
// mu.
func drawPause() time.Duration {
	if !chance(pauses.chance) {
		return 0
	}
	return between(0, between(0, pauses.longest))
}

// park blocks for ever. It stops the goroutines of a crashed server.
func park() { select {} }
