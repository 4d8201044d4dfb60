// This file simulates futex(2), on which the mutexes and condition variables of a traced program wait.
// The kernel cannot do that: timeouts are in virtual time, and the supervisor must know when all
// threads are blocked. A futex may also hold a thread's id, and the programs see other ids than the
// kernel.

package supervisor

import (
	"math"
	"slices"
	"syscall"
	"time"
	"unsafe"
)

const (
	futexWait, futexWake, futexRequeue, futexCompareAndRequeue = 0, 1, 3, 4
	futexLock, futexUnlock, futexTryLock, futexLockByClock     = 6, 7, 8, 13
	futexWaitForBits, futexWakeBits                            = 9, 10
	futexOperation, futexIsPrivate, futexByRealTime            = 127, 128, 256

	anyBit = ^uint32(0)
	// The word of a robust lock, or of one with priority inheritance, has its owner's id and two flags.
	ownerID, ownerHasDied, hasWaiters uint32 = 1<<30 - 1, 1 << 30, 1 << 31
)

// A futexWaiter is a thread that waits at an address.
type futexWaiter struct {
	*thread
	address uint64
	bits    uint32
	// mayBeShared is set unless it has promised that only its own process wakes it.
	mayBeShared, isWoken bool
}

// wakeOwn wakes some of the process's threads that wait at an address, and returns their number.
func (p *process) wakeOwn(address uint64, most int, bits uint32) (count int64) {
	for _, waiter := range p.futexWaits {
		if waiter.address == address && count < int64(uint32(most)) && waiter.wakeBy(bits) {
			count++
		}
	}
	return count
}

// wakeBy wakes the waiter if it still waits for one of some bits, and reports whether it did.
func (w *futexWaiter) wakeBy(bits uint32) bool {
	if w.bits&bits == 0 || w.isWoken {
		return false
	}
	w.isWoken = true
	w.wake()
	return true
}

// placeOf returns the inode and the offset of an address in shared memory, or zeros.
func (p *process) placeOf(address uint64) [2]uint64 {
	for _, r := range p.sharedRegions() {
		if r.from <= address && address < r.to {
			return [2]uint64{r.inode, r.offset + address - r.from}
		}
	}
	return [2]uint64{}
}

// wakeShared is wakeOwn for the threads of all processes that share the memory, at whatever address.
func (p *process) wakeShared(address uint64, most int, bits uint32) int64 {
	count := p.wakeOwn(address, most, bits)
	for _, other := range processes {
		for _, waiter := range other.futexWaits {
			// Skip private waiters, those that wakeOwn has handled, and those at another offset in
			// their page, which cannot be the same word. That saves most of the costly calls of
			// placeOf.
			if !waiter.mayBeShared || other == p && waiter.address == address || waiter.address%page != address%page || count >= int64(uint32(most)) {
				continue
			}
			if place := p.placeOf(address); place != [2]uint64{} && place == other.placeOf(waiter.address) && waiter.wakeBy(bits) {
				count++
			}
		}
	}
	return count
}

// awaitWake blocks until the futex is woken, and returns 0, ETIMEDOUT or EINTR.
func (t *thread) awaitWake(address uint64, bits uint32, mayBeShared bool, deadline time.Duration) syscall.Errno {
	own := &futexWaiter{thread: t, address: address, bits: bits, mayBeShared: mayBeShared}
	t.futexWaits = append(t.futexWaits, own)
	errno := t.block(deadline, func() bool { return own.isWoken })
	t.futexWaits = slices.DeleteFunc(t.futexWaits, func(other *futexWaiter) bool { return other == own })
	if own.isWoken { // perhaps while it has dawdled
		return 0
	}
	return errno
}

// lockFutex takes a lock with priority inheritance. No thread has a priority.
func (t *thread) lockFutex(address uint64, deadline time.Duration) int64 {
	for hasWaited := false; ; hasWaited = true {
		word := get[uint32](t.process, address)
		if word&ownerID == 0 {
			put(t.process, address, word|uint32(t.id)|when(hasWaited, hasWaiters))
			return 0
		}
		require(word&ownerID != uint32(t.id), syscall.EDEADLK)
		// The deadline 0 stands for futexTryLock.
		require(deadline != 0, syscall.EAGAIN)
		put(t.process, address, word|hasWaiters)
		switch errno := t.awaitWake(address, anyBit, true, deadline); errno {
		case syscall.EINTR:
			return restart
		case syscall.ETIMEDOUT:
			return failure(errno)
		}
	}
}

