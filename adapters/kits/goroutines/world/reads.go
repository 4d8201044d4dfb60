// This file is the end of the fault-free phase, in which clients read what the cluster has kept.

package main

import (
	"fmt"
	"maps"
	"slices"

	"raftref/goroutines/protocol"
)

// writtenKeys returns the keys of all writes, and whether each has an acknowledged one.
func (r *recovery) writtenKeys() map[string]bool {
	keys := map[string]bool{}
	for _, op := range r.operations {
		if op.Value != "" {
			keys[op.Key] = keys[op.Key] || op.Kind == protocol.Write && op.hasSucceeded()
		}
	}
	return keys
}

// readBack reads each key that has an acknowledged write, so that the history shows a lost one.
func (r *recovery) readBack() bool {
	if !r.has[protocol.Read] {
		return true
	}
	keys, first := r.writtenKeys(), len(r.operations)
	unread := func() (result []string) {
		for _, key := range slices.Sorted(maps.Keys(keys)) {
			isRead := func(op *operation) bool { return op.Kind == protocol.Read && op.Key == key && op.hasSucceeded() }
			if keys[key] && !slices.ContainsFunc(r.operations[first:], isRead) {
				result = append(result, key)
			}
		}
		return result
	}
	read := func(round int) {
		for _, s := range r.targets(round) {
			for _, key := range unread() {
				if s.offers(protocol.Read) {
					r.ask(s, item{Kind: protocol.Read, Key: key})
				}
			}
		}
		if round > 0 { // a new leader may need a commit in its term before it reads
			r.probe(round)
		}
	}
	if r.persistDespiteRemoval(read, func() bool { return len(unread()) == 0 }, nil) {
		return true
	}
	r.stall("no-read", r.those((*server).isUp), "the cluster commits, but has answered no read of %s%s", unread()[0], r.lastErrors(protocol.Read))
	return false
}

// readAgain checks that a read needs no write before it. A new leader may need one, so the server must
// have just answered a read. An election may still come between the two, but not time after time.
func (r *recovery) readAgain() bool {
	const attempts = 3
	first := r.firstOperation
	reader := func() *server {
		for _, op := range slices.Backward(r.operations[first:]) {
			if op.Kind == protocol.Read && op.hasSucceeded() {
				return r.server(op.Servers[0])
			}
		}
		return nil
	}
	hasRead := func() bool { return reader() != nil }
	readAt := func(servers ...*server) {
		for _, s := range servers {
			if s.offers(protocol.Read) {
				r.ask(s, item{Kind: protocol.Read, Key: probeKey})
			}
		}
	}
	last := reader()
	if last == nil {
		return true
	}
	for attempt := 1; ; attempt++ {
		first = len(r.operations)
		if r.persist(2*callTimeout*r.unit, func(int) { readAt(last) }, hasRead, nil) {
			return true
		}
		if attempt == attempts {
			break
		}
		if !r.persist(r.patience(), func(round int) { r.probe(round); readAt(r.targets(round)...) }, hasRead, nil) {
			r.stall("no-read", r.those((*server).isUp), "the cluster commits, but answers no more reads%s", r.lastErrors(protocol.Read))
			return false
		}
		last = reader()
		r.runFor(r.unit / 2) // the writes end
		first = len(r.operations)
		readAt(last)
		r.await(r.unit/2, hasRead)
	}
	if r.persist(r.patience(), func(round int) { readAt(r.targets(round)...) }, hasRead, nil) {
		return true
	}
	r.stall("idle-read", []*server{last}, "server %d has answered reads only together with writes%s", last.id, r.lastErrors(protocol.Read))
	return false
}

// compareMachines waits until the state machines of all members have the same values. A late write
// may still change them.
func (r *recovery) compareMachines() bool {
	var reads []*operation
	readAll := func(round int) {
		if round > 0 { // followers may learn of a commit only with the next entry
			r.probe(round)
		}
		reads = nil
		for _, key := range slices.Sorted(maps.Keys(r.writtenKeys())) {
			for _, s := range r.those(func(s *server) bool { return s.mustRun() && s.offers(protocol.Local) && key != probeKey }) {
				reads = append(reads, r.ask(s, item{Kind: protocol.Local, Key: key}))
			}
		}
	}
	difference := func() (a, b *operation) {
		for i, read := range reads[min(1, len(reads)):] {
			if last := reads[i]; last.Key == read.Key && last.answer != nil && read.answer != nil && last.answer.Value != read.answer.Value {
				return last, read
			}
		}
		return nil, nil
	}
	areEqual := func() bool {
		a, _ := difference()
		return a == nil && !slices.ContainsFunc(reads, func(op *operation) bool { return op.answer == nil })
	}
	readAll(0)
	if r.persist(r.patience(), readAll, areEqual, nil) {
		return true
	}
	if a, b := difference(); a != nil {
		const format = "after the faults, both have caught up, but server %d has %s=%q and server %d has %s=%q"
		note("finding", object{
			"rule": "StateMachineSafety", "key": "machines-differ", "steps": []object{}, "format": format,
			"summary": fmt.Sprintf(format, a.Servers[0], a.Key, a.answer.Value, b.Servers[0], b.Key, b.answer.Value),
		})
	} else {
		r.stall("no-read", r.those((*server).isUp), "Raft.Local has not returned")
	}
	return false
}
