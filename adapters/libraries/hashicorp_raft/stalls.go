// This file diagnoses a simulated cluster of hashicorp/raft (main.go) that makes no progress
// although its faults have ended.
//
// It looks at each life, which is a server since its last start, and at the recent events that the
// life remembers, such as "refusesAppendEntries". Each likely cause is reported to the checker
// raft-ref with its own stable key, so that different bugs stay different findings. Servers that
// are kept away are cut off on purpose, and do not count.

package main

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// has reports whether the server has had an event of this kind during the stall.
func (node *life) has(kind string) bool {
	return time.Since(node.recent[kind].time) < progressTimeout()/2
}

// explainBlocked reports a server whose start, main loop or pipeline is blocked, which can make the
// cluster miss any goal. It returns whether there is one.
func (c *cluster) explainBlocked() bool {
	for _, node := range c.lives {
		oldest := node.handling
		if oldest == nil && len(node.queued) > 0 {
			oldest = node.queued[0]
		}
		switch {
		case node.isDown || c.away[node.server]:
			continue
		case node.raft == nil && !node.has("up"):
			node.reportSymptom(progress, "lag/no-start", "blocked start", "does not return from NewRaft: it is blocked in %v", node.blockedIn("NewRaft"))
		case oldest != nil && time.Since(oldest.arrived) > progressTimeout()/2:
			place := node.blockedIn("run")
			node.report(progress, "main-loop/"+place, "answers no request: its main loop is blocked in "+place)
		case node.blocked != nil && node.blocked.waiting != nil && c.lives[node.blocked.waiting.to].term <= node.blocked.waiting.term:
			node.blocked.reportBlocked()
		default:
			continue
		}
		return true
	}
	return false
}

// explainLag reports a server that does not catch up, and infers the cause from its recent replies.
// For example, a server that keeps accepting snapshots while its log conflicts with them is in a
// snapshot loop.
func (node *life) explainLag(leader *life) {
	has := node.has
	installs, refuses := has("accepts"+installSnapshot), has("refuses"+appendEntries)
	after := node.refusedAfter.index
	symptom := ""
	key := "no-entries"
	text := "it handles no entries"
	switch {
	case installs && node.conflictsWithSnapshot():
		symptom, key, text = "snapshot loop", "snapshot-loop", "it installs snapshots again and again, and keeps a conflicting log"
	case refuses && node.disk.hasCompacted(max(after, 1)) && after < node.disk.end().index:
		symptom, key, text = "compacted follower", "compacted", "it refuses entries that follow one which it has compacted"
	case has(displaced) && !node.disk.snapshots[0].isUsed:
		symptom, key, text = "unrestored snapshot", "unrestored-snapshot", "its store drops each snapshot for a later one, which it has failed to restore"
	case has(displaced):
		key, text = "displaced-snapshot", "it tries to install a snapshot that it has passed, which its store drops at once"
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
			if peer := c.lives[server]; !c.away[server] && !peer.disk.holds(leader.disk.end()) {
				peer.explainLag(leader)
				return
			}
		}
		leader.report(progress, "not-committed", "leads, but does not commit its log")
		return
	}
	present := slices.DeleteFunc(slices.Clone(c.lives), func(node *life) bool { return c.away[node.server] })
	electable := slices.DeleteFunc(slices.Clone(present), func(node *life) bool { return !node.isElectable() })
	byLog := func(a, b *life) int {
		if a.disk.end().isAhead(b.disk.end()) {
			return 1
		}
		return -1
	}
	if len(electable) == 0 {
		slices.MaxFunc(present, byLog).reportSymptom(progress, "unfinished-change", "unfinished change",
			"has the best log, but no server is elected: the configurations of the voters disagree on who may stand")
		return
	}
	best := slices.MaxFunc(electable, byLog)
	if !slices.ContainsFunc(electable, (*life).winsWithoutLedCandidates) {
		best.reportSymptom(progress, "no-leader/led-candidate", "candidate with a leader",
			"is not elected: it needs the vote of a candidate that still names a former leader")
		return
	}
	for _, node := range electable {
		if time.Since(node.ledBehindAt) < progressTimeout()/2 {
			node.reportSymptom(progress, "no-leader/non-voter-ahead", "non-voter ahead",
				"loses the leadership again and again: it does not adopt the later term with which a non-voter replies")
			return
		}
	}
	key, text := "no-answer", "nobody answers its requests"
	switch {
	case time.Since(best.ledAt) < progressTimeout()/2:
		key, text = "deposed", "it loses the leadership again and again"
	case best.role == raft.Follower && time.Since(best.askedAt) > progressTimeout()/2:
		if rival := best.supportedCandidate(); rival != nil && rival.hasWinningLog() && !rival.isElectable() {
			best.reportSymptom(progress, "unfinished-change", "unfinished change",
				"keeps voting for server %d, but no server is elected: the configurations of the voters disagree on who may stand", rival.server)
			return
		}
		key, text = "no-election", "it starts no election"
	case best.has("refused" + requestVote):
		key, text = "votes-refused", "it is refused votes"
	case best.has("refused" + requestPreVote):
		key, text = "pre-votes-refused", "it is refused pre-votes"
	}
	best.report(progress, "no-leader/"+key, "can win an election, but there is no leader: "+text)
}