// futex serves futex(*word, operation, value, *timeout, *otherWord, value3). value is the word that
// a wait expects, or the most threads to wake. value3 is the bit set, or the word that a requeue
// expects. A requeue has the most threads to move in place of the timeout.
func futex(t *thread, a args) int64 {
	operation, bits, clock := a.int(1)&futexOperation, anyBit, relative
	if operation == futexWaitForBits || operation == futexWakeBits {
		bits, clock = uint32(a[5]), when(a[1]&futexByRealTime == 0, monotonic)
	}
	wake := t.wakeShared
	if a[1]&futexIsPrivate != 0 {
		wake = t.wakeOwn
	}
	switch t.pause(); operation {
	case futexWake, futexWakeBits:
		return wake(a[0], a.int(2), bits)
	case futexRequeue, futexCompareAndRequeue:
		require(operation == futexRequeue || get[uint32](t.process, a[0]) == uint32(a[5]), syscall.EAGAIN)
		count, moved := wake(a[0], a.int(2), bits), 0
		for _, other := range t.futexWaits {
			if other.address == a[0] && !other.isWoken && moved < a.int(3) {
				other.address, moved = a[4], moved+1
			}
		}
		if a[1]&futexIsPrivate == 0 { // the threads of other processes wake early instead
			moved += int(wake(a[0], a.int(3)-moved, bits))
		}
		return count + int64(moved)
	case futexLock, futexLockByClock:
		return t.lockFutex(a[0], t.deadlineAt(a[3], when(operation == futexLockByClock && a[1]&futexByRealTime == 0, monotonic)))
	case futexTryLock:
		return t.lockFutex(a[0], 0)
	case futexUnlock:
		require(get[uint32](t.process, a[0])&ownerID == uint32(t.id), syscall.EPERM)
		put(t.process, a[0], uint32(0))
		wake(a[0], math.MaxInt32, bits)
		return 0
	}
	// What is left are futexWait and futexWaitForBits.
	require(get[uint32](t.process, a[0]) == uint32(a[2]), syscall.EAGAIN)
	errno := t.awaitWake(a[0], bits, a[1]&futexIsPrivate == 0, t.deadlineAt(a[3], clock))
	if errno == syscall.EINTR && a[3] == 0 {
		return t.restartOrFail()
	}
	return failure(errno)
}

var getRobustList = uintptr(numberOf("get_robust_list"))

// releaseRobustLocks marks the robust locks of a thread that is about to end; see get_robust_list(2).
func (t *thread) releaseRobustLocks() {
	const longestList = 2048
	var headAt, size uint64
	raw(getRobustList, uintptr(t.tid), uintptr(unsafe.Pointer(&headAt)), uintptr(unsafe.Pointer(&size)))
	var head [3]uint64 // the first entry, the offset of an entry's word, and the entry that is being changed
	if t.transfer(readsMemory, headAt, bytesOf(head[:]...)) == 0 {
		return
	}
	// The list is a ring through its head. The lowest bit of each pointer is a flag.
	entries := []uint64{head[2] &^ 1}
	for next := []uint64{head[0]}; next[0]&^1 != headAt && len(entries) < longestList; {
		entries = append(entries, next[0]&^1)
		if t.transfer(readsMemory, next[0]&^1, bytesOf(next...)) == 0 {
			break
		}
	}
	for _, entry := range entries {
		word, address := []uint32{0}, entry+head[1]
		if t.transfer(readsMemory, address, bytesOf(word...)); word[0]&ownerID == uint32(t.id) {
			t.transfer(writesMemory, address, bytesOf(word[0]&hasWaiters|ownerHasDied))
			t.wakeShared(address, 1, anyBit)
		}
	}
}

func init() { on("futex", futex) }
