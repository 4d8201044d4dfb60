//go:build !raftref

// This file lets the package compile without the overlay, as editors and `go vet` need. Such a
// program runs in real time, and is never paused.

package scheduler

import "time"

// Patched says whether the program was built with raft-ref's overlay of Go's standard library.
const Patched = false

const (
	pointSwitch = iota
	pointLock
	pointClock
)

type goroutine struct {
	Quiet, Observes     bool
	Locks, Turns, Limit int32
	Instant             uint32
}

var (
	streams     = new(struct{ Select, Maps, Rand, Crypto, Order uint64 })
	seeded      = new(bool)
	shuffle     = new(uint64)
	pid         = new(int)
	host        = new(string)
	wallOffset  = new(int64)
	memoryLimit = new(uint64)
	pointHook   = new(func(int, *goroutine))
	mainHook    = new(func(func()))
	switches    = new(uint64)
	steps       = new(uint64)
	firstWait   = new([16]uintptr)
	start       = time.Now()
)

const unpatched = "this program was built without raft-ref: run it by `raft-ref conform`"

func self() *goroutine         { return &goroutine{Quiet: true} }
func draw(*uint64) uint64      { panic(unpatched) }
func now() int64               { return int64(time.Since(start)) }
func advance(int64)            { panic(unpatched) }
func waitIdle()                { panic(unpatched) }
func nextTimer() (int64, bool) { panic(unpatched) }
func waiters() int             { return 0 }
func wakeWaiters()             {}
func limitSpin(int64)          { panic(unpatched) }
func returns([]uintptr) int    { return 0 }
func isStandard(string) bool   { return false }
