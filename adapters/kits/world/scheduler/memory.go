// This file limits the memory of a process, and collects its garbage at repeatable moments.

package scheduler

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// Stores such as Badger reserve hundreds of megabytes as they open, and touch little of them. So the
// limit is wider while a process starts up, and then counts from what it has reserved.
const (
	startUpRests  = 100 // the length of that time: an election timeout
	startUpFactor = 4
	// reserveStep rounds the reserve, which varies a little with the exchanges of a run.
	reserveStep = 32 << 20
)

var (
	growth       uint64
	isStartingUp bool
	startedAt    time.Duration
)

func limitGrowth(bytes uint64) {
	growth, isStartingUp, startedAt = bytes, true, Now()
	limitMemory(startUpFactor * growth)
	debug.SetMaxStack(int(growth / 8))
	debug.SetGCPercent(-1)
}

func limitMemory(bytes uint64) {
	*memoryLimit = bytes
	// Go's own collector only steps in if garbage nears the limit before all goroutines block.
	debug.SetMemoryLimit(int64(bytes / 4 * 3))
}

// endStartUp sets the lasting limit once it is due. A collector needs as much room again as is in use.
func endStartUp() {
	if isStartingUp && Now() > startedAt+startUpRests*rest {
		isStartingUp = false
		limitMemory(growth + 2*(heapSize()/reserveStep*reserveStep))
	}
}

var (
	heap = []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	// live is the size of the heap after the latest collection.
	live    uint64
	settled int
)

func heapSize() uint64 {
	metrics.Read(heap)
	return heap[0].Value.Uint64()
}

// collect runs the garbage collector if the heap has grown to twice its live size plus 24 MiB. All
// goroutines are blocked. At any other moment, a collection would reorder them.
func collect() bool {
	if settled++; settled%256 != 0 || heapSize() < 2*live+(24<<20) {
		return false
	}
	runtime.GC()
	live = heapSize()
	return true
}
