// This file serves a traced program's read and write, with their variants for offsets and vectors. It
// copies the bytes between the program's memory and the file behind the descriptor (descriptors.go).
// Files never block, so a blocking call is repeated whenever its file may be ready (persist).

package supervisor

import (
	"cmp"
	"io"
	"slices"
	"syscall"
	"time"

	"raftref/goroutines/disk"
)

const (
	// The flags of preadv2 and pwritev2.
	highPriority, dataSync, fullSync, mustNotWait, appends = 1, 2, 4, 8, 16
	// atPosition is the offset that stands for the file's position.
	atPosition = -1
	// sector is the alignment that O_DIRECT needs.
	sector = 512
)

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

// gather returns the bytes of some vectors in one buffer, and scatter is its reverse.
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
	timeout := f.readTimeout
	if events == pollOut {
		timeout = f.writeTimeout
	}
	return t.persistUntil(f, timeout, isPrompt, func() bool { return f.events()&(events|pollFailed) != 0 }, attempt)
}

// persistUntil is persist with any condition.
func (t *thread) persistUntil(f *file, timeout time.Duration, isPrompt bool, isReady func() bool, attempt func() syscall.Errno) int64 {
	f.users++ // another thread may close it meanwhile
	defer f.release()
	// The deadline is 0 if the call must not block: because of isPrompt, or O_NONBLOCK.
	deadline := when(!isPrompt && f.flags&syscall.O_NONBLOCK == 0, deadlineAfter(cmp.Or(timeout, endless)))
	for {
		if errno := attempt(); errno != syscall.EAGAIN {
			return failure(errno)
		}
		switch t.await(deadline, func() bool { return deadline > 0 && isReady() }) {
		case syscall.ETIMEDOUT:
			return failure(syscall.EAGAIN)
		case syscall.EINTR:
			// Linux never restarts a call on a socket with a timeout.
			if timeout != 0 {
				return failure(syscall.EINTR)
			}
			return t.restartOrFail()
		}
	}
}

// receive is any call that reads a file other than a socket.
func (t *thread) receive(f *file, vectors []vector, isPrompt bool, read func([]byte) (int, syscall.Errno)) int64 {
	data, count := t.room(vectors), 0
	result := t.persist(f, pollIn, isPrompt, func() (errno syscall.Errno) {
		current = t
		count, errno = read(data)
		return errno
	})
	if count == 0 {
		return result
	}
	t.scatter(vectors, data[:count])
	t.idleCalls = 0
	return int64(count)
}

