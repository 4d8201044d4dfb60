// This file describes a program's system calls in words, to explain a finding: the call in which each
// thread waits, and the calls that fail.

package supervisor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"

	"raftref/goroutines/disk"
	"raftref/goroutines/link"
	"raftref/goroutines/scheduler"
)

var (
	// takesDescriptor has the calls whose first argument is a descriptor.
	takesDescriptor = strings.Fields(`read readv pread64 preadv write writev pwrite64 pwritev recvfrom recvmsg sendto
		sendmsg sendfile accept accept4 connect bind listen shutdown flock fcntl fsync fdatasync ftruncate fallocate lseek close`)
	// takesPath has the calls whose first argument is a path, and takesDirectory those whose second is.
	takesPath      = strings.Fields("open creat stat lstat access mkdir rmdir unlink rename link truncate execve readlink")
	takesDirectory = strings.Fields("openat newfstatat statx faccessat mkdirat unlinkat renameat renameat2 linkat readlinkat faccessat2")
	// unremarkable has the errors by which a call says that it must be repeated, or that a descriptor is no
	// terminal or no file.
	unremarkable = []syscall.Errno{syscall.EAGAIN, syscall.EINTR, syscall.EINPROGRESS, syscall.EALREADY, syscall.ENOTTY, syscall.ESPIPE}
)

func init() {
	link.ListWaits = func() (waits []link.Wait) {
		for _, t := range slices.SortedFunc(maps.Values(threads), func(a, b *thread) int { return cmp.Compare(a.id, b.id) }) {
			if !t.isClient && t.isBlocked {
				waits = append(waits, link.Wait{For: t.callText(t.regs.call, t.regs.args()), Lasted: scheduler.Now() - t.calledAt})
			}
		}
		return waits
	}
}

// reportFailure tells the world of an error that a call of the server returns.
func (t *thread) reportFailure(result int64, number uint64, a args) {
	const highestErrno = 4095
	if !disk.ReportsCalls || t.isClient || result >= 0 || result < -highestErrno {
		return
	}
	// A wait that times out has not failed.
	if errno := syscall.Errno(-result); !slices.Contains(unremarkable, errno) && nameOf(number) != "futex" {
		disk.ReportFailure(t.callText(number, a), errno.Error())
	}
}

// callText returns the name of a call, with the file, lock or peer that it concerns.
func (t *thread) callText(number uint64, a args) string {
	name, object := nameOf(number), ""
	// An argument may be a bad pointer, and the call then has no object.
	t.attempt(func() int64 {
		switch {
		case name == "futex":
			object = "a lock or a condition"
		case slices.Contains(takesPath, name):
			object = t.absolute(workingDir, t.text(a[0]))
		case slices.Contains(takesDirectory, name):
			object = t.absolute(a[0], t.text(a[1]))
		case slices.Contains(takesDescriptor, name):
			object = t.file(a.int(0)).text()
		}
		return 0
	})
	if object == "" {
		return name
	}
	return name + " on " + object
}

// text returns the path of a file, or the peer of a socket.
func (f *file) text() string {
	s, isSocket := f.stream.(*socket)
	switch k := f.kernel(); {
	case k != nil:
		return cmp.Or(k.path, "a pipe or an event")
	case !isSocket:
		return "a pipe or an event"
	case s.endpoint.isListening():
		return "a listening socket"
	}
	if _, remote := s.endpoint.addresses(); remote != nil && s.family != syscall.AF_UNIX {
		ip := addrPort(remote).Addr()
		for id, address := range setup.Addresses {
			if address == ip.String() && !isOwn(ip) {
				return fmt.Sprintf("a connection with server %d", id)
			}
		}
		return "a local connection"
	}
	return "a socket"
}
