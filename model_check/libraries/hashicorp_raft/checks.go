// This file checks the safety rules of Raft that messages alone do not reveal: it compares what a
// server sends, commits and reports with what its disk holds. It is part of the harness, the
// program that runs a cluster of hashicorp/raft under random faults in virtual time.
//
// The simulated transport, stores and state machine call these checks under the global lock mu. A
// violation goes to report, with the id of the rule, a stable key and a description. A life is one
// server from a start to its next crash.

package main

import (
	"encoding/json"
	"time"

	"github.com/hashicorp/raft"
)

// claims holds what a server has said about itself since its start.
type claims struct {
	commitIndex uint64
	commitIn    map[uint64]uint64 // its last commit index in each term
	transfers   map[uint64]bool   // the terms in which its RequestVote claimed a leadership transfer
	saysItLeads bool              // the last value on its LeaderCh
}

// An observation is the state of a server at the moment when a request arrives.
type observation struct {
	time   time.Time
	end    position
	leader raft.ServerID
	isIdle bool // none of its goroutines is paused
	term   uint64
}

func (node *life) observe() observation {
	_, leader := node.raft.LeaderWithID()
	return observation{time.Now(), node.disk.end(), leader, node.delayed == 0, node.disk.numbers[termKey]}
}

// checkSent checks an outgoing request against the sender's log, commit index, stored term and
// membership.
func (node *life) checkSent(sent *exchange) {
	if tip := node.tips[sent.term]; sent.method == appendEntries || sent.isSnapshot {
		if sent.last.term > sent.term || tip != nil && !(tip.extends(sent.last) && tip.extends(sent.previous)) {
			node.report("APPEND-TRUTHFUL", "sends-from-other-log", "sends %v in term %d, in which its log was another", sent.last, sent.term)
		}
	}
	if request, isAppend := sent.request.(*raft.AppendEntriesRequest); isAppend {
		if claimed, known := request.LeaderCommitIndex, node.commitIn[sent.term]; claimed > known {
			node.report("APPEND-COMMIT", "sends-later-commit", "sends commit index %d in a request of term %d, in which it has committed only index %d",
				claimed, sent.term, known)
		}
	}
	if sent.method == timeoutNow {
		node.checkTarget(sent.to)
	}
	if !sent.isVote || node.raft == nil {
		return
	}
	if sent.isTransfer {
		if node.transfers[sent.term] = true; len(node.transfers) > node.timeoutNows {
			node.report("LEASE-TRANSFER", "false-transfer", "calls its election in term %d a transfer, without a TimeoutNow for it", sent.term)
		}
	}
	if term, isStored := node.disk.numbers[termKey]; isStored && term < sent.term && sent.method == requestVote {
		node.report("VOTE-REQUEST-DURABLE", "asks-before-term-stored", "asks for votes in term %d, but has stored term %d", sent.term, term)
	}
	isCurrent := node.raft.State() == raft.Candidate && sent.last == node.disk.end()
	if _, index := node.disk.members(); isCurrent && node.timeoutNows == 0 && !node.isVoter() && index <= node.raft.CommitIndex() {
		node.report("CAMPAIGN-MEMBER", "non-voter-stands", "starts an election, although it is no voter")
	}
}

// checkTarget checks that the target of a TimeoutNow has the leader's whole log. It skips runs with
// pauses, in which a transfer may time out before its TimeoutNow is sent.
func (node *life) checkTarget(server int) {
	isCurrent := node.raft.State() == raft.Leader && node.answers[server].term == node.raft.CurrentTerm()
	// The library takes a server that it has just added to be up to date.
	_, changed := node.disk.members()
	end, isPrompt := node.disk.end(), !node.hasPauses && !node.hasStalls
	if end.index > changed && isPrompt && isCurrent && !node.disks[server].holds(end) {
		node.report("TRANSFER-TARGET", "target-behind", "sends TimeoutNow to server %d, which lacks %v", server, end)
	}
}

