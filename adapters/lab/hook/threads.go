// This file delays and stops the goroutines of a student's solution of the MIT 6.5840 Raft lab.
// Random delays expose races, and the goroutines of a crashed server must not run on.
//
// The checker raft-ref edits a copy of the solution to call Pause. In virtual time,
// ../virtual/scheduler.go replaces the two functions below, and leaves the delays to a seeded
// scheduler.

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
