// This file declares the kit's custom events: the calls and faults, beyond Raft's own timeouts and
// messages, that the checker raft-ref may cause at a server of the library under test. Most exist
// only if the node, the adapter's wrapper around the library, has the method. Saved runs contain
// their names.
//
// An event that is Like a standard event is checked as that event. One that Arms prepares a later
// fault. A ListedOnly event comes only when the server lists it as due or offered.

package kit

import "raftref/kit/protocol"

// customEvent is a declaration with its implementation.
type customEvent[M, E any] struct {
	protocol.CustomEvent
	// run comes before the crash, in an event like a restart.
	run func(*Host[M, E], protocol.Event)
	// isOutside is whether the event changes only the disk's health, even at a stopped server.
	isOutside bool
}

// builtInEvents returns the events that the node's methods and features allow.
func (s *setup[M, E]) builtInEvents() (events []customEvent[M, E]) {
	type declared = protocol.CustomEvent
	add := func(isPossible bool, event declared, run func(*Host[M, E], protocol.Event)) {
		if isPossible {
			events = append(events, customEvent[M, E]{CustomEvent: event, run: run})
		}
	}
	node := s.prototype
	atLeader := []string{"leader"}
	add(is[Campaigner](node),
		declared{Name: "Campaign", Like: "election_timeout", Description: "the application asks for an election"},
		func(h *Host[M, E], _ protocol.Event) {
			h.endContact()
			h.node.(Campaigner).Campaign()
		})
	add(s.forceElection != nil,
		declared{Name: "raft.force_election", Like: "election_timeout", Description: "the application asks for an election without a pre-vote"},
		func(h *Host[M, E], _ protocol.Event) {
			h.endContact()
			h.forceElection(h.node)
		})
	add(is[UnreachableReporter](node),
		declared{Name: "Unreachable", Argument: "server", Weight: 2, Description: "a message could not be sent"},
		func(h *Host[M, E], e protocol.Event) {
			if e.Argument != h.ID {
				h.node.(UnreachableReporter).Unreachable(e.Argument)
			}
		})
	add(is[SnapshotReporter](node),
		declared{Name: "SnapshotSent", Argument: "server", ListedOnly: true, Description: "a snapshot was sent"},
		func(h *Host[M, E], e protocol.Event) { h.reportSnapshot(e.Argument, true) })
	add(is[SnapshotReporter](node),
		declared{Name: "SnapshotFailed", Argument: "server", ListedOnly: true, Description: "a snapshot could not be sent"},
		func(h *Host[M, E], e protocol.Event) { h.reportSnapshot(e.Argument, false) })
	add(s.features.ReadRetries,
		declared{Name: "RetryRead", ListedOnly: true, Description: "the oldest read is repeated with its id"},
		func(h *Host[M, E], _ protocol.Event) { h.retryRead() })
	add(is[Changer](node),
		declared{Name: "RedundantChange", Argument: "server", Roles: atLeader, Description: "makes a server what it already is"},
		func(h *Host[M, E], e protocol.Event) { h.changeNothing(e.Argument) })
	add(s.features.EmptyChanges && is[JointChanger](node),
		declared{Name: "EmptyJointChange", Argument: "number", Max: 1, Roles: atLeader, Description: "EnterJoint with this many redundant changes"},
		func(h *Host[M, E], e protocol.Event) {
			if h.leads() {
				changes := []Change{{h.lastMembers().Voters[0], Voter, Voter}}
				h.node.(JointChanger).EnterJoint(changes[:min(e.Argument, 1)])
			}
		})
	add(s.features.EmptyCommands,
		declared{Name: "EmptyCommand", Description: "a proposal without data"},
		func(h *Host[M, E], _ protocol.Event) { h.node.Propose(nil) })
	// Without EmptyCommands, no search causes these two events. They remain for saved runs.
	noEmpty := !s.features.EmptyCommands
	add(is[BatchProposer](node),
		declared{Name: "BatchOfCommands", Like: "propose", ListedOnly: noEmpty, Description: "one call has the command and an empty entry"},
		func(h *Host[M, E], e protocol.Event) {
			h.node.(BatchProposer).ProposeBatch([]Proposal{{Command: []byte(e.Like.Command)}, {}})
		})
	add(is[BatchProposer](node) && is[Changer](node),
		declared{Name: "BatchOfChanges", Like: "change", ListedOnly: noEmpty, Description: "one call has an empty entry, the change, and a removal"},
		func(h *Host[M, E], e protocol.Event) { h.changeInBatch(Members(e.Like.Members), Proposal{}) })
	add(is[BatchProposer](node) && is[Changer](node) && noEmpty,
		declared{Name: "TwoChanges", Like: "change", Description: "one call has the change and a removal"},
		func(h *Host[M, E], e protocol.Event) { h.changeInBatch(Members(e.Like.Members)) })
	add(is[Batcher[M, E]](node),
		declared{Name: "LateFlush", Arms: true, Weight: 2, Description: "the library's work gathers until an empty write ends"},
		func(h *Host[M, E], _ protocol.Event) { h.pause() })
	add(s.features.ConcurrentCompaction,
		declared{Name: "RacingCompaction", Argument: "number", Max: 11, Arms: true, Weight: 4,
			Description: "the log is compacted after this number of further reads"},
		func(h *Host[M, E], e protocol.Event) { h.race = e.Argument + 1 })
	add(s.features.StopsWhenRemoved,
		declared{Name: "Shutdown", ListedOnly: true, Description: "the application stops the removed server"},
		func(h *Host[M, E], _ protocol.Event) { h.shutDown() })
	add(is[Clocked](node), TickEvent, func(h *Host[M, E], e protocol.Event) {
		h.node.(Clocked).AdvanceClock(int(e.Argument))
		h.reportSnapshots()
	})
	return events
}

