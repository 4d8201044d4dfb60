// Package wall stands between a server and the kernel. It hands system calls to the packages that
// simulate them, and refuses those that would reach other processes or hosts.
//
// The wall explains; Landlock enforces. raft-ref starts the world behind Landlock, which also stops
// a call that is made in assembly, but only with EACCES.
package wall

import (
	"fmt"
	"syscall"
	"unsafe"

	"raftref/goroutines/link"
)

// A Call is a system call.
type Call struct {
	Trap uintptr
	Args [6]uintptr
	// Pointers has the arguments that are pointers. Unlike Args, they stay valid if the stack moves.
	Pointers [6]unsafe.Pointer
}

// A Handler makes a call in place of the kernel. Its own calls reach the kernel, except in Wait.
type Handler func(c Call) (uintptr, syscall.Errno)

// Socket handles the calls on simulated sockets, whose descriptors begin at FirstSocket.
var Socket Handler

// FirstSocket is above all real descriptors.
const FirstSocket = 1 << 20

const isHooked = 1 << 7

var (
	handlers [512]Handler
	// isHandling needs no lock, since only Wait lets another goroutine run during a Handler.
	isHandling bool
)

// Intercept gives a system call to a handler, if this process is a server. The pointers are the
// positions of its arguments that are addresses in Go's memory.
func Intercept(trap uintptr, handler Handler, pointers ...int) {
	handlers[trap] = handler
	mask := uint8(isHooked)
	for _, position := range pointers {
		mask |= 1 << position
	}
	hook(trap, mask)
}

// Wait calls a function that may block, from a Handler.
func Wait(block func()) {
	isHandling = false
	block()
	isHandling = true
}

// Directly calls f, whose system calls reach the kernel. It must not block.
func Directly(f func()) {
	defer func(was bool) { isHandling = was }(isHandling)
	isHandling = true
	f()
}

// Refuse ends the run with an error in the setup, and with the caller's stack.
func Refuse(what, advice string) {
	link.Fail(fmt.Sprintf("the Raft %s. %s", what, advice))
}

// Kernel makes the call for real.
func (c Call) Kernel() (uintptr, syscall.Errno) {
	result, _, errno := c.kernel()
	return result, errno
}

//go:nosplit
func (c *Call) kernel() (r1, r2 uintptr, errno syscall.Errno) {
	for i, pointer := range &c.Pointers {
		if pointer != nil {
			c.Args[i] = uintptr(pointer)
		}
	}
	return syscall.RawSyscall6(c.Trap, c.Args[0], c.Args[1], c.Args[2], c.Args[3], c.Args[4], c.Args[5])
}

// Int returns an argument of C's type int, such as a descriptor.
func (c Call) Int(position int) int { return int(int32(c.Args[position])) }

// Descriptor returns the first argument of a call on a descriptor.
func (c Call) Descriptor() int { return c.Int(0) }

// Buffer returns the memory of a call whose arguments begin with (fd, buf, count), such as read.
func (c Call) Buffer() []byte { return unsafe.Slice((*byte)(c.Pointers[1]), c.Args[2]) }

// Text returns an argument that is a C string, or "" for a null pointer.
func (c Call) Text(position int) string {
	start, length := c.Pointers[position], 0
	for start != nil && *(*byte)(unsafe.Add(start, length)) != 0 {
		length++
	}
	return string(unsafe.Slice((*byte)(start), length))
}

// SetText replaces an argument by a C string.
func (c *Call) SetText(position int, text string) {
	c.Pointers[position] = unsafe.Pointer(unsafe.StringData(text + "\x00"))
}

func dispatch(trap uintptr, args [6]uintptr, pointers [6]unsafe.Pointer) (r1, r2 uintptr, errno syscall.Errno) {
	for i, argument := range args {
		if argument < 4096 { // a number, as in fcntl, which would crash the runtime as a pointer
			pointers[i] = nil
		}
	}
	c := Call{trap, args, pointers}
	if isHandling {
		return c.kernel()
	}
	isHandling = true
	r1, errno = handlers[trap](c)
	isHandling = false
	if errno != 0 {
		r1 = ^uintptr(0)
	}
	return r1, 0, errno
}

// OnDescriptor returns a handler for a call whose first argument is a descriptor. It leaves
// simulated sockets to Socket, and gives the rest to real.
func OnDescriptor(real Handler) Handler {
	return func(c Call) (result uintptr, errno syscall.Errno) {
		if c.Descriptor() < FirstSocket || Socket == nil {
			return real(c)
		}
		Wait(func() { result, errno = Socket(c) })
		return result, errno
	}
}
