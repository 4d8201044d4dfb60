// This file injects I/O errors into a server's calls on files, such as EIO from an fsync.
//
// It has two halves. The world, the process that runs the cluster, calls Disk.Arm with a Fault: for
// example, "let two syncs pass, and fail the third". In the server's process, the handlers of system
// calls count each call against that fault (strikes). At the first error, the server tells the world,
// which then knows why that server may stop or misbehave.

package disk

import (
	"encoding/json"
	"fmt"
	"strings"
	"syscall"
	"time"

	"raftref/goroutines/link"
	"raftref/goroutines/wall"
)

// Calls is a class of calls that fail alike.
type Calls byte

const (
	// Writes change a file or a name: they also create, truncate, rename and remove.
	Writes Calls = iota
	Syncs
	// Reads also open and stat a file that has data, and list a directory.
	Reads
	classes
)

// An Effect is how much of a failed call is done, as far as Linux allows: a write or a read may be
// short, and a sync may be complete.
type Effect string

const (
	NoEffect   Effect = ""
	SomeEffect Effect = "some"
	AllEffect  Effect = "all"
)

// A Fault lets Passing calls of a life succeed, and the next one fail.
type Fault struct {
	Passing int    `json:"passing,omitempty"`
	Effect  Effect `json:"effect,omitempty"`
	// IsLong lets all further calls fail too, without effect, and in later lives as well.
	IsLong bool `json:"long,omitempty"`
	// IsFull makes the error ENOSPC instead of EIO. Calls that free space then succeed.
	IsFull bool `json:"full,omitempty"`
}

// An armed fault has a number above 0.
type armed struct {
	Fault
	Number int
}

// A Failure is the first error of a fault in a life.
type Failure struct {
	Calls  Calls
	Number int
	// Error is such as "EIO from a sync of raft.log". Text may also have its effect.
	Error, Text string
}

// Arm replaces the fault of a class of calls, and returns the function that ends it. The processes are
// nil while the server is down.
func (d *Disk) Arm(p *link.Process, calls Calls, fault Fault) (end func(*link.Process)) {
	d.faults++
	own := armed{fault, d.faults}
	d.control.Faults[calls] = own
	d.tell(p)
	return func(p *link.Process) {
		if d.control.Faults[calls] == own {
			d.control.Faults[calls] = armed{}
			d.tell(p)
		}
	}
}

// Recover ends all faults.
func (d *Disk) Recover(p *link.Process) {
	if d.control.Faults != [classes]armed{} {
		clear(d.control.Faults[:])
		d.tell(p)
	}
}

// Asks returns whether any life has called Try.
func (d *Disk) Asks() bool { return d.asks }

func (d *Disk) receiveFailure(data []byte) {
	var failure Failure
	check(json.Unmarshal(data, &failure))
	if fault := &d.control.Faults[failure.Calls]; fault.Number == failure.Number && !fault.IsLong {
		*fault = armed{}
	}
	d.hasDropped = d.hasDropped || failure.Calls == Syncs
	failure.Text = strings.NewReplacer(Dir+"/", "", " "+d.control.WorkingDir+"/", " ").Replace(failure.Text)
	d.OnFailure(failure)
}

// The state of a server's process.
var (
	// progress has, for each class, the calls since its fault was armed.
	progress [classes]struct{ number, calls int }
	// spared is above 0 while calls on files must not fail.
	spared int
	asks   bool
)

// Sparing calls f, during which no call on a file fails.
func Sparing(f func()) {
	spared++
	defer func() { spared-- }()
	f()
}

// A strike is a fault that makes the current call fail.
type strike struct {
	armed
	calls   Calls
	isFirst bool
}

// mayFail returns whether a fault is armed for calls on files.
func mayFail(calls Calls) bool { return settings.Faults[calls].Number != 0 && spared == 0 }

// count counts a call, and returns nil unless it fails.
func count(calls Calls) *strike {
	fault, own := settings.Faults[calls], &progress[calls]
	if own.number != fault.Number {
		own.number, own.calls = fault.Number, 0
	}
	own.calls++
	// late is negative while calls still pass, 0 for the one that fails, and positive after it.
	switch late := own.calls - 1 - fault.Passing; {
	case fault.Number == 0 || late < 0 || late > 0 && !fault.IsLong:
		return nil
	case late > 0:
		fault.Effect = NoEffect
		return &strike{fault, calls, false}
	}
	return &strike{fault, calls, true}
}

// strikes is count for a call on a file.
func strikes(calls Calls) *strike {
	if !mayFail(calls) {
		return nil
	}
	return count(calls)
}