// send is any call that writes. The flags are those of send(2).
func (t *thread) send(f *file, data []byte, flags uint64, write func([]byte) (int, syscall.Errno)) int64 {
	f.users++ // another thread may close it during the pause
	defer f.release()
	if f.isStream {
		t.pause()
	}
	t.seeWrite(f, data)
	done := 0
	result := t.persist(f, pollOut, flags&syscall.MSG_DONTWAIT != 0, func() syscall.Errno {
		if done > 0 && f.events()&syscall.EPOLLERR != 0 { // the error is left for the next call
			return 0
		}
		current = t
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
		t.signal(t.sent(syscall.SIGPIPE, byProcess))
	}
	return result
}

// transferAt reads or writes at an offset. The flags are those of pwritev2(2).
func (t *thread) transferAt(isWrite bool, f *file, vectors []vector, offset int64, flags uint64) int64 {
	require(offset >= atPosition, syscall.EINVAL)
	if k, isReal := f.stream.(*kernelFile); isReal {
		return t.onDisk(func() int64 { return t.transferFile(isWrite, f, k, vectors, offset, flags) })
	}
	require(offset == atPosition, syscall.ESPIPE)
	s, isSocket := f.stream.(*socket)
	promptly := when[uint64](flags&mustNotWait != 0, syscall.MSG_DONTWAIT)
	switch {
	case isSocket && isWrite:
		return t.sendTo(s, t.gather(vectors), promptly, envelope{})
	case isSocket && len(t.room(vectors)) == 0:
		return 0
	case isSocket:
		got, result := t.receiveFrom(s, vectors, promptly)
		releaseAll(got.files)
		return result
	case isWrite:
		return t.send(f, t.gather(vectors), promptly, f.write)
	}
	return t.receive(f, vectors, promptly != 0, f.read)
}

// transferFile is transferAt for a real file, where f is the open file and k its descriptor here.
func (t *thread) transferFile(isWrite bool, f *file, k *kernelFile, vectors []vector, offset int64, flags uint64) int64 {
	if f.flags&syscall.O_DIRECT != 0 && k.kind == syscall.S_IFREG && f.allows(isWrite) {
		require(k.isAligned(isWrite, f.flags&syscall.O_APPEND != 0 || flags&appends != 0, vectors, offset), syscall.EINVAL)
	}
	target, plain, positioned := k, uintptr(syscall.SYS_READ), uintptr(syscall.SYS_PREAD64)
	if isWrite {
		plain, positioned = syscall.SYS_WRITE, syscall.SYS_PWRITE64
		require(flags&mustNotWait == 0 || f.flags&syscall.O_DIRECT != 0, syscall.EOPNOTSUPP) // as on ext4
	}
	// Only this write appends, so it goes through a second descriptor with O_APPEND.
	if isWrite && flags&appends != 0 && f.allows(true) {
		target = newKernelFile(k.reopen(f.flags|syscall.O_APPEND), "")
		defer target.close()
	}
	transfer := func(data []byte) (int, syscall.Errno) {
		if offset == atPosition {
			return target.transfer(plain, data, 0)
		}
		return target.transfer(positioned, data, offset)
	}
	if !isWrite {
		return t.receive(f, vectors, false, transfer)
	}
	f.users++ // until it is synced
	defer f.release()
	count := t.send(f, t.gather(vectors), 0, transfer)
	if count <= 0 || flags&(appends|dataSync|fullSync) == 0 {
		return count
	}
	// Find where the bytes have gone, to move the position there and to sync just that range.
	end := offset + count
	if offset == atPosition {
		end = raw(syscall.SYS_LSEEK, k.number, uintptr(target.position()), io.SeekStart)
	} else if target != k || f.flags&syscall.O_APPEND != 0 {
		end = k.rawStatus().Size
	}
	if flags&(dataSync|fullSync) != 0 {
		succeeded(failure(disk.SyncRange(int(k.number), end-count, end)))
	}
	return count
}

// allows reports whether the file is open for writing, or for reading.
func (f *file) allows(isWrite bool) bool {
	mode := f.flags & syscall.O_ACCMODE
	return f.flags&onlyPath == 0 && (mode == syscall.O_RDWR || isWrite == (mode == syscall.O_WRONLY))
}

// isAligned reports whether O_DIRECT allows a transfer. A read at the end of the file transfers nothing.
func (k *kernelFile) isAligned(isWrite, isAppended bool, vectors []vector, offset int64) bool {
	size := k.rawStatus().Size
	if isWrite && isAppended {
		offset = size
	} else if offset == atPosition {
		offset = k.position()
	}
	var length, bits uint64
	for _, each := range vectors {
		length, bits = length+each.size, bits|when(each.size > 0, each.address|each.size)
	}
	return length == 0 || !isWrite && offset >= size || (bits|uint64(offset))%sector == 0
}

func init() {
	for name, isWrite := range map[string]bool{"read": false, "write": true} {
		// read and write(fd, *buffer, size)
		on(name, func(t *thread, a args) int64 {
			return t.transferAt(isWrite, t.file(a.int(0)), []vector{{a[1], a[2]}}, atPosition, 0)
		})
		// pread64 and pwrite64(fd, *buffer, size, offset)
		on("p"+name+"64", func(t *thread, a args) int64 {
			require(int64(a[3]) >= 0, syscall.EINVAL)
			return t.transferAt(isWrite, t.file(a.int(0)), []vector{{a[1], a[2]}}, int64(a[3]), 0)
		})
		// preadv2 and pwritev2(fd, *vectors, count, offset, unused, flags)
		on("p"+name+"v2", func(t *thread, a args) int64 {
			const mostVectors = 1024
			f := t.file(a.int(0))
			require(a[2] <= mostVectors, syscall.EINVAL)
			return t.transferAt(isWrite, f, getAll[vector](t.process, a[1], a[2]), int64(a[3]), a[5])
		})
		alias(name+"v", "p"+name+"v2", func(a args) args { return args{a[0], a[1], a[2], 1<<64 + atPosition} })
		alias("p"+name+"v", "p"+name+"v2", func(a args) args { return args{a[0], a[1], a[2], a[3]} })
	}
}
