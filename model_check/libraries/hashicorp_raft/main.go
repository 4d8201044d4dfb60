// This program is the harness for hashicorp/raft: it runs one cluster of the unchanged library in
// virtual time, with a simulated network and disks, and records it for the checker raft-ref.
//
// A seed determines the run. It has several phases of random faults and client calls. Then the
// faults end, and the cluster must recover. The recording of the messages is called the wire, and a
// life is one server from a start to its next crash. The build adds the files of ../steering, which
// have the network, the recording, the random draws and the global lock mu.
//
//	main.go       the settings and phases of a run
//	cluster.go    the servers and their lives; calls.go has the faults at their calls
//	transport.go  the Transport; pipeline.go is its AppendPipeline, messages.go writes the wire
//	stores.go     the LogStore and the StableStore; snapshots.go has the SnapshotStore
//	machine.go    the FSM
//	clients.go    writes and reads; operator.go has transfers and membership changes
//	entries.go    all entries of the run, and those that are committed
//	checks.go     the rules that the wire does not show; findings.go reports them
//	recovery.go   progress after the faults have ended; stalls.go explains a lack of progress
package main

import (
	"math/rand"
	"os"
	"reflect"
	"time"

	"github.com/hashicorp/raft"
)

// unit is the library's default election timeout.
const unit = time.Second

// features selects the faults and the parts of the library that a run uses. Most runs lack several,
// so that a bug of one feature does not hide the bugs of the others (Groce et al., "Swarm Testing",
// 2012).
type features struct {
	// voters is the size of the initial configuration. spares counts the servers that may join
	// later.
	voters, spares int
	// phases is the number of phases with faults. It varies, since a later phase often frees a
	// stuck cluster, so that only short runs show the bug.
	phases int

	hasRestarts, hasCrashesInWrites, hasPauses, hasSlowDisks   bool
	hasSnapshots, hasTransfers, hasChanges, hasUnequalTimeouts bool
	hasStoreErrors, hasStalls, hasLogCache                     bool
	// hasSilentLoss: a sender learns of a loss only by its timeout.
	hasSilentLoss bool
	// hasTornWrites: a fault may come between two writes to the StableStore.
	hasTornWrites bool
	// hasFastPath: heartbeats are handled on the transport's goroutine.
	hasFastPath bool
	// hasDeposedSenders: entries and snapshots are still sent after the sender has left their term.
	hasDeposedSenders bool

	hasPreVote, isMonotonic, tracksCommits bool
	maxInFlight                            int // below 2, there is no pipeline
	rpcTimeout                             time.Duration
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
		hasUnequalTimeouts: chance(0.4),
		hasStoreErrors:     chance(0.2),
		hasStalls:          chance(0.4),
		hasLogCache:        chance(0.3),
		hasSilentLoss:      chance(0.4),
		hasTornWrites:      chance(0.15),
		hasFastPath:        chance(0.4),
		hasDeposedSenders:  chance(0.2),
		hasPreVote:         chance(0.6),
		isMonotonic:        chance(0.3),
		tracksCommits:      chance(0.2),
		maxInFlight:        int(pick(1, 2, 2, 8)),
		rpcTimeout:         time.Duration(pick(1, 10)) * unit,
	}
	f.hasRestarts = f.hasRestarts || f.hasTornWrites
	f.hasLogCache = f.hasLogCache && !f.tracksCommits // a LogCache tracks no commit index
	if f.hasChanges {
		f.voters, f.spares = int(pick(1, 2, 3, 3, 3)), int(pick(1, 2, 2))
	}
	return f
}

// drawConfig returns random settings for one life. The limits are tiny, so that a short run reaches
// them.
func (c *cluster) drawConfig(node *life) *raft.Config {
	config := raft.DefaultConfig()
	config.LocalID, config.Logger = idOf(node.server), newLogger(node)
	if c.hasUnequalTimeouts && chance(0.4) {
		config.HeartbeatTimeout, config.ElectionTimeout = longestTimeout, longestTimeout
	}
	config.LeaderLeaseTimeout = config.HeartbeatTimeout / time.Duration(pick(1, 1, 2))
	config.CommitTimeout = unit / time.Duration(pick(2, 2, 5))
	config.MaxAppendEntries = int(pick(1, 2, 4, 64, 64))
	config.BatchApplyCh, config.ShutdownOnRemove = chance(0.5), chance(0.5)
	config.PreVoteDisabled, config.NoLegacyTelemetry = !c.hasPreVote, true
	if c.hasSnapshots {
		config.SnapshotInterval = time.Duration(pick(1, 3)) * unit
		config.SnapshotThreshold, config.TrailingLogs = uint64(pick(2, 5, 12)), uint64(pick(0, 1, 3, 8))
	}
	if field := reflect.ValueOf(config).Elem().FieldByName("RestoreCommittedLogs"); field.IsValid() {
		field.SetBool(c.tracksCommits) // since 1.8.0
		if c.tracksCommits && node.disk.commit > 0 {
			noteCondition("stored commit index")
		}
	}
	return config
}

func main() {
	rand.Seed(seed)               // for the library's timeouts
	random.Seed(seed % (1 << 40)) // the higher bits vary only the schedule
	c := newCluster(drawFeatures())
	random.Seed(seed)
	c.bootstrap()
	go c.monitor()
	for phase := 0; phase < c.phases && !isClosed(); phase++ {
		c.phase()
	}
	locked(func() {
		c.heal()
		c.isFaultFree, c.local = true, localFaults{}
	})
	c.recover()
	mu.Lock()
	c.noteHistory()
	note("done", "")
	os.Exit(0)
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
