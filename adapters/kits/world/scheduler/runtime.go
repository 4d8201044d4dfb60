//go:build raftref

// This file names the hooks that the overlay adds to Go's runtime.

package scheduler

import "runtime"

// Patched says whether the program was built with raft-ref's overlay of Go's standard library.
const Patched = true

const (
	pointSwitch = runtime.RaftrefSwitch
	pointLock   = runtime.RaftrefLock
	pointClock  = runtime.RaftrefClock
)

type goroutine = runtime.RaftrefGoroutine

var (
	streams     = &runtime.RaftrefStreams
	seeded      = &runtime.RaftrefSeeded
	shuffle     = &runtime.RaftrefShuffle
	pid         = &runtime.RaftrefPid
	host        = &runtime.RaftrefHost
	wallOffset  = &runtime.RaftrefWallOffset
	memoryLimit = &runtime.RaftrefMemoryLimit
	pointHook   = &runtime.RaftrefHook
	mainHook    = &runtime.RaftrefMain
	switches    = &runtime.RaftrefSwitches
	steps       = &runtime.RaftrefPoints
	firstWait   = &runtime.RaftrefFirstWait
)

func self() *goroutine            { return runtime.RaftrefSelf() }
func draw(state *uint64) uint64   { return runtime.RaftrefNext(state) }
func now() int64                  { return runtime.RaftrefNow() }
func advance(to int64)            { runtime.RaftrefAdvance(to) }
func waitIdle()                   { runtime.RaftrefWaitIdle() }
func nextTimer() (int64, bool)    { return runtime.RaftrefNextTimer() }
func waiters() int                { return runtime.RaftrefWaiters() }
func wakeWaiters()                { runtime.RaftrefWakeWaiters() }
func limitSpin(limit int64)       { runtime.RaftrefLimitSpin(limit) }
func returns(into []uintptr) int  { return runtime.RaftrefReturns(into) }
func isStandard(path string) bool { return runtime.RaftrefIsStandard(path) }
