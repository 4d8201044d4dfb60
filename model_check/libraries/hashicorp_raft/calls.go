// This file injects faults within a server: pauses, slow or failing writes, and crashes. It is part
// of the harness, the program that runs a cluster of hashicorp/raft under random faults in virtual
// time.
//
// The library is unchanged, so faults can strike only where it calls a store, the transport, the
// state machine or the logger. These calls go through enter, and writes go through write first. A
// life is one server from a start to its next crash. mu is the harness's global lock.

package main

import (
	"time"

	"github.com/hashicorp/go-hclog"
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
	if c.hasTornWrites {
		c.local.tear = pick(0.1, 0.4)
	}
}

// enter wraps a call of the library into the harness. It delays the goroutine by least, and
// sometimes by more, as a scheduler may. It then runs act under mu. If the server has crashed, it
// blocks for ever instead.
func (node *life) enter(least time.Duration, act func()) {
	Loop("the library")
	mu.Lock()
	if node.callsDuringRaise++; node.termRaisers > 0 && node.callsDuringRaise > 1 {
		noteCondition("concurrent heartbeat")
	}
	if node.raft != nil && node.raft.State() != node.role {
		// The others may go on without it, while it is halfway into its new role.
		if node.role = node.raft.State(); chance(node.local.stallInNewRole) {
			least += node.units(0.5, 4)
		}
	}
	if delay := least + drawPause(); delay > 0 && !node.isDown {
		node.delayed++
		mu.Unlock()
		time.Sleep(delay)
		mu.Lock()
		node.delayed--
	}
	isDown := node.isDown
	if !isDown {
		node.checkCommit()
		act()
	}
	mu.Unlock()
	if isDown {
		park()
	}
}

// write is enter for a call that changes the disk. It adds latency, and may crash the server first.
func (node *life) write(act func()) {
	var latency time.Duration
	locked(func() {
		if chance(node.local.stall) {
			latency = node.units(0.5, 3)
		} else if node.hasSlowDisks {
			latency = between(0, 10*time.Millisecond)
		}
		if !node.isDown && chance(node.local.crash) {
			node.restart(node.server, node.units(0, pick(0, 2)))
		}
	})
	node.enter(latency, act)
}

// fails draws whether a write returns an error and has no effect. That is likeliest if the write
// isPart of a larger step, which it leaves half done: an append after a truncation, for example.
// The caller holds mu.
func (node *life) fails(what string, isPart bool) bool {
	rate := node.local.failure
	if node.hasStoreErrors && !node.isFaultFree && isPart {
		rate = 0.15
	}
	if node.raft == nil || !chance(rate) {
		return false
	}
	for range int(pick(0, 3)) { // further requests overtake the refusal
		time.AfterFunc(between(0, 3*time.Millisecond), func() { locked(func() { node.propose(1) }) })
	}
	noteCondition("store error")
	node.remember("failure", "gets an error when it stores %s", what)
	return true
}

// A logger turns the library's log calls into points at which a goroutine may pause. It keeps
// warnings and errors, to explain a later finding.
type logger struct {
	hclog.Logger
	node *life
}

func newLogger(node *life) hclog.Logger { return logger{hclog.NewNullLogger(), node} }

func (l logger) Debug(string, ...any)        { l.node.enter(0, func() {}) }
func (l logger) Info(string, ...any)         { l.node.enter(0, func() {}) }
func (l logger) Warn(text string, _ ...any)  { l.warn(text) }
func (l logger) Error(text string, _ ...any) { l.warn(text) }
func (l logger) With(...any) hclog.Logger    { return l }

func (l logger) warn(text string) { l.node.enter(0, func() { l.node.remember(text, "logs %q", text) }) }
