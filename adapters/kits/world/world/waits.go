// This file notes what the servers wait for at the end of a run, and the errors in their replies. raft-ref
// asks for that while it explains a finding, and compares a stalled cluster with healthy ones.

package main

import "raftref/goroutines/steering"

func isExplained() bool { return steering.Number("EXPLAIN") != 0 }

// noteWaits notes the blocked goroutines or threads of each server.
func (w *world) noteWaits() {
	if !isExplained() {
		return
	}
	for _, s := range w.those((*server).isUp) {
		note("waits", object{"server": s.id, "waits": s.life.process.Waits()})
	}
}

// noteIdleWaits is noteWaits for a cluster that has recovered. It first lets the last requests end.
func (w *world) noteIdleWaits() {
	if isExplained() {
		w.runFor(w.unit)
		w.noteWaits()
	}
}

// noteFailedRequest notes that a server has answered another one with an error.
func noteFailedRequest(server, sender int, method, problem string) {
	if isExplained() {
		note("failed_request", object{"server": server, "sender": sender, "method": method, "error": problem})
	}
}

// noteSilences notes each member that a leader or candidate has not asked in the second half of a stall.
func (r *recovery) noteSilences() {
	members := r.those(func(s *server) bool { return isExplained() && s.mustRun() && s.isReady() })
	for _, from := range members {
		for _, to := range members {
			if last, wasUsed := r.lastRequest[route{from.id, to.id}]; wasUsed && from.asksAll() && !r.isInUse(from, to) {
				note("silence", object{"server": from.id, "peer": to.id, "since": milliseconds(last)})
			}
		}
	}
}
