// This file has the calls that wait for descriptors, and the pipes and timers that threads wait for.

package supervisor

import (
	"slices"
	"syscall"
	"time"
	"unsafe"

	"raftref/goroutines/scheduler"
)

// The events of poll and epoll have the same values.
const (
	pollIn, pollOut uint32 = syscall.EPOLLIN, syscall.EPOLLOUT
	// pollFailed is reported even if nobody asks for it.
	pollFailed  uint32 = syscall.EPOLLERR | syscall.EPOLLHUP
	pollInvalid uint32 = 0x20

	edgeTriggered, oneShot uint32 = 1 << 31, syscall.EPOLLONESHOT
)

// A pollEntry is a struct pollfd.
type pollEntry struct {
	number           int32
	wanted, happened uint16
}

func milliseconds(a args, position int) time.Duration {
	return deadlineAfter(time.Duration(a.int(position)) * time.Millisecond)
}

// poll fills in the entries, and returns how many have an event.
func (t *thread) poll(entries []pollEntry, deadline time.Duration) (count int64) {
	t.pause()
	errno := t.await(deadline, func() bool {
		count = 0
		for i, each := range entries {
			happened := when(each.number >= 0, pollInvalid)
			if f := t.fileOrNil(int(each.number)); f != nil {
				happened = f.events() & (uint32(each.wanted) | pollFailed)
			}
			entries[i].happened, count = uint16(happened), count+when[int64](happened != 0, 1)
		}
		return count > 0
	})
	require(errno != syscall.EINTR, errno)
	return count
}

func (t *thread) pollArray(address, length uint64, deadline time.Duration) int64 {
	entries := getAll[pollEntry](t.process, address, length)
	count := t.poll(entries, deadline)
	put(t.process, address, entries...)
	return count
}

// selectIn is select(2), whose timeout has a fraction in some unit.
func selectIn(unit time.Duration) handler {
	wanted := [3]uint32{pollIn, pollOut, syscall.EPOLLPRI}
	reported := [3]uint32{pollIn | pollFailed, pollOut | syscall.EPOLLERR, syscall.EPOLLPRI}
	return func(t *thread, a args) (count int64) {
		deadline, words := never, uint64(a.int(0)+63)/64
		if a[4] != 0 {
			deadline = deadlineAfter(t.durationAt(a[4], unit))
		}
		var entries []pollEntry
		for set, events := range wanted {
			bits := getAll[uint64](t.process, a[1+set], when(a[1+set] != 0, words))
			for number := range min(a.int(0), 64*len(bits)) {
				if bits[number/64]>>(number%64)&1 != 0 {
					t.file(number)
					entries = append(entries, pollEntry{number: int32(number), wanted: uint16(events)})
				}
			}
		}
		t.poll(entries, deadline)
		for set, events := range wanted {
			bits := make([]uint64, words)
			for _, each := range entries {
				if uint32(each.wanted) == events && uint32(each.happened)&reported[set] != 0 {
					bits[each.number/64] |= 1 << (each.number % 64)
					count++
				}
			}
			put(t.process, a[1+set], bits...)
		}
		rest := max(deadline-scheduler.Now(), 0)
		put(t.process, when(deadline != never, a[4]), rest/time.Second, rest%time.Second/unit)
		return count
	}
}

// An epollEvent is the packed struct epoll_event.
type epollEvent struct {
	events uint32
	data   [2]uint32
}

// An interest is a file that an epoll instance watches. seen is its number of edges when it was last reported.
type interest struct {
	epollEvent
	file         *file
	number, seen int
}

// An epoll is an epoll instance; see epoll(7).
type epoll struct {
	silence
	interests []*interest
}

func (i *interest) happened() uint32 {
	if i.file.users == 0 || i.events&edgeTriggered != 0 && i.seen == i.file.edges {
		return 0
	}
	return i.file.events() & i.events
}

func (e *epoll) events() uint32 {
	return when(slices.ContainsFunc(e.interests, func(i *interest) bool { return i.happened() != 0 }), pollIn)
}

