// This file diagnoses a cluster that makes no progress although the faults have ended. It is part
// of the harness, the program that runs a cluster of hashicorp/raft under random faults in virtual
// time.
//
// Each likely cause is reported with its own stable key, so that different bugs stay different
// findings. A life is one server from a start to its next crash.

package main

import (
	"slices"
	"time"
)

// explainLag reports a server that does not catch up, and infers the cause from its recent replies.
// For example, a server that keeps accepting snapshots while its log conflicts with them is in a
// snapshot loop.
func (node *life) explainLag(leader *life) {
	has := func(kind string) bool { return time.Since(node.recent[kind].time) < progressTimeout/2 }
	installs, refuses := has("accepts"+installSnapshot), has("refuses"+appendEntries)
	after, symptom, key, text := node.refusedAfter.index, "", "no-entries", "it handles no entries"
	switch {
	case node.raft == nil:
		key, text = "no-start", "NewRaft does not return"
	case installs && node.conflictsWithSnapshot():
		symptom, key, text = "snapshot loop", "snapshot-loop", "it installs snapshots again and again, and keeps a conflicting log"
	case refuses && node.disk.hasCompacted(max(after, 1)) && after < node.disk.end().index:
		symptom, key, text = "compacted follower", "compacted", "it refuses entries that follow one which it has compacted"
	case installs && refuses:
		key, text = "refuses-after-snapshot", "it refuses the entries that follow its snapshot"
	case installs:
		key, text = "only-snapshots", "it gets nothing but snapshots"
	case refuses || has("refuses"+installSnapshot):
		key, text = "refuses-all", "it refuses every request"
	case has("accepts" + appendEntries):
		key, text = "not-applied", "it accepts requests, but does not apply them all"
	}
	node.reportSymptom(progress, "lag/"+key, symptom, "does not catch up with leader %d: "+text, leader.server)
}

// explainNoLeader reports why there is no single leader with a fully committed log: a voter lags,
// the leader does not commit, or nobody is elected.
func (c *cluster) explainNoLeader() {
	if found := c.leaders(); len(found) > 0 {
		leader := found[0]
		for _, server := range votersOf(leader.members()) {
			if peer := c.lives[server]; !peer.disk.holds(leader.disk.end()) {
				peer.explainLag(leader)
				return
			}
		}
		leader.report(progress, "not-committed", "leads, but does not commit its log")
		return
	}
	best := slices.MaxFunc(c.lives, func(a, b *life) int {
		if a.disk.end().isAhead(b.disk.end()) {
			return 1
		}
		return -1
	})
	members, _ := best.disk.members()
	for _, server := range votersOf(members) {
		if theirs, _ := c.disks[server].members(); describe(theirs) != describe(members) {
			best.reportSymptom(progress, "unfinished-change", "unfinished change",
				"has the best log, but no server is elected while voter %d has another configuration", server)
			return
		}
	}
	best.report(progress, "no-leader", "has the best log, but no server is elected")
}
