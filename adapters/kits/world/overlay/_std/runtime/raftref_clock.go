// This file has the virtual clock. The program has one thread, so nothing here needs a lock.

package runtime

import _ "unsafe" // for go:linkname

// RaftrefEpoch is the first reading of the clock, in nanoseconds since 1970.
const RaftrefEpoch = 1257894000000000000

var (
	// RaftrefWallOffset is added to the time of day.
	RaftrefWallOffset int64
	// raftrefDriven says that a goroutine moves the clock. Otherwise the scheduler does.
	raftrefDriven bool
	// raftrefDriver is that goroutine, while it is in RaftrefWaitIdle.
	raftrefDriver guintptr
)

//go:linkname time_now time.now
func time_now() (sec int64, nsec int32, mono int64) {
	wall := faketime + RaftrefWallOffset
	return wall / 1e9, int32(wall % 1e9), faketime
}

// RaftrefNow returns the nanoseconds since the epoch.
func RaftrefNow() int64 { return faketime - RaftrefEpoch }

// RaftrefAdvance moves the clock to now, unless it is already past it.
func RaftrefAdvance(now int64) { faketime = max(faketime, now+RaftrefEpoch) }

// RaftrefWaitIdle returns when all other goroutines are blocked. From the first call on, the caller
// alone moves the clock.
func RaftrefWaitIdle() {
	raftrefDriven, getg().raftref.drives = true, true
	raftrefDriver.set(getg())
	raftrefBeginSpin()
	gopark(nil, nil, waitReasonSleep, traceBlockSleep, 1)
}

// RaftrefNextTimer returns the time of the earliest timer, if there is one.
func RaftrefNextTimer() (int64, bool) {
	timers := &getg().m.p.ptr().timers
	timers.lock()
	timers.cleanHead()
	timers.unlock()
	when := timers.wakeTime()
	return when - RaftrefEpoch, when != 0 && when != maxWhen
}

// raftrefIdle is called when no goroutine can run. It returns the driver, or else whether it has
// moved the clock to the timer at next.
func raftrefIdle(next int64) (driver *g, moved bool) {
	raftrefSpin.ticks, raftrefSpin.samples = 0, 0
	if driver = raftrefDriver.ptr(); driver != nil {
		raftrefDriver = 0
		casgstatus(driver, _Gwaiting, _Grunnable)
		return driver, false
	}
	if raftrefDriven {
		throw("raft-ref: the goroutine that moves the clock is blocked")
	}
	if next == 0 || next == maxWhen {
		return nil, false
	}
	faketime = max(faketime, next)
	return nil, true
}
