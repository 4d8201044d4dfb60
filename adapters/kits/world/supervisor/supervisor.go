// Package supervisor runs an unchanged Linux program as a server of the world.
//
//	supervisor DIRECTORY CLIENT-COMMAND...
//
// To the world, the supervisor is an adapter like any other. It traces two programs on the server's machine: the
// client, which is the user's adapter in Python, and the server itself, whose command line the client tells.
//
// Each of their threads is a goroutine here. It lets the thread run up to its next system call, and serves that call
// by the kit's own clock, sockets and files. So one thread runs at a time, the seed chooses their order, and all
// faults are those of a Raft with goroutines. A call that is not modelled is declined, and the world is told.
//
//	client.go       starts the client, and carries its messages
//	tracing.go      stops and resumes a thread; image.go prepares a new program
//	table.go        what is modelled; calls.go serves that, and declines.go all else
//	machine.go      the calls that describe the machine, with netlink.go; procfs.go has a process's files in /proc
//	processes.go    threads and children; identity.go has their ids and limits
//	waiting.go      clocks and sleeps; also futexes.go, signals.go and timers.go
//	descriptors.go  the table of open files; transfers.go and splice.go read and write, and polling.go waits
//	paths.go        calls on paths, for package disk; also status.go, locks.go, mappings.go, aio.go and pipes.go
//	sockets.go      calls on sockets, with options.go; inet.go hands them to package network, and unix.go has the local ones
//	output.go       what the programs print, and the words for their end; waits.go has those for their calls
//	deaths.go       what a thread prints as it dies
package supervisor

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"

	"raftref/goroutines/disk"
	"raftref/goroutines/link"
	_ "raftref/goroutines/network" // installs its hooks
	"raftref/goroutines/protocol"
	"raftref/goroutines/scheduler"
	"raftref/goroutines/wall"
)

var (
	setup protocol.Setup
	// onListen is called when a socket begins to listen.
	onListen = func() {}
)

func init() {
	link.OnStart(link.Server, func(data []byte) {
		client.add(data)
		check(json.Unmarshal(data, &setup))
		scheduler.StepWallClock(setup.ClockOffset)
	})
	link.Handle(link.Server, func(data []byte) {
		var request protocol.Request
		switch check(json.Unmarshal(data, &request)); request.Kind {
		// This fault slows down a state machine through a hook, which an unchanged program lacks.
		case protocol.SlowApply:
		case protocol.StepClock:
			scheduler.StepWallClock(request.Timeout)
			readWallClock()
		default:
			client.add(data)
		}
	})
}

// Main runs one life of a server, and does not return.
func Main() {
	if !link.Connected() {
		link.Fail("this program is part of `raft-ref conform`, which starts it")
	}
	link.Supervise()
	prepareTracing()
	readWallClock()
	disk.IsStarting = true
	startClient(os.Args[1], os.Args[2:])
	// The client tells the server's command line once it has prepared the server's files.
	given := <-launches
	syscall.Sync() // what the client has prepared is the operator's work, which no fault takes
	onListen = func() {
		onListen, disk.IsStarting = func() {}, false
		report, _ := json.Marshal(protocol.Report{Started: &given.Started}) // only texts
		link.Send(link.Server, report)
	}
	newProgram(os.Args[1], false).start(given.Command, given.Env)
	select {}
}

// environment returns the user's variables, without those that the world sets for a Raft with goroutines.
func environment() []string {
	return slices.DeleteFunc(os.Environ(), func(it string) bool { return it == "GOGC=off" || strings.HasPrefix(it, "RAFT_REF_") })
}

// newProgram returns the process of the client or the server, without a thread.
func newProgram(dir string, isClient bool) *process {
	p, printed := newProcess(nil), &output{}
	p.isClient, p.dir = isClient, dir
	p.onEnd = func(status syscall.WaitStatus) { printed.end(status, isClient) }
	for _, each := range []stream{&silence{}, printed, printed} {
		p.installStream(each, 0)
	}
	if isClient {
		p.id = clientID
		p.installStream(&client, 0)
	}
	return p
}

// start starts a program, which first runs when the caller blocks.
func (p *process) start(command, variables []string) {
	var err error
	attributes := &syscall.ProcAttr{Dir: p.dir, Env: variables, Sys: &syscall.SysProcAttr{Ptrace: true, Pdeathsig: syscall.SIGKILL}}
	wall.Unhooked(func() { p.pid, err = syscall.ForkExec(command[0], command, attributes) })
	if err == syscall.EPERM && p.isClient {
		unsupported("this kernel forbids ptrace", tracingRemedy)
	} else if err != nil {
		link.Fail(fmt.Sprintf("%s cannot be started (%v): install it, set build in raft-ref.toml, which also builds a base, or correct the adapter's command", command[0], err))
	}
	go p.newThread(p.pid, p.id).begin()
}

// unsupported ends the run without a verdict, since the supervisor cannot do what a program needs.
func unsupported(what, remedy string) { link.End(link.UnsupportedPrefix + what + ": " + remedy) }

func check(err error) {
	if err != nil {
		link.Fail("the supervisor has failed: " + err.Error())
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// when returns a value if a condition holds, and else 0.
func when[T ~int | ~int64 | ~uint32 | ~uint64](holds bool, value T) T {
	if holds {
		return value
	}
	return 0
}
