// This file answers a traced program's system calls about itself: its process and group ids, its
// resource limits and its settings. The real answers would differ between runs and machines.

package supervisor

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"syscall"
)

// setpgid serves setpgid(pid, group). A pid of 0 is the caller, and a group of 0 is that process's
// id.
func setpgid(t *thread, a args) int64 {
	p := t.processWithID(a.int(0))
	group := cmp.Or(a.int(1), p.id)
	require(p == t.process || p.parent == t.process, syscall.ESRCH)
	exists := slices.ContainsFunc(processes, func(other *process) bool { return other.group == group && other.session == p.session })
	// A shell or a service manager may have made the server a leader, or not.
	require((p.session != p.id || p.parent == nil) && (group == p.id || exists), syscall.EPERM)
	p.group = group
	return 0
}

// prlimit64 serves prlimit64(pid, resource, *newLimit, *oldLimit). Either pointer may be null.
func prlimit64(t *thread, a args) int64 {
	if t.processWithID(a.int(0)) != t.process {
		decline("of another process", syscall.EPERM)
	}
	var limit syscall.Rlimit
	if a[2] != 0 {
		limit = get[syscall.Rlimit](t.process, a[2])
		// The kernel could not enforce these: the supervisor writes the files, and time is virtual.
		if resource := a.int(1); (resource == syscall.RLIMIT_FSIZE || resource == syscall.RLIMIT_CPU) && limit.Cur != math.MaxUint64 {
			decline(fmt.Sprint(resource), syscall.EPERM)
		}
	}
	succeeded(t.inject("prlimit64", 0, a[1], a[2], a[3]))
	if a[2] != 0 && a.int(1) == syscall.RLIMIT_NOFILE {
		t.mostDescriptors = int(min(limit.Cur, 1<<20))
	}
	return 0
}

func init() {
	on("getpid", func(t *thread, _ args) int64 { return int64(t.process.id) })
	on("gettid", func(t *thread, _ args) int64 { return int64(t.id) })
	on("getppid", func(t *thread, _ args) int64 {
		switch {
		// The supervisor has started it. The id 1 would make it look like an orphan.
		case t.parent == nil:
			return 2
		case t.parent.status != nil: // an orphan
			return 1
		}
		return int64(t.parent.id)
	})
	// getpgid(pid) and getsid(pid)
	on("getpgid", func(t *thread, a args) int64 { return int64(t.processWithID(a.int(0)).group) })
	alias("getpgrp", "getpgid", func(args) args { return args{} })
	on("getsid", func(t *thread, a args) int64 { return int64(t.processWithID(a.int(0)).session) })
	on("setpgid", setpgid)
	on("setsid", func(t *thread, _ args) int64 {
		require(t.group != t.process.id || t.parent == nil, syscall.EPERM)
		t.group, t.session = t.process.id, t.process.id
		return int64(t.session)
	})
	// The kernel returns 20 minus the niceness, so that no result looks like an error.
	on("getpriority", func(t *thread, _ args) int64 { return int64(20 - t.niceness) })
	// setpriority(which, who, niceness) always sets the caller's.
	on("setpriority", func(t *thread, a args) int64 {
		t.niceness = min(max(a.int(2), -20), 19)
		return 0
	})
	// The machine has one user and one group.
	// So setuid(id), setreuid(real, effective), setresuid(real, effective, saved) and their forms
	// for groups succeed only if they change nothing. An id of -1 means "unchanged".
	for prefix, count := range map[string]int{"set": 1, "setre": 2, "setres": 3} {
		for suffix, own := range map[string]func() int{"uid": syscall.Getuid, "gid": syscall.Getgid} {
			on(prefix+suffix, func(_ *thread, a args) int64 {
				for position := range count {
					if a.int(position) != -1 && a.int(position) != own() {
						decline("", syscall.EPERM)
					}
				}
				return 0
			})
		}
	}
	on("prlimit64", prlimit64)
	// setrlimit(resource, *newLimit)
	alias("setrlimit", "prlimit64", func(a args) args { return args{0, a[0], a[1]} })
	// prctl(option, ...) is left to the kernel, except for two options that succeed without an
	// effect.
	on("prctl", func(_ *thread, a args) int64 {
		// The first would hide the memory from the supervisor, and the second has a real id.
		return when[int64](a.int(0) != syscall.PR_SET_DUMPABLE && a.int(0) != syscall.PR_SET_PTRACER, byKernel)
	})
}
