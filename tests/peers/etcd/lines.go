// The lines of the protocol.
package main

import (
	"encoding/hex"
	"encoding/json"

	"go.etcd.io/etcd/raft/raftpb"
)

type request struct {
	Type    string            `json:"type"`
	MsgID   uint64            `json:"msg_id"`
	Node    uint64            `json:"node"`
	Nodes   []uint64          `json:"nodes"`
	Voters  []uint64          `json:"voters"`
	Members *members          `json:"members"`
	Options map[string]string `json:"options"`
	Command string            `json:"command"`
	Target  uint64            `json:"target"`
	Index   uint64            `json:"index"`
	Read    uint64            `json:"read"`
	Payload string            `json:"payload"`
}

type entry struct {
	Term    uint64   `json:"term"`
	Command *string  `json:"command"`
	Members *members `json:"members,omitempty"`
}

type applied struct {
	Index uint64 `json:"index"`
	entry
}

type answeredRead struct {
	Read  uint64 `json:"read"`
	Index uint64 `json:"index"`
}

type readProgress struct {
	Pending []uint64 `json:"pending"`
	Round   uint64   `json:"round"`
}

type stored struct {
	CurrentTerm     uint64   `json:"current_term"`
	VotedFor        *uint64  `json:"voted_for"`
	Log             []entry  `json:"log"`
	SnapshotIndex   uint64   `json:"snapshot_index,omitempty"`
	SnapshotTerm    uint64   `json:"snapshot_term,omitempty"`
	SnapshotMembers *members `json:"snapshot_members,omitempty"`
}

type outstanding struct {
	Durable  stored    `json:"durable"`
	Messages []message `json:"messages"`
}

type diskState struct {
	Durable stored        `json:"durable"`
	Writes  []outstanding `json:"writes"`
}

type state struct {
	stored
	Role        string          `json:"role"`
	CommitIndex uint64          `json:"commit_index"`
	InContact   *bool           `json:"in_contact,omitempty"`
	Transferee  json.RawMessage `json:"transferee,omitempty"`
	Reads       *readProgress   `json:"reads,omitempty"`
	Members     *members        `json:"members,omitempty"`
	Disk        *diskState      `json:"disk,omitempty"`
}

type message struct {
	From    uint64                 `json:"from"`
	To      uint64                 `json:"to"`
	Kind    string                 `json:"kind"`
	Fields  map[string]interface{} `json:"fields"`
	Payload string                 `json:"payload"`
}

type initialState struct {
	Node        uint64 `json:"node"`
	State       state  `json:"state"`
	Fingerprint string `json:"fingerprint"`
}

type initOk struct {
	Type         string         `json:"type"`
	InReplyTo    uint64         `json:"in_reply_to"`
	Name         string         `json:"name"`
	Unobservable []string       `json:"unobservable"`
	Unsupported  []string       `json:"unsupported"`
	Reports      []string       `json:"reports"`
	Features     []string       `json:"features"`
	States       []initialState `json:"states"`
}

type eventOk struct {
	Type        string          `json:"type"`
	InReplyTo   uint64          `json:"in_reply_to"`
	Messages    []message       `json:"messages"`
	Applied     []applied       `json:"applied"`
	Redirect    json.RawMessage `json:"redirect,omitempty"`
	ReadReady   []answeredRead  `json:"read_ready,omitempty"`
	State       state           `json:"state"`
	Fingerprint string          `json:"fingerprint"`
}

type crashOk struct {
	Type      string `json:"type"`
	InReplyTo uint64 `json:"in_reply_to"`
}

type errorReply struct {
	Type      string `json:"type"`
	InReplyTo uint64 `json:"in_reply_to"`
	Code      int    `json:"code"`
	Text      string `json:"text"`
}

// unsupported is an option or request that the adapter does not know; failure is a panic of etcd.
type unsupported struct{ text string }

func (u unsupported) Error() string { return u.text }

type failure struct{ text string }

func (f failure) Error() string { return f.text }

// encodeMessage uses the paper's names for messages that mean the same.
func encodeMessage(m raftpb.Message) message {
	bytes, err := m.Marshal()
	if err != nil {
		panic(err)
	}
	kind, fields := describe(m)
	if isHeartbeat := m.Type == raftpb.MsgHeartbeat || m.Type == raftpb.MsgHeartbeatResp; isHeartbeat && m.Index > 0 {
		fields["round"] = m.Index
	}
	return message{m.From, m.To, kind, fields, hex.EncodeToString(bytes)}
}

