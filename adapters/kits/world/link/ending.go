// This file finds out why a server's process has ended by itself: a panic, an exit, an endless loop,
// or too much memory. The parent process calls it to report a crash with its message and stack.
//
// A dying server leaves its last words, the runtime's report and the end of its output, for the
// parent. readEnding parses these; silentEnding has only the exit status to go by.

package link

import (
	"fmt"
	"strconv"
	"strings"
	"syscall"
	"time"

	"raftref/goroutines/scheduler"
)

// A Kind is a way in which a process ends by itself.
type Kind string

// The kinds of endings.
const (
	Panic   Kind = "panic"
	Fatal   Kind = "fatal"   // a fatal error of the runtime, or a signal
	Exit    Kind = "exit"    // os.Exit, log.Fatal, or the return of main
	Spin    Kind = "spin"    // `for {}`, or the limit scheduler.Settings.Spin while it holds a lock
	Unsure  Kind = "unsure"  // that limit without a lock: the loop may only wait for another goroutine
	Memory  Kind = "memory"  // the limit scheduler.Settings.Memory
	Refused Kind = "refused" // Fail
	// Unsupported says that the supervisor cannot do what a program needs.
	Unsupported Kind = "unsupported"
	NotLinked   Kind = "not linked" // the program has never answered
)

// An Ending says how a process has ended by itself.
type Ending struct {
	Kind Kind
	// Message is the value of a panic, the error, or the last line of output before an exit.
	Message string
	// Code is the exit code.
	Code int
	// Stack has the calls of the goroutine that was running, the innermost first.
	Stack []scheduler.Frame
	// Output is the end of the standard output and error, with the runtime's report.
	Output string
}

const (
	refusedPrefix = "refused: "
	// UnsupportedPrefix begins the last words for that Kind.
	UnsupportedPrefix = "unsupported: "
	exitPrefix        = "exit status "
	// The layout of runtime.RaftrefOutput.last: a mark, the time, the number of bytes that were
	// printed, and a ring with the last of them.
	ringStart, ringSize = 24, 4096
)

// readEnding parses the last words of a process, if there are any, and also returns the
// report in them, and their time.
func readEnding(data []byte) (ending Ending, report []byte, at time.Duration, spoke bool) {
	if len(data) < ringStart+ringSize || data[0] != kindEnd {
		return ending, nil, 0, false
	}
	written, ring := order.Uint64(data[16:]), data[ringStart:ringStart+ringSize]
	printed := string(ring[:written%ringSize])
	if written >= ringSize {
		printed = string(ring[written%ringSize:]) + printed
	}
	report = data[ringStart+ringSize:]
	return parseEnding(printed, string(report)), report, time.Duration(order.Uint64(data[8:])), true
}

// parseEnding interprets what a process has printed before it began to end, and its report after.
func parseEnding(printed, report string) Ending {
	ending := Ending{Kind: Fatal, Code: 2, Output: printed + report}
	// head is the text before the first traceback, and tells the kind of the ending.
	head, traceback := report, ""
	for _, block := range strings.SplitAfter(report, "\n\n") {
		// Goroutine 0 is the runtime's own stack. The goroutine that was running follows it.
		title, calls, _ := strings.Cut(strings.TrimLeft(block, "\n"), "\n")
		if strings.HasPrefix(title, "goroutine ") && strings.HasSuffix(title, "]:") &&
			!strings.HasPrefix(title, "goroutine 0 ") {
			head, _, _ = strings.Cut(report, block)
			traceback = calls
			break
		}
	}
	ending.Stack = parseFrames(traceback)
	for len(ending.Stack) > 0 && strings.HasPrefix(ending.Stack[0].Function, "raftref/goroutines/link.") {
		ending.Stack = ending.Stack[1:]
	}
	head = strings.TrimSpace(head)
	if message, found := strings.CutPrefix(head, "panic: "); found {
		// The addresses of a fault differ between builds.
		message, _, _ = strings.Cut(message, "\n[signal ")
		ending.Kind, ending.Message = Panic, message
	} else if message, found := strings.CutPrefix(head, refusedPrefix); found {
		ending.Kind, ending.Message = Refused, message
	} else if message, found := strings.CutPrefix(head, UnsupportedPrefix); found {
		ending.Kind, ending.Message = Unsupported, message
	} else if code, found := strings.CutPrefix(head, exitPrefix); found {
		lines := strings.TrimSpace(printed)
		ending.Kind, ending.Message = Exit, lines[strings.LastIndexByte(lines, '\n')+1:]
		ending.Code, _ = strconv.Atoi(code)
	} else if strings.HasPrefix(head, "SIGVTALRM") {
		ending.Kind, ending.Message = Spin, "a goroutine computes without ever blocking"
		// The runtime prints that mark if the goroutine holds no lock.
		if before, found := strings.CutSuffix(printed, mayWait); found {
			ending.Kind, ending.Output = Unsure, before+report
		}
	} else if index := strings.LastIndex(printed, "fatal error: "); index >= 0 && !strings.HasPrefix(head, "SIG") {
		ending.Message, _, _ = strings.Cut(printed[index+len("fatal error: "):], "\n")
		if strings.HasPrefix(ending.Message, "out of memory") {
			ending.Kind = Memory
		}
	} else {
		ending.Message, _, _ = strings.Cut(head, "\n")
	}
	return ending
}

// parseFrames returns the calls in the traceback of one goroutine.
func parseFrames(traceback string) (frames []scheduler.Frame) {
	function := ""
	for line := range strings.Lines(traceback) {
		place, isPlace := strings.CutPrefix(strings.TrimRight(line, "\n"), "\t")
		if !isPlace {
			function = place[:max(strings.LastIndexByte(place, '('), 0)]
			continue
		}
		for _, suffix := range []string{" +0x", " fp=0x"} {
			place, _, _ = strings.Cut(place, suffix)
		}
		if colon := strings.LastIndexByte(place, ':'); colon >= 0 && function != "" && !strings.HasPrefix(function, "created by ") {
			number, _ := strconv.Atoi(place[colon+1:])
			frames = append(frames, scheduler.Frame{Function: function, File: place[:colon], Line: number})
		}
	}
	return frames
}

// silentEnding describes a process that has ended without last words.
func silentEnding(status syscall.WaitStatus, printed string, answered bool) Ending {
	ending := Ending{Kind: Fatal, Code: status.ExitStatus(), Output: printed}
	ending.Message = fmt.Sprint(exitPrefix, ending.Code)
	if status.Signaled() {
		ending.Message = fmt.Sprint("signal: ", status.Signal())
	}
	if !answered {
		ending.Kind = NotLinked
		ending.Message = strings.TrimSpace(fmt.Sprintf(
			"the program has ended before it answered (%s)\n%s", ending.Message, printed))
	}
	return ending
}
