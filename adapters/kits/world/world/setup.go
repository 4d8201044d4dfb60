// This file forms the cluster of a Raft that needs an explicit step for that, such as a bootstrap or
// the joining of its members. The user's adapter supplies the step, which runs once, on empty disks.
// It is not part of the run's schedule: a replay makes it again in the same way, before the first
// fault or call.

package main

import (
	"fmt"

	"raftref/goroutines/protocol"
	"raftref/goroutines/steering"
)

// setUpID is the ID of the step's request, which is no client's call.
const setUpID = -1

// setUp is the state of the step.
type setUp struct {
	isSettingUp bool
	setUpAnswer *protocol.Answer
}

// setUpCluster makes the step at the first member, if the adapter has one. No fault comes meanwhile.
func (w *world) setUpCluster() {
	// In a rolling upgrade, the servers start on an older version of the program, the base.
	startsOnBase := w.IsProgram && w.seed&isUpgrade != 0 // only its servers tell whether that has the step
	if !w.HasSetUp && !startsOnBase {
		return
	}
	// The planner, which chooses the faults, must not see the step.
	planner, first := w.planner, w.servers[0]
	w.planner, w.setUp = nil, setUp{isSettingUp: true}
	// A server may refuse to run until it has been joined.
	isAwaited := func(s *server) bool { return s.isMember() && !s.isReady() && (s == first || s.exits == 0) }
	if w.await(w.fullPatience(), func() bool { return len(w.those(isAwaited)) == 0 }) && w.has[protocol.SetUp] {
		w.awaitSetUp(first)
		note("set_up", object{"server": first.id})
		noteEvent(meaning{Kind: "setting"}, object{}, "the adapter has set up the cluster")
		for _, s := range w.servers {
			s.exits = 0
		}
		w.hasCommitted = false // those entries were no commands
	}
	w.planner, w.isSettingUp = planner, false
}

// awaitSetUp ends the run unless the step succeeds. The adapter repeats it by itself, and each new life
// of its server begins it again.
func (w *world) awaitSetUp(s *server) {
	var asked *life
	patience := w.fullPatience()
	hasEnded := func() bool {
		if w.setUpAnswer == nil && s.isReady() && s.life != asked {
			asked = s.life
			send(asked.process, protocol.Request{Kind: protocol.SetUp, ID: setUpID, Timeout: patience / 2})
		}
		return w.setUpAnswer != nil || w.isAtLimit()
	}
	began := now()
	w.await(patience, hasEnded)
	problem := fmt.Sprintf("has not returned after %v", rounded(now()-began))
	if answer := w.setUpAnswer; answer != nil && !answer.HasFailed {
		return
	} else if answer != nil {
		problem = answer.Error
	}
	releaseNotes()
	steering.Note("set_up_failed", asJSON(problem+w.choicesInWords()))
	w.exit(0)
}

// exitedInSetUp starts a server again that has ended before the cluster was set up.
func (w *world) exitedInSetUp(s *server, message string) {
	w.stop(s, "exit")
	w.warn("set-up", "a server exits before the cluster is set up, and is started again: %.120s", message)
	s.exits++
	w.startAfter(s, w.unit)
}
