// This file has the descriptors of a process. They exist only here: each stands for a descriptor of the supervisor's
// own, or for an object such as a socket or an epoll instance.
//
// The traced program is stopped at each call such as read, dup or fcntl, and the supervisor makes the
// call for it. So the program's descriptors are only indexes into a table of its process here.

package supervisor

import (
	"io"
	"slices"
	"syscall"
	"time"
	"unsafe"

	"raftref/goroutines/disk"
)

// A stream is what a descriptor reads and writes. It never blocks for another thread, but returns EAGAIN.
type stream interface {
	read(data []byte) (int, syscall.Errno)
	write(data []byte) (int, syscall.Errno)
	// events returns the result of poll(2).
	events() uint32
	close()
}

// A file is an open file description, which several descriptors may share; see open(2).
type file struct {
	stream
	// isStream is set unless it has a position, and is always ready.
	isStream bool
	// flags are those of open(2). users counts the descriptors, maps and running calls that hold
	// it.
	flags, users int
	// edges counts the times at which it may have become ready.
	edges int
	// serial stands for the inode that a stream may lack; see lockID.
	serial uint64
	// The timeouts of a blocking read and write are 0 if there are none.
	readTimeout, writeTimeout time.Duration
}

type descriptor struct {
	*file
	closesOnExec bool
}

// freeDescriptor returns the lowest free descriptor from a number on.
func (p *process) freeDescriptor(number int) int {
	require(number >= 0 && number < p.mostDescriptors, syscall.EINVAL)
	for ; p.fileOrNil(number) != nil; number++ {
	}
	return number
}

// requireFreeDescriptor fails a call that would need one, before it has any effect.
func (p *process) requireFreeDescriptor() {
	require(p.mostDescriptors > 0 && p.freeDescriptor(0) < p.mostDescriptors, syscall.EMFILE)
}

// install gives a file the lowest free descriptor from a number on.
func (p *process) install(f *file, number int, closesOnExec bool) int64 {
	f.users++
	if number = p.freeDescriptor(number); number >= p.mostDescriptors {
		f.release()
		panic(syscall.EMFILE)
	}
	p.descriptors = append(p.descriptors, make([]descriptor, max(number+1-len(p.descriptors), 0))...)
	p.descriptors[number] = descriptor{f, closesOnExec}
	return int64(number)
}

// installStream is install for a new stream. All calls that make one have the values of O_NONBLOCK and O_CLOEXEC.
func (p *process) installStream(s stream, flags uint64) int64 {
	return p.install(&file{stream: s, isStream: true, flags: syscall.O_RDWR | int(flags&syscall.O_NONBLOCK)}, 0, flags&syscall.O_CLOEXEC != 0)
}

func (p *process) fileOrNil(number int) *file {
	if number < 0 || number >= len(p.descriptors) {
		return nil
	}
	return p.descriptors[number].file
}

func (p *process) file(number int) *file {
	f := p.fileOrNil(number)
	require(f != nil, syscall.EBADF)
	return f
}

// usableFile is file for a call that does not take a descriptor with O_PATH.
func (p *process) usableFile(number int) *file {
	f := p.file(number)
	require(f.flags&onlyPath == 0, syscall.EBADF)
	return f
}

// streamOf returns the stream of a descriptor, or fails with an error if that is of another kind.
func streamOf[T stream](p *process, number int, errno syscall.Errno) T {
	s, fits := p.file(number).stream.(T)
	require(fits, errno)
	return s
}

func (p *process) closeDescriptor(number int) {
	if f := p.fileOrNil(number); f != nil {
		p.descriptors[number] = descriptor{}
		p.letGo(f)
	}
}

// letGo releases the file of a descriptor that is gone. The process loses its record locks on that file, by any descriptor.
func (p *process) letGo(f *file) {
	unlockAll(f.lockID(), p)
	f.release()
}

func (f *file) release() {
	if f.users--; f.users == 0 {
		unlockAll(f.lockID(), f)
		f.close()
		changed()
	}
}

func retainAll(files []*file) {
	for _, f := range files {
		f.users++
	}
}

func releaseAll(files []*file) {
	for _, f := range files {
		f.release()
	}
}

// A queue is the reading half of a stream whose bytes come from the supervisor.
type queue struct {
	silence
	unread []byte
}

func (q *queue) events() uint32 { return pollOut | when(len(q.unread) > 0, pollIn) }

func (q *queue) read(data []byte) (int, syscall.Errno) {
	count := copy(data, q.unread)
	q.unread = q.unread[count:]
	return count, syscall.Errno(when(count == 0, int(syscall.EAGAIN)))
}

