package main

import (
	"fmt"
	"strings"
	"sync"
	"time"
)

// This file has a scripted Raft, which runs over each protocol. Server 1 wins an election and commits
// two entries. Then server 3 asks server 2 for its vote in the same term. With the argument
// "votes-twice", it gets it. With "commits-early", the leader does not wait for an acknowledgement.

type VoteArgs struct{ Term, CandidateId, LastLogIndex, LastLogTerm, Group int }

type VoteReply struct {
	Term        int
	VoteGranted bool
}

type Entry struct {
	Term    int
	Command any
}

type AppendArgs struct {
	Term, LeaderId, PrevLogIndex, PrevLogTerm, LeaderCommit int
	Entries                                                 []Entry
}

type AppendReply struct {
	Term    int
	Success bool
}

// Operation is a client's request, whose method is named like one of Raft.
type Operation struct {
	Key    string
	Term   int
	Values map[string][]float64
	Next   *Operation
	At     time.Time
	Bytes  [2]uint16
}

type Raft struct{ votedFor int }

func (r *Raft) RequestVote(args VoteArgs, reply *VoteReply) error {
	if r.votedFor == 0 || argument == "votes-twice" || args.Group > 0 {
		r.votedFor = args.CandidateId
	}
	*reply = VoteReply{args.Term, r.votedFor == args.CandidateId}
	return nil
}

func (r *Raft) AppendEntries(args AppendArgs, reply *AppendReply) error {
	// A later request may be answered first.
	time.Sleep(time.Duration(len(args.Entries)) * 20 * time.Millisecond)
	*reply = AppendReply{args.Term, true}
	return nil
}

func (r *Raft) Append(Operation, *bool) error { return nil }

// handle decodes and serves a request of any method.
func (r *Raft) handle(method string, decode func(any) error) any {
	switch method {
	case "RequestVote":
		return handleWith(r.RequestVote, decode)
	case "AppendEntries":
		return handleWith(r.AppendEntries, decode)
	}
	return handleWith(r.Append, decode)
}

func handleWith[Args, Reply any](handler func(Args, *Reply) error, decode func(any) error) any {
	var args Args
	var reply Reply
	must(0, decode(&args))
	handler(args, &reply)
	return reply
}

// A caller makes calls to one server.
type caller func(method string, args, reply any) error

func addProtocol(name string, listen func(*Raft), connect func(to int) caller) {
	server := func(script func(call caller)) func() {
		return func() {
			go listen(&Raft{})
			until(1)
			if script != nil {
				script(connect(2))
			}
		}
	}
	scenarios[name] = scenario{servers: []func(){server(lead), server(nil), server(rival)}}
}

var operation = Operation{Key: "x", Values: map[string][]float64{"b": {1.5}, "a": {-2}}, Next: &Operation{Key: "\x00\xff"}, Bytes: [2]uint16{1, 300}}

func lead(call caller) {
	var vote VoteReply
	must(0, call("RequestVote", VoteArgs{Term: 1, CandidateId: 1}, &vote))
	must(0, call("Append", operation, new(bool)))
	entries := []Entry{{1, operation}, {1, strings.Repeat("long ", 2000)}}
	var replication sync.WaitGroup
	for _, sent := range [][]Entry{entries, nil} {
		replication.Go(func() {
			must(0, call("AppendEntries", AppendArgs{Term: 1, LeaderId: 1, Entries: sent}, new(AppendReply)))
		})
		time.Sleep(time.Microsecond)
	}
	if argument != "commits-early" {
		replication.Wait()
	}
	var ack AppendReply
	must(0, call("AppendEntries", AppendArgs{1, 1, 2, 1, 2, nil}, &ack))
	fmt.Println("leader:", vote.VoteGranted, ack.Success)
}

func rival(call caller) {
	until(2)
	must(0, call("RequestVote", VoteArgs{1, 3, 2, 1, 0}, new(VoteReply)))
	if argument == "two-groups" {
		must(0, call("RequestVote", VoteArgs{1, 3, 0, 0, 1}, new(VoteReply)))
	}
}
