// This file fires timeouts for the adapter, the program through which the checker raft-ref drives
// etcd's Raft library one event at a time.
//
// raft-ref decides which timer expires, but the library has only Tick, which advances all timers.
// So the adapter sets the private counter of the wanted timer to its limit, and ticks once.

package main

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"raftref/kit"
)

// electionTicks is the minimum election timeout.
const electionTicks = 10

// patience is the number of minimum election timeouts that the library gets where its documentation
// sets no limit, as for the randomized timeout.
const patience = 10

// electionTimeout fires the election timer.
func (s *server) electionTimeout() {
	if s.leads() {
		return
	}
	elapsed := s.electionElapsed()
	*elapsed = patience * electionTicks
	s.tick(pb.MsgHup)
	// If no election has begun, the counter must not stay at its artificial value.
	*elapsed = min(*elapsed, electionTicks)
}

// tick calls Tick, which is to have the effect of a local message of this kind.
func (s *server) tick(kind pb.MessageType) { s.do(call{kind: kind, isTick: true}, s.node.Tick) }

// realTick calls Tick with the counters as they are. random, from 0 to 999, replaces the library's
// choice of the election timeout, which cannot be seeded.
func (s *server) realTick(random int) {
	*timeoutField(s.raw) = electionTicks + electionTicks*random/1000
	s.node.Tick()
	s.refreshView()
	if s.leads() {
		s.reportSnapshots()
	}
}

// campaign calls Campaign. Like an election timeout, it also ends a follower's contact.
func (s *server) campaign() {
	s.observe(call{kind: pb.MsgHup}, s.node.Campaign)
	s.endContact()
}

// heartbeatTimeout makes a leader send heartbeats, without advancing its election timer. It also
// does the application's periodic work.
func (s *server) heartbeatTimeout() {
	if !s.leads() {
		return
	}
	if s.hasLeases {
		s.reads.round++
	}
	s.tick(pb.MsgBeat)
	*s.electionElapsed() = 0
	s.reportSnapshots()
	if s.autoLeaves {
		s.leaveExplicitJoint()
	}
}

// reportSnapshots ends the leader's wait for unanswered snapshots. Servers with even ids report
// success, and the others failure. Both are valid, since a snapshot that was sent in full may still
// be lost.
func (s *server) reportSnapshots() {
	status := raft.SnapshotFailure
	if s.config.ID%2 == 0 {
		status = raft.SnapshotFinish
	}
	for _, id := range s.followers(func(p tracker.Progress) bool { return p.State == tracker.StateSnapshot }) {
		s.reportSnapshot(id, status)
	}
}

func (s *server) reportSnapshot(id uint64, status raft.SnapshotStatus) {
	if s.snapshotsLate {
		s.refreshSnapshot()
	}
	report := call{kind: pb.MsgSnapStatus, from: id, isRejection: status == raft.SnapshotFailure}
	s.do(report, func() { s.node.ReportSnapshot(id, status) })
}

func (s *server) reportUnreachable(id uint64) {
	if id != s.config.ID { // no transport carries a server's messages to itself
		s.do(call{kind: pb.MsgUnreachable, from: id}, func() { s.node.ReportUnreachable(id) })
	}
}

// leaderTimeout lets an election timeout pass at a leader, without a heartbeat. This one timer checks
// the quorum and abandons a transfer. By then, the transport has noticed the silent followers.
func (s *server) leaderTimeout() {
	if !s.leads() {
		return
	}
	for _, id := range s.followers(func(p tracker.Progress) bool { return !p.RecentActive }) {
		s.reportUnreachable(id)
	}
	if s.hasLeases {
		s.reads.checked = s.reads.round
	}
	// The tick completes the election timeout, and leaves the heartbeat's counter at 0.
	*s.electionElapsed(), *s.heartbeatElapsed() = electionTicks-1, -1
	s.tick(pb.MsgCheckQuorum)
}

// expireLease lets an election timeout pass since a numbered round of heartbeats, which ends the
// read lease from that round. The library has no timer for a lease, but one quorum check falls into
// that time.
func (s *server) expireLease(round uint64) {
	s.reads.expired = round
	if s.reads.checked < round {
		s.leaderTimeout()
	}
}

// inContact tells whether a follower has heard from its leader within the minimum election timeout.
func (s *server) inContact() bool {
	return s.otherLeader() != raft.None && *s.electionElapsed() < electionTicks
}

// loseContact lets the minimum election timeout pass at a follower, without starting an election.
// The follower may then vote for other servers again.
func (s *server) loseContact() {
	if s.endContact() && s.forgetsLeader {
		s.forgetLeader()
	}
}

// endContact ends a follower's contact with its leader, and reports whether it had any.
func (s *server) endContact() (hadContact bool) {
	hadContact = s.inContact()
	if hadContact {
		*s.electionElapsed() = electionTicks
	}
	return hadContact
}

func (s *server) forgetLeader() { s.observe(call{kind: callForget}, s.node.(forgetter).ForgetLeader) }

// followers returns the ids of the other servers whose replication progress matches.
func (s *server) followers(matches func(tracker.Progress) bool) (ids []uint64) {
	for _, id := range s.nodes {
		if m := s.current.member(id); m.exists && id != s.config.ID && matches(m.Progress) {
			ids = append(ids, id)
		}
	}
	return ids
}

var sampledTimeouts = map[uint64][]int{}

// sampleTimeouts returns the ticks until the first election of new nodes with each id. It returns
// nil if the library panics or never campaigns, which a run then shows.
func sampleTimeouts(ids []uint64) [][]int {
	defer func() { _ = recover() }()
	var samples [][]int
	for _, id := range ids {
		for len(sampledTimeouts[id]) < kit.TimeoutSamples {
			config := separateConfig(1, id, id+1)
			config.ID = id
			n := newSeparate(config)
			ticks := n.ticksUntil(func() bool { return n.BasicStatus().RaftState != raft.StateFollower })
			if ticks == patience*shortElection {
				return nil
			}
			sampledTimeouts[id] = append(sampledTimeouts[id], ticks)
		}
		samples = append(samples, sampledTimeouts[id])
	}
	return samples
}
