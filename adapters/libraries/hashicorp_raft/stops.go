// This file lets a server of hashicorp/raft stop on purpose, by a panic after an error of its disk.
// That is no bug.
//
// All servers of the simulated cluster (main.go) share one process, which the panic would end. So a
// hook in Go's runtime treats it as a crash of that server alone, and blocks the goroutine for
// ever. A life is one server from a start to its next crash, and a unit is a heartbeat timeout.

package main

import (
	"strings"
	"time"
	_ "unsafe" // for linkname
)

// stopsWithin is the number of units after an error in which a panic counts as its result. It is
// longer than a pause of a goroutine.
const stopsWithin = 8

// beforeFatalPanic is a hook that the build adds to Go's runtime.
//
//go:linkname beforeFatalPanic runtime.RaftrefPanic
var beforeFatalPanic func()

// stopAtPanic is called by a goroutine whose panic would end the process. It returns only if that is
// no stop.
func (c *cluster) stopAtPanic() {
	if !mu.TryLock() { // the harness itself has panicked
		return
	}
	for _, node := range c.failed {
		if time.Since(node.failedAt) <= stopsWithin*unit && node.isPanicking() {
			noteCondition("restart")
			noteCondition("stop")
			node.crash(node.units(0, 2))
			mu.Unlock()
			park()
		}
	}
	mu.Unlock()
}

// isPanicking reports whether the calling goroutine runs the library for this life. Other goroutines
// of the harness may have inherited its label.
func (node *life) isPanicking() bool {
	for _, routine := range node.routines() {
		// The calling goroutine is the one that writes the profile.
		if has := func(frame string) bool { return strings.Contains(routine, frame) }; has("pprof.(*Profile).WriteTo+") {
			outermost := routine[strings.LastIndex(routine, "\n"):]
			return strings.Contains(outermost, libraryPath+".") || has(libraryPath+".NewRaft+") || has(".handleConcurrently+")
		}
	}
	return false
}
