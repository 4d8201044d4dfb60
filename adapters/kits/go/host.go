// This file has the Host: the storage, the network and the state machine of one server of a Raft
// library under test.
//
// An adapter's node wraps the library, and calls its Host whenever the library wants to save, send
// or apply. Nothing real happens: the Host queues the work, and the checker raft-ref decides when
// each write completes, each message arrives and each entry is applied. M and E are the library's
// types for a message and a log entry.

package kit

import (
	"fmt"
	"slices"

	"raftref/kit/protocol"
)

// Host is the world of one server. Call it with as few waits as the library's
// documentation allows: each wait that you add hides the bugs that it prevents.
//
// Each Save is a write of its own. Writes become durable at any later time, so a crash can come
// before and between them; in order, unless the library has [ReorderedWrites]. Send and Apply do not
// wait for them, except after Sync.
type Host[M, E any] struct {
	Settings
	*setup[M, E]
	lasting[E]
	volatile[M, E]
	out protocol.Outputs
	// isRunning is whether the library works on an event, so that its calls may fail.
	isRunning, isRestarting bool
	// commitAtCrash is the commit index that a failed start shows, so that the next may recover it.
	commitAtCrash uint64
}

// Disk returns all that the node has saved, durable or not. In Start, that is what the crash has
// left. It can serve as the library's storage, and must not be changed.
func (h *Host[M, E]) Disk() *Disk[E] { return &h.saved }

// Machine returns the state machine: its last applied entry, and the members as of that entry.
// After a restart, it is the disk's snapshot, unless it is durable.
func (h *Host[M, E]) Machine() Snapshot { return h.machine }

// Resume says, in Start, that a durable state machine has applied the entries up to index. The kit
// takes the index on trust; with Features.DurableMachine it knows better, and ignores the call.
func (h *Host[M, E]) Resume(index uint64) {
	if index <= h.machine.Index || h.features.DurableMachine {
		return
	}
	term, isKnown := h.saved.TermAt(index)
	if !isKnown {
		panic(fmt.Sprintf("the state machine has applied entry %d, but the log ends at %d", index, h.saved.LastIndex()))
	}
	h.advanceMachine(Snapshot{Index: index, Term: term, Members: h.saved.view.MembersAt(index)})
	if h.diskFaults != 0 {
		h.resumedAt = &index
	}
}

// IsNew reports, during Start, whether the server starts for the first time and with an empty disk.
func (h *Host[M, E]) IsNew() bool { return h.isNew }

// BootstrapVoters returns the first voters if the server is new and is among them, and else nil.
func (h *Host[M, E]) BootstrapVoters() []uint64 {
	if h.isNew && slices.Contains(h.cluster.Voters, h.ID) {
		return slices.Clone(h.cluster.Voters)
	}
	return nil
}

// JoinedAs returns whether the server was first added as a Voter or as a Learner. Like a file of
// settings, it stays the same after a promotion and a restart. It needs Features.StartsOnJoin.
func (h *Host[M, E]) JoinedAs() Suffrage { return h.joinedAs }

// SaveState writes the term, the vote and the commit index, which is 0 if the library stores none.
func (h *Host[M, E]) SaveState(term, vote, commit uint64) {
	next := h.saved
	next.Term, next.Vote, next.Commit = term, vote, commit
	// raft-ref sees the term and the vote, but not the stored commit index. After a failed sync has
	// dropped the state, the store is stale, and even the same values must be written again.
	isVisible := term != h.saved.Term || vote != h.saved.Vote || h.stale&StateStore != 0
	switch {
	case !isVisible && commit == h.saved.Commit || !h.admitsSave():
	case isVisible:
		h.save(next, StateStore)
	default:
		h.saveQuietly(next, StateStore)
	}
}

// SaveEntries writes consecutive entries in place of all entries from the first of them on. A
// crash may keep only some. The library must not change the slice until it is synced or durable.
func (h *Host[M, E]) SaveEntries(entries ...E) {
	h.saveEntries(entries, Disk[E].WithEntries)
}

// PutEntries is SaveEntries for a store of keys: it overwrites these entries, and keeps all later
// entries. Delete those with Truncate, where the library does.
func (h *Host[M, E]) PutEntries(entries ...E) {
	h.saveEntries(entries, func(d Disk[E], entries []E) Disk[E] {
		tail := d.entries[d.countBelow(h.lastOf(entries).Index+1):]
		return d.WithEntries(entries).WithEntries(tail)
	})
}

