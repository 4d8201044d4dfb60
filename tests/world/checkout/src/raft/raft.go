// Package raft is a Raft with threads and timers for the tests of raft-ref lab. The environment
// variable BUG switches on one fault.
package raft

import (
	"bytes"
	"encoding/gob"
	"math/rand"
	"os"
	"sync"
	"time"

	"course/labrpc"
)

var bug = os.Getenv("BUG")

type ApplyMsg struct {
	CommandValid, SnapshotValid               bool
	CommandIndex, SnapshotIndex, SnapshotTerm int
	Command                                   interface{}
	Snapshot                                  []byte
}

type Entry struct {
	Term    int
	Command interface{}
}

// Durable is what survives a crash. Log[0] stands for the entry at Base.
type Durable struct {
	Term, Vote, Base int
	Log              []Entry
}

type Raft struct {
	mu    sync.Mutex
	peers []*labrpc.ClientEnd
	me    int
	disk  *Persister
	Durable
	image           []byte
	role            string
	voters          map[int]bool
	next, match     []int
	commit, applied int
	due             time.Time
	isKilled        bool
	changed         *sync.Cond
}

func Make(peers []*labrpc.ClientEnd, me int, disk *Persister, out chan ApplyMsg) *Raft {
	r := &Raft{peers: peers, me: me, disk: disk, role: "follower", image: disk.ReadSnapshot()}
	if gob.NewDecoder(bytes.NewReader(disk.ReadRaftState())).Decode(&r.Durable) != nil {
		r.Durable = Durable{Vote: -1, Log: []Entry{{}}}
	}
	r.commit, r.applied, r.changed = r.Base, r.Base, sync.NewCond(&r.mu)
	r.postpone()
	if bug != "skeleton" {
		go r.keepTime()
		go r.deliver(out)
	}
	return r
}

func (r *Raft) Start(command interface{}) (int, int, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.role == "leader" && bug != "only-elects" {
		r.Log = append(r.Log, Entry{r.Term, command})
		r.store()
		if bug == "commits-alone" {
			r.learn(r.last())
		}
		r.broadcast()
	}
	return r.last(), r.Term, r.role == "leader"
}

func (r *Raft) Snapshot(index int, image []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if index > r.Base {
		r.cut(index, r.termAt(index), image)
	}
}

func (r *Raft) Kill() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isKilled = true
	r.changed.Broadcast()
}

func (r *Raft) last() int            { return r.Base + len(r.Log) - 1 }
func (r *Raft) termAt(index int) int { return r.Log[index-r.Base].Term }

func (r *Raft) store() {
	kept := r.Durable
	if bug == "forgets-vote" {
		kept.Vote = -1
	}
	var data bytes.Buffer
	if bug != "stores-nothing" && gob.NewEncoder(&data).Encode(kept) == nil {
		r.disk.Save(data.Bytes(), r.image)
	}
}

func (r *Raft) cut(index, term int, image []byte) {
	rest := []Entry{{Term: term}}
	if index < r.last() && r.termAt(index) == term {
		rest = append(rest, r.Log[index-r.Base+1:]...)
	}
	r.Base, r.Log, r.image = index, rest, image
	r.store()
}

func (r *Raft) postpone() {
	r.due = time.Now().Add(time.Duration(300+rand.Intn(300)) * time.Millisecond)
}

// isCurrent takes up the term of a message, and says whether the message is of the present term.
func (r *Raft) isCurrent(term int) bool {
	if term > r.Term {
		r.Term, r.Vote, r.role = term, -1, "follower"
		r.store()
	}
	return term == r.Term
}

func (r *Raft) keepTime() {
	for {
		r.mu.Lock()
		switch {
		case r.isKilled:
			r.mu.Unlock()
			return
		case r.role == "leader" && time.Now().After(r.due):
			r.broadcast()
		case time.Now().After(r.due):
			r.stand()
		}
		r.mu.Unlock()
		if bug != "never-sleeps" {
			time.Sleep(20 * time.Millisecond)
		}
	}
}

func (r *Raft) deliver(out chan ApplyMsg) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for !r.isKilled {
		var next ApplyMsg
		switch {
		case r.applied < r.Base:
			r.applied = r.Base
			next = ApplyMsg{SnapshotValid: true, SnapshotIndex: r.Base, SnapshotTerm: r.Log[0].Term, Snapshot: r.image}
			if bug == "keeps-snapshot-to-itself" {
				continue
			}
		case r.applied < r.commit && r.applied < r.last():
			r.applied++
			next = ApplyMsg{CommandValid: true, CommandIndex: r.applied, Command: r.Log[r.applied-r.Base].Command}
		default:
			r.changed.Wait()
			continue
		}
		if bug == "applies-under-lock" {
			out <- next
			continue
		}
		r.mu.Unlock()
		out <- next
		r.mu.Lock()
	}
}

type Ballot struct{ Term, CandidateId, LastLogIndex, LastLogTerm int }

type BallotReply struct {
	Term        int
	VoteGranted bool
}

func (r *Raft) stand() {
	r.Term, r.Vote, r.role, r.voters = r.Term+1, r.me, "candidate", map[int]bool{r.me: true}
	r.store()
	r.postpone()
	ballot := Ballot{r.Term, r.me, r.last(), r.termAt(r.last())}
	for peer := range r.peers {
		if peer != r.me {
			go r.canvass(peer, ballot)
		}
	}
}

