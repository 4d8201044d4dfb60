// Chooses the moves of a simulated run, by the scripts and rates that raft-ref has sent.

package main

import (
	"math"
	"strconv"
)

// simAction is one line of a script: what to do, at which server, and how many messages follow.
type simAction struct{ Do, At, Then string }

// simChoices is what the scripts of a run remember.
type simChoices struct {
	chosen                    uint64 // the server that the present script is about
	isInterrupted             bool   // whether the next script is about the last step's server
	isHealing                 bool
	slowDisks, slowAppliers   simSet
	commands, failedElections int
}

const (
	simSettling        = 20 // the most moves for each server that follow one action
	simFailedElections = 3  // the number of elections without a winner after which faults end; after twice as many, the run
)

// followScripts draws and follows scripts until the run has this length.
func (r *simRun) followScripts(length int) {
	r.followUp()
	for tries := 0; len(r.moves) < length && tries < length && r.failedElections < 2*simFailedElections && !r.hasEnded; tries++ {
		if r.chosen = r.oneOf(0); r.isInterrupted {
			r.chosen = r.moves[len(r.moves)-1].node
		}
		script := r.Scripts[r.weighted(len(r.Scripts), func(i int) float64 { return r.mix.Scripts[i] })]
		for _, action := range script {
			if action.At == "leader" && !r.isInterrupted && r.leader() == 0 && r.chance(0.8) {
				r.elect(r.everyone())
				r.exchange(1, false)
			}
			r.perform(action.Do, r.serversAt(action.At))
			if r.isInterrupted = false; action.Then == "all" {
				r.exchange(1, false)
			} else if action.Then == "some" {
				r.exchange(r.mix.Delivery, true)
				r.followUp()
			}
		}
	}
}

// followUp may take a few rare steps at the server whose step has interrupted an exchange.
func (r *simRun) followUp() {
	for r.isInterrupted && r.chance(0.5) {
		r.takeRarest(r.moves[len(r.moves)-1].node)
	}
}

// react may interrupt the exchange of messages after a rare or critical step, and keeps a rare run.
func (r *simRun) react(step *simStep) {
	before, now := step.before, step.now
	if now.leads && (!before.leads || now.commit > before.commit) {
		r.failedElections = 0
	}
	if simStandard(&step.event).Type == "propose" {
		r.commands++
	}
	isRare := step.count <= 1+r.counts.steps/simRarity
	isCritical := now.role != before.role || now.vote != before.vote || now.commit != before.commit ||
		now.snapshot != before.snapshot || now.inForce != before.inForce || len(now.due) > len(before.due)
	r.isInterrupted = (isRare || isCritical) && r.chance(r.mix.Curiosity)
	isNew := len(r.kept) == 0 || r.kept[len(r.kept)-1].kind != step.rarest
	if isRare && isNew && !r.isHealing && !r.hasEnded && len(r.moves) < simLongestKept {
		r.kept = append(r.kept, simKept{r.clone(), step.rarest})
	}
}

func (r *simRun) leaders() simSet { return r.where(func(id uint64) bool { return r.views[id].leads }) }

// leader returns a leader that reaches a quorum in its term, or 0.
func (r *simRun) leader() uint64 {
	for _, leader := range r.leaders().list() {
		view := r.views[leader]
		reached := r.where(func(id uint64) bool { return r.views[id].term <= view.term }) &^ r.cut[leader]
		if view.inForce.isQuorum(reached) && (view.inForce.voting() | view.committed.voting()).has(leader) {
			return leader
		}
	}
	return 0
}

func (r *simRun) serversAt(name string) simSet {
	switch name {
	case "leader":
		if leader := r.leader(); leader != 0 {
			return simSetOf(leader)
		}
		return r.leaders()
	case "any_leader":
		return r.leaders()
	case "follower":
		return r.everyone() &^ r.leaders()
	case "other":
		return r.everyone() &^ simSetOf(r.chosen)
	}
	return simSetOf(r.chosen)
}

func (r *simRun) perform(action string, among simSet) {
	switch node := r.oneOf(among); action {
	case "choose":
		r.chosen = node
	case "elect":
		r.elect(among)
	case "isolate":
		side := simSetOf(node)
		if len(r.servers) > 5 && r.chance(0.5) {
			side |= simSetOf(r.oneOf(0))
		}
		r.split(side)
	case "partition":
		for id := range r.cut {
			r.cut[id] = simSet(r.Uint64()&r.Uint64()) &^ simSetOf(uint64(id))
		}
	case "mute":
		r.cut[node] = ^simSetOf(node)
	case "connect":
		r.split(0)
	case "pause_disk":
		r.slowDisks = simSetOf(node)
	case "pause_apply":
		r.slowAppliers = simSetOf(node)
	case "resume":
		r.slowDisks, r.slowAppliers = 0, 0
	case "release":
		r.resend(node, r.delayed)
	case "duplicate":
		r.resend(node, r.delivered)
	case "shrink", "replace":
		r.reconfigure(r.chosen, action == "replace")
	case "rarest":
		r.takeRarest(node)
	case "custom":
		r.causeCustom(node, func(*CustomEvent) bool { return true })
	default:
		r.request(node, action)
	}
}

