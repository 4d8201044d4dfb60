// This file simulates the thread that applies the committed entries of a Raft library under test,
// and the snapshots of its state machine.
//
// Its work waits in a queue until the checker raft-ref gives it a turn, so applying can lag behind
// the commit, as in a real application. The machine keeps no commands, since raft-ref checks them
// as they are applied. A Host is one server's simulated environment, and its node is the adapter's
// wrapper around the library. A token is a value that the node gets back when some work is done.

package kit

import (
	"slices"

	"raftref/kit/protocol"
)

// task is a snapshot or a batch of entries, with the tokens that wait for it.
type task[E any] struct {
	snapshot    *Snapshot
	entries     []E
	tokens      []any
	followsSync bool
}

// applyIsBlocked reports whether the next task must wait for a Sync. Other tasks may run ahead of
// it, since their entries are committed even if this server crashes.
func (h *Host[M, E]) applyIsBlocked() bool {
	// Only a sole voter can apply an entry that no disk has: it is inside a Sync, and has handed
	// out a commit that lies beyond the synced log.
	if h.blocking == 0 || !h.hasRevealedCommit || !h.isSoleVoter() {
		return false
	}
	if len(h.tasks) == 0 { // the next item is in the library's queue, and may have followed the Sync
		return true
	}
	next := &h.tasks[0]
	return next.followsSync && h.lastOf(next.entries).Index > h.durable.LastIndex()
}

// backlog counts the items that wait for the apply thread, in the kit's queue and in the library's.
func (h *Host[M, E]) backlog() (count int) {
	if h.queued != nil && h.node != nil {
		h.inspect(func() { count = h.queued(h.node) })
	}
	return count + len(h.tasks)
}

// takeApplyTurn lets the apply thread take its next item, if there is any.
func (h *Host[M, E]) takeApplyTurn() {
	if len(h.tasks) > 0 {
		h.applyNext()
	} else if h.backlog() > 0 {
		h.applyQueued(h.node)
	}
}

// applyNext runs the first task for one turn. A turn ends after a change of members, so that
// events can come between two changes.
func (h *Host[M, E]) applyNext() {
	for h.applyIsBlocked() {
		h.completeEarly()
	}
	if snapshot := h.tasks[0].snapshot; snapshot != nil {
		h.RestoreNow(*snapshot)
		if node, isRestorer := h.node.(Restorer); isRestorer {
			node.Restored(*snapshot)
		}
	}
	for len(h.tasks[0].entries) > 0 {
		entry := h.tasks[0].entries[0]
		h.tasks[0].entries = h.tasks[0].entries[1:]
		if isChange := h.applyEntry(entry); isChange && len(h.tasks[0].entries) > 0 {
			return
		}
	}
	for _, token := range h.tasks[0].tokens {
		h.callAfter(0, callback[M]{token: token})
	}
	h.tasks = h.tasks[1:]
}

// applyAtOnce runs a new task within the library's call, unless an earlier task is still running.
func (h *Host[M, E]) applyAtOnce() {
	if (h.features.AppliesAtOnce || h.queued != nil) && h.node != nil && len(h.tasks) == 1 {
		h.WaitForApply()
	}
}

// applyEntry applies an entry, and returns whether it has changed the members.
func (h *Host[M, E]) applyEntry(entry E) bool {
	members := h.machine.Members
	described := h.describeEntry(entry, members)
	reported := described.Report(&members)
	h.out.Applied = append(h.out.Applied, protocol.Applied{Index: described.Index, Entry: reported})
	h.answerClient(described)
	if described.Index == 1 && !h.features.DurableMachine && h.machine.Index == h.saved.Snapshot.Index {
		h.resumedAt = nil // the library has not loaded the snapshot, since its log has all entries
	}
	next := Snapshot{Index: described.Index, Term: described.Term, Members: members}
	h.saveMachine(next)
	if node, isApplier := h.node.(Applier[E]); isApplier && h.features.DurableMachine {
		// What the node saves in Applied joins the machine's write, so a crash keeps both or none.
		h.isApplying, h.isWriteOpen = true, true
		node.Applied(entry)
		h.isApplying = false
		h.isWriteOpen = h.isWriteOpen && h.joinsWrites()
	} else if isApplier {
		node.Applied(entry)
	}
	if reported.Members != nil {
		// A server that starts only when it joins must then be told if it is a learner.
		h.learners |= h.addedLearners(members)
		if h.features.MayLoseReads && members.IsSoleVoter(h.ID) { // no reply will confirm them
			h.reads.DropUnconfirmed()
		}
	}
	h.advanceMachine(next)
	return reported.Members != nil
}

// saveMachine writes a durable state machine.
func (h *Host[M, E]) saveMachine(machine Snapshot) {
	if h.features.DurableMachine {
		next := h.saved
		held := machine
		next.machine = &held
		h.save(next, MachineStore)
	}
}

func (h *Host[M, E]) advanceMachine(next Snapshot) {
	if h.features.StopsWhenRemoved && h.machine.Members.Has(h.ID) && !next.Members.Has(h.ID) {
		h.isRemoved = true
	}
	h.machine = next
}

// awaitsApply reports whether the node waits for the apply thread.
func (h *Host[M, E]) awaitsApply() bool {
	return slices.ContainsFunc(h.tasks, func(t task[E]) bool { return len(t.tokens) > 0 })
}

// compact lets the node take a snapshot of the state machine, and discard the entries up to index.
func (h *Host[M, E]) compact(index uint64) {
	node, hasSnapshots := h.node.(Compactor)
	snapshot, base := h.machine, h.saved.Base()
	// The saved log must have the snapshot's last entry, and begin where the library's log does.
	// Neither the log's base nor the snapshot may move back, and one of them must advance.
	isSaved := h.saved.Holds(Position{Index: snapshot.Index, Term: snapshot.Term}) && h.log().base == base
	isNew := index > base.Index || snapshot.Index > h.saved.Snapshot.Index
	if hasSnapshots && isSaved && isNew && base.Index <= index && max(index, h.saved.Snapshot.Index) <= snapshot.Index {
		snapshot.Members = snapshot.Members.Sorted()
		snapshot.Data = nil
		h.withoutRaces(func() { node.Compact(snapshot, index) })
	}
}
