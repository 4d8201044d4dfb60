package main

import (
	"encoding/json"
	"time"

	"github.com/hashicorp/raft"
)

// The checks compare what a server says with what its disk holds. All are called under mu.

// claims are what a life has said of itself.
type claims struct {
	commitIndex uint64
	commitIn    map[uint64]uint64 // its last commit index in each term
	transfers   map[uint64]bool   // the terms of its elections that it calls transfers
	saysItLeads bool              // by LeaderCh
}

// An observation is a server at the moment when a request arrives.
type observation struct {
	time   time.Time
	end    position
	leader raft.ServerID
	isIdle bool
	term   uint64
}

func (own *life) observe() observation {
	_, leader := own.raft.LeaderWithID()
	return observation{time.Now(), own.disk.end(), leader, own.delayed == 0, own.disk.numbers[termKey]}
}

func (own *life) checkSent(sent *exchange) {
	if tip := own.tips[sent.term]; sent.method == appendEntries || sent.isSnapshot {
		if sent.last.term > sent.term || tip != nil && !(tip.follows(sent.last) && tip.follows(sent.previous)) {
			own.report("APPEND-TRUTHFUL", "sends-from-other-log", "sends %v in term %d, in which its log was another", sent.last, sent.term)
		}
	}
	if request, isAppend := sent.request.(*raft.AppendEntriesRequest); isAppend {
		if claimed, known := request.LeaderCommitIndex, own.commitIn[sent.term]; claimed > known {
			own.report("APPEND-COMMIT", "sends-later-commit", "sends commit index %d in a request of term %d, in which it has committed only index %d",
				claimed, sent.term, known)
		}
	}
	if sent.method == timeoutNow {
		own.checkTarget(sent.to)
	}
	if !sent.isVote || own.raft == nil {
		return
	}
	if sent.isTransfer {
		if own.transfers[sent.term] = true; len(own.transfers) > own.timeoutNows {
			own.report("LEASE-TRANSFER", "false-transfer", "calls its election in term %d a transfer, without a TimeoutNow for it", sent.term)
		}
	}
	if term, isStored := own.disk.numbers[termKey]; isStored && term < sent.term && sent.method == requestVote {
		own.report("VOTE-REQUEST-DURABLE", "asks-before-term-stored", "asks for votes in term %d, but has stored term %d", sent.term, term)
	}
	isCurrent := own.raft.State() == raft.Candidate && sent.last == own.disk.end()
	if _, index := own.disk.members(); isCurrent && own.timeoutNows == 0 && !own.isVoter() && index <= own.raft.CommitIndex() {
		own.report("CAMPAIGN-MEMBER", "non-voter-stands", "starts an election, although it is no voter")
	}
}

// checkTarget leaves out runs with pauses, in which a transfer may time out before its TimeoutNow.
func (own *life) checkTarget(server int) {
	isCurrent := own.raft.State() == raft.Leader && own.answers[server].term == own.raft.CurrentTerm()
	// The library takes a server that it has just added to be up to date.
	_, changed := own.disk.members()
	end, isPrompt := own.disk.end(), !own.hasPauses && !own.hasStalls
	if end.index > changed && isPrompt && isCurrent && !own.disks[server].holds(end) {
		own.report("TRANSFER-TARGET", "target-behind", "sends TimeoutNow to server %d, which lacks %v", server, end)
	}
}

// checkAccepted follows a reply that grants a vote, or acknowledges entries or a snapshot.
func (own *life) checkAccepted(sent *exchange, before observation) {
	if sent.isVote {
		own.checkGranted(sent, before)
		return
	}
	if sent.isSnapshot && sent.term < before.term { // the wire shows this only for entries
		own.diagnose("SNAPSHOT-SOURCE", "stale-snapshot", "earlier term", "installs a snapshot of term %d in term %d", sent.term, before.term)
	}
	switch term, isStored := own.disk.numbers[termKey]; {
	case !isStored || term > sent.term: // a later leader may have changed its log since the reply
	case term < sent.term:
		own.report("ACK-DURABLE", "accepts-before-term-stored", "accepts a request of term %d, but has stored term %d", sent.term, term)
	case !own.disk.holds(sent.previous):
		own.report("FOLLOWER-PREV-MATCH", "previous-entry-not-held", "accepts entries after %v, which it does not hold", sent.previous)
	case !own.disk.holds(sent.last):
		own.report("ACK-DURABLE", "acknowledges-before-stored", "acknowledges %v, which it has not stored", sent.last)
	case sent.isSnapshot:
		own.checkInstalled(sent.last)
	}
}

