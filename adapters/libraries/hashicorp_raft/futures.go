// This file calls the API of hashicorp/raft in a simulated cluster (main.go), and checks that each
// future ends, also when the server shuts down.
//
// All clients go through ask, which lists the call as open until it is answered. A life is one
// server from a start to its next crash. breaks reports a broken promise of the library's
// documentation to the checker raft-ref, and mu is the simulation's global lock.

package main

import (
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// maxOpenCalls is the limit of unanswered API calls at one server, apart from floods.
const maxOpenCalls = 24

// An openCall is a call whose future has not ended.
type openCall struct {
	name         string
	membersIndex uint64      // the index of the configuration at its start
	future       raft.Future // nil until the method has returned
	began        time.Time
}

// A result is the future of a call that blocks instead of returning one.
type result struct{ err error }

func (r result) Error() error { return r.err }

// begin runs a client on another goroutine, and returns the channel of its result. The caller holds
// mu.
func (node *life) begin(client func() error) <-chan error {
	done := make(chan error, 1)
	if node.clientCount >= maxOpenCalls && !node.isFaultFree {
		done <- errors.New("earlier calls have not returned")
		return done
	}
	node.clientCount++
	go func() {
		err := client()
		locked(func() { node.clientCount-- })
		done <- err
	}()
	return done
}

// ask calls the API, and waits for the future. timeout is that of the call, or 0 if it has none.
func ask[F raft.Future](node *life, name string, timeout time.Duration, method func() F) (F, error) {
	call := &openCall{name: name, began: time.Now()}
	locked(func() {
		_, call.membersIndex = node.disk.members()
		node.calls = append(node.calls, call)
	})
	future := method()
	waited := time.Since(call.began)
	locked(func() { call.future = future })
	err := future.Error()
	again := future.Error()
	locked(func() {
		node.observe()
		node.calls = slices.DeleteFunc(node.calls, func(other *openCall) bool { return other == call })
		if err != nil {
			node.remember(name, "answers %s with %q", name, err)
		}
		if again != err {
			node.breaks(sameError, "", "answers "+name+" first with %v, and then with %v", err, again)
		}
		if timeout > 0 && (waited > timeout || err == raft.ErrEnqueueTimeout && waited < timeout) {
			node.breaks(enqueueTimeout, "", "returns from "+name+" after %v; the timeout is %v", waited, timeout)
		}
	})
	return future, err
}

// isAsked reports whether a call of this name is open.
func (node *life) isAsked(name string) bool {
	return slices.ContainsFunc(node.calls, func(call *openCall) bool { return call.name == name })
}

// shutDown calls Shutdown, and starts the server again after downtime. Requests and calls keep
// arriving meanwhile. The caller does not hold mu.
func (node *life) shutDown(downtime time.Duration) {
	mu.Lock()
	node.observe()
	if node.isDown || node.isStopping {
		mu.Unlock()
		return
	}
	noteCondition("shutdown")
	node.recordSoFar()
	node.isAskedToStop, node.isStopping = true, true
	mu.Unlock()
	watchdog := time.AfterFunc(progressTimeout(), func() {
		locked(func() {
			place := node.blockedIn("")
			node.breaksAlways(shutdownEnds, place, "never ends Shutdown: a routine is blocked in "+place)
			node.crash(0)
		})
	})
	// A second call must be harmless.
	err := errors.Join(node.raft.Shutdown().Error(), node.raft.Shutdown().Error())
	watchdog.Stop()
	locked(func() {
		node.hasStopped = true
		if err != nil || node.transportCloses != 1 {
			node.breaks(shutdownWaits, "transport", "ends Shutdown with %v, and has closed its transport %d times", err, node.transportCloses)
		}
		if count := len(node.pipelines); count > 0 {
			node.breaks(shutdownWaits, "pipeline", "ends Shutdown, but has not closed %d pipelines", count)
		}
		if chance(0.3) && !node.isRewritten {
			node.callAll()
		}
	})
	// A client, or the routine of a transfer, may still be paused in a call to the harness.
	for isBusy := true; isBusy; locked(func() { isBusy = node.delayed > 0 }) {
		time.Sleep(unit / 50)
	}
	locked(func() {
		node.checkAbandoned()
		node.checkExited()
		node.crash(downtime)
	})
}

// checkRunning reports a write, or a call of the state machine, after the end of Shutdown.
func (node *life) checkRunning(method string) {
	if node.hasStopped {
		node.breaks(shutdownWaits, "routine", "calls %v after the future of Shutdown has ended", method)
	}
}

// checkAbandoned reports the calls that are open although no routine is left to answer them. Its
// keys tell how far each has got.
func (node *life) checkAbandoned() {
	for _, call := range node.calls {
		var index uint64
		if future, hasIndex := call.future.(raft.IndexFuture); hasIndex {
			index = future.Index()
		}
		part := call.name
		state := "a call of " + call.name
		switch isEntry := call.name == "Apply" || call.name == "Barrier"; {
		case call.name == "Restore":
		case call.future == nil:
			part = "blocked/" + call.name
			state = state + ", which returns no future"
		case index > node.raft.CommitIndex():
			part, state = "uncommitted", "a call whose entry is not committed"
		case index > 0:
			part, state = "committed", "a call whose entry is committed, but not applied"
		case isEntry && node.config.BatchApplyCh:
			part, state = "buffered", "a call that waits in the buffer of BatchApplyCh"
		}
		node.breaksAlways(futuresEnd, part, "has shut down, and never answers "+state)
	}
}
