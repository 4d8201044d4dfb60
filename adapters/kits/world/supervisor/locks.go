// This file simulates a traced program's locks on files, such as the lock file of a database; see
// flock(2) and fcntl_locking(2). The kernel cannot keep them, since the supervisor holds all real
// descriptors, and so would own every lock.

package supervisor

import (
	"io"
	"math"
	"slices"
	"syscall"
	"time"
)

// These are F_OFD_GETLK, F_OFD_SETLK and F_OFD_SETLKW, in the same order as F_GETLK and its two
// others.
const getOpenFileLock, setOpenFileLock, awaitOpenFileLock = 36, 37, 38

// A lock covers the bytes of a file from one offset up to another.
type lock struct {
	fileID
	// owner is a *process, or for a lock of an open file description its *file.
	owner    any
	from, to int64
	// kind is F_RDLCK, F_WRLCK or F_UNLCK.
	kind int16
	// isWhole marks a lock of flock(2), which never conflicts with the others.
	isWhole bool
}

var (
	locks []lock
	// awaitedLocks has the record lock for which each thread waits.
	awaitedLocks = map[*thread]lock{}
)

// obstacle returns the first lock that excludes this one, or nil.
func (l lock) obstacle() *lock {
	for i, other := range locks {
		overlaps := other.fileID == l.fileID && other.isWhole == l.isWhole && other.from < l.to && l.from < other.to
		if overlaps && other.owner != l.owner && l.kind != syscall.F_UNLCK && (l.kind == syscall.F_WRLCK || other.kind == syscall.F_WRLCK) {
			return &locks[i]
		}
	}
	return nil
}

// isExcluded reports whether the lock has an obstacle. That may be a file which only a memory map has kept open.
func (l lock) isExcluded() bool {
	if l.obstacle() != nil {
		dropUnmapped()
	}
	return l.obstacle() != nil
}

// set replaces the owner's locks on these bytes, and joins the lock with neighbours of its kind.
func (l lock) set() {
	var kept []lock
	for _, old := range locks {
		switch {
		case old.fileID != l.fileID || old.owner != l.owner || old.isWhole != l.isWhole || old.to < l.from || l.to < old.from:
			kept = append(kept, old)
		case old.kind == l.kind:
			l.from, l.to = min(l.from, old.from), max(l.to, old.to)
		default:
			// Keep the parts of the old lock on either side. Empty ones are dropped below.
			before, after := old, old
			before.to, after.from = l.from, l.to
			kept = append(kept, before, after)
		}
	}
	locks = slices.DeleteFunc(append(kept, l), func(it lock) bool { return it.from >= it.to || it.kind == syscall.F_UNLCK })
	changed()
}

func unlockAll(id fileID, owner any) {
	count := len(locks)
	if locks = slices.DeleteFunc(locks, func(l lock) bool { return l.fileID == id && l.owner == owner }); len(locks) < count {
		changed()
	}
}

// wouldDeadlock reports whether the owner of the obstacle waits, perhaps through others, for a process.
func (l lock) wouldDeadlock(p *process, depth int) bool {
	obstacle := l.obstacle()
	if obstacle == nil || depth > len(awaitedLocks) {
		return false
	}
	for _, awaited := range awaitedLocks {
		if awaited.owner == obstacle.owner && awaited.wouldDeadlock(p, depth+1) {
			return true
		}
	}
	return obstacle.owner == p
}

// takeLock sets a lock once nothing excludes it, or fails with EAGAIN if it must not wait.
func (t *thread) takeLock(l lock, waits bool) int64 {
	defer delete(awaitedLocks, t)
	for l.isExcluded() {
		require(waits, syscall.EAGAIN)
		// Linux detects deadlocks only among the locks that processes own.
		if l.owner == t.process {
			require(!l.wouldDeadlock(t.process, 0), syscall.EDEADLK)
			awaitedLocks[t] = l
		}
		// An munmap does not stop its thread, and so wakes nobody.
		if t.await(deadlineAfter(10*time.Millisecond), func() bool { return l.obstacle() == nil }) == syscall.EINTR {
			return t.restartOrFail()
		}
	}
	l.set()
	return 0
}

// streamsLocked counts the streams that have needed an id for locks.
var streamsLocked uint64

// lockID returns what tells the file apart from others in a lock. No real file is on device 0.
func (f *file) lockID() fileID {
	if k := f.kernel(); k != nil {
		return k.fileID
	}
	if f.serial == 0 {
		streamsLocked++
		f.serial = streamsLocked
	}
	return fileID{inode: f.serial}
}

// lockRecord serves the commands of fcntl for locks, given the address of their struct flock.
func (t *thread) lockRecord(f *file, command int, address uint64) int64 {
	given := get[syscall.Flock_t](t.process, address)
	l := lock{fileID: f.lockID(), owner: t.process, from: given.Start, to: math.MaxInt64, kind: given.Type}
	if command >= getOpenFileLock {
		require(given.Pid == 0, syscall.EINVAL)
		l.owner, command = f, command-getOpenFileLock+syscall.F_GETLK
	}
	switch {
	case f.isStream:
	case given.Whence == io.SeekCurrent:
		l.from += f.kernel().position()
	case given.Whence == io.SeekEnd:
		l.from += f.kernel().rawStatus().Size
	}
	// A length of 0 means "to the end of the file", and a negative one the bytes before the start.
	if end := l.from + given.Len; given.Len != 0 {
		l.from, l.to = min(l.from, end), max(l.from, end)
	}
	require(l.from >= 0 && uint16(given.Whence) <= io.SeekEnd && uint16(l.kind) <= syscall.F_UNLCK, syscall.EINVAL)
	if command != syscall.F_GETLK {
		require(l.kind == syscall.F_UNLCK || f.allows(l.kind == syscall.F_WRLCK), syscall.EBADF)
		return t.takeLock(l, command == syscall.F_SETLKW)
	}
	require(l.kind != syscall.F_UNLCK, syscall.EINVAL)
	if given.Type = syscall.F_UNLCK; l.isExcluded() {
		other := l.obstacle()
		given = syscall.Flock_t{Type: other.kind, Start: other.from, Len: when(other.to != math.MaxInt64, other.to-other.from), Pid: -1}
		if p, isOfProcess := other.owner.(*process); isOfProcess {
			given.Pid = int32(p.id)
		}
	}
	put(t.process, address, given)
	return 0
}

// flock serves flock(fd, operation).
func flock(t *thread, a args) int64 {
	kind, isValid := map[int]int16{
		syscall.LOCK_SH: syscall.F_RDLCK, syscall.LOCK_EX: syscall.F_WRLCK, syscall.LOCK_UN: syscall.F_UNLCK,
	}[a.int(1)&^syscall.LOCK_NB]
	require(isValid, syscall.EINVAL)
	f := t.usableFile(a.int(0))
	f.users++ // another thread may close it meanwhile
	defer f.release()
	l := lock{fileID: f.lockID(), owner: f, to: math.MaxInt64, kind: kind, isWhole: true}
	if unlocked := l; l.isExcluded() { // a conversion first gives up the old lock
		unlocked.kind = syscall.F_UNLCK
		unlocked.set()
	}
	return t.takeLock(l, a[1]&syscall.LOCK_NB == 0)
}

func init() { on("flock", flock) }
