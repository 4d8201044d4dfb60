// Package raftrefhook is the hook: the code that the command raft-ref lab compiles into a copy of a
// student's solution of the MIT 6.5840 Raft lab. It writes the wire, a recording of all RPCs, starts,
// crashes and applied commands, which raft-ref then checks against the rules of Raft. It either taps
// (only records) a test of the lab, or steers a run with its own network and faults.
//
// It knows the solution only by reflection, and uses no language feature newer than Go 1.13,
// since it is built under the solution's go.mod. The build adds the files of
// adapters/kits/world/steering, which have record, note and the global lock mu.
//
//	values.go   turns messages into JSON; items.go numbers their entries
//	calls.go    records each RPC when it is sent, delivered, handled and returned
//	threads.go  what the edited sources call: the clock, loops and locks
//	tap.go      records a test of the lab
//	cluster.go  the servers of a steered run; network.go carries their calls
//	service.go  the state machine above each of them
//	steer.go    the plan of a steered run; scenes.go has the scripted runs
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
	number    int64 // identifies the life on the wire
	raft      reflect.Value
	persister interface{}
	isDown    bool
	items     itemTable

	// Only in steered runs:
	ready, gone chan struct{}         // closed when Make has returned, and at the crash
	busy        map[*time.Time]string // the calls into the Raft that have not returned
	isStarting  bool                  // whether one of them is Start
	applied     int
}

// A link is the sender and the receiver that one of the lab's ClientEnds connects.
type link struct {
	from *life
	to   int
}

// links has the link of each ClientEnd that was given to a Raft.
var links = map[interface{}]link{}

// Call replaces the lab's ClientEnd.Call, which it is given as original. It records the RPCs
// between Raft servers, and passes all others through.
func Call(end interface{}, method string, args, reply interface{}, original callFunc) bool {
	mu.Lock()
	conn, isOfRaft := links[end]
	mu.Unlock()
	switch {
	case !isOfRaft:
		return original(method, args, reply)
	case steered != nil:
		return steered.call(conn, method, args, reply)
	}
	return tappedCall(conn, method, args, reply, original)
}

type callFunc = func(string, interface{}, interface{}) bool

// recordStart records a start before the constructor runs, and returns the new life. The caller
// holds mu.
func recordStart(server int, ends reflect.Value, persister interface{}) *life {
	lastLife++
	node := &life{server: server, number: lastLife, persister: persister}
	for to := 0; to < ends.Len(); to++ {
		links[ends.Index(to).Interface()] = link{node, to}
	}
	// The lab lets a solution install a snapshot after its reply, and persist its role.
	record("up", `"server":%d,"life":%d,"async_snapshots":true,"keeps_role":true`, server, node.number)
	return node
}

// recordCrash records a crash, before the persister is copied. The caller holds mu.
func (node *life) recordCrash() {
	node.isDown = true
	record("down", `"server":%d`, node.server)
}

// A request is the encoded arguments of a call.
type request struct {
	ID     int64
	Method string
	Args   []byte
}

// send encodes and records a request.
func send(conn link, method string, args interface{}) request {
	data := encode(args)
	value := reflect.ValueOf(args)
	if !isVirtual { // another thread may change the log that args shares its memory with
		value = reflect.New(value.Type())
		decode(data, value.Interface())
	}
	callers := callers()
	mu.Lock()
	defer mu.Unlock()
	text := message(value, &conn.from.items)
	lastID++
	record("send", `"id":%d,"life":%d,"to":%d,"method":%s,"v":%s,"at":%s`,
		lastID, conn.from.number, conn.to, name(method), text, name(callers))
	return request{lastID, method, data}
}

// A response is the encoded reply of a call.
type response struct {
	Call  int64
	Reply []byte
}

// handle runs the solution's handler for a request, and records the delivery and the reply. It
// returns the reply both encoded and as a value.
func (node *life) handle(asked request) (response, reflect.Value) {
	handler, isKnown := node.raft.Type().MethodByName(asked.Method[strings.LastIndex(asked.Method, ".")+1:])
	// A handler's three parameters are the Raft itself, the arguments and the reply.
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
		record("deliver", `"id":%d,"call":%d,"life":%d`, asked.ID, call, node.number)
	})
	handler.Func.Call([]reflect.Value{node.raft, args, reply})
	data := encode(reply.Interface())
	locked(func() {
		text := message(reply, &node.items)
		place := name(placeOf(handler.Func.Pointer()))
		record("handled", `"call":%d,"v":%s,"at":%s`, call, text, place)
	})
	return response{call, data}, reply
}

// receive records the return of an RPC, and decodes the answer into reply. It notes a reply that is
// not empty beforehand, since gob does not overwrite fields with zeros.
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
func (node *life) apply(value reflect.Value) {
	var parts []string
	for _, fieldName := range []string{
		"CommandValid", "CommandIndex", "Index", "Command", "UseSnapshot",
		"SnapshotValid", "SnapshotIndex", "SnapshotTerm",
	} {
		if found := value.FieldByName(fieldName); found.IsValid() {
			parts = append(parts, `"`+fieldName+`":`+asJSON(found, 1, nil))
		}
	}
	record("apply", `"life":%d,"v":{%s}`, node.number, strings.Join(parts, ","))
}

func encode(values ...interface{}) []byte {
	var buffer bytes.Buffer
	encoder := gob.NewEncoder(&buffer)
	for _, value := range values {
		if err := encoder.Encode(value); err != nil {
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

// callers returns the solution's two innermost source lines on this stack, such as "raft.go:80,
// from raft.go:212".
func callers() string {
	var counters [10]uintptr
	var places []string
	// The three skipped frames are runtime.Callers, this function and send.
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

// placeOf returns the file and line at which a function begins.
func placeOf(function uintptr) string {
	file, line := runtime.FuncForPC(function).FileLine(function)
	return fmt.Sprintf("%s:%d", path.Base(file), line)
}
