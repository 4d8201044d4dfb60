// One run of a simulation: its network, the moves that the protocol allows, and how they are taken.

package main

import "fmt"

// simMove is an event at a server, or the delivery or loss of a message.
type simMove struct {
	node               uint64
	event              Event
	message            *simMessage
	isLoss, isRepeated bool
	after              *[4]uint64 // term, last index, commit index, messages; nil if the step has not ended
}

func (m *simMove) encoded() []byte {
	text := fmt.Appendf(nil, `{"node":%d`, m.node)
	switch {
	case m.isLoss:
		text = fmt.Appendf(text, `,"lose":%d`, m.message.number)
	case m.message != nil:
		text = fmt.Appendf(text, `,"deliver":%d`, m.message.number)
	default:
		text = fmt.Appendf(text, `,"event":%s`, toJSON(simFields(&m.event)))
	}
	if m.after != nil {
		text = fmt.Appendf(text, `,"after":%s`, toJSON(m.after))
	}
	return append(text, '}')
}

// simFields returns an event as the request "repeat" writes it.
func simFields(event *Event) Fields {
	fields := Fields{"type": event.Type}
	switch event.Type {
	case "propose":
		fields["command"] = event.Command
	case "transfer":
		fields["target"] = event.Target
	case "compact":
		fields["index"] = event.Index
	case "read":
		fields["read"] = event.Read
	case "lease_expired":
		fields["round"] = event.Round
	case "change":
		fields["members"] = event.Members
	case "custom":
		if fields["name"], fields["argument"] = event.Name, event.Argument; event.Like != nil {
			fields["like"] = simFields(event.Like)
		}
	}
	return fields
}

// simStandard returns the standard event whose rules apply to an event.
func simStandard(event *Event) *Event {
	if event.Like != nil {
		return event.Like
	}
	return event
}

// simLease is a round of heartbeats that a server has received, and whose lease may still run.
type simLease struct{ node, term, round uint64 }

type simRun struct {
	*simulator
	mix   *simMix
	views []*simView // by server, from 1
	moves []*simMove

	pending, delayed, delivered []*simMessage
	sent                        int
	cut                         []simSet // for each server, the servers that it cannot reach
	leases                      []simLease
	removed                     simSet

	simChoices
	simHistory
	best       simResult // the greatest surprise so far
	bestLength int       // the number of moves to return
	hasEnded   bool
}

func newSimRun(s *simulator, mix *simMix) *simRun {
	size := len(s.servers)
	r := &simRun{simulator: s, mix: mix, views: make([]*simView, size), cut: make([]simSet, size)}
	r.simHistory = newSimHistory(size)
	for _, id := range s.everyone().list() {
		r.views[id] = s.view(id)
	}
	return r
}

func simCopy[T any](items []T) []T { return append([]T(nil), items...) }

// simFilter removes the items that are not to be kept, in place.
func simFilter[T any](items []T, isKept func(T) bool) []T {
	kept := items[:0]
	for _, item := range items {
		if isKept(item) {
			kept = append(kept, item)
		}
	}
	return kept
}

func (r *simRun) clone() *simRun {
	other := *r
	other.views, other.moves, other.cut, other.leases = simCopy(r.views), simCopy(r.moves), simCopy(r.cut), simCopy(r.leases)
	other.pending, other.delayed, other.delivered = simCopy(r.pending), simCopy(r.delayed), simCopy(r.delivered)
	other.simHistory = r.simHistory.clone()
	return &other
}

// cause takes an event at a server, if the protocol allows it there.
func (r *simRun) cause(node uint64, event Event) {
	standard := simStandard(&event)
	if !r.declares[standard.Type] {
		return
	}
	if standard.Type == "contact_lost" || standard.Type == "election_timeout" {
		r.expireLeases(node)
	}
	if r.allows(node, standard) {
		r.take(&simMove{node: node, event: event})
	}
}

func (r *simRun) allows(node uint64, event *Event) bool {
	switch view := r.views[node]; event.Type {
	case "persist":
		return view.writes > 0
	case "apply_turn":
		return view.backlog > 0
	case "compact":
		return view.snapshot.Index < event.Index && event.Index <= view.last.Index
	case "lease_expired":
		return view.leads && view.expired < event.Round && event.Round <= view.round
	case "contact_lost", "election_timeout":
		for _, lease := range r.leases {
			if lease.node == node {
				return false
			}
		}
	case "change":
		members := simMembersOf(&event.Members)
		mayBeAlone := !r.declares["disk"] || r.declares["sole_voter_waits"]
		isReused := r.declares["feature unique_ids"] && members.staying()&^view.latest.staying()&r.removed != 0
		hasVoters := members.voters.size() > 1 || members.voters != 0 && mayBeAlone
		return hasVoters && !isReused && (members.voting()|members.learners)&^r.everyone() == 0
	}
	return true
}

