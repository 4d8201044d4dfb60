// This file tracks the threads and child processes of the traced programs, and serves clone, execve,
// exit and wait. The kernel really creates and ends them. But their real ids differ between runs, so
// the programs see others: pid and tid are the real ones, and id is the simulated one.

package supervisor

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"syscall"
	"time"

	"raftref/goroutines/wall"
)

// A process is a traced process.
type process struct {
	// pid is its real id, and id the one that the programs see.
	pid, id  int
	isClient bool
	parent   *process
	children []*process // until it has waited for them
	members  []*thread
	handles  []*file // its pidfds
	// status is nil while it lives. onEnd is nil unless the supervisor has started it.
	status *syscall.WaitStatus
	onEnd  func(syscall.WaitStatus)
	// hasImage is set once prepareImage has given it its pages, and sharesMemory from a vfork up to an execve.
	hasImage, sharesMemory bool
	// published has the two clocks as they were last written into its memory; see publishTime.
	published  [2]int64
	counted    uint64        // the readings of the processor's counter
	spent      time.Duration // on the processor
	futexWaits []*futexWaiter
	// alarm is the timer of setitimer(2), and signalTimers has those of timer_create(2) by their ids.
	alarm        *timer
	signalTimers []*signalTimer

	inherited
	descriptors []descriptor
	mappings    []mapping
}

// inherited has the settings that a child gets from its parent.
type inherited struct {
	dir                      string
	umask                    uint64
	group, session, niceness int
	// mostDescriptors is RLIMIT_NOFILE, once a program has set it. The real machine's limit would differ between users.
	mostDescriptors int
}

// A thread is a traced thread.
type thread struct {
	*process
	tid, id int
	regs    registers
	// isLeaving is set while a first thread that has exited waits for the others.
	isGone, isLeaving bool
	spent             time.Duration
	// clearedAtExit is the address at which other threads wait for its end.
	clearedAtExit uint64
	// maskAt is the address of the signal mask that the current call waits with, or 0 for the thread's own.
	maskAt uint64
	// hasSignal is set if a signal may be pending.
	hasSignal bool
	// calls counts all its calls, and idleCalls those in a row that look like a busy loop.
	// busySince is the time at which serve last checked that the clock moves.
	calls, idleCalls int
	busySince        time.Duration
	// sleeps counts its sleeps in a row, and lastSleep is the value of calls at the latest.
	sleeps, lastSleep int
	// wakeup and timer end a wait, and awaits is the condition of that wait; see waiting.go.
	wakeup chan struct{}
	timer  *time.Timer
	awaits func() bool
	// isBlocked is set during a wait, and calledAt is the time at which its call began.
	isBlocked bool
	calledAt  time.Duration

	buffer []byte
	lastWords
}

var (
	// threads has the living threads by their real ids.
	threads = map[int]*thread{}
	// processes has the living processes, and those for which their parents have yet to wait.
	processes []*process
	lastID    int
)

func newID() int {
	lastID = cmp.Or(lastID, 1000+rand.IntN(20_000)) + 1 // programs seed their timeouts by their id
	return lastID
}

// newProcess returns a process without threads. It is a copy of its parent, if it has one.
func newProcess(parent *process) *process {
	p := &process{id: newID(), parent: parent}
	p.inherited, processes = inherited{umask: 0o022, group: p.id, session: p.id, mostDescriptors: 1 << 16}, append(processes, p)
	if parent != nil {
		p.isClient, p.hasImage, p.inherited = parent.isClient, true, parent.inherited
		p.descriptors, p.mappings = slices.Clone(parent.descriptors), slices.Clone(parent.mappings)
		for _, each := range p.descriptors {
			if each.file != nil {
				each.users++
			}
		}
		for _, each := range p.mappings {
			each.file.users++
		}
		parent.children = append(parent.children, p)
	}
	return p
}

// processWithID returns the process with an id, or the caller's for 0.
func (t *thread) processWithID(id int) *process {
	index := slices.IndexFunc(processes, func(p *process) bool { return p.id == cmp.Or(id, t.process.id) && p.pid != 0 })
	require(index >= 0, syscall.ESRCH)
	return processes[index]
}

// threadWithID returns the living thread with an id, or nil.
func threadWithID(id int) *thread {
	for _, t := range threads {
		if t.id == id {
			return t
		}
	}
	return nil
}

func (p *process) newThread(tid, id int) *thread {
	t := &thread{process: p, tid: tid, id: id, wakeup: make(chan struct{}, 1)}
	t.timer = time.AfterFunc(never, t.wake)
	t.timer.Stop()
	threads[tid], p.members = t, append(p.members, t)
	return t
}

