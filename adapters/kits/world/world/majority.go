// This file judges a lasting fault, which takes a minority of the servers away until the others have
// shown that they need none of it: "fully functional as long as any majority of the servers are
// operational" (§2 of the paper). The minority must commit nothing meanwhile.

package main

import (
	"fmt"
	"strings"
	"time"

	"raftref/goroutines/protocol"
)

// forever is longer than any run.
const forever = 365 * 24 * time.Hour

// minority has the lasting faults that are in force.
type minority struct {
	lasting []*item
	// cutOff has the values that clients have since given to servers behind a lasting partition.
	cutOff map[string]int
}

// lost returns the servers that a lasting fault has taken away.
func (w *world) lost() []*server { return w.those(func(s *server) bool { return s.loss != "" }) }

// lastingFaults has, for each kind of item that can last, its words and the situation that it reaches.
var lastingFaults = map[string]struct{ text, situation string }{
	partition: {"a lasting partition cuts off %s", silentMinority},
	kill:      {"%s is killed, and stays down", downMinority},
	freeze:    {"%s stands still, while its host accepts connections", frozenMinority},
	slowDisk:  {"the disk of %s becomes slow, and stays so", slowMinority},
}

// prepareLasting is prepareFault for a lasting fault.
func (w *world) prepareLasting(it *item) (text string, inject func()) {
	text = fmt.Sprintf(lastingFaults[it.Kind].text, serverNames(it.Servers))
	// After a change of the members, the world does not know which servers are a majority.
	if len(it.Servers) == 0 || 2*(len(w.lost())+len(it.Servers)) >= len(w.Members) || w.conditions[membershipChange] {
		return text, nil
	}
	return text, func() {
		for _, id := range it.Servers {
			w.server(id).loss = it.Kind
		}
		w.lasting = append(w.lasting, it)
		switch s := w.server(it.Servers[0]); {
		case it.Kind == partition:
			w.barriers = append(w.barriers, it)
			w.network.Changed()
		case it.Kind == slowDisk:
			// A hold is a time in which a server is not expected to have stored its state; see
			// settling.go.
			w.addHold(&item{Lasts: forever})
			w.setWeather(slowDisk, it)
		case s.isUp() && it.Kind == freeze:
			w.addHold(&item{Lasts: forever})
			s.life.process.Suspend(forever)
		case s.isUp():
			w.noteCondition("restart")
			w.stop(s, kill)
		}
	}
}

// seeCommitted takes the joined values of which a server says that they are committed.
func (w *world) seeCommitted(values, does string) {
	for value := range strings.SplitSeq(values, ",") {
		if id, isCutOff := w.cutOff[value]; isCutOff {
			clear(w.cutOff)
			note("finding", object{
				"rule": "COMMIT-QUORUM", "key": "minority",
				"summary": fmt.Sprintf("server %d %s %s, although no majority can have heard of it", id, does, value),
			})
		}
	}
}

// awaitMajority checks that the cluster commits and reads while the lasting faults hold, and then ends
// them. It reports whether the run can go on.
func (w *world) awaitMajority() bool {
	if len(w.lasting) == 0 {
		return true
	}
	r, lost := w.newRecovery(), w.lost()
	if r.awaitStarts(); !r.awaitCommit() || !r.readBack() {
		return false
	}
	w.reach(lastingFaults[w.lasting[0].Kind].situation)
	w.reach(minorityScene)
	for _, s := range lost { // a deposed leader must not answer with what it has
		if s.offers(protocol.Read) {
			r.ask(s, item{Kind: protocol.Read, Key: probeKey})
		}
	}
	w.runFor(w.unit / 2)
	noteEvent(meaning{Kind: "fault-ends"}, object{}, "the fault of %s ends", serverNames(ids(lost...)))
	// The probes are the writes that have shown the commit. The next recovery needs new ones.
	w.minority, w.firstProbe = minority{}, w.firstProbe+len(r.probes)
	for _, s := range w.servers {
		if s.isUp() && s.loss == freeze {
			s.life.process.Resume()
		}
		if s.loss = ""; s.isUp() {
			s.life.appliedProbe, s.life.committedProbe = false, false
		}
	}
	w.heal()
	return true
}