// split cuts exactly the links between some servers and the others.
func (r *simRun) split(side simSet) {
	for id := range r.cut {
		if r.cut[id] = side; side.has(uint64(id)) {
			r.cut[id] = ^side
		}
	}
}

// canWin returns whether a quorum that a server reaches has no newer log.
func (r *simRun) canWin(node uint64) bool {
	view := r.views[node]
	willing := r.where(func(id uint64) bool { return view.isAtLeast(&r.views[id].simLog) && !r.views[id].isShutDown })
	return view.inForce.voting().has(node) && view.inForce.isQuorum(willing&^r.cut[node])
}

// elect starts an election, mostly at a server that can win, after its voters have lost contact.
func (r *simRun) elect(among simSet) {
	if r.failedElections++; r.failedElections >= simFailedElections {
		r.split(0)
		r.slowDisks, r.slowAppliers = 0, 0
	}
	if among &^= r.leaders(); among&r.where(r.canWin) != 0 && r.chance(0.85) {
		among &= r.where(r.canWin)
	}
	candidate := r.oneOf(among)
	for _, id := range (r.everyone() &^ r.cut[candidate] &^ simSetOf(candidate)).list() {
		if view := r.views[id]; view.leads && r.chance(0.3) {
			r.request(id, "quorum_check") // the first check may still find a quorum
			r.request(id, "quorum_check")
		} else if !view.leads && (view.hasContact || r.declares["lease_expired"]) {
			r.request(id, "contact_lost")
		}
	}
	r.request(candidate, "election_timeout")
}

// takeRarest takes the event or old message at a server whose situation is the least tried.
func (r *simRun) takeRarest(node uint64) {
	moves := make([]simMove, 0, 24)
	for _, name := range [...]string{"election_timeout", "restart", "read", "compact", "propose", "change", "transfer", "heartbeat_timeout", "quorum_check"} {
		if name == "propose" && !r.views[node].leads {
			break
		}
		if r.declares[name] && (name != "compact" || r.views[node].commit > r.views[node].snapshot.Index) {
			moves = append(moves, simMove{node: node, event: Event{Type: name}})
		}
	}
	for tries := 0; tries < 2; tries++ {
		if event := r.drawCustom(node, func(i int) float64 { return float64(simBits(!r.adapter.Events[i].Arms)) }); event != nil {
			moves = append(moves, simMove{node: node, event: *event})
		}
	}
	for i, old := range [...][]*simMessage{r.delayed, r.delivered} {
		for _, message := range old {
			if message.To == node && message.term >= r.views[node].term {
				moves = append(moves, simMove{node: node, message: message, isRepeated: i == 1})
			}
		}
	}
	if drawn := r.weighted(len(moves), func(i int) float64 { return math.Pow(1+r.frequency(&moves[i]), -2) }); drawn < 0 {
		return
	} else if move := moves[drawn]; move.message != nil {
		r.deliver(move.message)
	} else if move.event.Type == "custom" {
		r.cause(node, move.event)
	} else {
		r.request(node, move.event.Type)
	}
}

// resend delivers a few consecutive old messages to a server, as a transport that reconnects does.
func (r *simRun) resend(node uint64, old []*simMessage) {
	old = simFilter(simCopy(old), func(message *simMessage) bool { return message.To == node })
	if len(old) == 0 {
		return
	}
	// A uniform draw would nearly always begin with one of the common kinds.
	alike := map[uint64]float64{}
	for _, message := range old {
		alike[message.kind]++
	}
	for _, message := range old[r.weighted(len(old), func(i int) float64 { return float64(i+1) / alike[old[i].kind] }):] {
		if r.deliver(message); r.chance(0.4) {
			return
		}
	}
}

// exchange delivers messages and completes pending work, while a draw with this probability succeeds.
func (r *simRun) exchange(probability float64, hasFaults bool) {
	for left := simSettling * len(r.servers); left > 0 && !r.hasEnded && r.chance(probability); left-- {
		message := r.nextMessage(hasFaults)
		switch {
		case (message == nil || r.isHealing || r.chance(r.mix.Writing)) && r.work(): // the message waits
		case message == nil:
			return
		case hasFaults && r.chance(r.mix.Delay):
			r.delay(message)
		default:
			r.arm(message.To)
			r.deliver(message)
		}
		if hasFaults && r.isInterrupted {
			return
		}
	}
}

