// This file serves a traced program's pipes and eventfds. They are real, but the supervisor holds
// them, and its descriptors never block. A thread that must wait does so in virtual time (waiting.go).

package supervisor

import (
	"slices"
	"syscall"
	"unsafe"
)

const (
	// privately are the flags of the supervisor's own end of a pipe.
	privately = syscall.O_NONBLOCK | syscall.O_CLOEXEC
	// asSemaphore is a flag of eventfd(2).
	asSemaphore = 1
)

// A pipe is one end of a pipe, or an eventfd. Its events change only by a call on one of the ends.
type pipe struct {
	kernelFile
	// own is the open file of this end, and current has its events at the last refresh.
	own     *file
	shared  *pipeEnds
	current uint32
}

// pipeEnds has the open ends of a pipe.
type pipeEnds struct {
	ends []*pipe
	// writers counts the times that it has been opened for writing.
	writers int
}

// has reports whether the pipe is open for writing, or for reading.
func (e *pipeEnds) has(isWriter bool) bool {
	return e != nil && slices.ContainsFunc(e.ends, func(end *pipe) bool { return end.own.allows(isWriter) })
}

// add returns a new end, which has no descriptor yet.
func (e *pipeEnds) add(k *kernelFile, flags int) *pipe {
	end := &pipe{kernelFile: *k, shared: e}
	end.own = &file{stream: end, isStream: true, flags: flags}
	e.ends, e.writers = append(e.ends, end), e.writers+when(end.own.allows(true), 1)
	end.refresh()
	return end
}

var pollTrap = uintptr(numberOf("poll"))

func (p *pipe) events() uint32 { return p.current }

// refresh reads the events of all ends.
func (p *pipe) refresh() {
	for _, end := range p.shared.ends {
		entry := pollEntry{number: int32(end.number), wanted: uint16(pollIn | pollOut)}
		raw(pollTrap, uintptr(unsafe.Pointer(&entry)), 1)
		if uint32(entry.happened)&^end.current != 0 {
			end.own.edges++
		}
		end.current = uint32(entry.happened)
	}
	changed()
}

func (p *pipe) read(data []byte) (int, syscall.Errno) {
	defer p.refresh()
	return p.kernelFile.read(data)
}

func (p *pipe) write(data []byte) (int, syscall.Errno) {
	defer p.refresh()
	count, errno := p.kernelFile.write(data)
	// Each write is an edge for the readers' epoll, even if they were ready before.
	for _, end := range p.shared.ends {
		end.own.edges += when(count > 0 && end.own.allows(false), 1)
	}
	return count, errno
}

func (p *pipe) close() {
	p.shared.ends = slices.DeleteFunc(p.shared.ends, func(end *pipe) bool { return end == p })
	p.kernelFile.close()
	p.refresh()
}

// namedPipes has the ends of each FIFO; see fifo(7).
var namedPipes = map[fileID]*pipeEnds{}

// joinNamedPipe returns the descriptor for a FIFO that has just been opened. A reader first waits for a writer.
func (t *thread) joinNamedPipe(k *kernelFile, flags int, closesOnExec bool) int64 {
	if namedPipes[k.fileID] == nil {
		namedPipes[k.fileID] = &pipeEnds{}
	}
	shared := namedPipes[k.fileID]
	end, writers := shared.add(k, flags), shared.writers
	// A writer that has come and gone meanwhile also ends the wait.
	if flags&syscall.O_NONBLOCK == 0 && t.await(never, func() bool { return shared.has(true) || shared.writers > writers }) != 0 {
		end.close()
		return t.restartOrFail()
	}
	return t.install(end.own, 0, closesOnExec)
}

func newPipe(flags uint64) (real [2]int32) {
	succeeded(raw(syscall.SYS_PIPE2, uintptr(unsafe.Pointer(&real)), uintptr(flags|privately)))
	return real
}

// newCounter returns an eventfd.
func newCounter(initial, flags uint64) *pipe {
	number := succeeded(raw(syscall.SYS_EVENTFD2, uintptr(initial), uintptr(flags|privately)))
	return new(pipeEnds).add(newKernelFile(number, ""), syscall.O_RDWR|int(flags&syscall.O_NONBLOCK))
}

// pipe2 serves pipe2(*fds, flags), which needs two free descriptors.
func pipe2(t *thread, a args) int64 {
	require(t.freeDescriptor(t.freeDescriptor(0)+1) < t.mostDescriptors, syscall.EMFILE)
	var shared pipeEnds
	var numbers []int32
	for mode, number := range newPipe(a[1]) { // O_RDONLY and O_WRONLY
		end := shared.add(newKernelFile(int64(number), ""), mode|int(a[1]&syscall.O_NONBLOCK))
		numbers = append(numbers, int32(t.install(end.own, 0, a[1]&syscall.O_CLOEXEC != 0)))
	}
	put(t.process, a[0], numbers...)
	return 0
}

func init() {
	on("pipe2", pipe2)
	alias("pipe", "pipe2", func(a args) args { return args{a[0]} })
	// eventfd2(initial, flags)
	on("eventfd2", func(t *thread, a args) int64 {
		return t.install(newCounter(a[0], a[1]).own, 0, a[1]&syscall.O_CLOEXEC != 0)
	})
	alias("eventfd", "eventfd2", func(a args) args { return args{a[0]} })
}
