// This file runs goroutines deterministically for the adapter, the program through which the checker
// raft-ref drives etcd's Raft library one event at a time.
//
// The process has one processor. After each call, the adapter yields it until the scheduler has
// nothing else to run. A call that has not returned by then is blocked; no clock is involved.

package main

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"

	"raftref/kit/protocol"
)

var (
	activity = []metrics.Sample{
		{Name: "/sched/goroutines/runnable:goroutines"}, {Name: "/sched/goroutines/not-in-go:goroutines"},
	}
	heap = []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/live:bytes"}}
	// heapChecks counts the calls of collectGarbage.
	heapChecks uint
	// uncaught is the panic of another goroutine, until awaitIdle passes it on.
	uncaught any
)

// configureRuntime leaves garbage collection to collectGarbage, since a goroutine that waits for the
// collector would look blocked. The memory limit is for a step that never ends.
func configureRuntime() {
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(-1)
	debug.SetMemoryLimit(1 << 30)
}

// collectGarbage runs the collector if the heap has grown enough. Call it between events.
func collectGarbage() {
	heapChecks++
	if heapChecks%32 != 0 { // measuring the heap is too slow for each event
		return
	}
	metrics.Read(heap)
	// Enough is three times what the last collection has left, plus 16 MiB.
	if used, live := heap[0].Value.Uint64(), heap[1].Value.Uint64(); used > 3*live+16<<20 {
		runtime.GC()
	}
}

// spawn runs work on a new goroutine until it returns or blocks. The result becomes true once it
// has returned.
func spawn(work func()) (hasReturned *bool) {
	hasReturned = new(bool)
	go func() {
		defer func() {
			if cause := recover(); cause != nil {
				uncaught = protocol.Recovered(cause)
			}
		}()
		work()
		*hasReturned = true
	}()
	awaitIdle()
	return hasReturned
}

// awaitIdle returns when all other goroutines are blocked. It panics if one of them has panicked.
func awaitIdle() {
	for isActive := true; isActive; {
		runtime.Gosched()
		metrics.Read(activity)
		isActive = activity[0].Value.Uint64()+activity[1].Value.Uint64() > 0
	}
	if cause := uncaught; cause != nil {
		uncaught = nil
		panic(cause)
	}
}

// panics reports whether work panics.
func panics(work func()) (hasPanicked bool) {
	defer func() {
		cause := recover()
		if _, isOurs := cause.(AdapterError); isOurs {
			panic(cause)
		}
		hasPanicked = cause != nil
	}()
	work()
	return false
}
