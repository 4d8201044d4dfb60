// This file has the hooks for the start of a process, its output, its limits and its end.

package runtime

import (
	"internal/stringslite"
	"unsafe"
)

var (
	// RaftrefBeforeInit is called before the first package of the user's is initialised.
	RaftrefBeforeInit func()
	// RaftrefMain is called in place of main.main, which is its argument.
	RaftrefMain func(main func())
	// RaftrefExit is called before the program exits by its own will.
	RaftrefExit func(code int)
	// RaftrefMemoryLimit is the number of bytes beyond which the heap does not grow, or 0.
	RaftrefMemoryLimit uint64
)

// RaftrefPanic is called by a goroutine whose panic is about to end the process. It may block for ever.
//
//go:linkname RaftrefPanic
var RaftrefPanic func()

// RaftrefRecover is called by a goroutine that recovers from a panic, with its value.
var RaftrefRecover func(any)

// RaftrefIsKit returns whether a package is the kit's, and imports only the kit and Go's library.
func RaftrefIsKit(path string) bool {
	return stringslite.HasPrefix(path+"/", "raftref/goroutines/") && stringslite.Index(path, "/grpc") < 0
}

// raftrefInitKit initialises the standard library and then the kit. Go would put a package of the
// user's before them if it does not import them.
func raftrefInitKit(tasks []*initTask) {
	for _, belongs := range [...]func(string) bool{RaftrefIsStandard, RaftrefIsKit} {
		for _, task := range tasks {
			first := *(*uintptr)(add(unsafe.Pointer(task), unsafe.Sizeof(*task)))
			if belongs(funcpkgpath(findfunc(first))) {
				doInit1(task)
			}
		}
	}
	if RaftrefBeforeInit != nil {
		RaftrefBeforeInit()
	}
}

// RaftrefCgo returns whether the program contains C code.
func RaftrefCgo() bool { return iscgo }

func raftrefRunMain(main func()) {
	if RaftrefMain != nil {
		RaftrefMain(main)
	} else {
		main()
	}
	if RaftrefExit != nil {
		RaftrefExit(0)
	}
}

// RaftrefRead reads from a descriptor, past all hooks. A negative result is an error number.
func RaftrefRead(fd int, b []byte) int {
	for {
		if n := read(int32(fd), unsafe.Pointer(&b[0]), int32(min(len(b), 1<<30))); n != -_EINTR {
			return int(n)
		}
	}
}

// RaftrefWrite writes all of b to a descriptor, past all hooks, unless that fails.
//
//go:nosplit
func RaftrefWrite(fd int, b []byte) {
	for len(b) > 0 {
		if n := write1(uintptr(fd), unsafe.Pointer(&b[0]), int32(min(len(b), 1<<30))); n > 0 {
			b = b[n:]
		} else if n != -_EINTR {
			return
		}
	}
}

// RaftrefOutput takes the standard output and error of a server.
var RaftrefOutput struct {
	Link   int    // the descriptor that leads to the world, or 0 if the output is left alone
	Copy   byte   // the kind of link's records that take all output to the world, or 0
	Now    int64  // the time as the world knows it
	Unsent []byte // the bytes that package link has yet to write to Link

	ending bool
	// The rest is written to Link as it is, but for the padding.
	header struct {
		_       [2]byte
		kind, _ byte
		size    int32
		now     int64
	}
	last struct {
		mark    uint64 // all ones
		now     int64
		written uint64
		ring    [4096]byte
	}
}

// RaftrefEnd sends the unsent bytes and the last output to the world. Further output follows them.
//
//go:nosplit
func RaftrefEnd() {
	out := &RaftrefOutput
	out.ending = true
	out.last.mark, out.last.now = 1<<64-1, out.Now
	RaftrefWrite(out.Link, out.Unsent)
	RaftrefWrite(out.Link, (*[unsafe.Sizeof(out.last)]byte)(unsafe.Pointer(&out.last))[:])
}

// RaftrefPrint writes to the standard output.
func RaftrefPrint(b []byte) int {
	return int(raftrefPrint(unsafe.Pointer(unsafe.SliceData(b)), int32(min(len(b), 1<<30))))
}

//go:nosplit
func raftrefPrint(p unsafe.Pointer, n int32) int32 {
	if n == 0 {
		return 0
	}
	out, b := &RaftrefOutput, (*[1 << 30]byte)(p)[:n]
	if !out.ending && panicking.Load() != 0 {
		RaftrefEnd()
	}
	if out.ending {
		RaftrefWrite(out.Link, b)
		return n
	}
	if out.Copy != 0 {
		out.header.kind, out.header.size, out.header.now = out.Copy, 8+n, out.Now
		RaftrefWrite(out.Link, (*[unsafe.Sizeof(out.header)]byte)(unsafe.Pointer(&out.header))[2:])
		RaftrefWrite(out.Link, b)
	}
	for len(b) > 0 {
		copied := copy(out.last.ring[out.last.written%uint64(len(out.last.ring)):], b)
		out.last.written += uint64(copied)
		b = b[copied:]
	}
	return n
}

func raftrefOverLimit(pages uintptr) bool {
	needed := gcController.mappedReady.Load() + uint64(pages)*pageSize
	return RaftrefMemoryLimit != 0 && needed > RaftrefMemoryLimit
}

// raftrefMostlyLive returns whether five eighths of the limit are taken by what is no garbage.
func raftrefMostlyLive() bool {
	c := &gcController
	live := int64(c.mappedReady.Load() - c.heapFree.load() - c.heapInUse.load() + c.heapMarked)
	return RaftrefMemoryLimit != 0 && live > int64(RaftrefMemoryLimit/8*5)
}
