// This file lets a write that returns an error take effect all the same, as after a failed sync.
// The interfaces of hashicorp/raft's stores do not rule that out, so the simulated cluster
// (main.go) tries it.
//
// A server has not acknowledged the entries of a failed StoreLogs, and need not know of them. So
// the checks count these leftovers as a part of its log only once it relies on them, or restarts
// with them. A life is one server from a start to its next crash. noteCondition marks a
// circumstance by which the checker raft-ref tells known bugs apart.

package main

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// The unusual conditions after which a known bug may misuse what a failed write has left.
const usedLeftover, afterTruncation = "entries of a failed write", "store error after truncation"

// A leftover is an entry that a failed StoreLogs has written.
type leftover struct {
	log      raft.Log
	previous position // the entry after which it was written
}

// failedWrites is what the failed writes of a life have left on its disk.
type failedWrites struct {
	leftovers  map[uint64]leftover // by index
	failedTerm uint64
}

// hidesLeftovers reports whether the log store shows a failed write only after a crash, and otherwise
// writes over all of it. A monotonic store must, or it would refuse the repeated write for ever.
func (node *life) hidesLeftovers() bool { return node.isMonotonic || node.exposes != shownLeftovers }

// shownLeftovers returns the indexes of the leftovers that the log store shows, in order.
func (node *life) shownLeftovers() []uint64 {
	if len(node.leftovers) == 0 || node.hidesLeftovers() {
		return nil
	}
	return slices.Sorted(maps.Keys(node.leftovers))
}

// shownRange returns the first and the last index of the log store.
func (node *life) shownRange() (first, last uint64) {
	d := node.disk
	if shown := node.shownLeftovers(); len(shown) > 0 {
		return cmp.Or(d.first, shown[0]), max(d.last, shown[len(shown)-1])
	}
	return d.first, d.last
}

// leaveEntries gives a failed StoreLogs none, some or all of its effect. A CommitTrackingLogStore
// promises an atomic write.
func (node *life) leaveEntries(logs []*raft.Log) {
	// Only the runs aimed at disk faults have leftovers, and only beyond the end of the log.
	if node.scenario != diskFaults || node.tracksCommits || logs[0].Index <= node.disk.last || chance(0.2) {
		return
	}
	if chance(0.4) {
		logs = logs[:1+random.Intn(len(logs))]
	}
	node.adoptLeftovers(logs[0].Index - 1)
	node.dropHiddenLeftovers()
	previous := node.disk.end()
	if logs[0].Index != previous.index+1 { // it would leave a gap
		return
	}
	if node.leftovers == nil { // a new map draws a random number, which would change the other runs
		node.leftovers = map[uint64]leftover{}
	}
	for _, log := range logs {
		node.leftovers[log.Index], previous = leftover{*log, previous}, positionOf(log)
	}
	node.highestIndex = max(node.highestIndex, previous.index)
	node.remember("leftovers", "has the entries from index %d up to %v on its disk despite that error", logs[0].Index, previous)
	if request := node.handling; request != nil && chance(0.6) { // another leader finds them
		node.isolate(request.from)
	} else if chance(0.3) {
		node.restartSoon()
	}
}

func (node *life) restartSoon() {
	time.AfterFunc(node.units(0, 0.1), func() { locked(func() { node.restart(node.server, 0) }) })
}

// readLeftover returns the leftover at this index, if the log store shows one.
func (node *life) readLeftover(index uint64) *raft.Log {
	left, isLeft := node.leftovers[index]
	if !isLeft || node.hidesLeftovers() {
		return nil
	}
	noteCondition(usedLeftover)
	return &left.log
}

// overwriteLeftovers comes before a StoreLogs that succeeds.
func (node *life) overwriteLeftovers(logs []*raft.Log) {
	node.adoptLeftovers(logs[0].Index - 1)
	last := positionOf(logs[len(logs)-1])
	node.deleteLeftovers(logs[0].Index, last.index)
	if next, isLeft := node.leftovers[last.index+1]; isLeft && next.previous != last && chance(0.7) {
		node.restartSoon() // before further writes replace the rest
	}
}

func (node *life) deleteLeftovers(first, last uint64) {
	node.dropHiddenLeftovers()
	maps.DeleteFunc(node.leftovers, func(index uint64, _ leftover) bool { return first <= index && index <= last })
}

func (node *life) dropHiddenLeftovers() {
	if node.hidesLeftovers() {
		clear(node.leftovers)
	}
}

// adoptLeftovers makes the leftovers up to last a part of the log of a running server that relies on
// them.
func (node *life) adoptLeftovers(last uint64) {
	if shown := node.shownLeftovers(); len(shown) == 0 || shown[0] > last {
		return
	}
	node.recordFailedWrite(func() { node.storeLeftovers(last) })
}

// recordFailedWrite records a change of the log that is the disk's doing, so that no rule applies to it.
func (node *life) recordFailedWrite(change func()) {
	if node.disk.version != node.shown.logVersion {
		node.recordSoFar()
	}
	change()
	now := node.shown
	now.logVersion = node.disk.version
	node.recordStep(`"event":"failed_write"`, now)
}

// storeLeftovers moves the leftovers up to last into the log, and checks that they still fit there.
func (node *life) storeLeftovers(last uint64) {
	d := node.disk
	for _, index := range slices.Sorted(maps.Keys(node.leftovers)) {
		if index > last {
			return
		}
		left := node.leftovers[index]
		pos := position{index, node.leftovers[index].log.Term}
		delete(node.leftovers, index)
		switch {
		case index <= d.base().index:
			if node.committedAt(pos) == nil {
				noteCondition(usedLeftover)
			}
		case left.previous != d.end():
			noteCondition(usedLeftover)
			node.report("LogMatching", "spliced-log", "has %v after %v in its log, but has written it after %v", pos, d.end(), left.previous)
			fallthrough
		default:
			node.checkStored(&left.log)
		}
		d.store(&left.log)
	}
}

// keepFailedWrites decides, at a crash, whether the failed writes have reached the disk.
func (node *life) keepFailedWrites() {
	if len(node.leftovers) > 0 && chance(0.8) {
		node.storeLeftovers(math.MaxUint64)
	}
	if d := node.disk; node.failedTerm > d.numbers[termKey] && chance(0.5) {
		d.numbers[termKey] = node.failedTerm
		node.highestTerm = max(node.highestTerm, node.failedTerm)
	}
}

// failedDeletion returns the part of a range that a failed DeleteRange deletes, if any. That leaves
// no gap.
func (node *life) failedDeletion(first, last uint64) (from, to uint64, hasEffect bool) {
	d := node.disk
	from = max(first, d.first)
	part := func() uint64 { return uint64(random.Intn(int(min(last, d.last) - from + 1))) }
	if last < d.last { // a compaction
		if node.scenario == diskFaults && from <= last && chance(0.3) {
			return first, from + part(), true
		}
		return first, last, !chance(0.5)
	}
	// Only a run that aims at this known bug lets a follower's failed truncation take effect.
	isTruncation := d.base().index < from && from <= d.last && node.handling != nil && node.handling.method == appendEntries
	if node.exposes != failedTruncation || !isTruncation || chance(0.2) {
		return first, last, false
	}
	noteCondition(afterTruncation)
	if chance(0.5) {
		from += part()
	}
	return from, last, true
}
