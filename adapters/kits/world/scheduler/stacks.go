// This file reads stacks, and tells the user's code from that of Go and the kit.

package scheduler

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
)

// A Frame is one call in a stack.
type Frame struct {
	Function, File string
	Line           int
}

func (f Frame) String() string { return fmt.Sprintf("%s (%s:%d)", f.Function, f.File, f.Line) }

// pkg returns the import path of the function's package.
func (f Frame) pkg() string {
	name, _, _ := strings.Cut(f.Function, "[") // type arguments have paths of their own
	last := strings.LastIndexByte(name, '/') + 1
	base, _, isQualified := strings.Cut(name[last:], ".")
	if !isQualified {
		return "runtime" // a traceback calls runtime.gopanic "panic"
	}
	return name[:last] + base
}

func (f Frame) isKits() bool { return strings.HasPrefix(f.pkg()+"/", "raftref/goroutines/") }

// IsUsers returns whether the function is the user's or a dependency's, rather than part of Go, the
// kit or gRPC.
func (f Frame) IsUsers() bool {
	path := f.pkg()
	return !isStandard(path) && !f.isKits() &&
		!strings.HasPrefix(path, "google.golang.org/") && !strings.HasPrefix(path, "golang.org/x/")
}

// Stack returns the calls that have led to the caller, the innermost first.
func Stack() []Frame {
	var counters [64]uintptr
	var stack []Frame
	for _, counter := range counters[:runtime.Callers(2, counters[:])] {
		stack = append(stack, siteAt(counter).Frame)
	}
	return stack
}

// A site is a place in the code.
type site struct {
	Frame
	isUsers, isKits bool
}

var (
	sites   = map[uintptr]*site{}
	isUsers = Frame.IsUsers
)

// PauseOnly replaces Frame.IsUsers as the test for the code that is paused. It precedes Control.
func PauseOnly(test func(Frame) bool) { isUsers = test }

// siteAt returns the site for a result of runtime.Callers.
func siteAt(counter uintptr) *site {
	found := sites[counter]
	if found == nil {
		each, _ := runtime.CallersFrames([]uintptr{counter}).Next()
		frame := Frame{each.Function, each.File, each.Line}
		found = &site{frame, isUsers(frame), frame.isKits()}
		sites[counter] = found
	}
	return found
}

// pointDepth is the number of calls inside the code that has reached a point: runtime.Callers, its
// caller here, atPoint, runtime.RaftrefPoint, and the operation, such as Lock.
const pointDepth = 5

// isUsersPoint returns whether the user's code itself has reached the current point.
func isUsersPoint() bool {
	var counters [1]uintptr
	return runtime.Callers(pointDepth, counters[:]) == 1 && siteAt(counters[0]).isUsers
}

// usersFrame returns the user's innermost call in a result of runtime.Callers, or else the first.
func usersFrame(counters []uintptr) Frame {
	index := slices.IndexFunc(counters, func(counter uintptr) bool { return counter != 0 && siteAt(counter).isUsers })
	return siteAt(counters[max(index, 0)]).Frame
}

// busyFrame returns the user's innermost call, and whether the goroutine may sleep at the current
// point. It may not inside the kit or the runtime.
func busyFrame() (frame Frame, may bool) {
	var counters [32]uintptr
	may = true
	for index, counter := range counters[:runtime.Callers(pointDepth, counters[:])] {
		each := siteAt(counter)
		if each.isUsers {
			return each.Frame, may
		}
		if index == 0 {
			frame, may = each.Frame, each.pkg() != "runtime"
		}
		may = may && !each.isKits
	}
	return frame, may
}