// A kernelFile is a descriptor of the supervisor's own. Its calls go through package disk.
type kernelFile struct {
	number uintptr
	path   string
	fileID
	// kind is a part of its mode, such as S_IFREG.
	kind uint32
	// isTemporary is set if O_TMPFILE has made it.
	isTemporary bool
}

// A fileID is the device and the inode of a file.
type fileID struct{ device, inode uint64 }

func idOf(status syscall.Stat_t) fileID { return fileID{status.Dev, status.Ino} }

func newKernelFile(number int64, path string) *kernelFile {
	k := &kernelFile{number: uintptr(number), path: path}
	status := k.rawStatus()
	k.fileID, k.kind = idOf(status), status.Mode&syscall.S_IFMT
	return k
}

func (k *kernelFile) rawStatus() (status syscall.Stat_t) {
	raw(syscall.SYS_FSTAT, k.number, uintptr(unsafe.Pointer(&status)))
	return status
}

func (k *kernelFile) position() int64 { return raw(syscall.SYS_LSEEK, k.number, 0, io.SeekCurrent) }

// hooked makes a call as a Raft with goroutines would.
//
//go:uintptrescapes
func hooked(trap uintptr, given ...uintptr) int64 {
	var a [6]uintptr
	copy(a[:], given)
	return resultOf(syscall.Syscall6(trap, a[0], a[1], a[2], a[3], a[4], a[5]))
}

// onDisk returns the result of a call on a file. No fault of the disk hits the client.
func (p *process) onDisk(call func() int64) (result int64) {
	if !p.isClient {
		return call()
	}
	disk.Sparing(func() { result = call() })
	return result
}

// counted splits the result of a call, in which an error is negative, into a count and an error.
func counted(result int64) (int, syscall.Errno) {
	return int(max(result, 0)), syscall.Errno(max(-result, 0))
}

func (k *kernelFile) transfer(trap uintptr, data []byte, offset int64) (int, syscall.Errno) {
	return counted(hooked(trap, k.number, uintptr(unsafe.Pointer(unsafe.SliceData(data))), uintptr(len(data)), uintptr(offset)))
}

func (k *kernelFile) read(data []byte) (int, syscall.Errno) {
	return k.transfer(syscall.SYS_READ, data, 0)
}
func (k *kernelFile) write(data []byte) (int, syscall.Errno) {
	return k.transfer(syscall.SYS_WRITE, data, 0)
}
func (k *kernelFile) events() uint32 { return pollIn | pollOut }

func (k *kernelFile) close() {
	syscall.Close(int(k.number))
	if k.isTemporary && isUnnamed(k.path) {
		disk.Sparing(func() { syscall.Unlink(k.path) })
	}
}

// The commands of fcntl(2) and ioctl(2) that package syscall lacks.
const (
	addSeals, getSeals, setWriteHint              = 1033, 1034, 1036
	unreadBytes, unacknowledgedBytes, unsentBytes = 0x541b, 0x5411, 0x894b
	setNonblocking, keepOnExec, closeOnExec       = 0x5421, 0x5450, 0x5451
	shareBlocks, shareRange                       = 0x40049409, 0x4020940d
	// These are flags of close_range(2).
	unsharesTable, onlyOnExec = 2, 4
)

// fcntl serves fcntl(fd, command, argument).
func fcntl(t *thread, a args) int64 {
	f := t.file(a.int(0))
	switch command := a.int(1); command {
	case syscall.F_DUPFD, syscall.F_DUPFD_CLOEXEC:
		return t.install(f, a.int(2), command == syscall.F_DUPFD_CLOEXEC)
	case syscall.F_GETFD:
		return when[int64](t.descriptors[a.int(0)].closesOnExec, syscall.FD_CLOEXEC)
	case syscall.F_SETFD:
		t.descriptors[a.int(0)].closesOnExec = a[2]&syscall.FD_CLOEXEC != 0
		return 0
	case syscall.F_GETFL:
		return int64(f.flags)
	case syscall.F_SETFL:
		t.usableFile(a.int(0))
		const changeable = syscall.O_APPEND | syscall.O_NONBLOCK | syscall.O_DIRECT | syscall.O_NOATIME
		if f.flags = f.flags&^changeable | a.int(2)&changeable; !f.isStream {
			return hooked(syscall.SYS_FCNTL, t.real(a.int(0)), syscall.F_SETFL, uintptr(f.flags&syscall.O_APPEND))
		}
		return 0
	case syscall.F_GETPIPE_SZ, syscall.F_SETPIPE_SZ, addSeals, getSeals:
		if p, isPipe := f.stream.(*pipe); isPipe {
			defer p.refresh()
		}
		return raw(syscall.SYS_FCNTL, t.real(a.int(0)), uintptr(command), uintptr(a[2]))
	case setWriteHint:
		return 0
	}
	// table.go lets no other commands through than those for locks.
	return t.lockRecord(t.usableFile(a.int(0)), a.int(1), a[2])
}