const (
	threadFlags = syscall.CLONE_THREAD | syscall.CLONE_VM | syscall.CLONE_SIGHAND | syscall.CLONE_FS | syscall.CLONE_FILES
	wantsPidfd  = 0x1000
)

// cloneArguments is the start of a struct clone_args.
type cloneArguments struct{ flags, pidfd, childsCopy, parentsCopy, signal, stack, stackSize, storage uint64 }

// clone3 serves clone3(*arguments, size).
func clone3(t *thread, a args) int64 {
	const clearsHandlers = 1 << 32
	given := get[cloneArguments](t.process, a[0])
	if others := given.flags &^ (cloneFlags&^wantsPidfd | clearsHandlers); others != 0 {
		decline(fmt.Sprintf("%#x", others), syscall.ENOSYS)
	}
	return t.clone(given.flags, given.parentsCopy, given.childsCopy)
}

// clone serves clone(flags, stack, *parentsCopy, *childsCopy, storage). The copies get the child's
// id.
func clone(t *thread, a args) int64 {
	if a[0]&wantsPidfd != 0 { // the process has no real descriptors
		t.regs.rdi &^= wantsPidfd
		t.setRegisters(&t.regs)
	}
	return t.clone(a[0], a[2], a[3])
}

// clone lets the kernel make the thread's call, which starts a thread or a process.
func (t *thread) clone(flags, parentsCopy, childsCopy uint64) int64 {
	if shared := flags & threadFlags; shared != threadFlags && shared&^syscall.CLONE_VM != 0 { // neither of the two
		decline(fmt.Sprintf("%#x", shared), syscall.EINVAL)
	}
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
	// The kernel has stored real ids, which are now replaced by the simulated one.
	child.clearedAtExit = when(flags&syscall.CLONE_CHILD_CLEARTID != 0, childsCopy)
	put(child.process, when(flags&syscall.CLONE_CHILD_SETTID != 0, childsCopy), int32(child.id))
	put(t.process, when(flags&syscall.CLONE_PARENT_SETTID != 0, parentsCopy), int32(child.id))
	if flags&wantsPidfd != 0 {
		put(t.process, parentsCopy, int32(t.installHandle(child.process, 0)))
	}
	go child.run()
	for flags&syscall.CLONE_VFORK != 0 && t.await(never, func() bool { return !child.sharesMemory }) != 0 {
		t.hasSignal = false // a signal waits for the end of the call
	}
	t.resume(syscall.PTRACE_SYSCALL)
	return int64(child.id)
}

// execve serves execve(*path, *arguments, *variables).
func execve(t *thread, a args) int64 {
	if len(t.members) > 1 {
		decline("while other threads run", syscall.ENOSYS)
	}
	name := t.locate(workingDir, t.text(a[0])) // the real working directory has never changed
	var real syscall.Stat_t
	wall.Directly(func() { syscall.Stat(name, &real) })
	// The kernel would load the real file, and not the server's private copy.
	if own := t.statusOf(name, 0); idOf(own) != idOf(real) && own.Mode&syscall.S_IFMT == syscall.S_IFREG {
		decline("of a file that was written in the run", syscall.EACCES)
	}
	if !path.IsAbs(t.text(a[0])) {
		t.poke(scratch, []byte(name+"\x00"))
		t.regs.rdi = scratch
		t.setRegisters(&t.regs)
	}
	// Without the event for a new program, the call has failed.
	if !t.resume(syscall.PTRACE_SYSCALL) {
		return int64(t.regs.rax)
	}
	t.hasImage, t.sharesMemory = false, false
	t.resume(syscall.PTRACE_SYSCALL)
	t.prepareImage()
	t.dropMappings(func(mapping) bool { return true })
	t.deleteTimers()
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
	if t.releaseRobustLocks(); t.tid != t.pid || len(t.members) == 1 {
		return byKernel
	}
	// So the first thread only seems to exit, and stays stopped until it is the last.
	t.isLeaving = true
	put(t.process, t.clearedAtExit, int32(0))
	t.wakeOwn(t.clearedAtExit, 1, anyBit)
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
		t.wakeOwn(t.clearedAtExit, 1, anyBit)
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
	endedIDs[p.pid] = p.id
	p.dropMappings(func(mapping) bool { return true })
	p.deleteTimers()
	if p.alarm != nil {
		p.alarm.set(never)
	}
	for _, child := range p.children { // which may have asked for a signal
		child.notify()
	}
	// No zombie stays if the parent has ended, or ignores SIGCHLD.
	if parent := p.parent; parent.status != nil || parent.members[0].signals("SigIgn")&bit(syscall.SIGCHLD) != 0 {
		p.reap()
	}
	p.parent.notify()
	for _, each := range p.handles {
		each.edges++
	}
	changed()
}