func (h *Host[M, E]) saveEntries(entries []E, with func(Disk[E], []E) Disk[E]) {
	if len(entries) == 0 || !h.admitsSave() {
		return
	}
	from := h.lastOf(entries[:1]).Index
	if damage := h.saved.Damage; damage != nil && damage.IsTorn && from == damage.Index {
		from++ // an append begins behind the torn record
	}
	// A TryWrite that fails halfway saves only the first half. With the setting split_writes, that
	// half gets a write of its own, so that a crash can keep it alone.
	isCut := h.attempt != nil && h.attempt.effect == partialEffect
	if half := entries[:len(entries)/2]; len(half) > 0 && (h.splitsWrites || isCut) && !h.saved.Holds(h.lastOf(half)) {
		h.saveLog(with(h.saved, half), 0, from)
	}
	if !isCut {
		h.saveLog(with(h.saved, entries), 0, from)
		w := h.lastWrite()
		// The slice is checked again when the write completes, to see if the library has changed
		// it.
		w.lent = append(w.lent, lentEntries[E]{entries, h.lastOf(entries)})
	}
}

// Truncate deletes the entries after index.
func (h *Host[M, E]) Truncate(index uint64) {
	// A hole (an entry that a failed sync has dropped) and a damaged record count as entries.
	hasMore := index < h.saved.LastIndex() || index < h.hole || h.saved.Damage != nil && index < h.saved.Damage.Index
	if hasMore && h.admitsSave() {
		h.saveLog(h.saved.Truncated(index), 0, index+1)
	}
}

// SaveSnapshot writes a leader's snapshot in place of the whole log; to keep the entries after it,
// use SaveCompaction. Also call Restore.
func (h *Host[M, E]) SaveSnapshot(snapshot Snapshot) {
	base := h.saved.Base()
	h.bases = []Snapshot{{Index: base.Index, Term: base.Term, Members: h.saved.view.MembersAt(base.Index)}, snapshot}
	if h.admitsSave() {
		h.saveLog(h.saved.WithSnapshot(snapshot), SnapshotStore, 1)
	}
}

// SaveCompaction writes a snapshot whose last entry is in the log, and discards the entries up to
// index. It raises the stored commit index to the snapshot. If the library takes two steps, first
// pass the index Disk().Base().Index, and then the snapshot Disk().Snapshot. That first step can also
// store a leader's snapshot before SaveSnapshot cuts the log.
func (h *Host[M, E]) SaveCompaction(snapshot Snapshot, index uint64) {
	if !is[Compactor](h.prototype) {
		panic(protocol.AdapterError("the library compacts its log: give the node the method Compact, which may be empty"))
	}
	if !h.admitsSave() {
		return
	}
	// The messages of this event are translated at its end, and may name discarded entries.
	if h.beforeCompaction == nil {
		before := h.saved.view
		h.beforeCompaction = &before
	}
	next := h.saved.Compacted(snapshot, index)
	stores := Store(0)
	cutsLog := next.Base() != h.saved.Base()
	if !cutsLog || snapshot.Index != h.saved.Snapshot.Index {
		stores |= SnapshotStore
	}
	if next.Commit != h.saved.Commit && h.stale&StateStore == 0 {
		stores |= StateStore
	}
	switch {
	case len(h.writes) == 0 && !h.isAtomic && h.mayBeQuiet() && (h.diskFaults == 0 || index <= snapshot.Index):
		h.saved, h.durable = next, next // a crash before this write equals a crash before the event
	case !cutsLog:
		h.save(next, stores)
	// Discarding the entry that a failed sync has dropped repairs the log.
	case h.hole > 0 && index >= h.hole:
		h.saveLog(next, stores, h.hole)
	default:
		h.saveLog(next, stores, noEntry)
	}
}

// SaveData replaces Disk.Data, which has what else the library stores. The value must not change.
func (h *Host[M, E]) SaveData(data any) {
	next := h.saved
	next.Data = data
	if h.admitsSave() {
		h.saveQuietly(next, DataStore)
	}
}

// Atomically makes one write of the saves in the function. Use it only if the library requires
// such a storage, or brings it.
func (h *Host[M, E]) Atomically(saves func()) {
	wasAtomic := h.isAtomic
	h.isAtomic = true
	saves()
	h.isAtomic = wasAtomic
	h.isWriteOpen = h.isWriteOpen && h.joinsWrites()
}

// Sync blocks the server until all writes are durable. The call returns at once, but later
// messages wait for the writes, and so does the next event. A crash meanwhile loses the messages.
func (h *Host[M, E]) Sync() {
	h.closeWrite()
	h.block(len(h.writes))
}

