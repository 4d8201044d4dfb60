// Reads by ReadIndex.
//
// The library matches heartbeats with reads by a context. Rounds are counted independently of that:
// each read begins one, and its number travels in Index, which heartbeats do not use.
package main

import (
	"fmt"

	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

// read is a read that a client waits for.
type read struct {
	id      uint64
	context string
	// hasIndex is whether the library has returned index, which must then be applied.
	hasIndex bool
	index    uint64
}

// reads is the adapter's state for the reads of one server.
type reads struct {
	pending []read
	// begun counts all reads, so that a context is unique even across restarts.
	begun uint64
	// round counts those of the current term.
	round uint64
}

func (c *cluster) read(s *server, id uint64) {
	forwards := (c.followersRead || !c.config.DisableProposalForwarding) && s.knownLeader() != raft.None
	if !s.leads() && !forwards {
		return
	}
	s.begun++
	s.round++
	context := fmt.Sprintf("%d.%d", s.id, s.begun)
	s.pending = append(s.pending, read{id: id, context: context})
	s.node.ReadIndex([]byte(context))
}

// stampRounds numbers the heartbeats that an event has made, and the answer to one that it brought.
func (s *server) stampRounds(made []raftpb.Message, received raftpb.Message, followersRead bool) {
	for i, m := range made {
		switch {
		case m.Type == raftpb.MsgHeartbeat && len(m.Context) > 0:
			if followersRead && s.round == 0 { // for a read that the library has postponed in an earlier term
				s.round = 1
			}
			made[i].Index = s.round
		case m.Type == raftpb.MsgHeartbeatResp && m.Term == received.Term:
			made[i].Index = received.Index
		}
	}
}

// stampReadIndexes puts id and term into fields that these messages do not use. A request that a
// server passes on for another one keeps the library's kind.
func (s *server) stampReadIndexes(made []raftpb.Message) {
	for i, m := range made {
		if m.Type == raftpb.MsgReadIndex || m.Type == raftpb.MsgReadIndexResp {
			var asker, id uint64
			fmt.Sscanf(string(m.Entries[0].Data), "%d.%d", &asker, &id)
			if m.Type == raftpb.MsgReadIndex && asker != s.id {
				id = 0
			}
			made[i].RejectHint, made[i].LogTerm = id, s.node.BasicStatus().Term
		}
	}
}

// followLeader drops the pending reads if an event has changed the leader, as etcd's server does.
func (s *server) followLeader(before raft.BasicStatus) {
	after := s.node.BasicStatus()
	if after.Term != before.Term {
		s.round = 0
	}
	if after.Term != before.Term || after.Lead != before.Lead {
		s.pending = nil
	}
}

// answerReads notes the indexes in a Ready, and answers the reads whose indexes are applied.
func (s *server) answerReads(states []raft.ReadState, out *outputs) {
	var waiting []read
	for _, r := range s.pending {
		for _, state := range states {
			if !r.hasIndex && string(state.RequestCtx) == r.context {
				r.hasIndex, r.index = true, state.Index
			}
		}
		if r.hasIndex && r.index <= s.applied() {
			out.answered = append(out.answered, answeredRead{r.id, r.index})
		} else {
			waiting = append(waiting, r)
		}
	}
	s.pending = waiting
}

func (s *server) observeReads() *readProgress {
	observed := &readProgress{[]uint64{}, s.round}
	for _, r := range s.pending {
		observed.Pending = append(observed.Pending, r.id)
	}
	return observed
}
