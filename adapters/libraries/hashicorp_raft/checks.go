// This file checks a simulated cluster of hashicorp/raft (main.go) against those rules of Raft that
// neither the messages nor the steps of one server reveal: those that compare servers, span several
// writes, or concern a request that was made some time before it is sent.
//
// The simulated transport, stores and state machine call these checks on a life, which is one
// server from a start to its next crash, under the global lock mu. They compare with created and
// committed, the record of all entries of the run. A violation goes to report, with the id of the
// rule, a stable key and a description. noteCondition marks a circumstance that tells known bugs
// apart.

package main

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// claims holds what a server has said about itself since its start.
type claims struct {
	commitIndex uint64
	commitIn    map[uint64]uint64 // its last commit index in each term
	transfers   map[uint64]bool   // the terms in which its RequestVote claimed a leadership transfer
	// handsOverUntil is the earliest time at which the transfer of its last TimeoutNow may time out.
	// strayTransferAt is when it has last answered a transfer that had no target.
	handsOverUntil, strayTransferAt time.Time
	namedTargets                    []int // those that LeadershipTransferToServer has named
}

// checkSent checks an outgoing request against the log and the commit index that its sender had in
// the request's term.
func (node *life) checkSent(sent *exchange) {
	// tip is the last entry that the leader of that term has created, and so the end of its log.
	if tip := node.tips[sent.term]; sent.method == appendEntries || sent.isSnapshot {
		if sent.last.term > sent.term || tip != nil && !(tip.extends(sent.last) && tip.extends(sent.previous)) {
			node.report("APPEND-TRUTHFUL", "sends-from-other-log", "sends %v in term %d, in which its log was another", sent.last, sent.term)
		}
	}
	if request, isAppend := sent.request.(*raft.AppendEntriesRequest); isAppend {
		previous := sent.previous
		for _, log := range request.Entries {
			if known := node.created[positionOf(log)]; known != nil && (known.command != commandOf(log) || known.previous.position != previous) {
				node.report("APPEND-TRUTHFUL", "sends-from-other-log", "sends %v in term %d, in which its log was another", known.position, sent.term)
			}
			previous = positionOf(log)
		}
		if claimed, known := request.LeaderCommitIndex, node.commitIn[sent.term]; claimed > known {
			node.report("APPEND-COMMIT", "sends-later-commit", "sends commit index %d in a request of term %d, in which it has committed only index %d",
				claimed, sent.term, known)
		}
	}
	if sent.isTransfer {
		node.transfers[sent.term] = true
		if len(node.transfers) > node.timeoutNows {
			node.report("LEASE-TRANSFER", "false-transfer", "calls its election in term %d a transfer, without a TimeoutNow for it", sent.term)
		}
	}
}

// checkTarget checks that the target of a TimeoutNow has the leader's whole log, and is a voter
// unless the application has chosen it.
func (node *life) checkTarget(server int) {
	oldest := slices.IndexFunc(node.calls, func(call *openCall) bool { return call.name == "LeadershipTransfer" })
	if node.role != raft.Leader || oldest < 0 || node.calls[oldest].began.Before(node.roleSince) {
		return // the transfer has ended while its routine was paused
	}
	node.handsOverUntil = node.calls[oldest].began.Add(node.lowest.ElectionTimeout)
	members, changed := node.disk.members()
	switch end := node.disk.end(); {
	case statusOf(server, members) != voter && !slices.Contains(node.namedTargets, server):
		node.reportTransfer("target-no-voter", "sends TimeoutNow to server %d, which is no voter", server)
	case node.disks[server].holds(end):
	// All that the target lacks may be due to its addition, which is the leader's last entry.
	case end.index == changed && node.created[end] != nil && statusOf(server, node.created[end].previous.members) == absent:
		node.reportSymptom("TRANSFER-TARGET", "new-target-behind", "new member", "sends TimeoutNow to server %d, which it has just added, and which lacks %v", server, end)
	default:
		node.reportTransfer("target-behind", "sends TimeoutNow to server %d, which lacks %v", server, end)
	}
}

// reportTransfer reports a breach of TRANSFER-TARGET, under a key of its own if another transfer
// has failed during this one.
func (node *life) reportTransfer(key, format string, values ...any) {
	if time.Since(node.strayTransferAt) <= node.highest.ElectionTimeout {
		node.reportSymptom("TRANSFER-TARGET", "overlapping-transfers", "overlapping transfers", format, values...)
	} else {
		node.report("TRANSFER-TARGET", key, format, values...)
	}
}

