// This program is the harness for hashicorp/raft: it runs one cluster of the unchanged library in
// virtual time, with a simulated network and disks, and records it for the checker raft-ref.
//
// A seed determines the run. It has several phases of random faults and client calls. Then the
// faults end, and the cluster must recover. The recording of the messages is called the wire, and a
// life is one server from a start to its next crash. The build adds the files of
// kits/world/steering: the network, the recording, the random draws and the global lock mu.
//
// README.md lists what is exercised and checked.
//
//	main.go       the faults and phases of a run; settings.go has its settings
//	scenarios.go  directed runs: shutdowns.go, lasting.go, splits.go, parts.go and errors.go
//	cluster.go    the servers and their lives; calls.go has the faults at their calls, with loops.go
//	transport.go  sends requests, and requests.go receives them; pipeline.go is the AppendPipeline
//	disk.go       what survives a crash; stores.go and snapshots.go are the stores on it
//	leftovers.go  the effects of writes that fail; stops.go has the panics at an error
//	machine.go    the FSM
//	clients.go    writes and reads; operator.go has the other calls, futures.go awaits them all
//	messages.go   writes the wire, and steps.go the steps that the specification checks
//	checks.go     the rules that neither shows; entries.go has all entries of the run
//	promises.go   the library's own promises; see status.go, timers.go, refusals.go, contracts.go
//	recovery.go   progress after the faults, with service.go; stalls.go and stacks.go explain a stall
//	disasters.go  Restore and RecoverCluster
//	findings.go   reports violations
package main

import (
	"math/rand"
	"os"
	"runtime"
	"time"
)

// unit is the HeartbeatTimeout of the run. Faults and deadlines are measured in it.
var unit = time.Second

// features selects the faults and the parts of the library that a run uses. Most runs lack several,
// so that a bug of one feature does not hide the bugs of the others (Groce et al., "Swarm Testing",
// 2012).
type features struct {
	scenario scenario
	// avoidsKnownBugs: the run leaves out the faults that only the known races need. After such a race,
	// nothing else in a run can be told from its consequences.
	avoidsKnownBugs bool
	// exposes is the only known bug that a run of diskFaults does not avoid, if any.
	exposes diskBug
	// voters is the size of the initial configuration. spares counts the servers that may join
	// later.
	voters, spares int
	// phases is the number of phases with faults. It varies, since a later phase often frees a
	// stuck cluster, so that only short runs show the bug.
	phases int

	hasRestarts, hasCrashesInWrites, hasPauses, hasSlowDisks         bool
	hasSnapshots, hasTransfers, hasChanges, hasShutdowns             bool
	hasStoreErrors, hasStalls, hasReloads, hasRestore, hasLostQuorum bool
	// hasRaces: calls and faults are aimed at a server while one of its goroutines is paused.
	hasRaces bool
	// hasFloods: clients make more calls than the library's queues hold.
	hasFloods bool
	// hasOutage: a minority stays down when the faults end.
	hasOutage bool
	// hasSilentLoss: a sender learns of a loss only by its timeout.
	hasSilentLoss bool
	// hasTornWrites: a fault may come between two writes to the StableStore.
	hasTornWrites bool
	// hasDeposedSenders: entries and snapshots are still sent after the sender has left their term.
	hasDeposedSenders bool

	rpcTimeout time.Duration // in units
	preset     string        // of the settings; empty if they are random
}

func drawFeatures() features {
	f := features{
		voters:             int(pick(3, 3, 3, 3, 4, 5)),
		phases:             int(pick(2, 3, 5, 8)),
		hasRestarts:        chance(0.6),
		hasCrashesInWrites: chance(0.4),
		hasPauses:          chance(0.5),
		hasSlowDisks:       chance(0.5),
		hasSnapshots:       chance(0.5),
		hasTransfers:       chance(0.5),
		hasChanges:         chance(0.4),
		hasShutdowns:       chance(0.3),
		hasReloads:         chance(0.25),
		hasRaces:           chance(0.5),
		hasFloods:          chance(0.12),
		hasOutage:          chance(0.5),
		hasRestore:         chance(0.2),
		hasLostQuorum:      chance(0.1),
		hasStoreErrors:     chance(0.2),
		hasStalls:          chance(0.4),
		hasSilentLoss:      chance(0.4),
		hasTornWrites:      chance(0.15),
		hasDeposedSenders:  chance(0.2),
		rpcTimeout:         time.Duration(pick(1, 10)),
	}
	f.hasRestarts = f.hasRestarts || f.hasTornWrites
	// The presets send many more messages, so their runs are few and short.
	if share := random.Float64(); share < 0.02 {
		f.preset = "vault"
		f.phases = 2
		f.hasDeposedSenders = true
	} else if share < 0.1 {
		f.preset = "default"
		f.phases = min(f.phases, 3)
		f.hasDeposedSenders = true
	}
	if f.hasChanges {
		f.voters, f.spares = int(pick(1, 2, 3, 3, 3)), int(pick(1, 2, 2))
	}
	f.direct()
	return f
}

func main() {
	if setting("TIMEOUTS") != "" {
		noteTimeouts()
		return
	}
	// Go looks for goroutines that have yielded on every 61st switch. The stored seeds need that count
	// as it is in a program whose initialisation had a thread of its own: two higher, with a
	// goroutine that is yet to run.
	runtime.Gosched()
	runtime.Gosched()
	go func() {}()
	rand.Seed(seed)               // for the library's timeouts
	random.Seed(seed % (1 << 40)) // the higher bits vary only the schedule
	f := drawFeatures()
	c := newCluster(f, drawSettings(f))
	random.Seed(seed)
	if c.scenario == partsAlone {
		c.checkParts()
	} else {
		c.runCluster()
	}
	note("done", "")
	os.Exit(0)
}

// runCluster makes a run of the cluster. It returns with mu held, so that nothing more is recorded.
func (c *cluster) runCluster() {
	beforeFatalPanic = c.stopAtPanic
	c.bootstrap()
	go c.monitor()
	for phase := 0; phase < c.phases && !isClosed(); phase++ {
		c.phase()
	}
	locked(func() {
		c.heal()
		c.isFaultFree = true
		c.local = localFaults{}
		c.favourite = favourite{}
	})
	isRecovered := c.finishScenario()
	locked(c.noteHistory)
	if isRecovered {
		locked(func() { note("recovered", "") })
		c.rewriteHistory()
	}
	mu.Lock()
	if isRecovered && chance(0.1) {
		c.lives[0].checkContracts()
	}
}

// phase runs the cluster for four to nine election timeouts, with newly drawn rates of faults,
// client calls and administrative calls.
func (c *cluster) phase() {
	var end time.Time
	var gap float64
	var rates operatorRates
	locked(func() {
		c.drawFaults(c.hasPauses)
		c.drawLocalFaults()
		// Without commands, a new leader has only entries of earlier terms to commit.
		gap, rates = pick(0, 0.1, 0.3, 1), c.drawOperatorRates()
		end = time.Now().Add(c.units(4, 9))
		c.injectOpeningFault()
		if chance(0.25) { // a leader that is cut off gets a long log of its own
			c.propose(maxOpenCalls / 2)
		}
	})
	for time.Now().Before(end) {
		var rest time.Duration
		locked(func() {
			if gap > 0 && chance(0.1/gap) {
				c.propose(int(pick(1, 1, 2, 4)))
			}
			c.operate(rates)
			rest = c.units(0, 0.3)
		})
		time.Sleep(rest)
	}
}
