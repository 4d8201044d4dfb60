// This file handles a server of a Raft library under test whose simulated disk has returned an
// error.
//
// The library may then stop on purpose, by Host.Stop or a panic. The checker raft-ref accepts that,
// while any other panic is a bug. If the library goes on, its memory may differ from its disk. The
// kit then reads the state from the node, the adapter's wrapper around the library.

package kit

import (
	"fmt"
	"slices"

	"raftref/kit/protocol"
)

// memory is what raft-ref sees of a node.
type memory[E any] struct {
	status  Status
	log     LogView[E]
	members Members
}

// stopSignal is the value with which Stop unwinds the library's stack.
type stopSignal struct{}

var startEvent = protocol.CustomEvent{Name: "raft.start", Like: "restart", ListedOnly: true,
	Description: "the stopped server is started again"}

// Stop stops the server on purpose, as after an error that it cannot handle. It does not return.
// That is no crash: the server restarts once its disk works. A panic after an error or after damage
// has the same effect.
func (h *Host[M, E]) Stop(reason any) {
	h.requireRestarts("Stop")
	if h.isRestarting && !h.mayStop() {
		panic(fmt.Sprint("the server refuses to start from a healthy disk: ", reason))
	}
	h.hasError, h.isStopping = true, true
	h.out.Notes = append(h.out.Notes, fmt.Sprint("stops: ", reason))
	panic(stopSignal{})
}

func (h *Host[M, E]) requireRestarts(call string) {
	if !h.hasStartEvent {
		panic(protocol.AdapterError(call + " needs a fault: set Library.DiskFaults, or add the fault to Library.Calls"))
	}
}

func (h *Host[M, E]) mayStop() bool { return h.hasError || h.faults.damagedFrom > 0 }

// untilStop runs the library's work of one event, which a stop may cut short.
func (h *Host[M, E]) untilStop(work func()) {
	if !h.hasStartEvent {
		work()
		return
	}
	defer func() {
		h.isRunning = false
		if !h.mayStop() {
			return
		}
		cause := recover()
		// A mistake of the adapter and a livelock are no stops, even after an error.
		if _, isMisuse := cause.(protocol.AdapterError); isMisuse || cause == any(neverRests) {
			panic(cause)
		}
		if cause != nil && !h.isStopping {
			h.out.Notes = append(h.out.Notes, fmt.Sprint("stops: ", protocol.Recovered(cause)))
		}
		if cause != nil || h.isStopping { // the library may have caught the signal
			h.halt()
		}
	}()
	h.noteMemory()
	h.isRunning = true
	work()
}

func (h *Host[M, E]) noteMemory() {
	h.shown = memory[E]{h.shownStatus(), h.saved.view, h.machine.Members}
}

// halt drops the node of a server that has stopped. Its unsynced writes may still complete.
func (h *Host[M, E]) halt() {
	for h.blocking > 0 {
		h.completeWrite()
	}
	// Until its restart, the server shows its disk if Start has failed, else its memory. If that
	// cannot be read any more, it shows the memory from before this event.
	last := h.shown
	if h.node == nil {
		last = memory[E]{Status{Term: h.durable.Term, Vote: h.durable.Vote, Commit: max(h.commitAtCrash, h.durable.Base().Index)}, h.durable.view, h.machine.Members}
	} else if now, isReadable := h.readMemory(); isReadable {
		last = now
	}
	kept := h.volatile
	// A start that stops at damage, and not at a passing error, would stop again. None is then due.
	refuses := h.isRestarting && h.faults.damagedFrom > 0 && h.errors == 0
	h.stopNode()
	for _, w := range kept.writes {
		w.messages, w.callbacks, w.lent = nil, nil, nil
	}
	h.volatile = volatile[M, E]{saved: kept.saved, writes: kept.writes, made: kept.made, leaving: kept.leaving,
		beforeCompaction: kept.beforeCompaction, machine: kept.machine, rounds: kept.rounds,
		stopped: &last, hasError: true, hasRefusedStart: refuses, resumedAt: kept.resumedAt}
	h.out.ElectionTimer = "unknown"
}

// durableCommit returns the last entry that the server knows to be committed, and that its disk has.
func (h *Host[M, E]) durableCommit() uint64 {
	log := h.shownLog()
	commit := min(h.shownStatus().Commit, h.durable.LastIndex())
	for ; commit > h.durable.Base().Index; commit-- {
		if term, isKnown := log.termAt(commit); isKnown && h.durable.Holds(Position{Index: commit, Term: term}) {
			break
		}
	}
	return commit
}

// readMemory returns the memory of a node that has stopped halfway through an event.
func (h *Host[M, E]) readMemory() (now memory[E], isReadable bool) {
	defer func() { _ = recover() }()
	h.hasError = true
	now = memory[E]{h.shownStatus(), h.shownLog(), h.members()}
	if h.memoryLog == nil && h.batcher == nil { // the commit may cover entries that were never saved
		now.status.Commit = min(now.status.Commit, max(h.shown.status.Commit, h.machine.Index))
	}
	return now, true
}

// shownStatus returns the status that raft-ref sees. After a failed write, a sole voter may lead or
// commit in memory only, with no write left that could catch up. That counts once it is revealed.
func (h *Host[M, E]) shownStatus() Status {
	status := h.status()
	if h.hasError && h.node != nil && h.runsAhead() {
		status.Commit = max(h.shown.status.Commit, min(status.Commit, h.revealedCommit, h.durable.LastIndex()))
		if status.Term > h.durable.Term || status.Vote != h.durable.Vote {
			status.Role = Candidate
		}
	}
	return status
}

// shownLog returns the log that goes with shownStatus.
func (h *Host[M, E]) shownLog() LogView[E] {
	if h.hasError && h.shownStatus().Role != h.status().Role {
		return h.durable.view
	}
	return h.log()
}

// logInMemory returns the result of Library.Log, behind the part of the disk's log that precedes it.
func (h *Host[M, E]) logInMemory() LogView[E] {
	var base Position
	var entries []E
	h.inspect(func() { base, entries = h.memoryLog(h.node) })
	log := h.saved.view
	known := slices.IndexFunc(h.bases, func(s Snapshot) bool { return s.Index == base.Index })
	switch {
	case base == log.base:
	case known >= 0:
		log = log.WithSnapshot(h.bases[known])
	case !h.saved.Holds(base):
		log = log.WithSnapshot(Snapshot{Index: base.Index, Term: base.Term, Members: log.MembersAt(base.Index)})
	}
	return log.Truncated(base.Index).WithEntries(entries)
}

// dueAfterFault returns the event that a faulty disk or a stopped server waits for.
func (h *Host[M, E]) dueAfterFault() []protocol.ListedEvent {
	switch {
	case h.faults.hasFailed:
	case h.faults.isLong():
		return []protocol.ListedEvent{{Name: diskRecovers}}
	case h.stopped != nil && !h.hasRefusedStart:
		return []protocol.ListedEvent{{Name: startEvent.Name}}
	}
	return nil
}
