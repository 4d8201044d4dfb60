package main

import (
	"slices"
	"time"
)

// explainLag reports a server that stays behind, by what it has done of late.
func (own *life) explainLag(leader *life) {
	has := func(kind string) bool { return time.Since(own.recent[kind].time) < patience/2 }
	installs, refuses := has("accepts"+installSnapshot), has("refuses"+appendEntries)
	after, symptom, key, text := own.refusedAfter.index, "", "no-entries", "it handles no entries"
	switch {
	case own.raft == nil:
		key, text = "no-start", "NewRaft does not return"
	case installs && own.conflictsWithSnapshot():
		symptom, key, text = "snapshot loop", "snapshot-loop", "it installs snapshots again and again, and keeps a conflicting log"
	case refuses && own.disk.hasCompacted(max(after, 1)) && after < own.disk.end().index:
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
	own.diagnose(progress, "lag/"+key, symptom, "does not catch up with leader %d: "+text, leader.server)
}

// explainNoLeader reports why no sole leader has committed its log.
func (c *cluster) explainNoLeader() {
	if found := c.leaders(); len(found) > 0 {
		leader := found[0]
		for _, server := range votersOf(leader.members()) {
			if each := c.lives[server]; !each.disk.holds(leader.disk.end()) {
				each.explainLag(leader)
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
			best.diagnose(progress, "unfinished-change", "unfinished change",
				"has the best log, but no server is elected while voter %d has another configuration", server)
			return
		}
	}
	best.report(progress, "no-leader", "has the best log, but no server is elected")
}
