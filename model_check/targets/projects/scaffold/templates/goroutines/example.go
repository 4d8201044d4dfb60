// This file is an example: a small key-value store on Raft, with goroutines, net/rpc and a log file.
// It knows nothing of raft-ref. Delete it once adapter.go starts your own Raft.

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"net/rpc"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

const (
	heartbeatInterval  = 100 * time.Millisecond
	minElectionTimeout = 250 * time.Millisecond
	maxElectionTimeout = 500 * time.Millisecond
	callTimeout        = 500 * time.Millisecond
	nobody             = 0
)

var (
	errNotLeader = errors.New("this server is not the leader")
	errReplaced  = errors.New("another leader has replaced the entry")
)

// An Operation sets a key. With an empty value, it only reads the key.
type Operation struct{ Key, Value string }

// An Entry is an operation in the log.
type Entry struct {
	Term    int
	Command Operation
}

// An outcome is the term of an applied entry, and the value of its key afterwards.
type outcome struct {
	term  int
	value string
}

// A Node is one server.
type Node struct {
	id      int
	peers   []*peer
	onApply func(index int, operation Operation)

	mu          sync.Mutex // guards all below, and the indexes of the peers
	file        *os.File
	term        int
	votedFor    int
	log         []Entry // log[0] is a sentinel
	role        string
	deadline    time.Time // of the election timer
	commitIndex int
	committed   *sync.Cond // signals a new commitIndex
	values      map[string]string
	waiting     map[int][]chan outcome // the clients, by the index of their entry
}

// Start starts a server that keeps its log in dir. The ids of the servers count from 1, and
// addresses[0] belongs to server 1.
func Start(id int, addresses []string, dir string, onApply func(int, Operation)) (*Node, error) {
	n := &Node{
		id: id, onApply: onApply, log: []Entry{{}}, role: "follower",
		values: map[string]string{}, waiting: map[int][]chan outcome{},
	}
	n.committed = sync.NewCond(&n.mu)
	for i, address := range addresses {
		if i+1 != id {
			n.peers = append(n.peers, &peer{address: address})
		}
	}
	if err := n.load(dir); err != nil {
		return nil, err
	}
	if err := rpc.RegisterName("Raft", n); err != nil {
		return nil, err
	}
	listener, err := net.Listen("tcp", addresses[id-1])
	if err != nil {
		return nil, err
	}
	n.resetElectionTimer()
	go rpc.Accept(listener)
	go n.runTimers()
	go n.applyCommitted()
	return n, nil
}

