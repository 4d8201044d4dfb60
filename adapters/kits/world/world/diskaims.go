// This file chooses when a server's disk fails during a random run. An I/O error at a random time
// mostly hits nothing, so each is aimed at one of the server's next writes, or at a follower that
// catches up. The methods belong to the planner (planner.go), which adds the faults to the run's
// schedule; disks.go carries them out.

package main

import (
	"slices"
	"time"

	"raftref/goroutines/disk"
	"raftref/goroutines/protocol"
)

const (
	changeErrors = protocol.WriteErrors | protocol.SyncErrors
	anyError     = changeErrors | protocol.ReadErrors
	anyDamage    = protocol.TornRecords | protocol.BadRecords
)

// diskAims has the state of the plans for disks.
type diskAims struct {
	// atDisk is the probability of a fault that follows an error, a return or a snapshot. It is 0 in a
	// run without disk faults, and within a scene that has its own plan.
	atDisk  float64
	commits int
	// damages is set if the last scene has damage.
	damages bool
	// These are the hooks of a scene. onFileChange reports whether it has used the change.
	onCandidacy  func(*server)
	onFileChange func(*server, disk.Change) bool
}

// beginDiskFaults reports whether this run has disk faults, and if so switches on what they need.
func (p *planner) beginDiskFaults() bool {
	w := p.w
	if !p.hasDiskFaults || !w.hasCommitted && !p.warmUp() {
		return false
	}
	// A Raft that stores no files can still get errors if its own storage asks the kit for them.
	if !w.storesState() && !slices.ContainsFunc(w.servers, func(s *server) bool { return s.disk.Asks() }) {
		return false
	}
	p.hasKills = w.allows(protocol.Restarts)
	p.hasPowerLosses = p.hasKills && w.allows(protocol.PowerLosses)
	p.atDisk, p.damages = 0.7, w.DiskFaults&anyDamage != 0 && w.storesState() && (w.DiskFaults&anyError == 0 || p.Chance(0.7))
	// Damage needs fixed members, so that the world knows that it hits only a minority.
	p.hasChanges = p.hasChanges && !p.damages && w.mayRestart()
	return true
}

// injectError arms an error of one of these kinds, and reports whether the adapter has any. A long
// fault is shorter, so that a retry may succeed within the time.
// passing is the number of calls that succeed first.
func (p *planner) injectError(s *server, kinds protocol.DiskFaults, passing int, within time.Duration) bool {
	var choices []string
	for calls, kind := range errorKinds {
		// errorKinds and the bits of DiskFaults have the same order: writes, syncs, reads.
		if p.w.DiskFaults&kinds&(1<<calls) != 0 {
			choices = append(choices, kind)
		}
	}
	if len(choices) == 0 {
		return false
	}
	it := item{Kind: choices[p.Intn(len(choices))], Servers: ids(s), Lasts: within}
	// A long fault fails each call while it lasts, and a full disk gives ENOSPC.
	it.Passing, it.IsLong, it.IsFull = passing, p.Chance(0.3), it.Kind != readError && p.Chance(0.4)
	if it.IsLong {
		it.Lasts = p.Between(within/4, within*3/4)
	}
	// A call that fails may still have had all of its effect, or some.
	if it.Kind == syncError && p.Chance(0.2) {
		it.Effect = disk.AllEffect
	} else if it.Kind != syncError && p.Chance(0.4) {
		it.Effect = disk.SomeEffect
	}
	p.inject(atOnce, it)
	return true
}

// fewCalls draws the number of calls that pass before an error. Most stores make one or two for a step.
func (p *planner) fewCalls() int { return int(p.Pick(0, 0, 0, 0, 0, 1, 1, 2, 3)) }

// failSoon aims an error or a crash at one of a server's next writes.
func (p *planner) failSoon(s *server, writes int) {
	if p.Chance(0.4) || !p.injectError(s, changeErrors, p.Intn(writes), p.w.unit) {
		p.crashAmidWrites(s, float64(3*writes)) // a write, and the start and the end of its sync
	}
}

// failCatchingUp aims at a server that gets many entries or a snapshot, or at the leader that reads them.
func (p *planner) failCatchingUp(s *server) {
	if p.Chance(0.7) || !p.injectError(p.leader, protocol.ReadErrors, p.fewCalls(), p.w.unit) {
		p.failSoon(s, 4)
	}
}

// afterError lets a server that goes on acknowledge more, and then crashes it. If it is cut off, its
// next election shows the term and the log that it has kept. It may be called on a nil planner.
func (p *planner) afterError(s *server) {
	if p == nil || !p.Chance(p.atDisk) {
		return
	}
	failed, delay := s.life, time.Duration(p.Pick(0.06, 0.3, 0.8)*float64(p.w.unit))
	if p.Chance(0.6) {
		p.w.after(delay/2, func() { p.Propose(1) })
	}
	p.w.after(delay, func() {
		if s.life != failed {
			return
		}
		// This crash does not count against the limit of the phase.
		p.crashes--
		if p.crashAndRestart(s) && p.Chance(0.6) {
			p.isolate(s, atOnce, p.timeoutsBetween(1.1, 1.3))
		}
	})
}

// watchDisks turns the calls of afterFileChange on, or off where no crash waits for them.
func (p *planner) watchDisks(isWatched bool) {
	for _, s := range p.w.those((*server).isUp) {
		s.disk.Watch(isWatched || p.fileChanges[s] > 0 || p.mayStrike())
	}
}
