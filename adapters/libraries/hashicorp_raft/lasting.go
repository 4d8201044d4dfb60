// This file checks that a simulated cluster of hashicorp/raft (main.go) makes progress under a
// fault that lasts, while a majority is healthy and connected.
//
// The library's README promises to tolerate the failure of a minority, and pre-votes with the
// leader's lease are the cure for cut links and wrong clocks (docs/divergence.md). A stall that
// neither covers is reported as a limit of availability, not as a bug. A life is one server from a
// start to its next crash, and a unit is a heartbeat timeout.

package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// limitAfter is the number of units without a write after which a limit is reported.
const limitAfter = 30

// A lastingFault strikes the disks, the clocks or the links of a minority. Its zero value is no fault.
type lastingFault struct {
	victims []int
	text    string

	cuts [][2]int // from a server to another
	// sparesReplies: a cut stops only the requests, as a firewall does that refuses connections.
	sparesReplies bool
	hangs, fails  bool
	// sparesTerm: the StableStore is on another disk.
	sparesTerm bool
	clockRate  float64
}

// A limit has the fields of AvailabilityLimit in model_check/findings/availability.py.
type limit struct {
	Name      string `json:"name"`
	Fault     string `json:"fault"`
	Outcome   string `json:"outcome"`
	Mechanism string `json:"mechanism"`
	Cure      string `json:"cure"`
}

func (c *cluster) drawLastingFault() lastingFault {
	order := random.Perm(c.voters)
	// The victims are the first in this order, and often include the leader.
	if at := slices.Index(order, c.leader); chance(0.4) {
		order[0], order[at] = order[at], order[0]
	}
	f := lastingFault{victims: order[:1+random.Intn(c.voters/2)], sparesTerm: chance(0.5)}
	whose := fmt.Sprintf("server %d", order[0])
	disk := "disk"
	for _, server := range f.victims[1:] {
		whose += fmt.Sprintf(" and that of server %d", server)
	}
	if f.sparesTerm {
		disk = "log's disk"
	}
	switch kind := random.Intn(8); kind {
	case 0, 1:
		f.hangs = true
		f.text = fmt.Sprintf("writes hang on the %s of %s", disk, whose)
	case 2:
		f.fails = true
		f.text = fmt.Sprintf("writes fail on the %s of %s", disk, whose)
	case 3:
		f.clockRate = pick(0.1, 0.3, 3, 8)
		f.text = fmt.Sprintf("time passes %v times as fast on the clock of %s", f.clockRate, whose)
	default:
		f.drawCuts(order, kind == 4)
	}
	return f
}

// drawCuts cuts some links of the victims, with which servers begins.
func (f *lastingFault) drawCuts(servers []int, isTwoWay bool) {
	for len(f.cuts) == 0 {
		for at, victim := range f.victims {
			// These are the chances that a link from the victim is cut, and one to it.
			outward, inward := pick(0, 0.5, 1), pick(0, 0.5, 1)
			for _, other := range servers[at+1:] {
				isCut := chance(outward)
				if isCut {
					f.cuts = append(f.cuts, [2]int{victim, other})
				}
				if isTwoWay && isCut || !isTwoWay && chance(inward) {
					f.cuts = append(f.cuts, [2]int{other, victim})
				}
			}
		}
	}
	var links []string
	for _, cut := range f.cuts {
		links = append(links, fmt.Sprintf("from server %d to %d", cut[0], cut[1]))
	}
	lost := "messages"
	f.sparesReplies = !isTwoWay && chance(0.3)
	if f.sparesReplies {
		lost = "requests"
	}
	f.text = fmt.Sprintf("all %s are lost %s", lost, strings.Join(links, ", "))
}

func (f *lastingFault) isCut(from, to int) bool { return slices.Contains(f.cuts, [2]int{from, to}) }

func (node *life) isVictim() bool { return slices.Contains(node.lasting.victims, node.server) }

// isOnFaultyDisk reports whether a call writes to the disk that a lasting fault concerns.
func (node *life) isOnFaultyDisk(site string) bool {
	isStable := site == termKey || site == voteTermKey || site == candidateKey
	return node.isVictim() && kindOf(site) == storeWrite && !(isStable && node.lasting.sparesTerm)
}

// awaitDisk blocks a write while the disk hangs. If the term cannot be stored, the library panics on
// purpose, so the server then stays down.
func (node *life) awaitDisk(site string) {
	for hangs := true; hangs; {
		locked(func() {
			isFaulty := node.isOnFaultyDisk(site)
			hangs = isFaulty && node.lasting.hangs
			if isFaulty && node.lasting.fails && site == termKey {
				noteCondition("restart")
				node.crash(unit)
			}
		})
		if hangs {
			node.enter(site, unit/2, func() {})
		}
	}
}

