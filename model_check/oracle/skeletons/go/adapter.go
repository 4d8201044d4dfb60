// An adapter for raft-ref. Keep protocol.go as it is.
//
// Raft is a small example. Replace the bodies of its exported methods with calls of yours.
package main

import "encoding/json"

func main() {
	Serve(func(cluster Cluster) (Adapter, error) {
		// List the fields and events that you cannot provide in Unobservable and Unsupported.
		return Adapter{
			Name:      "example in Go",
			Reports:   []string{"applied"},
			NewServer: func(id uint64, _ Position) Server { return NewRaft(id, cluster) },
		}, nil
	})
}

type Raft struct {
	outbox []Message

	id, term, vote, commit, lastApplied uint64
	peers                               []uint64
	role                                string
	log                                 []Entry
	votes                               map[uint64]bool
	match                               map[uint64]uint64
}

// NewRaft returns a server with an empty disk. cluster.Options has the values of --option.
func NewRaft(id uint64, cluster Cluster) *Raft {
	s := &Raft{id: id, log: []Entry{}}
	for _, node := range cluster.Nodes {
		if node != id {
			s.peers = append(s.peers, node)
		}
	}
	s.Restart()
	return s
}

func (s *Raft) Handle(event Event) Outputs {
	s.outbox = nil
	switch event.Type {
	case "restart":
		s.Restart()
	case "election_timeout":
		s.ElectionTimeout()
	case "heartbeat_timeout":
		s.HeartbeatTimeout()
	case "propose":
		s.Propose(event.Command)
	case "deliver":
		s.Deliver(event.From, event.Payload)
	}
	return Outputs{Messages: s.outbox, Applied: s.Applied()}
}

// Restart keeps only what is on the disk.
func (s *Raft) Restart() {
	s.role, s.commit, s.lastApplied = "follower", 0, 0
	s.votes, s.match = map[uint64]bool{}, map[uint64]uint64{}
}

func (s *Raft) ElectionTimeout() {
	if s.role == "leader" {
		return
	}
	s.term, s.vote, s.role, s.votes = s.term+1, s.id, "candidate", map[uint64]bool{}
	s.countVote(s.id)
	for _, peer := range s.peers {
		s.Send(peer, message{Kind: "RequestVote", Index: s.lastIndex(), LogTerm: s.termAt(s.lastIndex())})
	}
}

func (s *Raft) HeartbeatTimeout() {
	if s.role != "leader" {
		return
	}
	for _, peer := range s.peers {
		prev := s.match[peer]
		s.Send(peer, message{Kind: "AppendEntries", Index: prev, LogTerm: s.termAt(prev),
			Entries: s.log[prev:], Commit: s.commit})
	}
}

func (s *Raft) Propose(command string) {
	if s.role == "leader" {
		s.log = append(s.log, Entry{Term: s.term, Command: &command})
		s.advanceCommit()
		s.HeartbeatTimeout()
	}
}

func (s *Raft) Deliver(from uint64, payload string) {
	var m message
	must(json.Unmarshal([]byte(payload), &m))
	if m.Term > s.term {
		s.term, s.vote, s.role = m.Term, 0, "follower"
	}
	switch {
	case m.Term < s.term:
	case m.Kind == "RequestVote":
		s.requestVote(from, m)
	case m.Kind == "AppendEntries":
		s.appendEntries(from, m)
	case m.Kind == "RequestVoteReply" && s.role == "candidate" && m.OK:
		s.countVote(from)
	case m.Kind == "AppendEntriesReply" && s.role == "leader" && m.Index > s.match[from]:
		s.match[from] = m.Index
		s.advanceCommit()
	}
}

// Send is for your transport to call. The payload is your own encoding; kind and fields have the
// names of Figure 2.
func (s *Raft) Send(to uint64, m message) {
	m.Term = s.term
	var fields Fields
	switch m.Kind {
	case "RequestVote":
		fields = Fields{"term": m.Term, "last_log_index": m.Index, "last_log_term": m.LogTerm}
	case "RequestVoteReply":
		fields = Fields{"term": m.Term, "vote_granted": m.OK}
	case "AppendEntries":
		fields = Fields{"term": m.Term, "prev_log_index": m.Index, "prev_log_term": m.LogTerm,
			"entries": m.Entries, "leader_commit": m.Commit}
	case "AppendEntriesReply":
		fields = Fields{"term": m.Term, "success": m.OK, "match_index": m.Index}
	}
	payload, err := json.Marshal(m)
	must(err)
	s.outbox = append(s.outbox,
		Message{From: s.id, To: to, Kind: m.Kind, Fields: fields, Payload: string(payload)})
}

// Applied returns the entries that the state machine got since the last call.
func (s *Raft) Applied() (applied []Applied) {
	for _, entry := range s.log[s.lastApplied:s.commit] {
		s.lastApplied++
		applied = append(applied, Applied{s.lastApplied, entry})
	}
	return applied
}

func (s *Raft) State() State {
	stored := Stored{CurrentTerm: s.term, VotedFor: OptionalID(s.vote), Log: LogOf(s.log)}
	return State{Stored: stored, Role: s.role, CommitIndex: s.commit}
}

// Fingerprint uses JSON, which sorts maps and follows pointers, but skips unexported fields.
func (s *Raft) Fingerprint() string {
	text, err := json.Marshal([]any{s.State(), s.lastApplied, s.votes, s.match})
	must(err)
	return string(text)
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// --- the rest of the example: delete it ---

type message struct {
	Kind                         string
	Term, Index, LogTerm, Commit uint64
	Entries                      []Entry
	OK                           bool
}

func (s *Raft) lastIndex() uint64 { return uint64(len(s.log)) }

func (s *Raft) termAt(index uint64) uint64 {
	if index == 0 || index > s.lastIndex() {
		return 0
	}
	return s.log[index-1].Term
}

func (s *Raft) countVote(voter uint64) {
	s.votes[voter] = true
	if 2*len(s.votes) > len(s.peers)+1 {
		s.role, s.match = "leader", map[uint64]uint64{}
	}
}

func (s *Raft) advanceCommit() {
	for index := s.commit + 1; index <= s.lastIndex(); index++ {
		holders := 1
		for _, match := range s.match {
			if match >= index {
				holders++
			}
		}
		if 2*holders > len(s.peers)+1 && s.termAt(index) == s.term {
			s.commit = index
		}
	}
}

func (s *Raft) requestVote(from uint64, m message) {
	own := s.termAt(s.lastIndex())
	upToDate := m.LogTerm > own || m.LogTerm == own && m.Index >= s.lastIndex()
	granted := upToDate && (s.vote == 0 || s.vote == from)
	if granted {
		s.vote = from
	}
	s.Send(from, message{Kind: "RequestVoteReply", OK: granted})
}

func (s *Raft) appendEntries(from uint64, m message) {
	s.role = "follower"
	index := m.Index
	if s.termAt(index) != m.LogTerm {
		s.Send(from, message{Kind: "AppendEntriesReply"})
		return
	}
	for _, entry := range m.Entries {
		if index++; s.termAt(index) != entry.Term {
			s.log = append(s.log[:index-1], entry)
		}
	}
	for s.commit < m.Commit && s.commit < index {
		s.commit++
	}
	s.Send(from, message{Kind: "AppendEntriesReply", OK: true, Index: index})
}