// report tells the world of the error of a call, and returns it. Both texts are for the user, and
// the effect may be empty.
func (s *strike) report(call, effect string) syscall.Errno {
	errno, name := syscall.EIO, "EIO"
	if s.IsFull && s.calls != Reads {
		errno, name = syscall.ENOSPC, "ENOSPC"
	}
	if s.isFirst {
		reportCall("error", "", "")
		failure := Failure{Calls: s.calls, Number: s.Number, Error: name + " from " + call}
		failure.Text = failure.Error
		if effect != "" {
			failure.Text += ", " + effect
		}
		data, _ := json.Marshal(failure)
		link.Send(link.Disk, append([]byte{failedMark}, data...))
	}
	return errno
}

// fail is report for a call that has taken no time yet. Without that, a loop of retries would stop the
// clock, and so never see the disk recover.
func (s *strike) fail(format string, values ...any) syscall.Errno {
	wait(settings.Sync)
	return s.report(fmt.Sprintf(format, values...), "")
}

// failure returns the error of a call that has no effect, or 0 if it succeeds.
func failure(calls Calls, what, name string) syscall.Errno {
	if s := strikes(calls); s != nil {
		return s.fail("%s %s", what, name)
	}
	return 0
}

// failureToFree is failure for a write that needs no space.
func failureToFree(what, name string) syscall.Errno {
	if settings.Faults[Writes].IsFull {
		return 0
	}
	return failure(Writes, what, name)
}

// failureToRead is failure for a read by a path. An empty or missing file has nothing to misjudge.
func failureToRead(what, name string) syscall.Errno {
	var status syscall.Stat_t
	if !mayFail(Reads) || syscall.Stat(private(name), &status) != nil || status.Mode&syscall.S_IFMT != syscall.S_IFREG || status.Size == 0 {
		return 0
	}
	return failure(Reads, what, name)
}

// failTransfer returns the error of a read or write of so many bytes. Or it shortens the call, as the
// kernel does: the error then comes when the caller asks for the rest.
func (d *descriptor) failTransfer(c *wall.Call, calls Calls, what string, bytes int64) syscall.Errno {
	if errno := d.nextErrors[calls]; errno != 0 {
		d.nextErrors[calls] = 0
		return errno
	}
	s := strikes(calls)
	switch {
	case s == nil:
		return 0
	case s.Effect == NoEffect || bytes < 2:
		return s.fail("%s %s", what, d.path)
	}
	done := 1 + random.Int64N(bytes-1)
	c.Args[countAt] = uintptr(done)
	d.nextErrors[calls] = s.report(what+" "+d.path, fmt.Sprintf("after %d of %d bytes", done, bytes))
	return 0
}

// failWrite is failTransfer for a write. It mostly spares a logger's files; see logs.go.
func (d *descriptor) failWrite(c *wall.Call) syscall.Errno {
	var data []byte
	if c.Trap == syscall.SYS_WRITE || c.Trap == syscall.SYS_PWRITE64 {
		data = c.Buffer()
	}
	if d.nextErrors[Writes] == 0 && (!mayFail(Writes) || c.Args[countAt] == 0 || d.file.sparesWrite(data)) {
		return 0
	}
	return d.failTransfer(c, Writes, "a write to", int64(len(data)))
}

// failRead is failTransfer for a read. It spares one at the end of the file.
func (d *descriptor) failRead(c *wall.Call) syscall.Errno {
	if d.nextErrors[Reads] == 0 && !(mayFail(Reads) && d.isPrivate && isRegular(c.Descriptor())) {
		return 0
	}
	position := int64(c.Args[offsetAt])
	if c.Trap == syscall.SYS_READ {
		position = must(syscall.Seek(c.Descriptor(), 0, 1))
	}
	if bytes := min(int64(c.Args[countAt]), status(c.Descriptor()).Size-position); bytes > 0 {
		return d.failTransfer(c, Reads, "a read of", bytes)
	}
	return 0
}

// Try makes a call of a storage that the kit cannot see, unless a fault takes its effect. It returns
// the fault's error.
func Try(calls Calls, call func()) (err error) {
	if !asks {
		asks = true
		link.Send(link.Disk, []byte{asksMark})
	}
	s := count(calls)
	// A write or a sync that fails may still take effect, but a read may not.
	isDone := s == nil || s.Effect != NoEffect && calls != Reads
	if isDone && call != nil {
		Sparing(call)
	}
	wall.Directly(func() {
		what := [classes]string{"write", "sync", "read"}[calls]
		switch {
		case s != nil && isDone:
			err = s.fail("a %s that takes effect", what)
		case s != nil:
			err = s.fail("a %s", what)
		case calls == Syncs: // concurrent syncs complete in any order
			wait(time.Duration((0.5 + random.Float64()) * float64(settings.Sync)))
		}
	})
	return err
}
