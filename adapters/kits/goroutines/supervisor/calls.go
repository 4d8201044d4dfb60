// This file serves a thread's system calls by a table of handlers.

package supervisor

import (
	"fmt"
	"math"
	"os"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"raftref/goroutines/scheduler"
)

// harmless are the calls that concern only the caller's own memory, signal handlers and limits, and never block.
// They do not stop a thread. Nor does an mmap without a file.
const harmless = `rt_sigprocmask mprotect madvise munmap brk rt_sigaction rt_sigreturn rt_sigpending sigaltstack arch_prctl
	set_robust_list mincore getuid geteuid getgid getegid getgroups getresuid getresgid getrlimit setrlimit clock_getres
	sched_get_priority_max sched_get_priority_min pkey_alloc pkey_free pkey_mprotect get_mempolicy`

// optional are the calls that the C library and the usual runtimes try by themselves, and can do without.
const optional = "rseq clone3 statx faccessat2 fchmodat2 epoll_pwait2 membarrier"

// A handler returns the result of a call, in which an error is negative. It may also panic with the error.
type handler func(t *thread, a args) int64

const (
	// byKernel is the result of a handler that leaves the thread as it is, so that the kernel makes the call.
	byKernel = math.MinInt64 + iota
	// restart lets a signal handler run, after which the thread makes the call again, as with SA_RESTART.
	restart
)

const (
	// stepsOfCall is the cost of a stop, as a number of steps of a goroutine.
	stepsOfCall = 16
	// callsInMillisecond is the pace of a thread that never blocks.
	callsInMillisecond = 1024
)

var (
	handlers = make([]handler, len(names))
	// logsCalls adds each call to the servers' output, for work on the supervisor.
	logsCalls = os.Getenv("RAFT_REF_LOG_CALLS") != ""
)

// on sets the handler of some calls.
func on(list string, serve handler) {
	for name := range strings.FieldsSeq(list) {
		handlers[numberOf(name)] = serve
	}
}

// alias serves a call as another, more general one, for which it computes the arguments.
func alias(name, general string, convert func(a args) args) {
	number := numberOf(general)
	on(name, func(t *thread, a args) int64 { return handlers[number](t, convert(a)) })
}

func returns(result int64) handler { return func(*thread, args) int64 { return result } }

// run serves the thread until it ends.
func (t *thread) run() {
	for {
		t.resume(syscall.PTRACE_CONT)
		scheduler.AddSteps(stepsOfCall)
		a, number := t.regs.args(), t.regs.call
		result := t.attempt(func() int64 { return t.serve(number, a) })
		if logsCalls {
			fmt.Printf("thread %d: %s%x = %d\n", t.id, names[number], a, result)
		}
		if !t.isClient {
			declined.note(number, result)
		}
		t.finish(result, number, a)
	}
}

// A declinedCall is the server's last call that has failed as unsupported. Most programs then fall back on another call.
type declinedCall struct {
	name       string
	callsSince int
}

var declined declinedCall

func (d *declinedCall) note(number uint64, result int64) {
	d.callsSince++
	isDeclined := result == failure(syscall.ENOSYS) || result == failure(syscall.EOPNOTSUPP)
	if isDeclined && number < uint64(len(names)) && !slices.Contains(strings.Fields(optional), names[number]) {
		*d = declinedCall{name: names[number]}
	}
}

// explains reports whether the server has probably ended for lack of the call, given its last words.
func (d *declinedCall) explains(lastWords string) bool {
	const callsToExit = 4
	return d.name != "" && (d.callsSince <= callsToExit || unsupportedError.MatchString(lastWords))
}

// finish gives the thread the result of its call.
func (t *thread) finish(result int64, number uint64, a args) {
	switch result {
	case byKernel:
		return
	case restart:
		t.regs.rip -= uint64(len(systemCall))
		result = int64(number)
	}
	t.regs.load(uint64(result), a[:]...)
	t.setRegisters(&t.regs)
}

// attempt returns the result of a handler, or the error with which it panics.
func (t *thread) attempt(serve func() int64) (result int64) {
	defer func() {
		switch problem := recover().(type) {
		case nil:
		case syscall.Errno:
			result = failure(problem)
		default:
			unsupported(fmt.Sprintf("the supervisor has failed at %s (%v)", names[t.regs.call], problem), "please report that")
		}
	}()
	return serve()
}

func (t *thread) serve(number uint64, a args) int64 {
	if number >= uint64(len(names)) || names[number] == "" {
		return failure(syscall.ENOSYS) // as on a kernel that is older than the call
	}
	if handlers[number] == nil {
		t.refuse("")
	}
	if t.calls++; t.calls%64 == 0 { // the thread may be waiting for another
		runtime.Gosched()
	}
	if t.calls%callsInMillisecond == 0 { // or an endless loop of calls would stop the clock
		if t.busySince == scheduler.Now() {
			time.Sleep(time.Millisecond)
		}
		t.busySince = scheduler.Now()
	}
	return handlers[number](t, a)
}

// refuse ends the run without a verdict, since the current call is not modelled, or not with such a detail.
func (t *thread) refuse(detail string) {
	unsupported(fmt.Sprintf("%s makes the system call %s%s, which is not modelled", t.name(), names[t.regs.call], detail),
		"switch off the feature that needs it, or use a kit")
}

// pause lets a fault delay a thread of the server.
func (t *thread) pause() {
	if !t.isClient {
		scheduler.Pause()
	}
}

func init() {
	// An older kernel lacks these calls, so programs fall back on others.
	on(optional+` openat2 io_uring_setup pidfd_open copy_file_range splice
		userfaultfd perf_event_open bpf io_pgetevents futex_waitv cachestat mbind set_mempolicy`, returns(failure(syscall.ENOSYS)))
	// These only tune, or arrange processes that no terminal controls.
	on(`sched_setaffinity sched_setscheduler sched_setparam sched_getscheduler setpriority ioprio_set ioprio_get fadvise64
		readahead sync_file_range mlock mlock2 munlock mlockall munlockall setpgid`, returns(0))
	const usualPriority = 20
	on("getpriority", returns(usualPriority))
	on("getrandom", func(t *thread, a args) int64 { return t.fillRandomly(a[0], a[1]) })
	on("prlimit64", func(t *thread, a args) int64 {
		require(a.int(0) == 0 || a.int(0) == t.process.id, syscall.EPERM)
		return t.inject("prlimit64", 0, a[1], a[2], a[3])
	})
	on("prctl", func(t *thread, a args) int64 {
		switch a.int(0) {
		case syscall.PR_SET_DUMPABLE, syscall.PR_SET_TSC: // which would hide the memory, or show the real clock
			return 0
		case syscall.PR_SET_SECCOMP:
			t.refuse(" to install a filter")
		}
		return byKernel
	})
}
