// This file lists the locks that are held or awaited, so that a deadlock can name their holders, and
// tells how long each goroutine has been blocked.

package runtime

import "unsafe"

// A RaftrefLocking is a call of Lock or RLock that no unlock has matched yet.
type RaftrefLocking struct {
	Lock, Goroutine uint64
	Callers         [5]uintptr
}

// raftrefLockings is static, since an allocation could change the run. The oldest call comes first.
var (
	raftrefLockings [1024]RaftrefLocking
	raftrefLocked   int
)

// RaftrefLockings returns the calls, as far as there is room for them.
func RaftrefLockings() []RaftrefLocking { return raftrefLockings[:raftrefLocked] }

// RaftrefHold counts a lock or an unlock. One goroutine may unlock what another has locked.
func RaftrefHold(lock any, change int32) {
	gp, address := getg(), uint64(uintptr(efaceOf(&lock).data))
	gp.raftref.Locks = max(gp.raftref.Locks+change, 0)
	if RaftrefHook == nil { // there may be several threads
		return
	}
	if change > 0 && raftrefLocked < len(raftrefLockings) {
		call := &raftrefLockings[raftrefLocked]
		*call, raftrefLocked = RaftrefLocking{Lock: address, Goroutine: gp.goid}, raftrefLocked+1
		fpTracebackPCs(unsafe.Pointer(getfp()), call.Callers[:])
	}
	matched := -1
	for index := 0; change < 0 && index < raftrefLocked; index++ {
		if call := &raftrefLockings[index]; call.Lock == address && (matched < 0 || call.Goroutine == gp.goid) {
			matched = index
		}
	}
	if matched >= 0 {
		raftrefLocked = matched + copy(raftrefLockings[matched:], raftrefLockings[matched+1:raftrefLocked])
	}
}

// RaftrefWaits calls visit with each blocked goroutine, and the nanoseconds for which it has waited.
func RaftrefWaits(visit func(goroutine uint64, waited int64)) {
	forEachGRace(func(gp *g) {
		if readgstatus(gp) == _Gwaiting && gp.waitsince != 0 {
			visit(gp.goid, faketime-gp.waitsince)
		}
	})
}
