package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"time"

	"raftref/goroutines/disk"
	"raftref/goroutines/protocol"
	"raftref/goroutines/scheduler"
	"raftref/goroutines/steering"
)

// The kinds of faults. Package protocol has the kinds of the clients' calls.
const (
	partition = "partition" // cuts Servers off from all others
	cut       = "cut"       // stops the packets from the first of Servers to the others
	reset     = "reset"     // resets the connections between two Servers
	kill      = "kill"
	power     = "power"
	freeze    = "freeze" // stops a process for a while
	// lateSnapshot delays the next snapshot for a server by Latency.
	lateSnapshot = "late-snapshot"
	// These make a server's calls on files fail while they last.
	writeError = "write-error"
	syncError  = "sync-error"
	readError  = "read-error"
	// These are crashes with damage.
	tornRecord = "torn-record"
	badRecord  = "bad-record"
	// These are the weather: each holds for the whole cluster, until it ends or the next replaces it.
	delays    = "delays"
	pauses    = "pauses"
	slowDisk  = "slow-disk"
	slowApply = "slow-apply"
)

// leastServers has the number of servers that a fault or a load must name. A call needs one.
var leastServers = map[string]int{
	cut: 1, reset: 2, kill: 1, power: 1, freeze: 1, writeError: 1, syncError: 1, readError: 1, tornRecord: 1, badRecord: 1,
	lateSnapshot: 1, load: 1,
}

// An item is a fault or a client's call. It includes its own end, so it needs no other item.
type item struct {
	At      time.Duration `json:"at"`
	Kind    string        `json:"kind"`
	Text    string        `json:"text"`
	Servers []int         `json:"servers"`
	Lasts   time.Duration `json:"lasts,omitempty"`

	// IsLasting makes a kill or a partition outlast the other faults; see majority.go.
	IsLasting bool `json:"lasting,omitempty"`

	Key    string `json:"key,omitempty"`
	Value  string `json:"value,omitempty"`
	Member int    `json:"member,omitempty"`
	First  int    `json:"first,omitempty"`
	Count  int    `json:"count,omitempty"`
	// Unique is the number of a load's first values that get a key of their own.
	Unique int `json:"unique,omitempty"`
	// IsMutual makes a cut stop both directions.
	IsMutual bool                    `json:"mutual,omitempty"`
	Delays   *steering.MessageFaults `json:"delays,omitempty"`
	Pauses   *scheduler.Pauses       `json:"pauses,omitempty"`
	// Latency is that of a sync, or the longest for applying a command.
	Latency time.Duration `json:"latency,omitempty"`
	disk.Fault
	// Holds is a value whose record goes bad, if a file shows it.
	Holds string `json:"holds,omitempty"`

	// IsSkipped tells that it had no effect, such as a call at a server that is down.
	IsSkipped bool `json:"skipped,omitempty"`
}

// read decodes an item, and returns what is wrong with it, if anything.
func (it *item) read(text []byte) (problem string) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(it)
	least := leastServers[it.Kind]
	if _, isCall := callTexts[it.Kind]; isCall {
		least = 1
	}
	switch {
	case err != nil:
		return fmt.Sprintf("cannot be read (%v)", err)
	case len(it.Servers) < least:
		return fmt.Sprintf(`(%s) needs at least %d in "servers"`, it.Kind, least)
	case min(it.At, it.Lasts, it.Latency) < 0 || max(it.At, it.Lasts, it.Latency) > 365*24*time.Hour:
		return "has a time that is negative, or above a year"
	case it.Kind == delays && it.Delays == nil, it.Kind == pauses && it.Pauses == nil:
		return fmt.Sprintf("lacks %q", it.Kind)
	}
	return ""
}

func (w *world) refuseItem(format string, values ...any) {
	steering.Note("bad_item", asJSON(fmt.Sprintf(format, values...)))
	w.exit(0)
}

// schedule carries an item out at its time, unless the faults have ended by then.
func (w *world) schedule(it *item) {
	w.add(action{at: it.At, isItem: true, do: func() {
		if w.haveEnded {
			return
		}
		var do func()
		if slices.ContainsFunc(it.Servers, func(id int) bool { return w.server(id) == nil }) {
			it.Text = "the cluster has no " + serverNames(it.Servers)
		} else if it.Kind == load {
			it.Text, do = w.prepareLoad(it)
		} else if _, isCall := callTexts[it.Kind]; isCall {
			it.Text, do = w.prepareCall(it)
		} else if it.IsLasting && (it.Kind == kill || it.Kind == partition) {
			it.Text, do = w.prepareLasting(it)
		} else {
			it.Text, do = w.prepareFault(it)
		}
		it.IsSkipped, it.Servers = do == nil, append([]int{}, it.Servers...)
		note("item", it)
		if do != nil {
			w.hasInjected = w.hasInjected || !slices.Contains([]string{protocol.Write, protocol.Propose, protocol.Read, load}, it.Kind)
			w.reach(it.Kind)
			do()
		}
	}})
}

// replay runs the phase with faults by the schedule in a file.
func (w *world) replay(path string) {
	var schedule struct {
		End   time.Duration
		Items []json.RawMessage
	}
	data, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(data, &schedule)
	}
	if err != nil {
		w.refuse("cannot read the schedule: %v", err)
	}
	for index, text := range schedule.Items {
		var it item
		if problem := it.read(text); problem != "" {
			w.refuseItem("item %d %s", index+1, problem)
		}
		w.schedule(&it)
	}
	for now() < schedule.End {
		w.runFor(min(w.unit, schedule.End-now()))
		steering.Flush()
	}
}
