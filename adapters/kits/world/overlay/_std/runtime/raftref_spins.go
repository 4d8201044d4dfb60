// This file handles a goroutine that computes without passing a point.
//
// It may wait for a variable, as in `for !ready.Load() {}`. Signals sample its registers, its
// stack, and the objects that those point to. Once a sample recurs, further turns of the loop change
// nothing, so parking the goroutine there keeps the run repeatable. Package scheduler wakes it when
// others have run. Any other computation ends the process at a limit.

package runtime

import (
	"internal/abi"
	"unsafe"
)

const (
	// raftrefTick is the processor time between two ticks, in microseconds.
	raftrefTick = 10_000
	// raftrefGap is the least real time between two samples, in microseconds.
	raftrefGap = 20
	// RaftrefMayWait is printed at the limit if the goroutine may only wait for another.
	RaftrefMayWait = "raft-ref: this goroutine holds no lock\n"
)

var (
	// RaftrefSwitches counts the times that a goroutine other than the driver has begun to run.
	RaftrefSwitches uint64
	// RaftrefFirstWait has the calls of the first goroutine that was parked, as from Callers.
	RaftrefFirstWait [16]uintptr

	// raftrefSteps counts all switches and points, so that no sample recurs across one.
	raftrefSteps uint64
	raftrefSpin  struct {
		// ticks and samples count since all goroutines were last blocked.
		ticks, limit, samples int64
		// isEndless says that the running goroutine is in a loop without an exit.
		isEndless bool
		// seen has the hashes of earlier samples. The latest one has come repeats times in a row.
		seen    [64]uint64
		latest  uint64
		repeats int
		// due is the real time of the next sample.
		due    int64
		parked gQueue
	}
)

// RaftrefLimitSpin ends the process once it computes for so many nanoseconds without a break.
// A limit of 0 stops the ticks and the samples.
func RaftrefLimitSpin(limit int64) {
	var timer itimerval
	if raftrefSpin.limit = 0; limit > 0 {
		raftrefSpin.limit = limit/(1000*raftrefTick) + 1
		timer.it_interval.set_usec(raftrefTick)
		timer.it_value = timer.it_interval
	}
	setitimer(_ITIMER_VIRTUAL, &timer, nil)
}

// RaftrefWaiters returns the number of parked goroutines.
func RaftrefWaiters() int { return int(raftrefSpin.parked.size) }

// RaftrefWakeWaiters lets the parked goroutines run again.
func RaftrefWakeWaiters() {
	systemstack(func() {
		for gp := raftrefSpin.parked.pop(); gp != nil; gp = raftrefSpin.parked.pop() {
			ready(gp, 0, false)
		}
	})
}

func raftrefCountSwitch(gp *g) {
	raftrefSteps++
	if !gp.raftref.drives {
		RaftrefSwitches++
	}
}

// raftrefBeginSpin is called when the driver lets the goroutines run. Once a program is known to
// wait in a loop, its samples need not wait for a tick.
func raftrefBeginSpin() {
	if RaftrefFirstWait[0] != 0 {
		raftrefSampleLater()
	}
}

func raftrefSampleLater() {
	var timer itimerval
	// The gaps grow, so that a long computation is hardly slowed.
	gap := min((raftrefGap+raftrefSpin.samples)<<raftrefSpin.repeats, raftrefTick)
	timer.it_value.set_usec(int32(gap))
	raftrefSpin.due = nanotime1() + 1000*gap
	setitimer(_ITIMER_REAL, &timer, nil)
}

// raftrefSignal handles a signal that has interrupted gp. It returns whether the process must end.
func raftrefSignal(sig uint32, c *sigctxt, gp *g) bool {
	spin := &raftrefSpin
	if spin.limit == 0 || sig != _SIGVTALRM && sig != _SIGALRM {
		return false
	}
	if sig == _SIGVTALRM {
		if spin.ticks++; spin.isEndless || spin.ticks >= spin.limit {
			if running := gp.m.curg; !spin.isEndless && (running == nil || running.raftref.Locks == 0) {
				print(RaftrefMayWait)
			}
			return true
		}
		if spin.ticks < 2 {
			return false
		}
	}
	if raftrefDriver == 0 { // the driver itself runs
		return false
	}
	spin.samples++
	isSafe, resumeAt := isAsyncSafePoint(gp, c.sigpc(), c.sigsp(), c.siglr())
	switch {
	case !isSafe || gp.raftref.Quiet:
		spin.latest, spin.repeats = 0, 0
	case !raftrefRecurs(raftrefSample(c, gp)):
	case raftrefIsEmptyLoop(c.sigpc()) && funcname(findfunc(c.sigpc())) != "main.main":
		// Only in main does such a loop have a purpose: it keeps the program alive.
		spin.isEndless = true
		return false
	default:
		spin.samples, spin.repeats, gp.raftref.waits = 0, 0, true
		c.pushCall(abi.FuncPCABI0(asyncPreempt), resumeAt)
	}
	raftrefSampleLater()
	return false
}

