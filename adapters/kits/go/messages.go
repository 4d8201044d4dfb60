// This file is the network of a server of the library under test. Nothing is really sent. The
// checker raft-ref gets each message twice: as a description in the paper's terms, which it checks,
// and as an opaque payload, which it hands back if it decides to deliver the message. A Host is
// that server's simulated environment, and M and E are the library's types for a message and a log
// entry.

package kit

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"

	"raftref/kit/protocol"
)

// outgoing is a message that has not left the server. It is translated at the end of the event
// that has made it, when the entries before its own are in the log.
type outgoing[E any] struct {
	description Message[E]
	body        string
	reported    protocol.Message
}

// rounds numbers a leader's requests. A reply names the last round that its sender has received,
// which shows whether it was sent after a read began.
type rounds struct{ term, begun, received uint64 }

// The protocol's names for the kinds that say nothing about votes, logs, commits or reads.
const forwardedKind, termlessKind = "Forwarded", "raft.TermlessHeartbeat"

// sendAfter queues messages behind this number of writes.
func (h *Host[M, E]) sendAfter(writes int, messages []M) {
	for i := range messages {
		description := h.describeMessage(messages[i])
		if description.To == h.ID {
			own := messages[i]
			h.callAfter(writes, callback[M]{message: &own})
			continue
		}
		// A leader's request makes its term and commit index known to others. If it waits for no
		// more than the last Sync, it may do so before they are durable, which reveal notes.
		if writes == h.blocking && description.Kind.isOfLeader() {
			h.reveal(description.Term, description.Commit)
		} else if description.Kind.isOfLeader() {
			h.revealedCommit = max(h.revealedCommit, description.Commit)
		}
		queue := &h.leaving
		if writes > 0 {
			queue = &h.writes[writes-1].messages
		}
		*queue = append(*queue, h.outgoingFor(&messages[i], description))
	}
}

func (k Kind) isOfLeader() bool { return k == AppendEntries || k == Heartbeat || k == InstallSnapshot }

// outgoingFor takes a message out of the unflushed messages of earlier events, or notes it as new.
func (h *Host[M, E]) outgoingFor(message *M, description Message[E]) *outgoing[E] {
	h.buffer = h.codec.encode(h.buffer[:0], reflect.ValueOf(message).Elem())
	for i, earlier := range h.unflushed {
		if earlier.body == string(h.buffer) {
			h.unflushed = slices.Delete(h.unflushed, i, i+1)
			return earlier
		}
	}
	description.Entries = slices.Clone(description.Entries)
	made := &outgoing[E]{description: description, body: string(h.buffer)}
	h.made = append(h.made, made)
	return made
}

// finishMessages translates the messages that the event has made, and sends those that may leave.
func (h *Host[M, E]) finishMessages() {
	if h.batcher != nil {
		_, _, messages := h.unflushedWork()
		var unflushed []*outgoing[E]
		for i := range messages {
			if description := h.describeMessage(messages[i]); description.To != h.ID {
				unflushed = append(unflushed, h.outgoingFor(&messages[i], description))
			}
		}
		h.unflushed = unflushed
	}
	for _, made := range h.made {
		h.translate(made)
	}
	if _, reportsSnapshots := h.node.(SnapshotReporter); reportsSnapshots {
		for _, sent := range h.leaving {
			if sent.description.Kind == InstallSnapshot {
				h.snapshotsTo = Union(h.snapshotsTo, []uint64{sent.description.To})
			}
		}
	}
	h.out.Messages = append(h.out.Messages, reportAll(h.leaving)...)
	h.made = h.made[:0]
	h.leaving = h.leaving[:0]
	h.beforeCompaction = nil
}

// reportAll returns messages without duplicates, and by receiver, since a library may send in the
// random order of a map.
func reportAll[E any](messages []*outgoing[E]) []protocol.Message {
	type copyOf struct {
		to      uint64
		payload string
	}
	reported := make([]protocol.Message, 0, len(messages))
	isSeen := map[copyOf]bool{}
	for _, each := range messages {
		if key := (copyOf{each.reported.To, each.reported.Payload}); !isSeen[key] {
			reported = append(reported, each.reported)
			isSeen[key] = true
		}
	}
	slices.SortStableFunc(reported, func(a, b protocol.Message) int { return cmp.Compare(a.To, b.To) })
	return reported
}

// translate fills in the protocol's form of a message.
func (h *Host[M, E]) translate(message *outgoing[E]) {
	m := &message.description
	kind, fields := h.kindAndFields(m)
	// The term 0 means that the message has none. Those about reads then get the sender's term.
	if m.Term == 0 && (m.Kind == ReadIndex || m.Kind == ReadIndexReply) {
		fields["term"] = h.rounds.term
	} else if m.Kind != TermlessHeartbeat && (m.Term != 0 || m.Kind != Forwarded && m.Kind != Other) {
		fields["term"] = m.Term
	}
	if m.Name != "" && m.Name != kind {
		fields["name"] = m.Name
	}
	// The kinds up to PreVoteReply are the requests and replies about votes.
	if m.Kind <= PreVoteReply && m.Commit > 0 && m.CommitTerm > 0 {
		fields["committed"] = Position{Index: m.Commit, Term: m.CommitTerm}
	}
	round := h.roundOf(m)
	if round > 0 {
		fields["round"] = round
	}
	// The payload has the round, a bit for each server that joined as a learner, and the message.
	h.buffer = binary.AppendUvarint(binary.AppendUvarint(h.buffer[:0], round), h.knownLearners())
	h.buffer = append(h.buffer, message.body...)
	payload := base64.StdEncoding.EncodeToString(h.buffer)
	message.reported = protocol.Message{From: h.ID, To: m.To, Kind: kind, Fields: fields, Payload: payload}
}

