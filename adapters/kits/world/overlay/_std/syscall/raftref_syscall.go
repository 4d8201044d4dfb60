package syscall

import "unsafe"

var (
	// RaftrefHook makes the system calls that RaftrefPointers lists, in place of the kernel.
	RaftrefHook func(trap uintptr, args [6]uintptr, pointers [6]unsafe.Pointer) (r1, r2 uintptr, err Errno)
	// RaftrefPointers has, for each call, a bit for each argument that is a pointer. It is 0 for
	// a call that goes straight to the kernel, so a hooked call also has a higher bit.
	RaftrefPointers [512]uint8
	// RaftrefExecHook is called before a program is started.
	RaftrefExecHook func(program string)
)

// raftrefCall calls RaftrefHook. An argument may point into the stack, which the hook may move. So
// such arguments become pointers again, which move with it, before the stack can grow.
//
//go:nosplit
//go:nocheckptr
func raftrefCall(trap, a1, a2, a3, a4, a5, a6 uintptr) (r1, r2 uintptr, err Errno) {
	args := [6]uintptr{a1, a2, a3, a4, a5, a6}
	var pointers [6]unsafe.Pointer
	mask := RaftrefPointers[trap%uintptr(len(RaftrefPointers))]
	if mask == 0 {
		return RawSyscall6(trap, a1, a2, a3, a4, a5, a6)
	}
	for i := range args {
		if mask>>i&1 != 0 {
			pointers[i] = *(*unsafe.Pointer)(unsafe.Pointer(&args[i]))
		}
	}
	return RaftrefHook(trap, args, pointers)
}