// raftrefSample returns a hash of the state of the interrupted goroutine.
func raftrefSample(c *sigctxt, gp *g) uint64 {
	state := raftrefState{hash: raftrefSteps<<32 | uint64(uint32(gp.raftref.Turns))}
	state.add(uintptr(unsafe.Pointer(c.regs())), unsafe.Sizeof(*c.regs()), gp)
	if GOOS == "linux" && GOARCH == "amd64" { // the XMM registers are behind the pointer fpstate
		state.add(*(*uintptr)(add(unsafe.Pointer(c.regs()), 184))+160, 256, gp)
	}
	// All of a deep stack would take longer than a tick.
	state.add(c.sigsp(), min(gp.stack.hi-c.sigsp(), 8<<10), gp)
	// A loop may keep its progress only on the heap, as a scanner does.
	for next := 0; next < state.count; next++ {
		at := state.pointers[next]
		span := spanOfHeap(at)
		end := span.base() + (span.objIndex(at)+1)*span.elemsize
		state.add(at, min(end-at, 256), gp)
	}
	return state.hash
}

// A raftrefState is a hash of some memory, with the first pointers to the heap that were in it.
type raftrefState struct {
	hash     uint64
	pointers [64]uintptr
	count    int
}

func (s *raftrefState) add(start, size uintptr, gp *g) {
	for at := start; at+8 <= start+size; at += 8 {
		word := *(*uintptr)(unsafe.Pointer(at))
		s.hash = RaftrefNext(&s.hash) ^ uint64(word)
		// The runtime's own record of the goroutine changes with each signal.
		if s.count < len(s.pointers) && word != uintptr(unsafe.Pointer(gp)) && spanOfHeap(word) != nil {
			s.follow(word &^ 7)
		}
	}
}

func (s *raftrefState) follow(pointer uintptr) {
	for _, known := range s.pointers[:s.count] {
		if known == pointer {
			return
		}
	}
	s.pointers[s.count] = pointer
	s.count++
}

// raftrefRecurs returns whether the goroutine has come back to an earlier sample. Two equal samples in
// a row prove little, since the machine may not have run it in between. A sample that comes on time
// makes that unlikely.
func raftrefRecurs(sample uint64) bool {
	spin := &raftrefSpin
	if sample == spin.latest {
		spin.repeats++
		isPunctual := RaftrefFirstWait[0] != 0 && nanotime1() < spin.due+1000*raftrefGap
		return spin.repeats > 4 || spin.repeats > 1 && isPunctual
	}
	slot := &spin.seen[sample%uint64(len(spin.seen))]
	recurs := *slot == sample
	*slot, spin.latest, spin.repeats = sample, sample, 0
	return recurs
}

// raftrefIsEmptyLoop returns whether the code at pc is that of `for {}`: a jump back over no-ops.
func raftrefIsEmptyLoop(pc uintptr) bool {
	if GOARCH != "amd64" {
		const jumpToItself, jumpBack, noOp = 0x14000000, 0x17ffffff, 0xd503201f
		code := (*[3]uint32)(unsafe.Pointer(pc - 4))
		return code[1] == jumpToItself || code[0] == noOp && code[1] == jumpBack || code[1] == noOp && code[2] == jumpBack
	}
	const shortJump, noOp, wide = 0xeb, 0x90, 0x66
	skip := func(at uintptr) uintptr {
		for *(*byte)(unsafe.Pointer(at)) == noOp || *(*[2]byte)(unsafe.Pointer(at)) == [2]byte{wide, noOp} {
			at++
		}
		return at
	}
	jump := skip(pc)
	code := (*[2]byte)(unsafe.Pointer(jump))
	return code[0] == shortJump && skip(jump+2+uintptr(int8(code[1]))) == jump
}

// raftrefPark parks a goroutine that raftrefSignal has preempted. It does not return.
func raftrefPark(gp *g) {
	gp.raftref.waits = false
	if RaftrefFirstWait[0] == 0 {
		gcallers(gp, 0, RaftrefFirstWait[:])
	}
	casGToWaiting(gp, _Grunning, waitReasonPreempted)
	dropg()
	raftrefSpin.parked.pushBack(gp)
	schedule()
}
