package raftrefhook

import (
	"reflect"
	"time"
)

// A test of the lab keeps its own network. Each call crosses it in an envelope, so that its four
// moments are paired without knowing how that network works.

var (
	tapped    []*life
	receivers = map[interface{}]*life{} // by apply channel
	hasStored = map[int]bool{}          // by server, at its last crash
)

// Tap wraps the constructor that the variable points to.
func Tap(variable interface{}) {
	slot := reflect.ValueOf(variable).Elem()
	construct := reflect.ValueOf(slot.Interface())
	roles := parametersOf(slot.Type())
	if isVirtual { // real threads are not in step either
		pauses.chance, pauses.longest = 0.05, time.Millisecond
	}
	slot.Set(reflect.MakeFunc(slot.Type(), func(args []reflect.Value) (results []reflect.Value) {
		server, persister := asInt(args[roles.me]), args[roles.persister].Interface()
		isEmpty := !stores(persister)
		var own *life
		locked(func() {
			isNew := isEmpty && hasStored[server]
			for _, each := range tapped {
				isNew = isNew || each.server == server && !each.isDown
			}
			if isNew {
				endWire("the test starts a second cluster, or restarts a server in an unknown way")
			}
			own = born(server, args[roles.ends], persister)
			tapped = append(tapped, own)
			receivers[channelOf(args[roles.applyCh])] = own
		})
		if slot.Type().IsVariadic() {
			results = construct.CallSlice(args)
		} else {
			results = construct.Call(args)
		}
		locked(func() { own.raft = reflect.ValueOf(results[0].Interface()) })
		return results
	}))
}

func channelOf(value reflect.Value) interface{} {
	if value.Kind() != reflect.Chan {
		return nil
	}
	return value.Pointer()
}

func stores(persister interface{}) bool {
	reader, canRead := persister.(interface{ ReadRaftState() []byte })
	return !canRead || len(reader.ReadRaftState()) > 0
}

// Copied precedes each copy of a persister, which is how every harness crashes a server.
func Copied(persister interface{}) {
	var own *life
	locked(func() {
		for _, each := range tapped {
			if each.persister == persister && !each.isDown {
				own = each
				own.died()
			}
		}
	})
	if own != nil {
		isStored := stores(persister)
		locked(func() { hasStored[own.server] = isStored })
	}
}

// Received begins each turn of a loop of the harness over a channel. A relay would add a buffer,
// and hide deadlocks.
func Received(channel, value interface{}) {
	locked(func() {
		if own := receivers[channelOf(reflect.ValueOf(channel))]; own != nil {
			own.apply(concrete(reflect.ValueOf(value)))
		}
	})
}

// RaftrefTap is the service that opens the envelopes for one server.
type RaftrefTap struct{ own *life }

// Request and Response are the envelopes.
type (
	Request  request
	Response response
)

// Deliver is the only handler.
func (tap *RaftrefTap) Deliver(asked *Request, answer *Response) {
	found, _ := tap.own.handle(request(*asked))
	*answer = Response(found)
}

// Service is what to register in the place of a receiver of calls.
func Service(receiver interface{}) interface{} {
	mu.Lock()
	defer mu.Unlock()
	for _, each := range tapped {
		if each.raft.IsValid() && each.raft.Interface() == receiver {
			return &RaftrefTap{each}
		}
	}
	return receiver
}

func tappedCall(way link, method string, args, reply interface{}, original callFunc) bool {
	Pause(nil)
	asked := send(way, method, args)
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
