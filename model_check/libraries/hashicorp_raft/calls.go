package main

import (
	"time"

	"github.com/hashicorp/go-hclog"
)

// localFaults are the probabilities of one phase for faults within a server.
type localFaults struct {
	// These are for each write to a store:
	crash, failure, stall float64
	// tear is for a write to the StableStore that follows another at once.
	tear float64
	// stallInNewRole is for a server's first call after its role has changed.
	stallInNewRole float64
}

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

// enter is each call of the library into the harness. It delays the goroutine by least, and now
// and then by more, as a scheduler may. It then acts under mu, unless the server has crashed.
func (own *life) enter(least time.Duration, act func()) {
	Loop("the library")
	mu.Lock()
	if own.callsMeanwhile++; own.raising > 0 && own.callsMeanwhile > 1 {
		meet("concurrent heartbeat")
	}
	if own.raft != nil && own.raft.State() != own.role {
		// The others may go on without it, while it is halfway into its new role.
		if own.role = own.raft.State(); chance(own.local.stallInNewRole) {
			least += own.units(0.5, 4)
		}
	}
	if delay := least + drawPause(); delay > 0 && !own.isDown {
		own.delayed++
		mu.Unlock()
		time.Sleep(delay)
		mu.Lock()
		own.delayed--
	}
	isDown := own.isDown
	if !isDown {
		own.checkCommit()
		act()
	}
	mu.Unlock()
	if isDown {
		park()
	}
}

// write is a call that changes the disk. The server may crash before it.
func (own *life) write(act func()) {
	var latency time.Duration
	locked(func() {
		if chance(own.local.stall) {
			latency = own.units(0.5, 3)
		} else if own.hasSlowDisks {
			latency = between(0, 10*time.Millisecond)
		}
		if !own.isDown && chance(own.local.crash) {
			own.restart(own.server, own.units(0, pick(0, 2)))
		}
	})
	own.enter(latency, act)
}

// fails says whether a write returns an error, without any effect. That is likeliest for a write that
// belongs to a larger step, which it leaves half done. The caller holds mu.
func (own *life) fails(what string, isPart bool) bool {
	rate := own.local.failure
	if own.hasStoreErrors && !own.isCalm && isPart {
		rate = 0.15
	}
	if own.raft == nil || !chance(rate) {
		return false
	}
	for range int(pick(0, 3)) { // further requests overtake the refusal
		time.AfterFunc(between(0, 3*time.Millisecond), func() { locked(func() { own.propose(1) }) })
	}
	meet("store error")
	own.remember("failure", "gets an error when it stores %s", what)
	return true
}

// A logger is a place for pauses. Its messages explain findings.
type logger struct {
	hclog.Logger
	own *life
}

func newLogger(own *life) hclog.Logger { return logger{hclog.NewNullLogger(), own} }

func (l logger) Debug(string, ...any)        { l.own.enter(0, func() {}) }
func (l logger) Info(string, ...any)         { l.own.enter(0, func() {}) }
func (l logger) Warn(text string, _ ...any)  { l.warn(text) }
func (l logger) Error(text string, _ ...any) { l.warn(text) }
func (l logger) With(...any) hclog.Logger    { return l }

func (l logger) warn(text string) { l.own.enter(0, func() { l.own.remember(text, "logs %q", text) }) }