// checkTerm checks that a term that is about to be stored does not fall.
func (node *life) checkTerm(term uint64) {
	if stored := node.disk.numbers[termKey]; term < stored {
		node.report("MonotonicTerm", "stores-lower-term", "stores term %d after term %d", term, stored)
	}
	node.highestTerm = max(node.highestTerm, term)
}

// checkStored checks an entry that is about to be stored. A known entry must equal the other
// copies. A new entry is registered, and must extend the log of a legitimate leader.
func (node *life) checkStored(log *raft.Log) {
	pos := positionOf(log)
	if old := (position{pos.index, node.disk.termAt(pos.index)}); old != pos {
		node.checkDeleted(old)
	}
	if known := node.created[pos]; known != nil {
		// No request has brought it this entry, so it has created the entry too.
		if pos.index > 1 && !node.received[pos] {
			node.checkLeader(known)
		}
		if known.command != commandOf(log) {
			node.report("LogMatching", "stores-different-entry", "stores an entry at %v, where another server has stored a different one", pos)
		}
		return
	}
	added := node.create(log)
	previous := added.previous
	if previous.index+1 != pos.index {
		node.report("LEADER-APPEND-ONLY", "appends-out-of-order", "appends %v to a log that ends at %v", pos, previous.position)
	}
	if pos.index == 1 { // it is bootstrapped
		return
	}
	node.checkLeader(added)
	if added.term == previous.term && time.Now().Before(node.handsOverUntil) {
		node.reportTransfer("entry-after-timeout-now", "appends %v after its TimeoutNow, before the transfer has timed out", pos)
	}
	if added.membersIndex == pos.index {
		noteCondition("membership change")
		if len(learnersOf(added.members)) > 0 {
			noteCondition("learner")
		}
	}
}

// checkLeader checks that the server that has created an entry is the only leader of its term, has
// stored its own vote, and has all committed entries.
func (node *life) checkLeader(added *entry) {
	leader, isKnown := node.creators[added.term]
	switch last := node.committed[len(node.committed)-1]; {
	case isKnown && leader != node.server:
		node.report("ElectionSafety", "second-leader-appends", "creates %v as leader, but server %d leads that term", added.position, leader)
	case !isKnown && node.ownVote < added.term && statusOf(node.server, added.previous.members) == voter:
		node.report("VOTE-REQUEST-DURABLE", "leads-before-vote-stored", "leads term %d, but has not stored its own vote", added.term)
	// The entry was committed in committedBy at the latest, so any later leader must have it.
	case !isKnown && added.term > last.committedBy && !added.extends(last.position):
		node.report("LeaderCompleteness", "leads-without-committed", "leads term %d without %v, which is committed", added.term, last.position)
	}
	if !isKnown {
		node.creators[added.term] = node.server
	}
}

// checkDeleted reports the deletion of a committed entry that no snapshot covers. It exempts a
// server whose term is earlier than the commit, since a leader of that term may still replace the
// entry there (Figure 8).
func (node *life) checkDeleted(pos position) {
	lost := node.committedAt(pos)
	covers := func(s *snapshot) bool { return s.meta.Index >= pos.index }
	if lost != nil && !slices.ContainsFunc(node.disk.snapshots, covers) && node.disk.numbers[termKey] >= lost.committedBy {
		node.report("COMMIT-STABLE", "deletes-committed", "deletes %v, which is committed and in none of its snapshots", pos)
	}
}

// checkApplied checks that the state machine gets the committed commands in order. after is the
// index of the last command that it has applied.
func (node *life) checkApplied(log *raft.Log, after uint64) {
	applied := node.commit(positionOf(log))
	switch {
	case log.Type != raft.LogCommand:
		node.report("StateMachineOrder", "applies-non-command", "applies %v, which is no command", positionOf(log))
	case applied != nil && applied.command != commandOf(log):
		node.report("StateMachineSafety", "applies-other-command", "applies a command at %v that is not the stored one", positionOf(log))
	case applied != nil && applied.previous.lastCommand != after:
		if after < applied.previous.lastCommand {
			node.noteSkip()
		}
		node.report("StateMachineOrder", "applies-out-of-order", "applies the command at index %d after that at index %d", log.Index, after)
	}
	node.noteApplied(string(log.Data))
}

