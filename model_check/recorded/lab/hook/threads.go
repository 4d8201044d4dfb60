// This file makes a run repeatable from its seed, by controlling the clock, randomness, garbage
// collection and the order of goroutines. It is part of the hook, the package that the checker
// raft-ref compiles into a student's solution of the MIT 6.5840 Raft lab. raft-ref edits a copy of
// the solution to call the exported functions. Virtual time is a simulated clock that advances only
// while all goroutines sleep.

package raftrefhook

import (
	"math/rand"
	"os"
	"reflect"
	"runtime"
	"sync/atomic"
	"time"
)

// readings counts the calls of Now. Each adds a nanosecond to the result.
var readings int64

// Now replaces time.Now in virtual time. That clock stands still while code runs, but programs
// rely on two readings to differ: to seed servers differently, or to be past a deadline after
// sleeping until it.
func Now() time.Time {
	return time.Now().Add(time.Duration(atomic.AddInt64(&readings, 1)))
}

// Since replaces time.Since.
func Since(moment time.Time) time.Duration { return Now().Sub(moment) }

// Until replaces time.Until.
func Until(moment time.Time) time.Duration { return moment.Sub(Now()) }

// GOMAXPROCS replaces runtime.GOMAXPROCS, and changes nothing: a seed repeats its run only on one
// processor.
func GOMAXPROCS(int) int { return runtime.GOMAXPROCS(0) }

// Seed replaces rand.Seed, and ignores the argument, which is often the time or truly random.
func Seed(int64) {}

// Notify replaces signal.Notify, and does nothing. A thread that waits for signals would stop the
// virtual clock.
func Notify(chan<- os.Signal, ...os.Signal) {}

func init() {
	rand.Seed(seed)
	if isVirtual {
		go collect()
	}
}

// collect runs the garbage collector when the heap has grown to twice its live size plus 16 MiB.
// The odd interval makes it wake while all other goroutines sleep. At any other moment, a
// collection would reorder them.
func collect() {
	var memory runtime.MemStats
	for live := uint64(0); ; time.Sleep(100*time.Millisecond + 7) {
		if runtime.ReadMemStats(&memory); memory.HeapAlloc > 2*live+(16<<20) {
			runtime.GC()
			runtime.ReadMemStats(&memory)
			live = memory.HeapAlloc
		}
	}
}

// crashed has the addresses of the Rafts that the hook has crashed.
var crashed = map[uintptr]bool{}

// Pause sometimes delays the goroutine, as a scheduler may. It is called before each Lock, with the
// receiver that the lock belongs to. The goroutines of a crashed server block here for ever, since
// not every lab has Kill.
func Pause(receiver interface{}) {
	value := reflect.ValueOf(receiver)
	var delay time.Duration
	mu.Lock()
	isCrashed := value.Kind() == reflect.Ptr && crashed[value.Pointer()]
	if !isCrashed {
		delay = drawPause()
	}
	mu.Unlock()
	if isCrashed {
		park()
	}
	time.Sleep(delay)
}
