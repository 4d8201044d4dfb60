package main

import "raftref/goroutines/protocol"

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
// with an unknown outcome is repeated until it succeeds, and no other begins meanwhile.
func (w *world) mayChange(it *item) bool {
	target := w.server(it.Member)
	switch {
	case target == nil || len(w.those((*server).mayBeLost)) > 0 || len(w.lasting) > 0:
		return false
	case w.server(it.Servers[0]).status < member: // it would found a second cluster
		return false
	case w.pendingChange != nil:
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
		noteEvent(object{"server": target.id}, "server %d has been added", target.id)
	case it.Kind == protocol.Remove && target.status == leaving:
		w.pendingChange, target.status = nil, removed
		noteEvent(object{"server": target.id}, "server %d has been removed", target.id)
	}
}

// retire stops a removed server for good.
func (w *world) retire(s *server) {
	if s.status = retired; s.isUp() {
		noteEvent(object{"server": s.id}, "an operator stops server %d", s.id)
		w.stop(s, kill)
	}
}