// checkSnapshot checks that a snapshot has the last command and the members of the committed log up
// to its index.
func (node *life) checkSnapshot(taken *snapshot) {
	pos := position{taken.meta.Index, taken.meta.Term}
	var inside state
	if err := json.Unmarshal(taken.data, &inside); err != nil {
		node.report("SNAPSHOT-SOURCE", "invented-snapshot", "stores a snapshot that no state machine has written")
		return
	}
	// The known race stores an old state. It does not explain a new state with too low an index.
	if inside.Index <= pos.index && pos.index < node.disk.base().index {
		noteCondition("outdated snapshot")
	}
	last := node.commit(pos)
	if last == nil {
		return
	}
	node.classifySnapshot(pos, taken.isLocal)
	if inside.Index != last.lastCommand {
		node.noteSkip()
		node.report("SNAPSHOT-APPLIED", "snapshot-last-command", "stores a snapshot up to %v whose last command is that at index %d", pos, inside.Index)
	}
	if members := describe(taken.meta.Configuration); members != describe(last.members) {
		node.report("SNAPSHOT-MEMBERS", "snapshot-members", "stores a snapshot up to %v with %v; the log has %v", pos, members, describe(last.members))
	} else if index := taken.meta.ConfigurationIndex; index != last.membersIndex {
		node.report("SNAPSHOT-MEMBERS", "snapshot-members-index", "stores a snapshot up to %v with the configuration of index %d, instead of %d", pos, index, last.membersIndex)
	}
}

// classifySnapshot notes the cases of Figure 13 in which a snapshot does not just extend the log.
func (node *life) classifySnapshot(pos position, isLocal bool) {
	end := node.created[node.disk.end()]
	if !isLocal && end != nil && end.position != pos && end.extends(pos) {
		noteCondition("outdated snapshot")
	}
	_, isFound := node.lastConflictWith(pos)
	if !isLocal && (isFound || end != nil && end.index > pos.index && !end.extends(pos)) {
		noteCondition("conflicting snapshot")
	}
}

// lastConflictWith returns the last stored entry up to a snapshot's index that is not in the
// committed log.
func (node *life) lastConflictWith(base position) (_ position, isFound bool) {
	d := node.disk
	for index := min(d.last, base.index); index >= max(d.first, 1); index-- {
		if log, isHeld := d.log[index]; isHeld && node.committedAt(positionOf(log)) == nil {
			return positionOf(log), true
		}
	}
	return position{}, false
}

// checkInstalled checks that a server has discarded the entries that conflict with a snapshot that
// it acknowledges.
func (node *life) checkInstalled(base position) {
	switch kept, isFound := node.lastConflictWith(base); {
	case node.committedAt(base) == nil:
	case node.conflictsWithSnapshot():
		node.report("SNAPSHOT-KEEPS", "keeps-conflicting-log", "installs a snapshot up to %v, but keeps a conflicting log up to %v", base, node.disk.end())
	case isFound && kept.index < base.index:
		node.report("SNAPSHOT-KEEPS", "keeps-uncommitted-prefix", "installs a snapshot up to %v, but keeps the uncommitted %v below it", base, kept)
	}
}

// conflictsWithSnapshot reports whether the server's log reaches the index of its snapshot, but
// does not extend that snapshot.
func (node *life) conflictsWithSnapshot() bool {
	d := node.disk
	last := node.created[position{d.last, d.termAt(d.last)}]
	return !node.isRewritten && last != nil && last.index >= d.base().index && !last.extends(d.base())
}

// checkCommit compares the entry at a new commit index with those that other servers have committed.
// Unlike checkApplied, it also covers the entries that no state machine gets.
func (node *life) checkCommit(index uint64) {
	if log := node.disk.log[index]; log != nil && index > node.commitIndex && index > node.disk.base().index {
		node.commit(positionOf(log))
	}
	node.commitIndex = index
	node.commitIn[node.term] = max(index, node.commitIn[node.term])
}

// checkRemoved checks that an idle server, whose last configuration is at index, does not lead after
// committing the loss of its vote.
func (node *life) checkRemoved(members raft.Configuration, index uint64) {
	if node.role == raft.Leader && statusOf(node.server, members) != voter && index <= node.commitIndex {
		node.report("REMOVED-LEADER", "removed-leader-stays", "still leads, although it has committed the loss of its vote at index %d", index)
	}
}
