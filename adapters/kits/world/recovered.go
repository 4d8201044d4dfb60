// This file notices the panics that a server recovers from. A recover may hide a failed assertion,
// which should be reported although the process goes on.

package goroutines

import (
	"encoding/json"
	"fmt"
	"runtime"
	"slices"
	"strings"

	"raftref/goroutines/protocol"
	"raftref/goroutines/scheduler"
)

// reportRecovered tells the world of a recovered panic, if that is a defect and no means of control
// flow. It is called by recover, above the frames of the panic.
//
// A runtime error is a defect, and so is a panic with a text, which is how Go programs assert. Parsers
// and codecs panic with an error instead, and some programs rely on the panic of a closed channel.
// Package net/http recovers every panic of a handler, and there only http.ErrAbortHandler is meant.
func reportRecovered(value any) {
	stack := scheduler.Stack()
	named := func(name string) int {
		return slices.IndexFunc(stack, func(frame scheduler.Frame) bool { return frame.Function == name })
	}
	// In the stack, recovery is the function that has called recover, and start the one that
	// panicked.
	recovery, start := named("runtime.gorecover")+1, named("runtime.gopanic")+1
	if recovery == 0 || start <= recovery {
		return
	}
	_, isRuntimeError := value.(runtime.Error)
	_, isText := value.(string)
	isByHTTP := strings.HasPrefix(stack[recovery].Function, "net/http.")
	if !isByHTTP && (!stack[recovery].IsUsers() || !isRuntimeError && !isText) {
		return
	}
	message := fmt.Sprint(value)
	if message != "net/http: abort Handler" && (isByHTTP || !strings.HasSuffix(message, " closed channel")) {
		data, _ := json.Marshal(protocol.Recovered{Message: message, Stack: stack[start:]}) // texts and numbers
		report(protocol.Report{Recovered: data})
	}
}
