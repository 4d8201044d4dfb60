// This file plays the clients and the operator of a Raft library under test.
//
// The checker raft-ref sends commands, reads and changes of members to a Host, one server's
// simulated environment. The Host passes them to its node, the adapter's wrapper around the
// library, remembers who waits for what, and reports each answer. Each read at a leader begins a
// round: a number that later requests carry and replies echo, so that raft-ref sees which replies
// may confirm the read.

package kit

import (
	"slices"

	"raftref/kit/protocol"
)

// readIDStep is the difference between the ids of a server's reads. The remainder is the server.
const readIDStep = 100

// client waits at a leader for a command of that term.
type client struct {
	command string
	entry   Position
}

func (h *Host[M, E]) propose(command string) {
	status := h.status()
	last := h.log().last
	if !h.node.Propose([]byte(command)) {
		h.Answer(Answer{Command: command, Outcome: Refused})
	} else if status.Role == Leader && !h.features.OwnAnswers {
		// A client that expects the same entry has not got it, although it was not refused.
		h.clients = slices.DeleteFunc(h.clients, func(c client) bool { return c.entry.Index > last })
		h.clients = append(h.clients, client{command, Position{Index: last + 1, Term: status.Term}})
	}
	if status.Role != Leader && status.Leader != h.ID {
		h.out.Redirect = protocol.OptionalID(status.Leader)
	}
}

// answerClient answers the client of an applied entry, and forgets the clients of earlier entries.
func (h *Host[M, E]) answerClient(applied Entry) {
	for ; len(h.clients) > 0 && h.clients[0].entry.Index <= applied.Index; h.clients = h.clients[1:] {
		if c := h.clients[0]; c.entry == (Position{Index: applied.Index, Term: applied.Term}) && c.command == string(applied.Command) {
			h.out.Answers = append(h.out.Answers, Answer{Command: c.command, Outcome: Committed, Index: applied.Index})
		}
	}
}

// read begins a read. It stays pending in later terms, in case the library still answers it.
func (h *Host[M, E]) read(number uint64) {
	if h.leads() || h.features.FollowerReads {
		h.readsBegun++
		id := h.readsBegun*readIDStep + h.ID
		h.reads.Begin(number, id)
		h.beginRound()
		h.node.(Reader).Read(id)
	}
}

func (h *Host[M, E]) retryRead() {
	if id, waits := h.reads.Retryable(); waits && (h.leads() || h.features.FollowerReads) {
		h.beginRound()
		h.node.(Reader).Read(id)
	}
}

// beginRound begins a round for a new read. A non-leader only notes that it has had a read.
func (h *Host[M, E]) beginRound() {
	if h.leads() {
		h.rounds.begun++
	} else {
		h.rounds.begun = max(h.rounds.begun, 1)
	}
}

// trackTerm starts the rounds anew in a new term: at 1 if the library may have kept a read.
func (h *Host[M, E]) trackTerm() {
	if term := h.status().Term; term != h.rounds.term {
		h.rounds = rounds{term: term, begun: min(h.rounds.begun, 1)}
	}
}

// change asks a leader for other members, if one call of the node leads there from the last
// configuration in its log.
func (h *Host[M, E]) change(wanted Members) {
	if !h.leads() {
		return
	}
	old := h.lastMembers()
	single, hasSingle := h.node.(Changer)
	joint, hasJoint := h.node.(JointChanger)
	switch changes := old.ChangesTo(wanted); {
	case len(wanted.Outgoing) > 0:
		if hasJoint && len(changes) > 0 && slices.Equal(Union(wanted.Outgoing), old.Voters) {
			joint.EnterJoint(changes)
		}
	case len(changes) == 0 && hasJoint:
		joint.LeaveJoint()
	case len(changes) == 1 && hasSingle:
		single.Change(changes[0])
	case len(changes) == 1 && h.changeLearner != nil && changes[0].From != Voter && changes[0].To != Voter:
		h.changeLearner(h.node, changes[0])
	}
}

// changeNothing asks a leader to make a server what it already is.
func (h *Host[M, E]) changeNothing(id uint64) {
	// Where ids are unique, the removal of a non-member would bar it without raft-ref's knowledge.
	if now := h.lastMembers().Suffrage(id); h.leads() && (now != NonMember || !h.features.StopsWhenRemoved) {
		h.node.(Changer).Change(Change{id, now, now})
	}
}

// changeInBatch proposes a change after these proposals, and before a removal that must be refused.
func (h *Host[M, E]) changeInBatch(wanted Members, before ...Proposal) {
	changes := h.lastMembers().ChangesTo(wanted)
	if !h.leads() || len(changes) != 1 || len(wanted.Outgoing) > 0 {
		return
	}
	batch := append(before, Proposal{Change: &changes[0]})
	if i := slices.IndexFunc(wanted.Voters, func(id uint64) bool { return id != h.ID && id != changes[0].ID }); i >= 0 && len(wanted.Voters) > 1 {
		batch = append(batch, Proposal{Change: &Change{wanted.Voters[i], Voter, NonMember}})
	}
	h.node.(BatchProposer).ProposeBatch(batch)
}
