//go:build raftref

// This file names the hooks that the overlay adds to Go's runtime.

package link

import (
	"fmt"
	"runtime"
	"time"
)

const mayWait = runtime.RaftrefMayWait

var (
	output     = &runtime.RaftrefOutput
	beforeInit = &runtime.RaftrefBeforeInit
	beforeExit = &runtime.RaftrefExit
	onRecover  = &runtime.RaftrefRecover
)

func read(fd int, b []byte) int { return runtime.RaftrefRead(fd, b) }
func write(fd int, b []byte)    { runtime.RaftrefWrite(fd, b) }
func usesCgo() bool             { return runtime.RaftrefCgo() }
func end()                      { runtime.RaftrefEnd() }

// withLocks adds to the text of all stacks a paragraph for each lock that a goroutine holds or awaits.
func withLocks(text []byte) []byte {
	for _, call := range runtime.RaftrefLockings() {
		text = fmt.Appendf(text, "\nlock %x by %d:\n", call.Lock, call.Goroutine)
		for frames, more := runtime.CallersFrames(call.Callers[:]), true; more; {
			var frame runtime.Frame
			frame, more = frames.Next()
			text = fmt.Appendf(text, "%s(...)\n\t%s:%d\n", frame.Function, frame.File, frame.Line)
		}
	}
	return text
}

func goroutineWaits() map[uint64]time.Duration {
	waited := map[uint64]time.Duration{}
	runtime.RaftrefWaits(func(goroutine uint64, nanoseconds int64) { waited[goroutine] = time.Duration(nanoseconds) })
	return waited
}
