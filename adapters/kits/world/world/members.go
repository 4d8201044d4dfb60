// This file plays the operator who adds servers to the cluster under test, and removes them. The
// operator cannot see the Raft's configuration, and a request may take effect without an answer. So
// each server has a status that says what is known for sure, and decides which change may be asked for
// next.

package main

import (
	"slices"

	"raftref/goroutines/protocol"
)

// membershipChange is the condition of a run that has asked for a change of the members.
const membershipChange = "membership change"

// A status is a server's place in the cluster, as far as an operator knows. It only rises.
type status int

const (
	spare   status = iota
	joining        // its addition may have taken effect
	member
	leaving // its removal may have taken effect
	removed
	retired // it was removed, and then stopped for good
)

func (s *server) isMember() bool { return s.status == member }

// mayChange reports whether a careful operator could ask for this change of the members. A change
// with an unknown outcome is repeated until it succeeds, and no other begins meanwhile. Only a
// removal that overlaps does, since a Raft must refuse or delay it (§4.1 of the dissertation).
func (w *world) mayChange(it *item) bool {
	target := w.server(it.Member)
	switch {
	case target == nil || len(w.those((*server).mayBeLost)) > 0 || len(w.lasting) > 0:
		return false
	case w.server(it.Servers[0]).status < member: // it would found a second cluster
		return false
	case w.pendingChange != nil && !(it.Overlaps && it.Kind == protocol.Remove):
		return it.Kind == w.pendingChange.Kind && it.Member == w.pendingChange.Member
	case it.Kind == protocol.Add:
		return target.status == spare
	}
	return target.isMember() && len(w.those((*server).isMember)) > 1
}

func (w *world) beginChange(it *item) {
	w.noteCondition(membershipChange)
	w.pendingChange = it
	if it.Kind == protocol.Add {
		w.server(it.Member).status = joining
	} else {
		w.server(it.Member).status = leaving
	}
}

func (w *world) completeChange(it *item) {
	switch target := w.server(it.Member); {
	case it.Kind == protocol.Add && target.status == joining:
		w.pendingChange, target.status = nil, member
		noteEvent(meaning{Kind: "added", Member: &target.id}, object{"server": target.id}, "server %d has been added", target.id)
	case it.Kind == protocol.Remove && target.status == leaving:
		w.pendingChange, target.status = nil, removed
		noteEvent(meaning{Kind: "removed", Member: &target.id}, object{"server": target.id}, "server %d has been removed", target.id)
	}
}

// retire stops a removed server for good.
func (w *world) retire(s *server) {
	if s.status = retired; s.isUp() {
		noteEvent(meaning{Kind: "operator"}, object{"server": s.id}, "an operator stops server %d", s.id)
		w.stop(s, kill)
	}
}

// changeTimeout is the time for a change without faults, in election timeouts. A new server may first
// have to catch up, in several rounds (§4.2.1 of the dissertation).
const changeTimeout = 40

// awaitChange checks that the pending change of the members ends: it succeeds, or is refused, or shows
// its effect. A refusal may also mean that an earlier attempt is still under way. So the change counts as
// endless only if an attempt without faults has got no answer in time.
func (r *recovery) awaitChange() bool {
	change := r.pendingChange
	// Without a server that was stopped or has lost its disk, a correct change may never end.
	if change == nil || slices.ContainsFunc(r.servers, func(s *server) bool { return s.status == retired || s.mayBeLost() }) {
		return true
	}
	target, attempts := r.server(change.Member), r.operations[:0:0]
	// In a run without faults, the earlier attempts count too.
	if !r.hasFault {
		attempts = slices.DeleteFunc(slices.Clone(r.operations), func(op *operation) bool { return op.Kind != change.Kind || op.Member != change.Member })
	}
	hasEnded := func() bool { return r.pendingChange == nil }
	for round := 0; round < 3 && !hasEnded(); round++ {
		for _, s := range r.targets(0) {
			if it := (item{Kind: change.Kind, Servers: ids(s), Member: change.Member, Lasts: changeTimeout * r.unit}); s.offers(it.Kind) && r.mayChange(&it) {
				attempts = append(attempts, r.ask(s, it))
			}
		}
		r.await((changeTimeout+1)*r.unit, func() bool {
			return !slices.ContainsFunc(attempts, func(op *operation) bool { return op.answer == nil && op.Lasts > 0 })
		})
	}
	// An answer at the deadline is the adapter's timeout. Its clock may run fast, so there is a
	// margin.
	hasTimedOut := func(op *operation) bool {
		return op.answer == nil || op.answeredAt-milliseconds(op.At) >= 0.99*milliseconds(r.timeoutOf(op.item))*(1-r.ClockDrift)
	}
	if hasEnded() || !slices.ContainsFunc(attempts, hasTimedOut) {
		return true
	}
	// A server is in the cluster if it gets a new write. Without such evidence, the change may have ended.
	r.firstProbe, r.firstOperation, r.probes = r.firstProbe+len(r.probes), len(r.operations), nil
	if !target.isReady() || !r.showsApplied && !target.offers(protocol.Local) {
		return true
	}
	target.life.appliedProbe = false
	isInside := func() bool {
		return target.isUp() && target.life.appliedProbe || r.hasShownProbe(target, protocol.Local)
	}
	// The change has shown its effect if an added server gets the write, or a removed one does not.
	if r.persist(changeTimeout*r.unit, r.probe, isInside, nil) == (change.Kind == protocol.Add) {
		return true
	}
	r.stall("endless-change", r.those((*server).isUp), "the cluster commits, but has neither refused nor carried out the call to %s server %d%s",
		change.Kind, target.id, r.lastErrors(change.Kind))
	return false
}
