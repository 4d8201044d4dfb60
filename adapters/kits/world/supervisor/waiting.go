// This file lets the threads of a traced program wait in virtual time, and serves their calls for
// clocks and sleeps. Each thread has a goroutine in the supervisor. A handler blocks that goroutine
// (block, await), while the real thread stays stopped at its system call. Once all are blocked, the
// clock moves.

package supervisor

import (
	"fmt"
	"runtime"
	"slices"
	"syscall"
	"time"

	"raftref/goroutines/scheduler"
)

const (
	// uptime is the monotonic clock at the start of a run. Programs take 0 for "never".
	uptime = 24 * time.Hour
	// timerSlack is how late Linux wakes a thread by default.
	timerSlack = 50 * time.Microsecond
	// tick is how late a kernel without precise timers wakes a thread.
	tick = time.Millisecond
	// timesOfDay has a bit for each clock that tells the date: CLOCK_REALTIME, its coarse form, and CLOCK_TAI.
	timesOfDay = 0x821
	// steadyClocks has one for each form of the monotonic clock.
	steadyClocks = 0xd2

	realTime, monotonic, processTime, threadTime, bootTime, atomicTime = 0, 1, 2, 3, 7, 11
	// isAbsolute is the flag of a deadline that is a reading of its clock.
	isAbsolute = 1

	never          = scheduler.Never
	longestTimeout = 50 * 365 * 24 * time.Hour
)

var (
	// wallClock is the time of day at the start of the run, by the clock as it is set now.
	wallClock time.Duration
	// waiters are the threads that wait for a descriptor, a child or a signal.
	waiters []*thread
	// current is the thread for which a condition is tested, or a stream is read or written.
	current *thread
)

func readWallClock() { wallClock = time.Duration(time.Now().UnixNano()) - scheduler.Now() }

// reading returns the virtual time by a clock, such as realTime or monotonic.
func reading(clock int) time.Duration {
	if timesOfDay>>(clock&31)&1 != 0 {
		return wallClock + scheduler.Now()
	}
	return uptime + scheduler.Now()
}

// publishTime lets clockCode read the current time.
func (p *process) publishTime() {
	if now := [2]int64{int64(reading(monotonic)), int64(reading(realTime))}; p.hasImage && now != p.published {
		p.published = now
		p.transfer(writesMemory, clocks, bytesOf(now))
	}
}

// readClock is clockCode for a thread that has made a system call.
func (t *thread) readClock(clock int) int64 {
	t.dawdle(1)
	switch {
	// A negative clock has the id of a process or a thread: inverted, above three bits, of which
	// the bit 4 marks a thread.
	case clock == processTime, clock < 0 && clock&4 == 0: // see clock_getcpuclockid(3)
		return int64(t.process.spent)
	case clock == threadTime, clock < 0:
		if other := threadWithID(^(clock >> 3)); clock < 0 && other != nil {
			return int64(other.spent)
		}
		return int64(t.spent)
	case clock > 31 || (timesOfDay|steadyClocks)>>clock&1 == 0:
		decline(fmt.Sprint(clock), syscall.EINVAL)
	}
	// Each reading adds a nanosecond, so that no two are equal.
	readings := get[int64](t.process, clockReadings) + 1
	put(t.process, clockReadings, readings)
	return int64(reading(clock)) + readings
}

// dawdle counts a call that may be part of a busy loop. Many in a row take time, or the clock would stand still.
func (t *thread) dawdle(weight int) {
	const mostInARow = 64
	if t.idleCalls += weight; t.idleCalls > mostInARow {
		busy := min(time.Duration(t.idleCalls)*time.Microsecond, time.Millisecond)
		t.spend(busy)
		time.Sleep(busy)
	}
}

// spend counts time on the processor. Only system calls take any.
func (t *thread) spend(busy time.Duration) {
	t.spent += busy
	t.process.spent += busy
}

// durationAt returns a struct timespec, or with a unit of microseconds a struct timeval.
func (p *process) durationAt(address uint64, unit time.Duration) time.Duration {
	given := get[syscall.Timespec](p, address)
	require(given.Sec >= 0 && given.Nsec >= 0 && (given.Nsec < 1e9 || unit != time.Nanosecond), syscall.EINVAL)
	return time.Duration(min(given.Sec, int64(2*longestTimeout/time.Second)))*time.Second + time.Duration(given.Nsec)*unit
}

