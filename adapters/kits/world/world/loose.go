// This file replays items loosely, while a run is shortened. Without some earlier item, another server
// may lead, and all events shift. A loose item follows the leader, and a loose crash waits for the step
// on a file that it has interrupted. Each is noted as a plain item, which repeats the run exactly.

package main

import (
	"cmp"
	"time"

	"raftref/goroutines/disk"
)

// An aim has the leader at an item's time, if known, and the step that a crash has interrupted.
type aim struct {
	Leader []int  `json:"leader,omitempty"`
	Step   string `json:"step,omitempty"`
}

var (
	// onStep takes each step on a file, and standIns has the servers that take the parts of others.
	onStep    = func(*server, string) {}
	standIns  = map[int]*server{}
	stepVerbs = map[disk.Kind]string{
		disk.Write: "written to ", disk.Truncate: "truncated ", disk.Create: "created ", disk.Remove: "removed ",
		disk.Rename: "renamed a file to ", disk.Sync: "begun to sync ", disk.Synced: "synced ",
	}
)

func (w *world) seeFileChange(s *server, change disk.Change) {
	if verb := stepVerbs[change.Kind]; verb != "" {
		s.lastChange, s.changedAt = change, now()
		onStep(s, verb+disk.FormOf(change.File))
	}
	if change.Kind == disk.Create {
		s.emptyFile, s.createdAt = change.File, now()
	} else if change.File == s.emptyFile && change.Kind < disk.Sync || change.Kind == disk.Rename {
		// The kinds below Sync are those that change a file.
		s.emptyFile = ""
	}
	if change.Kind == disk.Paused {
		noteEvent(meaning{Kind: "pause"}, object{"server": s.id}, "server %d has a %s paused %s", s.id, w.thread(), change.File)
	}
	w.planner.afterFileChange(s, change)
}

// takeAim gives a loose item that is due its servers, and returns the note of any item's circumstances.
func (w *world) takeAim(it *item) object {
	// Any server may forward a write, so answers alone show no leader.
	leaders := w.those(func(s *server) bool { return s.isUp() && s.life.seemsLeader && (s.life.role != "" || w.hasDecoded) })
	found, text, file := aim{Leader: ids(leaders...)}, "", ""
	// Today's leader takes the part of the server that led when the item was recorded.
	if it.Aim != nil && len(it.Aim.Leader) == 1 && len(leaders) == 1 {
		w.cast(it.Aim.Leader[0], leaders[0])
	}
	for i, id := range it.Servers {
		if s := w.standIn(id); it.Aim != nil && s != nil {
			it.Servers[i] = s.id
		}
		s := w.server(it.Servers[i])
		if it.Kind != kill && it.Kind != power || s == nil {
			continue
		}
		// A crash within a microsecond of a step on a file has interrupted that step.
		if verb := stepVerbs[s.lastChange.Kind]; s.changedAt > max(0, now()-time.Microsecond) {
			file = s.lastChange.File
			found.Step, text = verb+disk.FormOf(file), "had just "+verb+file
		}
		// A file that is still empty says more than the sync of its directory, which may take a while.
		if s.emptyFile != "" && now()-s.createdAt < w.unit/10 && (text == "" || s.lastChange.Kind >= disk.Sync) {
			file, text = s.emptyFile, "had just "+stepVerbs[disk.Create]+s.emptyFile
		}
	}
	it.Aim, w.spared = nil, it.Spares
	return object{"aim": found, "text": text, "file": file}
}

func (w *world) standIn(id int) *server { return cmp.Or(standIns[id], w.server(id)) }

// cast lets a server swap its part in the schedule for another, from now on.
func (w *world) cast(part int, s *server) {
	for _, other := range w.those(func(other *server) bool { return w.standIn(other.id) == s }) {
		standIns[other.id], standIns[part] = w.standIn(part), s
	}
}

// scheduleLoosely is schedule for an item that may be loose. It returns how much later that comes.
func (w *world) scheduleLoosely(it *item, previous time.Duration) time.Duration {
	planned, isDue := it.At, false
	if it.Aim != nil && it.Aim.Step != "" && len(it.Servers) > 0 {
		// Wait for the step from two election timeouts before the planned time, for up to ten.
		// Without a known leader, any server that makes the step will do.
		w.runFor(max(previous, planned-2*w.unit) - now())
		onStep = func(s *server, step string) {
			if !isDue && step == it.Aim.Step && (it.Aim.Leader == nil || s == w.standIn(it.Servers[0])) {
				w.cast(it.Servers[0], s)
				it.At, isDue = now()+1, true
				w.schedule(it)
			}
		}
		w.await(10*w.unit, func() bool { return isDue })
	}
	if !isDue {
		it.At, isDue = max(it.At, now()), true
		w.schedule(it)
	}
	return it.At - planned
}
