// This file tracks a server's linearizable reads (dissertation §6.4). A read first waits for the
// library to confirm its read index, and then until that index is applied. Only then is it reported to
// raft-ref as answered.

package kit

import (
	"cmp"
	"slices"

	"raftref/kit/protocol"
)

// Reads has the reads that wait for their index, and then until that index is applied. A Host has
// its own; the type is exported for adapters that implement protocol.Server.
type Reads struct{ pending []pendingRead }

// pendingRead has raft-ref's number for a read, which is reused, and the library's unique id.
type pendingRead struct{ number, id, index uint64 }

// noIndex marks an unconfirmed read. As the largest number, it is never applied.
const noIndex = ^uint64(0)

// Begin adds a read. Its id must be above all earlier ids.
func (r *Reads) Begin(number, id uint64) {
	r.pending = append(r.pending, pendingRead{number, id, noIndex})
}

func (r *Reads) find(id uint64) (int, bool) {
	return slices.BinarySearchFunc(r.pending, id, func(read pendingRead, id uint64) int { return cmp.Compare(read.id, id) })
}

// Confirm gives a pending read its index, unless it has an index.
func (r *Reads) Confirm(id, index uint64) {
	if i, isPending := r.find(id); isPending && r.pending[i].index == noIndex {
		r.pending[i].index = index
	}
}

// Drop gives up a read.
func (r *Reads) Drop(id uint64) {
	if i, isPending := r.find(id); isPending {
		r.pending = slices.Delete(r.pending, i, i+1)
	}
}

// DropUnconfirmed gives up the reads without an index.
func (r *Reads) DropUnconfirmed() {
	r.pending = slices.DeleteFunc(r.pending, func(read pendingRead) bool { return read.index == noIndex })
}

// Retryable returns the id of the oldest read, and whether that read still lacks its index.
func (r *Reads) Retryable() (uint64, bool) {
	if len(r.pending) == 0 {
		return 0, false
	}
	return r.pending[0].id, r.pending[0].index == noIndex
}

// Answer removes and returns the reads whose index is applied.
func (r *Reads) Answer(applied uint64) (answered []protocol.AnsweredRead) {
	r.pending = slices.DeleteFunc(r.pending, func(read pendingRead) bool {
		if read.index <= applied {
			answered = append(answered, protocol.AnsweredRead{Read: read.number, Index: read.index})
		}
		return read.index <= applied
	})
	return answered
}

// Numbers returns raft-ref's numbers of the pending reads.
func (r *Reads) Numbers() protocol.Numbers {
	numbers := make(protocol.Numbers, len(r.pending))
	for i, read := range r.pending {
		numbers[i] = read.number
	}
	return numbers
}