// expireLeases ends the leases that depend on a server's timers (dissertation §6.4.1).
func (r *simRun) expireLeases(node uint64) {
	leases := simCopy(r.leases)
	for i := len(leases) - 1; i >= 0; i-- {
		for _, id := range r.everyone().list() {
			if leases[i].node == node && r.views[id].term == leases[i].term {
				r.cause(id, Event{Type: "lease_expired", Round: leases[i].round})
			}
		}
	}
}

// deliver takes the arrival of a message that is pending, delayed, or was delivered before.
func (r *simRun) deliver(message *simMessage) {
	isFirst := r.remove(message)
	if isFirst && r.Network == "replayable" {
		r.delivered = append(r.delivered, message)
	}
	event := Event{Type: "deliver", From: message.From, Payload: message.Payload}
	r.take(&simMove{node: message.To, event: event, message: message, isRepeated: !isFirst})
}

// delay sets a pending message aside. On a link that keeps the order, it is lost instead.
func (r *simRun) delay(message *simMessage) {
	if r.remove(message); r.Network == "fifo" {
		r.take(&simMove{node: message.To, message: message, isLoss: true})
	} else {
		r.delayed = append(r.delayed, message)
	}
}

func (r *simRun) remove(message *simMessage) (wasInFlight bool) {
	for _, queue := range []*[]*simMessage{&r.pending, &r.delayed} {
		for i, other := range *queue {
			if other == message {
				*queue = append((*queue)[:i], (*queue)[i+1:]...)
				return true
			}
		}
	}
	return false
}

// onLink returns the messages in flight with the same sender and receiver, the oldest pending first.
func (r *simRun) onLink(message *simMessage) []*simMessage {
	return simFilter(append(simCopy(r.pending), r.delayed...), func(other *simMessage) bool {
		return other.From == message.From && other.To == message.To
	})
}

// send puts a message in flight, unless the network drops it.
func (r *simRun) send(message *simMessage) {
	isDropped := !r.everyone().has(message.From) || !r.everyone().has(message.To)
	if r.Network == "fifo" {
		isDropped = isDropped || len(r.onLink(message)) >= r.MaxInFlight
	} else if r.Network == "once" {
		message.content = string(toJSON(message.Message))
		for _, other := range r.onLink(message) {
			if other.content == message.content { // it takes the new one's place, even if it was delayed
				r.remove(other)
				r.pending, isDropped = append(r.pending, other), true
			}
		}
	}
	if !isDropped {
		message.number = r.sent
		r.pending, r.sent = append(r.pending, message), r.sent+1
	}
}

func (r *simRun) take(move *simMove) {
	if r.hasEnded {
		return
	}
	r.moves = append(r.moves, move)
	step := simStep{simMove: move, before: r.views[move.node]}
	if failure := r.attempt(&step); failure != nil {
		r.suspect("crash", simPanicSymptom(fmt.Sprint(failure)), &step)
		r.hasEnded = true
	}
	if r.hasEnded || move.isLoss {
		return
	}
	if r.Network == "fifo" && simStandard(&move.event).Type == "restart" {
		r.pending = simFilter(r.pending, func(m *simMessage) bool { return m.From != move.node && m.To != move.node })
	}
	sent := r.sent
	for _, message := range step.out.Messages {
		m := simMessageOf(message)
		if !m.isPossibleFrom(move.node) {
			r.suspect("impossible message", m.kind, &step)
		}
		step.messages = append(step.messages, m)
		r.send(m)
	}
	r.views[move.node] = step.now
	move.after = &[4]uint64{step.now.term, step.now.last.Index, step.now.commit, uint64(r.sent - sent)}
	r.noteAssumptions(&step)
	r.classify(&step)
	r.react(&step)
}

// attempt fills in the outputs and the new state of a step, or returns its panic.
func (r *simRun) attempt(step *simStep) (failure any) {
	defer func() { failure = Recovered(recover()) }()
	step.out = r.execute(step.simMove)
	step.now = r.view(step.node)
	return nil
}

// noteAssumptions records what limits later events: running leases, and removed servers.
func (r *simRun) noteAssumptions(step *simStep) {
	if step.before.leads && step.before.term == step.now.term {
		r.removed |= step.before.latest.staying() &^ step.now.latest.staying()
	}
	if !r.declares["lease_expired"] {
		return
	}
	if m := step.message; m != nil && m.term == step.now.term && m.Kind != "AppendEntriesReply" {
		r.leases = append(r.leases, simLease{step.node, m.term, m.round})
	}
	r.leases = simFilter(r.leases, func(lease simLease) bool {
		return r.where(func(id uint64) bool {
			return r.views[id].leads && r.views[id].term == lease.term && r.views[id].expired < lease.round
		}) != 0
	})
}
