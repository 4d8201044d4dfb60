// This file serves a traced program's signals; see signal(7). The kernel keeps their masks, handlers
// and queues. But the programs see simulated process ids (processes.go). So the supervisor sends each
// signal for them, and corrects the ids in it when it is taken.

package supervisor

import (
	"fmt"
	"math/bits"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"unsafe"
)

// A signalInfo is a siginfo_t. For a timer, sender and user are its id and its overrun. For SIGCHLD, value has the status.
type signalInfo struct {
	signal, errno, code, _ int32
	sender, user           int32
	value                  uint64
	times                  [2]uint64
	_                      [10]uint64
}

const (
	// The codes that say who has sent a signal.
	byProcess, byQueue, byTimer, byThread, byKernelItself = 0, -1, -2, -6, 0x80
	// Linux lets a process send only some codes, so each travels in the field errno, plus this number.
	carriedCode = 1 << 20
	// firstQueued is the first signal of which several can be pending.
	firstQueued = 32
)

// signalsSent grows with each signal.
var signalsSent int

// bit returns the set that has only one signal.
func bit[T ~int | ~int32](signal T) uint64 { return 1 << uint(signal-1) }

// sent returns a signal of this process.
func (p *process) sent(signal syscall.Signal, code int32) signalInfo {
	return signalInfo{signal: int32(signal), code: code, sender: int32(p.id), user: int32(syscall.Getuid())}
}

// carried returns the signal in the form in which the kernel accepts it; see carriedCode.
func (info signalInfo) carried() *signalInfo {
	info.code, info.errno = byQueue, carriedCode+info.code
	return &info
}

// signal sends a signal to the thread.
func (t *thread) signal(info signalInfo) int64 {
	if info.signal == int32(syscall.SIGKILL) {
		return t.process.signal(info)
	}
	result := raw(syscall.SYS_RT_TGSIGQUEUEINFO, uintptr(t.pid), uintptr(t.tid), uintptr(info.signal), uintptr(unsafe.Pointer(info.carried())))
	t.hasSignal = true
	t.wake()
	signalsSent++
	changed()
	return result
}

// signal sends a signal to the process.
func (p *process) signal(info signalInfo) int64 {
	switch {
	case p.status != nil || info.signal == 0:
		return 0
	case info.signal == int32(syscall.SIGKILL):
		p.beforeEnd()
		p.end(syscall.WaitStatus(syscall.SIGKILL))
		return 0
	case !p.members[0].isLeaving && p.members[0].signals("SigBlk")&bit(info.signal) == 0: // Linux prefers the first thread
		return p.members[0].signal(info)
	}
	defer p.notify()
	return raw(syscall.SYS_RT_SIGQUEUEINFO, uintptr(p.pid), uintptr(info.signal), uintptr(unsafe.Pointer(info.carried())))
}

// notify lets the threads of a process look for a new signal.
func (p *process) notify() {
	for _, t := range p.members {
		t.hasSignal = true
		t.wake()
	}
	signalsSent++
	changed()
}

// taken returns a signal that leaves the kernel's queue, as the program must see it.
func (p *process) taken(info signalInfo) signalInfo {
	if info.code == byQueue && info.errno > carriedCode/2 {
		info.code, info.errno = info.errno-carriedCode, 0
	} else if info.signal == int32(syscall.SIGCHLD) && info.code > 0 {
		info.sender, info.times = int32(endedIDs[int(info.sender)]), [2]uint64{}
	}
	return p.takenFromTimer(info)
}

// endedIDs has the id of each child that has ended, by its real one.
var endedIDs = map[int]int{}

// prepareDelivery is called when a thread has stopped to take a signal.
func (t *thread) prepareDelivery(signal syscall.Signal) {
	var info signalInfo
	t.ptrace(syscall.PTRACE_GETSIGINFO, 0, unsafe.Pointer(&info))
	info = t.taken(info)
	t.ptrace(syscall.PTRACE_SETSIGINFO, 0, unsafe.Pointer(&info))
	// A signal that is neither ignored nor caught is about to kill the process.
	if t.onEnd == nil && bit(signal)&(ignoredByDefault|t.signals("SigIgn", "SigCgt")) == 0 {
		t.beforeEnd()
	}
}

// signals returns the union of some sets in the thread's status; see proc_pid_status(5).
// SigPnd and ShdPnd are pending for the thread and for its process. SigBlk, SigIgn and SigCgt are
// blocked, ignored and caught.
func (t *thread) signals(sets ...string) (union uint64) {
	status := t.proc("status")
	for _, name := range sets {
		var set uint64
		_, rest, _ := strings.Cut(status, "\n"+name+":")
		fmt.Sscanf(strings.TrimSpace(rest), "%x", &set)
		union |= set
	}
	return union
}

