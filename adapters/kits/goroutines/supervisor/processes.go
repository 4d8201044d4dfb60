// This file has threads, processes and signals. Their real ids differ between runs, so the programs see others.

package supervisor

import (
	"cmp"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
)

// A process is a traced process.
type process struct {
	// pid is its real id, and id the one that the programs see.
	pid, id  int
	isClient bool
	parent   *process
	children []*process // until it has waited for them
	members  []*thread
	// status is nil while it lives. onEnd is nil unless the supervisor has started it.
	status *syscall.WaitStatus
	onEnd  func(syscall.WaitStatus)
	// hasImage is set once prepareImage has given it its pages, and sharesMemory from a vfork up to an execve.
	hasImage, sharesMemory bool
	published              [2]int64
	counted                uint64 // the readings of the processor's counter
	readsSignals           bool
	futexWaits             []*futexWait

	dir         string
	descriptors []descriptor
	mappings    []mapping
}

// A thread is a traced thread.
type thread struct {
	*process
	tid, id int
	regs    registers
	isGone  bool
	// clearedAtExit is the address at which other threads wait for its end.
	clearedAtExit uint64
	// maskAt is the address of the signal mask that the current call waits with, or 0 for the thread's own.
	maskAt uint64
	// hasSignal is set if a signal may be pending.
	hasSignal        bool
	calls, idleCalls int
	busySince        time.Duration
	wakeup           chan struct{}
	timer            *time.Timer
	awaits           func() bool
	buffer           []byte
}

var (
	// threads has the living threads by their real ids.
	threads = map[int]*thread{}
	lastID  int
)

func newID() int {
	lastID = cmp.Or(lastID, 1000+rand.IntN(20_000)) + 1 // programs seed their timeouts by their id
	return lastID
}

// newProcess returns a process without threads. It is a copy of its parent, if it has one.
func newProcess(parent *process) *process {
	p := &process{id: newID(), parent: parent}
	if parent != nil {
		p.isClient, p.hasImage, p.dir, p.mappings = parent.isClient, true, parent.dir, slices.Clone(parent.mappings)
		for number, each := range parent.descriptors {
			if each.file != nil {
				p.install(each.file, number, each.closesOnExec)
			}
		}
		parent.children = append(parent.children, p)
	}
	return p
}

func (p *process) newThread(tid, id int) *thread {
	t := &thread{process: p, tid: tid, id: id, wakeup: make(chan struct{}, 1)}
	t.timer = time.AfterFunc(never, t.wake)
	t.timer.Stop()
	threads[tid], p.members = t, append(p.members, t)
	return t
}

func clone(t *thread, a args) int64 {
	flags, parentsCopy, childsCopy := a[0], a[2], a[3]
	if !t.resume(syscall.PTRACE_SYSCALL) {
		return byKernel // it has failed, or is made again after a signal
	}
	tid := t.newChild()
	var child *thread
	if flags&syscall.CLONE_THREAD != 0 {
		child = t.newThread(tid, newID())
	} else {
		p := newProcess(t.process)
		p.pid, p.sharesMemory = tid, flags&syscall.CLONE_VFORK != 0
		child = p.newThread(p.pid, p.id)
	}
	child.awaitStop()
	child.clearedAtExit = when(flags&syscall.CLONE_CHILD_CLEARTID != 0, childsCopy)
	put(child.process, when(flags&syscall.CLONE_CHILD_SETTID != 0, childsCopy), int32(child.id))
	put(t.process, when(flags&syscall.CLONE_PARENT_SETTID != 0, parentsCopy), int32(child.id))
	go child.run()
	for flags&syscall.CLONE_VFORK != 0 && t.await(never, func() bool { return !child.sharesMemory }) != 0 {
		t.hasSignal = false // a signal waits for the end of the call
	}
	t.resume(syscall.PTRACE_SYSCALL)
	return int64(child.id)
}

