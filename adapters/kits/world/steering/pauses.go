// This file draws the pauses that a harness puts into its own calls, as one of the faults of a run.

package steering

import "time"

// pauses says how often a goroutine is delayed, and for how long at most.
var pauses struct {
	chance  float64
	longest time.Duration
}

// drawPause returns the next delay of a goroutine, mostly zero. The caller holds the global lock
// mu.
func drawPause() time.Duration {
	if !chance(pauses.chance) {
		return 0
	}
	return between(0, between(0, pauses.longest))
}

// park blocks for ever. It stops the goroutines of a crashed server.
func park() { select {} }
