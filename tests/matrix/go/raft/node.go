// Package raft is a key-value store on Raft, in several styles and with a branch for each classic bug.
// tests/matrix/cells.py lists both. This file has its state and its elections.
package raft

import (
	"math/rand/v2"
	"sync"
	"time"
)

const (
	// ElectionTimeout is the longest one. The shortest is half as long.
	ElectionTimeout = 600 * time.Millisecond
	heartbeat       = ElectionTimeout / 5
	nobody          = 0
)

// A Style has choices in which correct Rafts differ.
type Style struct{ HasNoOp, HasPreVote, StoresCommit, SendsInParallel bool }

// Settings describe one server.
type Settings struct {
	Style
	Bug string
	ID  int
	// Addresses has all members.
	Addresses map[int]string
	Dir       string
	OnApply   func(index int, entry Entry)
}

// An Entry without a key is a no-op.
type Entry struct {
	Term       int
	Key, Value string
}

// A Node is one server.
type Node struct {
	Settings
	mu      sync.Mutex
	changed *sync.Cond
	disk    *disk
	peers   []*peer

	term, votedFor int
	// log has a sentinel at index 0.
	log             []Entry
	commit, applied int
	values          map[string]string

	role      string
	votes     map[int]bool
	heardAt   time.Time // from a leader
	timer     *time.Timer
	termStart int
	// round counts the reads, so that a reply confirms only those before its request.
	round int
}

// A State is a copy of a server's variables.
type State struct {
	Term, VotedFor, Commit, Applied int
	Role                            string
	Log                             []Entry
}

// Start recovers a server from its files, and connects it.
func Start(settings Settings) (*Node, error) {
	n := &Node{Settings: settings, role: "follower", log: []Entry{{}}, values: map[string]string{}}
	n.changed = sync.NewCond(&n.mu)
	for id := 1; id <= len(n.Addresses); id++ {
		if id != n.ID {
			n.peers = append(n.peers, &peer{id: id, address: n.Addresses[id]})
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := n.recover(); err != nil {
		return nil, err
	}
	n.apply()
	n.timer = time.AfterFunc(ElectionTimeout, n.timeOut)
	n.resetTimer()
	return n, n.listen()
}

// State returns the server's variables. The log is shared.
func (n *Node) State() State {
	n.mu.Lock()
	defer n.mu.Unlock()
	return State{n.term, n.votedFor, n.commit, n.applied, n.role, n.log[1:]}
}

func (n *Node) last() int { return len(n.log) - 1 }

func (n *Node) isMajority(count int) bool { return 2*count > len(n.Addresses) }

func (n *Node) resetTimer() { n.timer.Reset(ElectionTimeout/2 + rand.N(ElectionTimeout/2)) }

func (n *Node) timeOut() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.role == "leader" {
		n.broadcast()
	} else {
		n.stand(n.HasPreVote)
	}
}

// observeTerm makes the server a follower if another is in a later term.
func (n *Node) observeTerm(term int) {
	if term <= n.term {
		return
	}
	if n.role == "leader" {
		n.resetTimer()
	}
	n.term, n.votedFor, n.role = term, nobody, "follower"
	if n.Bug != "term-not-stored" {
		n.storeVote()
	}
	n.changed.Broadcast()
}

func (n *Node) stand(isPreVote bool) {
	n.resetTimer()
	request := message{Kind: requestVote, Term: n.term + 1, Index: n.last(), LogTerm: n.log[n.last()].Term}
	if n.votes = map[int]bool{n.ID: true}; isPreVote {
		n.role, request.Kind = "pre-candidate", requestPreVote
	} else {
		n.term, n.votedFor, n.role = n.term+1, n.ID, "candidate"
		if n.Bug == "no-own-vote" {
			n.votedFor = nobody
		}
		n.storeVote()
	}
	for _, p := range n.peers {
		go n.call(p, request, func(reply *message) { n.countVote(p, request, reply) })
	}
}

func (n *Node) countVote(p *peer, request message, reply *message) {
	if reply == nil {
		return
	}
	isAwaited := n.role == "pre-candidate" && request.Term == n.term+1
	if request.Kind == requestVote {
		isAwaited = n.role == "candidate" && (request.Term == n.term || n.Bug == "counts-old-votes") ||
			n.role == "follower" && n.Bug == "counts-as-follower"
	}
	if !isAwaited || !reply.IsAccepted {
		return
	}
	switch n.votes[p.id] = true; {
	case !n.isMajority(len(n.votes)):
	case request.Kind == requestPreVote:
		n.stand(false)
	default:
		n.lead()
	}
}

func (n *Node) isUpToDate(request message) bool {
	lastTerm := n.log[n.last()].Term
	switch n.Bug {
	case "votes-for-any-log":
		return true
	case "votes-by-length":
		return request.Index >= n.last()
	case "votes-by-term":
		return request.LogTerm >= lastTerm
	}
	return request.LogTerm > lastTerm || request.LogTerm == lastTerm && request.Index >= n.last()
}

// grantsPreVote refuses as long as the server may have a leader.
func (n *Node) grantsPreVote(request message) bool {
	hasLeader := n.role == "leader" || time.Since(n.heardAt) < ElectionTimeout/2
	return !hasLeader && request.Term > n.term && n.isUpToDate(request)
}

func (n *Node) grantsVote(request message) bool {
	n.observeTerm(request.Term)
	isFree := n.votedFor == nobody || n.votedFor == request.From || n.Bug == "votes-twice"
	if request.Term < n.term || !isFree || !n.isUpToDate(request) {
		return false
	}
	n.votedFor = request.From
	n.storeVote()
	if n.role != "leader" {
		n.resetTimer()
	}
	return true
}
