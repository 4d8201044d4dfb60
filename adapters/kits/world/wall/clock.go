// This file keeps the real clock and real randomness from programs that ask the kernel themselves, as
// by golang.org/x/sys/unix.

package wall

import (
	"crypto/rand"
	"runtime"
	"syscall"
	"time"
	"unsafe"

	"raftref/goroutines/scheduler"
)

const (
	clockRealtime, clockRealtimeCoarse, clockTAI = 0, 5, 11
	timerAbstime                                 = 1
	// uptime is the monotonic clock at the start of a run. Programs take 0 for "never".
	uptime = 24 * time.Hour
)

// sysGetrandom is missing from package syscall.
var sysGetrandom = map[string]uintptr{"amd64": 318, "arm64": 278}[runtime.GOARCH]

func init() {
	// The last argument of each Intercept is the position of the call's pointer.
	Intercept(syscall.SYS_CLOCK_GETTIME, func(c Call) (uintptr, syscall.Errno) {
		clock, result := c.Int(0), (*syscall.Timespec)(c.Pointers[1])
		*result = syscall.NsecToTimespec(int64(readClock(clock)))
		return 0, 0
	}, 1)
	Intercept(syscall.SYS_NANOSLEEP, func(c Call) (uintptr, syscall.Errno) { return sleep(durationAt(c.Pointers[0])) }, 0)
	Intercept(syscall.SYS_CLOCK_NANOSLEEP, func(c Call) (uintptr, syscall.Errno) {
		clock, flags, request := c.Int(0), c.Int(1), c.Pointers[2]
		if flags&timerAbstime != 0 {
			return sleep(durationAt(request) - readClock(clock))
		}
		return sleep(durationAt(request))
	}, 2)
	Intercept(sysGetrandom, func(c Call) (uintptr, syscall.Errno) {
		buffer, size := (*byte)(c.Pointers[0]), c.Args[1]
		Wait(func() { rand.Read(unsafe.Slice(buffer, size)) })
		return size, 0
	}, 0)
}

func readClock(clock int) time.Duration {
	var now time.Time
	Wait(func() { now = time.Now() }) // a loop that polls the clock is made to sleep here
	if clock == clockRealtime || clock == clockRealtimeCoarse || clock == clockTAI {
		return time.Duration(now.UnixNano())
	}
	return uptime + scheduler.Now()
}

func durationAt(timespec unsafe.Pointer) time.Duration {
	return time.Duration((*syscall.Timespec)(timespec).Nano())
}

func sleep(duration time.Duration) (uintptr, syscall.Errno) {
	Wait(func() { time.Sleep(duration) })
	return 0, 0
}
