// This file injects the faults of Config.DiskFaults, and supervises the servers that they hit. A
// server that ends after an error or damage has stopped on purpose. It owes progress only once its disk
// works and it has been restarted, and never after damage.

package main

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"raftref/goroutines/disk"
	"raftref/goroutines/link"
	"raftref/goroutines/protocol"
	"raftref/goroutines/steering"
)

// mostFailedRepairs is the number of times in a row that a damaged server may refuse to start, before
// it is given up. One attempt may change its files so that the next succeeds.
const mostFailedRepairs = 3

// health is what faults have done to a server's disk.
type health struct {
	isDamaged bool
	// isLost is set if the cluster must do without it: it is damaged, or has had an error and cannot be
	// restarted. isAtRisk is set if an error would have that effect.
	isLost, isAtRisk bool
	// stops counts the lives in a row that have stopped soon after their start.
	stops int
}

// errorKinds has the kinds of items by their classes of calls. The bits of DiskFaults have this order, too.
var errorKinds = []string{disk.Writes: writeError, disk.Syncs: syncError, disk.Reads: readError}

func (s *server) mayBeLost() bool { return s.isLost || s.isAtRisk }

// process returns the server's process, or nil while it is down.
func (s *server) process() *link.Process {
	if s.isUp() {
		return s.life.process
	}
	return nil
}

func (w *world) mayRestart() bool { return w.storesState() && w.allows(protocol.Restarts) }

func (w *world) isAnyDamaged() bool {
	return slices.ContainsFunc(w.servers, func(s *server) bool { return s.isDamaged })
}

// canSpare reports whether a majority of fixed members would remain without a server.
func (w *world) canSpare(s *server) bool {
	lost := w.those(func(other *server) bool { return other == s || other.mayBeLost() })
	return s.mayBeLost() || s.isMember() && !w.conditions[membershipChange] && 2*len(lost) < len(w.Members)
}

func (w *world) diskFaultNames() (names []string) {
	// Each round takes the lowest bit that is set.
	for rest := uint(w.DiskFaults); rest != 0; rest &= rest - 1 {
		names = append(names, protocol.DiskFaultNames[bits.TrailingZeros(rest)])
	}
	return names
}

// prepareError is prepareFault for an error.
// It returns the fault in words, and the function that injects it. That is nil if the adapter has
// not asked for such errors, or the cluster could not survive this one.
func (w *world) prepareError(it *item) (text string, inject func()) {
	s, calls := w.server(it.Servers[0]), disk.Calls(slices.Index(errorKinds, it.Kind))
	call := strings.TrimSuffix(it.Kind, "-error")
	text = fmt.Sprintf("a %s of server %d will fail", call, s.id)
	if it.IsLong {
		text = fmt.Sprintf("for %v, every %s of server %d fails", rounded(it.Lasts), call, s.id)
	}
	if it.Passing > 0 {
		text += fmt.Sprintf(", after %d more", it.Passing)
	}
	if w.DiskFaults&(1<<calls) == 0 || !w.mayRestart() && !w.canSpare(s) {
		return text, nil
	}
	return text, func() {
		s.isAtRisk = s.isAtRisk || !w.mayRestart()
		end := s.disk.Arm(s.process(), calls, it.Fault)
		w.after(it.Lasts, func() { end(s.process()) })
	}
}

// failed takes the first error of a fault.
func (w *world) failed(s *server, failure disk.Failure) {
	w.noteDiskFault(errorKinds[failure.Calls])
	noteEvent(meaning{Kind: "disk-error", Error: failure.Error}, object{"server": s.id}, "server %d gets %s", s.id, failure.Text)
	w.markError(s)
	w.planner.afterError(s)
}

func (w *world) noteDiskFault(kind string) { w.noteCondition(strings.ReplaceAll(kind, "-", " ")) }

// hasStruck reports whether a kind of error has struck. It is false for damage.
func (w *world) hasStruck(kind protocol.DiskFaults) bool {
	return kind&anyError != 0 && w.conditions[strings.ReplaceAll(errorKinds[bits.TrailingZeros(uint(kind))], "-", " ")]
}

