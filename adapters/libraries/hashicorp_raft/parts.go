// This file runs small tests of single parts of hashicorp/raft, each against a promise of its
// documentation. A few seeds of the simulation (main.go) run them in place of a cluster, in the
// same virtual time. A failed test is reported to the checker raft-ref as a broken promise.
//
//	parts_transports.go  NetworkTransport and InmemTransport; streams.go has the connections
//	parts_stores.go      the snapshot stores, and the files of peers
//	parts_starts.go      a server's start and end, also after a crash in an offline call
//	parts_calls.go       the calls of a server that stays in one role
//	parts_peers.go       a server whose peer is scripted, or has another protocol version

package main

import (
	"errors"
	"runtime"
	"strconv"
	"time"
)

// A partCheck reports the broken clauses of one promise.
type partCheck struct {
	node     *life
	promised promise
	part     string
}

// checkParts makes all checks in a random order, since a panic ends the run. It returns with mu held.
func (c *cluster) checkParts() {
	checks := []struct {
		promised promise
		part     string
		run      func(partCheck)
	}{
		{ownTransports, "InmemTransport", checkInmemTransport},
		{ownTransports, "NetworkTransport", checkNetworkTransport},
		{ownTransports, "NetworkTransport", checkFastPath},
		{transportSettings, "NetworkTransport", checkTransportSettings},
		{closesConnections, "NetworkTransport", checkConnections},
		{ownStores, "InmemStore", checkEmptyLog},
		{ownStores, "InmemSnapshotStore", checkInmemSnapshots},
		{ownStores, "FileSnapshotStore", checkFileSnapshots},
		{storedState, "peers.json", checkPeerFiles},
		{restoresState, "NewRaft", checkRestart},
		{restoresState, "NewRaft", checkUnreadableSnapshot},
		{starts, "NewRaft", checkLongCommittedLog},
		{starts, "GetConfiguration", checkStartAfterGetConfiguration},
		{starts, "BootstrapCluster", checkInterruptedBootstrap},
		{recoversCluster, "RecoverCluster", checkInterruptedRecovery},
		{shutdownWaits, "Shutdown", checkSecondShutdown},
		{shutdownWaits, "Shutdown", checkIdleShutdown},
		{validChanges, "Raft", checkOddChanges},
		{futuresEnd, "Raft", checkCallsEnd},
		{failsGracefully, "Raft", checkFailedCalls},
		{mixedVersions, "Raft", checkMixedVersions},
		{pacesReplication, "Raft", checkPace},
		{leaderLease, "Raft", checkContact},
		{timeoutsVary, "Raft", checkTimeoutsVary},
		{timeoutsVary, "Raft", checkCandidateTimeoutsVary},
	}
	node := c.newLife(0)
	for _, at := range random.Perm(len(checks)) {
		locked(func() { note("part", strconv.Itoa(at)) }) // a sign of life for the watchdog
		p := partCheck{node, checks[at].promised, checks[at].part}
		p.expect(endsWithin(10*time.Minute, func() { checks[at].run(p) }), "blocked", "never returns from a call")
	}
	mu.Lock()
	note("recovered", "")
}

// expect reports the clause unless it holds. The text follows the name of the part.
func (p partCheck) expect(holds bool, clause, format string, values ...any) {
	if !holds {
		locked(func() { p.node.breaksAlways(p.promised, p.part+"/"+clause, "finds that "+p.part+" "+format, values...) })
	}
}

// require reports an error of a valid call, and then ends the check.
func (p partCheck) require(call string, errs ...error) {
	if err := errors.Join(errs...); err != nil {
		p.expect(false, "error/"+call, "fails in "+call+": %v", err)
		runtime.Goexit()
	}
}

// endsWithin runs do on another goroutine, and reports whether that ends in time.
func endsWithin(limit time.Duration, do func()) bool {
	done := make(chan struct{})
	go func() {
		defer close(done)
		do()
	}()
	select {
	case <-done:
		return true
	case <-time.After(limit):
		return false
	}
}

// eventually reports whether a condition comes to hold within many election timeouts.
func eventually(holds func() bool) bool {
	for range 300 {
		time.Sleep(100 * time.Millisecond)
		if holds() {
			return true
		}
	}
	return false
}
