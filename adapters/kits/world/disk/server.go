// This file starts the simulated disk inside a server's process, and has the helpers that all its
// handlers of system calls share. They tell the world, the parent process that runs the cluster, of
// each change of a file, and then let virtual time pass. In that time the world can crash the server,
// exactly between two steps of its work on the disk.

package disk

import (
	"encoding/json"
	"math/rand/v2"
	"syscall"
	"time"

	"raftref/goroutines/link"
	"raftref/goroutines/scheduler"
	"raftref/goroutines/wall"
)

// The state of a server's process.
var (
	settings control
	random   *rand.Rand
	stores   bool
	waiting  int
)

// IsStarting is set while the adapter starts its Raft. A file that is written then and not synced may
// be mere configuration, and so is no sign of stored state.
var IsStarting bool

func init() {
	link.Handle(link.Disk, configure)
	scheduler.OnSite = func(site uint32, pause string) {
		change := Change{Kind: Passed, File: pause, Site: site}
		if pause != "" {
			change.Kind = Paused
		}
		link.Send(link.Disk, change.encoded())
	}
	link.OnStart(link.Disk, func(data []byte) {
		if len(data) == 0 { // a world without disks
			return
		}
		configure(data)
		random = rand.New(rand.NewPCG(settings.Seed, 0))
		workingDir = settings.WorkingDir
		wall.Directly(loadRemoved)
		if !settings.IsLenient {
			wall.Directly(loadInherited)
		}
		interceptPaths()
		interceptDescriptors()
		interceptMappings()
	})
}

func configure(data []byte) {
	settings = control{} // or a fault would inherit the fields that its JSON omits
	if err := json.Unmarshal(data, &settings); err != nil {
		panic(err)
	}
	if settings.WritesBack {
		wall.Directly(keepAll)
	}
}

// Busy returns whether a goroutine of this server waits in a call on a file.
func Busy() bool { return waiting > 0 }

// intercept is wall.Intercept for a handler that may panic with an ioError.
func intercept(trap uintptr, handler wall.Handler, pointers ...int) {
	wall.Intercept(trap, func(c wall.Call) (uintptr, syscall.Errno) {
		defer onIOError(cannotKeepFiles)
		return handler(c)
	}, pointers...)
}

func cannotKeepFiles(err error) {
	link.Fail("cannot keep a server's files: " + err.Error() + ". Check the free space in /dev/shm, and the limit on open files")
}

// noteStore tells the world that the server means to survive a restart.
func noteStore() {
	if !stores {
		stores = true
		link.Send(link.Disk, nil)
	}
}

// pause lets the scheduler delay the goroutine before a change.
func pause() { wall.Wait(scheduler.Pause) }

// changed tells the world of a change, and gives it time for a crash.
func changed(change Change) { changedFor(change, time.Microsecond) }

func changedFor(change Change, duration time.Duration) {
	reportCall(callNames[change.Kind], change.File, "")
	if change.Site = scheduler.StackHash(); change.Kind == Synced {
		change.Site += scheduler.Sleepers()
	}
	link.Send(link.Disk, change.encoded())
	wait(duration)
}

// wait lets a call on a file take some time.
func wait(duration time.Duration) {
	waiting++
	wall.Wait(func() { time.Sleep(max(duration, time.Microsecond)) })
	waiting--
}

// syncing takes the time of a sync. That holds from its middle on, so a crash can come before or
// after that, and what other goroutines write in the second half stays unsynced.
func syncing(path string, keep func()) {
	half := time.Duration((0.25 + random.Float64()/2) * float64(settings.Sync))
	changedFor(Change{Kind: Sync, File: path}, half)
	keep()
	changedFor(Change{Kind: Synced, File: path}, half)
}