// Send sends messages now. The kit copies them. A message to the server itself is never lost.
func (h *Host[M, E]) Send(messages ...M) { h.sendAfter(h.blocking, messages) }

// SendAfterSave sends messages once the writes so far are durable. The server runs on meanwhile.
func (h *Host[M, E]) SendAfterSave(messages ...M) {
	if len(messages) > 0 {
		h.closeWrite()
		h.sendAfter(len(h.writes), messages)
	}
}

// AfterSave calls the node's Done once the writes so far are durable. The server runs on
// meanwhile. Without a Sync, that may take time even if nothing is written.
// The token is any value but a function.
func (h *Host[M, E]) AfterSave(token any) {
	h.checkToken(token)
	h.closeWrite()
	if len(h.writes) == 0 && h.callsBackLate && !h.hasSynced {
		h.writes = append(h.writes, &write[M, E]{disk: h.stored(), from: noEntry})
	}
	h.callAfter(len(h.writes), callback[M]{token: token})
}

// Apply passes committed entries, including no-ops and changes, to the apply thread, which may
// lag. The library must not change the slice until they are applied.
func (h *Host[M, E]) Apply(entries ...E) {
	if len(entries) > 0 {
		h.reveal(0, h.lastOf(entries).Index)
		h.tasks = append(h.tasks, task[E]{entries: entries, followsSync: h.blocking > 0})
		h.applyAtOnce()
	}
}

// Restore passes a leader's snapshot to the apply thread, which applies earlier entries first.
func (h *Host[M, E]) Restore(snapshot Snapshot) {
	if h.node == nil && h.features.DurableMachine {
		h.RestoreNow(snapshot)
		return
	}
	snapshot.Members = snapshot.Members.Sorted()
	h.tasks = append(h.tasks, task[E]{snapshot: &snapshot})
	h.applyAtOnce()
}

// RestoreNow loads a leader's snapshot on the caller's thread, so entries that wait for the apply
// thread are applied over it. Use it if neither the library nor its documentation orders the two
// threads. It does not call Restored.
func (h *Host[M, E]) RestoreNow(snapshot Snapshot) {
	snapshot.Members = snapshot.Members.Sorted()
	h.saveMachine(snapshot)
	h.advanceMachine(snapshot)
	if h.node != nil || !h.features.DurableMachine { // otherwise it resumes there
		h.out.Restored = &Position{Index: snapshot.Index, Term: snapshot.Term}
	}
}

// WaitForApply returns when the apply thread has done all the work that Apply and Restore have
// given it. If the library always waits, set Features.AppliesAtOnce instead.
func (h *Host[M, E]) WaitForApply() {
	for len(h.tasks) > 0 {
		h.applyNext()
	}
}

// AfterApply calls the node's Done once the apply thread has done its work so far.
func (h *Host[M, E]) AfterApply(token any) {
	h.checkToken(token)
	if len(h.tasks) == 0 {
		h.callAfter(0, callback[M]{token: token})
		return
	}
	last := &h.tasks[len(h.tasks)-1]
	last.tokens = append(last.tokens, token)
}

// ReadReady lets the kit answer a read once the entries up to index are applied. If the library
// answers the read itself, pass Machine().Index, so that the kit adds no wait.
func (h *Host[M, E]) ReadReady(id, index uint64) { h.reads.Confirm(id, index) }

// ReadFailed ends a read that the library has refused.
func (h *Host[M, E]) ReadFailed(id uint64) { h.reads.Drop(id) }

// Answer reports what the library has told the client of a command, such as a late refusal.
// Without Features.OwnAnswers, the kit answers "committed" when the command's entry is applied, and a
// pass needs allow_untested = ["answers"] in raft-ref.toml.
func (h *Host[M, E]) Answer(answer Answer) {
	if answer.Outcome == Committed {
		h.reveal(0, answer.Index)
	}
	h.out.Answers = append(h.out.Answers, answer)
}

// Race marks a point at which another thread may compact the log. With
// Features.ConcurrentCompaction, call it first in each method by which the library reads the log.
func (h *Host[M, E]) Race() {
	if h.race == 0 || !h.mayRace || h.machine.Index <= h.saved.Base().Index {
		return
	}
	h.race--
	if h.race == 0 {
		h.compact(h.machine.Index)
	}
}

// Require reports that the promise of this name is broken, unless the condition holds.
func (h *Host[M, E]) Require(promise string, condition bool, format string, arguments ...any) {
	if !condition {
		details := fmt.Sprintf(format, arguments...)
		h.out.Broken = append(h.out.Broken, protocol.BrokenPromise{Promise: promise, Details: details})
	}
}
