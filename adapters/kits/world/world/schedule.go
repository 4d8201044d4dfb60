// This file defines the schedule of a run: a list of items, each a fault or a client's call with its
// virtual time. For example, one item kills server 2 at 1.5 s, for 300 ms. The planner (planner.go)
// makes the items of a new run, and replay reads them from a file. Either way, schedule carries each
// one out. raft-ref shortens a failing run by replaying it with fewer items.

package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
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
	hold      = "hold"      // is a cut after which datagrams arrive too, as the bytes of TCP do
	reset     = "reset"     // resets the connections between two Servers
	kill      = "kill"
	power     = "power"
	freeze    = "freeze" // stops a process for a while
	// deadConnections makes the open connections of Servers swallow all data for good.
	deadConnections = "dead-connections"
	clockJump       = "clock-jump"  // adds Step to the time of day of Servers
	clockDrift      = "clock-drift" // lets the clocks of Servers run fast by the share Drift from now on
	upgrade         = "upgrade"     // restarts a server on the new code; see upgrades.go
	writeback       = "writeback"   // makes all files durable; the checker counts it as no fault
	// lateSnapshot delays the next snapshot for a server by Latency, and latePacket the next packet from
	// the first of Servers to the second.
	lateSnapshot, latePacket = "late-snapshot", "late-packet"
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
	cut: 1, hold: 1, latePacket: 2, reset: 2, kill: 1, power: 1, freeze: 1, writeError: 1, syncError: 1, readError: 1, tornRecord: 1, badRecord: 1,
	lateSnapshot: 1, load: 1, deadConnections: 1, clockJump: 1, clockDrift: 1, upgrade: 1,
}

// An item is a fault or a client's call. It includes its own end, so it needs no other item.
type item struct {
	At      time.Duration `json:"at"`
	Kind    string        `json:"kind"`
	Text    string        `json:"text"`
	Servers []int         `json:"servers"`
	Lasts   time.Duration `json:"lasts,omitempty"`

	// IsLasting makes a kill, a partition, a freeze or a slow disk outlast the other faults; see majority.go.
	IsLasting bool `json:"lasting,omitempty"`

	Key    string `json:"key,omitempty"`
	Value  string `json:"value,omitempty"`
	Member int    `json:"member,omitempty"`
	// Overlaps lets a removal begin while another change is under way; see mayChange.
	Overlaps bool `json:"overlaps,omitempty"`
	// First and Count are the numbers of the values that a load writes; see load.go.
	First int `json:"first,omitempty"`
	Count int `json:"count,omitempty"`
	// Clients is the number of a load's calls that may be open at once, unless 0.
	Clients int `json:"clients,omitempty"`
	// Size, unless 0, is the length of Value with its padding. Expected is for a compare-and-set.
	Size     int    `json:"size,omitempty"`
	Expected string `json:"expected,omitempty"`
	// Unique is the number of a load's first values that get a key of their own.
	Unique int `json:"unique,omitempty"`
	// IsReversed lists directories in the reverse order of the names.
	IsReversed bool `json:"reversed,omitempty"`
	// IsMutual makes a cut stop both directions.
	IsMutual bool                    `json:"mutual,omitempty"`
	Delays   *steering.MessageFaults `json:"delays,omitempty"`
	Pauses   *scheduler.Pauses       `json:"pauses,omitempty"`
	// Latency is that of a sync, or the longest for applying a command.
	Latency time.Duration `json:"latency,omitempty"`
	Step    time.Duration `json:"step,omitempty"`
	Drift   float64       `json:"drift,omitempty"`
	disk.Fault
	// Holds is a value whose record goes bad, if a file shows it.
	Holds string `json:"holds,omitempty"`

	// Spares has the forms of the files that a power loss leaves whole. Aim makes an item loose.
	Spares []string `json:"spares,omitempty"`
	Aim    *aim     `json:"aim,omitempty"`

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
	case it.Size < 0 || it.Size > 64<<20 || it.Step.Abs() > time.Hour || math.Abs(it.Drift) > 0.5:
		return "has a size above 64 MiB, a step above an hour, or a drift above 0.5"
	case it.Clients < 0:
		return `has a negative number of "clients"`
	case it.Kind == protocol.CompareAndSet && len(it.Value) != protocol.ValueLength:
		return `needs a "value" such as "v0017"`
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
		w.findStores()
		// While a run is shortened, an item may move to the server that leads by now; see loose.go.
		circumstances := w.takeAim(it)
		// Each prepare function returns the item in words, and its effect, or nil if it can have
		// none.
		var do func()
		if slices.ContainsFunc(it.Servers, func(id int) bool { return w.server(id) == nil }) {
			it.Text = "the cluster has no " + serverNames(it.Servers)
		} else if it.Kind == load {
			it.Text, do = w.prepareLoad(it)
		} else if _, isCall := callTexts[it.Kind]; isCall {
			it.Text, do = w.prepareCall(it)
		} else if it.IsLasting && lastingFaults[it.Kind].text != "" {
			it.Text, do = w.prepareLasting(it)
		} else {
			it.Text, do = w.prepareFault(it)
		}
		it.IsSkipped, it.Servers = do == nil, append([]int{}, it.Servers...)
		note("item", it)
		note("aim", circumstances)
		if do != nil {
			_, isCall := callTexts[it.Kind]
			// An operator's call sets only hasInjected, and a client's command neither of the two.
			w.hasInjected = w.hasInjected || !slices.Contains(commands, it.Kind)
			w.hasFault = w.hasFault || !isCall && it.Kind != load
			w.reach(it.Kind)
			do()
		}
	}})
}

// replay runs the phase with faults by the schedule in a file.
func (w *world) replay(path string) {
	var schedule struct {
		End      time.Duration
		Items    []json.RawMessage
		Patience time.Duration // in election timeouts
	}
	data, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(data, &schedule)
	}
	if err != nil {
		w.refuse("cannot read the schedule: %v", err)
	}
	w.shortPatience = schedule.Patience * w.unit
	// shift is how much later than recorded the items come, since an earlier one has had to wait.
	var previous, shift time.Duration
	for index, text := range schedule.Items {
		var it item
		if problem := it.read(text); problem != "" {
			w.refuseItem("item %d %s", index+1, problem)
		}
		if isChoice(it.Kind) {
			continue
		}
		if previous == 0 && w.has[protocol.SetUp] { // with other code or timing, that step may end later
			shift = max(0, now()-it.At)
		}
		it.At += shift
		shift += w.scheduleLoosely(&it, previous)
		previous = it.At
	}
	for end := schedule.End + shift; now() < end; {
		w.runFor(min(w.unit, end-now()))
		steering.Flush()
	}
}
