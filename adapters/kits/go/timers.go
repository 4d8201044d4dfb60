// This file fires the timers of the library under test. raft-ref has no clock: it decides which timer
// expires next, such as the election timer, and the kit makes the adapter's node act as if that much
// time had passed.

package kit

import "raftref/kit/protocol"

// Timer names a timeout. The kit fires each timer only in the roles that have it.
type Timer uint8

// The timers.
const (
	// ElectionTimer lets the longest election timeout pass at a non-leader.
	ElectionTimer Timer = iota
	// HeartbeatTimer makes a leader send heartbeats, and repeat what was lost.
	HeartbeatTimer
	// ContactTimer lets the shortest election timeout pass at a non-leader, without an election.
	// It comes only with Features.Sticky.
	ContactTimer
	// LeaderTimer lets an election timeout pass at a leader, which checks its quorum and gives up a
	// transfer. It comes only with those features.
	LeaderTimer
)

// Clocked is a node whose own timers run while a fault lasts. For any other node, raft-ref keeps
// the time, and calls Timeout.
type Clocked interface {
	// AdvanceClock lets a tenth of the shortest election timeout pass. So that runs repeat, first
	// set the random timeout to min + (max-min)*random/1000.
	AdvanceClock(random int)
}

// TickEvent declares the event by which raft-ref advances a server's clock.
var TickEvent = protocol.CustomEvent{Name: "raft.tick", Argument: "number", ListedOnly: true,
	Description: "a tenth of an election timeout passes"}

// patience is the number of shortest election timeouts that a random timeout may take.
const patience = 10

// tickKeptTimer is whether the library has left its counter expired in this event's call of Tick.
// Only Tick can tell: another Timeout may bypass the code that resets the timer.
var tickKeptTimer bool

// Tick fires a timer of a library in which one tick advances two counters: the ticks since the
// election timer and the heartbeat timer were reset. electionTicks is the shortest election
// timeout. Configure a heartbeat interval of at least two ticks, and get the counters by [Field].
func Tick[T ~int | ~int32 | ~int64 | ~uint | ~uint32 | ~uint64](timer Timer, election, heartbeat *T, electionTicks T, tick func()) {
	switch timer {
	case ElectionTimer:
		*election = patience * electionTicks
		tick()
		tickKeptTimer = *election >= patience*electionTicks
		*election = min(*election, electionTicks)
	case ContactTimer:
		*election = electionTicks
	case HeartbeatTimer:
		*election, *heartbeat = 0, electionTicks
		tick()
		*election, *heartbeat = 0, 0
	case LeaderTimer:
		*election, *heartbeat = electionTicks, 0
		tick()
		*election, *heartbeat = 0, 0
	}
}

// watchTimer runs the work of an event, and reports whether that has reset the election timer.
func (h *Host[M, E]) watchTimer(event protocol.Event, work func()) {
	// In these events, the node itself may set the counter.
	setsCounter := event.Type == "election_timeout" || event.Type == "contact_lost" || event.Type == "custom"
	if h.swapElapsed == nil || h.node == nil || setsCounter {
		tickKeptTimer = false
		work()
		// An empty ElectionTimer tells raft-ref that the timer was left alone. Here that is known
		// only if Tick has seen it.
		if h.swapElapsed != nil && !(tickKeptTimer && h.elapsed() > 0) {
			h.out.ElectionTimer = "unknown"
		}
		return
	}
	before := h.elapsed()
	h.swapElapsed(h.node, max(before, 1)) // a counter at 0 would hide a reset
	work()
	// An untouched counter gets its old value back. One that the library has changed keeps the new.
	if after := h.swapElapsed(h.node, before); after != max(before, 1) {
		h.swapElapsed(h.node, after)
		h.out.ElectionTimer = "unknown"
		if after == 0 {
			h.out.ElectionTimer = "reset"
		}
	}
}

func (h *Host[M, E]) elapsed() int {
	elapsed := h.swapElapsed(h.node, 0)
	h.swapElapsed(h.node, elapsed)
	return elapsed
}

// TimeoutSamples is the number of election timeouts that raft-ref needs of each server.
const TimeoutSamples = 20

// sampleTimeouts returns the election timeouts of each server after fresh starts.
func sampleTimeouts(servers []Settings, draw func(Settings) int) [][]int {
	samples := make([][]int, len(servers))
	for i, settings := range servers {
		for range TimeoutSamples {
			samples[i] = append(samples[i], draw(settings))
		}
	}
	return samples
}
