// This file finds a server that opens connections and never closes them, and so runs out of descriptors.
//
// The check is part of the fault-free phase at the end of a run (recovery.go).

package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// A server with fewSockets or less after its scene is not watched any longer.
	fewSockets = 48
	// usualDescriptors is the default limit of a process on Linux.
	usualDescriptors = 1024
	// idleTimeouts is longer than a pool keeps an idle connection: 90 seconds in net/http.
	idleTimeouts = 150 * time.Second
)

// awaitSteadySockets checks that no server's sockets keep growing while clients call at a steady rate.
func (r *recovery) awaitSteadySockets() bool {
	sockets := func(s *server) int { return r.network.Dialled(s.id) }
	s := slices.MaxFunc(r.servers, func(a, b *server) int { return sockets(a) - sockets(b) })
	// Only one scripted run (scene) looks for leaks. It watches the server with the most sockets.
	if !r.settings.SeeksLeaks || sockets(s) <= fewSockets {
		return true
	}
	var counts [2]int
	for period := range counts {
		// Write about 50 times in each period.
		for end := now() + idleTimeouts; now() < end; r.await(idleTimeouts/50, func() bool { return false }) {
			r.probe(0)
		}
		if !s.isUp() {
			return true
		}
		// A finalizer would close a connection that nothing refers to. A blocked goroutine prevents that.
		if counts[period] = min(sockets(s), strings.Count(s.life.process.Stacks(), "\ngoroutine ")); counts[period] <= usualDescriptors/2 {
			return true
		}
	}
	earlier, later := counts[0], counts[1]
	// A leak about doubles the count. Growth by less than half is a pool that levels off.
	if 2*later < 3*earlier {
		return true
	}
	const format = "server %d has ever more open connections, without any fault: %d after %v, and %d after %v"
	summary := fmt.Sprintf(format, s.id, earlier, idleTimeouts, later, 2*idleTimeouts)
	note("finding", object{"rule": "Totality", "key": "leaked-connections", "summary": summary, "subject": s.id})
	return false
}
