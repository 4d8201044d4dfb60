package raftrefhook

import (
	"fmt"
	"os"
	"reflect"
	"runtime"
	"time"
)

const (
	phases = 12
	// patience is three times what the lab's tests allow for an agreement.
	patience = 30 * time.Second
	// A call into a Raft that takes this long on a calm network will never return.
	stuckAfter = 10 * time.Second
	tick       = 50 * time.Millisecond
)

// NewPersister is set by the package that has the persister.
var NewPersister func() interface{}

// Steer makes one run of the Raft with this constructor, and ends the process.
func Steer(constructor interface{}) {
	isCalm := number("CALM") != 0
	c := newCluster(reflect.ValueOf(constructor), isCalm)
	if isCalm {
		c.calmRun()
	} else {
		c.faultyRun()
	}
	mu.Lock()
	note("done", "")
	os.Exit(0)
}

func newCluster(construct reflect.Value, isCalm bool) *cluster {
	c := &cluster{construct: construct, roles: parametersOf(construct.Type())}
	servers := 3
	var offset time.Duration
	locked(func() {
		if !isCalm {
			servers = int(pick(3, 3, 3, 5))
			if hasSnapshots {
				c.interval = int(pick(0, 3, 7, 10))
			}
		}
		offset = between(0, 100*time.Millisecond) // for those who draw from the clock
	})
	c.network = newNetwork(c, servers, 300*time.Millisecond)
	c.lives, c.highest, c.lastLine = make([]*life, servers), make([]int, servers), make([]int, servers)
	c.indexOf, c.commands, c.lastCommand = map[int]int{}, map[int]interface{}{}, 100
	for range c.lives {
		c.persisters = append(c.persisters, NewPersister())
	}
	time.Sleep(offset)
	steered = c
	for server := range c.lives {
		go c.start(server)
	}
	return c
}

// calmRun shows whether the Raft works at all, and how it names its fields.
func (c *cluster) calmRun() {
	if c.agree() && c.agree() && c.agree() {
		time.Sleep(time.Second)
	}
	mu.Lock()
	persister := c.persisters[0]
	mu.Unlock()
	if !stores(persister) {
		locked(func() { note("forgetful", "") })
	}
}

func (c *cluster) faultyRun() {
	c.measureUnit()
	var hasPauses bool
	locked(func() { hasPauses = chance(0.3) })
	for phase := 0; phase < phases && !isClosed(); phase++ {
		c.phase(hasPauses)
	}
	locked(c.heal)
	if number("AGREES") != 0 && !c.agree() {
		return
	}
	// In the end, each server shows what it has kept.
	var rest time.Duration
	locked(func() {
		for server := range c.lives {
			c.probe(server, 0)
		}
		rest = 3 * c.unit
	})
	time.Sleep(rest)
}

// measureUnit waits for the first candidate.
func (c *cluster) measureUnit() {
	start, isWaiting := time.Now(), true
	for isWaiting && time.Since(start) < 2*time.Second {
		time.Sleep(tick)
		locked(func() { isWaiting = c.firstSend.IsZero() })
	}
	locked(func() {
		if waited := time.Since(start); waited > c.unit {
			c.unit = waited
		}
	})
}

// phase draws new faults, and offers commands while they last.
func (c *cluster) phase(hasPauses bool) {
	var end time.Time
	var gap float64
	locked(func() {
		c.drawFaults(hasPauses)
		// Without commands, a new leader has only entries of earlier terms to commit.
		gap = pick(0, 0, 0.2, 0.6, 1.5)
		end = time.Now().Add(c.units(5, 10))
		c.upset()
	})
	for time.Now().Before(end) {
		rest := time.Until(end)
		locked(func() {
			if gap > 0 {
				c.propose(int(pick(1, 1, 1, 3)))
				rest = c.units(0, 2*gap)
			}
		})
		time.Sleep(rest)
	}
}

// agree says whether all servers apply a new command in time. If not, it notes why.
func (c *cluster) agree() bool {
	var first int
	locked(func() { first = c.lastCommand + 1 })
	start, isAgreed := time.Now(), false
	for turn := 0; !isAgreed && time.Since(start) < patience && !isClosed(); turn++ {
		locked(func() {
			if isAgreed = c.haveApplied(first); !isAgreed && turn%10 == 0 {
				c.propose(1)
			}
		})
		time.Sleep(tick)
	}
	if !isAgreed && !isClosed() {
		locked(c.explainStall)
	}
	return isAgreed
}

func (c *cluster) haveApplied(firstCommand int) bool {
	for command := firstCommand; command <= c.lastCommand; command++ {
		index, isEverywhere := c.indexOf[command]
		for server, own := range c.lives {
			isEverywhere = isEverywhere && c.isUp(server) && own.applied >= index
		}
		if isEverywhere {
			return true
		}
	}
	return false
}

func (c *cluster) explainStall() {
	var applied []int
	for _, own := range c.lives {
		applied = append(applied, own.applied)
		oldest, what := time.Now().Add(-stuckAfter), ""
		for since, each := range own.busy {
			if since.Before(oldest) {
				oldest, what = *since, each
			}
		}
		if what != "" && !own.isDown {
			var address uintptr
			if own.raft.Kind() == reflect.Ptr {
				address = own.raft.Pointer()
			}
			note("deadlock", fmt.Sprintf("%s of server %d has not returned for %.0f s\t%#x",
				what, own.server, time.Since(oldest).Seconds(), address))
			stacks := make([]byte, 16<<20)
			fmt.Fprintf(os.Stderr, "\n%s\n", stacks[:runtime.Stack(stacks, true)])
			return
		}
	}
	note("stall", fmt.Sprintf("%.0f s\t%d", patience.Seconds(), applied))
}
