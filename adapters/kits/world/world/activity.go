// This file writes a line that says what a run is busy with, such as which two servers exchange the
// most packets. raft-ref reads it to tell its user why a run takes long.

package main

import (
	"fmt"
	"os"
	"time"

	"raftref/goroutines/steering"
)

// An activityLine says in a file what the run has lately done. It is no part of the run's records.
type activityLine struct {
	file      *os.File
	writtenAt time.Duration
	// byRoute has the work since then, in steps. A server's own steps are on the route to itself.
	byRoute map[route]int
	busiest route
	steps   int
}

var activity = activityLine{file: steering.Open("ACTIVITY"), byRoute: map[route]int{}}

// add counts work on a route, which is a pair of servers. Steps are the scheduler's measure of
// computation, and a packet counts as a fixed number of them.
func (l *activityLine) add(busy route, steps int) {
	if steps > 0 {
		l.steps += steps
		if l.byRoute[busy] += steps; l.byRoute[busy] > l.byRoute[l.busiest] {
			l.busiest = busy
		}
	}
}

func (l *activityLine) write(phase string) {
	doing := fmt.Sprintf("server %d sends to %d", l.busiest.from, l.busiest.to)
	if l.busiest.from == l.busiest.to {
		doing = fmt.Sprintf("server %d computes", l.busiest.from)
	}
	const width = 80 // covers the previous line
	l.file.WriteAt(fmt.Appendf(nil, "%-*s", width, fmt.Sprintf("at %.1f s, %s: %s", now().Seconds(), phase, doing)), 0)
	l.writtenAt, l.steps = now(), 0
	clear(l.byRoute)
}