// encodeMessages names this server as the sender, also of what it forwards for another one.
func (s *server) encodeMessages(messages []raftpb.Message) []message {
	encoded := []message{}
	for _, m := range messages {
		one := encodeMessage(m)
		one.From = s.id
		encoded = append(encoded, one)
	}
	return encoded
}

// encodeStored takes a log as logWith returns it.
func (c *cluster) encodeStored(hard raftpb.HardState, log []raftpb.Entry) stored {
	encoded := stored{CurrentTerm: hard.Term, Log: encodeEntries(log[1:])}
	encoded.SnapshotIndex, encoded.SnapshotTerm = log[0].Index, log[0].Term
	if c.changes {
		encoded.SnapshotMembers = lastMembers(log[0])
	}
	if hard.Vote != 0 {
		encoded.VotedFor = &hard.Vote
	}
	return encoded
}

func describe(m raftpb.Message) (string, map[string]interface{}) {
	type fields = map[string]interface{}
	switch m.Type {
	case raftpb.MsgVote:
		request := fields{"term": m.Term, "last_log_index": m.Index, "last_log_term": m.LogTerm}
		if string(m.Context) == "CampaignTransfer" {
			request["by_transfer"] = true
		}
		return "RequestVote", request
	case raftpb.MsgPreVote:
		return "raft.PreVote", fields{
			"term": m.Term, "last_log_index": m.Index, "last_log_term": m.LogTerm,
		}
	case raftpb.MsgPreVoteResp:
		return "raft.PreVoteReply", fields{"term": m.Term, "vote_granted": !m.Reject}
	case raftpb.MsgReadIndex:
		if m.RejectHint > 0 {
			return "raft.ReadIndex", fields{"term": m.LogTerm, "id": m.RejectHint}
		}
	case raftpb.MsgReadIndexResp:
		if m.RejectHint > 0 {
			return "raft.ReadIndexReply", fields{"term": m.Term, "id": m.RejectHint, "index": m.Index}
		}
	case raftpb.MsgTimeoutNow:
		return "raft.TimeoutNow", fields{"term": m.Term}
	case raftpb.MsgSnap:
		last := m.Snapshot.Metadata
		return "raft.InstallSnapshot", fields{
			"term": m.Term, "last_included_index": last.Index, "last_included_term": last.Term,
			"members": membersOf(last.ConfState),
		}
	case raftpb.MsgVoteResp:
		return "RequestVoteReply", fields{"term": m.Term, "vote_granted": !m.Reject}
	case raftpb.MsgApp:
		return "AppendEntries", fields{
			"term": m.Term, "prev_log_index": m.Index, "prev_log_term": m.LogTerm,
			"entries": encodeEntries(m.Entries), "leader_commit": m.Commit,
		}
	case raftpb.MsgAppResp:
		match := m.Index
		if m.Reject {
			match = 0
		}
		return "AppendEntriesReply", fields{
			"term": m.Term, "success": !m.Reject, "match_index": match,
		}
	case raftpb.MsgHeartbeat:
		// It does not compare logs, and all logs are equal before the first entry.
		return "AppendEntries", fields{
			"term": m.Term, "prev_log_index": 0, "prev_log_term": 0,
			"entries": []entry{}, "leader_commit": m.Commit,
		}
	case raftpb.MsgHeartbeatResp:
		return "AppendEntriesReply", fields{"term": m.Term, "success": true, "match_index": 0}
	}
	return m.Type.String(), fields{
		"term": m.Term, "index": m.Index, "log_term": m.LogTerm, "commit": m.Commit,
		"reject": m.Reject, "reject_hint": m.RejectHint,
	}
}

// encodeEntry gives no command to a no-op or a configuration.
func encodeEntry(e raftpb.Entry) entry {
	if command := string(e.Data); command != "" && e.Type == raftpb.EntryNormal {
		return entry{e.Term, &command, nil}
	}
	return entry{e.Term, nil, lastMembers(e)}
}

func encodeEntries(entries []raftpb.Entry) []entry {
	encoded := []entry{}
	for _, e := range entries {
		encoded = append(encoded, encodeEntry(e))
	}
	return encoded
}
