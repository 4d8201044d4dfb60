// This file crashes a server of hashicorp/raft between two writes, or within one that the
// interfaces of the stores do not call atomic.
//
// The stores of the simulated cluster (main.go) call it in the runs of the scenario splitWrites.
// The more often a run has passed a place, the less likely a crash is there, so that rare places
// get their turn. A life is one server from a start to its next crash.

package main

import (
	"time"

	"github.com/hashicorp/raft"
)

// A favourite is the server that alone may win elections for a while.
type favourite struct {
	candidate int
	endsAt    time.Time
}

// blocks reports whether a request is lost for the sake of the favourite.
func (f favourite) blocks(sent flight) bool {
	return sent.isVote && sent.from != f.candidate && time.Now().Before(f.endsAt)
}

// splits may crash the server at a place between writes, and reports whether it has. What the disk
// lacks does most harm in a leader, so the server then often gets the next election.
func (node *life) splits(place string) bool {
	isRunning := node.raft != nil && !node.isDown && !node.isBootstrapping // parts_starts.go covers the starts
	if node.scenario != splitWrites || node.isFaultFree || !isRunning || time.Now().Before(node.favourite.endsAt) {
		return false
	}
	site := callSite{place, node.role}
	node.visits[site]++
	if !chance(0.4 / float64(node.visits[site])) {
		return false
	}
	node.restart(node.server, 0)
	if !node.isDown {
		return false
	}
	noteCondition("split write")
	if chance(0.6) {
		node.favourite = (favourite{node.server, time.Now().Add(4 * unit)})
		if node.leader != node.server {
			node.isolate(node.leader)
		}
	}
	return true
}

// splitsAppend may crash the server with only the first of these entries stored. A
// CommitTrackingLogStore must store them atomically.
func (node *life) splitsAppend(logs []*raft.Log) bool {
	if len(logs) < 2 || node.tracksCommits || !node.splits("within StoreLogs") {
		return false
	}
	for _, log := range logs[:1+random.Intn(len(logs)-1)] {
		node.checkStored(log)
		node.disk.store(log)
	}
	return true
}

// splitsDeletion may crash the server with only a part of a range deleted, which leaves no gap.
func (node *life) splitsDeletion(first, last uint64) bool {
	d := node.disk
	first = max(first, d.first)
	last = min(last, d.last)
	if first >= last || !node.splits("within DeleteRange") {
		return false
	}
	// A truncation deletes from the end of the log, and a compaction from its start.
	if middle := first + uint64(random.Intn(int(last-first))); last > d.base().index {
		d.delete(middle+1, last)
	} else {
		d.delete(first, middle)
	}
	return true
}
