// This file gives RawNode and Node, the two interfaces of etcd's Raft library, one form. It is part
// of the adapter, the program through which the checker raft-ref drives that library one event at
// a time.
//
// A Node has a goroutine, which selects among its callers. It gets one call at a time, and runs
// until it is idle, so that it never has a choice. spawn runs a function on a new goroutine until
// all are blocked, and returns a pointer to whether it has returned. require reports a broken
// promise of the library's documentation.

package main

import (
	"context"
	"errors"
	"reflect"
	"unsafe"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"raftref/kit"
)

var (
	callsReturn = declare(Promise{Name: "calls-return", Harm: "progress", Source: "node.go, Node and node.run",
		Text: "A call of an idle Node returns. Only a proposal may wait: for a leader, or at a removed server."})
	callsCancel = promise("calls-cancel", "node.go, Node.Step",
		"A call that waits for a Node ends with its context.")
	tickReturns = promise("tick-returns", "node.go, newNode and node.Tick",
		"Tick does not wait for a busy Node.")
	oneReady = promise("one-ready", "node.go, Node.Advance",
		"Without AsyncStorageWrites, a Node offers the next Ready only after Advance.")
	stoppedNode = promise("stopped-node", "node.go, ErrStopped",
		"Once a Node is stopped, every call returns, with ErrStopped if it returns an error.")
	confStateNotNil = promise("conf-state-not-nil", "node.go, Node.ApplyConfChange",
		"ApplyConfChange never returns nil.")
)

// A node has the calls of a RawNode that a Node has too.
type node interface {
	Tick()
	Campaign() error
	Propose([]byte) error
	ProposeConfChange(pb.ConfChangeI) error
	ApplyConfChange(pb.ConfChangeI) *pb.ConfState
	Step(pbMessage) error
	Advance(raft.Ready)
	TransferLeader(uint64)
	ReadIndex([]byte)
	ReportUnreachable(uint64)
	ReportSnapshot(uint64, raft.SnapshotStatus)
	Status() raft.Status
	nextReady() (ready raft.Ready, exists bool)
}

// forgetter and nodeForgetter have ForgetLeader, which not all versions have.
type (
	forgetter     interface{ ForgetLeader() error }
	nodeForgetter interface {
		ForgetLeader(context.Context) error
	}
)

var _, hasForgetLeader = any(&raft.RawNode{}).(forgetter)

type rawNode struct{ *raft.RawNode }

func (n rawNode) nextReady() (ready raft.Ready, exists bool) {
	exists = n.HasReady()
	if exists {
		ready = n.Ready()
	}
	return ready, exists
}

// A threadedNode makes the calls of a server on a Node.
type threadedNode struct {
	inner  raft.Node
	server *server
}

//go:linkname runNode go.etcd.io/raft/v3.(*node).run
func runNode(node unsafe.Pointer)

// running has a function for each server id that ends the goroutine of its latest Node.
var running = map[uint64]func(){}

// adopt makes a new Node the server's node.
func (s *server) adopt(inner raft.Node) {
	if stop := running[s.config.ID]; stop != nil {
		stop()
	}
	n := threadedNode{inner, s}
	s.node, s.raw = n, *rawNodeField(inner)
	running[s.config.ID] = n.moveLoop()
}

// moveLoop moves the Node's loop to a goroutine of the adapter, since a panic on the library's own
// would end the process. It returns a function that ends the loop.
func (n threadedNode) moveLoop() (stop func()) {
	n.do("Stop", n.inner.Stop)
	done := n.reopen()
	spawn(func() { runNode(reflect.ValueOf(n.inner).UnsafePointer()) })
	return func() {
		if !*spawn(n.inner.Stop) { // the loop has panicked
			panics(func() { close(done) })
		}
	}
}

// reopen undoes Stop, without starting the loop. It returns the channel that Stop closes.
func (n threadedNode) reopen() chan struct{} {
	done := make(chan struct{})
	*doneField(n.inner) = done
	return done
}

// do makes a call that must return.
func (n threadedNode) do(name string, work func()) {
	n.server.require(callsReturn, *spawn(work), "%s blocks", name)
}

// try makes a call with a context, which ends if the call blocks. The error is then context.Canceled.
func (n threadedNode) try(name string, mayWait bool, work func(context.Context) error) (err error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	hasReturned := spawn(func() { err = work(ctx) })
	if *hasReturned {
		return err
	}
	n.server.require(callsReturn, mayWait, "%s blocks", name)
	cancel()
	awaitIdle()
	n.server.require(callsCancel, errors.Is(err, context.Canceled), "%s does not return the error of its context", name)
	return context.Canceled
}

func (n threadedNode) proposalsMayWait() bool {
	return n.server.current.Lead == raft.None || n.server.wasRemoved
}

func (n threadedNode) Tick() { n.do("Tick", n.inner.Tick) }

func (n threadedNode) Campaign() error { return n.try("Campaign", false, n.inner.Campaign) }

