// This file simulates, in virtual time, a traced program's timers that make a descriptor ready or send
// a signal; see timerfd_create(2), setitimer(2) and timer_create(2).

package supervisor

import (
	"fmt"
	"syscall"
	"time"

	"raftref/goroutines/scheduler"
)

// A timer calls a function with the number of its expirations.
type timer struct {
	clock int
	// next is the virtual time of its next expiration, or never. period is 0 if it fires only once.
	next, period time.Duration
	pending      *time.Timer
}

func newTimer(clock int, fire func(count int64)) *timer {
	t := &timer{clock: clock, next: never}
	t.pending = time.AfterFunc(longestTimeout, func() {
		if late := scheduler.Now() - t.next; t.next != never && late >= 0 {
			count := int64(1)
			if t.period > 0 {
				count += int64(late / t.period)
				t.set(t.next + time.Duration(count)*t.period)
			} else {
				t.set(never)
			}
			fire(count)
		}
	})
	t.pending.Stop()
	return t
}

// set arms the timer. One with a short period fires less often, and counts the rest.
func (t *timer) set(next time.Duration) {
	if t.next = next; next == never {
		t.pending.Stop()
	} else {
		t.pending.Reset(max(next-scheduler.Now(), when(t.period > 0, timerSlack)))
	}
}

// rest returns the time until it fires, or 0 if it is not armed.
func (t *timer) rest(unit time.Duration) time.Duration {
	return when(t.next != never, max(t.next-scheduler.Now(), unit))
}

// report stores the timer's struct itimerspec, or with a unit of microseconds its struct itimerval.
func (t *timer) report(p *process, address uint64, unit time.Duration) {
	put(p, address, t.period/time.Second, t.period%time.Second/unit, t.rest(unit)/time.Second, t.rest(unit)%time.Second/unit)
}

// change takes such a struct, and stores the old one.
func (t *timer) change(p *process, flags, address, oldAt uint64, unit time.Duration) {
	// The struct has the period, and after 16 bytes the first expiration, which is 0 for "off".
	period, value := p.durationAt(address, unit), p.durationAt(address+16, unit)
	t.report(p, oldAt, unit)
	t.period = period
	if timeout := value - when(flags&isAbsolute != 0, reading(t.clock)); value == 0 || timeout > longestTimeout/2 {
		t.set(never)
	} else {
		t.set(scheduler.Now() + timeout)
	}
}

// A timerFile is a timerfd: an eventfd that counts the expirations.
type timerFile struct {
	*pipe
	timer *timer
}

func (*timerFile) write([]byte) (int, syscall.Errno) { return 0, syscall.EINVAL }
func (f *timerFile) events() uint32                  { return f.pipe.events() & pollIn }

func (f *timerFile) close() {
	f.timer.set(never)
	f.pipe.close()
}

// alarmTimer returns the timer of ITIMER_REAL.
func (p *process) alarmTimer() *timer {
	if p.alarm == nil {
		p.alarm = newTimer(monotonic, func(int64) { p.signal(signalInfo{signal: int32(syscall.SIGALRM), code: byKernelItself}) })
	}
	return p.alarm
}

// intervalTimer returns the timer with a number. Those that count the processor's time can only be off.
func (p *process) intervalTimer(which int) *timer {
	const real, last = 0, 2
	require(uint(which) <= last, syscall.EINVAL)
	if which != real {
		return newTimer(processTime, nil)
	}
	return p.alarmTimer()
}

// setitimer serves setitimer(which, *newValue, *oldValue). A null value turns the timer off.
func setitimer(t *thread, a args) int64 {
	own := t.intervalTimer(a.int(0))
	if a[1] == 0 {
		a[1] = zeros
	}
	isOff := t.durationAt(a[1]+16, time.Microsecond) == 0
	if own.clock == processTime && !isOff {
		decline(fmt.Sprint(a.int(0)), syscall.EINVAL)
	}
	own.change(t.process, 0, a[1], a[2], time.Microsecond)
	own.period = when(!isOff, own.period)
	return 0
}

// alarm serves alarm(seconds), which returns the seconds that the previous alarm had left.
func alarm(t *thread, a args) int64 {
	own := t.alarmTimer()
	rest := own.rest(time.Microsecond)
	own.period = 0
	if own.set(never); uint32(a[0]) > 0 {
		own.set(deadlineAfter(time.Duration(uint32(a[0])) * time.Second))
	}
	return when(rest > 0, max(int64(rest.Round(time.Second)/time.Second), 1))
}

// A signalTimer is a timer of timer_create. It has at most one signal in the queue, and counts further expirations as its overrun.
type signalTimer struct {
	*timer
	info signalInfo
	// thread is the id of the thread that gets the signal, or 0 for any.
	thread               int
	isQueued             bool
	overrun, lastOverrun int64
}

// A signalEvent is a struct sigevent.
type signalEvent struct {
	value               uint64
	signal, way, thread int32
}