// nextMessage returns a message that can arrive, or nil. It delays messages on links that are cut.
func (r *simRun) nextMessage(mayReorder bool) *simMessage {
	for len(r.pending) > 0 {
		message := r.pending[0]
		if mayReorder && r.chance(r.mix.Reordering) {
			if message = r.pending[r.Intn(len(r.pending))]; r.Network == "fifo" {
				message = r.onLink(message)[0]
			}
		}
		if !r.cut[message.From].has(message.To) {
			return message
		}
		r.delay(message)
	}
	return nil
}

// work completes a write, a turn of an apply thread or a due event, and returns whether any waited.
func (r *simRun) work() bool {
	writing := r.where(func(id uint64) bool { return r.views[id].writes > 0 }) &^ r.slowDisks
	applying := r.where(func(id uint64) bool { return r.views[id].backlog > 0 }) &^ r.slowAppliers
	owing := r.where(func(id uint64) bool { return len(r.views[id].due) > 0 }) &^ r.slowAppliers
	waiting := [...]simSet{writing, applying, owing}
	switch r.weighted(len(waiting), func(i int) float64 { return float64(waiting[i].size()) }) {
	case 0:
		r.request(r.oneOf(writing), "persist")
	case 1:
		r.request(r.oneOf(applying), "apply_turn")
	case 2:
		node := r.oneOf(owing)
		due := r.views[node].due[r.Intn(len(r.views[node].due))]
		for i := range r.adapter.Events {
			if kind := &r.adapter.Events[i]; kind.Name == due.Name {
				r.cause(node, r.customEvent(node, kind, due.Argument))
			}
		}
	default:
		return false
	}
	return true
}

// request causes a standard event, or sometimes a custom event that is like it.
func (r *simRun) request(node uint64, name string) {
	r.arm(node)
	isReplaced := !r.isHealing && r.chance(4*r.mix.Custom)
	if !isReplaced || !r.causeCustom(node, func(kind *CustomEvent) bool { return kind.Like == name }) {
		r.cause(node, r.event(node, name))
	}
}

// arm sometimes prepares a fault for the next step of a server.
func (r *simRun) arm(node uint64) {
	if !r.isHealing && r.chance(r.mix.Custom) {
		r.causeCustom(node, func(kind *CustomEvent) bool { return kind.Arms && kind.Like == "" })
	}
}

// causeCustom draws one of the custom events that fit, and returns whether there was any.
func (r *simRun) causeCustom(node uint64, fits func(*CustomEvent) bool) bool {
	event := r.drawCustom(node, func(i int) float64 {
		return r.mix.Events[i] * float64(simBits(fits(&r.adapter.Events[i])))
	})
	if event != nil {
		r.cause(node, *event)
	}
	return event != nil
}

// drawCustom returns a custom event that a server's state allows, by these weights; or nil.
func (r *simRun) drawCustom(node uint64, weight func(int) float64) *Event {
	view, kinds := r.views[node], r.adapter.Events
	offers := func(kind *CustomEvent) []ListedEvent {
		return simFilter(simCopy(view.offered), func(offer ListedEvent) bool { return offer.Name == kind.Name })
	}
	drawn := r.weighted(len(kinds), func(i int) float64 {
		hasRole := len(kinds[i].Roles) == 0
		for _, role := range kinds[i].Roles {
			hasRole = hasRole || role == view.role
		}
		if weight(i) == 0 || !hasRole || kinds[i].ListedOnly && len(offers(&kinds[i])) == 0 {
			return 0
		}
		return weight(i)
	})
	if drawn < 0 {
		return nil
	}
	kind := &kinds[drawn]
	argument := r.Uint64() % (kind.Max + 1)
	if offered := offers(kind); len(offered) > 0 {
		argument = offered[r.Intn(len(offered))].Argument
	} else if kind.Argument == "server" {
		argument = r.oneOf(0)
	}
	event := r.customEvent(node, kind, argument)
	return &event
}

func (r *simRun) customEvent(node uint64, kind *CustomEvent, argument uint64) Event {
	event := Event{Type: "custom", Name: kind.Name, Argument: argument}
	if kind.Like != "" {
		like := r.event(node, kind.Like)
		event.Like = &like
	}
	return event
}

// event draws the argument of a standard event. The server may have to refuse it.
func (r *simRun) event(node uint64, name string) Event {
	view, event := r.views[node], Event{Type: name}
	switch name {
	case "propose":
		event.Command = "v" + strconv.Itoa(r.commands+1)
	case "read":
		for event.Read = 1; view.hasRead(event.Read); {
			event.Read++
		}
	case "compact":
		if event.Index = view.commit; !r.isHealing && r.chance(0.25) {
			event.Index = view.snapshot.Index + r.Uint64()%(view.last.Index-view.snapshot.Index+1)
		}
	case "transfer":
		event.Target = r.oneOf(simSetOf(r.chosen) &^ simSetOf(node))
	case "lease_expired":
		event.Round = view.round - uint64(r.Intn(2))
	case "change":
		event.Members = r.change(view.latest).listed()
	}
	return event
}