func execve(t *thread, a args) int64 {
	if len(t.members) > 1 {
		t.refuse(" while other threads run")
	}
	if name := t.text(a[0]); !strings.HasPrefix(name, "/") { // the real working directory has never changed
		t.poke(scratch, []byte(t.dir+"/"+name+"\x00"))
		t.regs.rdi = scratch
		t.setRegisters(&t.regs)
	}
	if !t.resume(syscall.PTRACE_SYSCALL) {
		return int64(t.regs.rax)
	}
	t.hasImage, t.sharesMemory = false, false
	t.resume(syscall.PTRACE_SYSCALL)
	t.prepareImage()
	for number, each := range t.descriptors {
		if each.closesOnExec {
			t.closeDescriptor(number)
		}
	}
	changed()
	return byKernel
}

// exit ends a thread. The kernel would not report the end of a first thread before that of the others.
func exit(t *thread, a args) int64 {
	if t.tid != t.pid || len(t.members) == 1 {
		return byKernel
	}
	put(t.process, t.clearedAtExit, int32(0))
	t.wakeFutex(t.clearedAtExit, 1, anyBit)
	for t.await(never, func() bool { return len(t.members) == 1 }) != 0 {
		t.hasSignal = false
	}
	return byKernel
}

// ended takes the end of a thread. Unless it has called exit, its whole process ends.
func (t *thread) ended(status syscall.WaitStatus) {
	if !status.Signaled() && t.regs.call == numberOf("exit") && len(t.members) > 1 {
		t.members = slices.DeleteFunc(t.members, func(other *thread) bool { return other == t })
		t.isGone = true
		delete(threads, t.tid)
		t.wakeFutex(t.clearedAtExit, 1, anyBit)
		changed()
		return
	}
	t.process.end(status)
}

// end kills a process, and tells its parent.
func (p *process) end(status syscall.WaitStatus) {
	if p.onEnd != nil {
		p.onEnd(status)
	}
	if threads[p.pid] != nil && len(p.members) > 1 || status.Signal() == syscall.SIGKILL {
		raw(syscall.SYS_KILL, uintptr(p.pid), uintptr(syscall.SIGKILL))
	}
	for _, t := range slices.Backward(p.members) {
		for raw(syscall.SYS_WAIT4, uintptr(t.tid), 0, syscall.WALL) == failure(syscall.EINTR) {
		}
		t.isGone = true
		delete(threads, t.tid)
		t.wake()
	}
	p.status, p.members, p.sharesMemory = &status, nil, false
	for number := range p.descriptors {
		p.closeDescriptor(number)
	}
	p.parent.notify()
	changed()
}

// awaitChild returns a child that has ended, or else the result of the call. Any negative id means all.
func (t *thread) awaitChild(id int, options uint64) (child *process, result int64) {
	isMeant := func(p *process) bool { return id <= 0 || p.id == id }
	require(slices.ContainsFunc(t.children, isMeant), syscall.ECHILD)
	index := -1
	switch t.await(when(options&syscall.WNOHANG == 0, never), func() bool {
		index = slices.IndexFunc(t.children, func(p *process) bool { return isMeant(p) && p.status != nil })
		return index >= 0
	}) {
	case syscall.ETIMEDOUT:
		return nil, 0
	case syscall.EINTR:
		return nil, t.restartOrFail()
	}
	if child = t.children[index]; options&syscall.WNOWAIT == 0 {
		t.children = slices.Delete(t.children, index, index+1)
	}
	return child, 0
}

func wait4(t *thread, a args) int64 {
	child, result := t.awaitChild(a.int(0), a[2])
	if child == nil {
		return result
	}
	put(t.process, a[1], *child.status)
	put(t.process, a[3], syscall.Rusage{})
	return int64(child.id)
}

func waitid(t *thread, a args) int64 {
	const byID, hasExited, isKilled = 1, 1, 2
	var info struct{ signal, _, code, _, id, _, status int32 }
	child, result := t.awaitChild(when(a.int(0) == byID, a.int(1)), a[3])
	if child != nil {
		info.signal, info.code, info.id, info.status = int32(syscall.SIGCHLD), hasExited, int32(child.id), int32(child.status.ExitStatus())
		if child.status.Signaled() {
			info.code, info.status = isKilled, int32(child.status.Signal())
		}
	}
	put(t.process, a[2], info)
	return result
}

// notify lets the threads of a process look for a new signal.
func (p *process) notify() {
	if p.readsSignals {
		unsupported("a signal arrives at a program that has called signalfd, which is not modelled", "use a signal handler")
	}
	for _, t := range p.members {
		t.hasSignal = true
		t.wake()
	}
}

