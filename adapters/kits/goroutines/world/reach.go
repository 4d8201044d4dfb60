// This file has the one list of the faults, commands and situations that a check should reach. A pass
// names those that no run has reached.

package main

import (
	"fmt"
	"slices"

	"raftref/goroutines/protocol"
)

// The situations. The other keys of the list are kinds of items.
const (
	downMinority     = "down-minority"
	silentMinority   = "silent-minority"
	frozenMinority   = "frozen-minority"
	slowMinority     = "slow-minority"
	blackout         = "blackout"
	readAtNewLeader  = "read-at-new-leader"
	outdatedSnapshot = "outdated-snapshot"
	variedThreshold  = "varied-threshold"
)

// An omission is a fault, a command or a situation that a run has gone without.
type omission struct {
	What string `json:"what"`
	Why  string `json:"why"`
	How  string `json:"how"`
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
	case downMinority, silentMinority, frozenMinority, slowMinority, readAtNewLeader, outdatedSnapshot:
		return len(w.Members) < 3
	}
	return false
}

// goals returns the list, with the reasons that this run knows for each gap.
func (w *world) goals() []goal {
	var goals []goal
	add := func(what, why, how string, keys ...string) {
		if len(keys) > 0 && w.isTooSmallFor(keys[0]) { // its item may have been made, without an effect
			why, how, keys = ifElse(len(w.Members) == 1, "the cluster has one server", "two servers cannot do without one"), "use 3 servers", nil
		}
		goals = append(goals, goal{keys, omission{What: what, Why: why, How: how}})
	}
	switchable := func(what string, fault protocol.Faults, name string, keys ...string) {
		if !w.allows(fault) {
			add(what, "the adapter switches them off", "remove "+name+" from Config.Without")
		} else {
			add(what, "", "", keys...)
		}
	}
	if w.isTooSmallFor(partition) {
		add("replication and contested elections", "", "", partition)
	}
	add("partitions", "", "", partition)
	add("one-way cuts", "", "", cut)
	add("late packets", "", "", delays)
	add("pauses of goroutines", "", "", pauses)
	switchable("restarts", protocol.Restarts, "Restarts", kill, power)
	if w.allows(protocol.Restarts) {
		switchable("power losses", protocol.PowerLosses, "PowerLosses", power)
		add("a blackout", "", "", blackout)
		add("commits while a minority is down", "", "", downMinority)
	}
	switchable("resets of connections", protocol.Resets, "Resets", reset)
	switchable("long pauses", protocol.LongPauses, "LongPauses", freeze)
	add("commits while a minority is silent", "", "", silentMinority)
	if w.allows(protocol.LongPauses) {
		add("commits while a minority accepts and never answers", "", "", frozenMinority)
	}
	if w.storesState() {
		add("commits while a minority has a slow disk", "", "", slowMinority)
	}
	if w.allows(protocol.Resets) {
		switchable("dead connections", protocol.DeadConnections, "DeadConnections", deadConnections)
	}
	switchable("clock jumps", protocol.ClockJumps, "ClockJumps", clockJump)
	switchable("other orders of a directory", protocol.DirectoryOrder, "DirectoryOrder", directoryOrder)
	switchable("small buffers of sockets", protocol.SmallBuffers, "SmallBuffers", socketBuffers)
	switchable("short reads", protocol.ShortReads, "ShortReads", shortReads)
	if w.has[protocol.Read] { // only a lease relies on the rate of a clock
		add("clock drift", "", "set Config.ClockDrift", clockDrift)
	}
	if w.mayPad() || !w.allows(protocol.LargeCommands) {
		switchable("large commands", protocol.LargeCommands, "LargeCommands", largeCommand)
	} else {
		add("large commands", fmt.Sprintf("the adapter fails on a Value of %d bytes", longValueSize), "pass on the whole Value")
	}
	if w.AtLeastOnce {
		add("repeated writes, deletes and compare-and-set", "the adapter sets Config.AtLeastOnce", "")
	} else {
		add("deletes", "", "set Raft.Delete", protocol.Delete)
		add("compare-and-set", "", "set Raft.CompareAndSet", protocol.CompareAndSet)
	}
	add("long logs", "", "", load)
	if w.has[protocol.Read] {
		add("a read at a leader's election", "", "", readAtNewLeader)
	}
	if w.has[protocol.Add] && len(w.Spares) == 0 {
		add("additions of servers", "the cluster has no spares", "set Config.Spares")
	} else {
		add("additions of servers", "", "set Raft.AddServer", protocol.Add)
	}
	add("removals of servers", "", "set Raft.RemoveServer", protocol.Remove)
	if w.has[protocol.Add] && w.has[protocol.Remove] {
		add("the return of a removed server", "the kit never uses its id again", "")
	}
	if w.mayTakeSnapshots() {
		add("different snapshot thresholds", "", "use s.SnapshotThreshold()", variedThreshold)
		add("a snapshot that arrives after newer entries", "", "", outdatedSnapshot)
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
			How: "if they are meant to survive a crash, set Config.ForceRestarts; if not, add Restarts to Config.Without",
		})
	}
	if w.isProgressHidden {
		omissions = append(omissions, omission{"progress", "the adapter shows no commit", "set Raft.Write or State.Commit, or call s.Apply"})
	}
	return omissions
}
