// Reads. The adapter counts the protocol's rounds by itself, so that the rules can check how the
// library matches heartbeats with reads.

package main

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"go.etcd.io/raft/v3"
)

type reads struct {
	pending []pendingRead
	// term and leader are those under which the pending reads began.
	term, leader uint64
	round        uint64
	// With leases: the last round that has expired, and the last before a quorum check.
	expired, checked uint64
}

type pendingRead struct {
	// id is the protocol's, and number is the count in the context.
	id, number uint64
	// index must be applied before the answer.
	index uint64
}

// noIndex stands for an index that the library has not returned yet.
const noIndex = math.MaxUint64

func (s *server) read(id uint64) {
	if s.leads() {
		s.reads.round++
	} else if !s.followersRead || s.otherLeader() == raft.None {
		return
	}
	s.readsBegun++
	s.reads.pending = append(s.reads.pending, pendingRead{id, s.readsBegun, noIndex})
	s.node.ReadIndex(s.readContext(s.readsBegun))
}

func (s *server) readContext(number uint64) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(nil, number), s.config.ID)
}

// readNumber returns the count in the context of a MsgReadIndex or its answer.
func readNumber(m pbMessage) uint64 {
	number, _ := binary.Uvarint(m.Entries[0].Data)
	return number
}

// follow gives up the pending reads if the leader has changed: the library drops them silently.
func (r *reads) follow(status raft.BasicStatus) {
	if term := get(status.Term); term != r.term {
		*r = reads{term: term}
	}
	if status.Lead != r.leader {
		r.leader, r.pending = status.Lead, nil
	}
}

// roundOf returns the round of a new heartbeat.
func (r *reads) roundOf(heartbeat pbMessage) uint64 {
	if r.round == 0 && len(heartbeat.Context) > 0 { // for a request that was postponed in an earlier term
		r.round = 1
	}
	return r.round
}

func (s *server) noteReadIndexes(states []raft.ReadState) {
	byNumber := func(read pendingRead, number uint64) int { return cmp.Compare(read.number, number) }
	for _, state := range states {
		number, _ := binary.Uvarint(state.RequestCtx)
		i, isPending := slices.BinarySearchFunc(s.reads.pending, number, byNumber)
		if isPending && s.reads.pending[i].index == noIndex && bytes.Equal(s.readContext(number), state.RequestCtx) {
			s.reads.pending[i].index = state.Index
		}
	}
}

func (s *server) answerReads() {
	s.reads.pending = slices.DeleteFunc(s.reads.pending, func(read pendingRead) bool {
		isReady := read.index <= s.machine.applied
		if isReady {
			s.out.ReadReady = append(s.out.ReadReady, AnsweredRead{read.id, read.index})
		}
		return isReady
	})
}

func (r *reads) describe() *Reads {
	ids := make([]uint64, len(r.pending))
	for i, read := range r.pending {
		ids[i] = read.id
	}
	return &Reads{ids, r.round, r.expired}
}