// timerCreate serves timer_create(clock, *event, *id). Without an event, it sends SIGALRM.
func timerCreate(t *thread, a args) int64 {
	const toProcess, toNobody, toThread = 0, 1, 4
	id := len(t.signalTimers)
	event := signalEvent{value: uint64(id), signal: int32(syscall.SIGALRM)}
	if a[1] != 0 {
		event = get[signalEvent](t.process, a[1])
	}
	oneOf(0, toProcess, toNobody, toThread).check(args{uint64(event.way)})
	require(event.way == toNobody || uint32(event.signal-1) < 64, syscall.EINVAL)
	require(event.way != toThread || threadWithID(int(event.thread)) != nil, syscall.EINVAL)
	p, own := t.process, &signalTimer{thread: when(event.way == toThread, int(event.thread))}
	own.info = signalInfo{signal: event.signal, code: byTimer, sender: int32(id), value: event.value}
	own.timer = newTimer(a.int(0), func(count int64) {
		if event.way != toNobody {
			own.fire(p, count)
		}
	})
	put(p, a[2], int32(id))
	p.signalTimers = append(p.signalTimers, own)
	return 0
}

func (s *signalTimer) fire(p *process, count int64) {
	target, receiver := signalTarget(p), p.members[0]
	if s.thread != 0 {
		if receiver = threadWithID(s.thread); receiver == nil {
			return
		}
		target = receiver
	}
	if s.isQueued && receiver.queued()&bit(s.info.signal) != 0 {
		s.overrun += count
		return
	}
	s.isQueued, s.overrun = true, count-1
	target.signal(s.info)
}

// takenFromTimer returns a signal that leaves the queue, with the overrun if it is a timer's.
func (p *process) takenFromTimer(info signalInfo) signalInfo {
	for id, s := range p.signalTimers {
		switch {
		case s == nil || !s.isQueued || s.info.signal != info.signal:
		case info.code == byTimer && int(info.sender) == id:
			s.isQueued, s.lastOverrun = false, min(s.overrun, 1<<31-1)
			info.user = int32(s.lastOverrun)
		case info.signal < firstQueued: // the kernel has merged the two, which it does not for a real timer
			s.isQueued = false
			s.fire(p, s.overrun+1)
		}
	}
	return info
}

func (p *process) signalTimer(id int) *signalTimer {
	require(uint(id) < uint(len(p.signalTimers)) && p.signalTimers[id] != nil, syscall.EINVAL)
	return p.signalTimers[id]
}

func (p *process) deleteTimers() {
	for _, s := range p.signalTimers {
		if s != nil {
			s.set(never)
		}
	}
	p.signalTimers = nil
}

func init() {
	// timerfd_create(clock, flags)
	on("timerfd_create", func(t *thread, a args) int64 {
		counter := newCounter(0, a[1])
		counter.own.stream = &timerFile{counter, newTimer(a.int(0), func(count int64) { counter.write(bytesOf(count)) })}
		return t.install(counter.own, 0, a[1]&syscall.O_CLOEXEC != 0)
	})
	// timerfd_gettime(fd, *value)
	on("timerfd_gettime", func(t *thread, a args) int64 {
		streamOf[*timerFile](t.process, a.int(0), syscall.EINVAL).timer.report(t.process, a[1], time.Nanosecond)
		return 0
	})
	// timerfd_settime(fd, flags, *newValue, *oldValue). The read drops the expirations so far.
	on("timerfd_settime", func(t *thread, a args) int64 {
		own := streamOf[*timerFile](t.process, a.int(0), syscall.EINVAL)
		own.timer.change(t.process, a[1], a[2], a[3], time.Nanosecond)
		own.read(make([]byte, 8))
		return 0
	})
	on("alarm", alarm)
	on("setitimer", setitimer)
	// getitimer(which, *value)
	on("getitimer", func(t *thread, a args) int64 {
		t.intervalTimer(a.int(0)).report(t.process, a[1], time.Microsecond)
		return 0
	})
	on("timer_create", timerCreate)
	// timer_settime(id, flags, *newValue, *oldValue)
	on("timer_settime", func(t *thread, a args) int64 {
		own := t.signalTimer(a.int(0))
		own.change(t.process, a[1], a[2], a[3], time.Nanosecond)
		own.period = when(own.next != never, own.period)
		return 0
	})
	// timer_gettime(id, *value)
	on("timer_gettime", func(t *thread, a args) int64 {
		t.signalTimer(a.int(0)).report(t.process, a[1], time.Nanosecond)
		return 0
	})
	on("timer_getoverrun", func(t *thread, a args) int64 { return t.signalTimer(a.int(0)).lastOverrun })
	on("timer_delete", func(t *thread, a args) int64 {
		t.signalTimer(a.int(0)).set(never)
		t.signalTimers[a.int(0)] = nil
		return 0
	})
}
