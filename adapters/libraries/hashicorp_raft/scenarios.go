// This file chooses what a run of the test harness (main.go) aims at.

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
	f.scenario, f.avoidsKnownBugs = scenarios[seed%int64(len(scenarios))], chance(0.8)
	if seed >= firstDiskSeed {
		f.scenario, f.avoidsKnownBugs, f.exposes = diskFaults, true, diskBugs[random.Intn(len(diskBugs))]
	}
	if f.avoidsKnownBugs {
		f.hasTornWrites, f.hasDeposedSenders = false, false
	}
	switch f.scenario {
	case shutdownRaces:
		f.phases, f.hasShutdowns, f.hasRestarts = 0, true, true
	case lastingFaults:
		f.phases, f.voters, f.spares = int(pick(0, 0, 1)), int(pick(3, 3, 5)), 0
		f.hasChanges, f.hasReloads = false, false
	case splitWrites:
		f.phases, f.hasRestarts = min(f.phases, 5), true
	case diskFaults:
		f.phases, f.hasStoreErrors, f.hasRestarts = min(f.phases, 3), true, true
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
