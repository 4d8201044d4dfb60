// This file limits the work of a run. Work is counted and never timed, so a seed ends at the same place
// on every machine. A run simulates a cluster: it starts, gets faults, and must then recover. Each of
// these phases has its own count of packets, bytes and the servers' steps of computation.

package main

import (
	"fmt"
	"syscall"

	"raftref/goroutines/steering"
)

const (
	// Each of these limits of a phase takes up to a minute. Usual heartbeats stay below them.
	mostPackets, mostBytes, mostSteps = 200_000, 1 << 30, 100_000_000
	// The faults get only a share, which each write of a load raises. The wire needs room for the recovery.
	shareOfFaults, shareOfWrite = 0.25, 0.0002
	// With the bit isHasty in its seed, a run waits only hastyPatience election timeouts for its recovery,
	// and each phase after its start gets only hastyShare.
	isHasty, hastyPatience, hastyShare = 1 << 53, 30, 0.05
	// The phases have the names that the progress line shows. The start lasts until the first fault.
	startPhase, faultsPhase, recoveryPhase = "start", "faults", "recovery"
)

// work counts what the cluster has done in one phase.
type work struct {
	phase                 string
	packets, bytes, steps int
}

var (
	// checker is the process of raft-ref that has started this run.
	checker     = syscall.Getppid()
	currentWork work
	// overrun is the share of the limits at which the faults were ended, if they were.
	overrun float64
	// takesAnyWork leaves only the limit on packets, under which an older version has saved a stall.
	takesAnyWork = steering.Number("ANY_WORK") != 0
)

// work returns the counts of the current phase.
func (w *world) work() *work {
	phase := startPhase
	if w.haveEnded {
		phase = recoveryPhase
	} else if w.hasInjected {
		phase = faultsPhase
	}
	if currentWork.phase != phase {
		currentWork = work{phase: phase}
	}
	return &currentWork
}

// share returns the largest share of a limit that is used.
func (k *work) share() float64 {
	packets := float64(k.packets) / mostPackets
	if takesAnyWork {
		return packets
	}
	return max(packets, float64(k.bytes)/mostBytes, float64(k.steps)/mostSteps)
}

func (k *work) String() string {
	return fmt.Sprintf("%d packets, %d MiB and %d steps of the servers", k.packets, k.bytes>>20, k.steps)
}

// lateWork returns the work of the recovery and of faults that reached their limit, as a number of packets.
func (w *world) lateWork() int {
	if w.haveEnded {
		return int((overrun + w.work().share()) * mostPackets)
	}
	return 0
}

// isAtLimit reports whether the current phase has had its work.
func (w *world) isAtLimit() bool {
	k, allowed := w.work(), 1.0
	if k.phase != startPhase && w.seed&isHasty != 0 {
		allowed = hastyShare
	} else if k.phase == faultsPhase {
		allowed = min(1, shareOfFaults+shareOfWrite*float64(w.loaded))
	}
	return k.share() > allowed
}

// checkWork is called whenever time has passed. If the planner's phase has had its work, the run goes on
// with its recovery, as a replay that ends here does, and checkWork does not return.
func (w *world) checkWork() {
	k := w.work()
	k.bytes += w.recorder.TakeBytes()
	for _, s := range w.servers {
		if s.isUp() {
			steps := s.life.process.TakeSteps()
			k.steps += steps
			activity.add(route{s.id, s.id}, steps)
		}
	}
	if now() >= activity.writtenAt+w.unit || activity.steps > mostSteps/200 {
		activity.write(k.phase)
		if syscall.Getppid() != checker { // it was killed, and so cannot end this run
			w.exit(1)
		}
	}
	// There is no planner in a replay or in the recovery, whose limit is in limitWork.
	if w.planner == nil || !w.isAtLimit() {
		return
	}
	overrun = k.share()
	releaseNotes()
	// Such a run has tested no fault, or was to confirm the finding of a scene.
	if k.phase == startPhase || w.seed&isPatient != 0 {
		steering.Note("cut", fmt.Sprintf("it has reached the limit on work after %v, with %v, and lacks its faults%s", rounded(now()), k, w.deadThread(nil)))
		w.endFaults()
		w.finish()
	}
	w.warn("work", "the faults have ended early, at the limit on work: %v by %v", k, rounded(now()))
	w.conclude()
}

// conclude runs the fault-free phase, and ends the run.
func (w *world) conclude() {
	if w.endFaults(); w.awaitMajority() {
		w.awaitRecovery()
	}
	w.awaitLastWords()
	w.finish()
}

// limitWork ends the run without a verdict on its recovery, if that has had its work.
func (r *recovery) limitWork() {
	waited, reason := now()-r.began, ""
	if r.isAtLimit() {
		reason = fmt.Sprintf("it has reached the limit on work, with %v%s", r.work(), r.deadThread(nil))
	} else if r.seed&isHasty != 0 && waited > hastyPatience*r.unit {
		reason = "a check that cannot pass does not wait out every stall"
	} else {
		return
	}
	steering.Note("cut", fmt.Sprintf("its progress is not judged: %v after the faults the cluster may yet recover, but %s", rounded(waited), reason))
	r.finish()
}
