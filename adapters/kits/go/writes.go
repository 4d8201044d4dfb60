// This file is the queue of writes between what a Raft library under test has saved and what is
// durable. The checker raft-ref completes the oldest write with its event "persist", or crashes the
// server first. A Host is that server's simulated environment, and its node is the adapter's
// wrapper around the library.
//
// A blocking Sync is simulated without a thread. The node runs to the end of its event, but the
// messages after the Sync stay with the write, and the write completes before the next event. So a
// crash in between looks from outside exactly like a crash during the Sync.
//
// A sole voter needs care, since it elects itself and commits without any message. Its memory may
// run ahead of its disk as long as it has not revealed that term or commit to anybody.

package kit

import (
	"reflect"
	"slices"

	"raftref/kit/protocol"
)

// write is a write that is not durable yet, with the work that waits for it.
type write[M, E any] struct {
	disk      Disk[E]
	messages  []*outgoing[E]
	callbacks []callback[M]
	lent      []lentEntries[E]
	// isPause marks a write that changes nothing, and before whose end the kit calls no Flush.
	isPause bool
	// stores has the stores that it changes, and from is the first entry that it changes.
	stores Store
	from   uint64
	// after counts the oldest writes, which it follows whatever their stores.
	after int
}

func (w *write[M, E]) isAwaited() bool { return len(w.messages) > 0 || len(w.callbacks) > 0 }

// callback is a message of a server to itself, or else a token for Done.
type callback[M any] struct {
	message *M
	token   any
}

// lentEntries is a slice of the library that a real disk would still be reading.
type lentEntries[E any] struct {
	entries []E
	last    Position
}

// maxWrites is the length of the queue from which a write joins the last, as in a group commit.
const maxWrites = 8

var stableEntries = Promise{Name: "stable-entries", Source: "the kit, Host.SaveEntries", Harm: "safety",
	Text: "Entries that were handed out for writing do not change until they are written."}

func (h *Host[M, E]) lastWrite() *write[M, E] { return h.writes[len(h.writes)-1] }

func (h *Host[M, E]) lastOf(entries []E) Position {
	last := h.describeEntry(entries[len(entries)-1], Members{})
	return Position{Index: last.Index, Term: last.Term}
}

// save queues a write to these stores that leads to this content.
func (h *Host[M, E]) save(next Disk[E], stores Store) {
	if len(h.writes) == 0 && (h.splitsWrites && !h.isAtomic || !h.mayBeQuiet()) {
		h.durable = h.stored() // a quiet save ends first, so that a crash can come between the two
	}
	// The save joins the last write if that is still open, or if the queue is full.
	isFull := len(h.writes) >= maxWrites && len(h.writes) > h.blocking
	if len(h.writes) == 0 || !h.isWriteOpen && !isFull {
		h.writes = append(h.writes, &write[M, E]{disk: h.diskAfter(len(h.writes)), from: noEntry})
	}
	w := h.lastWrite()
	h.saved, h.stale, h.isWriteOpen = next, h.stale&^stores, h.joinsWrites()
	w.disk = h.stored()
	if h.diskFaults != 0 {
		w.stores = w.stores | stores
		w.after = min(max(h.blocking, h.ordered), len(h.writes)-1)
	}
}

// saveLog queues a write that replaces the log from an index on. Behind a record that the disk has
// dropped or cannot read, it never becomes durable.
func (h *Host[M, E]) saveLog(next Disk[E], stores Store, from uint64) {
	// A write that covers a damaged record replaces it. Otherwise the record becomes the hole: the
	// index from which the disk lacks what was saved. Only a write that covers the hole reaches the
	// log.
	if next.Damage != nil && from <= next.Damage.Index {
		next.Damage = nil
	} else if next.Damage != nil {
		h.stale = h.stale | LogStore
		h.hole = next.Damage.Index
	}
	if h.hole == 0 || from <= h.hole {
		h.hole = 0
		stores = stores | LogStore
	}
	h.save(next, stores)
	if h.diskFaults != 0 {
		h.lastWrite().from = min(h.lastWrite().from, from)
	}
}

// joinsWrites reports whether the next save may join the last.
func (h *Host[M, E]) joinsWrites() bool {
	return h.isAtomic || h.isApplying || !h.splitsWrites && h.diskFaults&ReorderedWrites == 0 && !h.faults.sync.isSet()
}

