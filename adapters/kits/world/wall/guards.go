// This file keeps a server under test from reaching outside the simulation by raw system calls.
// Opening a real socket, signalling another process or starting a program ends the run, with advice
// for the author of the adapter.

package wall

import (
	"fmt"
	"os"
	"syscall"
)

// These calls have the same numbers on all architectures, and package syscall lacks them.
const sysPidfdOpen, sysIoUringSetup = 434, 425

func init() {
	Intercept(syscall.SYS_SOCKET, guardSocket)
	Intercept(syscall.SYS_KILL, guardSignal)
	Intercept(syscall.SYS_TGKILL, guardSignal)
	// Programs fall back to the plain calls, which the kit sees.
	for _, trap := range []uintptr{sysPidfdOpen, sysIoUringSetup, syscall.SYS_IO_SETUP} {
		Intercept(trap, func(Call) (uintptr, syscall.Errno) { return 0, syscall.ENOSYS })
	}
	// These calls may be made on a simulated socket, which the kernel does not know. OnDescriptor
	// then hands them to package network; on any other descriptor, they reach the kernel.
	//
	// The numbers are the positions of the arguments that are pointers. Go may move a stack while a
	// handler runs, and updates only the addresses that it knows to be pointers.
	for trap, pointers := range map[uintptr][]int{
		syscall.SYS_READ: {1}, syscall.SYS_READV: {1}, syscall.SYS_SHUTDOWN: {}, syscall.SYS_DUP: {},
		syscall.SYS_WRITEV:     {1},
		syscall.SYS_GETSOCKOPT: {3, 4}, syscall.SYS_SETSOCKOPT: {3},
		syscall.SYS_GETSOCKNAME: {1, 2}, syscall.SYS_GETPEERNAME: {1, 2},
		syscall.SYS_RECVMSG: {1}, syscall.SYS_SENDMSG: {1},
		syscall.SYS_RECVFROM: {1, 4, 5}, syscall.SYS_SENDTO: {1, 4},
	} {
		Intercept(trap, OnDescriptor(Call.Kernel), pointers...)
	}
}

func guardSocket(c Call) (uintptr, syscall.Errno) {
	if domain := c.Int(0); domain != syscall.AF_NETLINK { // by which net.Interfaces asks the kernel
		Refuse("opens a real socket", "Only the sockets of package net are simulated: use net.Listen and net.Dial")
	}
	return c.Kernel()
}

// guardSignal lets a server end itself. Its process id is simulated, so the real call would hit
// another process.
func guardSignal(c Call) (uintptr, syscall.Errno) {
	pid, signal := c.Int(0), syscall.Signal(c.Int(1))
	if c.Trap == syscall.SYS_TGKILL {
		signal = syscall.Signal(c.Int(2))
	}
	isOwn := pid == os.Getpid()
	switch {
	case signal == 0 && isOwn:
		return 0, 0
	case signal == 0: // a question, such as whether the owner of a lock file lives
		return 0, syscall.ESRCH
	case isOwn:
		os.Exit(128 + int(signal))
	}
	Refuse(fmt.Sprintf("sends the signal %q to another process", signal), "No signal was sent. Leave that out of the adapter's start")
	return 0, syscall.EPERM
}

// refuseProgram ends the run. Package syscall calls it before it starts a program, as for os/exec;
// hooks.go installs it there.
func refuseProgram(program string) {
	Refuse("starts the program "+program, "A subprocess would run outside the simulation: start the server by a function that needs none")
}
