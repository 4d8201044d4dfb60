package main

import (
	"slices"
	"strconv"
	"strings"

	"raftref/goroutines/inspect"
	"raftref/goroutines/protocol"
	"raftref/goroutines/steering"
)

// callTimeout is the time after which the context of a call ends, in election timeouts.
const callTimeout = 6

// callTexts has the words for each kind of call.
var callTexts = map[string]string{
	protocol.Write:   "a client writes {command} at {server}",
	protocol.Propose: "a client proposes {command} at {server}",
	protocol.Read:    "a client reads {key} at {server}",
	protocol.Call:    "an operator calls {key} at {server}",
	protocol.Add:     "an operator asks {server} to add {member}",
	protocol.Remove:  "an operator asks {server} to remove {member}",
}

// An operation is a client's call.
type operation struct {
	*item
	invoked, responded float64
	// answer is nil while the call is open.
	answer     *protocol.Answer
	answeredAt float64 // in milliseconds
	// loading is nil unless the call is part of a load. Its client then goes on with nextKey.
	loading *loading
	nextKey string
}

func (op *operation) hasSucceeded() bool { return op.answer != nil && !op.answer.HasFailed }

// clients has the calls of a run. A call's ID is its index.
type clients struct {
	operations []*operation
	submitted  map[string]bool
	lastMoment int64
	// loading is the latest load, and loaded counts the calls of all.
	loading *loading
	loaded  int
}

// moment returns a logical time that never repeats: 12.000003 is after line 12 of the wire.
func (c *clients) moment() float64 {
	c.lastMoment = max(c.lastMoment+1, 1e6*int64(steering.Lines()))
	return float64(c.lastMoment) / 1e6
}

// submittedOf returns those of the joined values that a client has submitted. Any other is a chance
// match, as in a random id.
func (c *clients) submittedOf(values string) string {
	return strings.Join(slices.DeleteFunc(strings.Split(values, ","), func(value string) bool { return !c.submitted[value] }), ",")
}

func callText(it *item) string {
	return strings.NewReplacer(
		"{command}", it.Key+"="+it.Value, "{key}", it.Key,
		"{server}", serverNames(it.Servers), "{member}", serverNames([]int{it.Member}),
	).Replace(callTexts[it.Kind])
}

func (s *server) offers(kind string) bool { return s.isReady() && slices.Contains(s.life.parts, kind) }

// openCalls returns the number of clients that are waiting at a server, and have not given up.
func (w *world) openCalls(s *server) (count int) {
	for _, op := range slices.Backward(s.life.operations) {
		if op.At < now()-callTimeout*w.unit {
			break
		}
		if op.answer == nil {
			count++
		}
	}
	return count
}

// prepareCall is prepareFault for a call.
func (w *world) prepareCall(it *item) (text string, call func()) {
	s, isChange := w.server(it.Servers[0]), it.Kind == protocol.Add || it.Kind == protocol.Remove
	if !s.offers(it.Kind) || it.Kind == protocol.Call && !slices.Contains(s.life.calls, it.Key) || isChange && !w.mayChange(it) {
		return callText(it), nil
	}
	return callText(it), func() {
		if isChange {
			w.beginChange(it)
		}
		w.call(it)
	}
}

// call sends a call to a server that offers it.
func (w *world) call(it *item) *operation {
	op, s := &operation{item: it, invoked: w.moment()}, w.server(it.Servers[0])
	send(s.life.process, protocol.Request{
		Kind: it.Kind, ID: len(w.operations), Key: it.Key, Value: it.Value, Member: it.Member, Timeout: callTimeout * w.unit,
	})
	w.operations, w.submitted[it.Value] = append(w.operations, op), true
	if it.Value != "" && s.loss == partition {
		w.cutOff[it.Value] = s.id
	}
	s.life.operations = append(s.life.operations, op)
	return op
}

func (w *world) answered(s *server, answer *protocol.Answer) {
	op := w.operations[answer.ID]
	op.answer, op.responded, op.answeredAt = answer, w.moment(), milliseconds(now())
	// A late error may come from a leader that is only cut off.
	if s.life.role == "" && op.Value != "" && (!answer.HasFailed || now()-op.At < w.unit) {
		s.life.seemsLeader = !answer.HasFailed
	}
	switch {
	case answer.HasFailed:
	case op.Kind == protocol.Write:
		w.hasCommitted = true
		note("acknowledged", object{"server": s.id, "key": op.Key, "value": op.Value})
		noteEvent(object{"server": s.id, "value": op.Value}, "server %d acknowledges %s=%s", s.id, op.Key, op.Value)
		w.seeCommitted(op.Value, "acknowledges")
	case op.Kind == protocol.Read:
		answer.Value = w.valueIn(w.withOldAnswer(op), "Raft.Read", op)
		w.hasCommitted = w.hasCommitted || answer.Value != ""
		if answer.Value == "" {
			noteEvent(object{"server": s.id}, "server %d answers that %s has no value", s.id, op.Key)
		} else {
			noteEvent(object{"server": s.id, "value": answer.Value}, "server %d answers %s=%s", s.id, op.Key, answer.Value)
		}
	case op.Kind == protocol.Local:
		answer.Value = w.valueIn(answer.Value, "Raft.Local", op)
		w.hasCommitted = w.hasCommitted || answer.Value != ""
	case op.Kind == protocol.Add || op.Kind == protocol.Remove:
		w.completeChange(op.item)
	}
	if op.loading != nil {
		w.continueLoad(op)
	} else {
		w.planner.seeAnswer(s, op)
	}
}

// valueIn returns the value in the result of a read, which may have quotes or a line break, too.
func (w *world) valueIn(result, function string, op *operation) string {
	value := inspect.Values(result)
	if value == "" && result != "" && w.isAnyDamaged() { // the judges report it
		return strconv.Quote(result[:min(len(result), 80)])
	}
	if value == "" && result != "" || strings.Contains(value, ",") {
		w.refuse("%s returns %s for the key %q at %s, which no client has written: return the Value of a Command, or \"\" for a key without one",
			function, strconv.Quote(result[:min(len(result), 80)]), op.Key, serverNames(op.Servers))
	}
	return value
}

// noteHistory notes the reads and writes; see spec/formats/history_format.md. A write with an unknown
// outcome may never take effect, so it matters only if a read has returned its value.
func (w *world) noteHistory() {
	wasRead := map[string]bool{}
	for _, op := range w.operations {
		if op.Kind == protocol.Read && op.hasSucceeded() {
			wasRead[op.answer.Value] = true
		}
	}
	var history []object
	for _, op := range w.operations {
		entry := object{"client": serverNames(op.Servers), "key": op.Key, "invoked": op.invoked}
		switch {
		case op.Kind == protocol.Read && op.hasSucceeded():
			entry["operation"], entry["result"] = "get", orNull(op.answer.Value)
		case op.Kind == protocol.Write && op.hasSucceeded():
			entry["operation"], entry["value"], entry["result"] = "set", op.Value, "OK"
		case op.Value != "" && wasRead[op.Value]:
			entry["operation"], entry["value"] = "set", op.Value
		default:
			continue
		}
		if _, isAnswered := entry["result"]; isAnswered {
			entry["responded"], entry["t"] = op.responded, op.answeredAt
		}
		history = append(history, entry)
	}
	if len(history) > 0 {
		steering.Note("history", asJSON(history))
	}
}
