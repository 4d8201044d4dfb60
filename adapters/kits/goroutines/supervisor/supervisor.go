// Package supervisor runs an unchanged Linux program as a server of the world.
//
//	supervisor CLIENT COMMAND...
//
// To the world, the supervisor is an adapter like any other. It traces two programs on the server's machine: the
// client, which is the user's adapter in Python, and the server itself, whose command line the client tells.
//
// Each of their threads is a goroutine here. It lets the thread run up to its next system call, and serves that call
// by the kit's own clock, sockets and files. So one thread runs at a time, the seed chooses their order, and all
// faults are those of a Raft with goroutines. A call without a handler ends the run without a verdict.
//
//	tracing.go      stops and resumes a thread; image.go prepares a new program
//	calls.go        the table of handlers, and the calls that describe the machine
//	waiting.go      clocks, sleeps and futexes; processes.go has threads, children and signals
//	descriptors.go  the table of open files, and reads and writes; polling.go waits for them
//	paths.go        calls on paths and memory maps, for package disk; aio.go has asynchronous writes
//	sockets.go      calls on sockets, for package network
//	output.go       what the programs print, and the words for their end
package supervisor

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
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

// A launch is the client's first message.
type launch struct {
	Command, Env []string
	Started      protocol.Started
}

// A mailbox is the client's descriptor 3. Each read gets a protocol.Request, and each write is a protocol.Report.
type mailbox struct {
	requests [][]byte
	launches chan launch
}

var (
	setup     protocol.Setup
	setupText string
	client    = mailbox{launches: make(chan launch, 1)}
	// onListen is called when a socket begins to listen.
	onListen = func() {}
)

func init() {
	link.OnStart(link.Server, func(data []byte) {
		setupText = string(data)
		check(json.Unmarshal(data, &setup))
		scheduler.StepWallClock(setup.ClockOffset)
	})
	link.Handle(link.Server, func(data []byte) {
		var request protocol.Request
		switch check(json.Unmarshal(data, &request)); request.Kind {
		case protocol.SlowApply:
		case protocol.StepClock:
			scheduler.StepWallClock(request.Timeout)
			readWallClock()
		default:
			client.requests = append(client.requests, data)
			changed()
		}
	})
}

// Main runs one life of a server, and does not return.
func Main() {
	if !link.Connected() {
		link.Fail("this program is part of `raft-ref conform`, which starts it")
	}
	command, variables := append(os.Args[1:], setupText), environment()
	if setup.Describe > 0 {
		describe(command, variables)
	}
	prepareTracing()
	readWallClock()
	disk.IsStarting = true
	start(command, variables, true).install(&file{stream: &client, isStream: true}, 0, false)
	given := <-client.launches
	syscall.Sync() // what the client has prepared is the operator's work, which no fault takes
	onListen = func() {
		onListen, disk.IsStarting = func() {}, false
		report, _ := json.Marshal(protocol.Report{Started: &given.Started}) // only texts
		link.Send(link.Server, report)
	}
	start(given.Command, given.Env, false)
	select {}
}

// environment returns the user's variables, without those that the world sets for a Raft with goroutines.
func environment() []string {
	return slices.DeleteFunc(os.Environ(), func(it string) bool { return it == "GOGC=off" || strings.HasPrefix(it, "RAFT_REF_") })
}

// describe hands the world the client's description of the cluster. That needs no tracing.
func describe(command, variables []string) {
	report := must(os.CreateTemp("", "description"))
	printed := must(os.CreateTemp("", "output"))
	var status syscall.WaitStatus
	wall.Unhooked(func() {
		files := []uintptr{printed.Fd(), printed.Fd(), printed.Fd(), report.Fd()}
		pid := must(syscall.ForkExec(command[0], command, &syscall.ProcAttr{Dir: disk.WorkingDir(), Env: variables, Files: files}))
		for _, err := syscall.Wait4(pid, &status, 0, nil); err == syscall.EINTR; {
			_, err = syscall.Wait4(pid, &status, 0, nil)
		}
	})
	if status != 0 {
		(&output{last: must(os.ReadFile(printed.Name()))}).end(status, true)
	}
	link.Send(link.Server, must(os.ReadFile(report.Name())))
	select {}
}

// start starts a program, which first runs when the caller blocks.
func start(command, variables []string, isClient bool) *process {
	p := newProcess(nil)
	p.isClient, p.dir = isClient, disk.WorkingDir()
	printed := &output{}
	for _, each := range []stream{&silence{}, printed, printed} {
		p.install(&file{stream: each, isStream: true, flags: syscall.O_RDWR}, 0, false)
	}
	p.onEnd = func(status syscall.WaitStatus) { printed.end(status, isClient) }
	var err error
	wall.Unhooked(func() {
		program := command[0]
		if !strings.Contains(program, "/") {
			program, err = exec.LookPath(program)
		}
		if err == nil {
			attributes := &syscall.SysProcAttr{Ptrace: true, Pdeathsig: syscall.SIGKILL}
			p.pid, err = syscall.ForkExec(program, command, &syscall.ProcAttr{Dir: p.dir, Env: variables, Sys: attributes})
		}
	})
	if err == syscall.EPERM && isClient {
		unsupported("this kernel forbids ptrace", tracingRemedy)
	} else if err != nil {
		link.Fail(fmt.Sprintf("%s cannot be started (%v): build or install it, or correct the adapter's command", command[0], err))
	}
	go p.newThread(p.pid, p.id).begin()
	return p
}

func (m *mailbox) events() uint32 { return pollOut | when(len(m.requests) > 0, pollIn) }
func (m *mailbox) close()         {}

func (m *mailbox) read(data []byte) (int, syscall.Errno) {
	if len(m.requests) == 0 {
		return 0, syscall.EAGAIN
	}
	// A request ends with a line break, since a large command takes several reads.
	count := copy(data[:len(data)-1], m.requests[0])
	if m.requests[0] = m.requests[0][count:]; len(m.requests[0]) == 0 {
		m.requests, data[count] = m.requests[1:], '\n'
		count++
	}
	return count, 0
}

func (m *mailbox) write(data []byte) (int, syscall.Errno) {
	if m.launches == nil {
		link.Send(link.Server, data)
		return len(data), 0
	}
	var given launch
	check(json.Unmarshal(data, &given))
	m.launches <- given
	m.launches = nil
	return len(data), 0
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
func when[T int | int64 | uint32 | uint64](holds bool, value T) T {
	if holds {
		return value
	}
	return 0
}
