package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// mostCalls are open at one server.
const mostCalls = 24

// An operation is a line of the history; see spec/formats/history_format.md.
type operation struct {
	Operation string   `json:"operation"`
	Client    string   `json:"client"`
	Key       string   `json:"key"`
	Value     string   `json:"value,omitempty"`
	Invoked   float64  `json:"invoked"`
	Responded *float64 `json:"responded,omitempty"`
	Result    any      `json:"result,omitempty"`

	isApplied bool
	// isUnconfirmed: a read that has broken READ-CONFIRMED, and may be stale for that reason.
	isUnconfirmed bool
	refusal       error
}

type clients struct {
	history []*operation
	writes  []*operation // by value, from 1
	clock   int          // in thousandths of a line of the wire
}

// callers are the clients of one life.
type callers struct {
	calls       map[*string]uint64 // the open ones, each with the index of its configuration
	hasClients  bool               // they stay with a leader until it refuses them
	barrierTerm uint64             // the last term in which it has completed a Barrier
}

// now is a time that tells the line of the wire, and never repeats.
func (c *clients) now() float64 {
	c.clock = max(c.clock+1, 1000*lines)
	return float64(c.clock) / 1000
}

func (c *clients) respond(op *operation, result any) {
	responded := c.now()
	op.Responded, op.Result = &responded, result
}

// noteHistory leaves out the operations that are known to have had no effect.
func (c *clients) noteHistory() {
	kept := map[bool][]*operation{}
	for _, each := range c.history {
		if each.Responded != nil || each.isApplied {
			kept[each.isUnconfirmed] = append(kept[each.isUnconfirmed], each)
		}
	}
	for isUnconfirmed, operations := range kept {
		note(map[bool]string{false: "history", true: "unconfirmed"}[isUnconfirmed], asJSON(operations))
	}
}

func (c *cluster) propose(count int) {
	for server, own := range c.lives {
		if c.isUp(server) {
			if own.hasClients = own.hasClients || own.raft.State() == raft.Leader; own.hasClients || chance(0.05) {
				own.serve(count)
			}
		}
	}
}

// serve begins so many writes, and perhaps reads. The caller holds mu.
func (own *life) serve(count int) {
	for range count {
		own.begin("Apply", own.put)
	}
	if chance(0.15) {
		own.begin("Barrier", own.getAfterBarrier)
	}
	if chance(0.4) {
		own.begin("VerifyLeader", own.getAsLeader)
	}
}

// begin calls the server's API on another goroutine, and returns the channel of the result. The
// caller holds mu.
func (own *life) begin(name string, call func() error) <-chan error {
	done := make(chan error, 1)
	if len(own.calls) >= mostCalls {
		done <- errors.New("earlier calls have not returned")
		return done
	}
	_, own.calls[&name] = own.disk.members()
	go func() {
		err := call()
		locked(func() {
			if delete(own.calls, &name); err != nil {
				own.remember(name, "answers %s with %q", name, err)
			}
		})
		done <- err
	}()
	return done
}

func (own *life) invoke(kind string) (op *operation) {
	locked(func() {
		key := []string{"x", "y"}[random.Intn(2)]
		op = &operation{Operation: kind, Client: fmt.Sprintf("server %d", own.server), Key: key, Invoked: own.now()}
		if own.history = append(own.history, op); kind == "set" {
			own.writes = append(own.writes, op)
			op.Value = fmt.Sprint(len(own.writes))
		}
	})
	return op
}

func (own *life) put() error {
	op := own.invoke("set")
	command := op.Key + "=" + op.Value
	future := own.raft.Apply([]byte(command), unit)
	err := future.Error()
	locked(func() {
		switch {
		case own.isDown:
		case err == nil:
			own.respond(op, "OK")
			if index := future.Index(); future.Response() != command {
				own.report("ClientAnswers", "no-response", "answers the command at index %d without the response of its state machine", index)
			} else if index >= uint64(len(own.committed)) || own.committed[index].command != command {
				own.report("ClientAnswers", "answered-index", "answers a command with index %d, where it is not committed", index)
			}
		case slices.Contains([]error{raft.ErrNotLeader, raft.ErrEnqueueTimeout, raft.ErrLeadershipTransferInProgress}, err):
			op.refusal, own.hasClients = err, own.hasClients && err != raft.ErrNotLeader
			own.checkRefusal(op)
		}
	})
	return err
}

