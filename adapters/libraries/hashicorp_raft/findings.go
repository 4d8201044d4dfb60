// This file reports what a simulated cluster of hashicorp/raft (main.go) has done wrong. Such a
// finding is a violation of a rule of Raft, or a broken promise of the library's documentation.
//
// A finding is written as a note, a line in a file that the checker raft-ref reads after the run.
// It is explained by the latest events of the life, which is the server since its last start. Line
// numbers refer to the recording of the run's messages. A baseline is a user's list of accepted
// findings.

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
	// The record of the entries does not follow a rewritten history.
	if rule == progress || !node.isRewritten {
		node.noteFinding(rule, key, map[string]any{"rule": rule, "symptom": symptom}, format, values)
	}
}

// breaks is report for a promise of the library. part tells the ways to break it apart.
func (node *life) breaks(broken promise, part, format string, values ...any) {
	node.noteFinding(broken.Name, part, map[string]any{"promise": broken}, format, values)
}

// breaksAlways is breaks for a breach that no earlier race can have caused.
func (node *life) breaksAlways(broken promise, part, format string, values ...any) {
	node.noteFinding(broken.Name, part, map[string]any{"promise": broken, "symptom": broken.Name}, format, values)
}

func (node *life) noteFinding(name, key string, fields map[string]any, format string, values []any) {
	if node.stack != nil {
		fields["stack"] = node.stack
		node.stack = nil
	}
	// The goroutines of a crashed server may still run until their next call.
	if reported[name+key] || node.isDown && fields["promise"] != nil && fields["symptom"] == nil {
		return
	}
	reported[name+key] = true
	type step struct {
		Line int    `json:"line"`
		Text string `json:"text"`
	}
	who := fmt.Sprintf("server %d ", node.server)
	steps := []step{}
	events := slices.SortedFunc(maps.Values(node.recent), func(a, b event) int { return a.order - b.order })
	for _, recent := range events[max(0, len(events)-maxEvents):] {
		steps = append(steps, step{recent.line, who + fmt.Sprintf(recent.format, recent.values...)})
	}
	fields["key"], fields["line"], fields["steps"] = key, lines, steps
	fields["summary"], fields["format"] = who+fmt.Sprintf(format, values...), "server %d "+format
	if fault := node.lasting.text; fault != "" && name == progress {
		fields["summary"] = fmt.Sprintf("%v, while %v", fields["summary"], fault)
	}
	note("finding", asJSON(fields))
}
