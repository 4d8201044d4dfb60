// The messages of hashicorp's Raft, with the names of the paper.
package main

import (
	"github.com/hashicorp/raft"
)

type message struct {
	From   string `json:"from"`
	To     string `json:"to"`
	Kind   string `json:"kind"`
	Fields fields `json:"fields"`
}

type fields map[string]interface{}

// describe returns the request of an RPC. It names its sender.
func describe(request interface{}, to raft.ServerAddress) *message {
	switch r := request.(type) {
	case *raft.RequestVoteRequest:
		return &message{string(r.Candidate), string(to), "RequestVote", fields{
			"term": r.Term, "last_log_index": r.LastLogIndex, "last_log_term": r.LastLogTerm,
		}}
	case *raft.AppendEntriesRequest:
		// A heartbeat has only a term: its other fields are 0.
		return &message{string(r.Leader), string(to), "AppendEntries", fields{
			"term": r.Term, "prev_log_index": r.PrevLogEntry, "prev_log_term": r.PrevLogTerm,
			"entries": encode(r.Entries...), "leader_commit": r.LeaderCommitIndex,
		}}
	case *raft.InstallSnapshotRequest:
		return &message{string(r.Leader), string(to), "raft.InstallSnapshot", fields{
			"term": r.Term, "last_included_index": r.LastLogIndex, "last_included_term": r.LastLogTerm,
			"members": membersOf(raft.DecodeConfiguration(r.Configuration)),
		}}
	}
	panic("a request of an unknown type") // transfers of leadership do not happen here
}

// describeReply returns the reply to a request, sent is that request as a message.
func describeReply(sent *message, request, reply interface{}) *message {
	switch r := reply.(type) {
	case *raft.RequestVoteResponse:
		return &message{sent.To, sent.From, "RequestVoteReply", fields{
			"term": r.Term, "vote_granted": r.Granted,
		}}
	case *raft.AppendEntriesResponse:
		// The reply does not say which entries it acknowledges: those of its request.
		match := uint64(0)
		if r.Success {
			asked := request.(*raft.AppendEntriesRequest)
			match = asked.PrevLogEntry + uint64(len(asked.Entries))
		}
		return &message{sent.To, sent.From, "AppendEntriesReply", fields{
			"term": r.Term, "success": r.Success, "match_index": match,
		}}
	case *raft.InstallSnapshotResponse:
		match := uint64(0)
		if r.Success {
			match = request.(*raft.InstallSnapshotRequest).LastLogIndex
		}
		return &message{sent.To, sent.From, "AppendEntriesReply", fields{
			"term": r.Term, "success": r.Success, "match_index": match,
		}}
	}
	panic("a reply of an unknown type")
}
