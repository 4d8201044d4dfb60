// This file is one server of the library under test, as raft-ref sees it. It carries out each of
// raft-ref's events, such as a timeout or a delivery, on the adapter's node, and then reports the
// server's state. The Host's state is split into what survives a crash and what does not.
//
// A Host is the server's simulated environment, and the node is the adapter's wrapper around the
// library.

package kit

import (
	"fmt"
	"slices"

	"raftref/kit/protocol"
)

// lasting is the state of a host that survives a crash.
type lasting[E any] struct {
	durable    Disk[E]
	readsBegun uint64
	// learners has a bit for each server that is known to have joined as a learner. It travels with
	// the messages, and stands for the operator's knowledge.
	learners              uint64
	joinedAs              Suffrage
	isRemoved, isShutDown bool
	faults                faults
}

// recovery is the part of the volatile state that concerns faults of the disk.
type recovery[E any] struct {
	// hasError is whether a call has failed since the start; errors counts those of this event.
	hasError bool
	errors   int
	attempt  *attempt
	// stale has the stores in which the disk will never hold what was saved. The log differs from
	// the index hole on.
	stale Store
	hole  uint64
	// bases has the bases of the log before and after the last SaveSnapshot. Memory may have either.
	bases []Snapshot
	// shown is the memory before this event, and stopped is that at the stop, or nil.
	shown                       memory[E]
	stopped                     *memory[E]
	isStopping, hasRefusedStart bool
	// revealedCommit is the highest commit index that the library has applied, answered or sent.
	revealedCommit uint64
	// resumedAt is what the state machine held at the restart, until it moves on.
	resumedAt *uint64
}

// volatile is the state of a host that a crash loses.
type volatile[M, E any] struct {
	// node is nil during Start, and until a server with Features.StartsOnJoin has joined.
	node    Node[M]
	batcher Batcher[M, E]
	isNew   bool

	saved  Disk[E]
	writes []*write[M, E]
	// blocking counts the oldest writes, for which a Sync waits.
	blocking int
	// ordered counts the oldest writes, which a Barrier puts before all later writes.
	ordered int
	// hasSynced is whether the node has called Sync in this event.
	hasSynced bool
	// isWriteOpen is whether the next save joins the last write.
	isWriteOpen, isAtomic bool
	// isApplying is whether saves join the write of a durable state machine.
	isApplying bool
	// These are whether a term or a commit has got out before its write; see runsAhead.
	hasRevealedTerm, hasRevealedCommit bool
	callbacks                          []callback[M]

	// made and leaving are the messages of this event. unflushed are those still in the library.
	made, leaving, unflushed []*outgoing[E]
	beforeCompaction         *LogView[E]
	// snapshotsTo has the peers about whose snapshot the library awaits a report.
	snapshotsTo []uint64

	machine Snapshot
	tasks   []task[E]
	// race counts down the calls of Race until a compaction.
	race    uint64
	mayRace bool

	clients []client
	reads   Reads
	rounds  rounds
	recovery[E]
}

// server implements protocol.Server, whose methods are not for nodes.
type server[M, E any] struct {
	*Host[M, E]
	// repeatFailure is set if the library has panicked in its first work; see newServer.
	repeatFailure func()
}

// Handle processes one event.
func (s server[M, E]) Handle(event protocol.Event) (out protocol.Outputs) {
	h := s.Host
	if h.resumedAt != nil && *h.resumedAt != h.machine.Index {
		h.resumedAt = nil
	}
	switch custom := h.customEventOf(event); {
	case s.repeatFailure != nil:
		s.repeatFailure()
	// A server that has not joined yet ignores all events until its first message.
	case h.node == nil && h.stopped == nil && event.Type != "deliver":
	case event.Type == "restart":
		h.restart()
	case custom != nil && custom.Like == "restart":
		custom.run(h, event)
		h.restart()
	// The event changes only the disk's health, and so needs no running node.
	case custom != nil && custom.isOutside:
		custom.run(h, event)
	case h.stopped != nil:
		if event.Type == "persist" && len(h.writes) > 0 {
			h.completeWrite()
		}
	case !h.isShutDown:
		h.mayRace = true
		h.untilStop(func() {
			h.watchTimer(event, func() {
				h.dispatch(event)
				h.settle()
			})
		})
	}
	h.finishEvent()
	out, h.out = h.out, protocol.Outputs{}
	return out
}

