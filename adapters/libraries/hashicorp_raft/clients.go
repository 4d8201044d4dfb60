// This file plays the clients of a key-value store on a simulated cluster of hashicorp/raft
// (main.go).
//
// Clients write with Apply, and read after Barrier or VerifyLeader. Each answer is checked here,
// and the checker raft-ref later tests the whole history for linearizability. A life is one server
// from a start to its next crash, and unit is the heartbeat timeout. The wire is the recording of
// the run, with one line for each event.

package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// floodSize is a number of calls that overfills each queue of the library.
const floodSize = 140

// An operation is a client's read or write in the history; see spec/formats/history_format.md.
type operation struct {
	Operation string   `json:"operation"`
	Client    string   `json:"client"`
	Key       string   `json:"key"`
	Value     string   `json:"value,omitempty"`
	Invoked   float64  `json:"invoked"`
	Responded *float64 `json:"responded,omitempty"`
	Result    any      `json:"result,omitempty"`

	isApplied bool
	// isUnconfirmed marks a read for which no majority confirmed the leader, so that it may be
	// stale.
	isUnconfirmed bool
	refusal       error
}

// clients holds the operations of all clients of a run.
type clients struct {
	history    []*operation
	writes     []*operation // by value, from 1
	hasFlooded bool         // with writes
	clock      int          // in thousandths of a line of the wire
}

// callers is the state of the clients of one life.
type callers struct {
	calls       []*openCall // the oldest first
	clientCount int
	hasClients  bool   // they stay with a leader until it refuses them
	barrierTerm uint64 // the last term in which it has completed a Barrier
}

// now returns a logical time that never repeats: 12.003 is a moment after line 12 of the wire.
func (c *clients) now() float64 {
	c.clock = max(c.clock+1, 1000*lines)
	return float64(c.clock) / 1000
}

func (c *clients) respond(op *operation, result any) {
	responded := c.now()
	op.Responded = &responded
	op.Result = result
}

// noteHistory passes the history to raft-ref, with the unconfirmed reads in a separate list. It
// leaves out the operations that were neither answered nor applied.
func (c *clients) noteHistory() {
	kept := map[bool][]*operation{}
	for _, op := range c.history {
		if op.Responded != nil || op.isApplied {
			kept[op.isUnconfirmed] = append(kept[op.isUnconfirmed], op)
		}
	}
	for isUnconfirmed, operations := range kept {
		note(map[bool]string{false: "history", true: "unconfirmed"}[isUnconfirmed], asJSON(operations))
	}
}

// propose sends count writes to each server that clients take for the leader, and rarely to others.
func (c *cluster) propose(count int) {
	for server, node := range c.lives {
		if c.isUp(server) {
			node.hasClients = node.hasClients || node.raft.State() == raft.Leader
			if node.hasClients || chance(0.05) {
				node.serve(count)
			}
		}
	}
}

// serve begins count writes, and perhaps reads. The caller holds mu.
func (node *life) serve(count int) {
	for range count {
		node.begin(node.put)
	}
	if chance(0.15) {
		node.begin(node.getAfterBarrier)
	}
	if chance(0.4) {
		node.begin(node.getAsLeader)
	}
}

// flood fills the queue of VerifyLeader, or once in a run those of Apply and of a stalled state
// machine. These calls are no part of the history. The caller holds mu.
func (node *life) flood() {
	noteCondition("flood")
	if node.hasFlooded || node.config.MaxAppendEntries < 4 || chance(0.7) {
		for range floodSize {
			go ask(node, "VerifyLeader", 0, node.raft.VerifyLeader)
		}
		return
	}
	gap := time.Duration(pick(0, 12)) * time.Millisecond // with a gap, each is a batch of its own
	node.hasFlooded = true
	node.machine.stalledUntil = time.Now().Add(floodSize*gap + unit)
	node.burst(floodSize, gap)
}

// burst begins count writes that are no part of the history.
func (node *life) burst(count int, gap time.Duration) {
	go func() {
		for range count {
			go node.apply("z=", unit)
			time.Sleep(gap)
		}
	}()
}

// extensionsOf returns the Extensions with which a command is proposed.
func extensionsOf(command string) string {
	if strings.HasPrefix(command, "y") {
		return "of " + command
	}
	return ""
}

func (node *life) apply(command string, timeout time.Duration) (raft.ApplyFuture, error) {
	return ask(node, "Apply", timeout, func() raft.ApplyFuture {
		if extensions := extensionsOf(command); extensions != "" {
			return node.raft.ApplyLog(raft.Log{Data: []byte(command), Extensions: []byte(extensions)}, timeout)
		}
		return node.raft.Apply([]byte(command), timeout)
	})
}

func (node *life) barrier() error {
	timeout := node.drawTimeout()
	future, err := ask(node, "Barrier", timeout, func() raft.Future { return node.raft.Barrier(timeout) })
	// Only the directed runs (scenarios.go) make this check.
	if indexed, hasIndex := future.(raft.IndexFuture); err == nil && hasIndex && node.scenario != undirected {
		locked(func() { node.checkBarrier(indexed.Index()) })
	}
	return err
}

// checkBarrier checks that the state machine has all commands before a Barrier that has succeeded.
func (node *life) checkBarrier(index uint64) {
	if !node.isDown && index < uint64(len(node.committed)) && node.machine.Index < node.committed[index].lastCommand {
		node.noteSkip()
		node.report("ClientAnswers", "early-barrier", "completes Barrier without the command at index %d", node.committed[index].lastCommand)
	}
}

// drawTimeout returns the timeout of a call; 0 stands for none.
func (node *life) drawTimeout() (timeout time.Duration) {
	locked(func() { timeout = time.Duration(pick(0, 0.1, 1, 1) * float64(unit)) })
	return timeout
}

