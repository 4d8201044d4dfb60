// This file lets the clock of a server's process run fast or slow, to test leases. With a drift of
// 0.1, the server reads 11 seconds after 10 seconds of the simulation's true time, the world's time.

package link

import (
	"math"
	"time"
)

// A clock converts between the world's time and the time of a process, which may drift. Both are the
// same for its zero value.
type clock struct {
	// At the world's time since, the process has had this reading.
	since, reading time.Duration
	drift          float64
}

// farFuture is beyond any run. Later times, such as scheduler.Never, are not converted.
const farFuture = 10 * 365 * 24 * time.Hour

func (c clock) ownTime(world time.Duration) time.Duration {
	if world > farFuture {
		return world
	}
	passed := world - c.since
	return c.reading + passed + time.Duration(math.Floor(float64(passed)*c.drift))
}

// worldTime returns the earliest time at which the process has a reading, so that its timer is due then.
func (c clock) worldTime(own time.Duration) time.Duration {
	if own > farFuture {
		return own
	}
	passed := own - c.reading
	world := c.since + passed - time.Duration(float64(passed)*c.drift/(1+c.drift))
	for c.ownTime(world) < own {
		world++
	}
	for c.ownTime(world-1) >= own {
		world--
	}
	return world
}
