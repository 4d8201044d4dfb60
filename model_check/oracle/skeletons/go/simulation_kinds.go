// Classifies the steps of a simulation, to tell which are surprising.
//
// A step has several kinds. Each is a context, such as "a leader commits", with an outcome, such as
// "a quorum stores the entry, which is of the leader's term". No outcome counts as wrong here. A new
// outcome is the more surprising, the more often its context has had the same few outcomes.

package main

import (
	"math"
	"strconv"
	"strings"
)

// simSuspect is the surprise of a crash, a broken promise or a contradiction that is new.
const simSuspect = 1e12

type simContext struct{ steps, outcomes float64 }

// simCounts says how often contexts and kinds have occurred. It outlasts a request.
type simCounts struct {
	contexts map[uint64]*simContext
	kinds    map[uint64]int
	steps    int
}

func newSimCounts() *simCounts { return &simCounts{map[uint64]*simContext{}, map[uint64]int{}, 0} }

// simIsReported returns whether a count is a power of four. A kind may have two causes, so some of its
// later occurrences are still a little surprising.
func simIsReported(count int) bool { return count&(count-1) == 0 && count%3 == 1 }

// ofSuspect counts a symptom, and returns its surprise.
func (c *simCounts) ofSuspect(symptom uint64) float64 {
	c.kinds[symptom]++
	switch count := c.kinds[symptom]; {
	case count == 1:
		return simSuspect
	case simIsReported(count):
		return 3e3
	}
	return 0
}

// simHash mixes numbers into one.
func simHash(numbers ...uint64) uint64 {
	hash := uint64(1)
	for _, number := range numbers {
		hash = (hash<<23 | hash>>41 + number) * 0x9e3779b97f4a7c15
	}
	return hash
}

// simText returns a hash of the first letters of a text. Digits are left out, since they are data.
func simText(text string) (hash uint64) {
	for i, letters := 0, 0; i < len(text) && letters < 64; i++ {
		if text[i] >= 'A' {
			hash, letters = hash*131+uint64(text[i]), letters+1
		}
	}
	return hash
}

// simPanicSymptom returns a hash of "panic at FILE:LINE: TEXT". The line tells equal texts apart.
func simPanicSymptom(failure string) uint64 {
	line, _ := strconv.ParseUint(strings.Split(failure+":", ":")[1], 10, 64)
	return simHash(simText(failure), line)
}

func simBits(flags ...bool) (bits uint64) {
	for _, flag := range flags {
		if bits <<= 1; flag {
			bits++
		}
	}
	return bits
}

func simOrder(a, b uint64) uint64 { return simBits(a < b, a > b) }

func simMembership(members simMembers, id uint64) uint64 {
	return simBits(members.voting().has(id), members.learners.has(id))
}

// simStep is a move with its effects.
type simStep struct {
	*simMove
	before, now *simView
	out         Outputs
	messages    []*simMessage
	rarest      uint64 // its rarest kind
	count       int    // how often that has occurred
}

// trigger returns a hash of the server's role and the event; for a message, of its kind and term.
func (v *simView) trigger(move *simMove) uint64 {
	if m := move.message; m != nil {
		return simHash(simText(v.role), m.kind, simOrder(m.term, v.term))
	}
	return simHash(simText(v.role), simText(simStandard(&move.event).Type))
}

// situations returns the narrow contexts of a move: its trigger, with each kind of circumstance.
func (r *simRun) situations(move *simMove, v *simView) [4]uint64 {
	trigger, circumstances := v.trigger(move), v.circumstances(move.node)
	lastCustom := r.histories[move.node].lastCustom
	if move.event.Type == "custom" {
		trigger, circumstances, lastCustom = simHash(trigger, simText(move.event.Name)), [3]uint64{simBits(v.inForce.voting().has(move.node), v.inForce.outgoing != 0), simBits(v.commit < v.last.Index, v.hasNewSnapshot())}, 0
	} else if move.message != nil && move.message.term < v.term {
		circumstances, lastCustom = [3]uint64{}, 0 // it is probably ignored
	}
	return [...]uint64{simHash(trigger, 0, circumstances[0]), simHash(trigger, 1, circumstances[1]),
		simHash(trigger, 2, circumstances[2], simBits(move.isRepeated)), simHash(trigger, 3, lastCustom, simBits(move.isRepeated, v.commit < v.last.Index))}
}