// Execute commits an operation, and returns the value of its key. Reads go through the log, too.
func (n *Node) Execute(ctx context.Context, operation Operation) (string, error) {
	n.mu.Lock()
	if n.role != "leader" {
		n.mu.Unlock()
		return "", errNotLeader
	}
	index, term, done := len(n.log), n.term, make(chan outcome, 1)
	n.waiting[index] = append(n.waiting[index], done)
	n.log = append(n.log, Entry{term, operation})
	n.store(index)
	n.broadcast()
	n.mu.Unlock()

	select {
	case applied := <-done:
		if applied.term != term {
			return "", errReplaced
		}
		return applied.value, nil
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

func (n *Node) applyCommitted() {
	n.mu.Lock()
	for index := 1; ; index++ {
		for index > n.commitIndex {
			n.committed.Wait()
		}
		entry := n.log[index]
		if entry.Command.Value != "" {
			n.values[entry.Command.Key] = entry.Command.Value
		}
		n.onApply(index, entry.Command)
		for _, done := range n.waiting[index] {
			done <- outcome{entry.Term, n.values[entry.Command.Key]}
		}
		delete(n.waiting, index)
	}
}

// Elections. Here and below, the caller of a method holds n.mu unless the method takes it.

// RequestVoteArgs asks for a vote.
type RequestVoteArgs struct{ Term, CandidateID, LastLogIndex, LastLogTerm int }

// RequestVoteReply grants or refuses a vote.
type RequestVoteReply struct {
	Term        int
	VoteGranted bool
}

// runTimers sends a leader's heartbeats, and starts the elections of the other servers.
func (n *Node) runTimers() {
	for {
		n.mu.Lock()
		if n.role != "leader" && !time.Now().Before(n.deadline) {
			n.startElection()
		}
		rest := min(time.Until(n.deadline), heartbeatInterval)
		if n.role == "leader" {
			n.broadcast()
			rest = heartbeatInterval
		}
		n.mu.Unlock()
		time.Sleep(rest)
	}
}

func (n *Node) resetElectionTimer() {
	n.deadline = time.Now().Add(minElectionTimeout + rand.N(maxElectionTimeout-minElectionTimeout))
}

func (n *Node) isMajority(count int) bool { return 2*count > len(n.peers)+1 }

func (n *Node) lastEntry() (index, term int) { return len(n.log) - 1, n.log[len(n.log)-1].Term }

// observeTerm makes this server a follower if another server has a later term.
func (n *Node) observeTerm(term int) {
	if term > n.term {
		if n.role == "leader" {
			n.resetElectionTimer()
		}
		n.term, n.votedFor, n.role = term, nobody, "follower"
		n.store(len(n.log))
	}
}

func (n *Node) startElection() {
	n.term, n.votedFor, n.role = n.term+1, n.id, "candidate"
	n.store(len(n.log))
	n.resetElectionTimer()
	lastIndex, lastTerm := n.lastEntry()
	args, votes := RequestVoteArgs{n.term, n.id, lastIndex, lastTerm}, 1
	for _, p := range n.peers {
		go func() {
			var reply RequestVoteReply
			if p.call("Raft.RequestVote", args, &reply) != nil {
				return
			}
			n.mu.Lock()
			defer n.mu.Unlock()
			n.observeTerm(reply.Term)
			if reply.VoteGranted && n.role == "candidate" && n.term == args.Term {
				if votes++; n.isMajority(votes) {
					n.becomeLeader()
				}
			}
		}()
	}
	if n.isMajority(votes) {
		n.becomeLeader()
	}
}

// RequestVote handles a candidate's request.
func (n *Node) RequestVote(args RequestVoteArgs, reply *RequestVoteReply) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.observeTerm(args.Term)
	reply.Term = n.term
	lastIndex, lastTerm := n.lastEntry()
	isUpToDate := args.LastLogTerm > lastTerm || args.LastLogTerm == lastTerm && args.LastLogIndex >= lastIndex
	isFree := n.votedFor == nobody || n.votedFor == args.CandidateID
	if args.Term == n.term && isFree && isUpToDate {
		n.votedFor = args.CandidateID
		n.store(len(n.log))
		n.resetElectionTimer()
		reply.VoteGranted = true
	}
	return nil
}

func (n *Node) becomeLeader() {
	n.role = "leader"
	for _, p := range n.peers {
		p.nextIndex, p.matchIndex = len(n.log), 0
	}
	n.broadcast()
}

// Replication.

// AppendEntriesArgs carries entries, or none as a heartbeat.
type AppendEntriesArgs struct {
	Term, PrevLogIndex, PrevLogTerm, LeaderCommit int
	Entries                                       []Entry
}

// AppendEntriesReply accepts or rejects entries. After a rejection, the leader goes back to
// ConflictIndex.
type AppendEntriesReply struct {
	Term, ConflictIndex int
	Success             bool
}

func (n *Node) broadcast() {
	for _, p := range n.peers {
		n.replicate(p)
	}
	n.advanceCommitIndex() // a single server is its own majority
}

// replicate sends a follower the entries that it may lack.
func (n *Node) replicate(p *peer) {
	prev := p.nextIndex - 1
	args := AppendEntriesArgs{n.term, prev, n.log[prev].Term, n.commitIndex, slices.Clone(n.log[prev+1:])}
	go func() {
		var reply AppendEntriesReply
		if p.call("Raft.AppendEntries", args, &reply) != nil {
			return
		}
		n.mu.Lock()
		defer n.mu.Unlock()
		n.observeTerm(reply.Term)
		if n.term != args.Term {
			return
		}
		if reply.Success {
			p.matchIndex = max(p.matchIndex, prev+len(args.Entries))
			p.nextIndex = p.matchIndex + 1
			n.advanceCommitIndex()
		} else if prev > p.matchIndex && prev == p.nextIndex-1 { // otherwise the reply is outdated
			p.nextIndex = max(reply.ConflictIndex, p.matchIndex+1)
			n.replicate(p)
		}
	}()
}

// advanceCommitIndex commits the last entry of this term that a majority has stored.
func (n *Node) advanceCommitIndex() {
	for index := len(n.log) - 1; index > n.commitIndex && n.log[index].Term == n.term; index-- {
		count := 1
		for _, p := range n.peers {
			if p.matchIndex >= index {
				count++
			}
		}
		if n.isMajority(count) {
			n.commit(index)
		}
	}
}

func (n *Node) commit(index int) {
	if index > n.commitIndex {
		n.commitIndex = index
		n.committed.Signal()
	}
}

// AppendEntries handles a leader's request.
func (n *Node) AppendEntries(args AppendEntriesArgs, reply *AppendEntriesReply) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.observeTerm(args.Term)
	reply.Term = n.term
	if args.Term < n.term {
		return nil
	}
	n.role = "follower"
	n.resetElectionTimer()
	if args.PrevLogIndex >= len(n.log) {
		reply.ConflictIndex = len(n.log)
		return nil
	}
	if term := n.log[args.PrevLogIndex].Term; term != args.PrevLogTerm {
		reply.ConflictIndex = slices.IndexFunc(n.log, func(entry Entry) bool { return entry.Term == term })
		return nil
	}
	for i, entry := range args.Entries {
		// Only a conflict removes entries, since this request may be older than the log.
		if index := args.PrevLogIndex + 1 + i; index == len(n.log) || n.log[index].Term != entry.Term {
			n.log = append(n.log[:index], args.Entries[i:]...)
			n.store(index)
			break
		}
	}
	n.commit(min(args.LeaderCommit, args.PrevLogIndex+len(args.Entries)))
	reply.Success = true
	return nil
}