// signals returns the union of some sets in the thread's status; see proc_pid_status(5).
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

// pending returns the pending signals that the thread neither ignores nor blocks.
func (t *thread) pending() uint64 {
	const ignoredByDefault = 1<<(syscall.SIGCHLD-1) | 1<<(syscall.SIGURG-1) | 1<<(syscall.SIGWINCH-1) | 1<<(syscall.SIGCONT-1)
	blocked := t.signals("SigBlk")
	if t.maskAt != 0 {
		blocked = get[uint64](t.process, t.maskAt)
	}
	return t.signals("SigPnd", "ShdPnd") &^ blocked &^ t.signals("SigIgn") &^ (ignoredByDefault &^ t.signals("SigCgt"))
}

func (t *thread) isInterrupted() bool {
	t.hasSignal = t.hasSignal && t.pending() != 0
	return t.hasSignal
}

// restartOrFail returns the result of a call that a signal interrupts, as that signal's handler asks; see signal(7).
func (t *thread) restartOrFail() int64 {
	t.inject("rt_sigaction", uint64(bits.TrailingZeros64(t.pending())+1), 0, scratch, 8)
	require(get[signalAction](t.process, scratch).flags&restartsCalls != 0, syscall.EINTR)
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

// signal sends a signal to the thread or the process with an id. Only the traced ones can be reached.
func (t *thread) signal(id int, signal syscall.Signal, isForThread bool) int64 {
	var target *thread
	for _, other := range threads {
		if other.id == id {
			target = other
		}
	}
	require(target != nil, syscall.ESRCH)
	switch {
	case signal == syscall.SIGSTOP:
		t.refuse(" with SIGSTOP")
	case signal == syscall.SIGKILL:
		if target.process.end(syscall.WaitStatus(signal)); t.isGone {
			runtime.Goexit()
		}
		return 0
	case isForThread, signal > 0 && target.signals("SigBlk")>>(signal-1)&1 == 0: // Linux prefers the first thread
		target.hasSignal = true
		target.wake()
		return raw(syscall.SYS_TGKILL, uintptr(target.pid), uintptr(target.tid), uintptr(signal))
	}
	target.notify()
	return raw(syscall.SYS_KILL, uintptr(target.pid), uintptr(signal))
}

func init() {
	on("clone", clone)
	alias("fork", "clone", func(args) args { return args{} })
	alias("vfork", "clone", func(args) args { return args{syscall.CLONE_VFORK} })
	on("execve", execve)
	on("exit", exit)
	on("exit_group", returns(byKernel))
	on("wait4", wait4)
	on("waitid", waitid)
	on("getpid getpgrp getpgid getsid setsid", func(t *thread, _ args) int64 { return int64(t.process.id) })
	on("gettid", func(t *thread, _ args) int64 { return int64(t.id) })
	on("getppid", func(t *thread, _ args) int64 {
		if t.parent == nil {
			return 2 // an orphan would have 1
		}
		return int64(t.parent.id)
	})
	on("set_tid_address", func(t *thread, a args) int64 {
		t.clearedAtExit = a[0]
		t.inject("set_tid_address", a[0])
		return int64(t.id)
	})
	on("kill", func(t *thread, a args) int64 {
		return t.signal(max(a.int(0), -a.int(0)), syscall.Signal(a.int(1)), false)
	})
	on("tkill", func(t *thread, a args) int64 { return t.signal(a.int(0), syscall.Signal(a.int(1)), true) })
	alias("tgkill", "tkill", func(a args) args { return args{a[1], a[2]} })
	on("signalfd4", func(t *thread, a args) int64 {
		t.readsSignals = true
		return t.installStream(&silence{}, a[3])
	})
	on("rt_sigsuspend", masked(0, func(t *thread, _ args) int64 { return t.sleep(never, 0) }))
	on("rt_sigtimedwait", func(t *thread, a args) int64 {
		wanted := get[uint64](t.process, a[0])
		errno := t.block(t.deadlineAt(a[2], relative), func() bool { return t.signals("SigPnd", "ShdPnd")&wanted != 0 })
		require(errno != syscall.ETIMEDOUT, syscall.EAGAIN)
		require(errno == 0, errno)
		return byKernel // which no longer blocks
	})
}