func (own *life) noteApplied(command string) {
	var number int
	_, value, _ := strings.Cut(command, "=")
	if _, err := fmt.Sscan(value, &number); err == nil && 0 < number && number <= len(own.writes) {
		own.writes[number-1].isApplied = true
		own.checkRefusal(own.writes[number-1])
	}
}

func (own *life) checkRefusal(op *operation) {
	if op.isApplied && op.refusal != nil {
		own.report("ClientAnswers", "refused-write-applied", "has a part in a write that takes effect, although it was refused with %q", op.refusal)
	}
}

// read answers from the state machine. The client's name tells the kinds of reads apart: its last
// word is the library's method, and becomes a part of the key of a wrong answer.
func (own *life) read(op *operation, kind string) {
	if own.isDown {
		return
	}
	op.Client += " " + kind
	var value *string
	if found, isSet := own.machine.Values[op.Key]; isSet {
		value = &found
	}
	own.respond(op, value)
}

func (own *life) getAfterBarrier() error {
	op := own.invoke("get")
	err := own.raft.Barrier(unit).Error()
	if err == nil {
		locked(func() { own.read(op, "after Barrier") })
	}
	return err
}

// getAsLeader reads as Consul does: one Barrier in each term, and VerifyLeader for each read.
func (own *life) getAsLeader() error {
	term := own.raft.CurrentTerm()
	var isReady bool
	locked(func() { isReady = own.barrierTerm == term })
	if !isReady {
		if err := own.raft.Barrier(unit).Error(); err != nil || own.raft.CurrentTerm() != term {
			return err
		}
		locked(func() { own.barrierTerm = term })
	}
	op, members, began := own.invoke("get"), own.members(), time.Now()
	var changed uint64
	locked(func() { _, changed = own.disk.members() })
	err := own.raft.VerifyLeader().Error()
	locked(func() {
		if _, index := own.disk.members(); err == nil && !own.isDown && own.raft.CurrentTerm() == term && index == changed {
			op.isUnconfirmed = !own.checkConfirmed(members, int(op.Invoked), began)
			own.read(op, "after VerifyLeader")
		}
	})
	return err
}

// checkConfirmed follows a VerifyLeader that began at this line and time, and has succeeded.
func (own *life) checkConfirmed(members raft.Configuration, line int, began time.Time) bool {
	count := func(servers []int, counts func(exchange) bool) (found int) {
		for _, each := range servers {
			if each == own.server || counts(own.answers[each]) {
				found++
			}
		}
		return found
	}
	sent := func(e exchange) bool { return e.line > line }
	returned := func(e exchange) bool { return !e.returned.Before(began) }
	voters := votersOf(members)
	switch replies := count(voters, returned); {
	case 2*count(voters, sent) > len(voters):
		return true
	case 2*replies > len(voters):
		own.diagnose("READ-CONFIRMED", "verify-early-replies", "early replies",
			"completes VerifyLeader with replies to requests that it sent before the call")
	case 2*(replies+count(learnersOf(members), returned)) > len(voters):
		own.diagnose("READ-CONFIRMED", "verify-counts-non-voter", "non-voter", "counts a non-voter in the majority for VerifyLeader")
	case !own.isVoter():
		own.diagnose("READ-CONFIRMED", "verify-counts-itself", "leader without a vote",
			"counts itself in the majority for VerifyLeader, although it is no voter")
	default:
		own.report("READ-CONFIRMED", "verify-without-majority", "completes VerifyLeader without replies of a majority")
	}
	return false
}