const ignoredByDefault = 1<<(syscall.SIGCHLD-1) | 1<<(syscall.SIGURG-1) | 1<<(syscall.SIGWINCH-1) | 1<<(syscall.SIGCONT-1)

// queued returns the signals that the thread could take.
func (t *thread) queued() uint64 { return t.signals("SigPnd", "ShdPnd") }

// pending returns the queued signals that the thread neither ignores nor blocks.
func (t *thread) pending() uint64 {
	queued := t.queued()
	if queued == 0 {
		return 0
	}
	blocked := t.signals("SigBlk")
	if t.maskAt != 0 {
		blocked = get[uint64](t.process, t.maskAt)
	}
	return queued &^ blocked &^ t.signals("SigIgn") &^ (ignoredByDefault &^ t.signals("SigCgt"))
}

func (t *thread) isInterrupted() bool {
	t.hasSignal = t.hasSignal && t.pending() != 0
	return t.hasSignal
}

// action asks the kernel for the handler of a signal. Here and below, 8 is the size of a signal
// set.
func (t *thread) action(signal syscall.Signal) signalAction {
	t.inject("rt_sigaction", uint64(signal), 0, scratch, 8)
	return get[signalAction](t.process, scratch)
}

// restartOrFail returns the result of a call that a signal interrupts, as that signal's handler asks.
func (t *thread) restartOrFail() int64 {
	if t.action(syscall.Signal(bits.TrailingZeros64(t.pending())+1)).flags&restartsCalls == 0 {
		return failure(syscall.EINTR)
	}
	return restart
}

// masked serves a call that waits with the signal mask to which one of its arguments points, unless that is null.
func masked(position int, serve handler) handler {
	return func(t *thread, a args) int64 {
		address := a[position]
		if address != 0 && t.regs.call == numberOf("pselect6") { // which has a pointer to a pointer
			address = get[uint64](t.process, address)
		}
		t.maskAt, t.hasSignal = address, t.hasSignal || address != 0
		result := t.attempt(func() int64 { return serve(t, a) })
		if t.maskAt = 0; address != 0 && result == failure(syscall.EINTR) { // only the kernel can restore the mask after the handler
			t.regs.call, t.regs.rdi, t.regs.rsi = numberOf("rt_sigsuspend"), address, 8
			t.setRegisters(&t.regs)
			t.resume(syscall.PTRACE_SYSCALL)
		}
		return result
	}
}

// takeSignal takes one of some signals from the queue, if there is any.
func (t *thread) takeSignal(wanted uint64) (info signalInfo, exists bool) {
	const infoAt = scratch + 8
	put(t.process, scratch, wanted)
	if t.inject("rt_sigtimedwait", scratch, infoAt, zeros, 8) < 0 {
		return info, false
	}
	return t.taken(get[signalInfo](t.process, infoAt)), true
}

// sigtimedwait serves rt_sigtimedwait(*set, *info, *timeout).
func sigtimedwait(t *thread, a args) int64 {
	wanted := get[uint64](t.process, a[0])
	errno := t.block(t.deadlineAt(a[2], relative), func() bool { return t.queued()&wanted != 0 })
	require(errno != syscall.ETIMEDOUT, syscall.EAGAIN)
	require(errno == 0, errno)
	info, _ := t.takeSignal(wanted)
	put(t.process, a[1], info)
	return int64(info.signal)
}

// A signalReader is a signalfd. It has the signals of whichever thread uses it.
type signalReader struct {
	silence
	wanted uint64
	// quietAt has the value of signalsSent at which each thread last had no such signal.
	quietAt map[*thread]int
}

// A signalRecord is a struct signalfd_siginfo.
type signalRecord struct {
	signal, _, code, sender, user, _, timer, _, overrun, _, status, number int32
	pointer                                                                uint64
	_                                                                      [9]uint64
}

func (r *signalReader) events() uint32 {
	if r.quietAt[current] != signalsSent && current.queued()&r.wanted != 0 {
		return pollIn
	}
	r.quietAt[current] = signalsSent
	return 0
}

