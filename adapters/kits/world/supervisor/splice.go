// This file simulates sendfile, splice, tee and copy_file_range for a traced program. They move bytes
// from one descriptor to another, and the target may take only some. So each looks at the bytes,
// writes them, and then takes as many from the source as were written.

package supervisor

import (
	"io"
	"sync"
	"syscall"
)

const (
	spliceNonblocking = 2
	// longestMove is the most that one call moves. Callers must expect a short count.
	longestMove = 1 << 20
)

// sparePipe takes the copy by which the supervisor looks into another pipe.
var sparePipe = sync.OnceValue(func() [2]int32 { return newPipe(0) })

// A side is the source or the target of a move. Unless offsetAt is 0, that address has its offset.
type side struct {
	*file
	offsetAt uint64
	// isPrompt is set if the call must not wait for this side.
	isPrompt bool
}

func (s side) isPipe() bool {
	p, isPipe := s.stream.(*pipe)
	return isPipe && p.kind == syscall.S_IFIFO
}

func (s side) isRegular() bool {
	k, isReal := s.stream.(*kernelFile)
	return isReal && k.kind == syscall.S_IFREG
}

func (t *thread) offsetOf(s side) int64 {
	if s.offsetAt == 0 {
		return atPosition
	}
	require(!s.isStream, syscall.ESPIPE)
	offset := get[int64](t.process, s.offsetAt)
	require(offset >= 0, syscall.EINVAL)
	return offset
}

// startOf is offsetOf, but returns the position of a file as a number.
func (t *thread) startOf(s side) int64 {
	if s.offsetAt == 0 && !s.isStream {
		return max(s.kernel().position(), 0) // a device may have none
	}
	return t.offsetOf(s)
}

// look fills a buffer with the next bytes of a source, and leaves them there.
func (t *thread) look(source side, offset int64, data []byte) (count int, errno syscall.Errno) {
	switch s := source.stream.(type) {
	case *socket:
		got, errno := s.endpoint.receive(data, true)
		releaseAll(got.files)
		return got.count, errno
	case *pipe:
		if count, errno = counted(raw(syscall.SYS_TEE, s.number, uintptr(sparePipe()[1]), uintptr(len(data)), spliceNonblocking)); count > 0 {
			return (&kernelFile{number: uintptr(sparePipe()[0])}).read(data[:count])
		}
		return 0, errno
	case *kernelFile:
		return counted(t.onDisk(func() int64 {
			count, errno := s.transfer(syscall.SYS_PREAD64, data, offset)
			return int64(count) + failure(errno)
		}))
	}
	return 0, syscall.EINVAL
}

// take removes the bytes that look has returned.
func (t *thread) take(source side, offset int64, data []byte) {
	switch s := source.stream.(type) {
	case *socket:
		got, _ := s.endpoint.receive(data, false)
		releaseAll(got.files)
	case *pipe:
		s.read(data)
	case *kernelFile:
		end := offset + int64(len(data))
		if put(t.process, source.offsetAt, end); source.offsetAt == 0 {
			raw(syscall.SYS_LSEEK, s.number, uintptr(end), io.SeekStart)
		}
	}
}

// deliver writes bytes to a target. A pipe gets only as many as fit, since the same thread often reads it.
func (t *thread) deliver(target side, offset int64, data []byte) int64 {
	switch s := target.stream.(type) {
	case *socket:
		return t.sendTo(s, data, 0, envelope{})
	case *kernelFile:
		count := t.onDisk(func() int64 {
			return t.send(target.file, data, 0, func(data []byte) (int, syscall.Errno) {
				if offset == atPosition {
					return s.write(data)
				}
				return s.transfer(syscall.SYS_PWRITE64, data, offset)
			})
		})
		put(t.process, target.offsetAt, offset+max(count, 0))
		return count
	}
	count := 0
	result := t.persist(target.file, pollOut, target.isPrompt, func() (errno syscall.Errno) {
		count, errno = target.write(data)
		return errno
	})
	if result == failure(syscall.EPIPE) {
		t.signal(t.sent(syscall.SIGPIPE, byProcess))
	}
	return result + int64(count)
}

// requireReader fails a move into a pipe that nobody reads, even if there is nothing to move.
func (t *thread) requireReader(target side) {
	if target.isPipe() && target.events()&syscall.EPOLLERR != 0 {
		t.signal(t.sent(syscall.SIGPIPE, byProcess))
		panic(syscall.EPIPE)
	}
}