// mayBeQuiet reports whether no fault could tell a save at an idle disk from a durable save.
func (h *Host[M, E]) mayBeQuiet() bool {
	return h.diskFaults&ReorderedWrites == 0 && !h.features.DurableMachine && !h.faults.sync.isSet() &&
		h.stale == 0 && h.saved.Damage == nil
}

// saveQuietly saves a change that raft-ref cannot see. At an idle disk it needs no step of its
// own: it becomes durable with the next write, or when something waits for it.
func (h *Host[M, E]) saveQuietly(next Disk[E], stores Store) {
	if len(h.writes) == 0 && h.mayBeQuiet() {
		h.saved = next
	} else {
		h.save(next, stores)
	}
}

// block lets the server wait for this number of writes.
func (h *Host[M, E]) block(writes int) {
	h.blocking = writes
	h.hasSynced = true
	for _, w := range h.writes[:writes] {
		w.lent = nil
	}
}

// closeWrite ends the last write, since something is going to wait for it.
func (h *Host[M, E]) closeWrite() {
	if h.isAtomic {
		panic(protocol.AdapterError("nothing can wait for the disk inside Atomically: move that call after it"))
	}
	h.isWriteOpen = false
	if len(h.writes) == 0 {
		h.durable = h.stored()
	}
}

func (h *Host[M, E]) checkToken(token any) {
	if _, hasDone := h.node.(Continuer); !hasDone && h.node != nil {
		panic(protocol.AdapterError("AfterSave and AfterApply need the node's method Done(token any)"))
	}
	if reflect.ValueOf(token).Kind() == reflect.Func {
		panic(protocol.AdapterError("a token is a function, which the kit cannot compare: pass its data instead"))
	}
}

// callAfter queues a callback behind this number of writes.
func (h *Host[M, E]) callAfter(writes int, c callback[M]) {
	queue := &h.callbacks
	if writes > h.blocking { // otherwise the node runs ahead, as after any Sync
		queue = &h.writes[writes-1].callbacks
	}
	*queue = append(*queue, c)
}

// completeWrite makes the oldest write durable, and releases the work that has waited for it.
func (h *Host[M, E]) completeWrite() {
	w := h.writes[0]
	h.writes = h.writes[1:]
	h.durable = w.disk
	h.blocking = max(h.blocking-1, 0)
	h.ordered = max(h.ordered-1, 0)
	for _, later := range h.writes {
		later.after = max(later.after-1, 0)
	}
	h.leaving, h.callbacks = append(h.leaving, w.messages...), append(h.callbacks, w.callbacks...)
	for _, lent := range w.lent {
		if now := h.lastOf(lent.entries); now != lent.last {
			h.Require(stableEntries.Name, false, "entry %d of term %d became entry %d of term %d",
				lent.last.Index, lent.last.Term, now.Index, now.Term)
		}
	}
}

// pause lets the work of the next events gather in one batch.
func (h *Host[M, E]) pause() {
	if h.hasSlowDisk && !h.isPaused() {
		h.writes = append(h.writes, &write[M, E]{disk: h.stored(), isPause: true, from: noEntry})
		h.isWriteOpen = false
	}
}

func (h *Host[M, E]) isPaused() bool { return len(h.writes) > 0 && h.lastWrite().isPause }

// reveal notes that the world learns of a leader's term or of a commit index, without waiting for
// any write but those of a Sync.
func (h *Host[M, E]) reveal(term, commit uint64) {
	synced := &h.durable
	if h.blocking > 0 {
		synced = &h.writes[h.blocking-1].disk
	}
	h.revealedCommit = max(h.revealedCommit, commit)
	h.hasRevealedTerm = h.hasRevealedTerm || term > synced.Term
	h.hasRevealedCommit = h.hasRevealedCommit || commit > synced.LastIndex()
}

// runsAhead reports whether a sole voter leads or commits in memory only, and has told nobody.
// raft-ref would take that for a commit, so the writes must complete within the step. If the
// library has let the commit out, the writes stay open, and a crash shows the loss.
func (h *Host[M, E]) runsAhead() bool {
	status := h.status()
	isElected := status.Term <= h.durable.Term && status.Vote == h.durable.Vote
	canBeShown := h.hasRevealedCommit || h.isStored(status.Commit) && (isElected || h.hasRevealedTerm)
	if status.Role != Leader || canBeShown {
		return false
	}
	return h.blocking > 0 || h.isSoleVoter() || h.lastMembers().IsSoleVoter(h.ID)
}