// markError tells the judges that a life can no longer rely on its storage.
func (w *world) markError(s *server) {
	l := s.life
	if l.hasDiskError {
		return
	}
	l.hasDiskError, l.storedUntil = true, w.settledLine()
	s.isLost = s.isLost || !w.mayRestart() && w.canSpare(s)
	recordDiskError(l.number, onlyFailed)
	note("disk_error", object{"server": s.id, "life": s.lives})
	if w.haveEnded { // a process that has stood still learns late that its disk works
		w.after(w.unit, func() {
			if s.life == l {
				w.repair(s)
				w.start(s)
			}
		})
	}
}

const onlyFailed, damaged = false, true

func recordDiskError(life int, isDamaged bool) {
	steering.Record("disk_error", fmt.Sprintf(`"life":%d,"damaged":%t`, life, isDamaged))
}

// prepareDamage is prepareFault for a crash with damage.
func (w *world) prepareDamage(it *item) (text string, inject func()) {
	s, needs := w.server(it.Servers[0]), protocol.BadRecords
	text = fmt.Sprintf("server %d is killed", s.id)
	if it.Kind == tornRecord {
		text, needs = fmt.Sprintf("server %d loses power", s.id), protocol.TornRecords
	}
	if w.DiskFaults&needs == 0 || !s.isUp() || !w.canSpare(s) {
		return text, nil
	}
	return text, func() {
		w.noteCondition("restart")
		w.stop(s, it.Kind)
		if it.Kind == badRecord {
			words, err := s.disk.Corrupt(stream(w.seed, badRecord, s.id), it.Holds)
			if err != nil {
				giveUp("cannot damage the files of server %d: %v", s.id, err)
			}
			if words != "" {
				w.markDamaged(s, badRecord)
				noteEvent(meaning{Kind: "damage"}, object{"server": s.id}, "server %d gets %s", s.id, words)
			}
		}
		w.startAfter(s, it.Lasts)
	}
}

func (w *world) markDamaged(s *server, kind string) {
	w.noteDiskFault(kind)
	s.isDamaged, s.isLost = true, true
}

// takeOwnDamage takes a call of Server.MarkDamaged.
func (w *world) takeOwnDamage(s *server) {
	if !w.canSpare(s) {
		w.refuse("Server.MarkDamaged is called at server %d: damage only a fixed minority, and only if the members do not change", s.id)
	}
	if !s.isDamaged {
		noteEvent(meaning{Kind: "damage"}, object{"server": s.id}, "server %d gets damage from the adapter's own fault", s.id)
		recordDiskError(s.life.number, damaged)
	}
	w.markDamaged(s, badRecord)
}

// stopped handles a process that has ended after an error or damage.
func (w *world) stopped(s *server, ending link.Ending) {
	ending.Message = logTime.ReplaceAllString(ending.Message, "")
	// A life that has lasted an election timeout amid faults begins the count anew.
	if s.stops++; now()-s.life.began > w.unit && !w.haveEnded {
		s.stops = 1
	}
	// The faults are over and its files are whole, so it has no reason to keep stopping.
	if w.haveEnded && s.stops >= mostExits && !s.isLost {
		w.fail(s, "start", ending)
	}
	reason, _, _ := strings.Cut(strings.ReplaceAll(ending.Message, disk.Dir+"/", ""), "\n")
	noteEvent(meaning{Kind: "stop"}, object{"server": s.id}, "server %d stops: %.200s", s.id, reason)
	w.stop(s, "stop")
	switch {
	case w.haveEnded && s.isLost:
		w.retire(s)
	case !w.mayRestart():
		if !s.isLost {
			s.lastExit = &ending
		}
	case !s.isDamaged || s.stops < mostFailedRepairs:
		w.noteCondition("restart")
		// The pause doubles with each stop, from 0.2 to 1.6 election timeouts (w.unit).
		w.startAfter(s, w.unit/5<<min(s.stops-1, 3))
	}
}

// repair ends the faults of a server's disk, and ends its life if that has had an error. It leaves a
// lost server out of the fault-free phase. Neither happens if the adapter claims that it recovers.
func (w *world) repair(s *server) {
	s.disk.Recover(s.process())
	s.stops = 0
	goesOn := s.isUp() && (w.RepairsDamage || !s.isDamaged) && (w.RecoversFromErrors || !s.life.hasDiskError)
	if s.isLost && !goesOn {
		w.retire(s)
	} else if s.isUp() && !goesOn && w.mayRestart() {
		noteEvent(meaning{Kind: "operator"}, object{"server": s.id}, "an operator stops server %d, whose disk works again", s.id)
		w.stop(s, kill)
	}
}
