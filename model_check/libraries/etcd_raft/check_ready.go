// This file checks what etcd's Raft library promises about Ready, the work that it hands to the
// application. promises.go reports a broken promise to raft-ref.

package main

import (
	"go.etcd.io/raft/v3"
)

var (
	readyEnds = declare(Promise{Name: "ready-ends", Harm: "progress", Source: "rawnode.go, RawNode.Ready and Advance",
		Text: "A node that gets no input runs out of work."})
	hasReady = promise("has-ready", "rawnode.go, RawNode.HasReady and Ready",
		"A Ready is offered exactly if there is work for the application.")
	readyStates = promise("ready-states", "node.go, Ready.SoftState and HardState",
		"A Ready has the current SoftState and HardState if they have changed, and otherwise none.")
	mustSync = promise("must-sync", "node.go, Ready.MustSync; rawnode.go, MustSync",
		"MustSync is set for new entries, a new term or a new vote, and not for a commit index or messages alone.")
	maxCommitted = promise("max-committed-size-per-ready", "raft.go, Config.MaxCommittedSizePerReady",
		"The committed entries that are being applied exceed MaxCommittedSizePerReady by at most a single entry.")
	committedAreStored = promise("committed-are-stored", "node.go, Ready.CommittedEntries",
		"With AsyncStorageWrites, committed entries are handed out only after they are stored.")
	readyIsStable = promise("ready-is-stable", "node.go, Ready",
		"The entries of a Ready do not change while the application writes them.")
	releasesEntries = promise("releases-entries", "log_unstable.go, unstable",
		"Once all writes are acknowledged, the node keeps no unstable entries or snapshot.")
	appliedIndex = promise("applied-index", "log.go, raftLog.applied",
		"Status.Applied is the last index that the application has acknowledged as applied.")
	readStates = promise("read-states", "node.go, Node.ReadIndex",
		"A ReadState has the context of a ReadIndex at the same server.")
)

// checkReady checks a Ready that was just taken. It may look empty if the node had responses to itself.
func (s *server) checkReady(ready raft.Ready, hadResponses bool) {
	s.refreshView()
	status, told := &s.current, &s.monitor
	hard, hasHard, hasSnapshot := status.hardState, !raft.IsEmptyHardState(ready.HardState), !raft.IsEmptySnap(ready.Snapshot)
	items := len(ready.Entries) + len(ready.CommittedEntries) + len(ready.Messages) + len(ready.ReadStates)
	s.require(hasReady, ready.SoftState != nil || hasHard || hasSnapshot || items > 0 || hadResponses, "a Ready is empty")
	if (ready.SoftState != nil) != (status.SoftState != told.soft) || ready.SoftState != nil && *ready.SoftState != status.SoftState {
		s.require(readyStates, false, "the SoftState was %v, is %v, and is given as %v", told.soft, status.SoftState, ready.SoftState)
	}
	if hasHard != (hard != told.hard) || hasHard && hardStateOf(ready.HardState) != hard {
		s.require(readyStates, false, "the HardState was %+v and is %+v, which the Ready does not reflect", told.hard, hard)
	}
	needsSync := len(ready.Entries) > 0 || hard.term != told.hard.term || hard.vote != told.hard.vote
	s.require(mustSync, ready.MustSync == needsSync || ready.MustSync && hasSnapshot, "MustSync is %t, not %t", ready.MustSync, needsSync)
	told.soft, told.hard = status.SoftState, hard
	if len(ready.CommittedEntries) > 0 {
		s.checkCommitted(ready.CommittedEntries)
	}
}

func (s *server) checkCommitted(entries []pbEntry) {
	limit, size, applying := s.config.MaxCommittedSizePerReady, encodedSize(entries), uint64(0)
	if limit == 0 {
		limit = s.config.MaxSizePerMsg
	}
	if s.isAsync {
		applying = s.monitor.applying
		s.monitor.applying += size
		last := entries[len(entries)-1]
		term, _ := s.storage.Term(get(last.Index))
		s.require(committedAreStored, term == get(last.Term), "entry %d is not stored", get(last.Index))
	}
	s.require(maxCommitted, applying+size <= limit || len(entries) == 1 && applying < max(limit, 1),
		"%d entries of %d bytes are added to %d bytes, and the limit is %d", len(entries), size, applying, limit)
}

// noteApplied records that the node is about to learn of applied entries.
func (m *monitor) noteApplied(entries []pbEntry) {
	if len(entries) > 0 {
		m.applied = max(m.applied, lastIndex(entries))
		m.proposed -= min(m.proposed, dataSize(entries))
		m.applying -= min(m.applying, encodedSize(entries))
	}
}

// checkIdle checks a node that offers no Ready.
func (s *server) checkIdle() {
	status, told := &s.current, &s.monitor
	hard := status.hardState
	s.require(appliedIndex, status.applied == told.applied, "Status.Applied is %d, not %d", status.applied, told.applied)
	s.require(hasReady, status.SoftState == told.soft && hard == told.hard, "a new state is not handed out")
	s.require(hasReady, len(s.unsent())+len(s.unsentResponses())+len(s.unreturnedReads()) == 0,
		"messages or read states are not handed out")
	if len(s.writes) == 0 {
		s.require(releasesEntries, s.unstable().isEmpty(), "%d entries or a snapshot are left", len(s.unstable().entries))
		s.require(hasReady, len(s.applyQueue) > 0 || s.machine.applied >= hard.commit,
			"the committed entry %d is not handed out", hard.commit)
	}
}

// checksum returns a sum that changes if entries are replaced by others.
func checksum(entries []pbEntry) (sum uint64) {
	for _, entry := range entries {
		sum += get(entry.Term)<<20 + get(entry.Index)
	}
	return sum
}