// frequency returns how often the rarest situation of a move has occurred.
func (r *simRun) frequency(move *simMove) float64 {
	least := simSuspect
	for _, situation := range r.situations(move, r.views[move.node]) {
		if counted := r.counts.contexts[simHash(simText("effect"), situation)]; counted == nil {
			return 0
		} else if counted.steps < least {
			least = counted.steps
		}
	}
	return least
}

// observe counts one kind of a step. The reason names the family of its context.
func (r *simRun) observe(step *simStep, reason string, context, outcome uint64) {
	key := simHash(simText(reason), context)
	kind, counted := simHash(key, outcome), r.counts.contexts[key]
	if counted == nil {
		counted = &simContext{}
		r.counts.contexts[key] = counted
	}
	count := r.counts.kinds[kind] + 1
	r.counts.kinds[kind] = count
	if counted.steps++; count == 1 {
		counted.outcomes++
	}
	if simIsReported(count) {
		r.offer(reason, r.Weights[reason]*counted.steps/counted.outcomes/math.Pow(float64(count), 5))
	}
	if reason != "effect" && reason != "answer" && (step.count == 0 || count < step.count) {
		step.rarest, step.count = kind, count
	}
}

// suspect counts a step that seems wrong.
func (r *simRun) suspect(reason string, symptom uint64, step *simStep) {
	r.offer(reason, r.counts.ofSuspect(simHash(simText(reason), symptom, simBits(step.before.leads))))
}

// offer makes the run so far a candidate for the reply.
func (r *simRun) offer(reason string, surprise float64) {
	if surprise >= r.MinSurprise {
		r.bestLength = len(r.moves)
	}
	if surprise > r.best.Surprise {
		r.best = simResult{Reason: reason, Surprise: surprise}
	}
}

func (r *simRun) classify(step *simStep) {
	r.counts.steps++
	r.classifyInCluster(step)
	r.classifyChanges(step)
	for _, message := range step.messages {
		r.classifyMessage(step, message)
	}
	for _, broken := range step.out.Broken {
		r.suspect("promise", simText(broken.Promise), step)
	}
}

// fit returns a hash of how the entries that a message names relate to a server's log.
func (v *simView) fit(m *simMessage) uint64 {
	end := m.entry
	if count := len(m.entries); count > 0 {
		end = Position{end.Index + uint64(count), m.entries[count-1].Term}
	}
	return simHash(simOrder(end.Index, v.last.Index), simOrder(end.Term, v.last.Term),
		simBits(v.holds(m.entry), v.holds(end), m.entry.Index < v.snapshot.Index, end.Index <= v.commit, m.commit > v.commit))
}

// circumstances returns hashes of a server's membership, of its pending work, and of its log.
func (v *simView) circumstances(id uint64) [3]uint64 {
	members := v.inForce
	return [...]uint64{
		simBits(members.voting().has(id), members.outgoing != 0, members.voting().size() == 1, v.latest != v.committed, members != v.committed, v.transferee != 0),
		simBits(v.durable.term != v.term, !v.durable.holds(v.last), !v.holds(v.durable.last), v.durable.snapshot != v.snapshot, v.backlog > 0, len(v.due) > 0, members.voting().size() == 1),
		simBits(v.commit < v.last.Index, v.positionAt(v.commit).Term == v.term, v.hasNewSnapshot(), len(v.reads) > 0, members.voting().size() == 1),
	}
}

