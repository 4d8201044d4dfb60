// This file speeds up the pipes between the checker raft-ref and its adapter for etcd's Raft
// library. It reads the requests and writes the replies without Go's scheduler.
//
// An ordinary read that blocks hands the processor to another thread, and wakes the runtime's
// monitor. That costs about as much as a step of Raft, and is not needed: between two requests, all
// other goroutines are blocked.

package main

import (
	"os"
	"runtime"
	"syscall"
	"unsafe"
)

// rawFile tries a raw system call first. Errors, short writes and the end of the input are left to
// the methods of the file.
type rawFile struct{ file *os.File }

func (f rawFile) Read(buffer []byte) (int, error) {
	count := f.transfer(syscall.SYS_READ, buffer)
	if count == 0 {
		return f.file.Read(buffer)
	}
	runtime.Gosched() // The wait has used up time; a new time slice avoids preemption within the step.
	return count, nil
}

func (f rawFile) Write(buffer []byte) (int, error) {
	count := f.transfer(syscall.SYS_WRITE, buffer)
	if count == len(buffer) {
		return count, nil
	}
	rest, err := f.file.Write(buffer[count:])
	return count + rest, err
}

// transfer returns the number of bytes that the system call has read or written, or 0.
func (f rawFile) transfer(call uintptr, buffer []byte) int {
	if runtime.GOOS != "linux" || len(buffer) == 0 { // Only Linux has stable system calls.
		return 0
	}
	count, _, errno := syscall.RawSyscall(call, f.file.Fd(), uintptr(unsafe.Pointer(&buffer[0])), uintptr(len(buffer)))
	if errno != 0 {
		return 0
	}
	return int(count)
}
