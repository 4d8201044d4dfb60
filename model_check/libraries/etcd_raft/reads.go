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
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// reads is the state of a server's reads in the current term.
type reads struct {
	pending []pendingRead
	// term and leader are those under which the pending reads began.
	term, leader uint64
	// round is the last round that has begun.
	round uint64
	// expired is the last round whose lease has expired, and checked is the last round before the
	// latest quorum check. Only lease reads use them.
	expired, checked uint64
}

// A pendingRead is a read that has not been answered.
type pendingRead struct {
	// id is raft-ref's name for the read. number is its sequence number at this server.
	id, number uint64
	// index is the read index, which must be applied before the answer, or noIndex.
	index uint64
}

// noIndex stands for an index that the library has not returned yet.
const noIndex = math.MaxUint64

// read begins a read. A non-leader ignores it, unless follower reads are on.
func (s *server) read(id uint64) {
	if s.leads() || s.followersRead {
		s.readsBegun++
		s.reads.pending = append(s.reads.pending, pendingRead{id, s.readsBegun, noIndex})
		s.askForIndex(s.readsBegun)
	}
}

func (r *reads) canRetry() bool { return len(r.pending) > 0 && r.pending[0].index == noIndex }

func (s *server) retryRead() {
	if s.reads.canRetry() {
		s.askForIndex(s.reads.pending[0].number)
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
		r.leader, r.pending = leader, nil
	}
}

// giveUpUnconfirmed gives up the reads without an index, at a leader that has no other voter left.
// They would wait for a heartbeat's reply. The documentation of ReadIndex allows such a loss.
func (s *server) giveUpUnconfirmed() {
	s.reads.pending = slices.DeleteFunc(s.reads.pending, func(read pendingRead) bool { return read.index == noIndex })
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
	byNumber := func(read pendingRead, number uint64) int { return cmp.Compare(read.number, number) }
	for _, state := range states {
		number, _ := binary.Uvarint(state.RequestCtx)
		i, isPending := slices.BinarySearchFunc(s.reads.pending, number, byNumber)
		isOwn := number <= s.readsBegun && bytes.Equal(s.readContext(number), state.RequestCtx)
		s.require(readStates, isOwn, "a ReadState has the unknown context %x", state.RequestCtx)
		if isOwn && isPending && s.reads.pending[i].index == noIndex {
			s.reads.pending[i].index = state.Index
		}
	}
}

// answerReads answers and removes the pending reads whose index is applied.
func (s *server) answerReads() {
	s.reads.pending = slices.DeleteFunc(s.reads.pending, func(read pendingRead) bool {
		isReady := read.index <= s.machine.applied
		if isReady {
			s.out.ReadReady = append(s.out.ReadReady, AnsweredRead{read.id, read.index})
		}
		return isReady
	})
}

// describe returns the state of the reads in raft-ref's form.
func (r *reads) describe() *Reads {
	ids := make([]uint64, len(r.pending))
	for i, read := range r.pending {
		ids[i] = read.id
	}
	return &Reads{ids, r.round, r.expired}
}