// deadlineAt returns the end of a timeout, or never for a null pointer. It is relative if the clock is negative.
func (p *process) deadlineAt(address uint64, clock int) time.Duration {
	if address == 0 {
		return never
	}
	if clock < 0 {
		return deadlineAfter(p.durationAt(address, time.Nanosecond))
	}
	return deadlineAfter(max(p.durationAt(address, time.Nanosecond)-reading(clock), 0))
}

// relative stands for no clock, and endless for no timeout.
const relative, endless = -1, -1

// deadlineAfter returns the end of a timeout, or never for a negative one.
func deadlineAfter(timeout time.Duration) time.Duration {
	if timeout < 0 || timeout > longestTimeout/2 {
		return never
	}
	return scheduler.Now() + timeout
}

// block returns 0 once a condition holds, or else ETIMEDOUT or EINTR. Whoever makes it hold must wake the thread.
func (t *thread) block(deadline time.Duration, holds func() bool) syscall.Errno {
	t.isBlocked = true
	defer func() { t.isBlocked = false }()
	for {
		switch current = t; {
		case t.isGone:
			runtime.Goexit()
		case holds():
			return 0
		case t.isInterrupted():
			return syscall.EINTR
		case deadline <= scheduler.Now():
			t.dawdle(1)
			return syscall.ETIMEDOUT
		case deadline == never:
			t.seeWait()
			<-t.wakeup
			t.idleCalls = 0
			continue
		}
		t.seeWait()
		t.timer.Reset(deadline + timerSlack - scheduler.Now())
		<-t.wakeup
		t.timer.Stop()
		t.idleCalls = 0
	}
}

func (t *thread) wake() {
	if len(t.wakeup) == 0 {
		t.wakeup <- struct{}{}
	}
}

// await is block for a condition that is tested whenever changed is called.
func (t *thread) await(deadline time.Duration, holds func() bool) syscall.Errno {
	t.awaits, waiters = holds, append(waiters, t)
	defer func() { waiters = slices.DeleteFunc(waiters, func(other *thread) bool { return other == t }) }()
	return t.block(deadline, holds)
}

// changed wakes the threads whose conditions hold by now.
func changed() {
	defer func(caller *thread) { current = caller }(current)
	for _, t := range waiters {
		if current = t; len(t.wakeup) == 0 && !t.isGone && t.awaits() {
			t.wake()
		}
	}
}

// sleep waits for a deadline. After a signal, it stores the time left at remainder, unless that is
// null. A thread that only sleeps, time after time, polls memory, and then sleeps for at least a tick.
func (t *thread) sleep(deadline time.Duration, remainder uint64) int64 {
	const preciseSleeps = 3
	if t.calls != t.lastSleep+1 {
		t.sleeps = 0
	}
	if t.sleeps, t.lastSleep = t.sleeps+1, t.calls; t.sleeps > preciseSleeps && !setup.IsOldRun {
		deadline = max(deadline, scheduler.Now()+tick)
	}
	if t.block(deadline, func() bool { return false }) == syscall.ETIMEDOUT {
		return 0
	}
	put(t.process, remainder, syscall.NsecToTimespec(int64(max(deadline-scheduler.Now(), 0))))
	return failure(syscall.EINTR)
}

func init() {
	// clock_gettime(clock, *time)
	on("clock_gettime", func(t *thread, a args) int64 {
		put(t.process, a[1], syscall.NsecToTimespec(t.readClock(a.int(0))))
		return 0
	})
	// gettimeofday(*time, *zone)
	on("gettimeofday", func(t *thread, a args) int64 {
		now := t.readClock(realTime)
		put(t.process, a[0], now/1e9, now%1e9/1e3)
		put(t.process, a[1], uint64(0)) // the time zone
		return 0
	})
	on("time", func(t *thread, a args) int64 {
		seconds := t.readClock(realTime) / 1e9
		put(t.process, a[0], seconds)
		return seconds
	})
	// nanosleep(*duration, *remainder) and clock_nanosleep(clock, flags, *time, *remainder)
	on("nanosleep", func(t *thread, a args) int64 { return t.sleep(t.deadlineAt(a[0], relative), a[1]) })
	on("clock_nanosleep", func(t *thread, a args) int64 {
		if a[1]&isAbsolute != 0 {
			return t.sleep(t.deadlineAt(a[2], a.int(0)), 0)
		}
		return t.sleep(t.deadlineAt(a[2], relative), a[3])
	})
	on("pause", func(t *thread, _ args) int64 { return t.sleep(never, 0) })
	on("sched_yield", func(t *thread, _ args) int64 {
		runtime.Gosched()
		t.dawdle(8)
		return 0
	})
}