func epollControl(t *thread, a args) int64 {
	e, f := streamOf[*epoll](t.process, a.int(0), syscall.EINVAL), t.file(a.int(2))
	require(f.isStream, syscall.EPERM)
	require(f.stream != stream(e), syscall.EINVAL)
	e.interests = slices.DeleteFunc(e.interests, func(i *interest) bool { return i.file.users == 0 })
	index := slices.IndexFunc(e.interests, func(i *interest) bool { return i.file == f && i.number == a.int(2) })
	if a.int(1) == syscall.EPOLL_CTL_ADD {
		require(index < 0, syscall.EEXIST)
	} else {
		require(index >= 0, syscall.ENOENT)
		e.interests = slices.Delete(e.interests, index, index+1)
	}
	if a.int(1) != syscall.EPOLL_CTL_DEL {
		event := get[epollEvent](t.process, a[3])
		event.events |= pollFailed
		e.interests = append(e.interests, &interest{event, f, a.int(2), -1})
		changed()
	}
	return 0
}

func epollWait(t *thread, a args) int64 {
	e := streamOf[*epoll](t.process, a.int(0), syscall.EINVAL)
	require(a.int(2) > 0, syscall.EINVAL)
	t.pause()
	require(t.await(milliseconds(a, 3), func() bool { return e.events() != 0 }) != syscall.EINTR, syscall.EINTR)
	var events []epollEvent
	var reported []*interest
	// What is reported goes to the end, so that a short array starves no file.
	e.interests = slices.DeleteFunc(e.interests, func(i *interest) bool {
		happened := i.happened()
		if happened == 0 || len(events) == a.int(2) {
			return false
		}
		events, reported = append(events, epollEvent{happened, i.data}), append(reported, i)
		i.seen, i.events = i.file.edges, when(i.events&oneShot == 0, i.events)
		return true
	})
	e.interests = append(e.interests, reported...)
	put(t.process, a[1], events...)
	t.dawdle(1) // the program may ignore an event
	return int64(len(events))
}

// A pipe is a real pipe, socket pair or eventfd. Its events change only by a call on it or on its peer.
type pipe struct {
	kernelFile
	own     *file
	peer    *pipe
	current uint32
	// passed has the files of each unread message that has some; see sendFiles.
	passed [][]*file
}

var pollTrap = uintptr(numberOf("poll"))

func (p *pipe) events() uint32 { return p.current }

// refresh reads the events of both ends.
func (p *pipe) refresh() {
	for _, end := range slices.Compact([]*pipe{p, p.peer}) {
		if entry := (pollEntry{number: int32(end.number), wanted: uint16(pollIn | pollOut | syscall.EPOLLRDHUP)}); end.own.users > 0 {
			raw(pollTrap, uintptr(unsafe.Pointer(&entry)), 1)
			if uint32(entry.happened)&^end.current != 0 {
				end.own.edges++
			}
			end.current = uint32(entry.happened)
		}
	}
	changed()
}

func (p *pipe) read(data []byte) (int, syscall.Errno) {
	if len(p.passed) > 0 {
		return p.receive(data, 0, func(*file) {})
	}
	defer p.refresh()
	return p.kernelFile.read(data)
}

func (p *pipe) write(data []byte) (int, syscall.Errno) {
	defer p.refresh()
	p.peer.own.edges++
	return p.kernelFile.write(data)
}

func (p *pipe) close() {
	p.drop(len(p.passed))
	p.kernelFile.close()
	p.refresh()
}

// installPipes gives descriptors to the one or two real descriptors of a pipe.
func (p *process) installPipes(flags uint64, real ...int32) (numbers []int32, first *pipe) {
	var ends []*pipe
	for _, number := range real {
		end := &pipe{kernelFile: kernelFile{number: uintptr(number)}}
		numbers = append(numbers, int32(p.installStream(end, flags)))
		end.own, ends = p.file(int(numbers[len(ends)])), append(ends, end)
		end.own.flags = end.own.flags&^syscall.O_ACCMODE | int(raw(syscall.SYS_FCNTL, end.number, syscall.F_GETFL))&syscall.O_ACCMODE
	}
	ends[0].peer, ends[len(ends)-1].peer = ends[len(ends)-1], ends[0]
	ends[0].refresh()
	return numbers, ends[0]
}

// privately are the flags of the supervisor's own end of a pipe.
const privately = syscall.O_NONBLOCK | syscall.O_CLOEXEC

