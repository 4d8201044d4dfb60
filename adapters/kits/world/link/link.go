// Package link connects the world, which makes a run, with the processes of the servers.
//
// They run in lockstep: exactly one process runs at a time. In one exchange, the world sends a
// server the time, its inputs, and a horizon before which nothing else happens. The server runs
// until all its goroutines are blocked, and moves its own clock towards the horizon as long as it
// has no output. It answers with its outputs and the time of its next timer.
package link

import (
	"encoding/binary"
	"slices"
	"time"

	"raftref/goroutines/scheduler"
)

// A Channel is a subject on which the world and a server exchange messages.
type Channel byte

// The channels, in the order in which they start.
const (
	Wall Channel = iota
	Disk
	Network
	Messages
	Server
	// Channels is their number.
	Channels
)

// A record is a byte for its kind, a channel, four bytes of length, and the data.
type record struct {
	kind    byte
	channel Channel
	data    []byte
}

// The kinds of records. Those from kindRun on hand over to the other process.
const (
	kindMessage  = iota
	kindStart    // to a server: the data for OnStart
	kindSettings // to a server: a settings, and its host name
	kindPauses   // to a server: a scheduler.Pauses
	kindBusy     // to the world: a frame, as in a traceback
	kindOutput   // to the world: the time, and printed text
	kindRun      // to a server: the time and the horizon
	kindDone     // to the world: the time, the next timer, and the number of steps
	kindRequest  // to the world: the time and the data
	kindAnswer
	kindStacks
	kindWaits
	// kindEnd begins the last words of a process, which the runtime writes; see readEnding.
	kindEnd = 0xff
)

// settings are the fields of fixed size in scheduler.Settings, and more.
type settings struct {
	Seed, Memory uint64
	Rest, Spin   time.Duration
	Date         int64 // in microseconds since 1970
	Pauses       scheduler.Pauses
	CopyOutput   bool
}

const (
	// variable is in the environment of each server.
	variable = "RAFT_REF_LINK"
	// The descriptors of a server's pipes.
	fromWorld, toWorld = 3, 4
	headerSize         = 6

	unpatched = "this program was built without raft-ref's overlay of Go's standard library: " +
		"let raft-ref build it, with a build command that leaves GOFLAGS alone"
)

var order = binary.NativeEndian

func appendRecord(to []byte, kind byte, channel Channel, data []byte, times ...time.Duration) []byte {
	to = order.AppendUint32(append(to, kind, byte(channel)), uint32(8*len(times)+len(data)))
	for _, each := range times {
		to = order.AppendUint64(to, uint64(each))
	}
	return append(to, data...)
}

// time returns one of the times with which the record's data begins.
func (r record) time(index int) time.Duration { return time.Duration(order.Uint64(r.data[8*index:])) }

func encode(value any) []byte {
	data, err := binary.Append(nil, order, value)
	if err != nil {
		panic(err)
	}
	return data
}

// decode fills value, and returns the rest of the data.
func decode(data []byte, value any) []byte {
	size, err := binary.Decode(data, order, value)
	if err != nil {
		panic(err)
	}
	return data[size:]
}

// A reader reads records from a pipe. Reading stops the whole process.
type reader struct {
	fd     int
	buffer []byte
	start  int // of the unread bytes
	steps  int // of the writer's goroutines
}

// TakeSteps returns the number of the process's steps since the last call; see scheduler.TakeSteps.
func (p *Process) TakeSteps() (steps int) {
	steps, p.from.steps = p.from.steps, 0
	return steps
}

// fill returns whether it could read until size bytes are unread.
func (r *reader) fill(size int) bool {
	for len(r.buffer)-r.start < size {
		r.buffer = r.buffer[:copy(r.buffer, r.buffer[r.start:])]
		r.start = 0
		r.buffer = slices.Grow(r.buffer, max(size, 16<<10)-len(r.buffer))
		count := read(r.fd, r.buffer[len(r.buffer):cap(r.buffer)])
		if count <= 0 {
			return false
		}
		r.buffer = r.buffer[:len(r.buffer)+count]
	}
	return true
}

// next returns the next record. Its kind is kindEnd if the other process has ended.
func (r *reader) next() record {
	if !r.fill(headerSize) || r.buffer[r.start] == kindEnd {
		return record{kind: kindEnd}
	}
	size := headerSize + int(order.Uint32(r.buffer[r.start+2:]))
	if !r.fill(size) {
		return record{kind: kindEnd}
	}
	whole := r.buffer[r.start : r.start+size]
	r.start += size
	next := record{whole[0], Channel(whole[1]), whole[headerSize:]}
	// The addresses in a server's heap must not depend on the number of exchanges.
	if next.kind == kindDone {
		r.steps += int(next.time(2))
	} else if next.kind != kindRun {
		next.data = slices.Clone(next.data)
	}
	return next
}

// rest returns what is left until the pipe is closed, or its start. A process that has leaked
// goroutines would print their stacks for a long time.
func (r *reader) rest() []byte {
	r.fill(64 << 10)
	return r.buffer[r.start:]
}
