// This file converts the requests and replies of hashicorp/raft to JSON, in a simulated cluster
// (main.go). The JSON goes to the wire, the recording of all messages, which the checker raft-ref
// compares with the rules of Raft. An exchange is a message that has been sent.

package main

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"github.com/hashicorp/raft"
)

// The names of the RPCs on the wire.
const (
	appendEntries   = "AppendEntries"
	heartbeat       = "Heartbeat"
	installSnapshot = "InstallSnapshot"
	requestVote     = "RequestVote"
	requestPreVote  = "RequestPreVote"
	timeoutNow      = "TimeoutNow"
)

// A message is a copy of a request at the time of sending, with the facts that the checks need.
type message struct {
	method, fields string // the RPC's name, and its arguments as JSON
	request        any    // a copy, for the receiver
	term           uint64
	// previous is the entry before those of an AppendEntries. last is the last entry of the
	// request, of the snapshot, or of the candidate's log.
	previous, last position
	isTransfer     bool
}

// messageOf copies and describes a request of the library.
func messageOf(request any) (m message) {
	switch request := request.(type) {
	case *raft.AppendEntriesRequest:
		return appendOf(*request)
	case *raft.InstallSnapshotRequest:
		r := *request
		m = message{method: installSnapshot, request: &r, term: r.Term, last: position{r.LastLogIndex, r.LastLogTerm}}
		m.fields = fmt.Sprintf(`{"Term":%d,"LastIncludedIndex":%d,"LastIncludedTerm":%d,"Members":%s}`,
			r.Term, r.LastLogIndex, r.LastLogTerm, asJSON(votersOf(raft.DecodeConfiguration(r.Configuration))))
	case *raft.RequestVoteRequest:
		r := *request
		m = message{method: requestVote, request: &r, term: r.Term, last: position{r.LastLogIndex, r.LastLogTerm}}
		m.isTransfer = r.LeadershipTransfer
		m.fields = fmt.Sprintf(`{"Term":%d,"LastLogIndex":%d,"LastLogTerm":%d,"LeadershipTransfer":%t}`,
			r.Term, r.LastLogIndex, r.LastLogTerm, r.LeadershipTransfer)
	case *raft.RequestPreVoteRequest:
		r := *request
		m = message{method: requestPreVote, request: &r, term: r.Term, last: position{r.LastLogIndex, r.LastLogTerm}}
		m.fields = fmt.Sprintf(`{"Term":%d,"LastLogIndex":%d,"LastLogTerm":%d}`, r.Term, r.LastLogIndex, r.LastLogTerm)
	case *raft.TimeoutNowRequest:
		r := *request
		m = message{method: timeoutNow, request: &r, fields: "{}"}
	}
	return m
}

// appendOf is messageOf for AppendEntries. A request without a previous entry, entries and a commit
// index is the library's heartbeat.
func appendOf(r raft.AppendEntriesRequest) message {
	m := message{method: appendEntries, request: &r, term: r.Term, previous: position{r.PrevLogEntry, r.PrevLogTerm}}
	m.last = m.previous
	if m.previous == (position{}) && len(r.Entries) == 0 && r.LeaderCommitIndex == 0 {
		m.method = heartbeat
		m.fields = fmt.Sprintf(`{"Term":%d}`, r.Term)
		return m
	}
	copies, texts := make([]*raft.Log, len(r.Entries)), make([]string, len(r.Entries))
	for i, log := range r.Entries {
		copied := *log
		members := ""
		if changed, isChange := membersIn(log); isChange {
			members = `,"Members":` + asJSON(votersOf(changed))
		}
		texts[i] = fmt.Sprintf(`{"Index":%d,"Term":%d,"Command":%q%s}`, log.Index, log.Term, commandOf(log), members)
		copies[i], m.last = &copied, positionOf(log)
	}
	r.Entries = copies
	m.fields = fmt.Sprintf(`{"Term":%d,"PrevLogIndex":%d,"PrevLogTerm":%d,"LeaderCommit":%d,"Entries":[%s]}`,
		r.Term, r.PrevLogEntry, r.PrevLogTerm, r.LeaderCommitIndex, strings.Join(texts, ","))
	return m
}

// outcomeOf returns the term of a reply, and whether the reply accepts its request.
func outcomeOf(response raft.RPCResponse) (term uint64, isAccepted bool) {
	switch r := response.Response.(type) {
	case *raft.AppendEntriesResponse:
		term, isAccepted = r.Term, r.Success
	case *raft.InstallSnapshotResponse:
		term, isAccepted = r.Term, r.Success
	case *raft.RequestVoteResponse:
		term, isAccepted = r.Term, r.Granted
	case *raft.RequestPreVoteResponse:
		term, isAccepted = r.Term, r.Granted
	}
	return term, isAccepted && response.Error == nil
}

// replyFields returns the fields of a reply to this request as JSON.
func (sent *exchange) replyFields(response raft.RPCResponse) string {
	switch term, isAccepted := outcomeOf(response); {
	case response.Error != nil || sent.isSnapshot && !isAccepted && term <= sent.term:
		return "null" // on the wire, any reply in the term of a snapshot acknowledges it
	case sent.method == timeoutNow:
		return "{}"
	case sent.isSnapshot:
		return fmt.Sprintf(`{"Term":%d}`, term)
	case sent.isVote:
		return fmt.Sprintf(`{"Term":%d,"Granted":%t}`, term, isAccepted)
	default:
		return fmt.Sprintf(`{"Term":%d,"Success":%t}`, term, isAccepted)
	}
}

func (m message) header() *raft.RPCHeader {
	return reflect.ValueOf(m.request).Elem().FieldByName("RPCHeader").Addr().Interface().(*raft.RPCHeader)
}

func (m message) String() string {
	switch m.method {
	case appendEntries:
		return fmt.Sprintf("%s of term %d with %d entries after %v", m.method, m.term, m.last.index-m.previous.index, m.previous)
	case heartbeat:
		return fmt.Sprintf("%s of term %d", m.method, m.term)
	case timeoutNow:
		return m.method
	}
	return fmt.Sprintf("%s of term %d up to %v", m.method, m.term, m.last)
}

// commandOf returns the content of an entry as text: its command, its members, or else its type.
func commandOf(log *raft.Log) string {
	if members, isChange := membersIn(log); isChange {
		return describe(members)
	} else if log.Type == raft.LogCommand {
		return string(log.Data)
	}
	return log.Type.String()
}

func asJSON(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		giveUp(err)
	}
	return string(text)
}
