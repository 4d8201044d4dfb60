// This file steers a simulated cluster of hashicorp/raft (main.go) into the calls of the stores
// that random faults seldom reach, and makes them fail: the write of a batch, a truncation, and the
// reading of a leader's snapshot.
//
// It serves the runs of the scenario diskFaults. A life is one server from a start to its next
// crash, and unit is the heartbeat timeout.

package main

import "time"

// A diskBug is a fault that a known bug needs. A run has at most one, so that its findings have one cause.
type diskBug int

const (
	noDiskBug        diskBug = iota
	shownLeftovers           // the log store shows the entries of a failed StoreLogs
	failedTruncation         // a DeleteRange at the end of the log fails, and takes effect
	halfRestored             // Restore discards the state before it reads the snapshot
)

var diskBugs = []diskBug{noDiskBug, noDiskBug, noDiskBug, shownLeftovers, shownLeftovers, failedTruncation, halfRestored, halfRestored}

// aimErrors prepares such calls in a cluster without other faults. It returns false after a stall.
func (c *cluster) aimErrors() bool {
	for range 2 {
		if !c.awaitShutdowns() || !c.catchUp() {
			return false
		}
		locked(func() {
			if leader := c.soleLeader(); leader != nil {
				c.isAiming = true
				leader.prepareCalls()
			}
		})
		time.Sleep(9 * unit) // longer than a partition and an election
		locked(func() {
			c.isAiming = false
			c.heal()
		})
	}
	return true
}

// prepareCalls begins such work in the cluster of this leader.
func (node *life) prepareCalls() {
	aim := node.exposes
	if aim == noDiskBug {
		aim = shownLeftovers + diskBug(random.Intn(3)) // any of the three bugs
	}
	switch aim {
	case shownLeftovers:
		node.burst(4, 0)
	case failedTruncation: // the next leader replaces these entries
		node.isolate(node.server)
		node.burst(3, unit/100)
	case halfRestored: // a follower needs a snapshot, but perhaps only from this leader
		node.restart((node.server+1)%len(node.lives), 2*unit)
		node.burst(int(min(node.template.TrailingLogs, 8))+1, unit/100)
		time.AfterFunc(unit, func() { locked(func() { node.begin(node.takeSnapshot) }) })
	}
}

// strikes draws a further error for such a call.
func (node *life) strikes() bool {
	return node.scenario == diskFaults && (node.isAiming && chance(0.6) || !node.isFaultFree && chance(0.15))
}
