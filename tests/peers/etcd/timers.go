// The timers of a server. Tick drives them all, so the adapter sets the counter of the wanted one.
package main

import (
	"math"

	"go.etcd.io/etcd/raft"
)

// electionTicks is more than any run has: no election timer fires by itself.
const electionTicks = math.MaxInt32

func (s *server) leads() bool {
	return s.node.BasicStatus().RaftState == raft.StateLeader
}

// heartbeatTimeout takes one tick, after which unanswered snapshots are sent again.
func (s *server) heartbeatTimeout() {
	if s.leads() {
		s.node.Tick()
		s.abandonSnapshots()
	}
}

// inContact tells whether a follower has heard from its leader within the minimum election timeout.
func (s *server) inContact() bool {
	return s.knownLeader() != raft.None && s.field("electionElapsed").Int() < electionTicks
}

// loseContact lets the minimum election timeout pass, but not the randomized one.
func (s *server) loseContact() {
	if s.inContact() {
		s.field("electionElapsed").SetInt(electionTicks)
	}
}

// leaderTimeout lets an election timeout pass at a leader, without a heartbeat. This one timer
// checks the quorum and abandons a transfer.
func (s *server) leaderTimeout() {
	if s.leads() {
		s.field("electionElapsed").SetInt(electionTicks - 1)
		s.field("heartbeatElapsed").SetInt(-1)
		s.node.Tick()
	}
}