func (h *Host[M, E]) dispatch(event protocol.Event) {
	switch event.Type {
	case "persist":
		h.persist()
		return
	case "apply_turn":
		for h.applyIsBlocked() {
			h.completeWrite()
		}
		h.takeApplyTurn()
		return
	}
	// Any other event reaches the node only after its Sync has returned.
	for h.blocking > 0 {
		h.completeWrite()
	}
	switch event.Type {
	case "deliver":
		h.deliver(event.From, event.Payload)
	case "propose":
		h.propose(event.Command)
	case "read":
		h.read(event.Read)
	case "change":
		h.change(Members(event.Members))
	case "transfer":
		h.node.(Transferrer).Transfer(event.Target)
	case "compact":
		h.compact(event.Index)
	case "election_timeout":
		h.timeout(ElectionTimer)
	case "contact_lost":
		h.timeout(ContactTimer)
	case "heartbeat_timeout":
		h.timeout(HeartbeatTimer)
	case "quorum_check", "transfer_timeout":
		h.timeout(LeaderTimer)
	case "custom":
		h.customEventOf(event).run(h, event)
	}
	if h.flushesLate && !h.isShutDown && h.hasUnflushedState() {
		h.pause()
	}
}

// persist completes the oldest write. A node without a write waits for its apply thread instead.
func (h *Host[M, E]) persist() {
	if len(h.writes) > 0 {
		h.completeWrite()
		if h.blocking > 0 && h.runsAhead() {
			// The leader was not ahead before this write, so the write has undone an earlier one.
			h.hasRevealedCommit = true
		}
	} else {
		h.WaitForApply()
		for range h.backlog() {
			h.takeApplyTurn()
		}
	}
}

func (h *Host[M, E]) timeout(timer Timer) {
	if timer == ElectionTimer && h.hasError && h.leads() && h.shownStatus().Role == Candidate {
		timer = HeartbeatTimer // raft-ref sees a candidate, and would never fire the leader's timer
	}
	// Only a leader has these two timers, and it has no others.
	if h.leads() != (timer == HeartbeatTimer || timer == LeaderTimer) {
		return
	}
	h.node.Timeout(timer)
	if timer == HeartbeatTimer {
		h.reportSnapshots()
	}
}

// reportSnapshots ends the wait for all snapshots. Either report is valid, since a snapshot that
// was sent in full may still be lost.
func (h *Host[M, E]) reportSnapshots() {
	for _, peer := range slices.Clone(h.snapshotsTo) {
		h.reportSnapshot(peer, h.ID%2 == 0)
	}
}

const (
	// maxIdleCalls is the number of calls in a row without progress that count as a livelock.
	maxIdleCalls = 50_000
	// maxUnflushed is the number of messages at which a batch ends, so that bursts stay cheap.
	maxUnflushed = 64
)

var neverRests = fmt.Sprint("the server never comes to rest: it still has work after ", maxIdleCalls, " calls")

// settle does all work that need not wait for the events "persist" and "apply_turn".
func (h *Host[M, E]) settle() {
	// Each turn does the most urgent work. A slow disk or apply thread is left to its own events,
	// unless too many messages have gathered, or a sole voter leads or commits in memory only.
	flusher, canFlush := h.node.(Flusher)
	for idle := 0; idle < maxIdleCalls; idle++ {
		applied := h.machine.Index
		switch {
		case len(h.callbacks) > 0:
			next := h.callbacks[0]
			h.callbacks = h.callbacks[1:]
			if next.message != nil {
				h.node.Step(h.ID, *next.message)
			} else {
				h.node.(Continuer).Done(next.token)
			}
		case len(h.writes) > 0 && !h.hasSlowDisk:
			h.completeWrite()
		case !h.hasSlowApply && h.backlog() > 0:
			h.takeApplyTurn()
		case h.queued != nil && len(h.tasks) > 0: // from Start, where it could not be applied at once
			h.applyNext()
		case canFlush && !h.isPaused() && flusher.Flush():
		case len(h.writes) > 0 && len(h.unflushed) > maxUnflushed:
			h.completeWrite()
		case len(h.writes) > 0 && h.runsAhead():
			h.completeEarly()
		case !h.hasSlowDisk && h.awaitsApply() && h.hasUnflushedWork(): // raft-ref sees no disk to wait for
			h.applyNext()
		default:
			return
		}
		if h.machine.Index > applied {
			idle = 0
		}
	}
	panic(neverRests)
}