// succeeded returns the result of a call, and fails with its error.
func succeeded(result int64) int64 {
	require(result >= 0, syscall.Errno(-result))
	return result
}

func (p *process) installCounter(initial, flags uint64) (int64, *pipe) {
	numbers, counter := p.installPipes(flags, int32(succeeded(raw(syscall.SYS_EVENTFD2, uintptr(initial), uintptr(flags|privately)))))
	return int64(numbers[0]), counter
}

// A timer is a timerfd: an eventfd that counts its expirations.
type timer struct {
	*pipe
	clock        int
	next, period time.Duration
	pending      *time.Timer
}

func (t *timer) expire() {
	if t.own.users > 0 && t.next <= scheduler.Now() {
		t.write(bytesOf(uint64(1)))
		t.set(t.next+t.period, t.period > 0)
	}
}

func (t *timer) set(next time.Duration, isArmed bool) {
	if t.next = never; isArmed && next != never {
		t.next = next
		t.pending.Reset(next - scheduler.Now())
	}
}

// report stores the timer's struct itimerspec.
func (t *timer) report(p *process, address uint64) {
	rest := when(t.next != never, int64(max(t.next-scheduler.Now(), 1)))
	put(p, address, syscall.NsecToTimespec(int64(t.period)), syscall.NsecToTimespec(rest))
}

func init() {
	on("poll", func(t *thread, a args) int64 { return t.pollArray(a[0], a[1], milliseconds(a, 2)) })
	on("ppoll", masked(3, func(t *thread, a args) int64 { return t.pollArray(a[0], a[1], t.deadlineAt(a[2], relative)) }))
	on("select", selectIn(time.Microsecond))
	on("pselect6", masked(5, selectIn(time.Nanosecond)))
	on("epoll_create1", func(t *thread, a args) int64 { return t.installStream(&epoll{}, a[0]) })
	alias("epoll_create", "epoll_create1", func(args) args { return args{} })
	on("epoll_ctl", epollControl)
	on("epoll_wait", epollWait)
	on("epoll_pwait", masked(4, epollWait))
	on("pipe2", func(t *thread, a args) int64 {
		var real [2]int32
		succeeded(raw(syscall.SYS_PIPE2, uintptr(unsafe.Pointer(&real)), privately))
		numbers, _ := t.installPipes(a[1], real[:]...)
		put(t.process, a[0], numbers...)
		return 0
	})
	alias("pipe", "pipe2", func(a args) args { return args{a[0]} })
	on("socketpair", func(t *thread, a args) int64 {
		var real [2]int32
		succeeded(raw(syscall.SYS_SOCKETPAIR, uintptr(a[0]), uintptr(a[1]|privately), uintptr(a[2]), uintptr(unsafe.Pointer(&real))))
		numbers, _ := t.installPipes(a[1], real[:]...)
		put(t.process, a[3], numbers...)
		return 0
	})
	on("eventfd2", func(t *thread, a args) int64 {
		number, _ := t.installCounter(a[0], a[1])
		return number
	})
	alias("eventfd", "eventfd2", func(a args) args { return args{a[0]} })
	on("timerfd_create", func(t *thread, a args) int64 {
		number, counter := t.installCounter(0, a[1])
		created := &timer{pipe: counter, clock: a.int(0), next: never}
		created.pending, counter.own.stream = time.AfterFunc(longestTimeout, created.expire), created
		return number
	})
	on("timerfd_gettime", func(t *thread, a args) int64 {
		streamOf[*timer](t.process, a.int(0), syscall.EINVAL).report(t.process, a[1])
		return 0
	})
	on("timerfd_settime", func(t *thread, a args) int64 {
		own, value, clock := streamOf[*timer](t.process, a.int(0), syscall.EINVAL), a[2]+16, relative
		if isAbsolute := a[1]&1 != 0; isAbsolute {
			clock = own.clock
		}
		own.report(t.process, a[3])
		own.read(make([]byte, 8))
		own.period = t.durationAt(a[2], time.Nanosecond)
		own.set(t.deadlineAt(value, clock), t.durationAt(value, time.Nanosecond) > 0)
		return 0
	})
}
