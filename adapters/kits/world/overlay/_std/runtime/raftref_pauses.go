// This file calls package scheduler at each point where a goroutine may be paused.

package runtime

import "unsafe"

// The kinds of points.
const (
	RaftrefSwitch = iota // a channel, a select, a go statement, or the moment after an unlock
	RaftrefLock          // the moment before a lock
	RaftrefPoll          // a call that only busy loops make often
	RaftrefClock         // a reading of the clock
)

// A RaftrefGoroutine is the state that package scheduler keeps for each goroutine.
type RaftrefGoroutine struct {
	Quiet    bool   // its points are ignored
	Observes bool   // it gives up rather than wait for its first lock
	Locks    int32  // the number of locks that it holds or waits for
	Turns    int32  // the number of points that it has passed since it last waited for the clock
	Limit    int32  // the number of turns after which it must sleep, or 0 for the default
	Instant  uint32 // the instant of its latest turn

	drives bool // it moves the clock
	waits  bool // it is being preempted in a loop that only waits
}

// RaftrefHook is called at each point, on the goroutine that passes it.
var RaftrefHook func(kind int, state *RaftrefGoroutine)

// RaftrefPoints counts the calls of the hook.
var RaftrefPoints uint64

// RaftrefSelf returns the state of the calling goroutine.
func RaftrefSelf() *RaftrefGoroutine { return &getg().raftref }

// RaftrefReturns is a fast form of Callers, which follows the frame pointers and ignores inlining.
//
//go:noinline
func RaftrefReturns(addresses []uintptr) int {
	return fpTracebackPCs(unsafe.Pointer(getfp()), addresses)
}

// RaftrefPoint calls the hook. It returns whether the goroutine must not wait for a lock.
func RaftrefPoint(kind int) bool {
	gp := getg()
	state, mp := &gp.raftref, gp.m
	raftrefSteps++
	if RaftrefHook == nil || state.Quiet {
		return state.Observes && state.Locks == 0
	}
	if gp == mp.curg && mp.locks == 0 && mp.mallocing == 0 && mp.preemptoff == "" {
		state.Quiet = true
		RaftrefPoints++
		RaftrefHook(kind, state)
		state.Quiet = false
	}
	return false
}