func (n threadedNode) ForgetLeader() error {
	return n.try("ForgetLeader", false, n.inner.(nodeForgetter).ForgetLeader)
}

func (n threadedNode) Propose(data []byte) error {
	return n.try("Propose", n.proposalsMayWait(), func(ctx context.Context) error { return n.inner.Propose(ctx, data) })
}

func (n threadedNode) ProposeConfChange(change pb.ConfChangeI) error {
	return n.try("ProposeConfChange", n.proposalsMayWait(), func(ctx context.Context) error {
		return n.inner.ProposeConfChange(ctx, change)
	})
}

func (n threadedNode) Step(m pbMessage) error {
	mayWait := pointer(m) != nil && get(m.Type) == pb.MsgProp && n.proposalsMayWait()
	return n.try("Step", mayWait, func(ctx context.Context) error { return n.inner.Step(ctx, m) })
}

func (n threadedNode) ApplyConfChange(change pb.ConfChangeI) *pb.ConfState {
	conf := n.server.machine.conf
	n.do("ApplyConfChange", func() { conf = n.inner.ApplyConfChange(change) })
	return conf
}

func (n threadedNode) Advance(raft.Ready) {
	_, isOffered := n.nextReady()
	n.server.require(oneReady, !isOffered, "a second Ready is offered")
	n.do("Advance", n.inner.Advance)
}

func (n threadedNode) TransferLeader(target uint64) {
	leader := n.server.current.Lead
	n.do("TransferLeadership", func() { n.inner.TransferLeadership(context.Background(), leader, target) })
}

func (n threadedNode) ReadIndex(request []byte) {
	n.do("ReadIndex", func() { kit.Check(n.inner.ReadIndex(context.Background(), request)) })
}

func (n threadedNode) ReportUnreachable(id uint64) {
	n.do("ReportUnreachable", func() { n.inner.ReportUnreachable(id) })
}

func (n threadedNode) ReportSnapshot(id uint64, status raft.SnapshotStatus) {
	n.do("ReportSnapshot", func() { n.inner.ReportSnapshot(id, status) })
}

func (n threadedNode) Status() raft.Status {
	status := n.server.raw.Status()
	n.do("Status", func() { status = n.inner.Status() })
	return status
}

func (n threadedNode) nextReady() (ready raft.Ready, exists bool) {
	select {
	case ready, exists = <-n.inner.Ready():
		awaitIdle()
	default:
	}
	return ready, exists
}

// stop stops the Node while a proposal may wait, and then makes every call. It does so again on a
// Node without a loop, which to its callers is a Node that stays busy.
func (n threadedNode) stop() {
	s, inner, background := n.server, n.inner, context.Background()
	change := changeV1(pb.ConfChangeUpdateNode, s.config.ID, nil)
	proposed := spawn(func() { _ = inner.Propose(background, nil) })
	n.do("Stop", inner.Stop)
	s.require(stoppedNode, *proposed, "an earlier Propose still blocks")

	returns := func(name string, work func()) { s.require(stoppedNode, *spawn(work), "%s blocks", name) }
	returns("Stop", inner.Stop)
	returns("Tick", inner.Tick)
	returns("Advance", inner.Advance)
	returns("Status", func() { inner.Status() })
	returns("ReportUnreachable", func() { inner.ReportUnreachable(1) })
	returns("ReportSnapshot", func() { inner.ReportSnapshot(1, raft.SnapshotFailure) })
	returns("TransferLeadership", func() { inner.TransferLeadership(background, 1, 2) })
	returns("ApplyConfChange", func() {
		s.require(confStateNotNil, inner.ApplyConfChange(change) != nil, "ApplyConfChange of a stopped Node returns nil")
	})
	withContext := []struct {
		name string
		call func(context.Context) error
	}{
		{"Campaign", inner.Campaign},
		{"Propose", func(ctx context.Context) error { return inner.Propose(ctx, nil) }},
		{"ProposeConfChange", func(ctx context.Context) error { return inner.ProposeConfChange(ctx, change) }},
		{"ReadIndex", func(ctx context.Context) error { return inner.ReadIndex(ctx, []byte{0}) }},
		{"Step", func(ctx context.Context) error { return inner.Step(ctx, newMessage(pb.MsgHeartbeat, 1, 1)) }},
	}
	for _, each := range withContext {
		returns(each.name, func() {
			err := each.call(background)
			s.require(stoppedNode, errors.Is(err, raft.ErrStopped), "%s returns %v", each.name, err)
		})
	}

	defer close(n.reopen())
	for _, each := range withContext {
		_ = n.try(each.name, true, each.call)
	}
	_ = n.try("TransferLeadership", true, func(ctx context.Context) error {
		inner.TransferLeadership(ctx, 1, 2)
		return ctx.Err()
	})
	// These are more ticks than the Node's channel for them holds.
	s.require(tickReturns, *spawn(func() { repeat(300, inner.Tick) }), "Tick blocks at a busy Node")
}
