// This file delays and stops the goroutines of the Raft. In virtual time, ../virtual/scheduler.go
// leaves the delays to the scheduler of raft-ref's kit for goroutines.

package raftrefhook

import (
	"math/rand"
	"reflect"
	"time"
)

var (
	// applyPauses is called when the rate of pauses has changed. The caller holds mu.
	applyPauses = func() {}
	// mayPause sometimes delays the goroutine, as a scheduler may.
	mayPause = func() {
		var delay time.Duration
		locked(func() { delay = drawPause() })
		time.Sleep(delay)
	}
	// crashed has the addresses of the Rafts that the hook has crashed.
	crashed = map[uintptr]bool{}
)

func init() { rand.Seed(seed) }

// Pause is called before each Lock, with the receiver that the lock belongs to. The goroutines of a
// crashed server block here for ever, since not every lab has Kill.
func Pause(receiver interface{}) {
	value := reflect.ValueOf(receiver)
	mu.Lock()
	isCrashed := value.Kind() == reflect.Ptr && crashed[value.Pointer()]
	mu.Unlock()
	if isCrashed {
		park()
	}
	if !isVirtual { // the scheduler itself sees each Lock
		mayPause()
	}
}
