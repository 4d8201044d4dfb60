// This file chooses what a run of a simulated cluster of hashicorp/raft (main.go) aims at.
//
// An undirected run has only random faults. A directed run follows a scenario that those seldom
// reach, such as a Shutdown during a write. The seed selects the scenario, which then adjusts the
// run's features: its kinds of faults, its size and its number of phases.

package main

// Seeds above lastUndirectedSeed give directed runs, and those from firstDiskSeed on give diskFaults.
// Seeds are stored with findings, so their runs must not change: further random draws need a range of
// their own.
const lastUndirectedSeed, firstDiskSeed = 1 << 62, 1<<62 + 1<<61

// A scenario is the aim of a run.
type scenario int

const (
	undirected    scenario = iota
	shutdownRaces          // see shutdowns.go
	lastingFaults          // see lasting.go
	splitWrites            // see splits.go
	partsAlone             // see parts.go
	diskFaults             // see errors.go
)

// scenarios is indexed by the seed. A scenario that is listed more often gets more runs.
var scenarios = [16]scenario{
	shutdownRaces, shutdownRaces, shutdownRaces, shutdownRaces, shutdownRaces, shutdownRaces,
	lastingFaults, lastingFaults, lastingFaults, lastingFaults,
	splitWrites, splitWrites, splitWrites, splitWrites, splitWrites,
	partsAlone,
}

// direct fits the features to the scenario of the seed.
func (f *features) direct() {
	if seed <= lastUndirectedSeed {
		return
	}
	f.scenario = scenarios[seed%int64(len(scenarios))]
	f.avoidsKnownBugs = chance(0.8)
	if seed >= firstDiskSeed {
		f.scenario = diskFaults
		f.avoidsKnownBugs = true
		f.exposes = diskBugs[random.Intn(len(diskBugs))]
	}
	if f.avoidsKnownBugs {
		f.hasTornWrites, f.hasDeposedSenders = false, false
	}
	switch f.scenario {
	case shutdownRaces:
		f.phases = 0
		f.hasShutdowns = true
		f.hasRestarts = true
	case lastingFaults:
		f.phases = int(pick(0, 0, 1))
		f.voters = int(pick(3, 3, 5))
		f.spares = 0
		f.hasChanges, f.hasReloads = false, false
	case splitWrites:
		f.phases = min(f.phases, 5)
		f.hasRestarts = true
	case diskFaults:
		f.phases = min(f.phases, 3)
		f.hasStoreErrors = true
		f.hasRestarts = true
		f.hasSnapshots = f.hasSnapshots || f.exposes == halfRestored || chance(0.3)
		f.hasSlowDisks = f.hasSlowDisks || f.exposes == shownLeftovers // the leader then writes batches
	case partsAlone:
		f.preset = "default"
	}
}

// finishScenario does what follows the random faults, and reports whether the cluster has recovered.
func (c *cluster) finishScenario() bool {
	switch c.scenario {
	case shutdownRaces:
		return c.raceShutdowns() && c.settle()
	case diskFaults:
		return c.aimErrors() && c.recover()
	case lastingFaults:
		return c.settle() && c.surviveLastingFault() && c.settle()
	}
	return c.recover()
}

// settle awaits the end of all calls, a write, and its arrival at all members.
func (c *cluster) settle() bool {
	return c.awaitShutdowns() && c.catchUp() && c.awaitOpenCalls() && c.writeAtLeader() && c.catchUp()
}
