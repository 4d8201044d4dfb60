// This file is the main program of a steered run of a student's solution of the MIT 6.5840 Raft
// lab. In such a run, this package replaces the lab's tester, runs a cluster of the student's
// servers, and injects faults itself.
//
// A calm run has no faults. A faulty run has phases of random faults, after which all servers must
// agree on a new command. raft-ref checks the recorded messages afterwards, and learns of other
// results, such as a deadlock, from the calls of note.

package raftrefhook

import (
	"fmt"
	"os"
	"reflect"
	"runtime"
	"time"
)

const (
	// phases is the number of phases in a faulty run.
	phases = 12
	// agreementTimeout is the time in which all servers must apply a command: three times what the
	// lab's tests allow.
	agreementTimeout = 30 * time.Second
	// stuckAfter is the time after which a call into a Raft counts as deadlocked, once the faults
	// have ended.
	stuckAfter = 10 * time.Second
	// tick is the interval for polling.
	tick = 50 * time.Millisecond
)

// NewPersister returns an empty persister. The lab's package that has the persister sets it.
var NewPersister func() interface{}

// Steer makes one run of the Raft with this constructor, and ends the process.
func Steer(constructor interface{}) {
	isCalm := number("CALM") != 0
	c := newCluster(reflect.ValueOf(constructor), isCalm)
	switch script := setting("SCRIPT"); {
	case isCalm:
		c.calmRun()
	case script == "scenes":
		c.scenes()
	case script == "control":
		c.control()
	default:
		c.faultyRun()
	}
	mu.Lock()
	note("done", "")
	os.Exit(0)
}

// newCluster draws the number of servers and the snapshot interval, and starts the servers.
func newCluster(construct reflect.Value, isCalm bool) *cluster {
	c := &cluster{construct: construct, positions: parametersOf(construct.Type())}
	servers := 3
	var offset time.Duration
	locked(func() {
		if given := int(number("SERVERS")); given > 0 {
			servers = given
		} else if !isCalm {
			servers = int(pick(3, 3, 3, 5))
			if hasSnapshots {
				c.interval = int(pick(0, 3, 7, 10))
			}
		}
		offset = between(0, 100*time.Millisecond) // for solutions that take their randomness from the clock
	})
	c.network = newNetwork(c, servers, 300*time.Millisecond)
	c.lives, c.highest, c.lastLine = make([]*life, servers), make([]int, servers), make([]int, servers)
	c.indexOf = map[int]int{}
	c.commands = map[int]interface{}{}
	c.lastCommand = 100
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

// calmRun awaits three agreements without faults, and notes if server 0 has persisted nothing. It
// shows whether the Raft works at all, and how it names the fields of its messages.
func (c *cluster) calmRun() {
	if c.agree() && c.agree() && c.agree() {
		time.Sleep(time.Second)
	}
	mu.Lock()
	persister := c.persisters[0]
	mu.Unlock()
	if !hasRaftState(persister) {
		locked(func() { note("forgetful", "") })
	}
}

// faultyRun runs the phases with faults, heals the network, and awaits an agreement.
func (c *cluster) faultyRun() {
	c.measureUnit()
	var hasPauses bool
	locked(func() { hasPauses = chance(0.3) })
	for phase := 0; phase < phases && !isClosed(); phase++ {
		c.phase(hasPauses)
	}
	locked(c.heal)
	locked(applyPauses)
	// raft-ref sets AGREES to 0 for a solution that can elect a leader, but not yet replicate.
	if number("AGREES") != 0 && !c.agree() {
		return
	}
	// An isolated server starts an election, and its RequestVote shows the state that it has kept.
	var rest time.Duration
	locked(func() {
		for server := range c.lives {
			c.isolateAndMayRestart(server, 0)
		}
		rest = 3 * c.unit
	})
	time.Sleep(rest)
}

// measureUnit estimates the solution's election timeout as the time until its first message. Faults
// are scaled by that unit: a first RequestVote after 800 ms raises it from 300 ms to about 800 ms.
func (c *cluster) measureUnit() {
	start := time.Now()
	isWaiting := true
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
		applyPauses()
		// Without commands, a new leader has only entries of earlier terms to commit.
		gap = pick(0, 0, 0.2, 0.6, 1.5)
		end = time.Now().Add(c.units(5, 10))
		c.injectOpeningFault()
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
	start := time.Now()
	isAgreed := false
	for turn := 0; !isAgreed && time.Since(start) < agreementTimeout && !isClosed(); turn++ {
		locked(func() {
			isAgreed = c.haveApplied(first)
			// A command may be lost with its leader, so a new one is offered every tenth tick.
			if !isAgreed && turn%10 == 0 {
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

// haveApplied reports whether some command from firstCommand on is applied at all servers that
// are not absent.
func (c *cluster) haveApplied(firstCommand int) bool {
	for command := firstCommand; command <= c.lastCommand; command++ {
		index, isEverywhere := c.indexOf[command]
		for server, node := range c.lives {
			isEverywhere = isEverywhere && (c.absent[server] || c.isUp(server) && node.applied >= index)
		}
		if isEverywhere {
			return true
		}
	}
	return false
}

// explainStall notes why there is no agreement: a deadlock, with all stacks, if a call has not
// returned, and otherwise the index that each server has applied.
func (c *cluster) explainStall() {
	var applied []int
	for _, node := range c.lives {
		applied = append(applied, node.applied)
		oldest := time.Now().Add(-stuckAfter)
		what := ""
		for since, method := range node.busy {
			if since.Before(oldest) {
				oldest = *since
				what = method
			}
		}
		if what != "" && !node.isDown {
			var address uintptr
			if node.raft.Kind() == reflect.Ptr {
				address = node.raft.Pointer()
			}
			note("deadlock", fmt.Sprintf("%s of server %d has not returned for %.0f s\t%#x",
				what, node.server, time.Since(oldest).Seconds(), address))
			stacks := make([]byte, 16<<20)
			fmt.Fprintf(os.Stderr, "\n%s\n", stacks[:runtime.Stack(stacks, true)])
			return
		}
	}
	note("stall", fmt.Sprintf("%.0f s\t%d", agreementTimeout.Seconds(), applied))
}
