package raftrefhook

import (
	"math/rand"
	"os"
	"reflect"
	"runtime"
	"sync/atomic"
	"time"
)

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

// GOMAXPROCS replaces that of runtime: with one processor, a seed repeats its run.
func GOMAXPROCS(int) int { return runtime.GOMAXPROCS(0) }

// Seed replaces rand.Seed, whose argument is often the time or truly random.
func Seed(int64) {}

// Notify replaces signal.Notify. A thread that waits for signals would stop the virtual clock.
func Notify(chan<- os.Signal, ...os.Signal) {}

func init() {
	rand.Seed(seed)
	if isVirtual {
		go collect()
	}
}

// collect runs the garbage collector while all goroutines sleep. At any other moment, it would
// reorder them.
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

// crashed has the addresses of the Rafts that a steered run has crashed.
var crashed = map[uintptr]bool{}

// Pause precedes each Lock, with the receiver that the lock belongs to. It delays the goroutine
// now and then, as a scheduler may. The goroutines of a crashed server end here, since not every
// lab has Kill.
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