// isStored reports whether the disk holds the entries up to a commit index for good. A failed write
// may have left entries that its retry deletes first, so these count only once they are revealed.
func (h *Host[M, E]) isStored(commit uint64) bool {
	if commit > h.durable.LastIndex() {
		return false
	}
	if !h.hasError || commit <= h.shown.status.Commit {
		return true
	}
	deletes := func(w *write[M, E]) bool { return w.disk.LastIndex() < commit }
	return commit <= h.revealedCommit && !slices.ContainsFunc(h.writes, deletes)
}

// isSoleVoter reports whether the server is alone in the applied or the last saved configuration.
func (h *Host[M, E]) isSoleVoter() bool {
	return h.machine.Members.IsSoleVoter(h.ID) || h.saved.view.MembersAt(h.saved.LastIndex()).IsSoleVoter(h.ID)
}

var durableLeader = Promise{Name: "durable-leader", Source: "the paper, Figure 2, Persistent state", Harm: "minor",
	Text: "A sole voter reveals its term and its commits only once they are durable; a crash in between is not tried."}

// completeEarly completes a write within the step. No crash can then show what got out before it.
func (h *Host[M, E]) completeEarly() {
	isSilent := !h.hasRevealedTerm && !h.hasRevealedCommit
	h.Require(durableLeader.Name, isSilent || !h.hasSlowDisk, "it sends or applies before its write")
	h.hasRevealedTerm, h.hasRevealedCommit = false, false
	h.completeWrite()
}

// reportDisk returns the durable state and the outstanding writes. The work that a Batcher has
// not flushed counts as one more write.
func (h *Host[M, E]) reportDisk(status Status) *protocol.Disk {
	stored := func(d *Disk[E]) protocol.Stored { return d.view.Report(d.Term, d.Vote, h.hasMembership) }
	disk := &protocol.Disk{Durable: stored(&h.durable), Writes: make([]protocol.Write, 0, len(h.writes))}
	for _, w := range h.writes {
		disk.Writes = append(disk.Writes, protocol.Write{Durable: stored(&w.disk), Messages: reportAll(w.messages)})
	}
	if (len(h.writes) > 0 || h.awaitsApply()) && (len(h.unflushed) > 0 || h.hasUnflushedState()) {
		flushed := h.flushedLog().Report(status.Term, status.Vote, h.hasMembership)
		disk.Writes = append(disk.Writes, protocol.Write{Durable: flushed, Messages: reportAll(h.unflushed)})
	}
	return disk
}

// hasUnflushedState reports whether a Batcher has a term, a vote or a log that it has not saved.
func (h *Host[M, E]) hasUnflushedState() bool {
	if h.batcher == nil {
		return false
	}
	status := h.status()
	return status.Term != h.saved.Term || status.Vote != h.saved.Vote || !h.flushedLog().endsLike(h.saved.view)
}

// log returns the log as the library sees it.
func (h *Host[M, E]) log() LogView[E] {
	if h.stopped != nil {
		return h.stopped.log
	}
	if h.hasError && h.memoryLog != nil && h.node != nil {
		return h.logInMemory()
	}
	log := h.flushedLog()
	if h.lastIndex != nil && h.node != nil {
		h.inspect(func() { log = log.Truncated(h.lastIndex(h.node)) })
	}
	return log
}

// flushedLog returns the log that the disk will have once the library has handed out its work.
func (h *Host[M, E]) flushedLog() LogView[E] {
	log := h.saved.view
	if h.batcher == nil {
		return log
	}
	snapshot, entries, _ := h.unflushedWork()
	if snapshot != nil && snapshot.Index != log.base.Index {
		log = log.WithSnapshot(*snapshot)
	}
	// The library's unstable entries may all be saved already, and then add nothing.
	if len(entries) > 0 && log.base == h.saved.Base() {
		if last := h.lastOf(entries); last.Index == log.last && h.saved.Holds(last) {
			return log
		}
	}
	return log.WithEntries(entries)
}

func (h *Host[M, E]) lastMembers() Members {
	log := h.log()
	return log.MembersAt(log.last)
}