// roundOf returns the round that a message carries, or 0.
func (h *Host[M, E]) roundOf(m *Message[E]) uint64 {
	switch {
	case m.Term != h.rounds.term:
	case m.Kind.isOfLeader():
		return h.rounds.begun
	case m.Kind == AppendEntriesReply || m.Kind == HeartbeatReply || m.Kind == LastEntryReply:
		return h.rounds.received
	}
	return 0
}

func (h *Host[M, E]) kindAndFields(m *Message[E]) (string, protocol.Fields) {
	switch m.Kind {
	case RequestVote:
		return "RequestVote", protocol.Fields{"last_log_index": m.Index, "last_log_term": m.LogTerm, "by_transfer": m.ByTransfer}
	case RequestVoteReply:
		return "RequestVoteReply", protocol.Fields{"vote_granted": !m.Rejected}
	case PreVote:
		return "raft.PreVote", protocol.Fields{"last_log_index": m.Index, "last_log_term": m.LogTerm}
	case PreVoteReply:
		return "raft.PreVoteReply", protocol.Fields{"vote_granted": !m.Rejected}
	case AppendEntries, Heartbeat:
		if m.Kind == Heartbeat {
			m.Index = 0
			m.LogTerm = 0
			m.Entries = nil
		}
		return "AppendEntries", protocol.Fields{"prev_log_index": m.Index, "prev_log_term": m.LogTerm,
			"entries": h.reportEntries(m.Index, m.Entries), "leader_commit": m.Commit}
	case AppendEntriesReply, HeartbeatReply:
		if m.Kind == HeartbeatReply || m.Rejected {
			m.Index = 0
		}
		return "AppendEntriesReply", protocol.Fields{"success": !m.Rejected, "match_index": m.Index}
	case LastEntryReply:
		return "AppendEntriesReply", protocol.Fields{"success": true, "match_index": m.Index, "last_log_term": m.LogTerm}
	case TermlessHeartbeat:
		return termlessKind, protocol.Fields{}
	case InstallSnapshot:
		fields := protocol.Fields{"last_included_index": m.Index, "last_included_term": m.LogTerm}
		if h.hasMembership {
			fields["members"] = m.Members.Sorted().reported()
		}
		return "raft.InstallSnapshot", fields
	case TimeoutNow:
		return "raft.TimeoutNow", protocol.Fields{}
	case ReadIndex:
		// A read's id encodes the server at which the read began.
		if origin := m.Read % readIDStep; origin != h.ID {
			return "raft.RelayedReadIndex", protocol.Fields{"id": m.Read, "origin": origin}
		}
		return "raft.ReadIndex", protocol.Fields{"id": m.Read}
	case ReadIndexReply:
		return "raft.ReadIndexReply", protocol.Fields{"id": m.Read, "index": m.Index}
	case Forwarded:
		return forwardedKind, protocol.Fields{}
	case Other:
		return "Other", protocol.Fields{}
	}
	panic(protocol.AdapterError(fmt.Sprintf(
		"DescribeMessage has given the message %q no Kind: if none of the paper fits, use kit.Forwarded or kit.Other", m.Name)))
}

// reportEntries returns the entries that follow an index, in the protocol's form.
func (h *Host[M, E]) reportEntries(previous uint64, entries []E) []protocol.Entry {
	reported := make([]protocol.Entry, len(entries))
	if len(entries) == 0 {
		return reported
	}
	log := h.log()
	if previous < log.base.Index && h.beforeCompaction != nil {
		log = *h.beforeCompaction
	}
	members := log.MembersAt(previous)
	for i, entry := range entries {
		reported[i] = h.describeEntry(entry, members).Report(&members)
	}
	return reported
}

// unpack returns the parts of a payload.
func (s *setup[M, E]) unpack(payload string) (message M, round, learners uint64) {
	data, err := base64.StdEncoding.DecodeString(payload)
	if err != nil {
		panic(foreignPayload)
	}
	in := input(data)
	round, learners = in.number(), in.number()
	s.codec.decode(&in, reflect.ValueOf(&message).Elem())
	return message, round, learners
}

// decodePayload returns the message in a payload as JSON data.
func (s *setup[M, E]) decodePayload(payload string) any {
	message, _, _ := s.unpack(payload)
	return s.codec.readable(reflect.ValueOf(message))
}

// deliver passes the message in a payload to the node.
func (h *Host[M, E]) deliver(from uint64, payload string) {
	message, round, learners := h.unpack(payload)
	h.learners |= learners
	if h.node == nil {
		h.join()
	}
	description := h.describeMessage(message)
	if description.Kind == ReadIndex {
		h.beginRound()
	}
	h.node.Step(from, message)
	if round > 0 && description.Kind.isOfLeader() {
		h.trackTerm()
		if description.Term == h.rounds.term {
			h.rounds.received = max(h.rounds.received, round)
		}
	}
}

// reportSnapshot tells the library how sending a snapshot to a peer has ended.
func (h *Host[M, E]) reportSnapshot(peer uint64, succeeded bool) {
	i := slices.Index(h.snapshotsTo, peer)
	if i < 0 {
		return
	}
	h.snapshotsTo = slices.Delete(h.snapshotsTo, i, i+1)
	if h.hasMembership && !h.saved.Snapshot.Members.Has(peer) { // the peer may refuse it for that
		h.compact(h.saved.Base().Index)
	}
	h.node.(SnapshotReporter).SnapshotSent(peer, succeeded)
}
