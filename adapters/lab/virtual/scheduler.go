// This file puts a run in virtual time under the scheduler of raft-ref's kit for goroutines, so that
// its seed repeats it. It joins the hook, the package that the checker raft-ref compiles into a
// student's solution of the MIT 6.5840 Raft lab. The build adds solution, the set of the student's
// own files.

package raftrefhook

import (
	"fmt"
	"os"
	"path"
	"time"

	"raftref/goroutines/scheduler"
)

// busyRest is the forced sleep of a busy loop.
const busyRest = 5 * time.Millisecond

// The latest loop that has turned, and when.
var (
	latestLoop string
	latestTurn time.Duration
)

func init() {
	// A solution may call rand.Seed before each draw, with a time that all servers share.
	os.Setenv("GODEBUG", "randseednop=1")
	scheduler.PauseOnly(func(frame scheduler.Frame) bool { return solution[frame.File] })
	scheduler.Control(scheduler.Settings{Seed: uint64(seed), Rest: busyRest}, noteBusy)
	scheduler.Drive(scheduler.KeepTime)
	mayPause = scheduler.Pause
	applyPauses = func() {
		// A critical section has two points: its lock and its unlock.
		scheduler.SetPauses(scheduler.Pauses{
			Shuffle: pauses.chance, Sleep: pauses.chance / 2, Longest: pauses.longest,
		})
	}
}

// Loop is called at the start of each iteration of the loop at place, such as "raft.go:80". The
// scheduler thus also sees a busy loop that takes no lock.
func Loop(place string) {
	latestLoop = place
	latestTurn = scheduler.Now()
	scheduler.Turn()
}

// noteBusy tells raft-ref of a busy loop. Only one goroutine runs, and it may hold mu.
func noteBusy(frame scheduler.Frame) {
	place := latestLoop
	// A loop that has not turned lately is not the busy one. The scheduler's frame is named
	// instead.
	if place == "" || scheduler.Now()-latestTurn > 2*busyRest {
		place = fmt.Sprintf("%s:%d", path.Base(frame.File), frame.Line)
	}
	note("busy", place)
}
