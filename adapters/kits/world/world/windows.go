// This file crashes servers at the rare moments when their files may be inconsistent, such as between
// the two steps that replace a snapshot. The moment after one step on a file is a window. Windows are
// told apart by the call stack, and counted, so that those of a plain append do not get all the
// crashes. A second strategy pauses one goroutine between two locks, and crashes the server when
// another syncs.
//
// The methods belong to the planner (planner.go), which adds each crash to the run's schedule.

package main

import (
	"fmt"
	"slices"

	"raftref/goroutines/disk"
	"raftref/goroutines/protocol"
	"raftref/goroutines/scheduler"
)

const (
	rareFactor  = 3 // a window is rare if the most frequent one has been passed this many times as often
	mostStrikes = 6 // the crashes of a run in rare windows
	mostPauses  = 8 // its pauses at chosen locks
	mostMisses  = 3 // such pauses in a row, during which the server syncs nothing
)

// A window is the moment after one step of a server's work on its files.
type window struct {
	kind disk.Kind
	site uint32
	// isOtherUnsynced says that another file has unsynced data, which a power loss may take instead.
	isTearable, isOtherUnsynced bool
}

// urgency has a weight for each kind of window. A step that destroys data is the likeliest to come too
// early. The start of a sync mostly leaves the same files as the step before it.
var urgency = [...]float64{disk.Write: 1, disk.Truncate: 3, disk.Create: 1, disk.Rename: 3, disk.Remove: 3, disk.Sync: 0.5, disk.Synced: 1}

// windows has the windows that a run has passed while its disks were watched.
type windows struct {
	// passes counts how often each window was passed, and struck the crashes in it.
	passes, struck      map[window]int
	mostPasses, strikes int
	unsynced            map[*server][]string
	atWindow            float64                    // the probability of a crash in a rare window
	onWatched           func(*server, disk.Change) // also takes the locks and pauses
}

// pass counts the window of a change, and returns it.
func (w *windows) pass(s *server, change disk.Change) window {
	others := slices.DeleteFunc(w.unsynced[s], func(file string) bool { return file == change.File })
	if w.unsynced[s] = others; change.Kind == disk.Write || change.Kind == disk.Truncate {
		w.unsynced[s] = append(others, change.File)
	}
	passed := window{change.Kind, change.Site, change.IsTearable, len(others) > 0}
	w.passes[passed]++
	w.mostPasses = max(w.mostPasses, w.passes[passed])
	return passed
}

// weight returns the worth of a crash in a window: nothing if it is frequent, and less after each crash.
func (w *windows) weight(it window) float64 {
	if w.passes[it] > max(1, w.mostPasses/rareFactor) {
		return 0
	}
	return urgency[it.kind] / float64(1+2*w.struck[it])
}

func (w *windows) mayStrike() bool { return w.atWindow > 0 && w.strikes < mostStrikes }

func (p *planner) mayCrash() bool { return (p.hasKills || p.hasPowerLosses) && p.w.storesState() }

// aimAtWindows may let the rest of the run crash servers in rare windows. A few writes come first, so
// that the windows of a plain append are frequent. An operator's calls, such as for a snapshot, open others.
func (p *planner) aimAtWindows() {
	if !p.mayCrash() || !p.Chance(0.6) {
		return
	}
	p.watchDisks(true)
	for range 4 {
		p.write(p.leader, atOnce)
		p.w.runFor(p.electionTime() / 2)
	}
	// A low rate gets to the late steps of a long sequence, and to the late sequences of a run.
	p.atWindow = p.Pick(0.02, 0.05, 0.1)
	for calls := p.Pick(0, 8, 8); calls > 0 && p.hasCalls && p.mayStrike(); calls-- {
		if s := p.anyServer(); s.offers(protocol.Call) {
			p.Propose(1)
			p.callAny(s)
		}
	}
}

// strike crashes a server in the current window, and may go on to let the harm show.
func (p *planner) strike(s *server, it window) {
	isLoaded := p.w.loading != nil && p.w.loading.clients > 0 // a load would end with its leader
	if isLoaded && s == p.leader {
		return
	}
	p.strikes, p.struck[it] = p.strikes+1, p.struck[it]+1
	kind := ifElse(p.hasPowerLosses, power, kill) // a power loss may keep all, as a kill does
	crash := item{Kind: kind, Servers: ids(s), Lasts: p.timeoutsBetween(0, 0.2)}
	p.inject(atOnce, crash)
	switch choice := p.Intn(5); {
	case choice == 0 || isLoaded:
		// It gets a second crash soon after its restart; see afterStart.
		p.wasTorn[s] = true
	case choice == 1 && s != p.leader: // the next leader needs a bare majority, with this server
		p.isolate(p.leader, atOnce, p.timeoutsBetween(1.2, 1.5))
	case choice == 2:
		p.w.after(crash.Lasts+p.w.unit/2, func() { p.promote(s) }) // see afterAcknowledgement for the reads
	}
}

