// This file serves linearizable reads (ReadIndex) in the adapter, the program through which the
// checker raft-ref drives etcd's Raft library one event at a time. A read waits until the library
// returns an index for it, and then until that index is applied.
//
// Each read at a leader begins a round: a number that later heartbeats carry and their replies
// echo. The adapter counts rounds by itself, so that raft-ref can check that the library confirms a
// read only with replies that were sent after the read began.

package main

import (
	"bytes"
	"encoding/binary"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"raftref/kit"
)

// reads is the state of a server's reads in the current term.
type reads struct {
	// Reads has the pending reads, by their sequence numbers at this server.
	kit.Reads
	// term and leader are those under which the pending reads began.
	term, leader uint64
	// round is the last round that has begun.
	round uint64
	// expired is the last round whose lease has expired, and checked is the last round before the
	// latest quorum check. Only lease reads use them.
	expired, checked uint64
}

// read begins a read. A non-leader ignores it, unless follower reads are on.
func (s *server) read(id uint64) {
	if s.leads() || s.followersRead {
		s.readsBegun++
		s.reads.Begin(id, s.readsBegun)
		s.askForIndex(s.readsBegun)
	}
}

func (s *server) retryRead() {
	if number, canRetry := s.reads.Retryable(); canRetry {
		s.askForIndex(number)
	}
}

func (s *server) askForIndex(number uint64) {
	if s.leads() {
		s.reads.round++
	}
	s.do(call{kind: pb.MsgReadIndex}, func() { s.node.ReadIndex(s.readContext(number)) })
}

// readContext returns the bytes by which the library identifies a read. They are unique in the
// cluster.
func (s *server) readContext(number uint64) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(nil, number), s.config.ID)
}

// readNumber returns the sequence number in the context of a MsgReadIndex or its answer.
func readNumber(m pbMessage) uint64 {
	number, _ := binary.Uvarint(m.Entries[0].Data)
	return number
}

// trackLeader gives up the pending reads if the term or the leader has changed, since the library
// then drops them silently.
func (r *reads) trackLeader(term, leader uint64) {
	if term != r.term {
		*r = reads{term: term}
	}
	if leader != r.leader {
		r.leader = leader
		r.Reads = kit.Reads{}
	}
}

// roundOf returns the round of a new heartbeat.
func (r *reads) roundOf(heartbeat pbMessage) uint64 {
	if r.round == 0 && len(heartbeat.Context) > 0 { // for a request that was postponed in an earlier term
		r.round = 1
	}
	return r.round
}

// noteReadIndexes stores the indexes that the library has returned for pending reads.
func (s *server) noteReadIndexes(states []raft.ReadState) {
	for _, state := range states {
		number, _ := binary.Uvarint(state.RequestCtx)
		isOwn := number <= s.readsBegun && bytes.Equal(s.readContext(number), state.RequestCtx)
		s.require(readStates, isOwn, "a ReadState has the unknown context %x", state.RequestCtx)
		if isOwn {
			s.reads.Confirm(number, state.Index)
		}
	}
}
