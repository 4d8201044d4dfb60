// The files of this directory record and steer a run of a Raft with threads. They are compiled into
// the hook of raft-ref lab, so they use no language feature newer than Go 1.13, and into the harness
// of each library that cannot be stepped.
//
//	record.go  writes the wire, and the notes for raft-ref
//	faults.go  the network, and the faults of a run
//	pauses.go  delays goroutines

package raftrefhook

import (
	"fmt"
	"math/rand"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
	"unsafe"
)

// mostLines ends the recording of a Raft that sends without pause.
const mostLines = 500000

var (
	// mu orders the wire, and guards all state of this package.
	mu     sync.Mutex
	wire   = open("WIRE")
	notes  = open("NOTES")
	seed   = number("SEED")
	random = rand.New(rand.NewSource(seed))
	noted  = map[string]bool{}
	lines  int
	// closed is set when the wire has ended. A prefix of a wire is a wire.
	closed bool

	isVirtual = number("VIRTUAL") != 0
	began     = beginning()

	// The newest harness gives each server a process, and all of them append to one wire. Each
	// has written a line before the next starts, so the size of the wire keeps their numbers apart.
	firstNumber                          = sizeOf(wire) << 20
	lastLife, lastID, lastCall, lastItem = firstNumber, firstNumber, firstNumber, firstNumber
)

func setting(name string) string { return os.Getenv("RAFT_REF_LAB_" + name) }

func number(name string) int64 {
	value, _ := strconv.ParseInt(setting(name), 10, 64)
	return value
}

func open(name string) *os.File {
	file, err := os.OpenFile(setting(name), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0644)
	if err != nil {
		giveUp(err)
	}
	return file
}

func sizeOf(file *os.File) int64 {
	info, err := file.Stat()
	if err != nil {
		giveUp(err)
	}
	return info.Size()
}

// giveUp ends a run for a reason that is not the solution's.
func giveUp(reason interface{}) {
	fmt.Fprintf(os.Stderr, "\nraft-ref hook: %v\n", reason)
	os.Exit(3)
}

func beginning() time.Time {
	if isVirtual {
		return time.Now()
	}
	return time.Unix(0, number("BEGAN"))
}

// put does not buffer, since a panic or a failing test ends the process at once.
func put(file *os.File, line string) {
	data := []byte(line)
	if runtime.GOOS == "linux" {
		// The scheduler does not learn of a raw call, so a slow disk cannot reorder goroutines.
		n, _, errno := syscall.RawSyscall(
			syscall.SYS_WRITE, file.Fd(), uintptr(unsafe.Pointer(&data[0])), uintptr(len(data)))
		if errno == 0 {
			data = data[n:]
		}
	}
	if len(data) > 0 {
		if _, err := file.Write(data); err != nil {
			giveUp(err)
		}
	}
}

// record writes a line of the wire. The caller holds mu.
func record(event string, format string, values ...interface{}) {
	if lines >= mostLines {
		endWire(fmt.Sprintf("it has reached the limit of %d lines", mostLines))
	}
	if !closed {
		lines++
		milliseconds := float64(time.Since(began)) / float64(time.Millisecond)
		fields := fmt.Sprintf(format, values...)
		put(wire, fmt.Sprintf("{\"e\":%q,\"t\":%.3f,%s}\n", event, milliseconds, fields))
	}
}

func endWire(reason string) {
	if !closed {
		closed = true
		note("cut", reason)
	}
}

func isClosed() bool {
	mu.Lock()
	defer mu.Unlock()
	return closed
}

// note tells raft-ref something that is not on the wire, once. The caller holds mu.
func note(kind, text string) {
	line := kind + "\t" + strings.Replace(text, "\n", " ", -1) + "\n"
	if !noted[line] {
		noted[line] = true
		put(notes, line)
	}
}

func locked(do func()) {
	mu.Lock()
	defer mu.Unlock()
	do()
}

// chance, between and pick draw from the run's seed. The caller holds mu.
func chance(probability float64) bool { return probability > 0 && random.Float64() < probability }

func between(least, most time.Duration) time.Duration {
	return least + time.Duration(random.Int63n(int64(most-least)+1))
}

func pick(values ...float64) float64 { return values[random.Intn(len(values))] }
