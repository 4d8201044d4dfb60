// This file is the entry point of a user's adapter, and runs inside each server's process. Main starts
// the user's Raft. From then on, the world, the parent process that runs the cluster, sends it
// clients' requests such as a write. Each becomes a call of the function that the adapter has put into
// its Raft struct, and the result is reported back.

package goroutines

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"raftref/goroutines/disk"
	"raftref/goroutines/inspect"
	"raftref/goroutines/link"
	"raftref/goroutines/messages"
	_ "raftref/goroutines/network" // installs its hooks
	"raftref/goroutines/protocol"
	"raftref/goroutines/scheduler"
)

// Main runs one life of a server. It calls start, which starts the Raft and returns its calls. If the
// Raft's own start never returns, start must call it in a goroutine.
//
// Main does not return, unless it is called from an init function. It then runs in place of the
// package's main function, which start may call.
func Main(config Config, start func(s *Server) (Raft, error)) {
	if !scheduler.Patched || !link.Connected() {
		fmt.Fprintln(os.Stderr, "This program is an adapter, which only raft-ref can build and run: use `raft-ref conform` or `go test`.")
		os.Exit(2)
	}
	// The world starts one process only to learn the Config, and the types of any gRPC services.
	if setup.Describe > 0 {
		link.Send(link.Messages, messages.Services())
		report(protocol.Report{Description: config.describe(setup.Describe)})
		select {} // the program's further init functions may need its arguments
	}
	if scheduler.InMain() {
		live(start)
	}
	scheduler.ReplaceMain(func() { live(start) })
}

var (
	setup protocol.Setup
	// own is the server of this process, and raft has its calls once it has started.
	own  *Server
	raft Raft
)

func init() {
	link.OnStart(link.Server, func(data []byte) {
		decode(data, &setup)
		own = newServer(setup)
		scheduler.StepWallClock(setup.ClockOffset)
		link.OnRecover(reportRecovered)
	})
	link.Handle(link.Server, func(data []byte) {
		var request protocol.Request
		switch decode(data, &request); request.Kind {
		case protocol.SlowApply:
			own.slowest = request.Timeout
		case protocol.StepClock:
			scheduler.StepWallClock(request.Timeout)
		default:
			go raft.answer(request)
		}
	})
}

func decode(data []byte, into any) {
	if err := json.Unmarshal(data, into); err != nil {
		mistake("the adapter cannot read a request of raft-ref (%v): build it again", err)
	}
}

func encode(value any) []byte {
	data, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return data
}

func report(report protocol.Report) { link.Send(link.Server, encode(report)) }

// mistake ends the run because of an error in the adapter.
func mistake(format string, values ...any) { link.Fail(fmt.Sprintf(format, values...)) }

// live starts the Raft, tells the world which parts it has, and never returns.
func live(start func(*Server) (Raft, error)) {
	var err error
	disk.IsStarting = true
	raft, err = start(own)
	disk.IsStarting = false
	if err != nil {
		fmt.Fprintln(os.Stderr, "\nthe start function returns an error:", strings.ReplaceAll(err.Error(), "\n", "; "))
		os.Exit(1)
	}
	if raft.Propose == nil && raft.Write == nil {
		mistake("the start function returns a Raft with neither Propose nor Write: set one of them")
	}
	report(protocol.Report{Started: &protocol.Started{Has: raft.parts(), Calls: slices.Sorted(maps.Keys(raft.Calls))}})
	if raft.State != nil || raft.Applied != nil {
		startSampling(own, raft)
	}
	select {}
}

func (r Raft) parts() (parts []string) {
	add := func(name string, exists bool) {
		if exists {
			parts = append(parts, name)
		}
	}
	add(protocol.Propose, r.Propose != nil)
	add(protocol.Write, r.Write != nil)
	add(protocol.Read, r.Read != nil)
	add(protocol.Local, r.Local != nil)
	add(protocol.Delete, r.Delete != nil)
	add(protocol.CompareAndSet, r.CompareAndSet != nil)
	add(protocol.ReadAll, r.ReadAll != nil)
	add(protocol.Applied, r.Applied != nil)
	add(protocol.State, r.State != nil)
	add(protocol.Add, r.AddServer != nil)
	add(protocol.Remove, r.RemoveServer != nil)
	add(protocol.Call, len(r.Calls) > 0)
	return parts
}

// answer makes a client's call.
func (r Raft) answer(request protocol.Request) {
	ctx, cancel := context.WithTimeout(context.Background(), request.Timeout)
	defer cancel()
	answer := protocol.Answer{ID: request.ID}
	var err error
	switch command := (Command{request.Key, request.Value}); request.Kind {
	case protocol.Propose:
		err = r.Propose(command)
	case protocol.Write:
		err = r.Write(ctx, command)
	case protocol.Read:
		answer.Value, err = r.Read(ctx, request.Key)
	case protocol.Delete:
		err = r.Delete(ctx, request.Key)
	case protocol.CompareAndSet:
		var hasSet bool
		if hasSet, err = r.CompareAndSet(ctx, command, request.Expected); hasSet {
			// The value without its padding says that the key was set. An empty one says that it
			// was not.
			answer.Value = request.Value[:protocol.ValueLength]
		}
	case protocol.ReadAll:
		answer.Value, err = r.readAll(ctx)
	case protocol.Local:
		answer.Value = r.Local(request.Key)
	case protocol.Add:
		err = r.AddServer(ctx, request.Member)
	case protocol.Remove:
		err = r.RemoveServer(ctx, request.Member)
	case protocol.Call:
		err = r.Calls[request.Key](ctx)
	}
	if err != nil {
		answer.HasFailed, answer.Error = true, err.Error()
	}
	report(protocol.Report{Answer: &answer})
}

// readAll returns the clients' values in the result of ReadAll, joined by commas.
func (r Raft) readAll(ctx context.Context) (string, error) {
	all, err := r.ReadAll(ctx)
	if err != nil || all == nil {
		return "", err
	}
	commands, err := new(inspect.List).Commands(all)
	if err != nil {
		mistake("the result of Raft.ReadAll %v", err)
	}
	var values []string
	for _, command := range commands {
		values = append(values, command.Values)
	}
	return strings.Join(values, ","), nil
}
