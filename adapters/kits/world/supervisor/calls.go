// This file is the main loop for each thread of a traced program. The thread stops at a system call
// (tracing.go), serve finds the handler for its number, and finish puts the result into its registers.
// The other files register their handlers by on, in their init functions.

package supervisor

import (
	"fmt"
	"math"
	"os"
	"runtime"
	"strings"
	"syscall"
	"time"

	"raftref/goroutines/scheduler"
)

// A handler returns the result of a call, in which an error is negative. It may also panic with the error, or decline.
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
	// limits has the table's entry for each call.
	limits = func() map[string][]limit {
		byName := map[string][]limit{}
		for list, entry := range table {
			for name := range strings.FieldsSeq(list) {
				byName[name] = entry
			}
		}
		return byName
	}()
	// logsCalls adds each call to the servers' output, for work on the supervisor.
	logsCalls = os.Getenv("RAFT_REF_LOG_CALLS") != ""
)

// on sets the handler of some calls. It gets only the arguments that the table allows.
func on(list string, serve handler) {
	for name := range strings.FieldsSeq(list) {
		own, isDeclared := limits[name]
		if !isDeclared {
			panic("the table lacks " + name)
		}
		handlers[numberOf(name)] = func(t *thread, a args) int64 {
			for _, each := range own {
				each.check(a)
			}
			return serve(t, a)
		}
	}
}

// alias serves a call as another, more general one, for which it computes the arguments.
func alias(name, general string, convert func(a args) args) {
	number := numberOf(general)
	handlers[numberOf(name)] = func(t *thread, a args) int64 { return handlers[number](t, convert(a)) }
}

func returns(result int64) handler { return func(*thread, args) int64 { return result } }

// run serves the thread until it ends.
func (t *thread) run() {
	for {
		t.resume(syscall.PTRACE_CONT)
		scheduler.AddSteps(stepsOfCall)
		a, number := t.regs.args(), t.regs.call
		t.calledAt = scheduler.Now()
		result := t.attempt(func() int64 { return t.serve(number, a) })
		t.seeResult(result)
		t.reportFailure(result, number, a)
		if logsCalls {
			fmt.Printf("thread %d: %s%x = %d\n", t.id, nameOf(number), a, result)
		}
		t.finish(result, number, a)
	}
}

// finish gives the thread the result of its call.
func (t *thread) finish(result int64, number uint64, a args) {
	switch result {
	case byKernel:
		return
	case restart:
		// Back at the instruction syscall, and with the call's number in rax, the thread repeats
		// it.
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
		case declination:
			result = t.decline(problem)
		default:
			unsupported(fmt.Sprintf("the supervisor has failed at %s (%v)", nameOf(t.regs.call), problem), "please report that")
		}
	}()
	return serve()
}

// serve lets a little virtual time pass for a call, and then runs its handler or declines it.
func (t *thread) serve(number uint64, a args) int64 {
	t.spend(time.Millisecond / callsInMillisecond)
	if t.calls++; t.calls%64 == 0 { // the thread may be waiting for another
		runtime.Gosched()
	}
	if t.calls%callsInMillisecond == 0 { // or an endless loop of calls would stop the clock
		// The clock has not moved during the last callsInMillisecond calls.
		if t.busySince == scheduler.Now() {
			time.Sleep(time.Millisecond)
		}
		t.busySince = scheduler.Now()
	}
	if name := nameOf(number); name == unknownCall {
		decline(fmt.Sprint(int64(number)), syscall.ENOSYS)
	} else if handlers[number] == nil {
		decline("", errorFor(name))
	}
	return handlers[number](t, a)
}

// pause lets a fault delay a thread of the server.
func (t *thread) pause() {
	if !t.isClient {
		scheduler.Pause()
	}
}

// Calls that change only a program's speed, such as mlock, succeed without an effect.
func init() { on(tuning, returns(0)) }