// skewClock divides a server's timeouts by the rate of its clock, since all servers share one clock.
func (node *life) skewClock(config *raft.Config) {
	if rate := node.lasting.clockRate; rate > 0 && node.isVictim() {
		for _, timeout := range []*time.Duration{&config.HeartbeatTimeout, &config.ElectionTimeout, &config.LeaderLeaseTimeout, &config.CommitTimeout} {
			*timeout = max(time.Millisecond, time.Duration(float64(*timeout)/rate))
		}
	}
}

// surviveLastingFault awaits a write, and another after a rest, since some stalls begin late. It
// returns false after a finding.
func (c *cluster) surviveLastingFault() bool {
	// A clock's rate is a part of the server's timeouts, so it changes only by a restart.
	resetClocks := func() {
		for _, node := range c.lives {
			if c.lasting.clockRate > 0 && node.isVictim() {
				noteCondition("restart")
				node.crash(0)
			}
		}
	}
	locked(func() {
		noteCondition("lasting fault")
		c.propose(int(pick(0, 2)))
		c.lasting = c.drawLastingFault()
		resetClocks()
	})
	defer locked(func() {
		resetClocks()
		c.lasting = lastingFault{}
	})
	isWritten, isLimit := c.writeDespiteFault()
	if isWritten {
		locked(func() {
			if leader := c.soleLeader(); leader != nil && c.hasTransfers && c.lasting.clockRate > 0 {
				leader.transferTo(c.lasting.victims[0])
			} else if leader != nil && chance(0.4) { // the majority must also be able to elect
				c.restart(leader.server, 0)
			}
		})
		time.Sleep(5 * unit)
		isWritten, isLimit = c.writeDespiteFault()
	}
	return isWritten || isLimit
}

// writeDespiteFault tries a write at each server that leads, until one succeeds or a stall is reported.
func (c *cluster) writeDespiteFault() (isWritten, isLimit bool) {
	began := time.Now()
	writes := map[*life]<-chan error{}
	for isLate := false; !isWritten && !isLimit && !isLate && !isClosed(); time.Sleep(unit / 4) {
		locked(func() {
			for _, node := range c.lives {
				clear(node.sent)
				if len(writes[node]) > 0 {
					isWritten = <-writes[node] == nil || isWritten
					delete(writes, node)
				}
			}
			if isWritten {
				return
			}
			for _, node := range c.leaders() {
				if writes[node] == nil {
					writes[node] = node.begin(node.put)
				}
			}
			isLimit = time.Since(began) > limitAfter*unit && c.reportLimit()
			isLate = !isLimit && time.Since(began) > 2*progressTimeout()
			if isLate {
				for _, server := range c.lasting.victims { // the diagnosis is about the others
					c.away[server] = true
				}
				if !c.explainBlocked() {
					c.explainNoLeader()
				}
			}
		})
	}
	return isWritten, isLimit
}

// reportLimit reports a stall that the library does not promise to avoid, and returns whether it is one.
func (c *cluster) reportLimit() bool {
	f := &c.lasting
	found := limit{Fault: f.text, Outcome: fmt.Sprintf("no write succeeds for %v", limitAfter*unit)}
	lacksPreVote := !f.hangs && !f.fails && (c.template.PreVoteDisabled || c.hasOldServer)
	for _, server := range f.victims {
		switch node := c.lives[server]; {
		case f.hangs && node.role == raft.Leader:
			found.Name, found.Cure = "leader-with-hung-disk", "a leader that steps down when its writes do not complete"
			found.Mechanism = "the leader's heartbeats go on, so nobody starts an election"
		case f.fails && time.Since(node.ledAt) < limitAfter*unit/2:
			found.Name, found.Cure = "leader-with-failing-disk", "a server that stops campaigning while its writes fail"
			found.Mechanism = "the server is elected again and again, and cannot store an entry"
		case lacksPreVote && time.Since(node.stoodAt) < limitAfter*unit/2:
			found.Name, found.Cure = "disruptive-server", "pre-votes at all servers"
			found.Mechanism = "a server outside the healthy majority keeps raising the term"
		default:
			continue
		}
		fields := map[string]any{"rule": progress, "symptom": found.Name, "limit": found}
		c.lives[server].noteFinding(progress, "limit/"+found.Name, fields, "keeps a healthy majority from committing", nil)
		return true
	}
	return false
}
