package main

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// mostEvents explain a finding.
const mostEvents = 8

// An event is something that a server has done. Only the last of each kind is kept.
type event struct {
	order, line int
	time        time.Time
	format      string
	values      []any
}

var (
	lastEvent int
	reported  = map[string]bool{}
	met       = map[string]bool{}
)

func (own *life) remember(kind, format string, values ...any) {
	lastEvent++
	own.recent[kind] = event{lastEvent, lines, time.Now(), format, values}
}

func (own *life) rememberReply(sent *exchange, isAccepted bool) {
	verb := "refuses"
	if isAccepted || sent.method == timeoutNow {
		verb = "accepts"
	} else if sent.method == appendEntries {
		own.refusedAfter = sent.previous
	}
	own.remember(verb+sent.method, "%s %v from server %d", verb, sent.message, sent.from)
}

// meet notes a condition of the run, by which findings are told apart. library.toml declares
// the names.
func meet(condition string) {
	if !met[condition] {
		met[condition] = true
		note("condition", fmt.Sprintf(`{"name":%q,"line":%d}`, condition, lines))
	}
}

// report notes the first finding of its kind, with the last events of the server. The rule and the
// key identify the finding in other runs. Baselines store the key, so it never changes.
func (own *life) report(rule, key, format string, values ...any) {
	own.diagnose(rule, key, "", format, values...)
}

// diagnose is report for a finding that its symptom identifies, whichever conditions the run has met.
func (own *life) diagnose(rule, key, symptom, format string, values ...any) {
	if reported[rule+key] {
		return
	}
	reported[rule+key] = true
	type step struct {
		Line int    `json:"line"`
		Text string `json:"text"`
	}
	who, steps := fmt.Sprintf("server %d ", own.server), []step{}
	events := slices.SortedFunc(maps.Values(own.recent), func(a, b event) int { return a.order - b.order })
	for _, each := range events[max(0, len(events)-mostEvents):] {
		steps = append(steps, step{each.line, who + fmt.Sprintf(each.format, each.values...)})
	}
	note("finding", asJSON(map[string]any{
		"rule": rule, "key": key, "line": lines, "summary": who + fmt.Sprintf(format, values...),
		"format": "server %d " + format, "steps": steps, "symptom": symptom,
	}))
}
