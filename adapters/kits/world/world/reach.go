// This file keeps a check from passing without having tested anything. It has the one list of the
// faults and commands that a check should have, beside the goals of its scenes, such as a power loss or a
// delete. Each run notes those that it has missed, with the reason and a remedy. A pass names those
// that no run has reached.

package main

import (
	"fmt"
	"slices"

	"raftref/goroutines/protocol"
)

// The situations. The other keys of the list are kinds of items.
const (
	downMinority    = "down-minority"
	silentMinority  = "silent-minority"
	frozenMinority  = "frozen-minority"
	slowMinority    = "slow-minority"
	variedThreshold = "varied-threshold"
)

// An omission is a fault, a command or a situation that a run has gone without.
type omission struct {
	What   string  `json:"what"`
	Why    string  `json:"why"`
	Advice *advice `json:"advice,omitempty"`
}

// A goal is an entry of the list. It counts as reached with any of its keys.
type goal struct {
	keys []string
	omission
}

func (w *world) reach(key string) { w.reached[key] = true }

// isTooSmallFor reports whether the cluster lacks the servers for a key of the list.
func (w *world) isTooSmallFor(key string) bool {
	switch key {
	case partition, cut, delays, reset, deadConnections:
		return len(w.Members)+len(w.Spares) < 2
	case downMinority, silentMinority, frozenMinority, slowMinority:
		return len(w.Members) < 3
	}
	return false
}

// goals returns the list, with the reasons that this run knows for each gap.
func (w *world) goals() []goal {
	var goals []goal
	// add appends a goal. why and how are the reason and the remedy if it is missed. A goal without
	// keys is always missed.
	add := func(what, why string, how *advice, keys ...string) {
		if len(keys) > 0 && w.isTooSmallFor(keys[0]) { // its item may have been made, without an effect
			why = ifElse(len(w.Members) == 1, "the cluster has one server", "two servers cannot do without one")
			how = advise("use-three-servers")
			keys = nil
		}
		goals = append(goals, goal{keys, omission{What: what, Why: why, Advice: how}})
	}
	// switchable is add for a fault that the adapter can switch off.
	switchable := func(what string, fault protocol.Faults, allow *advice, keys ...string) {
		if !w.allows(fault) {
			add(what, "the adapter switches them off", allow)
		} else {
			add(what, "", nil, keys...)
		}
	}
	if w.isTooSmallFor(partition) {
		add("replication and contested elections", "", nil, partition)
	}
	add("partitions", "", nil, partition)
	add("one-way cuts", "", nil, cut)
	add("late packets", "", nil, delays)
	add("pauses of "+w.thread()+"s", "", nil, pauses)
	switchable("restarts", protocol.Restarts, advise("allow-restarts"), kill, power)
	if w.allows(protocol.Restarts) {
		switchable("power losses", protocol.PowerLosses, advise("allow-power-losses"), power)
		add("commits while a minority is down", "", nil, downMinority)
	}
	switchable("resets of connections", protocol.Resets, advise("allow-resets"), reset)
	switchable("long pauses", protocol.LongPauses, advise("allow-long-pauses"), freeze)
	add("commits while a minority is silent", "", nil, silentMinority)
	if w.allows(protocol.LongPauses) {
		add("commits while a minority accepts and never answers", "", nil, frozenMinority)
	}
	if w.storesState() {
		add("commits while a minority has a slow disk", "", nil, slowMinority)
	}
	if w.allows(protocol.Resets) {
		switchable("dead connections", protocol.DeadConnections, advise("allow-dead-connections"), deadConnections)
	}
	switchable("clock jumps", protocol.ClockJumps, advise("allow-clock-jumps"), clockJump)
	switchable("other orders of a directory", protocol.DirectoryOrder, advise("allow-directory-order"), directoryOrder)
	switchable("small buffers of sockets", protocol.SmallBuffers, advise("allow-small-buffers"), socketBuffers)
	switchable("short reads", protocol.ShortReads, advise("allow-short-reads"), shortReads)
	if w.has[protocol.Read] { // only a lease relies on the rate of a clock
		add("clock drift", "", advise("set-clock-drift"), clockDrift)
	}
	if w.mayPad() || !w.allows(protocol.LargeCommands) {
		switchable("large commands", protocol.LargeCommands, advise("allow-large-commands"), largeCommand)
	} else {
		add("large commands", fmt.Sprintf("the adapter fails on a value of %d bytes", longValueSize), advise("pass-whole-value"))
	}
	if w.AtLeastOnce {
		add("repeated writes, deletes and compare-and-set", "the adapter lets a write take effect twice", nil)
	} else {
		add("deletes", "", advise("define-delete"), protocol.Delete)
		add("compare-and-set", "", advise("define-compare-and-set"), protocol.CompareAndSet)
	}
	add("long logs", "", nil, load)
	if w.has[protocol.Add] && len(w.Spares) == 0 {
		add("additions of servers", "the cluster has no spares", advise("set-spares"))
	} else {
		add("additions of servers", "", advise("define-add-server"), protocol.Add)
	}
	add("removals of servers", "", advise("define-remove-server"), protocol.Remove)
	if w.has[protocol.Add] && w.has[protocol.Remove] {
		add("the return of a removed server", "the kit never uses its id again", nil)
	}
	if w.mayTakeSnapshots() {
		add("different snapshot thresholds", "", advise("use-snapshot-threshold"), variedThreshold)
	}
	return goals
}

// unreached returns the goals that this run has not reached.
func (w *world) unreached() []omission {
	omissions := []omission{}
	for _, goal := range w.goals() {
		if !slices.ContainsFunc(goal.keys, func(key string) bool { return w.reached[key] }) {
			omissions = append(omissions, goal.omission)
		}
	}
	return omissions
}

// lacks returns what the adapter must give or declare before a check can pass.
func (w *world) lacks() []omission {
	omissions := []omission{}
	// A Raft may write its first file with its first entry.
	if w.allows(protocol.Restarts) && !w.storesState() && w.hasCommitted {
		omissions = append(omissions, omission{
			What: "restarts", Why: "the servers seem to store nothing",
			Advice: advise("decide-on-restarts"),
		})
	}
	if w.isProgressHidden {
		omissions = append(omissions, omission{"progress", "the adapter shows no commit", advise("show-progress")})
	}
	return omissions
}
