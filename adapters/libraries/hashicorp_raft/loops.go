// This file keeps a busy loop of hashicorp/raft from stopping the virtual clock of the simulated
// cluster (main.go), which advances only while all goroutines sleep.
//
// raft-ref's general solution, the package kits/world/scheduler, would slow such a loop at
// other moments. That would change the runs of the seeds that are stored with findings.

package main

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

// Loop counts an iteration of the loop at place, and sleeps if that loop is busy. The first time, it
// also tells the checker raft-ref.
func Loop(place string) {
	mu.Lock()
	counter := loops[place]
	if counter == nil {
		counter = &loop{limit: turnsUntilBusy}
		loops[place] = counter
	}
	if now := time.Now(); !now.Equal(counter.instant) {
		counter.instant = now
		counter.turns = 0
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
