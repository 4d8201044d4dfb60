package raftrefhook

import "time"

const (
	turnsUntilBusy = 20000
	turnsWhenBusy  = 10
	busyRest       = 5 * time.Millisecond
)

type loop struct {
	at           time.Time
	turns, limit int
}

var loops = map[string]*loop{}

// Loop begins each turn of a loop. Virtual time passes only while all goroutines sleep, so a loop
// that never does is made to.
func Loop(place string) {
	mu.Lock()
	own := loops[place]
	if own == nil {
		own = &loop{limit: turnsUntilBusy}
		loops[place] = own
	}
	if now := time.Now(); !now.Equal(own.at) {
		own.at, own.turns = now, 0
	}
	own.turns++
	isBusy := own.turns > own.limit
	if isBusy && own.limit != turnsWhenBusy {
		own.limit = turnsWhenBusy
		note("busy", place)
	}
	mu.Unlock()
	if isBusy {
		time.Sleep(busyRest)
	}
}

// pauses says how often a goroutine is delayed, and for how long at most.
var pauses struct {
	chance  float64
	longest time.Duration
}

// drawPause is the next delay of a goroutine, mostly zero. The caller holds mu.
func drawPause() time.Duration {
	if !chance(pauses.chance) {
		return 0
	}
	return between(0, between(0, pauses.longest))
}

func park() { select {} }
