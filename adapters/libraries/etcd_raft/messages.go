// This file translates messages for the adapter, the program through which the checker raft-ref
// drives etcd's Raft library one event at a time.
//
// raft-ref acts as the network. It gets each message in two forms: a description in the terms of
// the Raft paper, which it checks, and an opaque payload, which it hands back on delivery. A round
// is a number that a heartbeat carries and its reply echoes. It shows that the reply was sent after
// a read began.

package main

import (
	"encoding/base64"
	"encoding/binary"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"raftref/kit"
)

// An annotation holds the facts about a message that raft-ref needs and the library's message
// lacks. They are noted when the node creates the message, since it may be sent much later.
type annotation struct {
	round   uint64  // of a heartbeat, or of its answer
	term    uint64  // of the sender of a MsgReadIndex
	members Members // before the entries of a MsgApp
}

// annotateNewMessages annotates the messages that the node has queued since the last call. received
// is the round of the message that was just delivered, or 0.
func (s *server) annotateNewMessages(received uint64) {
	s.reads.trackLeader(s.current.term, s.current.Lead)
	s.annotate(s.unsent(), received)
}

// annotate adds the annotations that the last of these messages lack.
func (s *server) annotate(messages []pbMessage, received uint64) {
	for _, m := range from(messages, len(s.annotations)) {
		s.annotations = append(s.annotations, s.annotationOf(m, received))
	}
	s.beforeRace = nil
}

func (s *server) annotationOf(m pbMessage, received uint64) (noted annotation) {
	switch get(m.Type) {
	case pb.MsgHeartbeat:
		noted.round = s.reads.roundOf(m)
	case pb.MsgHeartbeatResp:
		noted.round = received
	case pb.MsgReadIndex:
		noted.term = s.reads.term
	case pb.MsgApp:
		if slices.ContainsFunc(m.Entries, isChange) {
			source := s.inMemory()
			// A compaction during this call has discarded the entries that were sent.
			if get(m.Index) < source.Base().Index && s.beforeRace != nil {
				source = *s.beforeRace
			}
			noted.members = source.MembersAt(get(m.Index))
		}
	}
	return noted
}

// encodeAll converts the messages for other servers to raft-ref's form, without duplicates.
// annotations[i], if it exists, belongs to messages[i].
func (s *server) encodeAll(messages []pbMessage, annotations []annotation) []Message {
	encoded := []Message{}
	seen := map[string]bool{}
	for i, m := range messages {
		if to := get(m.To); to == s.config.ID || to == appendThread || to == applyThread {
			continue
		}
		var noted annotation
		if i < len(annotations) {
			noted = annotations[i]
		}
		if payload := encodePayload(m, noted); !seen[payload] {
			seen[payload] = true
			kind, fields := s.describe(m, noted)
			encoded = append(encoded, Message{From: s.config.ID, To: get(m.To), Kind: kind, Fields: fields, Payload: payload})
		}
	}
	return encoded
}

// encodePayload returns the round, followed by the library's own encoding.
func encodePayload(m pbMessage, noted annotation) string {
	return base64.StdEncoding.EncodeToString(append(binary.AppendUvarint(nil, noted.round), kit.Must(marshal(m))...))
}

// deliver decodes a payload, and passes the message to the node.
func (s *server) deliver(payload string) {
	data, err := base64.StdEncoding.DecodeString(payload)
	round, size := binary.Uvarint(data)
	m := &pb.Message{}
	if err != nil || size <= 0 || unmarshal(data[size:], m) != nil {
		panic(AdapterError("this adapter has not made the payload " + payload))
	}
	// A follower's read begins a new round at the leader.
	if get(m.Type) == pb.MsgReadIndex && s.leads() {
		s.reads.round++
	}
	s.step(pass(m))
	s.annotateNewMessages(round)
}

// describe returns the kind and the fields of a message in the terms of the paper.
func (s *server) describe(m pbMessage, noted annotation) (kind string, fields Fields) {
	term := get(m.Term)
	index := get(m.Index)
	logTerm := get(m.LogTerm)
	ok := !get(m.Reject)
	switch get(m.Type) {
	case pb.MsgPreVote:
		return "raft.PreVote", Fields{"term": term, "last_log_index": index, "last_log_term": logTerm}
	case pb.MsgPreVoteResp:
		return "raft.PreVoteReply", Fields{"term": term, "vote_granted": ok}
	case pb.MsgVote:
		return "RequestVote", Fields{"term": term, "last_log_index": index, "last_log_term": logTerm,
			"by_transfer": isByTransfer(m)}
	case pb.MsgVoteResp:
		return "RequestVoteReply", Fields{"term": term, "vote_granted": ok}
	case pb.MsgApp, pb.MsgHeartbeat: // a heartbeat compares no logs, and has index 0
		entries := describeEntries(m.Entries, noted.members)
		return "AppendEntries", Fields{"term": term, "prev_log_index": index, "prev_log_term": logTerm,
			"entries": entries, "leader_commit": get(m.Commit), "round": noted.round}
	case pb.MsgAppResp, pb.MsgHeartbeatResp:
		if !ok {
			index = 0
		}
		return "AppendEntriesReply", Fields{"term": term, "success": ok, "match_index": index, "round": noted.round}
	case pb.MsgSnap:
		last := lastIncluded(snapshotIn(m))
		return "raft.InstallSnapshot", Fields{"term": term, "last_included_index": last.Index,
			"last_included_term": last.Term, "members": machineIn(snapshotIn(m)).members}
	case pb.MsgTimeoutNow:
		return "raft.TimeoutNow", Fields{"term": term}
	case pb.MsgReadIndex:
		if origin := get(m.From); origin != s.config.ID {
			return "raft.RelayedReadIndex", Fields{"term": noted.term, "id": readNumber(m), "origin": origin}
		}
		return "raft.ReadIndex", Fields{"term": noted.term, "id": readNumber(m)}
	case pb.MsgReadIndexResp:
		return "raft.ReadIndexReply", Fields{"term": term, "id": readNumber(m), "index": index}
	}
	return get(m.Type).String(), Fields{"origin": get(m.From)}
}

// describeEntries returns entries in raft-ref's form. members is the configuration before them.
func describeEntries(entries []pbEntry, members Members) []Entry {
	described := make([]Entry, len(entries))
	for i, entry := range entries {
		described[i] = describeEntry(entry, members).Report(&members)
	}
	return described
}

func describeEntry(entry pbEntry, before Members) kit.Entry {
	described := kit.Entry{Index: get(entry.Index), Term: get(entry.Term)}
	if !isChange(entry) {
		described.Command = entry.Data
	} else if before.Voters != nil { // otherwise only the index is needed
		described.Members = membersAfter(before, changeIn(entry))
	}
	return described
}

func isByTransfer(m pbMessage) bool { return string(m.Context) == "CampaignTransfer" }

func newMessage(kind pb.MessageType, from, term uint64) pbMessage {
	return pass(&pb.Message{Type: set(kind), From: set(from), Term: set(term)})
}

func newProposal(from uint64, entries []pbEntry) pbMessage {
	return pass(&pb.Message{Type: set(pb.MsgProp), From: set(from), Entries: entries})
}

func commandEntry(command string) pbEntry { return pass(&pb.Entry{Data: []byte(command)}) }