// invoke adds a "set" or a "get" of a random key to the history. Each "set" has a unique value.
func (node *life) invoke(kind string) (op *operation) {
	locked(func() {
		key := []string{"x", "y"}[random.Intn(2)]
		op = &operation{Operation: kind, Client: fmt.Sprintf("server %d", node.server), Key: key, Invoked: node.now()}
		node.history = append(node.history, op)
		if kind == "set" {
			node.writes = append(node.writes, op)
			op.Value = fmt.Sprint(len(node.writes))
		}
	})
	return op
}

// put performs one write, and checks the response and the index that the library returns.
func (node *life) put() error {
	op := node.invoke("set")
	command := op.Key + "=" + op.Value
	future, err := node.apply(command, node.drawTimeout())
	locked(func() {
		switch {
		case node.isDown:
		case err == nil:
			node.respond(op, "OK")
			node.checkWritten(command, future.Index(), future.Response())
		case slices.Contains([]error{raft.ErrNotLeader, raft.ErrEnqueueTimeout, raft.ErrLeadershipTransferInProgress}, err):
			op.refusal = err
			node.hasClients = node.hasClients && err != raft.ErrNotLeader
			node.checkRefusal(op)
		}
	})
	return err
}

// checkWritten checks the index and the response of a successful write.
func (node *life) checkWritten(command string, index uint64, response any) {
	if response != command {
		node.report("ClientAnswers", "no-response", "answers the command at index %d without the response of its state machine", index)
	} else if index >= uint64(len(node.committed)) || node.committed[index].command != command {
		node.report("ClientAnswers", "answered-index", "answers a command with index %d, where it is not committed", index)
	}
}

// noteApplied marks the write with this command as applied.
func (node *life) noteApplied(command string) {
	var number int
	_, value, _ := strings.Cut(command, "=")
	if _, err := fmt.Sscan(value, &number); err == nil && 0 < number && number <= len(node.writes) {
		node.writes[number-1].isApplied = true
		node.checkRefusal(node.writes[number-1])
	}
}

// checkRefusal reports a write that was both refused and applied.
func (node *life) checkRefusal(op *operation) {
	if op.isApplied && op.refusal != nil {
		node.report("ClientAnswers", "refused-write-applied", "has a part in a write that takes effect, although it was refused with %q", op.refusal)
	}
}

// answerRead answers from the state machine. The client's name tells the kinds of reads apart: its last
// word is the library's method, and becomes a part of the key of a wrong answer.
func (node *life) answerRead(op *operation, kind string) {
	if node.isDown {
		return
	}
	op.Client += " " + kind
	var value *string
	if found, isSet := node.machine.Values[op.Key]; isSet {
		value = &found
	}
	node.respond(op, value)
}

// getAfterBarrier reads once a Barrier has gone through the log.
func (node *life) getAfterBarrier() error {
	op := node.invoke("get")
	err := node.barrier()
	if err == nil {
		locked(func() { node.answerRead(op, "after Barrier") })
	}
	return err
}

// getAsLeader reads as Consul does: one Barrier in each term, and VerifyLeader for each read.
func (node *life) getAsLeader() error {
	term := node.raft.CurrentTerm()
	var isReady bool
	locked(func() { isReady = node.barrierTerm == term })
	if !isReady {
		if err := node.barrier(); err != nil || node.raft.CurrentTerm() != term {
			return err
		}
		locked(func() { node.barrierTerm = term })
	}
	op := node.invoke("get")
	members := node.members()
	began := time.Now()
	var changed uint64
	locked(func() { _, changed = node.disk.members() })
	_, err := ask(node, "VerifyLeader", 0, node.raft.VerifyLeader)
	locked(func() {
		// The read is answered only if neither the term nor the members have changed meanwhile.
		if _, index := node.disk.members(); err == nil && !node.isDown && node.raft.CurrentTerm() == term && index == changed {
			op.isUnconfirmed = !node.checkConfirmed(members, int(op.Invoked), began)
			node.answerRead(op, "after VerifyLeader")
		}
	})
	return err
}

// checkConfirmed reports whether a majority of voters has answered requests that were sent after a
// successful VerifyLeader began, at this line and time. If not, it reports a finding with the
// likely cause.
func (node *life) checkConfirmed(members raft.Configuration, line int, began time.Time) bool {
	count := func(servers []int, counts func(exchange) bool) (found int) {
		for _, server := range servers {
			if server == node.server || counts(node.answers[server]) {
				found++
			}
		}
		return found
	}
	// node.answers has each peer's last accepted request. One that was sent after the call began
	// confirms the leader. One that has only returned since then does not.
	sent := func(e exchange) bool { return e.line > line }
	returned := func(e exchange) bool { return !e.returned.Before(began) }
	voters := votersOf(members)
	switch replies := count(voters, returned); {
	case 2*count(voters, sent) > len(voters):
		return true
	case 2*replies > len(voters):
		node.reportSymptom("READ-CONFIRMED", "verify-early-replies", "early replies",
			"completes VerifyLeader with replies to requests that it sent before the call")
	case 2*(replies+count(learnersOf(members), returned)) > len(voters):
		node.reportSymptom("READ-CONFIRMED", "verify-counts-non-voter", "non-voter", "counts a non-voter in the majority for VerifyLeader")
	case statusOf(node.server, members) != voter:
		node.reportSymptom("READ-CONFIRMED", "verify-counts-itself", "leader without a vote",
			"counts itself in the majority for VerifyLeader, although it is no voter")
	default:
		node.report("READ-CONFIRMED", "verify-without-majority", "completes VerifyLeader without replies of a majority")
	}
	return false
}