// noteLaterTerm notes a reply with a later term if it is a non-voter's. No election tells the
// server of that term, since only voters are asked.
func (node *life) noteLaterTerm(sent *exchange, term uint64) {
	if members, _ := node.disk.members(); sent.isVote || statusOf(sent.to, members) == voter {
		return
	}
	// It leads again, in a term that is still below the one of which a non-voter has told it
	// before.
	if node.deposedIn < sent.term && sent.term < node.deposedBy {
		node.ledBehindAt = time.Now()
	}
	node.deposedIn = sent.term
	node.deposedBy = term
}

// supportedCandidate returns the server for which this follower has voted so recently that it need
// not have timed out, or nil. A faster server that stands again and again keeps it from standing.
func (node *life) supportedCandidate() *life {
	if time.Since(node.votedAt) <= 3*node.config.HeartbeatTimeout {
		return node.lives[node.votedFor]
	}
	return nil
}

// hasWinningLog reports whether a majority that is not kept away has no better log than this voter.
// In Raft, that is enough to be elected (dissertation, section 4.1).
func (node *life) hasWinningLog() bool {
	return node.winsAmong(func(int) bool { return true })
}

// isElectable reports whether a majority that is not kept away has no better log than this voter,
// and has no configuration in which it lacks a vote.
func (node *life) isElectable() bool { return node.winsAmong(node.hasVoteAt) }

func (node *life) hasVoteAt(server int) bool {
	theirs, index := node.disks[server].members()
	return index == 0 || statusOf(node.server, theirs) == voter
}

// winsWithoutLedCandidates is isElectable without the candidates that have taken another server for
// their leader during their campaign, and still name it.
func (node *life) winsWithoutLedCandidates() bool {
	return node.winsAmong(func(server int) bool {
		peer := node.lives[server]
		leader := peer.observedLeader.LeaderAddr
		isLed := peer.role == raft.Candidate && !peer.heardAt.Before(peer.roleSince) && leader != "" && leader != addressOf(node.server)
		return node.hasVoteAt(server) && (peer == node || !isLed)
	})
}

// winsAmong is hasWinningLog if only some servers are willing to vote for this one.
func (node *life) winsAmong(isWilling func(server int) bool) bool {
	members, _ := node.disk.members()
	return statusOf(node.server, members) == voter && isMajority(members, func(server int) bool {
		return !node.away[server] && isWilling(server) && !node.disks[server].end().isAhead(node.disk.end())
	})
}
