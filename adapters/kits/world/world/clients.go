// This file is the simulated clients of the cluster under test. When the run's schedule has a call,
// such as a write or a read, it sends that to the server's process, where the user's adapter makes it.
// It records each call with its times and its answer as an operation. history.go later writes these
// down for the check of linearizability.

package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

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
	protocol.Delete:  "a client deletes {key} at {server}",

	protocol.CompareAndSet: "a client asks {server} for {command}, if {key} has {expected}",

	protocol.Call:   "an operator calls {key} at {server}",
	protocol.Add:    "an operator asks {server} to add {member}",
	protocol.Remove: "an operator asks {server} to remove {member}",
}

// commands has the kinds of items by which clients use the data.
var commands = []string{protocol.Write, protocol.Propose, protocol.Read, protocol.Delete, protocol.CompareAndSet, load}

// padding fills a large value. It needs no escape in a URL or in JSON, and is no letter of Base64.
const padding = "."

// largeCommand is the condition of a run in which a client has submitted a padded value.
const largeCommand = "large command"

// An operation is a client's call.
type operation struct {
	*item
	// invoked and responded are logical times; see moment.
	invoked, responded float64
	// answer is nil while the call is open.
	answer     *protocol.Answer
	answeredAt float64 // in milliseconds
	// loading is nil unless the call is part of a load. Its client then goes on with nextKey.
	loading *loading
	nextKey string
	// isFinal marks a read at the end of the run, after all members have caught up.
	isFinal bool
}

func (op *operation) hasSucceeded() bool { return op.answer != nil && !op.answer.HasFailed }

// isAcknowledged reports whether the client was told that its call has set its key.
func (op *operation) isAcknowledged() bool {
	return op.hasSucceeded() && (op.Kind == protocol.Write || op.Kind == protocol.CompareAndSet && op.answer.Value != "")
}

// clients has the calls of a run. A call's ID is its index.
type clients struct {
	// hasCutValue says that a read has returned a value with only a part of its padding.
	hasCutValue bool

	operations []*operation
	submitted  map[string]*item // by value
	lastMoment int64
	// loading is the latest load, and loaded counts the calls of all.
	loading *loading
	loaded  int
}

// moment returns a logical time that never repeats: 12.000003 is after line 12 of the wire.
// The wire is the recording of the run's messages.
func (c *clients) moment() float64 {
	c.lastMoment = max(c.lastMoment+1, 1e6*int64(steering.Lines()))
	return float64(c.lastMoment) / 1e6
}

// submittedOf returns those of the joined values that a client has submitted. Any other is a chance
// match, as in a random id.
func (c *clients) submittedOf(values string) string {
	return strings.Join(slices.DeleteFunc(strings.Split(values, ","), func(value string) bool { return c.submitted[value] == nil }), ",")
}

// padded returns a submitted value at its full size.
func (c *clients) padded(value string) string {
	if it := c.submitted[value]; it != nil && it.Size > len(value) {
		return value + strings.Repeat(padding, it.Size-len(value))
	}
	return value
}

func callText(it *item) string {
	command := it.Key + "=" + it.Value
	if it.Size > 0 {
		command += fmt.Sprintf(" (%d bytes)", it.Size)
	}
	text := callTexts[it.Kind]
	if it.Lasts > 0 && slices.Contains(commands, it.Kind) {
		text += fmt.Sprintf(", with a deadline of %v", rounded(it.Lasts))
	}
	return strings.NewReplacer(
		"{command}", command, "{key}", it.Key, "{expected}", cmp.Or(it.Expected, "no value"),
		"{server}", serverNames(it.Servers), "{member}", serverNames([]int{it.Member}),
	).Replace(text)
}

// offers reports whether the server has started, and its adapter has this kind of call.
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
// It returns the call in words, and the function that makes it, or nil if it cannot be made now.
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

// timeoutOf returns the time after which the context of a call ends.
func (w *world) timeoutOf(it *item) time.Duration { return cmp.Or(it.Lasts, callTimeout*w.unit) }