// checkAccepted checks a reply that grants a vote, or acknowledges entries or a snapshot: the
// server must have stored what it acknowledges.
func (node *life) checkAccepted(sent *exchange, before observation) {
	if sent.isVote {
		node.checkGranted(sent, before)
		return
	}
	if sent.isSnapshot && sent.term < before.term { // the recorded messages show this only for entries
		node.reportSymptom("SNAPSHOT-SOURCE", "stale-snapshot", "earlier term", "installs a snapshot of term %d in term %d", sent.term, before.term)
	}
	switch term, isStored := node.disk.numbers[termKey]; {
	case !isStored || term > sent.term: // a later leader may have changed its log since the reply
	case term < sent.term:
		node.report("ACK-DURABLE", "accepts-before-term-stored", "accepts a request of term %d, but has stored term %d", sent.term, term)
	case !node.disk.holds(sent.previous):
		node.report("FOLLOWER-PREV-MATCH", "previous-entry-not-held", "accepts entries after %v, which it does not hold", sent.previous)
	case !node.disk.holds(sent.last):
		node.report("ACK-DURABLE", "acknowledges-before-stored", "acknowledges %v, which it has not stored", sent.last)
	case sent.isSnapshot:
		node.checkInstalled(sent.last)
	}
}

// checkGranted checks a granted vote or pre-vote. A vote's term must be stored, the candidate's log
// must be up to date, and the voter must not be following another leader.
func (node *life) checkGranted(sent *exchange, before observation) {
	upToDate, contact, vote := "VOTE-UP-TO-DATE", "CONTACT-VOTE", "vote"
	if sent.method == requestPreVote {
		upToDate, contact, vote = "PREVOTE-UP-TO-DATE", "PREVOTE-CONTACT", "pre-vote"
	} else if term, isStored := node.disk.numbers[termKey]; isStored && term < sent.term {
		node.report("VOTE-DURABLE", "votes-before-term-stored", "votes in term %d, but has stored term %d", sent.term, term)
	}
	if sent.method == requestVote {
		node.grants[grant{sent.term, node.server, sent.from}] = true
	}
	// With an entry of that term, it only repeats its vote for the winner.
	if end := node.disk.end(); end == before.end && end.isAhead(sent.last) && end.term < sent.term {
		node.report(upToDate, "grants-to-older-log", "grants a "+vote+" to a log that ends at %v; its own ends at %v", sent.last, end)
	}
	isAtOnce := before.isIdle && before.time.Equal(time.Now())
	if isAtOnce && !sent.isTransfer && before.leader != "" && before.leader != idOf(sent.from) {
		node.report(contact, "grants-in-contact", "grants a "+vote+" while it is in contact with leader %v", before.leader)
	}
}

// checkTerm checks a term that is about to be stored: it must not fall, and a follower must not
// invent it.
func (node *life) checkTerm(term uint64) {
	if stored := node.disk.numbers[termKey]; term < stored {
		node.report("MonotonicTerm", "stores-lower-term", "stores term %d after term %d", term, stored)
	}
	if term > node.highestTerm && node.raft != nil && node.raft.State() == raft.Follower {
		node.report("TERM-ADOPT", "term-without-election", "enters term %d as a follower, although no election has begun it", term)
	}
	node.highestTerm = max(node.highestTerm, term)
}

