// This file injects faults within a server of hashicorp/raft, in a simulated cluster (main.go):
// pauses, slow or failing writes, and crashes.
//
// The library is unchanged, so faults can strike only where it calls a store, the transport, the
// state machine or the logger. Such a place is a site. These calls go through enter, and writes go
// through write first. A life is one server from a start to its next crash, units(a, b) draws a
// time from a to b heartbeat timeouts, and mu is the simulation's global lock.

package main

import (
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// localFaults holds the probabilities of faults within a server, for one phase of a run.
type localFaults struct {
	// crash, failure and stall apply to each write to a store: the server crashes before the write,
	// or the write returns an error, or it takes up to three election timeouts.
	crash, failure, stall float64
	// tear is the probability of a crash between the two writes that store a vote.
	tear float64
	// stallInNewRole is the probability of a long pause in a server's first call after a change of
	// role.
	stallInNewRole float64
	// race is the probability that provoke strikes at a call that is made for the first time.
	race float64
	// shutdown is the probability of Shutdown during any call.
	shutdown float64
}

// A callSite is a method of the harness, or the text of a log message, with the caller's role.
type callSite struct {
	name string
	role raft.RaftState
}

// drawLocalFaults draws the probabilities for the next phase, for the faults that this run has.
func (c *cluster) drawLocalFaults() {
	c.local = localFaults{}
	if c.hasRestarts && c.hasCrashesInWrites {
		c.local.crash = pick(0, 0.01, 0.05)
	}
	if c.hasStoreErrors {
		c.local.failure = pick(0, 0.02, 0.1)
	}
	if c.hasStalls {
		c.local.stall, c.local.stallInNewRole = pick(0, 0.01, 0.04), pick(0, 0.1, 0.4)
	}
	if c.hasRaces {
		c.local.race = pick(0, 0.03, 0.1)
	}
	if c.hasTornWrites {
		c.local.tear = pick(0.1, 0.4)
	}
}

// enter wraps a call of the library into the harness. It delays the goroutine by least, and
// sometimes by more, as a scheduler may. It then runs act under mu. If the server has crashed, it
// blocks for ever instead.
func (node *life) enter(site string, least time.Duration, act func()) {
	Loop("the library")
	mu.Lock()
	node.observe()
	node.callsDuringRaise++
	// A heartbeat's handler is raising the term, and this call may be another goroutine's. Such a
	// condition marks the run, so that known bugs can be told apart.
	if node.termRaisers > 0 && node.callsDuringRaise > 1 {
		noteCondition("concurrent heartbeat")
	}
	// The others may go on without it, while it is halfway into its new role.
	if node.isNewInRole && chance(node.local.stallInNewRole) {
		least += node.units(0.5, 4)
	}
	node.isNewInRole = false
	if delay := least + drawPause() + node.provoke(site) + node.raceShutdownAt(site); delay > 0 && !node.isDown {
		node.delayed++
		node.disturb(delay)
		mu.Unlock()
		time.Sleep(delay)
		mu.Lock()
		node.delayed--
		node.observe()
		node.observeSoon()
	}
	if !node.isDown {
		node.checkUntouched(site)
		act()
	}
	isDown := node.isDown
	mu.Unlock()
	if isDown {
		park()
	}
}

// provoke may return a pause, during which the server's queues fill with calls, or it is cut off,
// crashed or shut down. It prefers the sites that the run has seldom passed, where a fault at a
// random time would hardly ever strike.
func (node *life) provoke(name string) time.Duration {
	if node.raft == nil || node.isDown || node.isStopping || node.local.race+node.local.shutdown == 0 {
		return 0
	}
	site := callSite{name, node.role}
	node.visits[site]++
	stops := chance(node.local.shutdown)
	if !stops && !chance(node.local.race/float64(node.visits[site])) {
		return 0
	}
	pause, downtime := node.units(0.01, pick(0.1, 0.5, 2)), node.units(0, 2)
	// isRewritten is set after Restore or RecoverCluster, when clients make no more random calls.
	if chance(0.6) && !node.isRewritten {
		node.callAll()
	}
	switch moment := between(0, pause); {
	case stops || node.hasShutdowns && chance(0.5):
		time.AfterFunc(moment, func() { node.shutDown(downtime) })
	case chance(0.2):
		time.AfterFunc(moment, func() { locked(func() { node.restart(node.server, downtime) }) })
	case chance(0.3) && node.canSpare():
		node.isolate(node.server)
	}
	return pause
}

// read is enter for a call that may fail instead of running act.
func (node *life) read(site string, act func()) (err error) {
	node.enter(site, 0, func() {
		err = node.failure(site, false)
		if err == nil {
			act()
		}
	})
	return err
}

// write is enter for a call that changes the disk. It adds latency, and may crash the server first.
func (node *life) write(site string, act func()) {
	var latency time.Duration
	node.awaitDisk(site)
	locked(func() {
		// Writes at the same virtual instant belong together, so a crash may be aimed between them.
		if node.wroteAt.Equal(time.Now()) {
			node.splits(node.wrote + ", " + site)
		}
		if chance(node.local.stall) {
			latency = node.units(0.5, 3)
		} else if node.hasSlowDisks {
			latency = between(0, 10*time.Millisecond)
		}
		if !node.isDown && chance(node.local.crash) {
			node.restart(node.server, node.units(0, pick(0, 2)))
		}
	})
	node.enter(site, latency, func() {
		node.wrote = site
		node.wroteAt = time.Now()
		act()
	})
}

// failure draws the error of a call of a store, mostly nil. An error is likeliest if the call
// isPart of a larger step, which it leaves half done: an append after a truncation, for example.
// The caller holds mu.
func (node *life) failure(method string, isPart bool) error {
	if node.lasting.fails && node.isOnFaultyDisk(method) {
		return node.fail(method)
	}
	rate := node.local.failure
	// That error would trigger a known bug, which most runs leave out.
	if node.avoidsKnownBugs && isPart && method == "StoreLogs" {
		return nil
	}
	if node.hasStoreErrors && !node.isFaultFree && isPart || node.isRecovering {
		rate = 0.15
	}
	// Before NewRaft, only RecoverCluster gets errors, and not the calls that prepare the stores.
	if node.raft == nil && !node.isStarting && !node.isRecovering || !chance(rate) {
		return nil
	}
	for count := pick(0, 3); count > 0 && !node.isRecovering; count-- { // further requests overtake the refusal
		time.AfterFunc(between(0, 3*time.Millisecond), func() { locked(func() { node.propose(1) }) })
	}
	return node.fail(method)
}

// fail notes and returns an injected error.
func (node *life) fail(method string) error {
	noteCondition("store error")
	node.remember("failure", "gets an error from its call for %s", method)
	node.failures++
	if node.failures == 1 {
		node.failed = append(node.failed, node)
	}
	node.failedAt = time.Now()
	node.disturb(0)
	return errDisk
}

// A logger turns the library's log calls into points at which a goroutine may pause. It keeps
// warnings and errors, to explain a later finding.
type logger struct {
	hclog.Logger
	node *life
}

func newLogger(node *life) hclog.Logger { return logger{hclog.NewNullLogger(), node} }

func (l logger) Debug(text string, _ ...any) { l.node.enter(text, 0, func() {}) }
func (l logger) Info(text string, _ ...any)  { l.node.enter(text, 0, func() {}) }
func (l logger) Warn(text string, _ ...any)  { l.warn(text) }
func (l logger) Error(text string, _ ...any) { l.warn(text) }
func (l logger) With(...any) hclog.Logger    { return l }

func (l logger) warn(text string) {
	l.node.enter(text, 0, func() { l.node.remember(text, "logs %q", text) })
}
