// This file draws which kinds of faults and clients' calls a random run has at all (swarm testing).
// For example, one run has partitions but no crashes. The planner (planner.go) then picks only among
// those.

package main

import (
	"raftref/goroutines/protocol"
	"raftref/goroutines/steering"
)

// features selects the faults of a run. Most runs lack several, since a fault may keep the cluster
// from the state in which another does harm.
type features struct {
	// phases counts the periods with newly drawn rates of faults, and keys those that clients
	// write.
	phases, keys int

	hasKills, hasPowerLosses, hasResets, hasCuts, hasFreezes bool
	hasDelays, hasPauses, hasSlowDisks, hasSlowApply         bool
	hasChanges, hasCalls, hasDeletes, hasComparisons         bool
	hasJumps, hasDrift, hasDeadConnections                   bool
	// hasDeadlines lets some clients give up while their commands are in flight.
	hasDeadlines bool
	// largest is the size of the largest command, or 0 if none is padded.
	largest int
	// beginsEarly lets the faults begin before the first commit.
	beginsEarly bool
	// isStormy replaces the phases by one that only deposes leader after leader.
	isStormy bool
	// hasComeback replaces them by the return of a deposed leader.
	hasComeback bool
	// longLog, unless 0, is the number of writes that come before a single phase.
	longLog int
	// hasDiskFaults adds the adapter's disk faults, in scenes that replace all phases but one.
	hasDiskFaults bool
}

func (w *world) drawFeatures() features {
	d := w.kindDice("features")
	// A control breaks Raft's assumptions on purpose, to test the checks. The control oldAnswer only
	// falsifies the reads of a random run.
	if control() != "" && control() != oldAnswer {
		return features{keys: everyKey}
	}
	// A run without faults has only clients.
	if steering.Number("CALM") != 0 {
		return features{keys: 2, hasDeletes: true, hasComparisons: true}
	}
	mayRestart := w.allows(protocol.Restarts)
	return features{
		phases:         int(d.Pick(2, 2, 3)),
		keys:           ifElse(w.scene != nil, everyKey, int(d.Pick(2, 4, 8, everyKey))),
		hasKills:       d.Chance(0.55) && mayRestart,
		hasPowerLosses: d.Chance(0.45) && mayRestart && w.allows(protocol.PowerLosses),
		hasResets:      d.Chance(0.5) && w.allows(protocol.Resets),
		hasCuts:        d.Chance(0.4),
		hasFreezes:     d.Chance(0.25) && w.allows(protocol.LongPauses),
		hasDelays:      d.Chance(0.6),
		hasPauses:      d.Chance(0.5),
		hasSlowDisks:   d.Chance(0.3),
		hasSlowApply:   d.Chance(0.3),
		hasChanges:     d.Chance(0.6),
		hasCalls:       d.Chance(0.8),
		isStormy:       d.Chance(0.2),
		beginsEarly:    d.Chance(0.2),
		// Only with five servers can a leader have a follower, and still be in the minority.
		hasComeback:   d.Chance(0.05) || len(w.Members) >= 5 && d.Chance(0.3),
		longLog:       w.drawLoad(),
		hasDiskFaults: (w.DiskFaults != 0 || w.DurableMachine) && d.Chance(0.6),

		hasDeletes:         d.Chance(0.5),
		hasComparisons:     d.Chance(0.4),
		hasJumps:           d.Chance(0.3) && w.mayJump(),
		hasDrift:           d.Chance(0.6) && w.ClockDrift > 0,
		hasDeadConnections: d.Chance(0.15) && w.maySwallow(),
		hasDeadlines:       d.Chance(0.2),
		largest:            w.drawLargest(),
	}
}

func (w *world) allows(faults protocol.Faults) bool { return w.Without&faults == 0 }
func (w *world) maySwallow() bool                   { return w.allows(protocol.Resets | protocol.DeadConnections) }
