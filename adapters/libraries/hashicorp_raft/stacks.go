// This file finds out where the goroutines of a stuck server of hashicorp/raft are blocked, so that
// a report of a stall can name that function.
//
// All servers of the simulated cluster (main.go) share one process. So each life, which is one
// server from a start to its next crash, marks its goroutines with a profiler label, and finds them
// again in a goroutine profile.

package main

import (
	"context"
	"fmt"
	"path"
	"reflect"
	"runtime/pprof"
	"slices"
	"strings"

	"github.com/hashicorp/raft"
)

var libraryPath = reflect.TypeFor[raft.Config]().PkgPath()

// A frame is a call within the library.
type frame struct {
	Function string `json:"function"`
	Place    string `json:"place"`
}

// labelled runs do with a profiler label of the life, which the goroutines that it starts inherit.
// Unlike pprof.Do, it keeps the label during a panic.
func (node *life) labelled(do func()) {
	pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels("life", fmt.Sprint(node.number))))
	do()
	pprof.SetGoroutineLabels(context.Background())
}

// routines returns the stacks of the goroutines that have the life's label, as a profile prints them.
func (node *life) routines() (found []string) {
	var profile strings.Builder
	if err := pprof.Lookup("goroutine").WriteTo(&profile, 1); err != nil {
		giveUp(err)
	}
	for _, routine := range strings.Split(profile.String(), "\n\n") {
		if strings.Contains(routine, fmt.Sprintf(`"life":"%d"`, node.number)) {
			found = append(found, strings.TrimSpace(routine))
		}
	}
	return found
}

// blockedIn returns the innermost function of the life's deepest routine, and keeps that stack for
// the next finding. Only a routine within the function named within counts, or if that is empty, any
// that the library has started.
func (node *life) blockedIn(within string) string {
	node.stack = nil
	for _, routine := range node.routines() {
		var stack []frame
		isLibrary := false
		for _, line := range strings.Split(routine, "\n") {
			words := strings.Fields(line) // #, address, function+offset, file:line
			isLibrary = len(words) >= 4 && strings.HasPrefix(words[2], libraryPath+".")
			if isLibrary {
				name, _, _ := strings.Cut(words[2], "+")
				name, _, _ = strings.Cut(name, ".func")
				if !strings.Contains(name, "deferError") { // the caller of a future says more
					stack = append(stack, frame{name[strings.LastIndex(name, ".")+1:], path.Base(words[len(words)-1])})
				}
			}
		}
		// isLibrary now tells of the last line, the function with which the goroutine began.
		counts := within == "" && isLibrary || slices.ContainsFunc(stack, func(f frame) bool { return f.Function == within })
		// A heartbeat only waits for the replication that has started it.
		if counts && len(stack) > len(node.stack) && (stack[0].Function != "heartbeat" || node.stack == nil) {
			node.stack = stack
		}
	}
	if node.stack == nil {
		return "an unknown function"
	}
	return node.stack[0].Function
}
