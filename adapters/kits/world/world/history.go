// This file writes down the clients' operations at the end of a run, each with its times and its
// result. raft-ref then checks that history for linearizability; see spec/formats/history_format.md.

package main

import (
	"raftref/goroutines/protocol"
	"raftref/goroutines/steering"
)

// noteHistory notes the operations that can matter. A write with an unknown outcome may never take
// effect, so it matters only if its value was read or expected, or if it can explain a failed comparison.
func (w *world) noteHistory() {
	// wasSeen has the values that were read or expected, and hasMismatch the keys of failed
	// comparisons.
	wasSeen, hasMismatch := map[string]bool{}, map[string]bool{}
	for _, op := range w.operations {
		if wasSeen[op.Expected] = true; op.isRead() {
			wasSeen[op.answer.Value] = true
		} else if op.Kind == protocol.CompareAndSet && op.hasSucceeded() && !op.isAcknowledged() {
			hasMismatch[op.Key] = true
		}
	}
	var history []object
	for _, op := range w.operations {
		entry := object{"client": serverNames(op.Servers), "key": op.Key, "invoked": op.invoked}
		// A Propose returns before the commit, so its outcome is unknown.
		isAnswered := op.hasSucceeded() && op.Kind != protocol.Propose
		var result any = "OK"
		switch {
		case op.isRead():
			entry["operation"], result = "get", orNull(op.answer.Value)
		case op.Kind == protocol.Delete:
			entry["operation"], entry["value"] = "set", nil
		case op.Value == "" || !isAnswered && !wasSeen[op.Value] && !hasMismatch[op.Key]:
			continue
		case op.Kind == protocol.CompareAndSet:
			entry["operation"], entry["value"], entry["expected"] = "cas", op.Value, orNull(op.Expected)
			result = ifElse(op.isAcknowledged(), 1, 0)
		default:
			entry["operation"], entry["value"] = "set", op.Value
		}
		if isAnswered {
			entry["result"], entry["responded"], entry["t"] = result, op.responded, op.answeredAt
		}
		if op.isFinal {
			entry["source"] = op.Kind
		}
		history = append(history, entry)
	}
	if len(history) > 0 {
		steering.Note("history", asJSON(history))
	}
}

// isRead reports whether the operation has returned a value that must be linearizable.
func (op *operation) isRead() bool {
	return op.hasSucceeded() && (op.Kind == protocol.Read || op.Kind == protocol.Local && op.isFinal)
}