// reap forgets a process that has ended.
func (p *process) reap() {
	isOwn := func(other *process) bool { return other == p }
	processes, p.parent.children = slices.DeleteFunc(processes, isOwn), slices.DeleteFunc(p.parent.children, isOwn)
}

// beforeEnd is called before all threads of a process end. The end of a server or of the client ends the life.
func (p *process) beforeEnd() {
	if p.onEnd == nil {
		for _, t := range p.members {
			t.releaseRobustLocks()
		}
	}
}

// A processHandle is the stream of a pidfd; see pidfd_open(2).
type processHandle struct {
	silence
	target *process
}

func (h *processHandle) events() uint32 { return when(h.target.status != nil, pollIn) }

func (p *process) installHandle(target *process, flags uint64) int64 {
	number := p.installStream(&processHandle{target: target}, flags|syscall.O_CLOEXEC)
	target.handles = append(target.handles, p.file(int(number)))
	return number
}

// selects returns the test for the processes that an id means in kill(2) and wait4(2).
// -1 means all, 0 the caller's group, and any other negative number the group with that id.
func (t *thread) selects(id int) func(*process) bool {
	return func(p *process) bool { return id == -1 || id == p.id || cmp.Or(-id, t.group) == p.group }
}

// awaitChild returns a child that has ended, or else the result of the call.
func (t *thread) awaitChild(isMeant func(*process) bool, options uint64) (child *process, result int64) {
	const leavesNoZombies = 2 // SA_NOCLDWAIT
	isReaped := slices.ContainsFunc(t.children, isMeant) && t.action(syscall.SIGCHLD).flags&leavesNoZombies != 0
	errno := t.await(when(options&syscall.WNOHANG == 0, never), func() bool {
		child = nil
		isWaiting := false
		for _, p := range t.children {
			if isMeant(p) && p.status == nil {
				isWaiting = true
			} else if isMeant(p) && !isReaped {
				child = cmp.Or(child, p)
			}
		}
		return child != nil || !isWaiting
	})
	switch errno {
	case syscall.ETIMEDOUT:
		return nil, 0
	case syscall.EINTR:
		return nil, t.restartOrFail()
	}
	if require(child != nil, syscall.ECHILD); options&syscall.WNOWAIT == 0 {
		child.reap()
	}
	return child, 0
}

// wait4 serves wait4(pid, *status, options, *usage).
func wait4(t *thread, a args) int64 {
	child, result := t.awaitChild(t.selects(a.int(0)), a[2])
	if child == nil {
		return result
	}
	put(t.process, a[1], *child.status)
	put(t.process, a[3], syscall.Rusage{})
	return int64(child.id)
}

// waitid serves waitid(kindOfID, id, *info, options, *usage).
func waitid(t *thread, a args) int64 {
	const ofAll, byID, byGroup, byHandle, hasExited, isKilled = 0, 1, 2, 3, 1, 2
	id := a.int(1)
	switch a.int(0) {
	case ofAll:
		id = -1
	case byGroup:
		id = -id
	case byHandle:
		id = streamOf[*processHandle](t.process, id, syscall.EBADF).target.id
	}
	var info struct{ signal, _, code, _, id, user, status int32 }
	child, result := t.awaitChild(t.selects(id), a[3])
	if child != nil {
		info.signal, info.code, info.id, info.status = int32(syscall.SIGCHLD), hasExited, int32(child.id), int32(child.status.ExitStatus())
		if info.user = int32(syscall.Getuid()); child.status.Signaled() {
			info.code, info.status = isKilled, int32(child.status.Signal())
		}
	}
	put(t.process, a[2], info)
	put(t.process, a[4], syscall.Rusage{})
	return result
}

func init() {
	on("clone", clone)
	on("clone3", clone3)
	alias("fork", "clone", func(args) args { return args{} })
	alias("vfork", "clone", func(args) args { return args{syscall.CLONE_VFORK} })
	on("execve", execve)
	on("exit", exit)
	on("exit_group", func(t *thread, _ args) int64 {
		t.beforeEnd()
		return byKernel
	})
	on("wait4", wait4)
	on("waitid", waitid)
	// pidfd_open(pid, flags)
	on("pidfd_open", func(t *thread, a args) int64 {
		require(a.int(0) > 0, syscall.EINVAL)
		return t.installHandle(t.processWithID(a.int(0)), a[1])
	})
	on("set_tid_address", func(t *thread, a args) int64 {
		t.clearedAtExit = a[0]
		t.inject("set_tid_address", a[0])
		return int64(t.id)
	})
}
