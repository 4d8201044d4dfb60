// This file records the steps of each server in a simulated cluster of hashicorp/raft (main.go). A
// step is an input, the state after it, and any reply. The checker raft-ref compares each with the
// rules of its specification of Raft. A life is one server from a start to its next crash.
//
// The harness observes a server whenever the library calls it. All that the main loop does for one
// request is one step, and so is any other change between two observations. Term, vote and log are
// read from the disk, so a reply that precedes its write breaks a rule. Messages have the kinds and
// fields of raft_ref.messages.

package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

const nobody = -1

// A view is the observed state of a server.
type view struct {
	term, commit uint64
	vote         int
	role         string // as the specification names it
	hasLeader    bool
	logVersion   int
}

// stepRecord is what the steps of a life have shown so far.
type stepRecord struct {
	shown      view
	shownBase  position
	shownTerms []uint64        // of the entries after shownBase
	repeated   map[string]bool // the steps that have changed nothing, which are recorded once
	// termSources has, by term, the last reply or fast heartbeat that can have told the server of it.
	termSources map[uint64]string
	leaderOf    map[uint64]int // by term: the sender of its entries, heartbeats and snapshots
	timeoutNow  string         // the TimeoutNow that has made it a candidate, if any
}

// observe looks at the server, and records what has happened since the last time. The caller holds
// mu.
func (node *life) observe() {
	if node.raft == nil || node.isDown {
		return
	}
	before := node.role
	node.role, node.term = node.raft.State(), node.raft.CurrentTerm()
	node.isStopping = node.isStopping || node.role == raft.Shutdown
	if len(node.leftovers) > 0 { // it may have looked for them
		node.adoptLeftovers(node.raft.LastIndex())
	}
	node.followRequests()
	node.checkCommit(node.raft.CommitIndex())
	if node.role != before {
		node.noteRole(before)
	} else if node.role == raft.Follower && latest(node.roleSince, node.calmSince).Before(time.Now()) {
		node.leftTerm = node.term
	}
}

// view returns the present state.
func (node *life) view() view {
	d, before := node.disk, node.shown
	address, _ := node.raft.LeaderWithID()
	now := view{d.numbers[termKey], node.raft.CommitIndex(), nobody, "follower", address != "", d.version}
	// A vote takes two writes, so one for another server is read only at the end of a request.
	if node.handling == nil && d.vote() == node.server {
		now.vote = node.server
	} else if now.term == before.term {
		now.vote = before.vote
	}
	_, isLed := node.leaderOf[now.term]
	switch role := node.raft.State(); {
	case role == raft.Leader:
		now.role = "leader"
	case role != raft.Candidate:
	case isLed && now.hasLeader: // it acts as a follower, and cannot win this term
		noteCondition("candidate with a leader")
	// The library's state Candidate includes the pre-vote. The election begins with the new term.
	case now.term > before.term && node.handling == nil || now.term == before.term && before.role == "candidate":
		now.role = "candidate"
	default:
		now.role = "pre_candidate"
	}
	return now
}

// recordStart records the state in which a life begins.
func (node *life) recordStart() {
	now := node.view()
	now.vote = node.disk.vote()
	// No disk has that version, so the step has the whole log.
	node.shown.logVersion = -1
	node.recordStep(fmt.Sprintf(`"event":"start","skips_pre_vote":%t`, node.config.PreVoteDisabled || node.isOld()), now)
}

// recordChange records any change that no request in the main loop explains.
func (node *life) recordChange() {
	now := node.view()
	event := `"event":"other"`
	if now == node.shown {
		return
	}
	// A later term needs a cause: a TimeoutNow, a timeout, or a message that has told of it.
	switch source := node.termSources[now.term]; {
	case now.term <= node.shown.term:
	case now.role == "candidate" && node.timeoutNow != "":
		// Without a vote, it would start no further election either, but for that request.
		event = `"received":` + node.timeoutNow
		if node.isVoter() {
			node.timeoutNow = ""
		}
	case now.role == "candidate":
		event = `"event":"timeout"`
	case source != "":
		event = `"received":` + source
	}
	node.recordStep(event, now)
}

// recordSoFar ends the current step early, before a crash or a write by another goroutine.
func (node *life) recordSoFar() {
	if node.raft == nil {
		return
	}
	if node.handling == nil {
		node.recordChange()
	} else if now := node.view(); now != node.shown {
		node.recordStep(`"received":`+node.handling.asRequest(), now)
	}
}

// recordAnswer records the step in which the server has handled a request.
func (node *life) recordAnswer(request *delivery, response raft.RPCResponse) {
	now := node.view()
	event := `"received":` + request.asRequest()
	if request.isVote {
		now.vote = node.disk.vote()
	}
	// After an error of its store, a server may refuse what it would otherwise have to grant.
	_, isAccepted := outcomeOf(response)
	isExcused := !isAccepted && node.failures > request.failures
	if text, _ := request.asReply(response); text != "" && !request.isOvertaken && !isExcused {
		event += `,"sent":` + text
	}
	node.recordStep(event, now)
}