func (own *life) checkGranted(sent *exchange, before observation) {
	upToDate, contact, vote := "VOTE-UP-TO-DATE", "CONTACT-VOTE", "vote"
	if sent.method == requestPreVote {
		upToDate, contact, vote = "PREVOTE-UP-TO-DATE", "PREVOTE-CONTACT", "pre-vote"
	} else if term, isStored := own.disk.numbers[termKey]; isStored && term < sent.term {
		own.report("VOTE-DURABLE", "votes-before-term-stored", "votes in term %d, but has stored term %d", sent.term, term)
	}
	if sent.method == requestVote {
		own.grants[grant{sent.term, own.server, sent.from}] = true
	}
	// With an entry of that term, it only repeats its vote for the winner.
	if end := own.disk.end(); end == before.end && end.isAhead(sent.last) && end.term < sent.term {
		own.report(upToDate, "grants-to-older-log", "grants a "+vote+" to a log that ends at %v; its own ends at %v", sent.last, end)
	}
	isAtOnce := before.isIdle && before.time.Equal(time.Now())
	if isAtOnce && !sent.isTransfer && before.leader != "" && before.leader != idOf(sent.from) {
		own.report(contact, "grants-in-contact", "grants a "+vote+" while it is in contact with leader %v", before.leader)
	}
}

func (own *life) checkTerm(term uint64) {
	if stored := own.disk.numbers[termKey]; term < stored {
		own.report("MonotonicTerm", "stores-lower-term", "stores term %d after term %d", term, stored)
	}
	if term > own.highestTerm && own.raft != nil && own.raft.State() == raft.Follower {
		own.report("TERM-ADOPT", "term-without-election", "enters term %d as a follower, although no election has begun it", term)
	}
	own.highestTerm = max(own.highestTerm, term)
}

func (own *life) checkStored(log *raft.Log) {
	at := positionOf(log)
	if old := (position{at.index, own.disk.log[at.index].Term}); old != at {
		own.checkDeleted(old)
	}
	if known := own.created[at]; known != nil {
		if own.raft != nil && !own.received[at] {
			own.checkLeader(known)
		}
		if known.command != commandOf(log) {
			own.report("LogMatching", "stores-different-entry", "stores an entry at %v, where another server has stored a different one", at)
		}
		return
	}
	added := own.create(log)
	previous := added.previous
	if previous.index+1 != at.index {
		own.report("LEADER-APPEND-ONLY", "appends-out-of-order", "appends %v to a log that ends at %v", at, previous.position)
	}
	if own.raft != nil {
		own.checkLeader(added)
	}
	if own.raft == nil || log.Type != raft.LogConfiguration {
		return
	}
	if meet("membership change"); len(learnersOf(added.members)) > 0 {
		meet("learner")
	}
	switch commit := own.raft.CommitIndex(); {
	case asJSON(votersOf(added.members)) == asJSON(votersOf(previous.members)):
	case commit < added.termFrom:
		own.report("MEMBERS-OWN-TERM", "change-before-own-commit", "changes the voters at %v before it has committed an entry of its term", at)
	case commit < previous.membersIndex:
		own.report("MEMBERS-ONE", "change-before-last-commit", "changes the voters at %v before it has committed the change at index %d", at, previous.membersIndex)
	}
}

// checkLeader is given an entry that the server has created.
func (own *life) checkLeader(added *entry) {
	leader, isKnown := own.creators[added.term]
	hasVoted := func(each int) bool { return each == own.server || own.grants[grant{added.term, each, own.server}] }
	switch last := own.committed[len(own.committed)-1]; {
	case isKnown && leader != own.server:
		own.report("ElectionSafety", "second-leader-appends", "creates %v as leader, but server %d leads that term", added.position, leader)
	case !isKnown && own.ownVote < added.term && own.isVoter():
		own.report("VOTE-REQUEST-DURABLE", "leads-before-vote-stored", "leads term %d, but has not stored its own vote", added.term)
	case !isKnown && !isMajority(added.previous.members, hasVoted):
		own.report("ELECT-QUORUM", "leads-without-majority", "leads term %d without the votes of a majority", added.term)
	case !isKnown && added.term > last.committedBy && !added.follows(last.position):
		own.report("LeaderCompleteness", "leads-without-committed", "leads term %d without %v, which is committed", added.term, last.position)
	}
	if !isKnown {
		own.creators[added.term] = own.server
	}
}

// checkDeleted allows for a leader of an earlier term, which may still replace the entry (Figure 8).
func (own *life) checkDeleted(at position) {
	lost := own.committedAt(at)
	if lost != nil && at.index > own.disk.base().index && own.disk.numbers[termKey] >= lost.committedBy {
		own.report("COMMIT-STABLE", "deletes-committed", "deletes %v, which is committed and in none of its snapshots", at)
	}
}

// checkApplied is given the index of the last command in the state machine.
func (own *life) checkApplied(log *raft.Log, after uint64) {
	applied := own.commit(positionOf(log))
	switch {
	case log.Type != raft.LogCommand:
		own.report("StateMachineOrder", "applies-non-command", "applies %v, which is no command", positionOf(log))
	case applied != nil && applied.previous.lastCommand != after:
		own.report("StateMachineOrder", "applies-out-of-order", "applies the command at index %d after that at index %d", log.Index, after)
	}
	own.noteApplied(string(log.Data))
}

