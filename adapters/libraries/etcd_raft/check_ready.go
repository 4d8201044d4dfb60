// This file checks what the documentation of etcd's Raft library promises about Ready, the work
// that it hands to the application.
//
// A server is a node with such an application, as the checker raft-ref drives it. Its monitor has
// what earlier Readys have told the application, and current has the node's real state. require
// reports a broken promise to raft-ref. get reads a protobuf field in any version of the library.

package main

import (
	"hash/crc32"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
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
		"A Ready does not change while the application works on it, nor do the entries of a message that may still be sent.")
	writesOnce = promise("writes-once", "log_unstable.go, unstable.offsetInProgress",
		"An entry is handed out for writing only once, unless another has replaced it.")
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
	status := &s.current
	told := &s.monitor
	hard := status.hardState
	hasHard := !raft.IsEmptyHardState(ready.HardState)
	hasSnapshot := !raft.IsEmptySnap(ready.Snapshot)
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
	if hard.term != told.hard.term { // the entries may be an earlier leader's
		told.handedOut = Position{}
	} else if len(ready.Entries) > 0 {
		first := get(ready.Entries[0].Index)
		last := ready.Entries[len(ready.Entries)-1]
		s.require(writesOnce, first > told.handedOut.Index || s.termAt(told.handedOut.Index) != told.handedOut.Term,
			"entry %d is handed out again", first)
		told.handedOut = Position{Index: get(last.Index), Term: get(last.Term)}
	}
	s.checkSharing(ready)
	told.soft = status.SoftState
	told.hard = hard
	if len(ready.CommittedEntries) > 0 {
		s.checkCommitted(ready.CommittedEntries)
	}
}

// checkSharing checks the entries whose memory the node shares with the application.
func (s *server) checkSharing(ready raft.Ready) {
	told := &s.monitor
	s.require(readyIsStable, checksum(told.lastSent) == told.lastSentSum, "an entry of an earlier append was replaced")
	s.checkClipped(ready.CommittedEntries)
	for _, m := range ready.Messages {
		if get(m.Type) == pb.MsgApp && len(m.Entries) > 0 {
			s.checkClipped(m.Entries)
			told.lastSent = m.Entries[len(m.Entries)-1:]
			told.lastSentSum = checksum(told.lastSent)
		}
	}
}

// checkClipped checks that appending to some entries would not overwrite the unstable log.
func (s *server) checkClipped(entries []pbEntry) {
	// Only a slice with spare capacity can. isBefore36 marks the library's versions before 3.6.
	if count := len(entries); 0 < count && count < cap(entries) && !isBefore36 {
		_, later := split(s.unstable().entries, lastIndex(entries))
		s.require(ownedEntries, len(later) == 0 || &later[0] != &entries[:count+1][count],
			"an append to the entries of a Ready overwrites entry %d", lastIndex(entries)+1)
	}
}

func (s *server) checkCommitted(entries []pbEntry) {
	limit := s.config.MaxCommittedSizePerReady
	size := encodedSize(entries)
	applying := uint64(0)
	// That is the library's default.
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
	status := &s.current
	told := &s.monitor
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

// readyChecksum returns a sum that changes if the node reuses the lists of a Ready, which may be nil.
// It leaves out Entries.
func readyChecksum(ready *raft.Ready) (sum uint64) {
	if ready == nil {
		return 0
	}
	for _, m := range ready.Messages {
		sum = 31*sum + uint64(get(m.Type))<<56 + get(m.To)<<48 + get(m.Term)<<32 + get(m.Commit)<<16 + get(m.Index) + checksum(m.Entries)
	}
	for _, read := range ready.ReadStates {
		sum = 31*sum + read.Index + uint64(crc32.ChecksumIEEE(read.RequestCtx))
	}
	return sum + checksum(ready.CommittedEntries)
}
