// This file reports findings, which are violations of Raft's rules, from the harness, the program
// that runs a cluster of hashicorp/raft under random faults in virtual time.
//
// A finding is written as a note, a line in a file that the checker raft-ref reads after the run.
// It includes the server's latest events as an explanation. A life is one server from a start to
// its next crash. Line numbers refer to the recording of the run's messages.

package main

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// maxEvents is the number of recent events that a finding shows at most.
const maxEvents = 8

// An event is something that a server has done. Only the last of each kind is kept.
type event struct {
	order, line int
	time        time.Time
	format      string
	values      []any
}

var (
	lastEvent       int
	reported        = map[string]bool{}
	notedConditions = map[string]bool{}
)

// remember stores an event of the server, in place of the last event of that kind.
func (node *life) remember(kind, format string, values ...any) {
	lastEvent++
	node.recent[kind] = event{lastEvent, lines, time.Now(), format, values}
}

// rememberReply stores the event that the server has accepted or refused a request.
func (node *life) rememberReply(sent *exchange, isAccepted bool) {
	verb := "refuses"
	if isAccepted || sent.method == timeoutNow {
		verb = "accepts"
	} else if sent.method == appendEntries {
		node.refusedAfter = sent.previous
	}
	node.remember(verb+sent.method, "%s %v from server %d", verb, sent.message, sent.from)
}

// noteCondition notes the first time that something such as a "restart" or a "store error" occurs
// in the run. raft-ref tells findings apart by the conditions that precede them. library.toml
// declares the names that are specific to this library.
func noteCondition(condition string) {
	if !notedConditions[condition] {
		notedConditions[condition] = true
		note("condition", fmt.Sprintf(`{"name":%q,"line":%d}`, condition, lines))
	}
}

// report notes the first finding of its kind, with the last events of the server. The rule and the
// key identify the finding in other runs. Baselines store the key, so it never changes.
func (node *life) report(rule, key, format string, values ...any) {
	node.reportSymptom(rule, key, "", format, values...)
}

// reportSymptom is report for a finding with a recognizable cause, such as "snapshot loop". That
// symptom identifies the finding, whichever conditions have occurred in the run.
func (node *life) reportSymptom(rule, key, symptom, format string, values ...any) {
	if reported[rule+key] {
		return
	}
	reported[rule+key] = true
	type step struct {
		Line int    `json:"line"`
		Text string `json:"text"`
	}
	who, steps := fmt.Sprintf("server %d ", node.server), []step{}
	events := slices.SortedFunc(maps.Values(node.recent), func(a, b event) int { return a.order - b.order })
	for _, recent := range events[max(0, len(events)-maxEvents):] {
		steps = append(steps, step{recent.line, who + fmt.Sprintf(recent.format, recent.values...)})
	}
	note("finding", asJSON(map[string]any{
		"rule": rule, "key": key, "line": lines, "summary": who + fmt.Sprintf(format, values...),
		"format": "server %d " + format, "steps": steps, "symptom": symptom,
	}))
}