func (r *Raft) canvass(peer int, ballot Ballot) {
	var reply BallotReply
	if !r.peers[peer].Call("Raft.RequestVote", &ballot, &reply) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	isFresh := r.isCurrent(reply.Term) || bug == "counts-old-votes"
	if !isFresh || !reply.VoteGranted || r.role != "candidate" {
		return
	}
	if r.voters[peer] = true; 2*len(r.voters) > len(r.peers) {
		r.role, r.next, r.match = "leader", make([]int, len(r.peers)), make([]int, len(r.peers))
		for each := range r.next {
			r.next[each] = r.last() + 1
		}
		r.broadcast()
	}
}

func (r *Raft) RequestVote(ballot *Ballot, reply *BallotReply) {
	r.mu.Lock()
	defer r.mu.Unlock()
	term := r.termAt(r.last())
	isAsGood := ballot.LastLogTerm > term || ballot.LastLogTerm == term && ballot.LastLogIndex >= r.last()
	if r.isCurrent(ballot.Term) && isAsGood && (r.Vote < 0 || r.Vote == ballot.CandidateId) {
		r.Vote, reply.VoteGranted = ballot.CandidateId, true
		r.store()
		r.postpone()
	}
	reply.Term = r.Term
}

type Batch struct {
	Term, PrevLogIndex, PrevLogTerm, LeaderCommit int
	Entries                                       []Entry
}

type Image struct {
	Term, LastIncludedIndex, LastIncludedTerm int
	Data                                      []byte
}

type Receipt struct {
	Term, Retry int
	Success     bool
}

func (r *Raft) broadcast() {
	r.due = time.Now().Add(100 * time.Millisecond)
	for peer, next := range r.next {
		switch {
		case peer == r.me:
		case next <= r.Base && bug != "never-sends-snapshots" && bug != "reads-below-snapshot":
			go r.replicate(peer, r.Term, r.Base, "Raft.InstallSnapshot", &Image{r.Term, r.Base, r.Log[0].Term, r.image})
		case next > r.Base || bug == "reads-below-snapshot":
			batch := Batch{r.Term, next - 1, r.termAt(next - 1), r.commit, nil}
			batch.Entries = append(batch.Entries, r.Log[next-r.Base:]...)
			go r.replicate(peer, r.Term, r.last(), "Raft.AppendEntries", &batch)
		}
	}
}

func (r *Raft) replicate(peer, term, end int, method string, request interface{}) {
	var receipt Receipt
	if !r.peers[peer].Call(method, request, &receipt) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.isCurrent(receipt.Term) || term != r.Term {
		return
	}
	if !receipt.Success {
		if receipt.Retry > r.match[peer] && receipt.Retry < r.next[peer] {
			r.next[peer] = receipt.Retry
		}
		return
	}
	if bug == "matches-own-log" {
		end = r.last()
	}
	if end > r.match[peer] {
		r.match[peer], r.next[peer] = end, end+1
	}
	for index := r.last(); index > r.commit; index-- {
		holders := 1
		for _, match := range r.match {
			if match >= index {
				holders++
			}
		}
		if bug == "needs-all" && holders < len(r.peers) || bug == "needs-server-1" && r.me != 1 && r.match[1] < index {
			continue
		}
		if 2*holders > len(r.peers) && (r.termAt(index) == r.Term || bug == "commits-old-term") {
			r.learn(index)
		}
	}
}

func (r *Raft) learn(commit int) {
	if commit > r.commit {
		r.commit = commit
		r.changed.Broadcast()
	}
}

func (r *Raft) follows(term int, receipt *Receipt) bool {
	if r.isCurrent(term) {
		if bug == "candidate-clears-its-vote" && r.role == "candidate" {
			r.Vote = -1
		}
		r.role = "follower"
		r.postpone()
	}
	receipt.Term = r.Term
	return term == r.Term
}

func (r *Raft) AppendEntries(batch *Batch, receipt *Receipt) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.follows(batch.Term, receipt) {
		return
	}
	index := batch.PrevLogIndex
	if index > r.last() || index >= r.Base && r.termAt(index) != batch.PrevLogTerm {
		receipt.Retry = r.commit + 1
		return
	}
	if bug == "always-truncates" && index >= r.Base {
		r.Log = r.Log[:index-r.Base+1]
	}
	for _, entry := range batch.Entries {
		if index++; index > r.last() || index > r.Base && r.termAt(index) != entry.Term {
			r.Log = append(r.Log[:index-r.Base], entry)
		}
	}
	if len(batch.Entries) > 0 || bug == "always-truncates" {
		r.store()
	}
	if batch.LeaderCommit < index {
		index = batch.LeaderCommit
	}
	r.learn(index)
	receipt.Success = true
}

func (r *Raft) InstallSnapshot(image *Image, receipt *Receipt) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if receipt.Success = r.follows(image.Term, receipt); receipt.Success && image.LastIncludedIndex > r.commit {
		r.cut(image.LastIncludedIndex, image.LastIncludedTerm, image.Data)
		r.learn(image.LastIncludedIndex)
	}
}
