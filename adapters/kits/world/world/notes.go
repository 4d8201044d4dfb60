// This file writes the notes. Each is a line with a kind, a tab, and mostly a JSON object. Every
// object has "line", the number of lines of the wire so far, and "t", the time in milliseconds. No
// note has a real time, a process id or a temporary path, so that equal runs have equal notes.
//
//	item, faults_end  the schedule; see schedule.go
//	aim, loss         the circumstances of an item; a crash takes unsynced changes of a file
//	event             a consequence of an item, or a step of the fault-free phase, in words and as data
//	life              a server starts, or ends
//	set_up            the adapter's step has formed the cluster; set_up_failed has the reason why not, as a JSON string
//	disk_error        the first error of a life's storage
//	state, applied    a server's reports; see reports.go
//	acknowledged      a write has succeeded; history has all operations at the end
//	read              a client asks for the value of a key, or compares it
//	held              the result of Raft.ReadAll at the end
//	settled           the time until which a life that ends has had the time to store its state
//	declined          a program makes a system call that is not modelled
//	failure, stall    a server panics or cannot start; the cluster does not recover
//	waits, silence, failed_request  the details by which a finding is explained; see waits.go
//	finding           another violation
//	condition         the first fault of a kind that helps to tell bugs apart
//	cut               the reason why the run cannot be judged in full, as a plain text
//	refused           a mistake in the setup; see advice.go. bad_item is one in the schedule, as a JSON string
//	recovered, world, done  the end of the run

package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftref/goroutines/protocol"
	"raftref/goroutines/steering"
)

type object = map[string]any

func asJSON(value any) string {
	data, err := json.Marshal(value)
	if err != nil {
		giveUp("cannot write a note: %v", err)
	}
	return string(data)
}

func milliseconds(duration time.Duration) float64 { return float64(duration.Microseconds()) / 1000 }

// note writes a value that is a JSON object with at least one field.
// The value is encoded only when it is written, so a held item shows its final length.
func note(kind string, value any) {
	head := fmt.Sprintf(`{"line":%d,"t":%.3f,`, steering.Lines(), milliseconds(now()))
	write := func() { steering.Note(kind, head+asJSON(value)[1:]) }
	if heldNotes == nil {
		write()
	} else {
		heldNotes = append(heldNotes, write)
	}
}

// heldNotes is not nil while the planner may yet shorten an item that is noted already.
var heldNotes []func()

func holdNotes() { heldNotes = []func(){} }

func releaseNotes() {
	for _, write := range heldNotes {
		write()
	}
	heldNotes = nil
}

// A meaning has the content of an event as data, so that no reader has to parse its text.
type meaning struct {
	// Kind is that of an item, for a call. The checker's class EventMeaning lists the others.
	Kind string `json:"kind"`
	// Member is the server that is added or removed.
	Member *int `json:"member,omitempty"`
	// Error is such as "EIO from a sync of raft.log".
	Error string `json:"error,omitempty"`
}

// meaningOf returns the meaning of a call that is no item of the schedule.
func meaningOf(call *item) meaning {
	if call.Kind == protocol.Add || call.Kind == protocol.Remove {
		return meaning{Kind: call.Kind, Member: &call.Member}
	}
	return meaning{Kind: call.Kind}
}

// noteEvent writes a note of the kind event. Saved runs have checksums of its text and its fields, so
// neither may change. The checksums leave out "what", which sorts last.
func noteEvent(what meaning, fields object, format string, values ...any) {
	fields["what"] = what
	fields["text"] = fmt.Sprintf(format, values...)
	note("event", fields)
}

// noteCondition records, once, that the run has had something such as a restart or a lost write.
func (w *world) noteCondition(name string) {
	if !w.conditions[name] {
		w.conditions[name] = true
		note("condition", object{"name": name})
	}
}

// warn keeps an oddity that is no violation, but that a pass must not hide.
func (w *world) warn(kind, format string, values ...any) {
	if w.warnings[kind] == "" {
		w.warnings[kind] = fmt.Sprintf(format, values...)
	}
}

// noteWorld describes the cluster, with all that the run has shown of the adapter.
func (w *world) noteWorld() {
	has := []string{}
	for _, part := range []string{protocol.Propose, protocol.Write, protocol.Read, protocol.Local, protocol.ReadAll, protocol.Applied, protocol.State} {
		if w.has[part] {
			has = append(has, part)
		}
	}
	if w.has[protocol.Add] || w.has[protocol.Remove] {
		has = append(has, "members")
	}
	if w.has[protocol.Call] {
		has = append(has, "calls")
	}
	var undecodedAdvice *advice
	if w.recorder.LacksTypes() {
		undecodedAdvice = advise("name-message-types")
	} else if w.recorder.LacksDecoder() {
		undecodedAdvice = advise("define-decode")
	}
	note("world", object{
		"undecoded_advice": undecodedAdvice, "has_cut_value": w.hasCutValue, "limits": w.limitRanges,
		"servers": w.Members, "spares": append([]int{}, w.Spares...), "election_timeout_ms": milliseconds(w.unit),
		"has": has, "left_out": w.unreached(), "lacks": w.lacks(), "undecoded": w.recorder.Undecoded(), "warnings": w.warnings,
		"work": w.lateWork(), "loaded": w.loaded, "disk_faults": w.diskFaultNames(),
		"polls_states": w.IsProgram, "allows_snapshots": w.allows(protocol.Snapshots),
		"scenes": w.playableWays(), "goals": w.shownGoals(), "missed": w.whyMissed(), "settings": w.settings, "sizes": w.sizes,
		"at_least_once": w.AtLeastOnce, "ignores_messages": w.IgnoreMessages, "doubts_states": w.DoubtsStates,
		"write_only": w.writeOnlyFiles(),
	})
}

// serverNames returns a phrase such as "servers 1, 2 and 4".
func serverNames(ids []int) string {
	var names []string
	for _, id := range slices.Sorted(slices.Values(ids)) {
		names = append(names, strconv.Itoa(id))
	}
	if last := len(names) - 1; last > 0 {
		return "servers " + strings.Join(names[:last], ", ") + " and " + names[last]
	}
	return "server " + strings.Join(names, "")
}

// rounded returns a duration with about three digits.
func rounded(duration time.Duration) time.Duration {
	step := time.Duration(1)
	for duration/step >= 1000 {
		step *= 10
	}
	return duration.Round(step)
}
