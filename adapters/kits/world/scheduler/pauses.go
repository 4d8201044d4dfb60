// This file delays the user's goroutines. Random pauses vary their order. Forced sleeps keep a busy
// loop from stopping the virtual clock, which moves only while all goroutines are blocked.

package scheduler

import (
	"cmp"
	"runtime"
	"time"
)

// Pauses says how much the order of goroutines varies. A point is a lock, an unlock, an operation
// on a channel, a select, a go statement, or I/O.
type Pauses struct {
	// Shuffle is the chance that a random goroutine runs next, of those that can.
	Shuffle float64
	// Yield is the chance that a goroutine lets the others run at a point.
	Yield float64
	// Sleep is the chance that it sleeps there.
	Sleep float64
	// Longest bounds one sleep. Short sleeps are likelier.
	Longest time.Duration
	// Site, unless 0, identifies a lock or an unlock at which the next goroutine sleeps for Longest.
	Site uint32 `json:",omitempty"`
	// ReportsSites calls OnSite at each lock and unlock.
	ReportsSites bool `json:",omitempty"`
}

const (
	// turnsUntilBusy is the number of points at one instant after which a goroutine must sleep. Its
	// limit halves with each forced sleep, so a long computation is hardly delayed, and an endless
	// loop is cheap.
	turnsUntilBusy = 50_000
	// turnsOnceBusy replaces that number after some goroutine has reached turnsWhenBusy.
	turnsOnceBusy = 2_000
	turnsWhenBusy = 32
	// turnsOfAll bounds the points of all goroutines at one instant, since each may be short-lived.
	turnsOfAll = 500_000
)

var (
	pauseStream uint64
	// A draw of 32 bits below sleepBelow means a sleep, and else below yieldBelow a yield.
	sleepBelow, yieldBelow uint64
	longest, rest          time.Duration
	paused                 int

	firstLimit int32 = turnsUntilBusy
	all              = goroutine{Limit: turnsOfAll}
	onBusy     func(Frame)
)

// SetPauses changes the pauses from now on.
func SetPauses(pauses Pauses) {
	*shuffle = uint64(pauses.Shuffle * (1 << 32))
	sleepBelow = uint64(pauses.Sleep * (1 << 32))
	yieldBelow = sleepBelow + uint64(pauses.Yield*(1<<32))
	longest, awaitedSite, reportsSites = pauses.Longest, pauses.Site, pauses.ReportsSites
}

// Pause is a point of I/O. The kit calls it at the start of an operation.
func Pause() { passPoint(true) }

// Turn is a point at which a goroutine sleeps only if it is in a busy loop.
func Turn() { passPoint(false) }

func passPoint(mayPause bool) {
	g := self()
	// A Quiet goroutine is never paused. Here that also keeps the pause itself from being a point.
	if *pointHook == nil || g.Quiet {
		return
	}
	g.Quiet = true
	if isBusy(g) {
		frame, _ := busyFrame()
		forceSleep(g, frame)
	} else if mayPause {
		if drawn := draw(&pauseStream) >> 32; drawn < yieldBelow && inMain {
			pause(g, drawn)
		}
	}
	g.Quiet = false
}

// Hold sleeps, and counts as a pause meanwhile. It is for slow operations, such as a sync.
func Hold(duration time.Duration) {
	paused++
	time.Sleep(duration)
	paused--
}

// Paused returns the number of goroutines that are in a pause. They may be amid an update.
func Paused() int { return paused }

// Quietly calls f, and does not pause the goroutine meanwhile.
func Quietly(f func()) {
	g := self()
	defer func(was bool) { g.Quiet = was }(g.Quiet)
	g.Quiet = true
	f()
}

// Observe runs f on a goroutine that is never paused and draws nothing from the run's randomness.
// It returns whether f has returned once all goroutines are blocked. If f holds no lock and meets a
// taken one, it ends as by runtime.Goexit. If it blocks otherwise, it goes on later. Only the driver
// may call Observe.
func Observe(f func()) (done bool) {
	saved, count := *streams, *switches
	go func() {
		g := self()
		g.Quiet, g.Observes = true, true
		f()
		done = true
	}()
	waitIdle()
	*streams, *switches = saved, count
	return done
}

// KeepRandomness runs f, which must not block, and takes back what f draws from the run's randomness.
func KeepRandomness(f func()) {
	saved := *streams
	f()
	*streams = saved
}

// atPoint is called by the runtime at each point but those of I/O.
func atPoint(kind int, g *goroutine) {
	if isBusy(g) {
		if frame, may := busyFrame(); may {
			forceSleep(g, frame)
		}
	} else if kind == pointSwitch || kind == pointLock {
		if (awaitedSite != 0 || reportsSites) && inMain {
			passSite(g)
		}
		if drawn := draw(&pauseStream) >> 32; drawn < yieldBelow && inMain && isUsersPoint() {
			pause(g, drawn)
		}
	}
	if kind == pointClock {
		// Programs rely on two readings to differ, and on being past a deadline after sleeping
		// until it.
		advance(now() + 1)
	}
}

func pause(g *goroutine, drawn uint64) {
	if drawn >= sleepBelow || longest <= 0 {
		runtime.Gosched()
		return
	}
	bound := 1 + draw(&pauseStream)%uint64(longest)
	sleep(g, time.Duration(1+draw(&pauseStream)%bound))
}

func sleep(g *goroutine, duration time.Duration) {
	own := StackHash()
	sleepers ^= own
	Hold(duration)
	sleepers ^= own
	g.Instant = instant // a busy loop stays one
}

// isBusy counts a turn of the goroutine, and returns whether it must sleep.
func isBusy(g *goroutine) bool {
	limit := cmp.Or(g.Limit, firstLimit)
	// instant counts the moves of the clock. After each, a limit that was lowered doubles again.
	if g.Instant != instant {
		g.Instant, g.Turns = instant, 0
		if g.Limit != 0 {
			g.Limit = min(2*g.Limit, firstLimit)
		}
	}
	if all.Instant != instant {
		all.Instant, all.Turns = instant, 0
	}
	g.Turns++
	all.Turns++
	if g.Locks > 0 {
		limit *= 2 // it should rather sleep without a lock, for which others would wait
	}
	return g.Turns > limit || all.Turns > all.Limit
}

func forceSleep(g *goroutine, frame Frame) {
	if all.Turns > all.Limit {
		all.Limit = max(all.Limit/2, turnsOnceBusy)
	}
	g.Limit = max(cmp.Or(g.Limit, firstLimit)/2, turnsWhenBusy)
	if firstLimit != turnsOnceBusy && (g.Limit == turnsWhenBusy || all.Limit == turnsOnceBusy) {
		firstLimit = turnsOnceBusy
		onBusy(frame)
	}
	if g.Locks > 0 {
		Hold(rest)
	} else {
		time.Sleep(rest) // such a loop nearly always sleeps, so no state could ever be read
	}
	g.Instant, g.Turns = instant, 0
}