// endContact ends a follower's contact with its leader, as an election timeout would.
func (h *Host[M, E]) endContact() {
	if h.features.Sticky {
		h.timeout(ContactTimer)
	}
}

// eventFor returns the event that runs a call of the adapter.
func eventFor[N, M, E any](call Call[N]) customEvent[M, E] {
	event := protocol.CustomEvent{Name: call.Name, Description: call.Description, Arms: call.Arms}
	if call.AtServer {
		event.Argument = "server"
	} else if call.Max > 0 {
		event.Argument = "number"
		event.Max = call.Max
	}
	return customEvent[M, E]{CustomEvent: event, run: func(h *Host[M, E], e protocol.Event) { call.Run(h.node.(N), e.Argument) }}
}

// diskEvents returns the faults of the disk, and the start of a server that has stopped.
func (s *setup[M, E]) diskEvents() []customEvent[M, E] {
	events := append(append(s.errorEvents(), s.orderEvents()...), s.damageEvents()...)
	if s.hasStartEvent {
		events = append(events, customEvent[M, E]{CustomEvent: startEvent, run: func(*Host[M, E], protocol.Event) {}})
	}
	return events
}

// customEventOf returns the declaration of a custom event, and nil for a standard event.
func (h *Host[M, E]) customEventOf(event protocol.Event) *customEvent[M, E] {
	if event.Type != "custom" {
		return nil
	}
	for i := range h.events {
		if h.events[i].Name == event.Name {
			return &h.events[i]
		}
	}
	panic(protocol.AdapterError("this adapter has no event " + event.Name))
}

// listedEvents returns the events that the application owes, and those that matter now.
func (h *Host[M, E]) listedEvents() (due, offered []protocol.ListedEvent) {
	due, offered = h.dueAfterFault(), h.earlyCompletions()
	if h.isRemoved && !h.isShutDown && h.stopped == nil {
		due = append(due, protocol.ListedEvent{Name: "Shutdown"})
	}
	for _, peer := range h.snapshotsTo {
		offered = append(offered, protocol.ListedEvent{Name: "SnapshotSent", Argument: peer},
			protocol.ListedEvent{Name: "SnapshotFailed", Argument: peer})
	}
	if _, waits := h.reads.Retryable(); waits && h.features.ReadRetries {
		offered = append(offered, protocol.ListedEvent{Name: "RetryRead"})
	}
	return due, offered
}