// recordReply records the arrival of a reply, if it may count towards a quorum.
func (node *life) recordReply(sent *exchange, got reply) {
	if term, _ := outcomeOf(got.RPCResponse); sent.method == heartbeat && term <= node.term {
		return
	}
	text, term := sent.asReply(got.RPCResponse)
	if text != "" && term > node.term {
		node.termSources[term] = text
	}
	if got.isAccepted && sent.method != heartbeat && term == sent.term {
		node.recordStep(`"received":`+text, node.shown)
	}
}

// recordStep writes a step, whose event and messages are given as JSON fields.
func (node *life) recordStep(event string, now view) {
	before := node.shown
	if node.isStopping || node.isRewritten || node.isBootstrapping || now == before && node.repeated[event] {
		return
	}
	if now.term != before.term || now.role != before.role || now.hasLeader != before.hasLeader {
		clear(node.repeated)
	}
	node.shown = now
	node.repeated[event] = true
	if now != before {
		event += fmt.Sprintf(`,"state":[%d,%d,%q,%d,%t]`, now.term, now.vote, now.role, now.commit, now.hasLeader)
	}
	if now.logVersion != before.logVersion {
		event += `,"log":` + node.logChange()
	}
	put(notes, fmt.Sprintf("step\t{\"line\":%d,\"server\":%d,%s}\n", lines, node.server, event))
}

// logChange returns the log as JSON: its snapshot, the number of entries that are as in the last
// step, and the others. Entries after a gap, or in conflict with the snapshot, are no part of it.
func (node *life) logChange() string {
	d := node.disk
	kept := 0
	members := "null"
	base := d.base()
	isUsable := !node.conflictsWithSnapshot()
	var terms []uint64
	var added []string
	for index := base.index + 1; isUsable && d.log[index] != nil; index++ {
		log := d.log[index]
		if base == node.shownBase && added == nil && kept < len(node.shownTerms) && node.shownTerms[kept] == log.Term {
			kept++
		} else {
			added = append(added, asEntry(log))
		}
		terms = append(terms, log.Term)
	}
	node.shownBase, node.shownTerms = base, terms
	if base.index > 0 {
		members = asMembers(d.snapshot().meta.Configuration)
	}
	return fmt.Sprintf(`[%d,%d,%s,%d,[%s]]`, base.index, base.term, members, kept, strings.Join(added, ","))
}

func asMembers(members raft.Configuration) string {
	return fmt.Sprintf(`{"voters":%s,"learners":%s}`, asJSON(votersOf(members)), asJSON(learnersOf(members)))
}

func asEntry(log *raft.Log) string {
	if members, isChange := membersIn(log); isChange {
		return fmt.Sprintf(`{"term":%d,"payload":null,"members":%s}`, log.Term, asMembers(members))
	}
	return fmt.Sprintf(`{"term":%d,"payload":%q}`, log.Term, commandOf(log))
}

func asMessage(kind string, from, to int, term uint64, fields string) string {
	return fmt.Sprintf(`[%q,{"source":%d,"destination":%d,"term":%d%s}]`, kind, from, to, term, fields)
}

// asRequest returns the request as the specification has it.
func (sent *exchange) asRequest() string {
	kind := sent.method
	fields := ""
	last := sent.last
	switch request := sent.request.(type) {
	case *raft.AppendEntriesRequest:
		var texts []string
		for _, log := range request.Entries {
			texts = append(texts, asEntry(log))
		}
		kind, fields = appendEntries, fmt.Sprintf(`,"prev_log_index":%d,"prev_log_term":%d,"leader_commit":%d,"entries":[%s]`,
			sent.previous.index, sent.previous.term, request.LeaderCommitIndex, strings.Join(texts, ","))
	case *raft.InstallSnapshotRequest:
		fields = fmt.Sprintf(`,"last_included_index":%d,"last_included_term":%d,"members":%s`,
			last.index, last.term, asMembers(raft.DecodeConfiguration(request.Configuration)))
	case *raft.RequestVoteRequest:
		fields = fmt.Sprintf(`,"last_log_index":%d,"last_log_term":%d,"by_transfer":%t`, last.index, last.term, sent.isTransfer)
	case *raft.RequestPreVoteRequest:
		kind = "PreVote"
		fields = fmt.Sprintf(`,"last_log_index":%d,"last_log_term":%d`, last.index, last.term)
	}
	return asMessage(kind, sent.from, sent.to, sent.term, fields)
}

// asReply returns a response as the specification has it, and its term. An error has no text.
func (sent *exchange) asReply(response raft.RPCResponse) (string, uint64) {
	term, isAccepted := outcomeOf(response)
	kind, fields := "AppendEntriesReply", `,"success":false,"match_index":0`
	switch {
	case response.Error != nil || sent.method == timeoutNow:
		return "", 0
	case sent.isVote:
		kind = "RequestVoteReply"
		fields = fmt.Sprintf(`,"vote_granted":%t`, isAccepted)
		if sent.method == requestPreVote {
			kind = "PreVoteReply"
		}
	case isAccepted:
		fields = fmt.Sprintf(`,"success":true,"match_index":%d`, sent.last.index)
	}
	return asMessage(kind, sent.to, sent.from, term, fields), term
}
