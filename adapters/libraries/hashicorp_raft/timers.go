// This file checks that a server of hashicorp/raft acts neither before nor long after its timeouts,
// in a simulated cluster (main.go). It also reloads those timeouts.
//
// Computing takes no virtual time, so the bounds are exact. Only the time in which the simulation
// has not disturbed a server, as by a pause, counts towards its being late. A life is one server
// from a start to its next crash. breaks reports a broken promise of the library's documentation.

package main

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// clocks holds the times from which the timeouts of a life count.
type clocks struct {
	calmSince time.Time // the end of its last delay, or its last store error, change of members or reload
	roleSince time.Time
	ledAt     time.Time // when it has last become leader
	// timerSince is roleSince without the changes to and from Shutdown. A main loop that overwrites
	// that state has not noticed it, and keeps its timer.
	timerSince time.Time
	// contactAt and votedAt are the last times at which it has certainly had contact with a leader,
	// and given a vote. heardAt is the last time at which it may have done either.
	contactAt, votedAt, heardAt time.Time
	votedFor                    int       // at votedAt
	stoodAt, askedAt            time.Time // its last new term as a candidate, and its last request for a vote
	ledBehindAt                 time.Time // when a non-voter last refused a term that its earlier reply had already passed
	oldRefusalAt                time.Time // the last refusal of a request that it has sent as the leader of an earlier term
	// lowest and highest bound the values that the reloadable settings have had.
	lowest, highest raft.ReloadableConfig
	isReloaded      bool
}

// A stream is the requests of one kind to one peer.
type stream struct {
	open       int
	endedAt    time.Time // when the last has returned or failed
	isAccepted bool      // whether that one was accepted
}

// A link is what a server has exchanged with one peer.
type link struct {
	heartbeats, appends stream
	// heardAt is the last time at which the library may have noted a contact, and confirmedAt the
	// last at which it must have.
	heardAt, confirmedAt time.Time
	// lateAppends counts the exchanges of lateTerm after the server has stepped down.
	lateTerm    uint64
	lateAppends int
}

