// This file lets the Storage of a server return errors. The library then panics on purpose, which
// stops the server until its next start. The file is part of the adapter, the program through which
// the checker raft-ref drives etcd's Raft library one event at a time.

package main

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3"
	"raftref/kit"
	"raftref/kit/protocol"
)

var errDisk = errors.New("the disk has failed")

// These are names of custom events.
const diskRecovers, startAgain, unavailableTerm = "raft.disk_recovers", "raft.start", "Term.unavailable"

// diskHealth has the errors that the Storage will return. It survives a crash.
type diskHealth struct {
	// Each of these counts down the reads until one fails: with errDisk, or Term with ErrUnavailable.
	untilError, untilUnavailable uint64
	failsAlways                  bool
}

// failure is what an error has done to a server since its start.
type failure struct {
	hasError, isStopped bool
	// method has returned err in the current event, if that is not nil.
	method string
	err    error
}

// strikes counts a call, and reports whether it is the one that fails.
func strikes(countdown *uint64) bool {
	if *countdown == 0 {
		return false
	}
	*countdown--
	return *countdown == 0
}

// readError returns the error of a call of the Storage, mostly nil. The library asks for the bounds
// of the log so often that these calls would take most single errors, so they fail only with all others.
func (s *server) readError(method string) (err error) {
	switch health := &s.health; {
	case health.failsAlways, method != "FirstIndex" && method != "LastIndex" && strikes(&health.untilError):
		err = errDisk
	case method == "Term" && strikes(&health.untilUnavailable):
		err = raft.ErrUnavailable
	default:
		return nil
	}
	s.failure = failure{hasError: true, method: method, err: err}
	return err
}

// withoutErrors runs work on a disk that works.
func (s *server) withoutErrors(work func()) {
	health := s.health
	s.health = diskHealth{}
	work()
	s.health = health
}

// untilStop runs the work of an event. A panic after an error stops the server; any other is a crash.
func (s *server) untilStop(work func()) {
	defer func() {
		if !s.failure.hasError {
			return
		}
		// After an error, the library must panic. A mistake of the adapter is no such stop, and is
		// passed on.
		switch cause, last := protocol.Recovered(recover()), s.failure; cause.(type) {
		case AdapterError:
			panic(cause)
		case nil:
			if last.err != nil { // it has misread its log, so the other promises mean nothing
				s.out.Broken = nil
				s.requireStop(false, last.method, last.err)
			}
		default:
			s.out.Notes = append(s.out.Notes, fmt.Sprint("stops: ", cause))
			s.halt()
		}
		s.failure.method = ""
		s.failure.err = nil
	}()
	work()
}

// halt stops a server. Its node stays, so that State can describe the memory at the stop.
func (s *server) halt() {
	if s.raw == nil { // it has failed to start, and shows its disk
		notes := s.out.Notes
		s.withoutErrors(s.restart)
		s.out.Notes = notes
	}
	s.refreshView()
	for i := range s.writes {
		s.writes[i].messages = []Message{}
		s.writes[i].responses = nil
	}
	s.applyQueue = nil
	s.overtaken = nil
	s.reads.Reads = kit.Reads{}
	s.failure = failure{hasError: true, isStopped: true}
	s.out.ElectionTimer = "unknown"
}

// handleStopped passes an event to a stopped server. Its outstanding writes may still reach the disk.
func (s *server) handleStopped(event Event) {
	switch {
	case event.Type == "restart" || event.Type == "custom" && customEventNamed(event.Name).Like == "restart":
		s.restart()
		s.settle()
	case event.Type == "persist":
		s.persist()
	case event.Type == "custom" && customEventNamed(event.Name).needs == needsErrors:
		s.dispatch(event)
	}
}

// describeFailure adds the errors, the stop, and the event that ends them to a server's state.
func (s *server) describeFailure(state *State) {
	state.DiskError, state.ShutDown = s.failure.hasError, s.failure.isStopped
	state.FaultArmed = s.health.untilError+s.health.untilUnavailable > 0
	if s.failure.isStopped {
		state.Offered = nil
		state.Due = []ListedEvent{{Name: startAgain}}
	}
	if s.health.failsAlways {
		state.Due = []ListedEvent{{Name: diskRecovers}}
	}
}
