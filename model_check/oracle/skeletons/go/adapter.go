// An adapter for raft-ref; `raft-ref adapter protocol` prints the protocol.
//
// Server is a small Raft. Replace the bodies of its exported methods with calls of yours.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
)

type object = map[string]any

// List the fields of the state and the events that you cannot provide.
func about() object {
	return object{"name": "example in Go", "unobservable": []string{}, "unsupported": []string{},
		"reports": []string{"applied"}}
}

type Entry struct {
	Term    int    `json:"term"`
	Command string `json:"command"`
}

type Server struct {
	outbox []object // a nil slice would be written as null

	id, term, vote, commit, lastApplied int
	peers                               []int
	role                                string
	log                                 []Entry
	votes                               map[int]bool
	match                               map[int]int
}

// NewServer returns a server with an empty disk. options has the values of --option.
func NewServer(id int, nodes []int, options map[string]string) *Server {
	s := &Server{id: id, outbox: []object{}, log: []Entry{}}
	for _, node := range nodes {
		if node != id {
			s.peers = append(s.peers, node)
		}
	}
	s.Restart()
	return s
}

// Restart keeps only what is on the disk.
func (s *Server) Restart() {
	s.role, s.commit, s.lastApplied, s.votes, s.match = "follower", 0, 0, nil, nil
}

func (s *Server) ElectionTimeout() {
	if s.role == "leader" {
		return
	}
	s.term, s.vote, s.role, s.votes = s.term+1, s.id, "candidate", map[int]bool{}
	s.countVote(s.id)
	for _, peer := range s.peers {
		s.Send(peer, message{Kind: "RequestVote", Index: len(s.log), LogTerm: s.termAt(len(s.log))})
	}
}

func (s *Server) HeartbeatTimeout() {
	if s.role != "leader" {
		return
	}
	for _, peer := range s.peers {
		prev := s.match[peer]
		s.Send(peer, message{Kind: "AppendEntries", Index: prev, LogTerm: s.termAt(prev),
			Entries: s.log[prev:], Commit: s.commit})
	}
}

func (s *Server) Propose(command string) {
	if s.role == "leader" {
		s.log = append(s.log, Entry{s.term, command})
		s.advanceCommit()
		s.HeartbeatTimeout()
	}
}

func (s *Server) Deliver(from int, payload string) {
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
func (s *Server) Send(to int, m message) {
	m.Term = s.term
	var fields object
	switch m.Kind {
	case "RequestVote":
		fields = object{"term": m.Term, "last_log_index": m.Index, "last_log_term": m.LogTerm}
	case "RequestVoteReply":
		fields = object{"term": m.Term, "vote_granted": m.OK}
	case "AppendEntries":
		fields = object{"term": m.Term, "prev_log_index": m.Index, "prev_log_term": m.LogTerm,
			"entries": m.Entries, "leader_commit": m.Commit}
	case "AppendEntriesReply":
		fields = object{"term": m.Term, "success": m.OK, "match_index": m.Index}
	}
	payload, err := json.Marshal(m)
	must(err)
	s.outbox = append(s.outbox,
		object{"from": s.id, "to": to, "kind": m.Kind, "fields": fields, "payload": string(payload)})
}

// Applied returns the entries that the state machine got since the last call.
func (s *Server) Applied() []object {
	applied := []object{}
	for _, e := range s.log[s.lastApplied:s.commit] {
		s.lastApplied++
		applied = append(applied, object{"index": s.lastApplied, "term": e.Term, "command": e.Command})
	}
	return applied
}

func (s *Server) State() object {
	var vote any
	if s.vote != 0 {
		vote = s.vote
	}
	return object{"current_term": s.term, "voted_for": vote, "role": s.role, "log": s.log,
		"commit_index": s.commit}
}

// Fingerprint has everything that influences later steps; no addresses, times or statistics.
// fmt sorts maps, but prints a nested pointer as an address.
func (s *Server) Fingerprint() string { return fmt.Sprintf("%+v", *s) }

// --- the rest of the example: delete it ---

type message struct {
	Kind                         string
	Term, Index, LogTerm, Commit int
	Entries                      []Entry
	OK                           bool
}

func (s *Server) termAt(index int) int {
	if index == 0 || index > len(s.log) {
		return 0
	}
	return s.log[index-1].Term
}

func (s *Server) countVote(voter int) {
	s.votes[voter] = true
	if 2*len(s.votes) > len(s.peers)+1 {
		s.role, s.match = "leader", map[int]int{}
	}
}

func (s *Server) advanceCommit() {
	for index := s.commit + 1; index <= len(s.log); index++ {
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

func (s *Server) requestVote(from int, m message) {
	own := s.termAt(len(s.log))
	upToDate := m.LogTerm > own || m.LogTerm == own && m.Index >= len(s.log)
	granted := upToDate && (s.vote == 0 || s.vote == from)
	if granted {
		s.vote = from
	}
	s.Send(from, message{Kind: "RequestVoteReply", OK: granted})
}

func (s *Server) appendEntries(from int, m message) {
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

// --- the protocol: keep it ---

type request struct {
	MsgID                  int `json:"msg_id"`
	Version                int `json:"protocol_version"`
	Type, Command, Payload string
	Node, From             int
	Nodes                  []int
	Options                map[string]string
}

var (
	servers = map[int]*Server{}
	setup   request
)

func start(node int) *Server {
	servers[node] = NewServer(node, setup.Nodes, setup.Options)
	return servers[node]
}

func withView(s *Server, reply object) object {
	reply["state"], reply["fingerprint"] = s.State(), s.Fingerprint()
	return reply
}

func failure(code int, text string) object {
	return object{"type": "error", "code": code, "text": text}
}

func answer(r request) (reply object) {
	defer func() {
		if cause := recover(); cause != nil {
			reply = failure(13, fmt.Sprint("panic: ", cause))
		}
	}()
	s := servers[r.Node]
	switch r.Type {
	case "init":
		if r.Version != 1 {
			return failure(10, "unknown version of the protocol")
		}
		setup, reply = r, about()
		var states []object
		for _, node := range r.Nodes {
			states = append(states, withView(start(node), object{"node": node}))
		}
		reply["states"] = states
		return reply
	case "crash": // nothing happens to a server until its restart
		return object{}
	case "reset":
		s = start(r.Node)
	case "restart":
		s.Restart()
	case "election_timeout":
		s.ElectionTimeout()
	case "heartbeat_timeout":
		s.HeartbeatTimeout()
	case "propose":
		s.Propose(r.Command)
	case "deliver":
		s.Deliver(r.From, r.Payload)
	default:
		return failure(10, "no request "+r.Type)
	}
	reply = object{"messages": s.outbox, "applied": s.Applied()}
	s.outbox = []object{}
	return withView(s, reply)
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	requests, replies := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	os.Stdout = os.Stderr // for all other output
	for {
		var r request
		err := requests.Decode(&r)
		if err == io.EOF {
			return
		}
		must(err)
		reply := object{"type": r.Type + "_ok", "in_reply_to": r.MsgID}
		for name, value := range answer(r) {
			reply[name] = value
		}
		must(replies.Encode(reply))
	}
}
