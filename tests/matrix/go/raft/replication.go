package raft

import (
	"slices"
	"time"
)

// mostEntries is the size of a batch, which no adapter can change.
const mostEntries = 32

// progress is what a leader knows of a follower.
type progress struct {
	next, match, confirmedRound int
	isBusy                      bool
}

func (n *Node) lead() {
	n.role, n.termStart = "leader", n.last()+1
	for _, p := range n.peers {
		match := p.match
		if p.progress = (progress{next: n.last() + 1}); n.Bug == "keeps-match-index" {
			p.match = match
		}
	}
	if n.HasNoOp {
		n.appendOwn(Entry{})
	} else {
		n.broadcast()
	}
}

// appendOwn adds an entry of the leader's term, and returns its index.
func (n *Node) appendOwn(entry Entry) int {
	entry.Term = n.term
	n.log = append(n.log, entry)
	n.storeEntries(n.last(), n.Bug != "leader-not-synced")
	n.broadcast()
	n.advanceCommit()
	return n.last()
}

func (n *Node) broadcast() {
	n.timer.Reset(heartbeat)
	for _, p := range n.peers {
		n.replicate(p)
	}
}

func (n *Node) replicate(p *peer) {
	if p.isBusy && !n.SendsInParallel {
		return
	}
	p.isBusy = true
	previous, round := min(p.next-1, n.last()), n.round
	request := message{
		Kind: appendEntries, Term: n.term, Index: previous, LogTerm: n.log[previous].Term, Commit: n.commit,
		Entries: slices.Clone(n.log[previous+1 : min(n.last(), previous+mostEntries)+1]),
	}
	go n.call(p, request, func(reply *message) {
		if n.role == "leader" && n.term == request.Term {
			if p.isBusy = false; reply != nil {
				n.takeReply(p, request, *reply, round)
			}
		}
	})
}

func (n *Node) takeReply(p *peer, request, reply message, round int) {
	if n.Bug == "reads-by-old-replies" {
		round = n.round
	}
	p.confirmedRound = max(p.confirmedRound, round)
	before := p.next
	if reply.IsAccepted {
		p.match = max(p.match, request.Index+len(request.Entries))
		p.next = max(p.next, p.match+1)
		n.advanceCommit()
	} else if request.Index == p.next-1 {
		p.next = max(p.match+1, reply.Index)
	}
	n.changed.Broadcast()
	// In parallel, a newer request is on its way unless this one was full or refused.
	isBehind := p.next != before && (!reply.IsAccepted || len(request.Entries) == mostEntries) || p.calls == 0 && p.next <= n.last()
	if !n.SendsInParallel {
		isBehind = p.next <= n.last() || p.confirmedRound < n.round
	}
	if isBehind {
		n.replicate(p)
	}
}

func (n *Node) advanceCommit() {
	for index := n.last(); index > n.commit; index-- {
		replicas := 1
		for _, p := range n.peers {
			if p.match >= index {
				replicas++
			}
		}
		isReplicated := n.isMajority(replicas) || n.Bug == "commits-by-half" && replicas >= len(n.Addresses)/2
		if isReplicated && (n.log[index].Term == n.term || n.Bug == "commits-old-terms") {
			n.commitUpTo(index)
		}
	}
}

func (n *Node) commitUpTo(index int) {
	if index <= n.commit {
		return
	}
	if n.commit = index; n.StoresCommit {
		n.storeCommit()
	}
	n.apply()
}

func (n *Node) apply() {
	for n.applied < min(n.commit, n.last()) {
		n.applied++
		entry := n.log[n.applied]
		if entry.Key != "" {
			n.values[entry.Key] = entry.Value
		}
		if n.OnApply != nil {
			n.OnApply(n.applied, entry)
		}
	}
	n.changed.Broadcast()
}

// acceptEntries handles AppendEntries. With a refusal, it returns the index from which to go on.
func (n *Node) acceptEntries(request message) (isAccepted bool, next int) {
	n.observeTerm(request.Term)
	if request.Term < n.term && (n.Bug != "accepts-old-leader" || n.role == "leader") {
		return false, 0
	}
	n.role, n.heardAt = "follower", time.Now()
	n.resetTimer()
	if n.Bug == "clears-vote" {
		n.votedFor = nobody
	}
	previous := request.Index
	if previous > n.last() {
		return false, n.last() + 1
	}
	if term := n.log[previous].Term; term != request.LogTerm && n.Bug != "skips-consistency-check" {
		return false, slices.IndexFunc(n.log, func(entry Entry) bool { return entry.Term == term })
	}
	n.merge(previous+1, request.Entries)
	limit := previous + len(request.Entries)
	if n.Bug == "commits-too-far" {
		limit = n.last()
	}
	n.commitUpTo(min(request.Commit, limit))
	return true, 0
}

// merge puts entries into the log from an index on.
func (n *Node) merge(index int, entries []Entry) {
	truncatesAlways := n.Bug == "truncates-always" && len(entries) > 0
	for !truncatesAlways && len(entries) > 0 && index <= n.last() {
		if n.log[index].Term != entries[0].Term && n.Bug != "keeps-conflicts" {
			break
		}
		index, entries = index+1, entries[1:]
	}
	if len(entries) > 0 {
		n.log = append(n.log[:index], entries...)
		n.storeEntries(index, n.Bug != "follower-not-synced")
	}
}