func (r *signalReader) read(data []byte) (count int, errno syscall.Errno) {
	const size = int(unsafe.Sizeof(signalRecord{}))
	require(len(data) >= size, syscall.EINVAL)
	for reader := current; count+size <= len(data); {
		info, exists := reader.takeSignal(r.wanted)
		if !exists {
			break
		}
		record := signalRecord{signal: info.signal, code: info.code, sender: info.sender, user: info.user, number: int32(info.value), pointer: info.value}
		if info.code == byTimer {
			record.sender, record.user, record.timer, record.overrun = 0, 0, info.sender, info.user
		} else if info.signal == int32(syscall.SIGCHLD) && info.code > 0 {
			record.status, record.number, record.pointer = record.number, 0, 0
		}
		count += copy(data[count:], bytesOf(record))
	}
	return count, syscall.Errno(when(count == 0, int(syscall.EAGAIN)))
}

// signalfd4 serves signalfd4(fd, *set, size, flags). An fd of -1 asks for a new one.
func signalfd4(t *thread, a args) int64 {
	number := int64(a.int(0))
	if number == -1 {
		number = t.installStream(&signalReader{quietAt: map[*thread]int{}}, a[3])
	}
	streamOf[*signalReader](t.process, int(number), syscall.EINVAL).wanted = get[uint64](t.process, a[1])
	signalsSent++ // one may be pending already
	changed()
	return number
}

// A signalTarget is a thread or a process.
type signalTarget interface{ signal(signalInfo) int64 }

// kill sends a signal for a call. Only the traced processes can be reached.
func (t *thread) kill(info signalInfo, targets ...signalTarget) (result int64) {
	require(uint32(info.signal) <= 64, syscall.EINVAL)
	require(len(targets) > 0, syscall.ESRCH)
	if syscall.Signal(info.signal) == syscall.SIGSTOP {
		decline("SIGSTOP", syscall.EPERM)
	}
	for _, target := range targets {
		if info.signal != 0 {
			result = target.signal(info)
		}
	}
	if t.isGone {
		runtime.Goexit()
	}
	return result
}

// threadIn returns the thread with an id, which must belong to some process unless that is 0.
func threadIn(processID, id int) signalTarget {
	target := threadWithID(id)
	require(target != nil && (processID == 0 || target.process.id == processID), syscall.ESRCH)
	return target
}

// given returns a signal with the siginfo_t at an address.
func (t *thread) given(signal int, address uint64) signalInfo {
	info := get[signalInfo](t.process, address)
	info.signal = int32(signal)
	return info
}

func init() {
	// kill(pid, signal)
	on("kill", func(t *thread, a args) int64 {
		var targets []signalTarget
		for p := range slices.Values(processes) {
			// The client is the operator, whom a signal to all spares.
			if t.selects(a.int(0))(p) && p.pid != 0 && (a.int(0) != -1 || p != t.process && p.isClient == t.isClient) {
				targets = append(targets, p)
			}
		}
		// Linux also takes the id of a thread for that of its process.
		if other := threadWithID(a.int(0)); other != nil && targets == nil {
			targets = append(targets, other.process)
		}
		return t.kill(t.sent(syscall.Signal(a.int(1)), byProcess), targets...)
	})
	// tgkill(pid, tid, signal)
	on("tgkill", func(t *thread, a args) int64 {
		return t.kill(t.sent(syscall.Signal(a.int(2)), byThread), threadIn(a.int(0), a.int(1)))
	})
	alias("tkill", "tgkill", func(a args) args { return args{0, a[0], a[1]} })
	// rt_sigqueueinfo(pid, signal, *info) and rt_tgsigqueueinfo(pid, tid, signal, *info)
	on("rt_sigqueueinfo", func(t *thread, a args) int64 { return t.kill(t.given(a.int(1), a[2]), t.processWithID(a.int(0))) })
	on("rt_tgsigqueueinfo", func(t *thread, a args) int64 { return t.kill(t.given(a.int(2), a[3]), threadIn(a.int(0), a.int(1))) })
	// pidfd_send_signal(pidfd, signal, *info, flags)
	on("pidfd_send_signal", func(t *thread, a args) int64 {
		target, info := streamOf[*processHandle](t.process, a.int(0), syscall.EBADF).target, t.sent(syscall.Signal(a.int(1)), byProcess)
		if require(slices.Contains(processes, target), syscall.ESRCH); a[2] != 0 {
			info = t.given(a.int(1), a[2])
		}
		return t.kill(info, target)
	})
	on("signalfd4", signalfd4)
	alias("signalfd", "signalfd4", func(a args) args { return args{a[0], a[1], a[2]} })
	on("rt_sigsuspend", masked(0, func(t *thread, _ args) int64 { return t.sleep(never, 0) }))
	on("rt_sigtimedwait", sigtimedwait)
}
