// This file declares the custom events of the adapter, the program through which the checker
// raft-ref drives etcd's Raft library one event at a time. They are the calls and faults that
// raft-ref has no standard event for. Saved runs contain their names and arguments.
//
// An event that is Like a standard event is checked as that event. One that Arms prepares a later
// fault. A ListedOnly event comes only when the server lists it as due or offered. A separate node
// is one outside the cluster, made for a single test.

package main

import (
	"math/rand/v2"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"raftref/kit"
)

// A customEvent is a declaration with its implementation.
type customEvent struct {
	CustomEvent
	// needs is an optional standard event or fault, without which this one is not declared.
	needs string
	run   func(*server, Event)
}

const needsErrors = "read_errors"

var atLeader = []string{"leader"}

// customEvents is set by init, since one of the events causes others.
var customEvents []customEvent

func init() { customEvents = eventTable }

// Each row has the declaration, the standard event that it needs or "", and the implementation.
var eventTable = []customEvent{
	{CustomEvent{Name: "Campaign", Like: "election_timeout", Description: "the application asks for an election"},
		"", func(s *server, _ Event) { s.campaign() }},
	{CustomEvent{Name: "ForgetLeader", Description: "the application takes the leader for dead"},
		"", func(s *server, _ Event) {
			if !s.config.CheckQuorum || !s.inContact() { // otherwise it is the event "contact_lost"
				s.forgetLeader()
			}
		}},
	{CustomEvent{Name: "ReadIndex", Like: "read", Description: "the application reads, even without a leader"},
		"read", func(s *server, e Event) { s.read(e.Like.Read) }},
	{CustomEvent{Name: "ReadIndex.retry", ListedOnly: true, Description: "the oldest read is repeated with its context"},
		"read", func(s *server, _ Event) { s.retryRead() }},
	{CustomEvent{Name: "ReportUnreachable", Argument: "server", Weight: 2, Description: "a message could not be sent"},
		"", func(s *server, e Event) { s.reportUnreachable(e.Argument) }},
	{CustomEvent{Name: "ReportSnapshot.finish", Argument: "server", Description: "a snapshot was sent"},
		"compact", func(s *server, e Event) { s.reportSnapshot(e.Argument, raft.SnapshotFinish) }},
	{CustomEvent{Name: "ReportSnapshot.failure", Argument: "server", Description: "a snapshot could not be sent"},
		"compact", func(s *server, e Event) { s.reportSnapshot(e.Argument, raft.SnapshotFailure) }},

	{CustomEvent{Name: "Step.commands", Like: "propose", Description: "one MsgProp has the command and an empty entry"},
		"", func(s *server, e Event) { s.proposeBatch(commandEntry(e.Like.Command), commandEntry("")) }},
	{CustomEvent{Name: "Step.changes", Like: "change", Description: "one MsgProp has an empty entry, the change, and another change"},
		"change", func(s *server, e Event) { s.changeInBatch(Members(e.Like.Members)) }},
	{CustomEvent{Name: "ProposeConfChange", Like: "change", Description: "a change at any server, cancelled if the members change first"},
		"change", func(s *server, e Event) { s.changeAnywhere(Members(e.Like.Members)) }},
	{CustomEvent{Name: "ProposeConfChange.redundant", Argument: "server", Roles: atLeader, Description: "makes a server what it already is"},
		"change", func(s *server, e Event) {
			s.changeNothing(changeTypes[s.lastMembers().Suffrage(e.Argument)], e.Argument, nil)
		}},
	{CustomEvent{Name: "ProposeConfChange.update", Argument: "server", Roles: atLeader, Description: "ConfChangeUpdateNode"},
		"change", func(s *server, e Event) { s.changeNothing(pb.ConfChangeUpdateNode, e.Argument, nil) }},
	{CustomEvent{Name: "ProposeConfChange.cancelled", Argument: "server", Roles: atLeader, Description: "an addition that is cancelled when it is applied"},
		"change", func(s *server, e Event) { s.changeNothing(pb.ConfChangeAddNode, e.Argument, []byte("never")) }},
	{CustomEvent{Name: "ProposeConfChange.padded", Like: "change", Argument: "number", Max: 2,
		Description: "a joint change with this transition, and with repeated and void parts"},
		"change", func(s *server, e Event) { s.changePadded(Members(e.Like.Members), e.Argument) }},
	{CustomEvent{Name: "ProposeConfChange.empty", Argument: "number", Max: 2, ListedOnly: true, Description: "no changes, with this transition"},
		"change", func(s *server, e Event) { s.changeEmpty(e.Argument) }},
	{CustomEvent{Name: "Propose.empty", Weight: 0.5, Description: "a proposal without data"},
		"", func(s *server, _ Event) {
			s.observe(call{kind: pb.MsgProp, tellsDrops: true}, func() error { return s.node.Propose(nil) })
		}},

	{CustomEvent{Name: "Ready.late", Arms: true, Weight: 2, Description: "the application takes no Ready until an empty write ends"},
		"", func(s *server, _ Event) { s.pause() }},
	{CustomEvent{Name: "Entries.compacted", Arms: true, Weight: 2, Description: "a compaction overtakes the next Entries for applied entries"},
		"compact", func(s *server, _ Event) { s.faults.racing = "Entries" }},
	{CustomEvent{Name: "Term.compacted", Arms: true, Weight: 2, Description: "a compaction overtakes the next Term for an applied entry"},
		"compact", func(s *server, _ Event) { s.faults.racing = "Term" }},
	{CustomEvent{Name: "FirstIndex.compacted", Arms: true, Description: "a compaction directly follows the next FirstIndex"},
		"compact", func(s *server, _ Event) { s.faults.racing = "FirstIndex" }},
	{CustomEvent{Name: "Snapshot.unavailable", Arms: true, Roles: atLeader, Description: "the next Snapshot returns ErrSnapshotTemporarilyUnavailable"},
		"compact", func(s *server, _ Event) { s.faults.delaysSnapshot = true }},
	{CustomEvent{Name: "Config.Applied", Like: "restart", Weight: 0.25, Description: "the state machine survives the crash"},
		"compact", func(s *server, _ Event) { s.restartWithMachine() }},
	{CustomEvent{Name: "Stop", Like: "restart", Description: "a Node gets every call after Stop, and the server restarts"},
		"", func(s *server, _ Event) {
			if n, isNode := s.node.(threadedNode); isNode {
				s.withoutErrors(n.stop)
			}
			s.restart()
		}},

	{CustomEvent{Name: "raft.read_error", Argument: "number", Max: 8, Arms: true, Weight: 2, Description: "a later call of the Storage fails"},
		needsErrors, func(s *server, e Event) { s.health.untilError = e.Argument + 1 }},
	{CustomEvent{Name: "raft.reads_fail", Arms: true, Weight: 0.5, Description: "every call of the Storage fails"},
		needsErrors, func(s *server, _ Event) { s.health.failsAlways = true }},
	{CustomEvent{Name: unavailableTerm, Argument: "number", Max: 3, Arms: true, Weight: 2, Description: "Term returns ErrUnavailable, after this number of further calls"},
		needsErrors, func(s *server, e Event) { s.health.untilUnavailable = e.Argument + 1 }},
	{CustomEvent{Name: diskRecovers, ListedOnly: true, Description: "the Storage works again"},
		needsErrors, func(s *server, _ Event) { s.health = diskHealth{} }},
	{CustomEvent{Name: startAgain, Like: "restart", ListedOnly: true, Description: "the stopped server is started again"},
		needsErrors, func(s *server, _ Event) { s.restart() }},

	{CustomEvent{Name: "Status", Description: "the application asks for the status"},
		"", func(s *server, _ Event) { s.checkStatus() }},
	{CustomEvent{Name: "Step.invalid", Description: "local messages and replies of a non-member arrive"},
		"", func(s *server, _ Event) { s.stepInvalid() }},
	{CustomEvent{Name: "NewRawNode", Weight: 0.5, Description: "separate nodes get invalid settings, storage errors, Bootstrap and single ticks"},
		"", untilPassed(func(s *server, _ Event) { s.checkSeparateNodes() })},
	{CustomEvent{Name: "ErrUnavailable", Weight: 0.25, Description: "a separate follower gets ErrUnavailable from Term"},
		"", untilPassed(func(s *server, _ Event) { s.checkUnavailableTerm() })},
	{CustomEvent{Name: "UnknownFields", Argument: "number", Max: uint64(len(laterData) - 1), Weight: 0.25, Description: "a separate node gets this kind of data from a later version"},
		"", untilPassed(useLaterData)},
	{CustomEvent{Name: "MemoryStorage", Argument: "number", Max: 999, Weight: 0.5, Description: "a separate storage gets random calls from this seed"},
		"", untilPassed(withSeed((*server).checkMemoryStorage))},
	{CustomEvent{Name: "Progress", Argument: "number", Max: 999, Weight: 0.5, Description: "a separate leader gets replies in a random order from this seed"},
		"change", untilPassed(withSeed((*server).checkSeparateCluster))},
	{CustomEvent{Name: "Changer", Argument: "number", Max: 999, Weight: 0.5, Description: "a separate configuration gets random changes from this seed"},
		"change", untilPassed(withSeed((*server).checkChanger))},

	{kit.TickEvent, "", func(s *server, e Event) { s.realTick(int(e.Argument)) }},
}