// checkStored checks an entry that is about to be stored. A known entry must equal the other
// copies. A new entry is registered, and must extend the log of a legitimate leader.
func (node *life) checkStored(log *raft.Log) {
	pos := positionOf(log)
	if old := (position{pos.index, node.disk.log[pos.index].Term}); old != pos {
		node.checkDeleted(old)
	}
	if known := node.created[pos]; known != nil {
		if node.raft != nil && !node.received[pos] {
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
	if node.raft != nil {
		node.checkLeader(added)
	}
	if node.raft == nil || log.Type != raft.LogConfiguration {
		return
	}
	if noteCondition("membership change"); len(learnersOf(added.members)) > 0 {
		noteCondition("learner")
	}
	switch commit := node.raft.CommitIndex(); {
	case asJSON(votersOf(added.members)) == asJSON(votersOf(previous.members)):
	case commit < added.termFrom:
		node.report("MEMBERS-OWN-TERM", "change-before-own-commit", "changes the voters at %v before it has committed an entry of its term", pos)
	case commit < previous.membersIndex:
		node.report("MEMBERS-ONE", "change-before-last-commit", "changes the voters at %v before it has committed the change at index %d", pos, previous.membersIndex)
	}
}

// checkLeader checks that the server that has created an entry is the only leader of its term, was
// elected by a majority, and has all committed entries.
func (node *life) checkLeader(added *entry) {
	leader, isKnown := node.creators[added.term]
	hasVoted := func(server int) bool {
		return server == node.server || node.grants[grant{added.term, server, node.server}]
	}
	switch last := node.committed[len(node.committed)-1]; {
	case isKnown && leader != node.server:
		node.report("ElectionSafety", "second-leader-appends", "creates %v as leader, but server %d leads that term", added.position, leader)
	case !isKnown && node.ownVote < added.term && node.isVoter():
		node.report("VOTE-REQUEST-DURABLE", "leads-before-vote-stored", "leads term %d, but has not stored its own vote", added.term)
	case !isKnown && !isMajority(added.previous.members, hasVoted):
		node.report("ELECT-QUORUM", "leads-without-majority", "leads term %d without the votes of a majority", added.term)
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
	if lost != nil && pos.index > node.disk.base().index && node.disk.numbers[termKey] >= lost.committedBy {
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
	case applied != nil && applied.previous.lastCommand != after:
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
	last := node.commit(pos)
	if last == nil {
		return
	}
	node.classifySnapshot(pos, taken.isLocal)
	if inside.Index != last.lastCommand {
		node.report("SNAPSHOT-APPLIED", "snapshot-last-command", "stores a snapshot up to %v whose last command is that at index %d", pos, inside.Index)
	}
	if members := describe(taken.meta.Configuration); members != describe(last.members) {
		node.report("SNAPSHOT-MEMBERS", "snapshot-members", "stores a snapshot up to %v with %v; the log has %v", pos, members, describe(last.members))
	}
}

// classifySnapshot notes the cases of Figure 13 in which a snapshot does not just extend the log.
func (node *life) classifySnapshot(pos position, isLocal bool) {
	end := node.created[node.disk.end()]
	if pos.index < node.disk.base().index || !isLocal && end != nil && end.position != pos && end.extends(pos) {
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
		if log, isHeld := d.log[index]; isHeld && node.committedAt(positionOf(&log)) == nil {
			return positionOf(&log), true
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
	last := node.created[position{d.last, d.log[d.last].Term}]
	return last != nil && last.index >= d.base().index && !last.extends(d.base())
}

// checkCommit checks a change of the commit index: it must not fall, and must name a stored entry.
// Unlike checkApplied, it also covers the entries that no state machine gets.
func (node *life) checkCommit() {
	if node.raft == nil {
		return
	}
	before, index := node.commitIndex, node.raft.CommitIndex()
	node.commitIndex, node.commitIn[node.raft.CurrentTerm()] = index, index
	if index < before {
		node.report("COMMIT-MONOTONIC", "commit-falls", "lowers its commit index from %d to %d", before, index)
	} else if index > before && index > node.disk.base().index {
		if log, isHeld := node.disk.log[index]; isHeld {
			node.checkQuorum(positionOf(&log))
			node.commit(positionOf(&log))
		} else {
			node.report("COMMIT-CONFIRMED", "commits-missing-entry", "commits index %d, which it does not hold", index)
		}
	}
}

// checkQuorum checks that a majority has stored an entry that a leader commits. A majority of the
// previous configuration also counts, since the leader may have appended a change after counting.
func (node *life) checkQuorum(pos position) {
	last := node.created[node.disk.end()]
	if last == nil || node.raft.State() != raft.Leader {
		return
	}
	change := last
	for change.index > last.membersIndex {
		change = change.previous
	}
	holds := func(server int) bool { return node.disks[server].holds(pos) }
	if !isMajority(last.members, holds) && (change.previous == nil || !isMajority(change.previous.members, holds)) {
		node.report("COMMIT-QUORUM", "commits-without-majority", "commits %v, which no majority has stored", pos)
	}
}

// checkLeaderCh checks that the last value on LeaderCh agrees with the role. The server must be
// idle.
func (node *life) checkLeaderCh() {
	select {
	case node.saysItLeads = <-node.raft.LeaderCh():
	default:
	}
	if state := node.raft.State(); node.saysItLeads != (state == raft.Leader) && !node.hasFastPath {
		node.report("ClientRedirection", "leader-channel", "is %v, but its LeaderCh has last said %v", state, node.saysItLeads)
	}
}

// checkMembers checks that the server uses the latest configuration on its disk, and does not lead
// after committing its own removal. The server must be idle.
func (node *life) checkMembers() {
	stored, index := node.disk.members()
	if reported := describe(node.members()); reported != describe(stored) {
		node.report("MEMBERS-LATEST", "reported-members", "reports %v, but its log has %v", reported, describe(stored))
	} else if node.raft.State() == raft.Leader && !node.isVoter() && index <= node.raft.CommitIndex() {
		node.report("REMOVED-LEADER", "removed-leader-stays", "still leads, although it has committed the loss of its vote at index %d", index)
	}
}