// classifyChanges observes what a step does to its server, in ever narrower contexts.
func (r *simRun) classifyChanges(step *simStep) {
	before, now, trigger := step.before, step.now, step.before.trigger(step.simMove)
	ofTerm := simHash(simText(now.role), simOrder(now.term, before.term), simBits(now.vote != before.vote, now.vote == 0))
	ofLog := simHash(simOrder(now.commit, before.commit), simOrder(now.snapshot.Index, before.snapshot.Index),
		simBits(now.holds(before.last), before.holds(now.last)))
	r.observe(step, "term", trigger, ofTerm)
	r.observe(step, "log", trigger, ofLog)
	answer := uint64(0)
	if len(step.messages) > 0 {
		answer = step.messages[0].kind
	} else if count := len(now.waiting); count > 0 && (now.writes > before.writes || count > len(before.waiting)) {
		answer = simMessageOf(now.waiting[count-1]).kind
	}
	if m := step.message; m != nil {
		r.observe(step, "answer", simHash(trigger, before.fit(m)), simHash(ofLog, answer))
		if _, asksForVote := m.Fields["last_log_term"]; asksForVote && m.term > before.term {
			r.observe(step, "vote", simHash(m.kind, simOrder(m.entry.Term, before.last.Term), simOrder(m.entry.Index, before.last.Index),
				simBits(before.leads || before.hasContact, before.inForce.voting().has(m.From))), answer)
		}
		if !now.holds(before.last) {
			r.observe(step, "truncation", m.kind, simBits(before.holds(m.entry), now.last.Term > before.last.Term, now.holds(before.positionAt(before.commit))))
		}
	}
	effect := simHash(simText(now.role), simBits(now.last != before.last, now.commit != before.commit, answer != 0))
	for _, situation := range r.situations(step.simMove, before) {
		r.observe(step, "effect", situation, effect)
	}
	if step.event.Type == "custom" && answer != 0 {
		r.histories[step.node].lastCustom = simText(step.event.Name)
	}
	if now.inForce != before.inForce || now.latest != before.latest || now.snapshot != before.snapshot {
		applied := now.membersAt(r.histories[step.node].applied)
		r.observe(step, "members", 0, simBits(now.inForce == now.latest, now.inForce == applied, now.snapshot != before.snapshot, r.histories[step.node].applied < now.snapshot.Index))
	}
	if now.leads && now.latest != before.latest {
		r.observe(step, "change", 0, simBits(before.latest != now.committed, now.positionAt(now.commit).Term == now.term,
			before.latest.outgoing != 0, now.latest.outgoing != 0, (before.latest.voters^now.latest.voters).size() > 1))
	}
	if now.vote == step.node && now.term > before.term {
		r.observe(step, "campaign", 0, simHash(simMembership(now.inForce, step.node), simText(before.role), simBits(now.inForce == now.committed, step.message != nil)))
	}
	if now.transferee != 0 {
		r.observe(step, "transfer", 0, simBits(now.inForce.voting().has(now.transferee), now.latest.voting().has(now.transferee), now.inForce.voting().has(step.node), now.last != before.last))
	}
	if simStandard(&step.event).Type == "restart" {
		stored := &before.durable
		r.observe(step, "restart", 0, simHash(simOrder(now.term, stored.term), simBits(now.vote == stored.vote, now.holds(stored.last))))
	}
}

// classifyMessage observes how a message that leaves relates to its sender's memory and disk.
func (r *simRun) classifyMessage(step *simStep, m *simMessage) {
	now, durable := step.now, &step.now.durable
	isStored := m.entry.Index <= durable.last.Index && durable.holds(now.positionAt(m.entry.Index))
	r.observe(step, "durability", m.kind, simBits(m.term > durable.term, m.term == now.term && !isStored))
	if m.term < now.term { // it has waited for the disk
		return
	}
	isOwn := m.entry.Term == 0 || now.holds(m.entry)
	for i, entry := range m.entries {
		index := m.entry.Index + uint64(i) + 1
		term, number := now.entryAt(index)
		isOwn = isOwn && (index <= now.snapshot.Index || term == entry.Term && number == simCommandNumber(entry))
	}
	r.observe(step, "content", m.kind, simBits(now.leads, isOwn, m.entry.Index > now.last.Index, m.commit > now.commit, m.entry.Term == 0 && m.entry.Index > 0))
	r.observe(step, "receiver", m.kind, simBits(now.inForce.voting().has(m.To), now.inForce.voting().has(step.node)))
}