func (own *life) checkSnapshot(taken *snapshot) {
	at := position{taken.meta.Index, taken.meta.Term}
	var inside state
	if err := json.Unmarshal(taken.data, &inside); err != nil {
		own.report("SNAPSHOT-SOURCE", "invented-snapshot", "stores a snapshot that no state machine has written")
		return
	}
	last := own.commit(at)
	if last == nil {
		return
	}
	own.classifySnapshot(at, taken.isLocal)
	if inside.Index != last.lastCommand {
		own.report("SNAPSHOT-APPLIED", "snapshot-last-command", "stores a snapshot up to %v whose last command is that at index %d", at, inside.Index)
	}
	if members := describe(taken.meta.Configuration); members != describe(last.members) {
		own.report("SNAPSHOT-MEMBERS", "snapshot-members", "stores a snapshot up to %v with %v; the log has %v", at, members, describe(last.members))
	}
}

// classifySnapshot notes the cases of Figure 13 in which a snapshot does not just extend the log.
func (own *life) classifySnapshot(at position, isLocal bool) {
	end := own.created[own.disk.end()]
	if at.index < own.disk.base().index || !isLocal && end != nil && end.position != at && end.follows(at) {
		meet("outdated snapshot")
	}
	_, isFound := own.replacedBy(at)
	if !isLocal && (isFound || end != nil && end.index > at.index && !end.follows(at)) {
		meet("conflicting snapshot")
	}
}

// replacedBy finds its last entry that conflicts with a snapshot.
func (own *life) replacedBy(base position) (_ position, isFound bool) {
	d := own.disk
	for index := min(d.last, base.index); index >= max(d.first, 1); index-- {
		if log, isHeld := d.log[index]; isHeld && own.committedAt(positionOf(&log)) == nil {
			return positionOf(&log), true
		}
	}
	return position{}, false
}

// checkInstalled follows the reply to a snapshot.
func (own *life) checkInstalled(base position) {
	switch kept, isFound := own.replacedBy(base); {
	case own.committedAt(base) == nil:
	case own.conflictsWithSnapshot():
		own.report("SNAPSHOT-KEEPS", "keeps-conflicting-log", "installs a snapshot up to %v, but keeps a conflicting log up to %v", base, own.disk.end())
	case isFound && kept.index < base.index:
		own.report("SNAPSHOT-KEEPS", "keeps-uncommitted-prefix", "installs a snapshot up to %v, but keeps the uncommitted %v below it", base, kept)
	}
}

// conflictsWithSnapshot says whether its log reaches its snapshot's index with other entries.
func (own *life) conflictsWithSnapshot() bool {
	d := own.disk
	last := own.created[position{d.last, d.log[d.last].Term}]
	return last != nil && last.index >= d.base().index && !last.follows(d.base())
}

// checkCommit also covers the entries that no state machine gets.
func (own *life) checkCommit() {
	if own.raft == nil {
		return
	}
	before, index := own.commitIndex, own.raft.CommitIndex()
	own.commitIndex, own.commitIn[own.raft.CurrentTerm()] = index, index
	if index < before {
		own.report("COMMIT-MONOTONIC", "commit-falls", "lowers its commit index from %d to %d", before, index)
	} else if index > before && index > own.disk.base().index {
		if log, isHeld := own.disk.log[index]; isHeld {
			own.checkQuorum(positionOf(&log))
			own.commit(positionOf(&log))
		} else {
			own.report("COMMIT-CONFIRMED", "commits-missing-entry", "commits index %d, which it does not hold", index)
		}
	}
}

// checkQuorum allows for a leader that has appended a configuration since it counted.
func (own *life) checkQuorum(at position) {
	last := own.created[own.disk.end()]
	if last == nil || own.raft.State() != raft.Leader {
		return
	}
	change := last
	for change.index > last.membersIndex {
		change = change.previous
	}
	holds := func(each int) bool { return own.disks[each].holds(at) }
	if !isMajority(last.members, holds) && (change.previous == nil || !isMajority(change.previous.members, holds)) {
		own.report("COMMIT-QUORUM", "commits-without-majority", "commits %v, which no majority has stored", at)
	}
}

// checkLeaderCh is for a server between two steps.
func (own *life) checkLeaderCh() {
	select {
	case own.saysItLeads = <-own.raft.LeaderCh():
	default:
	}
	if state := own.raft.State(); own.saysItLeads != (state == raft.Leader) && !own.hasFastPath {
		own.report("ClientRedirection", "leader-channel", "is %v, but its LeaderCh has last said %v", state, own.saysItLeads)
	}
}

// checkMembers is for a server between two steps.
func (own *life) checkMembers() {
	stored, index := own.disk.members()
	if reported := describe(own.members()); reported != describe(stored) {
		own.report("MEMBERS-LATEST", "reported-members", "reports %v, but its log has %v", reported, describe(stored))
	} else if own.raft.State() == raft.Leader && !own.isVoter() && index <= own.raft.CommitIndex() {
		own.report("REMOVED-LEADER", "removed-leader-stays", "still leads, although it has committed the loss of its vote at index %d", index)
	}
}
