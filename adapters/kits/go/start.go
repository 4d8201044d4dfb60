// This file starts a server of the library under test, crashes it, and restarts it from its
// simulated disk. Each start calls the adapter's Library.Start for a new node. A Host is that
// server's simulated environment, and the node wraps the library. The origin is the index and term
// at which the checker raft-ref lets a cluster begin.

package kit

import (
	"slices"

	"raftref/kit/protocol"
)

// newServer returns a server of a new cluster, or of a cluster that begins at a term or a snapshot.
//
// A panic in Start is an error of the adapter or of its settings. A panic in the work after that
// is a finding, which needs a step: the server then waits, and repeats the panic at its first event.
func newServer[M, E any](setup *setup[M, E], settings Settings, origin Position) (s server[M, E]) {
	newHost := func(hasMembers bool) *Host[M, E] {
		h := &Host[M, E]{Settings: settings, setup: setup}
		snapshot := Snapshot{}
		if origin.Index > 0 {
			snapshot.Index, snapshot.Term = origin.Index, origin.Term
		}
		if hasMembers || origin.Index > 0 {
			snapshot.Members.Voters = h.cluster.Voters
		}
		h.durable = NewDisk(snapshot, h.describeEntry)
		if h.features.DurableMachine {
			h.durable.machine = &snapshot
		}
		return h
	}
	s.Host = newHost(!setup.features.Bootstraps)
	defer func() {
		// Without a node, any panic came from Start itself, and is not recovered.
		if s.node == nil {
			return
		}
		switch cause := recover(); cause.(type) {
		case nil:
		case protocol.AdapterError:
			panic(cause)
		default:
			s.stopNode()
			// A host without a node shows the first state. The function repeats the failed work.
			s = server[M, E]{newHost(true), func() { newHost(!setup.features.Bootstraps).begin(origin) }}
			s.durable.Term = origin.Term
			s.crash()
		}
	}()
	s.begin(origin)
	return s
}

// begin starts the server for the first time. Its first event has the outputs of that.
func (h *Host[M, E]) begin(origin Position) {
	// A cluster that begins at a later term or at a snapshot is set up on the disk, from which the
	// node then starts as after a crash. Without a snapshot, it first bootstraps as a new server.
	waitsToJoin := h.features.StartsOnJoin && !slices.Contains(h.cluster.Voters, h.ID)
	if !waitsToJoin && origin.Index == 0 {
		h.start(true)
		h.finishWork()
	}
	if waitsToJoin {
		h.durable.Term = origin.Term
		h.crash()
	} else if h.node == nil || origin.Term > h.durable.Term {
		h.durable.Term = origin.Term
		h.durable.Vote = 0
		h.out = protocol.Outputs{}
		h.start(false)
		h.finishWork()
	}
	h.finishEvent()
}

func (h *Host[M, E]) crash() {
	h.stopNode()
	h.volatile = volatile[M, E]{saved: h.durable, machine: h.durable.machineAtStart()}
}

// restart starts a server again after a crash or a stop.
func (h *Host[M, E]) restart() {
	h.out, h.isShutDown = protocol.Outputs{}, false // until it sees again that it is removed
	if h.hasStartEvent {
		h.commitAtCrash = h.durableCommit()
	}
	h.crash()
	h.isRestarting = true
	base := h.durable.Base().Index // raft-ref takes it for the snapshot, unless it is told otherwise
	h.untilStop(func() {
		h.start(false)
		h.noteMemory()
		// Tell raft-ref where the state machine resumes, if that may differ from the log's base.
		if held := h.machine.Index; h.features.DurableMachine || h.diskFaults != 0 && held != base {
			h.resumedAt = &held
		}
		h.settle()
	})
	h.isRestarting = false
}

// stopNode lets the library end the goroutines of a node that is dropped. A crash is no clean
// shutdown, so nothing that the node saves or answers meanwhile is kept.
func (h *Host[M, E]) stopNode() {
	if h.stop == nil || h.node == nil {
		return
	}
	kept, out := h.lasting, h.out
	h.writes = nil
	h.blocking = 0
	h.ordered = 0
	h.isAtomic = false
	defer func() {
		_ = recover() // the node may have failed already
		h.lasting = kept
		h.out = out
		h.node = nil
		h.batcher = nil
	}()
	h.stop(h.node)
}

// start starts a node from the durable state.
func (h *Host[M, E]) start(isNew bool) {
	h.crash()
	h.isNew = isNew
	h.node = h.startNode(h)
	h.batcher, _ = h.node.(Batcher[M, E])
	h.isNew = false
}

// finishWork completes all writes and applies all entries.
func (h *Host[M, E]) finishWork() {
	h.settle()
	for turns := 0; len(h.writes)+h.backlog() > 0; turns++ {
		if turns == maxIdleCalls {
			panic(neverRests)
		}
		h.persist()
		h.settle()
	}
	h.durable = h.stored()
}

// join starts a server to which the cluster has sent its first message.
func (h *Host[M, E]) join() {
	if h.learners>>h.ID&1 == 1 {
		h.joinedAs = Learner
	}
	h.start(h.durable.Term == 0)
}

// addedLearners returns a bit for each learner that the state machine does not know.
func (h *Host[M, E]) addedLearners(members Members) (bits uint64) {
	for _, id := range members.Learners {
		if h.features.StartsOnJoin && !h.machine.Members.Has(id) {
			bits |= 1 << id
		}
	}
	return bits
}

// knownLearners returns a bit for each server that has joined as a learner, as far as this server
// knows. Messages carry it, so that a server can learn its own role when it joins.
func (h *Host[M, E]) knownLearners() uint64 {
	if h.features.StartsOnJoin && !h.features.MembersOnApply {
		return h.learners | h.addedLearners(h.lastMembers())
	}
	return h.learners
}

// shutDown stops a removed server, after its outstanding work.
func (h *Host[M, E]) shutDown() {
	if h.isRemoved {
		h.finishWork()
		h.isShutDown = true
		h.reads = Reads{}
		h.clients = nil
		h.snapshotsTo = nil
	}
}