// Storage.

// A record is a line of the log file. Its entries replace those from index From on.
type record struct {
	Term, VotedFor, From int
	Entries              []Entry
}

// store makes the term, the vote and the entries from an index on durable.
func (n *Node) store(from int) {
	if err := json.NewEncoder(n.file).Encode(record{n.term, n.votedFor, from, n.log[from:]}); err != nil {
		log.Fatal(err)
	}
	if err := n.file.Sync(); err != nil {
		log.Fatal(err)
	}
}

// load reads the log file, and cuts off a last record that a crash has torn.
func (n *Node) load(dir string) (err error) {
	n.file, err = os.OpenFile(filepath.Join(dir, "raft.log"), os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	data, err := io.ReadAll(n.file)
	if err != nil {
		return err
	}
	size := 0
	for line := range bytes.Lines(data) {
		var r record
		if !bytes.HasSuffix(line, []byte("\n")) || json.Unmarshal(line, &r) != nil {
			break
		}
		n.term, n.votedFor, n.log = r.Term, r.VotedFor, append(n.log[:r.From], r.Entries...)
		size += len(line)
	}
	if err := n.file.Truncate(int64(size)); err != nil {
		return err
	}
	n.store(len(n.log)) // the last process may have written a record without syncing it
	directory, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer directory.Close()
	return directory.Sync() // makes the name of a new file durable
}

// Transport.

// A peer is another server.
type peer struct {
	address               string
	nextIndex, matchIndex int

	mu     sync.Mutex // guards client
	client *rpc.Client
}

// call makes one RPC. After an error, the caller must not read the reply.
func (p *peer) call(method string, args, reply any) error {
	client, err := p.connect()
	if err != nil {
		return err
	}
	select {
	case call := <-client.Go(method, args, reply, nil).Done:
		err = call.Error
	case <-time.After(callTimeout):
		err = os.ErrDeadlineExceeded
	}
	if err != nil {
		p.disconnect(client)
	}
	return err
}

func (p *peer) connect() (*rpc.Client, error) {
	p.mu.Lock()
	client := p.client
	p.mu.Unlock()
	if client != nil {
		return client, nil
	}
	conn, err := net.DialTimeout("tcp", p.address, callTimeout)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.client == nil {
		p.client = rpc.NewClient(conn)
	} else { // another call has connected meanwhile
		conn.Close()
	}
	return p.client, nil
}

func (p *peer) disconnect(client *rpc.Client) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.client == client {
		p.client = nil
		client.Close()
	}
}
