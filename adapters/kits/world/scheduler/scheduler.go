// Package scheduler makes a run of a Go program depend on a seed alone. It controls the virtual
// clock, randomness, garbage collection and the order of goroutines, by hooks that raft-ref's
// overlay adds to Go's runtime.
//
// The program has one thread, and a goroutine runs until it blocks or is paused. Only the user's
// code is paused, so the kit's code needs no locks.
package scheduler

import (
	"cmp"
	"time"
)

// Settings are the choices for one process.
type Settings struct {
	Seed   uint64
	Pauses Pauses
	// Rest is the forced sleep of a goroutine in a busy loop. The default is a millisecond.
	Rest time.Duration
	// ShortStep is the longest sleep of a loop that is all but busy. The default is under 100 µs.
	ShortStep time.Duration
	// Host is the result of os.Hostname.
	Host string
	// Spin limits the processor time until all goroutines are blocked. The default is 5 seconds.
	Spin time.Duration
	// Memory limits the bytes by which the heap and the stacks grow. The default is 256 MiB.
	Memory uint64
	// Date is the time of day at the start of the run. The default is that of Go's playground.
	Date time.Time
}

// playgroundDate is the runtime's RaftrefEpoch.
var playgroundDate = time.Date(2009, time.November, 10, 23, 0, 0, 0, time.UTC)

// Seed makes math/rand, crypto/rand, select and the order of maps depend on seed alone.
func Seed(seed uint64) {
	*seeded = true
	for _, stream := range []*uint64{
		&streams.Select, &streams.Maps, &streams.Rand, &streams.Crypto, &streams.Order, &pauseStream,
	} {
		*stream = draw(&seed)
	}
}

// Control applies the settings, but for the limits, to a process that runs the user's code. It calls
// busy for the first busy loop that passes points, and for the first that passes none.
func Control(settings Settings, busy func(Frame)) {
	seed := settings.Seed
	Seed(draw(&seed))
	// Servers that start at one instant may seed their timeouts from the time of day.
	*wallOffset = int64(draw(&seed) % uint64(time.Millisecond))
	if !settings.Date.IsZero() {
		*wallOffset += int64(settings.Date.Sub(playgroundDate))
	}
	// No real process has so high a number, so a signal to it reaches none.
	*pid = 1<<23 + int(draw(&seed)%(1<<23))
	*host = cmp.Or(settings.Host, "localhost")
	mainSeed = draw(&seed)

	rest, onBusy = cmp.Or(settings.Rest, time.Millisecond), busy
	shortStep = cmp.Or(settings.ShortStep, 100*time.Microsecond-1)
	SetPauses(settings.Pauses)
	*pointHook = atPoint
}

// Limit ends the process with a traceback when it exceeds a limit in the settings.
func Limit(settings Settings) {
	limitSpin(int64(cmp.Or(settings.Spin, 5*time.Second)))
	limitGrowth(cmp.Or(settings.Memory, 256<<20))
}

// IgnoreSpins stops the watch for loops, which takes the process's timer of real time; see setitimer(2).
func IgnoreSpins() { limitSpin(0) }

var (
	inMain      bool
	mainSeed    uint64
	replacement func()
)

func init() {
	*mainHook = func(main func()) {
		inMain = true
		if mainSeed != 0 {
			// A build that measures coverage does more during initialisation, yet must make the
			// same run.
			Seed(mainSeed)
		}
		if replacement != nil {
			main = replacement
		}
		main()
	}
}

// ReplaceMain makes the program call f in place of main.main. It is for init functions.
func ReplaceMain(f func()) { replacement = f }

// InMain returns whether all packages have been initialised.
func InMain() bool { return inMain }
