// This file declines the system calls of a traced program that the supervisor does not model (table.go
// lists those that it does), and reports them to the world, the parent process that runs the cluster.
//
// A declined call fails with the error by which Linux says that it lacks a feature, so that a program can fall back.
// It is named with the part that is not modelled, such as "fcntl(1024)". The checker decides what that means for the verdict.

package supervisor

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"

	"raftref/goroutines/link"
	"raftref/goroutines/protocol"
)

// A limit allows some values of a call's arguments.
type limit struct {
	// excess returns the part of the arguments that is beyond the limit, or "".
	excess func(a args) string
	errno  syscall.Errno
}

// flags allows some bits of an argument.
func flags(position int, modelled uint32) limit {
	return limit{func(a args) string {
		if others := uint32(a[position]) &^ modelled; others != 0 {
			return fmt.Sprintf("%#x", others)
		}
		return ""
	}, syscall.EINVAL}
}

// oneOf allows some values of an argument.
func oneOf(position int, modelled ...uint32) limit {
	return limit{func(a args) string {
		switch value := uint32(a[position]); {
		case slices.Contains(modelled, value):
			return ""
		case value >= 1<<12: // as the headers write them
			return fmt.Sprintf("%#x", value)
		default:
			return fmt.Sprint(value)
		}
	}, syscall.EINVAL}
}

// or returns the limit with another error.
func (l limit) or(errno syscall.Errno) limit { return limit{l.excess, errno} }

// under returns the limit for only some bits of the arguments.
func (l limit) under(mask uint64) limit {
	return limit{func(a args) string {
		for i := range a {
			a[i] &= mask
		}
		return l.excess(a)
	}, l.errno}
}

// with returns the limit for only the calls with some command.
func (l limit) with(position, command int) limit {
	return limit{func(a args) string {
		if excess := l.excess(a); a.int(position) == command && excess != "" {
			return fmt.Sprint(command, ", ", excess)
		}
		return ""
	}, l.errno}
}

func (l limit) check(a args) {
	if excess := l.excess(a); excess != "" {
		decline(excess, l.errno)
	}
}

// A declination is the panic of a handler that declines its call.
type declination struct {
	detail string
	errno  syscall.Errno
}

// decline ends the current call with an error, since it is not modelled with some detail, or not at all if that is "".
// A handler calls it for what the table cannot see, as in a struct.
func decline(detail string, errno syscall.Errno) { panic(declination{detail, errno}) }

// errorFor returns the error of a call that has no handler.
func errorFor(name string) syscall.Errno {
	if strings.HasSuffix(name, "xattr") {
		return syscall.ENOTSUP
	}
	return syscall.ENOSYS
}

var (
	// harmless has the calls that the adapter declares harmless, each with its error, or 0 if it succeeds.
	harmless map[string]syscall.Errno
	// declined has the calls of which the world has been told.
	declined []string
)

// declareHarmless takes the adapter's calls, each of which is a name with or without a detail.
func declareHarmless(calls map[string]syscall.Errno) {
	for _, call := range slices.Sorted(maps.Keys(calls)) {
		if name, _, _ := strings.Cut(call, "("); name != unknownCall && !slices.Contains(names, name) {
			link.Fail(fmt.Sprintf("the adapter is wrong: harmless_calls has %q, which is no system call: copy the name from the verdict", call))
		}
	}
	harmless = calls
}

// decline records a declined call, and returns its result.
func (t *thread) decline(d declination) int64 {
	name := nameOf(t.regs.call)
	record := protocol.Declined{Call: name, Errno: int(d.errno)}
	if d.detail != "" {
		record.Call += "(" + d.detail + ")"
	}
	// Both lists may name the whole call, or only this detail of it.
	for _, key := range []string{name, record.Call} {
		record.IsOptional = record.IsOptional || slices.Contains(optional, key)
		if errno, isDeclared := harmless[key]; isDeclared {
			record.Errno, record.IsHarmless = int(errno), true
		}
	}
	// Each call is reported once, and not at all by a process that was started only to describe
	// itself.
	if setup.Describe == 0 && !slices.Contains(declined, record.Call) {
		declined, record.Program = append(declined, record.Call), t.name()
		link.Send(link.Server, must(json.Marshal(protocol.Report{Declined: must(json.Marshal(record))})))
	}
	return failure(syscall.Errno(record.Errno))
}
