// This file has the descriptors of a process. They exist only here: each stands for a descriptor of the supervisor's
// own, for a socket of package network, or for an object such as an epoll instance.

package supervisor

import (
	"cmp"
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
	isStream     bool
	flags, users int
	// edges counts the times at which it may have become ready.
	edges int
	// The timeouts of a blocking read and write are 0 if there are none.
	readTimeout, writeTimeout time.Duration
}

type descriptor struct {
	*file
	closesOnExec bool
}

// install gives a file the lowest free descriptor from a number on.
func (p *process) install(f *file, number int, closesOnExec bool) int64 {
	require(number >= 0 && number < 1<<16, syscall.EINVAL)
	for ; number < len(p.descriptors) && p.descriptors[number].file != nil; number++ {
	}
	p.descriptors = append(p.descriptors, make([]descriptor, max(number+1-len(p.descriptors), 0))...)
	p.descriptors[number] = descriptor{f, closesOnExec}
	f.users++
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

// streamOf returns the stream of a descriptor, or fails with an error if that is of another kind.
func streamOf[T stream](p *process, number int, errno syscall.Errno) T {
	s, fits := p.file(number).stream.(T)
	require(fits, errno)
	return s
}

func (p *process) closeDescriptor(number int) {
	if f := p.fileOrNil(number); f != nil {
		p.descriptors[number] = descriptor{}
		f.release()
	}
}

func (f *file) release() {
	if f.users--; f.users == 0 {
		f.close()
		changed()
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
}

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
func (k *kernelFile) close()         { syscall.Close(int(k.number)) }

// A vector is a struct iovec.
type vector struct{ address, size uint64 }

// room returns the thread's buffer, with the size of some vectors.
func (t *thread) room(vectors []vector) []byte {
	size := 0
	for _, each := range vectors {
		size += int(min(each.size, 1<<30))
	}
	t.buffer = slices.Grow(t.buffer[:0], size)
	return t.buffer[:size]
}

func (t *thread) gather(vectors []vector) []byte {
	data := t.room(vectors)
	for rest := data; len(rest) > 0; vectors = vectors[1:] {
		rest = rest[len(t.peek(vectors[0].address, rest[:min(vectors[0].size, uint64(len(rest)))])):]
	}
	return data
}

func (t *thread) scatter(vectors []vector, data []byte) {
	for _, each := range vectors {
		size := min(each.size, uint64(len(data)))
		t.poke(each.address, data[:size])
		data = data[size:]
	}
}

// persist repeats an attempt that returns EAGAIN whenever the file has one of some events, unless it must not block.
func (t *thread) persist(f *file, events uint32, isPrompt bool, attempt func() syscall.Errno) int64 {
	f.users++ // another thread may close it meanwhile
	defer f.release()
	timeout := f.readTimeout
	if events == pollOut {
		timeout = f.writeTimeout
	}
	deadline := when(!isPrompt && f.flags&syscall.O_NONBLOCK == 0, deadlineAfter(cmp.Or(timeout, endless)))
	for {
		if errno := attempt(); errno != syscall.EAGAIN {
			return failure(errno)
		}
		switch t.await(deadline, func() bool { return deadline > 0 && f.events()&(events|pollFailed) != 0 }) {
		case syscall.ETIMEDOUT:
			return failure(syscall.EAGAIN)
		case syscall.EINTR:
			require(timeout == 0, syscall.EINTR)
			return t.restartOrFail()
		}
	}
}

// receive is any call that reads from the position of a file. The flags are those of recv(2).
func (t *thread) receive(f *file, vectors []vector, flags uint64, read func([]byte) (int, syscall.Errno)) int64 {
	data, done := t.room(vectors), 0
	result := t.persist(f, pollIn, flags&syscall.MSG_DONTWAIT != 0, func() syscall.Errno {
		count, errno := read(data[done:])
		if done += count; flags&syscall.MSG_WAITALL != 0 && count > 0 && done < len(data) {
			return syscall.EAGAIN
		}
		return errno
	})
	if done == 0 {
		return result
	}
	t.scatter(vectors, data[:done])
	t.idleCalls = 0
	return int64(done)
}

// send is any call that writes at the position of a file. The flags are those of send(2).
func (t *thread) send(f *file, data []byte, flags uint64, write func([]byte) (int, syscall.Errno)) int64 {
	if f.isStream {
		t.pause()
	}
	done := 0
	result := t.persist(f, pollOut, flags&syscall.MSG_DONTWAIT != 0, func() syscall.Errno {
		count, errno := write(data[done:])
		if done += count; f.isStream && errno == 0 && done < len(data) {
			return syscall.EAGAIN
		}
		return errno
	})
	if done > 0 {
		t.idleCalls = 0
		return int64(done)
	}
	if result == failure(syscall.EPIPE) && flags&syscall.MSG_NOSIGNAL == 0 {
		t.signal(t.id, syscall.SIGPIPE, true)
	}
	return result
}

// transferAt reads or writes at an offset, or at the file's position if that is -1. The flags are those of pwritev2(2).
func (t *thread) transferAt(isWrite bool, f *file, vectors []vector, offset int64, flags uint64) int64 {
	const dataSync, fullSync = 2, 4
	k, isReal := f.stream.(*kernelFile)
	require(isReal || offset == -1, syscall.ESPIPE)
	require(flags&^(dataSync|fullSync) == 0, syscall.EOPNOTSUPP)
	read, write := f.read, f.write
	if offset != -1 {
		read = func(data []byte) (int, syscall.Errno) { return k.transfer(syscall.SYS_PREAD64, data, offset) }
		write = func(data []byte) (int, syscall.Errno) { return k.transfer(syscall.SYS_PWRITE64, data, offset) }
	}
	transfer := func() int64 {
		if !isWrite {
			return t.receive(f, vectors, 0, read)
		}
		count := t.send(f, t.gather(vectors), 0, write)
		if isReal && flags != 0 && count > 0 {
			succeeded(hooked(syscall.SYS_FDATASYNC, k.number))
		}
		return count
	}
	if isReal {
		return t.onDisk(transfer)
	}
	return transfer()
}

func sendfile(t *thread, a args) int64 {
	target, source := t.file(a.int(0)), streamOf[*kernelFile](t.process, a.int(1), syscall.EINVAL)
	offset := raw(syscall.SYS_LSEEK, source.number, 0, 1)
	if a[2] != 0 {
		offset = get[int64](t.process, a[2])
	}
	data := t.room([]vector{{size: min(a[3], 1<<20)}})
	count, errno := source.transfer(syscall.SYS_PREAD64, data, offset)
	require(errno == 0, errno)
	result := t.send(target, data[:count], 0, target.write)
	if put(t.process, a[2], offset+max(result, 0)); a[2] == 0 {
		raw(syscall.SYS_LSEEK, source.number, uintptr(offset+max(result, 0)))
	}
	return result
}

func fcntl(t *thread, a args) int64 {
	const getOpenFileLock, setOpenFileLock, awaitOpenFileLock = 36, 37, 38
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
		const changeable = syscall.O_APPEND | syscall.O_NONBLOCK | syscall.O_DIRECT
		if f.flags = f.flags&^changeable | a.int(2)&changeable; !f.isStream {
			return hooked(syscall.SYS_FCNTL, t.real(a.int(0)), syscall.F_SETFL, uintptr(f.flags&syscall.O_APPEND))
		}
		return 0
	case syscall.F_GETLK, syscall.F_SETLK, syscall.F_SETLKW, getOpenFileLock, setOpenFileLock, awaitOpenFileLock:
		if command == syscall.F_SETLKW || command == awaitOpenFileLock {
			command-- // the form that does not wait
		}
		lock := get[syscall.Flock_t](t.process, a[2])
		result := t.retry(command != a.int(1), func() int64 {
			return hooked(syscall.SYS_FCNTL, t.real(a.int(0)), uintptr(command), uintptr(unsafe.Pointer(&lock)))
		})
		put(t.process, when(command == syscall.F_GETLK || command == getOpenFileLock, a[2]), lock)
		return result
	}
	return failure(syscall.EINVAL) // as on a kernel that is older than the command
}

// retry makes an attempt to take a lock on a file. If the thread waits, it repeats that until the lock is free.
func (t *thread) retry(waits bool, attempt func() int64) (result int64) {
	for result = attempt(); waits && result == failure(syscall.EAGAIN); result = attempt() {
		time.Sleep(time.Millisecond)
	}
	return result
}

func ioctl(t *thread, a args) int64 {
	const available, setNonblocking, closeOnExec = 0x541b, 0x5421, 0x5451
	switch f := t.file(a.int(0)); a.int(1) {
	case setNonblocking:
		f.flags = f.flags&^syscall.O_NONBLOCK | when(get[int32](t.process, a[2]) != 0, syscall.O_NONBLOCK)
	case closeOnExec:
		t.descriptors[a.int(0)].closesOnExec = true
	case available:
		var count int32
		if s, isSocket := f.stream.(*socket); isSocket {
			count = int32(s.Available())
		} else {
			raw(syscall.SYS_IOCTL, t.real(a.int(0)), available, uintptr(unsafe.Pointer(&count)))
		}
		put(t.process, a[2], count)
	default:
		require(a.int(1)>>8 == syscall.SIOCGIFCONF>>8, syscall.ENOTTY)
		return t.askDevice(a.int(1), a[2])
	}
	return 0
}

func dup3(t *thread, a args) int64 {
	f := t.file(a.int(0))
	if a.int(0) == a.int(1) {
		return int64(a.int(1))
	}
	// The descriptor must not be free while the release of its file pauses this thread.
	if old := t.fileOrNil(a.int(1)); old != nil {
		t.descriptors[a.int(1)] = descriptor{}
		defer old.release()
	}
	return t.install(f, a.int(1), a[2]&syscall.O_CLOEXEC != 0)
}

func init() {
	const atPosition = ^uint64(0)
	for name, isWrite := range map[string]bool{"read": false, "write": true} {
		on("p"+name+"64", func(t *thread, a args) int64 {
			return t.transferAt(isWrite, t.file(a.int(0)), []vector{{a[1], a[2]}}, int64(a[3]), 0)
		})
		on("p"+name+"v2", func(t *thread, a args) int64 {
			return t.transferAt(isWrite, t.file(a.int(0)), getAll[vector](t.process, a[1], a[2]), int64(a[3]), a[5])
		})
		alias(name, "p"+name+"64", func(a args) args { return args{a[0], a[1], a[2], atPosition} })
		alias(name+"v", "p"+name+"v2", func(a args) args { return args{a[0], a[1], a[2], atPosition} })
		alias("p"+name+"v", "p"+name+"v2", func(a args) args { return args{a[0], a[1], a[2], a[3]} })
	}
	on("sendfile", sendfile)
	on("fcntl", fcntl)
	on("ioctl", ioctl)
	on("flock", func(t *thread, a args) int64 {
		return t.retry(a[1]&syscall.LOCK_NB == 0, func() int64 { return raw(syscall.SYS_FLOCK, t.real(a.int(0)), uintptr(a[1]|syscall.LOCK_NB)) })
	})
	on("dup", func(t *thread, a args) int64 { return t.install(t.file(a.int(0)), 0, false) })
	on("dup3", dup3)
	alias("dup2", "dup3", func(a args) args { return args{a[0], a[1]} })
	on("close", func(t *thread, a args) int64 {
		t.file(a.int(0))
		t.closeDescriptor(a.int(0))
		return 0
	})
	on("close_range", func(t *thread, a args) int64 {
		const onlyOnExec = 4
		for number := a.int(0); number < len(t.descriptors) && uint32(number) <= uint32(a[1]); number++ {
			if t.descriptors[number].closesOnExec = true; a[2]&onlyOnExec == 0 {
				t.closeDescriptor(number)
			}
		}
		return 0
	})
}
