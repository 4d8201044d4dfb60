// Package raftrefhook is compiled into a copy of a lab solution by raft-ref lab.
//
// It knows the solution only by reflection, and uses no language feature newer than Go 1.13,
// since it is built under the go.mod of the checkout. It also gets the files of
// model_check/libraries/steering.
//
//	values.go   turns messages into JSON; items.go numbers their entries
//	calls.go    the moments of a call, for both kinds of run
//	threads.go  what the edited sources call: the clock, loops and locks
//	tap.go      records a test of the lab
//	cluster.go  the servers of a steered run; network.go carries their calls
//	service.go  the state machine above each of them
//	steer.go    the plan of a steered run
package raftrefhook

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"path"
	"reflect"
	"runtime"
	"strings"
	"time"
)

// A life is a server from one start to the next crash.
type life struct {
	server    int
	number    int64
	raft      reflect.Value
	persister interface{}
	isDown    bool
	items     itemTable

	// Only in steered runs:
	ready, gone chan struct{}
	busy        map[*time.Time]string // the calls into the Raft that have not returned
	isStarting  bool                  // whether one of them is Start
	applied     int
}

// A link is what a ClientEnd stands for.
type link struct {
	from *life
	to   int
}

var links = map[interface{}]link{}

// Call replaces ClientEnd.Call, which it is given as original.
func Call(end interface{}, method string, args, reply interface{}, original callFunc) bool {
	mu.Lock()
	way, isOfRaft := links[end]
	mu.Unlock()
	switch {
	case !isOfRaft:
		return original(method, args, reply)
	case steered != nil:
		return steered.call(way, method, args, reply)
	}
	return tappedCall(way, method, args, reply, original)
}

type callFunc = func(string, interface{}, interface{}) bool

// born records a start, before the constructor runs. The caller holds mu.
func born(server int, ends reflect.Value, persister interface{}) *life {
	lastLife++
	own := &life{server: server, number: lastLife, persister: persister}
	for to := 0; to < ends.Len(); to++ {
		links[ends.Index(to).Interface()] = link{own, to}
	}
	record("up", `"server":%d,"life":%d`, server, own.number)
	return own
}

// died records a crash, before the persister is copied. The caller holds mu.
func (own *life) died() {
	own.isDown = true
	record("down", `"server":%d`, own.server)
}

// A request is the encoded arguments of a call.
type request struct {
	ID     int64
	Method string
	Args   []byte
}

// send encodes and records a request.
func send(way link, method string, args interface{}) request {
	data, value := encode(args), reflect.ValueOf(args)
	if !isVirtual { // another thread may change the log that args shares its memory with
		value = reflect.New(value.Type())
		decode(data, value.Interface())
	}
	callers := callers()
	mu.Lock()
	defer mu.Unlock()
	text := message(value, &way.from.items)
	lastID++
	record("send", `"id":%d,"life":%d,"to":%d,"method":%s,"v":%s,"at":%s`,
		lastID, way.from.number, way.to, name(method), text, name(callers))
	return request{lastID, method, data}
}

// A response is the encoded reply of a call.
type response struct {
	Call  int64
	Reply []byte
}

// handle runs a handler.
func (own *life) handle(asked request) (response, reflect.Value) {
	handler, isKnown := own.raft.Type().MethodByName(asked.Method[strings.LastIndex(asked.Method, ".")+1:])
	if !isKnown || handler.Type.NumIn() != 3 || handler.Type.In(2).Kind() != reflect.Ptr {
		panic(fmt.Sprintf("%s is called, but is no exported method with args and *reply", asked.Method))
	}
	args := reflect.New(handler.Type.In(1)).Elem()
	decode(asked.Args, args.Addr().Interface())
	reply := reflect.New(handler.Type.In(2).Elem())
	var call int64
	locked(func() {
		lastCall++
		call = lastCall
		record("deliver", `"id":%d,"call":%d,"life":%d`, asked.ID, call, own.number)
	})
	handler.Func.Call([]reflect.Value{own.raft, args, reply})
	data := encode(reply.Interface())
	locked(func() {
		text, at := message(reply, &own.items), name(placeOf(handler.Func.Pointer()))
		record("handled", `"call":%d,"v":%s,"at":%s`, call, text, at)
	})
	return response{call, data}, reply
}

// receive hands a reply to the caller.
func receive(method string, answer response, reply interface{}) {
	locked(func() {
		record("return", `"call":%d`, answer.Call)
		if value := concrete(reflect.ValueOf(reply)); value.IsValid() && !value.IsZero() {
			note("reused", method)
		}
	})
	decode(answer.Reply, reply)
}

// apply records a value of the apply channel, with the fields that the labs have given it over
// the years. The caller holds mu.
func (own *life) apply(value reflect.Value) {
	var parts []string
	for _, each := range []string{
		"CommandValid", "CommandIndex", "Index", "Command", "UseSnapshot",
		"SnapshotValid", "SnapshotIndex", "SnapshotTerm",
	} {
		if found := value.FieldByName(each); found.IsValid() {
			parts = append(parts, `"`+each+`":`+asJSON(found, 1, nil))
		}
	}
	record("apply", `"life":%d,"v":{%s}`, own.number, strings.Join(parts, ","))
}

func encode(values ...interface{}) []byte {
	var buffer bytes.Buffer
	encoder := gob.NewEncoder(&buffer)
	for _, each := range values {
		if err := encoder.Encode(each); err != nil {
			panic(fmt.Sprintf("a message cannot be encoded: %v", err))
		}
	}
	return buffer.Bytes()
}

func decode(data []byte, into interface{}) {
	if err := gob.NewDecoder(bytes.NewReader(data)).Decode(into); err != nil {
		panic(fmt.Sprintf("a message cannot be decoded: %v", err))
	}
}

// callers are the two innermost places of the solution on this stack.
func callers() string {
	var counters [10]uintptr
	var places []string
	frames := runtime.CallersFrames(counters[:runtime.Callers(3, counters[:])])
	for isLeft := true; isLeft && len(places) < 2; {
		var frame runtime.Frame
		frame, isLeft = frames.Next()
		isForeign := strings.Contains(frame.File, "raftrefhook") || strings.HasPrefix(frame.Function, "runtime.")
		if place := fmt.Sprintf("%s:%d", path.Base(frame.File), frame.Line); !isForeign {
			if len(places) == 0 || places[0] != place {
				places = append(places, place)
			}
		}
	}
	return strings.Join(places, ", from ")
}

func placeOf(function uintptr) string {
	file, line := runtime.FuncForPC(function).FileLine(function)
	return fmt.Sprintf("%s:%d", path.Base(file), line)
}