// withSeed returns an event that runs a random check several times. Its argument is the seed.
func withSeed(run func(*server, *rand.Rand)) func(*server, Event) {
	return func(s *server, e Event) {
		random := rand.New(rand.NewPCG(e.Argument, 0))
		repeat(6, func() { run(s, random) })
	}
}

// untilPassed returns an event that skips a check once it has passed with the same argument. Such a
// check costs as much as hundreds of other events, and must depend on nothing but the argument.
func untilPassed(run func(*server, Event)) func(*server, Event) {
	hasPassed := map[uint64]bool{}
	return func(s *server, e Event) {
		if !hasPassed[e.Argument] {
			run(s, e)
			hasPassed[e.Argument] = len(s.out.Broken) == 0
		}
	}
}

func customEventNamed(name string) *customEvent {
	for i := range customEvents {
		if customEvents[i].Name == name {
			return &customEvents[i]
		}
	}
	panic(AdapterError("this adapter has no event " + name))
}

// offered returns the custom events that matter in the server's state.
func (s *server) offered() (events []ListedEvent) {
	if s.hasSnapshots {
		for _, id := range s.followers(func(p tracker.Progress) bool { return p.State == tracker.StateSnapshot }) {
			events = append(events, ListedEvent{Name: "ReportSnapshot.finish", Argument: id}, ListedEvent{Name: "ReportSnapshot.failure", Argument: id})
		}
	}
	if s.hasMembership && s.leads() && len(s.machine.members.Outgoing) > 0 { // elsewhere, the library refuses it
		for transition := range uint64(len(pb.ConfChangeTransition_name)) {
			events = append(events, ListedEvent{Name: "ProposeConfChange.empty", Argument: transition})
		}
	}
	if _, canRetry := s.reads.Retryable(); canRetry {
		events = append(events, ListedEvent{Name: "ReadIndex.retry"})
	}
	return events
}
