//go:build raftref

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
