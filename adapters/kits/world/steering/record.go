// This file records a run of a Raft implementation for the checker raft-ref, in two files. The wire
// has a line of JSON for each event, such as a sent message or a crash. The notes have all else, such
// as findings. This file also reads the run's settings, and draws random numbers from its seed.
//
// Each program that tests a Raft with goroutines uses the files of this directory. The world imports
// them. They are copied into a library's test harness, and into a student's solution under raft-ref
// lab. For the latter, they use no language feature newer than Go 1.13.
//
//	record.go    writes the wire, and the notes for raft-ref
//	faults.go    the network, and the faults of a run
//	pauses.go    draws the delays of goroutines
//	exported.go  what the world uses of these

package steering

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

// maxLines is the limit of the wire's length. It ends the recording of a Raft that sends without
// pause.
const maxLines = 500000

var (
	// mu orders the wire, and guards all state of this package.
	mu     sync.Mutex
	wire   = open("WIRE", os.O_APPEND)
	notes  = open("NOTES", os.O_APPEND)
	seed   = number("SEED")
	random = rand.New(rand.NewSource(seed))
	noted  = map[string]bool{}
	lines  int
	// closed is set when the recording has ended early. The lines up to then can still be checked.
	closed bool
	// isMuted is set when a run goes on with steps to which the rules of Raft do not apply.
	isMuted bool

	isVirtual = number("VIRTUAL") != 0
	began     = beginning()

	// firstNumber is the start of this process's ids for server starts, requests, deliveries and
	// entries. The lab's newest tester gives each server a process, and all append to one wire.
	// Each has written a line before the next starts, so the size of the wire keeps their ids
	// apart.
	firstNumber                          = sizeOf(wire) << 20
	lastLife, lastID, lastCall, lastItem = firstNumber, firstNumber, firstNumber, firstNumber
)

// setting returns a setting that raft-ref has passed in the environment.
func setting(name string) string { return os.Getenv("RAFT_REF_LAB_" + name) }

// number returns a numeric setting, or 0 if it is not set.
func number(name string) int64 {
	value, _ := strconv.ParseInt(setting(name), 10, 64)
	return value
}

// A recordFile is the wire or the notes.
type recordFile struct {
	*os.File
	pending []byte
}

// bufferSize is the number of bytes that may wait for a write. It is 0 if the Raft runs in this
// process, since a panic or a failing test then ends the process at once.
var bufferSize int

// open opens the file that a setting names, for writing. Without the setting, nothing is kept.
func open(name string, flags int) *recordFile {
	path := setting(name)
	if path == "" {
		path = os.DevNull
	}
	// A wall may forbid opening the file of an inherited descriptor again.
	if number, err := strconv.Atoi(strings.TrimPrefix(path, "/dev/fd/")); err == nil {
		syscall.CloseOnExec(number)
		return &recordFile{File: os.NewFile(uintptr(number), path)}
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|flags, 0644)
	if err != nil {
		giveUp(err)
	}
	return &recordFile{File: file}
}

func sizeOf(file *recordFile) int64 {
	info, err := file.Stat()
	if err != nil {
		giveUp(err)
	}
	return info.Size()
}

// giveUp ends the process because of a problem of the test setup, and not of the Raft under test.
func giveUp(reason interface{}) {
	fmt.Fprintf(os.Stderr, "\nraft-ref hook: %v\n", reason)
	os.Exit(3)
}

// beginning returns the time from which the wire's timestamps count.
func beginning() time.Time {
	if isVirtual {
		return time.Now()
	}
	return time.Unix(0, number("BEGAN"))
}

// put writes a line to a file.
func put(file *recordFile, line string) {
	if file.pending = append(file.pending, line...); len(file.pending) > bufferSize {
		file.flush()
	}
}

func (file *recordFile) flush() {
	data := file.pending
	file.pending = data[:0]
	if runtime.GOOS == "linux" && len(data) > 0 {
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
	recordFields(event, fmt.Sprintf(format, values...))
}

func recordFields(event, fields string) {
	if lines >= maxLines {
		endWire(fmt.Sprintf("it has reached the limit of %d lines", maxLines))
	}
	if !closed && !isMuted {
		lines++
		milliseconds := float64(time.Since(began)) / float64(time.Millisecond)
		put(wire, `{"e":"`+event+`","t":`+strconv.FormatFloat(milliseconds, 'f', 3, 64)+","+fields+"}\n")
	}
}

// endWire stops the recording, and notes why. The caller holds mu.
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

// A Source is a stream of random numbers.
type Source interface {
	Float64() float64
	Int63n(n int64) int64
	Intn(n int) int
}

// Dice make random choices.
type Dice struct{ Source }

// Chance returns true with the given probability.
func (d Dice) Chance(probability float64) bool { return probability > 0 && d.Float64() < probability }

// Between returns a random duration from least to most.
func (d Dice) Between(least, most time.Duration) time.Duration {
	return least + time.Duration(d.Int63n(int64(most-least)+1))
}

// Pick returns one of the values at random. Repeating a value makes it likelier.
func (d Dice) Pick(values ...float64) float64 { return values[d.Intn(len(values))] }

// Units returns a random duration between least and most times a unit.
func (d Dice) Units(unit time.Duration, least, most float64) time.Duration {
	return d.Between(time.Duration(least*float64(unit)), time.Duration(most*float64(unit)))
}

// chance, between and pick draw from the run's seed. The caller holds mu.
func chance(probability float64) bool                 { return Dice{random}.Chance(probability) }
func between(least, most time.Duration) time.Duration { return Dice{random}.Between(least, most) }
func pick(values ...float64) float64                  { return Dice{random}.Pick(values...) }