// call sends a call to a server that offers it.
func (w *world) call(it *item) *operation {
	op, s := &operation{item: it, invoked: w.moment()}, w.server(it.Servers[0])
	if it.Value != "" {
		w.submitted[it.Value] = it
	}
	if it.Size > 0 {
		w.noteCondition(largeCommand)
	}
	if it.Kind == protocol.Read || it.Kind == protocol.CompareAndSet {
		note("read", object{"key": it.Key})
	}
	send(s.life.process, protocol.Request{
		Kind: it.Kind, ID: len(w.operations), Key: it.Key, Value: w.padded(it.Value), Expected: w.padded(it.Expected),
		Member: it.Member, Timeout: w.timeoutOf(it),
	})
	w.operations = append(w.operations, op)
	// This server is cut off for long, so the value must not be committed; see majority.go.
	if it.Value != "" && s.loss == partition {
		w.cutOff[it.Value] = s.id
	}
	s.life.operations = append(s.life.operations, op)
	w.measureBacklog()
	return op
}

// answered records the answer to a call, and tells the planner or the client that waits for it.
func (w *world) answered(s *server, answer *protocol.Answer) {
	op := w.operations[answer.ID]
	op.answer, op.responded, op.answeredAt = answer, w.moment(), milliseconds(now())
	// A late error may come from a leader that is only cut off.
	// If the adapter reports no roles, the answers to writes tell which server seems to lead.
	if s.life.role == "" && op.Value != "" && (!answer.HasFailed || now()-op.At < w.unit) {
		s.life.seemsLeader = !answer.HasFailed
	}
	if op.Value != "" && !answer.HasFailed {
		w.measureWrite(s, op.item)
	}
	if op.Size > 0 && !answer.HasFailed { // a refusal is correct, but tests nothing
		w.reach(largeCommand)
	}
	switch {
	case answer.HasFailed:
	case op.isAcknowledged():
		w.hasCommitted = true
		note("acknowledged", object{"server": s.id, "key": op.Key, "value": op.Value})
		noteEvent(meaning{Kind: "answer"}, object{"server": s.id, "value": op.Value}, "server %d acknowledges %s=%s", s.id, op.Key, op.Value)
		w.seeCommitted(op.Value, "acknowledges")
	case op.Kind == protocol.CompareAndSet:
		noteEvent(meaning{Kind: "answer"}, object{"server": s.id, "value": op.Value}, "server %d answers that the comparison for %s=%s has failed", s.id, op.Key, op.Value)
	case op.Kind == protocol.Delete:
		noteEvent(meaning{Kind: "answer"}, object{"server": s.id}, "server %d answers that %s is deleted", s.id, op.Key)
	case op.Kind == protocol.ReadAll:
		answer.Value = w.submittedOf(answer.Value)
	case op.Kind == protocol.Read:
		answer.Value = w.valueIn(w.withOldAnswer(op), "a read", op)
		w.hasCommitted = w.hasCommitted || answer.Value != ""
		if answer.Value == "" {
			noteEvent(meaning{Kind: "answer"}, object{"server": s.id}, "server %d answers that %s has no value", s.id, op.Key)
		} else {
			noteEvent(meaning{Kind: "answer"}, object{"server": s.id, "value": answer.Value}, "server %d answers %s=%s", s.id, op.Key, answer.Value)
		}
	case op.Kind == protocol.Local:
		answer.Value = w.valueIn(answer.Value, "a local read", op)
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
func (w *world) valueIn(result, call string, op *operation) string {
	value := inspect.Values(result)
	// After damage or an upgrade, garbage may be a bug of the Raft. Otherwise the adapter is wrong.
	if value == "" && result != "" && (w.isAnyDamaged() || w.seed&isUpgrade != 0) { // the judges report it
		return strconv.Quote(result[:min(len(result), 80)])
	}
	if value == "" && result != "" || strings.Contains(value, ",") {
		returned := strconv.Quote(result[:min(len(result), 80)])
		problem := fmt.Sprintf("%s returns %s for the key %q at %s, which no client has written", call, returned, op.Key, serverNames(op.Servers))
		w.refuseWith(refusal{Problem: problem, Advice: advise("return-written-value")})
	}
	// An adapter may also drop all the padding.
	if kept := len(value) + strings.Count(result, padding); len(value) < kept && kept < len(w.padded(value)) {
		w.hasCutValue = true
		return fmt.Sprintf("%s cut to %d bytes", value, kept)
	}
	return value
}
