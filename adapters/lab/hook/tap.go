// This file records one of the MIT 6.5840 Raft lab's own tests of a student's solution, so that the
// checker raft-ref can compare its messages with the rules of Raft. raft-ref edits a copy of the
// lab's sources to call the exported functions. A life is a server from one start to the next
// crash.
//
// The test keeps its own network. Each RPC crosses it in an envelope with an id, so that its
// sending, delivery, reply and return can be matched without knowing how that network works.

package raftrefhook

import (
	"reflect"
	"time"
)

var (
	tapped    []*life                   // all lives so far
	receivers = map[interface{}]*life{} // by apply channel
	hasStored = map[int]bool{}          // by server: whether it had persisted anything at its last crash
)

// Tap wraps the constructor Make, to which variable points, so that each start is recorded. The
// recording ends if a server starts while it is running, or has lost its persisted state.
func Tap(variable interface{}) {
	slot := reflect.ValueOf(variable).Elem()
	construct := reflect.ValueOf(slot.Interface())
	positions := parametersOf(slot.Type())
	if isVirtual { // short pauses stand in for the jitter of real threads
		pauses.chance = 0.05
		pauses.longest = time.Millisecond
		applyPauses()
	}
	slot.Set(reflect.MakeFunc(slot.Type(), func(args []reflect.Value) (results []reflect.Value) {
		server := asInt(args[positions.me])
		persister := args[positions.persister].Interface()
		isEmpty := !hasRaftState(persister)
		var node *life
		locked(func() {
			isNew := isEmpty && hasStored[server]
			for _, earlier := range tapped {
				isNew = isNew || earlier.server == server && !earlier.isDown
			}
			if isNew {
				endWire("the test starts a second cluster, or restarts a server in an unknown way")
			}
			node = recordStart(server, args[positions.ends], persister)
			tapped = append(tapped, node)
			receivers[channelOf(args[positions.applyCh])] = node
		})
		if slot.Type().IsVariadic() {
			results = construct.CallSlice(args)
		} else {
			results = construct.Call(args)
		}
		locked(func() { node.raft = reflect.ValueOf(results[0].Interface()) })
		return results
	}))
}

// channelOf returns the identity of a channel, whatever its direction, or nil for another value.
func channelOf(value reflect.Value) interface{} {
	if value.Kind() != reflect.Chan {
		return nil
	}
	return value.Pointer()
}

// hasRaftState reports whether a persister holds any state. It assumes so if it cannot read it.
func hasRaftState(persister interface{}) bool {
	reader, canRead := persister.(interface{ ReadRaftState() []byte })
	return !canRead || len(reader.ReadRaftState()) > 0
}

// Copied records the crash of the server that owns a persister. It is called before each copy of a
// persister, which is how every version of the tester crashes a server.
func Copied(persister interface{}) {
	var node *life
	locked(func() {
		for _, started := range tapped {
			if started.persister == persister && !started.isDown {
				node = started
				node.recordCrash()
			}
		}
	})
	if node != nil {
		isStored := hasRaftState(persister)
		locked(func() { hasStored[node.server] = isStored })
	}
}

// Received records a value that the tester has read, if the channel is an apply channel. It is
// called in the tester's own loops, since a relaying goroutine would add a buffer and hide
// deadlocks.
func Received(channel, value interface{}) {
	locked(func() {
		if node := receivers[channelOf(reflect.ValueOf(channel))]; node != nil {
			node.apply(concrete(reflect.ValueOf(value)))
		}
	})
}

// RaftrefTap is the service that opens the envelopes for one server.
type RaftrefTap struct{ node *life }

// Request and Response are the envelopes.
type (
	Request  request
	Response response
)

// Deliver is the RPC handler that unwraps a request, and runs the solution's handler for it.
func (tap *RaftrefTap) Deliver(asked *Request, answer *Response) {
	found, _ := tap.node.handle(request(*asked))
	*answer = Response(found)
}

// Service returns the object to register for RPCs: a RaftrefTap for a Raft, and otherwise the
// receiver itself.
func Service(receiver interface{}) interface{} {
	mu.Lock()
	defer mu.Unlock()
	for _, node := range tapped {
		if node.raft.IsValid() && node.raft.Interface() == receiver {
			return &RaftrefTap{node}
		}
	}
	return receiver
}

// tappedCall records an RPC, and sends it in an envelope over the lab's network.
func tappedCall(conn link, method string, args, reply interface{}, original callFunc) bool {
	mayPause()
	asked := send(conn, method, args)
	if isVirtual { // or an exchange without a sleep would stop the clock
		var delay time.Duration
		locked(func() { delay = between(100*time.Microsecond, 500*time.Microsecond) })
		time.Sleep(delay)
	}
	var answer Response
	if !original("RaftrefTap.Deliver", (*Request)(&asked), &answer) {
		return false
	}
	receive(method, response(answer), reply)
	return true
}
