package goroutines

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"time"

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
	adapter = &life{config: config, start: start}
	if scheduler.InMain() {
		adapter.run()
	}
	scheduler.ReplaceMain(adapter.run)
}

// A life is the adapter in one process.
type life struct {
	config Config
	start  func(*Server) (Raft, error)
	server Server
	raft   Raft
}

var (
	adapter *life
	// early has the requests that have arrived before Main, since an init function may block.
	early  []protocol.Request
	handle = func(request protocol.Request) { early = append(early, request) }
)

func init() {
	link.Handle(link.Server, func(data []byte) {
		var request protocol.Request
		if err := json.Unmarshal(data, &request); err != nil {
			link.Fail(fmt.Sprintf("the adapter cannot read a request of raft-ref (%v): build it again", err))
		}
		handle(request)
	})
}

func report(report protocol.Report) {
	data, err := json.Marshal(report)
	if err != nil {
		panic(err)
	}
	link.Send(link.Server, data)
}

// mistake ends the run because of an error in the adapter.
func mistake(format string, values ...any) { link.Fail(fmt.Sprintf(format, values...)) }

func (l *life) run() {
	handle = l.handle
	for _, request := range early {
		l.handle(request)
	}
	select {}
}

// handle must not block.
func (l *life) handle(request protocol.Request) {
	switch request.Kind {
	case protocol.Describe:
		link.Send(link.Messages, messages.Services())
		report(protocol.Report{Description: l.config.describe(request.Servers)})
	case protocol.Start:
		go l.begin(request.Setup)
	case protocol.SlowApply:
		l.server.slowest = request.Timeout
	default:
		go l.answer(request)
	}
}

// describe checks the configuration, and returns it for a cluster that by default has count members.
func (c Config) describe(count int) *protocol.Description {
	switch {
	case c.ElectionTimeout < time.Millisecond:
		mistake("Config.ElectionTimeout is %v: set it to your Raft's longest election timeout, such as 300 * time.Millisecond", c.ElectionTimeout)
	case c.Servers < 0 || c.Spares < 0 || c.Servers+c.Spares > protocol.MostServers:
		mistake("Config has %d Servers and %d Spares: give at most %d in all", c.Servers, c.Spares, protocol.MostServers)
	case c.ForceRestarts && c.Without&Restarts != 0:
		mistake("Config has both ForceRestarts and Without: Restarts: remove one of them")
	case c.Servers > 0:
		count = c.Servers
	}
	description := &protocol.Description{
		ElectionTimeout: c.ElectionTimeout, Without: c.Without, ForceRestarts: c.ForceRestarts, Addresses: map[int]string{},
	}
	for i := range count + c.Spares {
		id := i + 1
		if c.IDsFromZero {
			id = i
		}
		if i < count {
			description.Members = append(description.Members, id)
		} else {
			description.Spares = append(description.Spares, id)
		}
		address := c.address(id)
		if slices.Contains(slices.Collect(maps.Values(description.Addresses)), address) {
			mistake("Config.Address returns %q for two servers: give each its own host or port", address)
		}
		description.Addresses[id] = address
	}
	return description
}

func (c Config) address(id int) string {
	if c.Address == nil {
		return fmt.Sprintf("127.0.0.1:%d", 7000+id)
	}
	defer func() {
		if reason := recover(); reason != nil {
			mistake("Config.Address panics for server %d (%v): see Config.Servers and Config.IDsFromZero", id, reason)
		}
	}()
	return c.Address(id)
}

// begin starts the Raft, and tells the world which parts it has.
func (l *life) begin(setup *protocol.Setup) {
	l.server = Server{
		ID: setup.ID, Life: setup.Life, Dir: setup.Dir, Options: setup.Options,
		Members: setup.Members, IsSpare: !slices.Contains(setup.Members, setup.ID),
		Peers:     slices.DeleteFunc(slices.Clone(setup.Members), func(id int) bool { return id == setup.ID }),
		addresses: setup.Addresses, random: rand.New(rand.NewPCG(setup.Seed, 0)), slowest: l.server.slowest,
	}
	raft, err := l.start(&l.server)
	if err != nil {
		fmt.Fprintln(os.Stderr, "\nthe start function returns an error:", strings.ReplaceAll(err.Error(), "\n", "; "))
		os.Exit(1)
	}
	if raft.Propose == nil && raft.Write == nil {
		mistake("the start function returns a Raft with neither Propose nor Write: set one of them")
	}
	l.raft = raft
	report(protocol.Report{Started: &protocol.Started{Has: raft.parts(), Calls: slices.Sorted(maps.Keys(raft.Calls))}})
	if raft.State != nil || raft.Applied != nil {
		startSampling(&l.server, raft)
	}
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
	add(protocol.Applied, r.Applied != nil)
	add(protocol.State, r.State != nil)
	add(protocol.Add, r.AddServer != nil)
	add(protocol.Remove, r.RemoveServer != nil)
	add(protocol.Call, len(r.Calls) > 0)
	return parts
}

// answer makes a client's call.
func (l *life) answer(request protocol.Request) {
	ctx, cancel := context.WithTimeout(context.Background(), request.Timeout)
	defer cancel()
	answer := protocol.Answer{ID: request.ID}
	var err error
	switch command := (Command{request.Key, request.Value}); request.Kind {
	case protocol.Propose:
		err = l.raft.Propose(command)
	case protocol.Write:
		err = l.raft.Write(ctx, command)
	case protocol.Read:
		answer.Value, err = l.raft.Read(ctx, request.Key)
	case protocol.Local:
		answer.Value = l.raft.Local(request.Key)
	case protocol.Add:
		err = l.raft.AddServer(ctx, request.Member)
	case protocol.Remove:
		err = l.raft.RemoveServer(ctx, request.Member)
	case protocol.Call:
		err = l.raft.Calls[request.Key](ctx)
	}
	if err != nil {
		answer.HasFailed, answer.Error = true, err.Error()
	}
	report(protocol.Report{Answer: &answer})
}