// ioctl serves ioctl(fd, request, *argument). The cases that do not return store count there.
func ioctl(t *thread, a args) int64 {
	f, request := t.usableFile(a.int(0)), uint32(a[1])
	s, isSocket := f.stream.(*socket)
	var count int32
	switch {
	case request == setNonblocking:
		f.flags = f.flags&^syscall.O_NONBLOCK | when(get[int32](t.process, a[2]) != 0, syscall.O_NONBLOCK)
		return 0
	case request == closeOnExec, request == keepOnExec:
		t.descriptors[a.int(0)].closesOnExec = request == closeOnExec
		return 0
	case request == shareBlocks, request == shareRange: // as on ext4
		return failure(syscall.EOPNOTSUPP)
	case request == unreadBytes && !isSocket:
		succeeded(raw(syscall.SYS_IOCTL, t.real(a.int(0)), unreadBytes, uintptr(unsafe.Pointer(&count))))
	case !isSocket, slices.Contains(requestsForOthers, request):
		return failure(syscall.ENOTTY)
	// Both are 0: there is no urgent data, and written bytes leave at once.
	case request == syscall.SIOCATMARK, request == unsentBytes:
	case request == unreadBytes, request == unacknowledgedBytes:
		require(!s.endpoint.isListening(), syscall.EINVAL)
		if request == unreadBytes {
			count = int32(s.endpoint.available())
		} else if i, isInet := s.endpoint.(*inet); isInet {
			count = int32(i.InFlight().Bytes)
		} else if u, isUnix := s.endpoint.(*unix); isUnix && u.peer != nil {
			count = int32(u.peer.unread)
		}
	default:
		return t.askDevice(a.int(1), a[2])
	}
	put(t.process, a[2], count)
	return 0
}

// dup3 serves dup3(oldFd, newFd, flags).
func dup3(t *thread, a args) int64 {
	require(a.int(0) != a.int(1), syscall.EINVAL)
	require(a.int(1) >= 0 && a.int(1) < t.mostDescriptors, syscall.EBADF)
	f := t.file(a.int(0))
	// The descriptor must not be free while the release of its file pauses this thread.
	if old := t.fileOrNil(a.int(1)); old != nil {
		t.descriptors[a.int(1)] = descriptor{}
		defer t.letGo(old)
	}
	return t.install(f, a.int(1), a[2]&syscall.O_CLOEXEC != 0)
}

func init() {
	on("fcntl", fcntl)
	on("ioctl", ioctl)
	on("dup", func(t *thread, a args) int64 { return t.install(t.file(a.int(0)), 0, false) })
	on("dup3", dup3)
	// dup2(oldFd, newFd). Here and in close(fd), t.file fails the call if the descriptor is not
	// open.
	on("dup2", func(t *thread, a args) int64 {
		if a.int(0) == a.int(1) {
			t.file(a.int(0))
			return int64(a.int(1))
		}
		return dup3(t, args{a[0], a[1]})
	})
	on("close", func(t *thread, a args) int64 {
		t.file(a.int(0))
		t.closeDescriptor(a.int(0))
		return 0
	})
	// close_range(firstFd, lastFd, flags)
	on("close_range", func(t *thread, a args) int64 {
		require(uint32(a[0]) <= uint32(a[1]), syscall.EINVAL)
		if a[2]&unsharesTable != 0 && len(t.members) > 1 {
			decline("CLOSE_RANGE_UNSHARE", syscall.EINVAL)
		}
		for number := int(uint32(a[0])); number < len(t.descriptors) && uint32(number) <= uint32(a[1]); number++ {
			if t.descriptors[number].closesOnExec = true; a[2]&onlyOnExec == 0 {
				t.closeDescriptor(number)
			}
		}
		return 0
	})
	// These only tune. sync_file_range promises nothing about metadata or the disk's cache.
	on("fadvise64 readahead sync_file_range", func(t *thread, a args) int64 {
		require(!t.file(a.int(0)).isStream, syscall.ESPIPE)
		return 0
	})
}