func (h *Host[M, E]) hasUnflushedWork() bool {
	if h.batcher == nil {
		return false
	}
	_, _, messages := h.unflushedWork()
	return len(messages) > 0 || h.hasUnflushedState()
}

// finishEvent collects the outputs of an event.
func (h *Host[M, E]) finishEvent() {
	h.mayRace, h.isWriteOpen, h.hasSynced = false, false, false
	if len(h.writes) == 0 && !h.hasError {
		h.hasRevealedTerm, h.hasRevealedCommit = false, false
	}
	h.errors = 0
	h.trackTerm()
	h.finishMessages()
	h.out.ReadReady = h.reads.Answer(h.machine.Index)
}

// withoutRaces runs a call of the kit's own, during which Race does nothing.
func (h *Host[M, E]) withoutRaces(call func()) {
	mayRace := h.mayRace
	h.mayRace = false
	call()
	h.mayRace = mayRace
}

// inspect runs a call by which the kit looks at the node. No fault strikes during it.
func (h *Host[M, E]) inspect(call func()) {
	isRunning := h.isRunning
	h.isRunning = false
	h.withoutRaces(call)
	h.isRunning = isRunning
}

func (h *Host[M, E]) status() (status Status) {
	if h.stopped != nil {
		return h.stopped.status
	}
	if h.node == nil {
		return Status{Term: h.saved.Term, Commit: h.saved.Commit}
	}
	h.inspect(func() { status = h.node.Status() })
	return status
}

func (h *Host[M, E]) unflushedWork() (snapshot *Snapshot, entries []E, messages []M) {
	h.inspect(func() { snapshot, entries, messages = h.batcher.Unflushed() })
	return snapshot, entries, messages
}

func (h *Host[M, E]) leads() bool { return h.status().Role == Leader }

var roleNames = [...]string{Follower: "follower", Candidate: "candidate", Leader: "leader", PreCandidate: "pre_candidate"}

// State returns the state in the protocol's form.
func (s server[M, E]) State() protocol.State {
	h := s.Host
	status := h.shownStatus()
	state := protocol.State{Stored: h.shownLog().Report(status.Term, status.Vote, h.hasMembership),
		Role: roleNames[status.Role], CommitIndex: status.Commit, ShutDown: h.isShutDown || h.stopped != nil, SkipsPreVote: h.skipsPreVote,
		DiskError: h.hasError, FaultArmed: h.faults.isArmed(), DamagedFrom: h.faults.damagedFrom, ResumedAt: h.resumedAt}
	state.Due, state.Offered = h.listedEvents()
	if h.showsDisk() {
		state.Disk = h.reportDisk(status)
	}
	if h.hasSlowApply {
		backlog := h.backlog()
		state.Backlog = &backlog
	}
	if is[Reader](h.prototype) {
		state.Reads = &protocol.Reads{Pending: h.reads.Numbers(), Round: h.rounds.begun}
	}
	if is[Transferrer](h.prototype) {
		state.Transferee = new(protocol.OptionalID)
		if h.node != nil {
			*state.Transferee = protocol.OptionalID(h.node.(Transferrer).Transferee())
		}
	}
	if h.hasMembership && is[MembersReporter](h.prototype) {
		state.Members = h.members().Sorted().reported()
	}
	return state
}

// members returns the members by which the library counts its quorums, as far as it shows them.
func (h *Host[M, E]) members() Members {
	if h.stopped != nil {
		return h.stopped.members
	}
	if node, isReporter := h.node.(MembersReporter); isReporter {
		return node.Members()
	}
	return h.machine.Members
}

// notCompared has the kit's fields that the State covers, or that have no influence.
var notCompared = []string{"volatile.batcher", "volatile.unflushed", "write.messages", "Disk.used", "Disk.view",
	"recovery.bases", "recovery.shown", "recovery.stopped", "recovery.errors", "recovery.revealedCommit"}

// Fingerprint returns an encoding of the node and the host.
func (s server[M, E]) Fingerprint() string {
	return s.fingerprinter.Of(&s.lasting, &s.volatile, len(s.out.Applied), len(s.out.Messages))
}
