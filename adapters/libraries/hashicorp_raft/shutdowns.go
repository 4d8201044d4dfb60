// This file makes Shutdown race with the work of a server of hashicorp/raft, in a simulated cluster
// (main.go). It checks that no entry is skipped, and that nothing is touched afterwards.
//
// A site is a place at which the library calls the simulation, such as StoreLogs. A race gives a
// server work, waits for it to reach a site of some kind, pauses it there, and calls Shutdown. A
// life is one server from a start to its next crash, and unit is the heartbeat timeout.

package main

import (
	"slices"
	"strings"
	"time"
)

// A siteKind is a part of the application that the library calls.
type siteKind int

const (
	storeRead siteKind = iota
	storeWrite
	machineCall
	transportCall
	otherCall // a log message, a notification, or the arrival of a reply
	noCall
)

func kindOf(site string) siteKind {
	switch site {
	case "FirstIndex", "LastIndex", "GetLog", "GetCommitIndex", "Get", "GetUint64", "List", "Open":
		return storeRead
	case "StoreLogs", "DeleteRange", "StageCommitIndex", termKey, voteTermKey, candidateKey, "Create", "Write", "Close":
		return storeWrite
	case appendEntries, heartbeat, installSnapshot, requestVote, requestPreVote, timeoutNow, "AppendEntriesPipeline":
		return transportCall
	}
	if strings.HasPrefix(site, "FSM.") {
		return machineCall
	}
	return otherCall
}

// A shutdownRace is a Shutdown that waits for a server's call of some kind.
type shutdownRace struct {
	server int
	during siteKind
	visits map[string]int
	// machineStall delays the next call of the state machine, so that entries queue up for it.
	machineStall time.Duration
	// awaitsMachine puts the Shutdown off until that call has begun.
	awaitsMachine bool
}

// raceShutdowns shuts several servers down at their work, one after the other.
func (c *cluster) raceShutdowns() bool {
	for range 4 {
		if !c.catchUp() {
			return false
		}
		c.raceShutdown()
		if !c.awaitShutdowns() {
			return false
		}
	}
	return true
}

func (c *cluster) raceShutdown() {
	var start func()
	race := &shutdownRace{visits: map[string]int{}}
	rest := time.Duration(0)
	locked(func() {
		if leader := c.soleLeader(); leader != nil {
			members := leader.members().Servers
			race.server = serverOf(members[random.Intn(len(members))].ID)
			race.during = siteKind(random.Intn(int(noCall)))
			race.machineStall = c.units(0, pick(0, 2, 2))
			rest, start = leader.prepareWork(race)
		}
	})
	if start == nil {
		return
	}
	time.Sleep(rest)
	locked(func() {
		c.race = race
		start()
	})
	for end, isOpen := time.Now().Add(3*unit), true; isOpen; time.Sleep(unit / 10) {
		locked(func() {
			if c.race != nil && time.Now().After(end) {
				c.race = nil
				if c.isUp(race.server) {
					go c.lives[race.server].shutDown(0)
				}
			}
			isOpen = c.race != nil
		})
	}
	locked(c.heal)
}

// prepareWork draws the work of the race's server, in the cluster of this leader. It returns the time
// that the preparation takes, and the function that then starts the work.
func (node *life) prepareWork(race *shutdownRace) (rest time.Duration, start func()) {
	// This many writes fill several batches, or now and then all queues.
	batches := min(6*node.config.MaxAppendEntries, int(pick(24, 24, 24, floodSize)))
	callAll := func() {
		if node.isUp(race.server) {
			node.lives[race.server].callAll()
		}
	}
	switch kind := random.Intn(16); {
	case kind == 0 && !node.hasFlooded: // the queue of the state machine fills up
		node.hasFlooded = true
		race.during = noCall
		race.machineStall = 4 * unit
		noteCondition("flood")
		return 0, func() { node.burst(floodSize, unit/80) }
	case kind < 5: // it applies its whole log at once
		node.burst(batches, 0)
		if chance(0.8) {
			race.during = storeRead
			race.machineStall = 2 * unit
			race.awaitsMachine = true
		}
		return unit / 4, func() { node.restart(race.server, 0) }
	case kind < 8: // it catches up by entries or a snapshot; as the leader, it loses its last entries
		node.isolate(race.server)
		node.burst(batches, 0)
		return 2 * unit, func() {
			node.heal()
			if node.hasSnapshots {
				node.begin(node.takeSnapshot)
			}
		}
	case kind < 10: // it takes part in an election
		node.isolate(node.server)
		return node.units(0, 1), callAll
	case kind < 12:
		return 0, func() {
			node.serve(3)
			node.transferTo(nobody)
		}
	}
	return 0, func() {
		node.burst(batches, 0)
		callAll()
	}
}

// raceShutdownAt may begin the awaited Shutdown, and then returns the pause of the calling goroutine.
// A frequent site gets little more weight than a rare one. The caller holds mu.
func (node *life) raceShutdownAt(site string) (pause time.Duration) {
	race := node.race
	if race == nil || race.server != node.server || node.raft == nil || node.isDown {
		return 0
	}
	if kindOf(site) == machineCall {
		pause = race.machineStall
		race.machineStall = 0
		race.awaitsMachine = false
	} else if race.awaitsMachine {
		return time.Nanosecond // for the goroutine of the state machine to run
	}
	race.visits[site]++
	if kindOf(site) != race.during || !chance(1/float64(3+race.visits[site])) {
		return pause
	}
	race.during = noCall
	if chance(0.3) {
		node.callAll()
	}
	// The other goroutines first get as far as they can.
	time.AfterFunc(time.Microsecond, func() {
		locked(func() { node.race = nil })
		node.shutDown(0)
	})
	return pause + node.units(0.01, pick(0.1, 1))
}

// noteSkip notes that the state machine has missed an entry, if that is during Shutdown.
func (node *life) noteSkip() {
	if node.isStopping {
		noteCondition("skip at shutdown")
	}
}

// checkUntouched reports a call of a store or the transport after the end of Shutdown, when the
// application may have closed them. The future of Snapshot calls Open for the application.
func (node *life) checkUntouched(site string) {
	isUse := slices.Contains([]siteKind{storeRead, storeWrite, transportCall}, kindOf(site))
	if node.hasStopped && node.scenario != undirected && isUse && site != "Open" {
		node.breaksAlways(shutdownWaits, "late/"+site, "is still in a call for "+site+" after the future of Shutdown has ended")
	}
}

// checkExited reports a goroutine of the library that is left after the end of Shutdown.
func (node *life) checkExited() {
	if node.scenario != shutdownRaces {
		return
	}
	part := "left"
	if len(node.namedTargets) > 0 {
		part = "left-after-transfer"
	}
	if place := node.blockedIn(""); node.stack != nil {
		node.breaksAlways(shutdownWaits, part, "has a routine in %v after the future of Shutdown has ended", place)
	}
}