// streamOf returns the stream to which a request belongs, or a dummy.
func (node *life) streamOf(to int, method string) *stream {
	switch method {
	case heartbeat:
		return &node.links[to].heartbeats
	case appendEntries, installSnapshot:
		return &node.links[to].appends
	}
	return &stream{}
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

// disturb notes that the server has a reason to be late, from now on for this long.
func (node *life) disturb(duration time.Duration) {
	node.calmSince = latest(node.calmSince, time.Now().Add(duration))
}

// waited returns for how long the server has been undisturbed in its role since these times.
func (node *life) waited(since ...time.Time) time.Duration {
	return time.Since(latest(append(since, node.calmSince, node.roleSince)...)).Truncate(time.Millisecond)
}

// noteContact notes the effect of an answered request on the election timer.
func (node *life) noteContact(request *delivery, isAccepted bool) {
	switch {
	// A pre-vote and the refusal of an outdated request leave the timer alone.
	case request.method == requestPreVote || request.term < node.term && !isAccepted:
	case request.isVote:
		if isAccepted {
			node.heardAt = time.Now()
			if node.shown.term != request.term || node.shown.vote != request.from {
				node.votedAt, node.votedFor = request.takenAt, request.from
			}
		}
	default:
		// A paused main loop may have timed out before a fast heartbeat.
		node.heardAt = time.Now()
		if isAccepted && (node.handling == request || node.delayed == 0) {
			node.contactAt = latest(node.contactAt, request.takenAt)
			node.contactTerm = request.term
		}
	}
}

// noteReply notes the contact and the term of a reply. One in a pipeline may stay unread.
func (node *life) noteReply(sent *exchange, got reply) {
	its := &node.links[sent.to]
	term, _ := outcomeOf(got.RPCResponse)
	its.heardAt = time.Now()
	node.seenTerm = max(node.seenTerm, term)
	switch {
	case sent.term < node.term && term > sent.term && !sent.isVote:
		node.oldRefusalAt = time.Now()
	case sent.isPipelined || got.Error != nil || sent.term != node.term || sent.method == requestPreVote:
	case got.isAccepted && !sent.isVote:
		its.confirmedAt = time.Now()
	case term > sent.term && sent.method != heartbeat:
		node.outdated = sent
		node.noteLaterTerm(sent, term)
	}
}

// checkHeeded checks that an idle server has acted on a reply with a later term. It reads no more
// votes once it has won, has begun a new round of pre-votes, or has failed to store its own vote.
func (node *life) checkHeeded() {
	sent := node.outdated
	if sent == nil || sent.term != node.term {
		return
	}
	countsVotes := node.role == raft.Candidate && node.preVoteTerm <= node.term && node.failures == 0
	if sent.isVote && countsVotes || !sent.isVote && node.role == raft.Leader {
		node.breaks(heedsLaterTerm, sent.method, "is still %v after a later term in the reply to its %v", node.role, sent.message)
	}
}

// checkSteppedDown checks that a leader which becomes a follower has a reason: a later term, the
// loss of its vote, a disturbance, or the end of its lease.
func (node *life) checkSteppedDown() {
	members, _ := node.disk.members()
	if node.seenTerm > node.term || node.isStopping || statusOf(node.server, members) != voter || node.waited() <= 0 {
		return
	}
	lease := node.config.LeaderLeaseTimeout
	isHeard := func(server int) bool {
		return server == node.server || time.Since(latest(node.ledAt, node.links[server].confirmedAt)) < lease && !node.hasRemoved(server)
	}
	switch {
	case !isMajority(members, isHeard):
	case time.Since(node.oldRefusalAt) == 0:
		node.breaksAlways(leaderLease, "old-refusal", "gives up term %d because a request of an earlier term is refused", node.term)
	default:
		node.breaks(leaderLease, "early", "steps down, although a majority has answered it within %v", lease)
	}
}

// checkTimedOut checks a follower that becomes a candidate by itself.
func (node *life) checkTimedOut() {
	check := func(part, what string, since time.Time) {
		if waited, least := time.Since(since), node.lowest.HeartbeatTimeout; waited < least {
			node.breaks(heartbeatTimeout, part, "becomes a candidate %v after "+what+"; HeartbeatTimeout is %v", waited.Truncate(time.Millisecond), least)
		}
	}
	check("early-after-contact", "it has accepted a leader's request", node.contactAt)
	check("early-after-vote", "its vote", node.votedAt)
	if !node.isReloaded { // a reload makes it look at its last contact at once
		check("early", "it has become a follower", node.timerSince)
	}
}

// checkStands checks a candidate that stores a new term.
func (node *life) checkStands() {
	waited := time.Since(node.stoodAt)
	least := node.lowest.ElectionTimeout
	// Only two elections of one undisturbed candidacy count, and none that a TimeoutNow has caused.
	if !node.stoodAt.Before(node.roleSince) && node.stoodAt.After(node.calmSince) && node.timeoutNow == "" && waited < least {
		node.breaks(electionTimeout, "early", "starts another election after %v; ElectionTimeout is %v", waited.Truncate(time.Millisecond), least)
	}
	node.stoodAt = time.Now()
}

// checkTimers checks that an idle server with these members has missed no timeout. A timer runs for
// up to twice its setting, and a follower's may first fire just too early.
func (node *life) checkTimers(members raft.Configuration) {
	isVoter := statusOf(node.server, members) == voter
	switch node.role {
	case raft.Follower:
		if waited, timeout := node.waited(node.heardAt), node.config.HeartbeatTimeout; isVoter && waited > 3*timeout {
			node.breaks(heartbeatTimeout, "late", "is still a follower after %v without a leader; HeartbeatTimeout is %v", waited, timeout)
		}
	case raft.Candidate:
		if waited, timeout := node.waited(node.askedAt), node.highest.ElectionTimeout; isVoter && waited > 2*timeout {
			node.breaks(electionTimeout, "late", "has asked for no vote for %v; ElectionTimeout is %v", waited, timeout)
		}
	case raft.Leader:
		node.checkLease(members)
		for _, member := range members.Servers {
			if peer := serverOf(member.ID); peer != node.server {
				node.checkLink(peer)
			}
		}
	}
}

// checkLease checks that a leader has heard from a majority since its last two quorum checks.
func (node *life) checkLease(members raft.Configuration) {
	most := 2 * node.config.LeaderLeaseTimeout
	isHeard := func(server int) bool { return server == node.server || node.waited(node.links[server].heardAt) <= most }
	if !isMajority(members, isHeard) {
		node.report("QUORUM-CHECK", "isolated-leader-stays", "still leads, although no majority has answered it for %v", most)
	}
}

// checkLink checks that a leader keeps sending to a peer. After a failure, entries may back off.
func (node *life) checkLink(peer int) {
	beats, appends := node.links[peer].heartbeats, node.links[peer].appends
	if waited, timeout := node.waited(beats.endedAt), node.highest.HeartbeatTimeout; beats.open == 0 && waited > timeout {
		node.breaks(sendsHeartbeats, "", "has sent no heartbeat to server %d for %v; HeartbeatTimeout is %v", peer, waited, timeout)
	}
	if waited, timeout := node.waited(appends.endedAt), node.config.CommitTimeout; appends.open == 0 && appends.isAccepted && waited > 2*timeout {
		node.breaks(commitTimeout, "", "has sent no AppendEntries to server %d for %v; CommitTimeout is %v", peer, waited, timeout)
	}
}

// reload calls ReloadConfig with random values, some of them invalid.
func (node *life) reload() {
	before, wanted := reloadableOf(node.config), reloadableOf(node.template)
	if chance(0.3) {
		wanted.HeartbeatTimeout = 2 * unit
		wanted.ElectionTimeout = slowness * unit
	}
	if chance(0.5) {
		wanted.TrailingLogs = wanted.TrailingLogs + 2
		wanted.SnapshotThreshold = wanted.SnapshotThreshold + 3
		wanted.SnapshotInterval *= 2
	}
	expected := wanted
	isValid := chance(0.8)
	if !isValid {
		expected = before
		wanted.ElectionTimeout = wanted.HeartbeatTimeout / 2
	}
	err := node.raft.ReloadConfig(wanted)
	if found := node.raft.ReloadableConfig(); isValid != (err == nil) || found != expected {
		node.breaks(reloadsConfig, "", "answers ReloadConfig(%v) with %v, and then has %v", wanted, err, found)
	}
	noteCondition("reload")
	node.remember("reload", "is asked to reload its settings as %+v", wanted)
	c := &node.config
	low := &node.lowest
	high := &node.highest
	adopt(expected.HeartbeatTimeout, &c.HeartbeatTimeout, &low.HeartbeatTimeout, &high.HeartbeatTimeout)
	adopt(expected.ElectionTimeout, &c.ElectionTimeout, &low.ElectionTimeout, &high.ElectionTimeout)
	adopt(expected.SnapshotInterval, &c.SnapshotInterval, &low.SnapshotInterval, &high.SnapshotInterval)
	adopt(expected.SnapshotThreshold, &c.SnapshotThreshold, &low.SnapshotThreshold, &high.SnapshotThreshold)
	adopt(expected.TrailingLogs, &c.TrailingLogs, &low.TrailingLogs, &high.TrailingLogs)
	node.isReloaded = true
	node.disturb(0)
}

func adopt[T uint64 | time.Duration](value T, current, lowest, highest *T) {
	*current, *lowest, *highest = value, min(*lowest, value), max(*highest, value)
}

func reloadableOf(c raft.Config) raft.ReloadableConfig {
	return raft.ReloadableConfig{
		TrailingLogs: c.TrailingLogs, SnapshotInterval: c.SnapshotInterval, SnapshotThreshold: c.SnapshotThreshold,
		HeartbeatTimeout: c.HeartbeatTimeout, ElectionTimeout: c.ElectionTimeout,
	}
}
