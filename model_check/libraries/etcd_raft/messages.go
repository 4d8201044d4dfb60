// The library's messages and entries in the terms of the protocol.

package main

import (
	"encoding/base64"
	"encoding/binary"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// stamp has the facts that the protocol wants, and that a message of the library lacks. They are
// noted when the node makes the message, since it may leave much later.
type stamp struct {
	round   uint64  // of a heartbeat, or of its answer
	term    uint64  // of the sender of a MsgReadIndex
	members Members // before the entries of a MsgApp
}

// stampNewMessages stamps the messages of the node's last step, which has received this round.
func (s *server) stampNewMessages(received uint64) {
	s.reads.follow(s.node.BasicStatus())
	for _, m := range s.unsent()[len(s.stamps):] {
		var made stamp
		switch get(m.Type) {
		case pb.MsgHeartbeat:
			made.round = s.reads.roundOf(m)
		case pb.MsgHeartbeatResp:
			made.round = received
		case pb.MsgReadIndex:
			made.term = s.reads.term
		case pb.MsgApp:
			if slices.ContainsFunc(m.Entries, isChange) {
				made.members = s.inMemory().membersAt(get(m.Index))
			}
		}
		s.stamps = append(s.stamps, made)
	}
}

// encodeAll returns the messages for other servers, each once. The first ones have these stamps.
func (s *server) encodeAll(messages []pbMessage, stamps []stamp) []Message {
	encoded, seen := []Message{}, map[string]bool{}
	for i, m := range messages {
		if to := get(m.To); to == s.config.ID || raft.IsLocalMsgTarget(to) {
			continue
		}
		var made stamp
		if i < len(stamps) {
			made = stamps[i]
		}
		if payload := encodePayload(m, made); !seen[payload] {
			seen[payload] = true
			kind, fields := s.describe(m, made)
			encoded = append(encoded, Message{s.config.ID, get(m.To), kind, fields, payload})
		}
	}
	return encoded
}

// encodePayload returns the round, followed by the library's own encoding.
func encodePayload(m pbMessage, made stamp) string {
	return base64.StdEncoding.EncodeToString(append(binary.AppendUvarint(nil, made.round), must(marshal(m))...))
}

func (s *server) deliver(payload string) {
	data, err := base64.StdEncoding.DecodeString(payload)
	round, size := binary.Uvarint(data)
	m := &pb.Message{}
	if err != nil || size <= 0 || unmarshal(data[size:], m) != nil {
		panic(AdapterError("this adapter has not made the payload " + payload))
	}
	if get(m.Type) == pb.MsgReadIndex && s.leads() {
		s.reads.round++
	}
	checkStep(s.node.Step(pass(m)))
	s.stampNewMessages(round)
}

func (s *server) describe(m pbMessage, made stamp) (kind string, fields Fields) {
	term, index, logTerm, ok := get(m.Term), get(m.Index), get(m.LogTerm), !get(m.Reject)
	switch get(m.Type) {
	case pb.MsgPreVote:
		return "raft.PreVote", Fields{"term": term, "last_log_index": index, "last_log_term": logTerm}
	case pb.MsgPreVoteResp:
		return "raft.PreVoteReply", Fields{"term": term, "vote_granted": ok}
	case pb.MsgVote:
		return "RequestVote", Fields{"term": term, "last_log_index": index, "last_log_term": logTerm,
			"by_transfer": string(m.Context) == "CampaignTransfer"}
	case pb.MsgVoteResp:
		return "RequestVoteReply", Fields{"term": term, "vote_granted": ok}
	case pb.MsgApp, pb.MsgHeartbeat: // a heartbeat compares no logs, and has index 0
		entries, _ := describeEntries(m.Entries, made.members)
		return "AppendEntries", Fields{"term": term, "prev_log_index": index, "prev_log_term": logTerm,
			"entries": entries, "leader_commit": get(m.Commit), "round": made.round}
	case pb.MsgAppResp, pb.MsgHeartbeatResp:
		if !ok {
			index = 0
		}
		return "AppendEntriesReply", Fields{"term": term, "success": ok, "match_index": index, "round": made.round}
	case pb.MsgSnap:
		last := lastIncluded(pass(m.Snapshot))
		return "raft.InstallSnapshot", Fields{"term": term, "last_included_index": last.Index,
			"last_included_term": last.Term, "members": machineIn(pass(m.Snapshot)).members}
	case pb.MsgTimeoutNow:
		return "raft.TimeoutNow", Fields{"term": term}
	case pb.MsgReadIndex:
		if origin := get(m.From); origin != s.config.ID {
			return "raft.RelayedReadIndex", Fields{"term": made.term, "id": readNumber(m), "origin": origin}
		}
		return "raft.ReadIndex", Fields{"term": made.term, "id": readNumber(m)}
	case pb.MsgReadIndexResp:
		return "raft.ReadIndexReply", Fields{"term": term, "id": readNumber(m), "index": index}
	}
	return get(m.Type).String(), Fields{"origin": get(m.From)}
}

// describeEntries takes the members before the entries, and also returns those after them.
func describeEntries(entries []pbEntry, members Members) ([]Entry, Members) {
	described := make([]Entry, len(entries))
	for i, entry := range entries {
		described[i].Term = get(entry.Term)
		if change := changeIn(entry); change != nil {
			next := members.after(change)
			members, described[i].Members = next, &next
		} else if len(entry.Data) > 0 {
			command := string(entry.Data)
			described[i].Command = &command
		}
	}
	return described, members
}