// interruptSnapshots is a script that crashes a server after each change of a file that a plain write does
// not make, one change after another. The other servers then leave in turn, so that the crashed server may
// lead with what it has recovered.
func (p *planner) interruptSnapshots() {
	w, seen := p.w, map[string]bool{}
	var struck *server
	// The first round only learns the steps of a plain write. The kinds below Sync change a file.
	isLearning := true
	p.onWatched = func(s *server, change disk.Change) {
		step := stepVerbs[change.Kind] + disk.FormOf(change.File)
		if change.Kind < disk.Sync && s.isReady() && struck == nil && !seen[step] {
			if seen[step] = true; !isLearning {
				struck = s
				p.stage(item{Kind: p.hardCrash(), Servers: ids(s), Lasts: w.unit / 10})
				w.reach(crashAmidWritesScene)
			}
		}
	}
	for round := 0; round <= 2*mostStrikes && p.awaitCalm(); round++ {
		struck, isLearning = nil, round == 0
		p.watchDisks(true)
		for writes := 0; struck == nil && writes < ifElse(isLearning, 1, 8); writes++ {
			p.write(p.leader, atOnce)
			w.runFor(p.electionTime())
			for _, s := range w.servers {
				if !isLearning && struck == nil && s.offers(protocol.Call) {
					p.callAt(s)
					w.runFor(p.electionTime())
				}
			}
		}
		if p.watchDisks(false); struck == nil && !isLearning {
			break
		}
		for _, s := range w.those(func(s *server) bool { return struck != nil && s != struck }) {
			w.runFor(w.unit / 2)
			p.stage(item{Kind: partition, Servers: ids(s), Lasts: 3 * w.unit / 2})
			w.runFor(3 * w.unit / 2)
		}
	}
	p.onWatched = nil
}

// interruptDeletions kills a server once after each kind of truncation or removal that it makes during some
// work. It resumes its work after each restart, and so gets to the next step.
func (p *planner) interruptDeletions(s *server, work func()) {
	seen := map[string]bool{}
	p.onWatched = func(other *server, change disk.Change) {
		step := stepVerbs[change.Kind] + disk.FormOf(change.File)
		if other == s && s.isReady() && (change.Kind == disk.Truncate || change.Kind == disk.Remove) && !seen[step] {
			seen[step] = true
			p.stage(item{Kind: kill, Servers: ids(s), Lasts: p.w.unit / 10})
		}
	}
	p.watchDisks(true)
	work()
	p.watchDisks(false)
	p.onWatched = nil
}

// crashAmidPauses pauses a goroutine at one lock or unlock after another, and crashes its server if
// another goroutine syncs meanwhile. That one may store half an update, such as the index of an entry
// without its effect. Each write has a key of its own, so that no later write hides its loss.
func (p *planner) crashAmidPauses() {
	w, s := p.w, p.anyHolder()
	if s == nil || !w.hasCommitted {
		return
	}
	var keys []string
	write := func() {
		keys = append(keys, fmt.Sprint("p", len(keys)))
		p.writeAt(p.leader, atOnce, keys[len(keys)-1])
	}
	// The sites are those that the server passes for a write, but not while it is idle, in a random order.
	var sites []uint32
	seen := map[uint32]bool{}
	for _, isIdle := range []bool{true, false} {
		p.watchLocks(s, scheduler.Pauses{ReportsSites: true}, ifElse(isIdle, func() {}, write), func(change disk.Change) {
			if change.Kind == disk.Passed && !seen[change.Site] && !isIdle {
				sites = slices.Insert(sites, p.Intn(len(sites)+1), change.Site)
			}
			seen[change.Site] = true
		})
	}
	// longest is the length of a pause, which may double up to limit. w.unit is the election
	// timeout.
	longest, limit, before := w.unit/3, 2*w.unit, s.lives
	if !w.allows(protocol.LongPauses) {
		longest, limit = w.unit/50, w.unit/50
	}
	for tries, misses := 0, 0; tries < min(mostPauses, len(sites)) && misses < mostMisses && w.await(2*w.unit, s.isReady); tries++ {
		write() // a store may sync only if it has changes
		w.runFor(p.electionTime() / 2)
		var isPaused, hasSynced bool
		p.watchLocks(s, scheduler.Pauses{Site: sites[tries], Longest: longest}, write, func(change disk.Change) {
			isPaused, hasSynced = isPaused || change.Kind == disk.Paused, hasSynced || isPaused && change.Kind == disk.Synced
			if change.Kind == disk.Paused && s.offers(protocol.Call) && p.hasCalls && p.Chance(0.4) {
				p.callAt(s) // which may sync, too
			}
		})
		if misses++; hasSynced {
			// This crash does not count against the limit of the phase.
			p.crashes, misses = p.crashes-1, 0
			p.crash(s, atOnce, w.unit/10)
			w.runFor(w.unit / 3)
		} else if isPaused { // its syncs may be rare
			longest = min(2*longest, limit)
		}
	}
	if s.lives > before {
		p.perform(func(p *planner) { p.audit(s, keys...) })
	}
}

// watchLocks injects pauses for about a heartbeat, begins some work, and shows a server's changes
// meanwhile. It returns only when a pause is nearly over, since a store may need several syncs.
func (p *planner) watchLocks(s *server, chosen scheduler.Pauses, work func(), see func(disk.Change)) {
	chosen.Shuffle = 0.2
	end := now() + p.inject(atOnce, item{Kind: pauses, Servers: ids(s), Lasts: p.w.unit / 3, Pauses: &chosen}).Lasts
	work()
	p.onWatched = func(other *server, change disk.Change) {
		if other != s {
			return
		}
		if see(change); change.Kind == disk.Paused {
			end = now() + chosen.Longest*9/10
		}
	}
	for s.disk.Watch(true); now() < end; {
		p.w.runFor(min(p.w.unit/100, end-now()))
	}
	p.onWatched = nil
	p.watchDisks(false)
}