// move returns the number of bytes that it has moved, or copied.
func (t *thread) move(source, target side, size uint64, isCopy bool) int64 {
	from, to := t.startOf(source), t.offsetOf(target)
	require(source.allows(false) && target.allows(true), syscall.EBADF)
	require(target.isStream || target.flags&syscall.O_APPEND == 0, syscall.EINVAL)
	if size == 0 {
		return 0
	}
	if !source.isPipe() {
		t.requireReader(target)
	}
	require(source.isStream || source.kernel().kind != syscall.S_IFDIR, syscall.EINVAL)
	files := []*file{source.file, target.file}
	retainAll(files) // another thread may close them meanwhile
	defer releaseAll(files)
	data, count := t.room([]vector{{size: min(size, longestMove)}}), 0
	if result := t.persist(source.file, pollIn, source.isPrompt, func() (errno syscall.Errno) {
		count, errno = t.look(source, from, data)
		return errno
	}); count == 0 {
		return result
	}
	written := t.deliver(target, to, data[:count])
	if written > 0 && !isCopy {
		t.take(source, from, data[:written])
	}
	return written
}

// splice serves splice(2), or tee(2) if it only copies.
// The arguments are (sourceFd, *sourceOffset, targetFd, *targetOffset, size, flags).
func (t *thread) splice(a args, isCopy bool) int64 {
	source, target := side{file: t.usableFile(a.int(0)), offsetAt: a[1]}, side{file: t.usableFile(a.int(2)), offsetAt: a[3]}
	require(!(source.isPipe() && a[1] != 0 || target.isPipe() && a[3] != 0), syscall.ESPIPE)
	require(source.allows(false) && target.allows(true), syscall.EBADF)
	if source.isPipe() && target.isPipe() {
		require(source.kernel().fileID != target.kernel().fileID, syscall.EINVAL)
	} else {
		require(source.isPipe() != target.isPipe() && !isCopy, syscall.EINVAL)
	}
	source.isPrompt, target.isPrompt = source.isPipe() && a[5]&spliceNonblocking != 0, a[5]&spliceNonblocking != 0
	return t.move(source, target, a[4], isCopy)
}

// copyFileRange serves copy_file_range(sourceFd, *sourceOffset, targetFd, *targetOffset, size,
// flags).
func copyFileRange(t *thread, a args) int64 {
	source, target := side{file: t.usableFile(a.int(0)), offsetAt: a[1]}, side{file: t.usableFile(a.int(2)), offsetAt: a[3]}
	for _, each := range []side{source, target} {
		k, isReal := each.stream.(*kernelFile)
		require(!isReal || k.kind != syscall.S_IFDIR, syscall.EISDIR)
	}
	require(source.isRegular() && target.isRegular(), syscall.EINVAL)
	require(source.allows(false) && target.allows(true) && target.flags&syscall.O_APPEND == 0, syscall.EBADF)
	// Within one file, the two ranges must not overlap.
	if k := source.kernel(); k.fileID == target.kernel().fileID {
		from, to := t.startOf(source), t.startOf(target)
		count := min(int64(min(a[4], longestMove)), k.rawStatus().Size-from)
		require(from+count <= to || to+count <= from, syscall.EINVAL)
	}
	return t.move(source, target, a[4], false)
}

func init() {
	on("splice", func(t *thread, a args) int64 { return t.splice(a, false) })
	// tee(sourceFd, targetFd, size, flags)
	on("tee", func(t *thread, a args) int64 { return t.splice(args{a[0], 0, a[1], 0, a[2], a[3]}, true) })
	on("copy_file_range", copyFileRange)
	// sendfile(targetFd, sourceFd, *sourceOffset, size)
	on("sendfile", func(t *thread, a args) int64 {
		source := side{file: t.usableFile(a.int(1)), offsetAt: a[2]}
		require(source.allows(false), syscall.EBADF)
		t.offsetOf(source) // whose errors come before those of the target
		target := side{file: t.usableFile(a.int(0))}
		require(target.allows(true), syscall.EBADF)
		t.requireReader(target)
		require(!source.isStream || target.isPipe() && !source.isPipe(), syscall.EINVAL)
		if source.isRegular() && target.isRegular() && source.kernel().fileID == target.kernel().fileID { // it may read its own writes
			decline("within one file", syscall.EINVAL)
		}
		return t.move(source, target, a[3], false)
	})
	// vmsplice(pipeFd, *vectors, count, flags) writes or reads, as that end of the pipe allows.
	on("vmsplice", func(t *thread, a args) int64 {
		end, vectors := side{file: t.usableFile(a.int(0)), isPrompt: a[3]&spliceNonblocking != 0}, getAll[vector](t.process, a[1], a[2])
		if require(end.isPipe(), syscall.EBADF); end.allows(true) {
			return t.deliver(end, atPosition, t.gather(vectors))
		}
		return t.receive(end.file, vectors, end.isPrompt, end.read)
	})
}
