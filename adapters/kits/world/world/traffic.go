// This file ends the wait for a cluster that will not recover. After the faults, recovery.go waits for
// minutes of virtual time, since a correct server may be in a long back-off. That is cheap while the
// servers are silent. But servers that retry in vain would fill all that time with work. So packets
// are counted, and thousands of exchanges without progress show a stall at once.

package main

import (
	"fmt"
	"slices"
	"time"

	"raftref/goroutines/network"
	"raftref/goroutines/protocol"
)

const (
	// futileExchanges is more than a server needs to get each entry of a run by itself.
	futileExchanges = 2_000
	// usualRoundTrip is the mean without faults, at usualUnit or more.
	usualRoundTrip = 5200 * time.Microsecond
)

// A route leads from one server to another.
type route struct{ from, to int }

// traffic counts the packets since some time.
type traffic struct {
	since time.Duration
	// requests has the packets from the side that has dialled, and packets has all.
	requests, packets map[route]int
}

func newTraffic() traffic { return traffic{now(), map[route]int{}, map[route]int{}} }

func (w *world) countPacket(packet network.Packet) {
	w.work().packets++
	activity.add(route{packet.From, packet.To}, mostSteps/mostPackets)
	// Routes are counted only during the recovery.
	if w.traffic.packets == nil {
		return
	}
	w.traffic.packets[route{packet.From, packet.To}]++
	if !packet.IsReply {
		w.traffic.requests[route{packet.From, packet.To}]++
	}
}

// exchanges estimates the number of requests from sender that receiver has answered, on any connection.
func (t traffic) exchanges(sender, receiver *server) int {
	return min(t.requests[route{sender.id, receiver.id}], t.packets[route{receiver.id, sender.id}])
}

// retrying returns the server that retries in vain with the stalled servers, or nil if they may be
// waiting for a back-off. One stalled server is enough only if the cluster works without it.
func (r *recovery) retrying(stalled []*server) (sender, receiver *server) {
	lasted := now() - r.traffic.since
	// A storm of messages would reach the limit on work before the usual time is up.
	isStorm := r.work().share() > 0.25
	// A back-off that doubles is at most as long as the failures before it.
	if lasted < max(ifElse(isStorm, 0, 25*r.unit), r.began+10*r.unit) {
		return nil, nil
	}
	members := r.those((*server).mustRun)
	for _, sender := range r.those((*server).isReady) {
		// The exchanges with a server that is not stalled show what heartbeats amount to.
		// least is the number of exchanges that count as retries: also one for every two round
		// trips.
		least := max(futileExchanges+4*r.loaded, int(lasted/(2*r.scaled(usualRoundTrip))))
		for _, s := range members {
			if !slices.Contains(stalled, s) {
				least = max(least, 2*r.traffic.exchanges(sender, s))
			}
		}
		// After a failed dial, either side may be in a back-off.
		isRetried := func(s *server) bool {
			return s.isReady() && r.traffic.exchanges(sender, s) >= least &&
				!r.network.HasFailedToDial(sender.id, s.id) && !r.network.HasFailedToDial(s.id, sender.id)
		}
		receivers := slices.DeleteFunc(slices.Clone(stalled), func(s *server) bool { return s == sender })
		isAnyQuiet := slices.ContainsFunc(receivers, func(s *server) bool { return !isRetried(s) })
		if first := slices.IndexFunc(receivers, isRetried); first >= 0 && (len(stalled) < len(members) || !isAnyQuiet) {
			return sender, receivers[first]
		}
	}
	return nil, nil
}

// isInUse reports whether a route has had a request in the second half of the recovery.
func (r *recovery) isInUse(from, to *server) bool {
	return r.lastRequest[route{from.id, to.id}] > (r.began+now())/2
}

// asksAll reports whether a server must send requests to all others. A follower has nothing to say to another one.
func (s *server) asksAll() bool { return s.life.seemsLeader || s.life.role == protocol.Candidate }

// silentRoute returns, as the end of a sentence, a route from or to a stalled server that its sender
// has given up, as it may after a broken stream. The sender still sends requests to others.
func (r *recovery) silentRoute(stalled []*server) string {
	members := r.those(func(s *server) bool { return s.mustRun() && s.isReady() })
	for _, from := range members {
		isUsed := func(to *server) bool { return r.isInUse(from, to) }
		for _, to := range members {
			last, wasUsed := r.lastRequest[route{from.id, to.id}]
			isConcerned := slices.Contains(stalled, from) || slices.Contains(stalled, to)
			switch {
			case from == to || !isConcerned || !from.asksAll() || isUsed(to) || !slices.ContainsFunc(members, isUsed):
			case wasUsed:
				return fmt.Sprintf("; server %d has sent server %d no request since %.3f s", from.id, to.id, last.Seconds())
			default:
				return fmt.Sprintf("; server %d has never sent server %d a request", from.id, to.id)
			}
		}
	}
	return ""
}
