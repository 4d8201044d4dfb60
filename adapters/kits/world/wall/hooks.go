//go:build raftref

// This file connects the wall to package syscall. raft-ref's overlay of the standard library adds the
// variables that make it call dispatch in place of the kernel.

package wall

import (
	"syscall"

	"raftref/goroutines/link"
)

func hook(trap uintptr, mask uint8) {
	if link.Connected() {
		syscall.RaftrefPointers[trap] = mask
		syscall.RaftrefHook, syscall.RaftrefExecHook = dispatch, refuseProgram
	}
}

// Unhooked is Directly for a function that starts a program. No hook can run between a fork and its exec.
func Unhooked(f func()) {
	syscall.RaftrefHook, syscall.RaftrefExecHook = nil, nil
	f()
	syscall.RaftrefHook, syscall.RaftrefExecHook = dispatch, refuseProgram
}
