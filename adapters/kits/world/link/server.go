// This file is a server's side of the lockstep with the world, the parent process that runs the
// cluster (see link.go). It reads the time and the inputs from a pipe, lets the server's goroutines
// run until all are blocked, and writes back their outputs.
//
// The simulated network, the disk and the adapter each have a Channel on this link. They register with
// OnStart and Handle, and call Send.

package link

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"syscall"
	"time"

	"raftref/goroutines/scheduler"
)

var (
	connected = os.Getenv(variable) != ""
	input     = reader{fd: fromWorld}

	starters, handlers [Channels]func([]byte)
	// early has the messages that have arrived before their channel had a handler.
	early  [Channels][][]byte
	onIdle []func()
	// requested says that the world has answered a request in this exchange, which may have moved
	// the horizon.
	requested bool
	ending    bool
	// supervises says that the server is another program, for which this one's stack means nothing.
	supervises bool
)

// Supervise prepares this process to start other programs, which must not inherit the link.
func Supervise() {
	supervises = true
	syscall.CloseOnExec(fromWorld)
	syscall.CloseOnExec(toWorld)
}

// Connected returns whether a world has started this process.
func Connected() bool { return connected }

// OnStart has f called with the channel's Options.Start, before the user's packages are initialised.
func OnStart(channel Channel, f func(data []byte)) { starters[channel] = f }

// Handle has f called with each message that the world delivers on the channel. f must not block.
func Handle(channel Channel, f func(data []byte)) {
	handlers[channel] = f
	waiting := early[channel]
	early[channel] = nil
	for _, data := range waiting {
		f(data)
	}
}

// OnIdle has f called whenever all goroutines are blocked, before the clock moves. f may block only
// in Settle and scheduler.Observe.
func OnIdle(f func()) { onIdle = append(onIdle, f) }

// Settle returns when all other goroutines are blocked again. It is for the functions of OnIdle.
func Settle() { scheduler.Settle() }

// Now returns the time as the world knows it; see advance.
func Now() time.Duration { return time.Duration(output.Now) }

// Send sends a copy of data to the world. It arrives at this instant, even if the process panics.
func Send(channel Channel, data []byte) {
	output.Unsent = appendRecord(output.Unsent, kindMessage, channel, data)
}

// Request returns the world's answer to data. The whole process stands still, and no time passes.
func Request(channel Channel, data []byte) []byte {
	requested = true
	handOver(kindRequest, channel, data, time.Duration(output.Now))
	return receive().data
}

// Fail ends the process. The world gets the message, and the caller's stack.
func Fail(message string) {
	if !connected || !scheduler.Patched {
		fmt.Fprintln(os.Stderr, "raft-ref:", message)
		os.Exit(2)
	}
	End(refusedPrefix + message)
}

// End ends the process with last words, from which the world makes its Ending.
func End(words string) {
	sayLastWords(words)
	os.Exit(2)
}

func sayLastWords(message string) {
	if ending {
		return
	}
	ending = true
	end()
	if print(message, "\n\n"); !supervises {
		print(string(stacks(false)))
	}
}

func stacks(all bool) []byte {
	for size := 16 << 10; ; size *= 4 {
		text := make([]byte, size)
		if length := runtime.Stack(text, all); length < size {
			return text[:length]
		}
	}
}

func handOver(kind byte, channel Channel, data []byte, times ...time.Duration) {
	whole := appendRecord(output.Unsent, kind, channel, data, times...)
	output.Unsent = whole[:0]
	write(toWorld, whole)
}

func receive() record {
	next := input.next()
	if next.kind == kindEnd { // the world is gone
		ending = true
		os.Exit(2)
	}
	return next
}

// advance moves the clock. It then runs ahead by a nanosecond for each reading, which the world does
// not learn.
func advance(to time.Duration) {
	scheduler.Advance(to)
	output.Now = int64(to)
}

// receiveInputs returns the records of one exchange, and its horizon. It sets the clock.
func receiveInputs() (inputs []record, horizon time.Duration) {
	for {
		switch next := receive(); next.kind {
		case kindRun:
			// A replay does not watch the disk, so such an input must not hasten a timer that is late.
			isOther := func(input record) bool { return input.kind != kindMessage || input.channel != Disk }
			if at := next.time(0); len(inputs) > 0 && !slices.ContainsFunc(inputs, isOther) && at < scheduler.NextTimer() {
				output.Now = int64(at)
			} else {
				advance(at)
			}
			return inputs, next.time(1)
		case kindStacks:
			handOver(kindStacks, 0, withLocks(stacks(true)))
		case kindWaits:
			handOver(kindWaits, 0, encodedWaits())
		default:
			inputs = append(inputs, next)
		}
	}
}

func init() {
	if connected && !scheduler.Patched {
		Fail(unpatched)
	}
	if connected {
		*beforeInit = start
	}
}

// start begins the first exchange.
func start() {
	inputs, horizon := receiveInputs()
	var given settings
	// The first inputs are the settings, and then the start data of each channel in order.
	host := decode(inputs[0].data, &given)
	output.Link, output.Unsent = toWorld, make([]byte, 0, 32<<10)
	if given.CopyOutput {
		output.Copy = kindOutput
	}
	*beforeExit = func(code int) { sayLastWords(fmt.Sprint(exitPrefix, code)) }
	chosen := scheduler.Settings{
		Seed: given.Seed, Pauses: given.Pauses, Rest: given.Rest, Host: string(host),
		Spin: given.Spin, Memory: given.Memory, Date: time.UnixMicro(given.Date),
		ShortStep: 500 * time.Microsecond, // each step of a server may cost an exchange
	}
	scheduler.Limit(chosen)
	scheduler.Control(chosen, func(frame scheduler.Frame) {
		text := fmt.Appendf(nil, "%s()\n\t%s:%d\n", frame.Function, frame.File, frame.Line)
		output.Unsent = appendRecord(output.Unsent, kindBusy, 0, text)
	})
	if usesCgo() {
		Fail("this program was built with cgo, whose calls no seed controls: build it with CGO_ENABLED=0")
	}
	scheduler.Quietly(func() {
		for channel, f := range starters {
			if f != nil {
				f(inputs[1+channel].data)
			}
		}
	})
	scheduler.Drive(func() {
		for inputs = inputs[1+Channels:]; ; inputs, horizon = receiveInputs() {
			for _, each := range inputs {
				handle(each)
			}
			inputs = nil // or the live heap would depend on when the next exchange begins
			runUntil(horizon)
			handOver(kindDone, 0, nil, time.Duration(output.Now), scheduler.NextTimer(), time.Duration(scheduler.TakeSteps()))
			requested = false
		}
	})
}

func handle(input record) {
	switch f := handlers[input.channel]; {
	case input.kind == kindPauses:
		var pauses scheduler.Pauses
		decode(input.data, &pauses)
		scheduler.SetPauses(pauses)
	case f == nil:
		early[input.channel] = append(early[input.channel], input.data)
	default:
		f(input.data)
	}
}

// runUntil runs the goroutines until there is output, or no timer lies before the horizon.
func runUntil(horizon time.Duration) {
	for {
		scheduler.Settle()
		for _, f := range onIdle {
			f()
			scheduler.Settle()
		}
		next := scheduler.NextTimer()
		if len(output.Unsent) > 0 || requested || next >= horizon {
			return
		}
		advance(next)
	}
}

// OnRecover makes each successful recover call a function with the value of the panic.
func OnRecover(f func(value any)) { *onRecover = f }
